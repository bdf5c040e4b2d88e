// One thread's part in closing a system. close.ts, on the main thread, starts each stage.
//
// The stages are: services, messages and steps; jobs; shields; begin; stop and settle for each behavior with a `stopping` hook,
// newest first; calls, and jobs again; cuts; finish; cut off; close resources.
//
// Invariants:
// - While hooks run, all other actors still serve, so a hook can use them to save its state.
// - After `begin`, a `stopping` hook has no time limit of its own. Only `cutOff` ends it, and reports its actor.
// - `#hooked` holds each local actor whose hook has not ended. Other threads can read its size even if this one is
//   blocked.
import { inMessage } from '../actors/display-names.ts'
import { type Cell, NO_STATE } from '../turns/cell.ts'
import { type CutOff, Expired, SystemClosed } from '../errors.ts'
import { resourcesOf } from '../resources.ts'
import { ShutdownMessageDrain } from './accepted-messages.ts'
import { type DroppedWorkCounts, DroppedMessages } from './dropped-messages.ts'
import { actorAndDescendants } from '../supervision/orderly-stop.ts'
import { askGoroutineToEnd, cutGoroutine } from '../supervision/cuts.ts'
import { emptyThread, type Round } from '../supervision/emptying.ts'
import { HookMessages } from './hook-messages.ts'
import { noteCutHolder } from '../channels/moves/holders.ts'
import { revoke } from '../turns/turns.ts'
import { beginStopping, requestStop, stopped } from '../supervision/stop.ts'
import { RecalledServices } from './recalled-services.ts'
import { withTimeout } from '../timeout.ts'
import { stopAll } from './shutdown.ts'
import { childrenOf } from '../supervision/started-goroutines.ts'
import type { ClosingThread } from './thread.ts'
import { actionOf } from '../supervision/work-rules.ts'

/** After a shield has ended, its goroutine may open another to clean up. So the close checks at this interval. */
const SHIELD_POLL_MS = 5
const SYSTEM_ENDS = 'its system shuts down'
const JOB_WAS_CUT =
  'did not end in time for the shutdown, and was cut; pass its ctx.signal to the wait between two jobs, or raise the deadline'

/** The deadlines, by `platform.now()`, of the shutdown stage `jobs`, which waits for goroutines. */
export interface JobDeadlines {
  readonly until: number
  /** The deadline for goroutines whose actors have moved, as those were asked to end earlier. */
  readonly movedUntil?: number
  /** The shutdown deadline for service goroutines that never read `ctx.signal`, and so may miss the request to end. */
  readonly servicesWithoutSignalUntil?: number
  /** True if this is the last stage, in which the services that the shutdown has restarted must end too. */
  readonly isLast?: boolean
}

export type MessageDrainStep = 'passOn' | 'handle' | 'finishTells' | 'settle' | 'settleForExit'
export type CloseRequest =
  /** Asks a thread for a token that proves it idle. An idle thread first delivers all its messages to `threads`. */
  | { readonly stage: 'idle'; readonly threads: readonly number[] }
  /** Asks a thread to run one step of draining its actors' mailboxes (accepted-messages.ts), and for the result. */
  | { readonly stage: 'messages'; readonly step: MessageDrainStep }
  /** Asks a thread to reply once the other nodes have received the messages that it has sent. */
  | { readonly stage: 'deliver'; readonly withinMs: number }
  /** Asks a thread what its actors have dropped, and which have left messages from before the close unhandled. */
  | { readonly stage: 'dropped' }
  /** The thread starts no more steps of workflows, and replies once those under way have ended or were aborted. */
  | { readonly stage: 'steps'; readonly withinMs: number }
  /** Tells a thread to ask its service goroutines to end. It replies at once. */
  | { readonly stage: 'services' }
  /** The thread asks its supervised goroutines to end, and replies when they have: with true, if it had any. */
  | ({ readonly stage: 'jobs' } & JobDeadlines)
  /** The thread replies when its recalled services have read what they were sent: with true, if it has any. */
  | { readonly stage: 'calls'; readonly until: number }
  /** The thread cuts the jobs that are left. The reply is true if this shutdown has cut a job, a shield or a step. */
  | { readonly stage: 'cuts' }
  /** The thread stops its jobs, services and goroutines with open shields, and replies when they need no actor any more. */
  | { readonly stage: 'shields'; readonly until: number }
  /** Begins the close. The reply lists this thread's behaviors with `stopping` hooks, and their stop order (rank). */
  | { readonly stage: 'begin' }
  | { readonly stage: 'stop'; readonly rank: number; readonly graceMs: number }
  /** The thread replies once the given threads have received all of its frames. */
  | { readonly stage: 'flush'; readonly threads: readonly number[] }
  /**
   * A shutdown stage: the thread replies once its actors have handled what the behaviors `senders` sent while stopping.
   * The reply is true if there were such messages.
   */
  | { readonly stage: 'settle'; readonly senders: readonly string[] }
  /**
   * A shutdown stage: the thread replies once its proxies for sharded or replicated groups have forwarded their
   * messages.
   */
  | { readonly stage: 'passOn' }
  /** Tells a thread to stop all its actors. It replies once they have stopped. */
  | { readonly stage: 'finish'; readonly graceMs: number }
  /** The thread replies with a counter that grows while its close makes progress, to detect a stall. */
  | { readonly stage: 'progress' }
  /** Aborts the hooks of all actors, or only of those that `stop` stages selected. The reply lists those actors. */
  | { readonly stage: 'cutOff'; readonly of: 'all' | 'selected' }
  | { readonly stage: 'resources'; readonly withinMs: number }

/** A thread's reply to the shutdown stage `finish`, once all its actors have stopped. */
export type ThreadShutdownReport = { readonly hasResources: boolean; readonly hasDropped: boolean }
/** A thread's reply to the shutdown stage `dropped`: the messages and work that it has left undone. */
export type UnfinishedWorkReport = [
  dropped: DroppedWorkCounts,
  unhandled: [actor: CutOff, messages: number][],
  hasInterruptedTell: boolean,
]

export class CloseStages {
  readonly #core: ClosingThread
  readonly #hooked = new Set<Cell>()
  /** The goroutines that are inside `ctx.shield`. Like hooks, they need the other actors. */
  readonly #shielded = new Set<Cell>()
  /** The running jobs and services, which may open a shield when they are stopped. */
  readonly #jobs = new Set<Cell>()
  /**
   * The actors whose `stopping` hook was still to run when the system began to close. Only their stops count as
   * progress, because traffic may start and stop other actors for ever.
   */
  #hookedAtBegin = new WeakSet<Cell>()
  /** The actors that the `stop` stage is waiting for. */
  readonly #stopping = new Map<Cell, Promise<void>>()
  /** The ranks (positions of behaviors in the stop order) whose actors the `stop` stage has already stopped. */
  readonly #stoppedRanks = new Set<number>()
  #messages: HookMessages | undefined = undefined
  #failures: CutOff[] = []
  /** The actors whose `stopping` hooks must not run, because the close ran out of time before they started. */
  readonly #skipped = new WeakSet<Cell>()
  #progress = 0
  /** True once the close has asked supervised goroutines to end, from the stage `services` on. */
  endsJobs = false
  /** True until the shutdown stage `jobs`. Job goroutines run on until then, as queued messages may start more. */
  #mayJobsKeepRunning = true
  hasCutWork = false
  /**
   * True while a shutdown assumes that this thread is idle. Timers are paused then, as nobody would await their work.
   */
  areTimersPaused = false
  readonly recalls: RecalledServices
  readonly dropped: DroppedMessages
  readonly accepted: ShutdownMessageDrain

  constructor(core: ClosingThread) {
    this.#core = core
    this.recalls = new RecalledServices(core)
    this.dropped = new DroppedMessages(core)
    this.accepted = new ShutdownMessageDrain(core)
  }

  // ── what the life cycle reports ───────────────────────────────────────────────────────────────────────────────

  /** How many actors of this thread have a `stopping` hook that has not ended, or may need the stage `shields`. */
  get pendingHooks(): number {
    return this.#hooked.size + this.#shielded.size + this.#jobs.size
  }
  /** Notes that the shutdown is not stuck, as a stopping actor took a message. Ignored once `stopping` hooks run. */
  onDrainProgress(): void {
    if (!this.#core.phase.isStopping) this.#progress++
  }
  trackJob(cell: Cell, isRunning: boolean): void {
    if (isRunning) this.#jobs.add(cell)
    else this.#jobs.delete(cell)
    this.#core.platform.publishHooks?.(this.pendingHooks)
  }
  trackShields(cell: Cell, isOpen: boolean): void {
    if (isOpen && cell.extra!.run !== undefined) this.#shielded.add(cell)
    else this.#shielded.delete(cell)
    this.#core.platform.publishHooks?.(this.pendingHooks)
  }
  /** Starts to track an actor's `stopping` hook, once the actor has a state on this thread. */
  track(cell: Cell): void {
    // A closing system does not wait for the `stopping` hook of a group's proxy: proxies have no state to save.
    if (cell.loaded!.behavior.stopping === undefined || cell.extra?.group !== undefined) return this.untrack(cell)
    this.#hooked.add(cell)
    this.#core.platform.publishHooks?.(this.pendingHooks)
  }
  /** Stops tracking an actor that has stopped or left this thread. */
  untrack(cell: Cell): void {
    if (this.#hooked.size === 0 || !this.#hooked.delete(cell)) return
    this.#core.platform.publishHooks?.(this.pendingHooks)
    const { isStoppingAll, isRetired } = this.#core.phase
    if (this.#hookedAtBegin.delete(cell) || isStoppingAll || isRetired) this.#progress++
  }
  /**
   * True if a keyed actor must not start because the close has already stopped the actors of its behavior. Its
   * `stopping` hook would find the stores that it needs stopped.
   */
  refusesStart(cell: Cell): boolean {
    return this.#core.phase.isStopping && cell.extra?.as !== undefined && this.#stoppedRanks.has(rankOf(cell))
  }
  /**
   * True if the deadline of the close bounds the actor's hook, in place of the turn limit. A run may be stopped during
   * the stage `steps` already, if its shard's node has closed first.
   */
  limitsHookOf({ extra }: Cell): boolean {
    const { isStopping, startsSteps } = this.#core.phase
    return isStopping || (!startsSteps && extra?.transactions?.steps !== undefined)
  }
  /** True if the shutdown wants supervised goroutines of this kind to end, and not to be restarted. */
  ends(kind: 'job' | 'service' | undefined): boolean {
    return this.endsJobs && !(kind === 'job' && this.#mayJobsKeepRunning)
  }
  skipsHook(cell: Cell): boolean {
    return this.#skipped.has(cell)
  }
  /**
   * Records an error from a `stopping` hook during a close. Only an expired ask counts: the hook ran out of time, so
   * its actor is reported as cut off.
   */
  hookFailed(cell: Cell, error: unknown): void {
    if (this.#core.phase.isStopping && error instanceof Expired) this.#failures.push(describe(cell, 'expired'))
  }

  // ── the stages ────────────────────────────────────────────────────────────────────────────────────────────────

  run(request: CloseRequest): unknown {
    switch (request.stage) {
      case 'idle':
        return this.#pauseTimersAndFlushIfIdle(request.threads)
      case 'messages':
        this.areTimersPaused = false
        return this.accepted[request.step]()
      case 'deliver':
        return this.accepted.deliver(request.withinMs)
      case 'dropped':
        return this.#unfinishedWork()
      case 'steps':
        return this.#finishSteps(request.withinMs)
      case 'services':
        return this.#endServices()
      case 'jobs':
        if (request.isLast) this.recalls.end()
        return this.#finishJobs(request)
      case 'calls':
        return this.recalls.drain(request.until)
      case 'cuts':
        this.recalls.end()
        this.cutJobs()
        return this.hasCutWork
      case 'shields':
        return this.#finishShields(request.until)
      case 'begin':
        return this.#begin()
      case 'stop':
        return this.#stop(request.rank, request.graceMs)
      case 'flush':
        this.areTimersPaused = false
        return this.#flush(request.threads)
      case 'settle':
        return this.#messages?.handled(new Set(request.senders))
      case 'passOn':
        return this.#messages?.passedOn()
      case 'finish':
        return this.#finish(request.graceMs)
      case 'progress':
        return this.#progress
      case 'cutOff':
        return this.#cutOff(request.of)
      case 'resources':
        return resourcesOf(this.#core).close(request.withinMs)
    }
  }

  async #pauseTimersAndFlushIfIdle(threads: readonly number[]): Promise<string | undefined> {
    const mark = this.accepted.activityCountersIfIdle
    this.areTimersPaused = mark !== undefined
    if (mark !== undefined) await this.#flush(threads)
    return mark
  }

  #unfinishedWork(): UnfinishedWorkReport {
    const unhandled = this.accepted.takeActorsWithUnhandledMessages()
    const { dropped } = this
    return [
      dropped.take(),
      unhandled.map(([cell, count]) => [describe(cell, 'unhandled'), count]),
      dropped.hasInterruptedTell,
    ]
  }

  async #finishSteps(ms: number): Promise<void> {
    this.#core.phase.advance('finishSteps')
    const cancel = ms === Infinity ? undefined : this.#core.later(ms, () => (this.hasCutWork = true))
    await Promise.all([...this.#hooked].flatMap(({ extra }) => extra?.transactions?.steps?.finish(ms) ?? []))
    cancel?.()
  }

  #endServices(): void {
    if (this.endsJobs) return
    this.endsJobs = true
    for (const { extra } of this.#core.directory) extra?.supervisor?.hold('service')
    void this.recalls.begin()
    for (const cell of this.#jobs) if (actionOf(cell, 'jobs') === 'ask to end') askGoroutineToEnd(cell, SYSTEM_ENDS)
  }
  async #finishJobs({
    until,
    movedUntil = Infinity,
    servicesWithoutSignalUntil = Infinity,
  }: JobDeadlines): Promise<boolean> {
    const { directory, platform } = this.#core
    this.#endServices()
    if (this.#mayJobsKeepRunning) for (const { extra } of directory) extra?.supervisor?.hold('job')
    this.#mayJobsKeepRunning = false
    let hadJobs = false
    const isAwaited = ({ extra }: Cell): boolean => {
      const { successor, supervised, hasSignal } = extra!.run!
      if (supervised!.kind === 'service' && !hasSignal && platform.now() >= servicesWithoutSignalUntil) return false
      return successor === undefined || platform.now() < movedUntil
    }
    const advance = (round: Round): boolean => {
      const hasJobs = platform.now() < until && round['ask to end'].some(isAwaited)
      hadJobs ||= hasJobs
      return !hasJobs
    }
    await emptyThread(this.#core, 'jobs', {
      why: SYSTEM_ENDS,
      deadlines: [until, movedUntil, servicesWithoutSignalUntil],
      advance,
    })
    return hadJobs
  }
  async #finishShields(until: number): Promise<void> {
    const { directory, platform, routes } = this.#core
    // Unshielded jobs that have outlasted the stage `jobs` are left to `cutJobs`, which reports them.
    const due = (): Cell[] =>
      [...this.#shielded, ...(this.endsJobs ? [] : this.#jobs)].filter(cell => !this.recalls.isOnCall(cell))
    if (!this.endsJobs) void this.recalls.begin()
    // Report the jobs that have children now, because this stage stops the children, and such a job ends with them.
    this.cutJobs(cell => childrenOf(cell).length > 0)
    for (let cells = due(); cells.length > 0 && platform.now() < until; cells = due()) {
      for (const cell of cells) {
        if (cell.extra!.run!.supervised !== undefined) directory.at(routes.of(cell.parent!))?.extra!.supervisor?.hold()
        if (this.endsJobs && cell.extra!.run!.supervised !== undefined) cutGoroutine(cell, SYSTEM_ENDS, JOB_WAS_CUT)
        // Record that the goroutine was cut off, so that its open channels fail. Only later does a stop do that itself.
        if (!this.#core.phase.isRetired) noteCutHolder(cell, 'cut')
        cell.extra!.run!.interrupt(this.#shielded.has(cell) ? until - platform.now() : undefined)
        requestStop(cell, false)
      }
      await this.#core.sleep(SHIELD_POLL_MS)
      this.hasCutWork ||= platform.now() >= until && cells.some(({ extra }) => extra!.waits?.hasShields)
    }
  }
  /** Reports the jobs that have outlasted the stage `jobs`, as their goroutines are about to be stopped. */
  cutJobs(isDue: (cell: Cell) => boolean = () => true): void {
    for (const cell of this.endsJobs ? this.#core.directory : [])
      if (cell.extra?.run?.supervised && cell.status === 'running' && !this.recalls.isOnCall(cell) && isDue(cell))
        cutGoroutine(cell, SYSTEM_ENDS, JOB_WAS_CUT)
  }

  /** Prepares for the stop of all remaining actors, by a close or by a leave. */
  beginLastStage(): void {
    this.recalls.end()
    this.#startHooks()
    // Pinned actors of a leaving node serve for a while yet, and start keys for that.
    if (this.#core.phase.isRetired) this.#stoppedRanks.clear()
    this.#noteUnhandled()
    this.accepted.endOverdueTurns()
  }

  #startHooks(): void {
    if (!this.#core.phase.isStopping) this.cutJobs()
    this.#core.phase.advance('runHooks')
    for (const { turn, status } of this.#hooked) {
      if (status === 'stopping' && turn !== undefined && turn.slot >= 0) this.#core.timers.clear(turn)
    }
  }

  #begin(): Ranked[] {
    this.#startHooks()
    this.#stoppedRanks.clear()
    this.#hookedAtBegin = new WeakSet(this.#hooked)
    this.#messages = new HookMessages(this.#core, () => this.#progress++)
    for (const cell of [...this.#core.directory]) {
      // When the system closes, stop top-level goroutines first, because an actor's handler may be waiting for one.
      if (cell.extra?.run !== undefined && cell.parent === undefined) requestStop(cell, false)
    }
    const senders = new Map<string, Ranked>()
    for (const cell of this.#hooked) {
      if (stopsLast(cell)) continue
      const ranked: Ranked = [rankOf(topOf(cell)), cell.address.protocol.name]
      senders.set(ranked.join(), ranked)
    }
    return [...senders.values()]
  }

  async #stop(rank: number, graceMs: number): Promise<void> {
    this.#stoppedRanks.add(rank)
    const tops = new Set([...this.#hooked].filter(cell => !stopsLast(cell)).map(topOf))
    const chosen = [...tops].filter(top => rankOf(top) === rank)
    const services = chosen
      .flatMap(actorAndDescendants)
      .filter(cell => cell.extra?.run?.supervised && this.recalls.isOnCall(cell))
    if (services.length > 0) await this.#finishServices(services, graceMs)
    for (const top of chosen) {
      for (const cell of actorAndDescendants(top)) if (cell.extra?.run !== undefined) requestStop(cell, false)
      const ended = stopped(top, false).then(() => void this.#stopping.delete(top))
      this.#stopping.set(top, ended)
    }
    const cancel = this.#core.later(graceMs, () => {
      for (const cell of chosen.flatMap(actorAndDescendants))
        if (cell.status !== 'moved') beginStopping(cell, 'stopped', undefined)
    })
    this.accepted.endOverdueTurns(cell => this.#stopping.has(topOf(cell)))
    await Promise.all(chosen.flatMap(top => this.#stopping.get(top) ?? []))
    cancel()
  }

  /** Lets recalled services finish their jobs before their own actors stop. */
  async #finishServices(services: readonly Cell[], ms: number): Promise<void> {
    for (const cell of services) askGoroutineToEnd(cell, SYSTEM_ENDS)
    await withTimeout(this.#core, ms, Promise.allSettled(services.map(({ extra }) => extra!.run!.ended)))
    for (const cell of services)
      if (this.endsJobs && cell.status === 'running') cutGoroutine(cell, SYSTEM_ENDS, JOB_WAS_CUT)
  }

  async #flush(threads: readonly number[]): Promise<void> {
    const { handoffs, platform, peers } = this.#core
    const others = threads.filter(thread => thread !== platform.thread && !peers.hasLost(thread))
    await Promise.all(others.map(thread => handoffs.senders.flushed(thread)))
  }

  async #finish(graceMs: number): Promise<ThreadShutdownReport> {
    this.beginLastStage()
    await stopAll(this.#core, graceMs)
    return { hasResources: !resourcesOf(this.#core).isEmpty, hasDropped: !this.dropped.isEmpty }
  }

  #noteUnhandled(): void {
    for (const cell of this.#messages?.giveUp() ?? []) this.#failures.push(describe(cell, 'unhandled'))
  }

  /** Aborts the `stopping` hooks that the close still waits for. Returns all actors whose work was cut off. */
  #cutOff(of: 'all' | 'selected'): CutOff[] {
    const isAwaited = (cell: Cell): boolean => of === 'all' || this.#stopping.has(topOf(cell))
    const cells = [...this.#hooked].filter(
      cell => cell.state !== NO_STATE && !this.#skipped.has(cell) && isAwaited(cell),
    )
    const running = new Set(cells.filter(({ turn, status }) => status === 'stopping' && turn?.after !== undefined))
    const cutOff = cells.map(cell => describe(cell, running.has(cell) ? 'running' : 'waiting'))
    for (const cell of cells) this.#skipped.add(cell)
    for (const cell of running) {
      const { after } = cell.turn!
      revoke(cell, () => new SystemClosed(`${inMessage(cell.address.id)}: the system was closed`, { ran: 'unknown' }))
      after!(undefined, undefined)
    }
    this.#noteUnhandled()
    return [...this.#failures.splice(0), ...cutOff]
  }
}

/**
 * A behavior with a `stopping` hook, and its position in the order in which a closing system stops actors (highest
 * first).
 */
export type Ranked = readonly [rank: number, behavior: string]

/**
 * Returns the actor's position in the close's stop order, highest first. It is the protocol number: protocols are
 * numbered in order of first use, so a behavior usually stops before its dependencies.
 */
function rankOf({ extra, address }: Cell): number {
  return (extra?.as ?? address).protocol.number
}

/** True if the close must stop the actor last because it serves others, as a proxy, shard, replica or store does. */
function stopsLast({ extra }: Cell): boolean {
  if (extra === undefined) return false
  return extra.stopsLast || (extra.as === undefined && (extra.resident || extra.leased || extra.group !== undefined))
}

/** Returns the ancestor to stop so that no parent restarts this actor: its root, or the keyed actor above it. */
function topOf(cell: Cell): Cell {
  for (let top = cell; ;) {
    const parent = top.extra?.as === undefined && top.parent && top.core.directory.at(top.parent)
    if (!parent || stopsLast(parent)) return top
    top = parent
  }
}

function describe({ address, extra, core }: Cell, why: CutOff['why']): CutOff {
  const as = extra?.as
  const key = as === undefined || as.key === '' ? undefined : as.key
  return { actor: address.id, behavior: (as ?? address).protocol.name, key, thread: core.platform.thread, why }
}
