// Stops all actors of a system, and then closes its resources. Runs on the main thread, starts each stage of
// close-stages.ts on all threads, and gives it the time that stage-times.ts says.
//
// Invariants:
// - A stalled stage delays the next but never prevents it, because a hook may wait for an actor of a later stage to
//   stop.
// - Only the last stage cuts hooks off.
// - Every unfinished hook is reported: by its actor, or by a count if its thread does not answer.
// - No actor stops before the earlier messages are handled. If one is left, the close reports its actor.
// - A system without hooks skips their stages, and an idle one those of messages.
import { checkOptions } from '../../client/check-options.ts'
import { CloseIncomplete, type CutOff, SystemClosed } from '../errors.ts'
import { checkTimeout } from '../option-checks.ts'
import type {
  CloseRequest,
  ThreadShutdownReport,
  JobDeadlines,
  UnfinishedWorkReport,
  MessageDrainStep,
  Ranked,
} from './close-stages.ts'
import { logDroppedWork } from './dropped-messages.ts'
import { FOLLOW_UP_MESSAGES_WAIT_MS, STALL_TIMEOUT_MS } from '../supervision/orderly-stop.ts'
import { ANSWER_TIMEOUT_MS, type Deadline, MIN_LAST_STAGE_MS, type StageTimes, stageTimes } from './stage-times.ts'
import type { ClosingThread } from './thread.ts'

/** The options of `system.close`. */
export interface CloseOptions {
  /**
   * The time in ms after which `stopping` hooks, and the closing of resources, are cut off; may be `Infinity`. Messages
   * get four fifths of it, and with 0 they are dropped without an error. By default there is no such limit, and earlier
   * messages and hooks are cut off when none has ended for 10 s.
   * Steps of workflows get the deadline less 2 s (less a fifth, if it is short), or 10 s by default.
   */
  readonly deadline?: number | undefined
  /** With `false`, waiting messages are dropped and jobs are stopped, at once and without a report. @default true */
  readonly drain?: boolean | undefined
}

/** What the stages of one shutdown share. */
export interface Ending {
  /** Called when all actors have stopped, before the resources close. */
  readonly onActorsStopped?: (() => void) | undefined
  readonly deadline: Deadline
  /**
   * What a close does with waiting messages. Only with `handle` is it an error if one from before the close is left.
   */
  readonly messages: 'handle' | 'drop and log' | 'drop'
  /** True if supervised goroutines may finish their current jobs before any actor stops. */
  readonly finishesJobs: boolean
  /** True for a `close()` that no signal or leave caused. Scripts and tests end this way, so its waits are short. */
  readonly isDirectCloseCall: boolean
  /** True if the system closes by itself, as the program is done. */
  readonly isIdleExit: boolean
  /** The other living threads of this process. */
  readonly threads: () => readonly number[]
  /** Another thread's count of unfinished hooks, even if that thread is blocked or lost. */
  readonly hooksOn: (thread: number) => number
  /** The same for its actors. */
  readonly actorsOn: (thread: number) => number
  /** The actors that the stages have cut off so far. */
  readonly cutOff: CutOff[]
  /** Called if the shutdown has interrupted a job, a shield, a workflow step or a tell from before it. */
  readonly onWorkCut: () => void
  /** True once a close has taken over from this leave. */
  readonly isOvertaken: () => boolean
}

/** How long the close waits for a thread to report the `stopping` hooks that it has aborted. */
const CUT_OFF_TIMEOUT_MS = 1_000
/** How long after its time limit the close still waits for a thread to report the resources that are left open. */
const REPLY_MARGIN_MS = 200
const PROGRESS_INTERVAL_MS = 100
/** The close waits for a message from a `stopping` hook through at most this many forwarding hops. */
const MAX_SETTLED_HOPS = 8
/** A shutdown waits for a message through at most this many routers. After that it counts as a new message. */
const MAX_ROUTER_HOPS = 4
/** A shutdown stops waiting for forwarded messages after this many rounds in which their number has not fallen. */
const MAX_ROUNDS_WITHOUT_PROGRESS = 4
const MAX_IDLE_POLL_INTERVAL_MS = 8
/** How long `system.close()` waits for a service goroutine that has never read `ctx.signal`. */
const SERVICE_IGNORING_SIGNAL_WAIT_MS = 1_000

/** Validates the options of `system.close`. Throws InvalidCall. */
export function checkCloseOptions(options: CloseOptions): void {
  checkOptions('close', options, ['deadline', 'drain'])
  checkOptions('close', { drain: options.drain }, { drain: 'boolean' })
  checkTimeout('close', 'deadline', options.deadline)
}

/** Stops all actors, and closes their resources. Resolves with the error to report if anything was cut off. */
export async function stopActors(core: ClosingThread, ending: Ending): Promise<CloseIncomplete | undefined> {
  const close = new Close(core, ending)
  const hadHooks = close.hasHooks
  const steps = ending.finishesJobs ? new Close(core, ending).finishSteps() : undefined
  // A node that has left its cluster gets no more messages, so it has no work to finish.
  await Promise.all([steps, core.phase.isRetired || close.finishWork(steps)])
  if (!ending.finishesJobs && (hadHooks || close.hasHooks)) await close.finishSteps()
  await close.finishShields()
  if (hadHooks || close.hasHooks) await close.stopHooked()
  else if (!close.wasIdle) await close.finishCalls()
  await close.finish()
  const unnamed = hadHooks || close.hasHooks ? await close.cutOff('all') : 0
  const unhandled = await close.reportDroppedMessages()
  await close.closeResources()
  const actors = ending.cutOff
  if (actors.length + unnamed === 0) return undefined
  return new CloseIncomplete(describeCutOff(actors, unnamed, unhandled), actors, unnamed)
}

const MAX_ACTORS_IN_MESSAGE = 10

function describeCutOff(actors: readonly CutOff[], unnamed: number, unhandled: number): string {
  const names = actors
    .slice(0, MAX_ACTORS_IN_MESSAGE)
    .map(
      ({ actor, behavior, key, why }) => `${key === undefined ? actor : `${behavior} ${JSON.stringify(key)}`} (${why})`,
    )
  if (actors.length > names.length) names.push(`${actors.length - names.length} more`)
  if (unnamed > 0) names.push(`${unnamed} on threads that were blocked or lost`)
  const count = actors.length + unnamed
  const advice =
    unhandled === 0
      ? 'pass a longer deadline, or find out what their stopping hooks wait for'
      : `${unhandled === 1 ? '1 earlier message was' : `${unhandled} earlier messages were`} not handled; pass a longer deadline, or drain: false to abandon them`
  return `close: ${count === 1 ? '1 actor was' : `${count} actors were`} cut off: ${names.join(', ')}; ${advice}`
}

/** When a shutdown stops waiting for queued messages, and after how long a silence it gives up on a thread. */
interface MessageDrainLimits {
  readonly isLate: () => boolean
  readonly blockedMs: number
}
type GivesUp = (waitedMs: number, waiting: readonly number[]) => boolean

/** Runs stages on the threads that live when it is made. Once a leave is overtaken, they reject with SystemClosed. */
export class Close {
  readonly #core: ClosingThread
  readonly #ending: Ending
  readonly threads: number[]
  /** Each thread's last reported progress counter. A change means that the close has not stalled. */
  readonly #progress = new Map<number, number>()
  /** For each thread, how long its answer to a progress query has been outstanding. */
  readonly #silentMs = new Map<number, number>()
  /**
   * How long the system's close has made no progress, in ms. It is counted in poll intervals, so time in which this
   * thread was blocked is not included.
   */
  #stalledMs = 0
  /** True if the shutdown has stopped waiting for messages, so that some may still pass between threads. */
  #mayHaveMessagesInTransit = false
  /** True if the shutdown has found no message, turn, goroutine or hook on any thread. */
  wasIdle = false
  /** The reply of each thread that has finished the last stage of the shutdown. */
  readonly #shutdownReportByThread = new Map<number, ThreadShutdownReport>()

  constructor(core: ClosingThread, ending: Ending) {
    this.#core = core
    this.#ending = ending
    this.threads = [core.platform.thread, ...ending.threads()]
  }

  get hasHooks(): boolean {
    return this.threads.some(thread => this.#pendingOn(thread) > 0)
  }
  /** True if a living thread has not even answered in the time that it gets to cut off its hooks. */
  get hasSilentThread(): boolean {
    return [...this.#silentMs].some(([thread, ms]) => ms > CUT_OFF_TIMEOUT_MS && !this.#core.peers.hasLost(thread))
  }

  /**
   * Lets all actors handle their queued and in-transit messages, and lets job goroutines end. Then awaits `other`, and
   * the messages that all this has caused. `movedUntil` is the deadline for goroutines whose actors have moved.
   */
  async finishWork(other?: Promise<unknown>, movedUntil = Infinity): Promise<void> {
    if (this.#ending.messages !== 'handle') return
    const { platform } = this.#core
    const { handleQueuedMessagesMs, lastStallMs = Infinity, blockedMs } = this.#times
    const until = platform.now() + handleQueuedMessagesMs
    const isLate = (): boolean => platform.now() >= until || this.#stalledMs >= lastStallMs
    // End the service goroutines first: a handler's send then restarts one, and it reads its channel to the end.
    if (this.#ending.finishesJobs)
      for (const thread of this.threads) this.#send(thread, { stage: 'services' }).catch(() => {})
    if (this.#isThreadIdle && (this.wasIdle = await this.#confirmAllThreadsIdle())) return
    const hasStalled = await this.#drainMessagesSentBeforeClose({ isLate, blockedMs })
    const servicesWithoutSignalUntil =
      platform.now() + (this.#ending.isDirectCloseCall ? SERVICE_IGNORING_SIGNAL_WAIT_MS : Infinity)
    const jobs = { until: platform.now() + this.#times.jobsMs, movedUntil, servicesWithoutSignalUntil }
    // A running tell gets as long to finish as a job goroutine, less the time reserved for follow-up messages.
    const tells = { isLate: () => platform.now() >= jobs.until - FOLLOW_UP_MESSAGES_WAIT_MS, blockedMs }
    const waitForRunningTells =
      hasStalled || tells.isLate() || this.#requestStepFromThreads({ stage: 'messages', step: 'finishTells' }, tells)
    await Promise.all([this.finishJobs(jobs), waitForRunningTells, other])
    const causedUntil = Math.min(until, platform.now() + FOLLOW_UP_MESSAGES_WAIT_MS)
    const caused = { isLate: () => platform.now() >= causedUntil, blockedMs }
    do if (!hasStalled) await this.#drainFollowUpMessages(caused)
    while ((await this.finishJobs(jobs)) && !caused.isLate())
    this.#mayHaveMessagesInTransit = hasStalled || caused.isLate()
    const withinMs = Math.min(STALL_TIMEOUT_MS, until - platform.now())
    await this.#requestStepFromThreads(
      { stage: 'deliver', withinMs },
      { isLate: () => platform.now() >= until, blockedMs },
    )
    for (const thread of this.threads.filter(thread => this.#areSilent([thread], blockedMs)))
      this.#warnOfBlockedThread(thread)
    this.#stalledMs = Math.max(0, ...this.#silentMs.values())
  }
  /** True if this thread is idle. In a cluster it never is, as other nodes may send more messages. */
  get #isThreadIdle(): boolean {
    const { platform, closeStages } = this.#core
    return platform.node === undefined && !this.hasHooks && closeStages.accepted.activityCountersIfIdle !== undefined
  }
  /**
   * Looks at all threads twice, with a flush in between. If all were idle and nothing has reached any of them, then
   * nothing is in transit either. A slow thread counts as busy.
   */
  async #confirmAllThreadsIdle(): Promise<boolean> {
    const threads = this.threads.toReversed() // This thread looks last, while the others already do.
    const look = async (flushed: readonly number[]): Promise<(string | undefined)[]> => {
      const marks = await this.#ask<string | undefined>(threads, { stage: 'idle', threads: flushed }, () => true)
      return threads.map(thread => marks.get(thread))
    }
    const first = await look(threads)
    if (first.includes(undefined) || (await look([])).some((mark, at) => mark !== first[at])) return false
    return this.#ending.threads().every(thread => threads.includes(thread))
  }
  /** Waits until the messages sent before the shutdown are handled. Resolves with true if it has given up. */
  async #drainMessagesSentBeforeClose(limits: MessageDrainLimits): Promise<boolean> {
    for (let rounds = 0, fewest = Infinity; rounds < MAX_ROUNDS_WITHOUT_PROGRESS; rounds++) {
      for (let hops = 0, before = NaN, turns = 0; hops < MAX_ROUTER_HOPS && turns !== before; hops++) {
        before = turns
        turns = await this.#runDrainStepOnAllThreads('passOn', limits)
      }
      const left = await this.#runDrainStepOnAllThreads('handle', limits)
      if (left === 0 || limits.isLate()) break
      if (left < fewest) [fewest, rounds] = [left, 0]
    }
    return limits.isLate()
  }
  /** Waits for the messages that earlier messages have caused, until a whole round passes without a new turn. */
  async #drainFollowUpMessages(limits: MessageDrainLimits): Promise<void> {
    for (let steps = 0, before = NaN; !limits.isLate(); steps++) {
      const turns = await this.#runDrainStepOnAllThreads(this.#ending.isIdleExit ? 'settleForExit' : 'settle', limits)
      if (turns === before) return
      before = turns
      if (steps > 1) await this.#core.sleep(Math.min(steps / 4, MAX_IDLE_POLL_INTERVAL_MS))
    }
  }
  /** Runs one step of draining the mailboxes on all threads. Resolves with the sum of their results. */
  async #runDrainStepOnAllThreads(step: MessageDrainStep, limits: MessageDrainLimits): Promise<number> {
    // Include the threads that a spawn or a move has started on demand since the shutdown began.
    this.threads.push(...this.#ending.threads().filter(thread => !this.threads.includes(thread)))
    const threads = this.threads.filter(thread => !this.#areSilent([thread], limits.blockedMs))
    if (threads.length > 1) {
      // One blocked thread stalls the flush of all others, so stop waiting as soon as any thread is silent.
      const isOver: GivesUp = () => limits.isLate() || threads.some(one => this.#areSilent([one], limits.blockedMs))
      await this.#ask(threads, { stage: 'flush', threads }, isOver)
    }
    return [...(await this.#requestStepFromThreads({ stage: 'messages', step }, limits)).values()].reduce(
      (sum, one) => sum + one,
      0,
    )
  }
  /** Sends a shutdown request to all threads. Blocked ones are not awaited, but may still report their messages. */
  #requestStepFromThreads(
    request: CloseRequest,
    { isLate, blockedMs }: MessageDrainLimits,
  ): Promise<Map<number, number>> {
    const blocked = this.threads.filter(thread => this.#areSilent([thread], blockedMs))
    for (const thread of blocked) this.#send(thread, request).catch(() => {})
    const threads = this.threads.filter(thread => !blocked.includes(thread))
    return this.#ask(threads, request, (_, waiting) => isLate() || this.#areSilent(waiting, blockedMs))
  }
  #warnOfBlockedThread(thread: number): void {
    const text = `thread ${thread} is blocked, so the shutdown goes on without the messages that may wait there`
    if (!this.#core.peers.hasLost(thread))
      this.#core.emit('log', { actor: 'shutdown', level: 'warn', text, data: undefined })
  }
  /** Logs what the shutdown has dropped, and records the actors with unhandled messages. Resolves with their number. */
  async reportDroppedMessages(): Promise<number> {
    if (this.#ending.messages === 'drop') return 0
    const threads = this.#responsive.filter(
      thread => !this.wasIdle || this.#shutdownReportByThread.get(thread)?.hasDropped !== false,
    )
    const givesUp: GivesUp = (waitedMs, waiting) =>
      this.#areSilent(waiting, Math.min(CUT_OFF_TIMEOUT_MS, this.#times.totalMs)) || waitedMs >= CUT_OFF_TIMEOUT_MS
    if (this.#mayHaveMessagesInTransit) await this.#ask(threads, { stage: 'flush', threads }, givesUp)
    const answers = await this.#ask<UnfinishedWorkReport>(threads, { stage: 'dropped' }, givesUp)
    logDroppedWork(
      this.#core,
      'shutdown',
      [...answers.values()].flatMap(([dropped]) => dropped),
    )
    if (answers.values().some(([, , hasInterruptedTell]) => hasInterruptedTell)) this.#ending.onWorkCut()
    const unhandled = [...answers.values()].flatMap(([, actors]) => actors)
    const known = new Set(this.#ending.cutOff.map(({ actor }) => actor))
    for (const [cutOff] of unhandled) if (!known.has(cutOff.actor)) this.#ending.cutOff.push(cutOff)
    return unhandled.reduce((sum, [, count]) => sum + count, 0)
  }

  /** Lets the steps of workflows end while all actors that they may call still serve. */
  async finishSteps(): Promise<void> {
    const { stepsMs, storingRunsMs, silenceMs } = this.#times
    await this.#ask(
      this.threads,
      { stage: 'steps', withinMs: stepsMs },
      (waitedMs, waiting) =>
        waitedMs >= stepsMs + storingRunsMs ||
        this.#times.totalMs <= storingRunsMs ||
        this.#areSilent(waiting, silenceMs),
    )
    this.#stalledMs = Math.max(0, ...this.#silentMs.values())
  }

  /** Lets supervised goroutines finish their jobs while all actors still serve. Resolves with true if there were any. */
  async finishJobs(limits: JobDeadlines): Promise<boolean> {
    const { until } = limits
    const { platform } = this.#core
    const { silenceMs } = this.#times
    const givesUp: GivesUp = (_, waiting) => platform.now() > until || this.#areSilent(waiting, silenceMs)
    let rounds = 0
    // A job may start another on a thread that has answered already.
    for (let hadJobs = this.#ending.finishesJobs; hadJobs && platform.now() < until; rounds += Number(hadJobs)) {
      const answers = await this.#ask<boolean>(this.threads, { stage: 'jobs', ...limits }, givesUp)
      hadJobs = [...answers.values()].includes(true)
    }
    return rounds > 0
  }
  #areSilent(threads: readonly number[], ms: number): boolean {
    return threads.every(thread => this.#silentMs.get(thread)! > ms + PROGRESS_INTERVAL_MS)
  }

  /** Stops the goroutines that are inside `ctx.shield`, and lets those shields end while all actors still serve. */
  async finishShields(): Promise<void> {
    if (!this.hasHooks) return
    const { jobsMs, silenceMs } = this.#times
    const shields = { stage: 'shields', until: this.#core.platform.now() + jobsMs } as const
    await this.#ask(this.#responsive, shields, (_, waiting) => this.#areSilent(waiting, silenceMs))
  }

  /** Stops the actors with `stopping` hooks, one behavior at a time, and waits until their messages are handled. */
  async stopHooked(): Promise<void> {
    const ranked = [...(await this.#stage<Ranked[]>({ stage: 'begin' })).values()].flat()
    const ranks = [...new Set(ranked.map(([rank]) => rank))].sort((a, b) => b - a)
    for (const rank of ranks) {
      if (this.#times.totalMs === 0) break
      await this.#stage({ stage: 'stop', rank, graceMs: this.#times.turnsMs.hooks })
      const senders = ranked.filter(([other]) => other >= rank).map(([, behavior]) => behavior)
      await this.#settle(senders)
      if (rank !== ranks.at(-1)) await this.#drainServices()
    }
    await this.finishCalls()
  }
  /** Lets the services that were recalled for steps, jobs and hooks finish that work, and notes what was cut. */
  async finishCalls(): Promise<void> {
    const { endsJobs, recalls } = this.#core.closeStages
    if (recalls.isActive && (await this.#drainServices())) {
      const { jobsMs, lastJobsMs } = this.#times
      await this.finishJobs({ until: this.#core.platform.now() + Math.max(jobsMs, lastJobsMs), isLast: true })
    }
    if (!endsJobs) return
    const answers = await this.#askAnswering<boolean>({ stage: 'cuts' })
    if ([...answers.values()].includes(true)) this.#ending.onWorkCut()
  }
  async #drainServices(): Promise<boolean> {
    const until = this.#core.platform.now() + this.#times.callsMs
    return [...(await this.#askAnswering<boolean>({ stage: 'calls', until })).values()].includes(true)
  }
  /** Runs a short stage on the threads that answer. Waiting for a silent one would take time from later stages. */
  #askAnswering<Answer>(request: CloseRequest): Promise<Map<number, Answer>> {
    const threads = this.#responsive.filter(thread => !this.#areSilent([thread], this.#times.silenceMs))
    return this.#ask(threads, request, (_, waiting) => this.#areSilent(waiting, this.#times.silenceMs))
  }
  /**
   * Waits until the hooks' messages are handled. Repeats until no thread has any, because messages may be forwarded.
   */
  async #settle(senders: readonly string[]): Promise<void> {
    for (let hop = 0; hop < MAX_SETTLED_HOPS && this.#times.totalMs > 0; hop++) {
      await this.#stage({ stage: 'flush', threads: this.#responsive })
      const answers = await this.#stage<boolean>({ stage: 'settle', senders })
      if (answers.size < this.#responsive.length || ![...answers.values()].includes(true)) break
    }
    await this.#stage({ stage: 'passOn' })
  }

  /** Waits for each thread's `work`, which stops actors, until the deadline. Resolves with true if all of it has ended. */
  async waitFor(work: (thread: number) => Promise<unknown>): Promise<boolean> {
    const ended = await this.#gather(this.threads, work, waitedMs => {
      const { lastStageMs, lastStallMs } = this.#times
      if (waitedMs < MIN_LAST_STAGE_MS || lastStageMs > 0) return false
      return lastStallMs === undefined || this.#stalled(waitedMs, lastStallMs)
    })
    return ended.size === this.threads.length
  }

  /** Runs the close's last stage: stops all remaining actors, and waits for the unfinished `stopping` hooks. */
  async finish(): Promise<void> {
    for (let threads = this.threads; threads.length > 0; this.threads.push(...threads)) {
      for (const [thread, finished] of await this.#finishShutdownOnThreads(threads))
        this.#shutdownReportByThread.set(thread, finished)
      // A spawn or a move during the close may have started a thread on demand.
      threads = this.#ending.threads().filter(thread => !this.threads.includes(thread))
    }
  }
  #finishShutdownOnThreads(threads: readonly number[]): Promise<Map<number, ThreadShutdownReport>> {
    const graceMs = this.#times.turnsMs.close
    // Idle threads send nothing when they stop, so the others may begin before this one.
    return this.#ask(
      this.wasIdle ? threads.toReversed() : threads,
      { stage: 'finish', graceMs },
      (waitedMs, waiting) => {
        const { totalMs, lastStallMs } = this.#times
        if (waitedMs < MIN_LAST_STAGE_MS) return false
        if (totalMs === 0) return true
        const isBlocked = waiting.every(thread => this.#isBlocked(thread) && this.#pendingOn(thread) === 0)
        if (!this.hasHooks) return isBlocked || this.#stalled(waitedMs, ANSWER_TIMEOUT_MS)
        return lastStallMs === undefined ? isBlocked : this.#stalled(waitedMs, lastStallMs)
      },
    )
  }
  /**
   * True if the close's last stage has stalled. The stall may have begun in an earlier stage, so open turns first get
   * their full grace period.
   */
  #stalled(waitedMs: number, timeoutMs: number): boolean {
    return this.#stalledMs >= timeoutMs && waitedMs >= ANSWER_TIMEOUT_MS
  }

  /** Aborts unfinished hooks, and records their actors. Resolves with the number of hooks on threads that stay silent. */
  async cutOff(of: 'all' | 'selected'): Promise<number> {
    const threads = this.threads.filter(thread => !this.#isBlocked(thread) || this.#pendingOn(thread) > 0)
    const answers = await this.#ask<CutOff[]>(
      threads,
      { stage: 'cutOff', of },
      waitedMs => waitedMs >= CUT_OFF_TIMEOUT_MS,
    )
    for (const actor of [...answers.values()].flat()) this.#ending.cutOff.push(actor)
    return this.threads.reduce((sum, thread) => sum + (answers.has(thread) ? 0 : this.#pendingOn(thread)), 0)
  }

  /** Closes the resources of all threads, including those for offloaded functions. Each reports its own failures. */
  async closeResources(): Promise<void> {
    this.#ending.onActorsStopped?.()
    const withinMs = this.#times.resourcesMs
    const threads = this.#responsive.filter(thread => this.#shutdownReportByThread.get(thread)?.hasResources !== false)
    await Promise.all([
      this.#ask(threads, { stage: 'resources', withinMs }, waitedMs => waitedMs >= withinMs + REPLY_MARGIN_MS),
      this.#core.offloads.closeResources(withinMs),
    ])
  }

  get #times(): StageTimes {
    return stageTimes(this.#ending.deadline, this.#core.platform.now())
  }
  #pendingOn(thread: number): number {
    return thread === this.#core.platform.thread ? this.#core.closeStages.pendingHooks : this.#ending.hooksOn(thread)
  }
  #isBlocked(thread: number): boolean {
    return (this.#silentMs.get(thread) ?? 0) >= ANSWER_TIMEOUT_MS - PROGRESS_INTERVAL_MS
  }
  get #responsive(): number[] {
    return this.threads.filter(thread => !this.#isBlocked(thread) && !this.#core.peers.hasLost(thread))
  }

  /** Runs one stage on all responsive threads. */
  #stage<Answer>(request: CloseRequest): Promise<Map<number, Answer>> {
    return this.#ask(this.#responsive, request, waitedMs => Math.min(waitedMs, this.#stalledMs) >= this.#times.stallMs)
  }

  #ask<Answer>(threads: readonly number[], request: CloseRequest, givesUp: GivesUp): Promise<Map<number, Answer>> {
    return this.#gather(threads, thread => this.#send(thread, request) as Promise<Answer>, givesUp)
  }
  /** Resolves with the threads' answers once all have come, or `givesUp` returns true. */
  async #gather<Answer>(
    threads: readonly number[],
    ask: (thread: number) => Promise<Answer>,
    givesUp: GivesUp,
  ): Promise<Map<number, Answer>> {
    if (this.#ending.isOvertaken()) throw new SystemClosed('leave: the system is closed')
    const answers = new Map<number, Answer>()
    const waiting = new Set(threads)
    let wake = (): void => {}
    for (const thread of threads) {
      void ask(thread)
        .then(answer => answers.set(thread, answer))
        .catch(() => {}) // the thread has died; its count of unfinished `stopping` hooks is reported later
        .then(() => waiting.delete(thread) && waiting.size === 0 && wake())
    }
    for (let waitedMs = PROGRESS_INTERVAL_MS; waiting.size > 0; waitedMs += PROGRESS_INTERVAL_MS) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const cancel = this.#core.later(PROGRESS_INTERVAL_MS, (wake = resolve))
      await promise
      cancel()
      if (waiting.size === 0) break
      this.#pollProgress()
      if (givesUp(waitedMs, [...waiting])) break
    }
    return new Map(answers)
  }

  #pollProgress(): void {
    this.#stalledMs += PROGRESS_INTERVAL_MS
    for (const thread of this.threads) {
      const silentMs = this.#silentMs.get(thread)
      this.#silentMs.set(thread, (silentMs ?? 0) + PROGRESS_INTERVAL_MS)
      if (silentMs !== undefined) continue
      const answered = (progress: unknown): void => {
        this.#silentMs.delete(thread)
        if (progress !== (this.#progress.get(thread) ?? 0)) this.#stalledMs = 0
        this.#progress.set(thread, progress as number)
      }
      this.#send(thread, { stage: 'progress' }).then(answered, () => {})
    }
  }

  async #send(thread: number, request: CloseRequest): Promise<unknown> {
    const core = this.#core
    if (thread === core.platform.thread) return await core.closeStages.run(request)
    const answer = core.calls.close(thread, request)
    core.platform.flush?.() // The other thread works on the request while this one goes on to the next.
    return await answer
  }
}
