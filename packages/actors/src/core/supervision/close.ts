// Stops all actors of a system, and then closes its resources. Runs on the main thread, starts each stage of
// close-stages.ts on all threads, and times it.
//
// Invariants:
// - A stalled stage delays the next but never prevents it, because a hook may wait for an actor of a later stage to
//   stop.
// - Only the last stage cuts hooks off.
// - Every unfinished hook is reported: by its actor, or by a count if its thread does not answer.
// - A system without hooks goes straight to the last stage.
import { CloseIncomplete, type CutOff } from '../errors.ts'
import { checkTimeout } from '../option-checks.ts'
import { checkOptionKeys } from '../behaviors/definition.ts'
import { RESOURCE_CLOSE_TIMEOUT_MS } from '../resources.ts'
import type { CloseRequest, Ranked } from './close-stages.ts'
import { CLOSE_GRACE_MS } from './shutdown.ts'
import type { SupervisionThread } from './thread.ts'

/** The options of `system.close`. */
export interface CloseOptions {
  /**
   * The time in ms after which `stopping` hooks, and the closing of resources, are cut off; may be `Infinity`. By
   * default there is no such limit while hooks keep ending, and they are cut off when none has ended for 10 s.
   * Steps of workflows get the deadline less 2 s (less a fifth, if it is short), or 10 s by default.
   */
  readonly deadline?: number | undefined
}

/** Without a deadline, hooks are cut off when the close has made no progress for this long. */
const STALL_TIMEOUT_MS = 10_000
/**
 * During a close, a thread that has not answered for this long counts as blocked. The time exceeds the grace period, so
 * that open turns can end or be revoked first.
 */
const ANSWER_TIMEOUT_MS = CLOSE_GRACE_MS + 1_000
/** The close's last stage gets at least this long, even after the deadline, so that stores can flush. */
const MIN_LAST_STAGE_MS = 500
/** How long the close waits for a thread to report the `stopping` hooks that it has aborted. */
const CUT_OFF_TIMEOUT_MS = 1_000
/** How long after its time limit the close still waits for a thread to report the resources that are left open. */
const REPLY_MARGIN_MS = 200
const PROGRESS_INTERVAL_MS = 100
/** The close waits for a message from a `stopping` hook through at most this many forwarding hops. */
const MAX_SETTLED_HOPS = 8
/** Steps leave this share of a deadline, up to a limit, for storing their runs and stopping the actors. */
const RESERVED_SHARE = 1 / 5
const MAX_RESERVED_MS = 2_000

/** Validates the options of `system.close`. Throws InvalidCall. */
export function checkCloseOptions(options: CloseOptions): void {
  checkOptionKeys('close', options, ['deadline'])
  checkTimeout('close', 'deadline', options.deadline)
}

/**
 * Stops the actors of this thread and of `others`, and closes their resources. `hooksOn` reads a thread's count of
 * unfinished hooks, even if that thread is blocked. Resolves with the error to report if a hook was cut off.
 */
export async function stopActors(
  core: SupervisionThread,
  others: readonly number[],
  hooksOn: (thread: number) => number,
  { deadline }: CloseOptions,
): Promise<CloseIncomplete | undefined> {
  const close = new Close(core, others, deadline)
  const pendingOn = (thread: number): number =>
    thread === core.platform.thread ? core.closeStages.pendingHooks : hooksOn(thread)
  const hasHooks = (): boolean => close.threads.some(thread => pendingOn(thread) > 0)
  const hadHooks = hasHooks()
  if (hadHooks) {
    await close.finishSteps()
    await close.stopHooked()
  }
  await close.finish(hasHooks, pendingOn)
  const answers = hadHooks || hasHooks() ? await close.cutOff(pendingOn) : new Map<number, CutOff[]>()
  const actors = [...core.cutOffByLeave, ...[...answers.values()].flat()]
  const unnamed = close.threads.reduce((sum, thread) => sum + (answers.has(thread) ? 0 : pendingOn(thread)), 0)
  await close.closeResources()
  if (actors.length + unnamed === 0) return undefined
  return new CloseIncomplete(describeCutOff(actors, unnamed), actors, unnamed)
}

const MAX_ACTORS_IN_MESSAGE = 10

function describeCutOff(actors: readonly CutOff[], unnamed: number): string {
  const names = actors
    .slice(0, MAX_ACTORS_IN_MESSAGE)
    .map(
      ({ actor, behavior, key, why }) => `${key === undefined ? actor : `${behavior} ${JSON.stringify(key)}`} (${why})`,
    )
  if (actors.length > names.length) names.push(`${actors.length - names.length} more`)
  if (unnamed > 0) names.push(`${unnamed} on threads that were blocked or lost`)
  const count = actors.length + unnamed
  const advice = 'pass a longer deadline to close(), or find out what their stopping hooks wait for'
  return `close: ${count === 1 ? '1 actor was' : `${count} actors were`} cut off: ${names.join(', ')}; ${advice}`
}

/**
 * Stops only the actors with `stopping` hooks, for a node that leaves the cluster with actors that could not move. A
 * later `close` reports the hooks that were cut off.
 */
export async function stopHookedActors(core: SupervisionThread, others: readonly number[]): Promise<void> {
  const close = new Close(core, others, undefined)
  await close.stopHooked()
  await close.awaitHooked()
  for (const actors of (await close.cutOff(() => 0)).values()) core.cutOffByLeave = core.cutOffByLeave.concat(actors)
}

/** For a node that leaves: starts no more steps of workflows, and aborts those that would outlast the deadline. */
export function finishSteps(core: SupervisionThread, others: readonly number[], deadline: number): Promise<void> {
  return new Close(core, others, deadline).finishSteps()
}

class Close {
  readonly #core: SupervisionThread
  readonly threads: readonly number[]
  /** The close's deadline, in ms of the platform's clock. Undefined if there is none. */
  readonly #until: number | undefined
  /** Each thread's last reported progress counter. A change means that the close has not stalled. */
  readonly #progress = new Map<number, number>()
  /** For each thread, how long its answer to a progress query has been outstanding. */
  readonly #silentMs = new Map<number, number>()
  /**
   * How long the system's close has made no progress, in ms. It is counted in poll intervals, so time in which this
   * thread was blocked is not included.
   */
  #stalledMs = 0
  /** For each thread that has finished the last stage: whether it has resources to close. */
  #hasResources = new Map<number, boolean>()

  constructor(core: SupervisionThread, others: readonly number[], deadline: number | undefined) {
    this.#core = core
    this.threads = [core.platform.thread, ...others]
    this.#until = deadline === undefined ? undefined : core.platform.now() + deadline
  }

  /** Lets the steps of workflows end while all actors that they may call still serve. */
  async finishSteps(): Promise<void> {
    const remainingMs = Math.max(0, this.#remainingMs)
    const reservedMs = Math.min(MAX_RESERVED_MS, remainingMs * RESERVED_SHARE)
    const withinMs = this.#until === undefined ? STALL_TIMEOUT_MS : remainingMs - reservedMs
    // A blocked thread must not use up the time of the other threads' hooks. Its steps keep theirs.
    const silenceMs = Math.min(ANSWER_TIMEOUT_MS / 2, remainingMs / 10) + PROGRESS_INTERVAL_MS
    await this.#ask(
      this.threads,
      { stage: 'steps', withinMs },
      (waitedMs, waiting) =>
        waitedMs >= withinMs + reservedMs / 2 ||
        this.#remainingMs <= reservedMs / 2 ||
        waiting.every(thread => this.#silentMs.get(thread)! > silenceMs),
    )
    this.#stalledMs = Math.max(0, ...this.#silentMs.values())
  }

  /** Stops the actors with `stopping` hooks, one behavior at a time, and waits until their messages are handled. */
  async stopHooked(): Promise<void> {
    const ranked = [...(await this.#stage<Ranked[]>({ stage: 'begin' })).values()].flat()
    const ranks = [...new Set(ranked.map(([rank]) => rank))].sort((a, b) => b - a)
    for (const rank of ranks) {
      if (this.#remainingMs <= 0) return
      await this.#stage({ stage: 'stop', rank, graceMs: Math.min(CLOSE_GRACE_MS, this.#remainingMs / 3) })
      const senders = ranked.filter(([other]) => other >= rank).map(([, behavior]) => behavior)
      await this.#settle(senders)
    }
  }
  /**
   * Waits until the hooks' messages are handled. Repeats until no thread has any, because messages may be forwarded.
   */
  async #settle(senders: readonly string[]): Promise<void> {
    for (let hop = 0; hop < MAX_SETTLED_HOPS && this.#remainingMs > 0; hop++) {
      await this.#stage({ stage: 'flush', threads: this.#responsive })
      const answers = await this.#stage<boolean>({ stage: 'settle', senders })
      if (answers.size < this.#responsive.length || ![...answers.values()].includes(true)) break
    }
    await this.#stage({ stage: 'passOn' })
  }

  async awaitHooked(): Promise<void> {
    await this.#ask(this.threads, { stage: 'await' }, () => this.#stalledMs >= STALL_TIMEOUT_MS)
  }

  /** Runs the close's last stage: stops all remaining actors, and waits for the unfinished `stopping` hooks. */
  async finish(hasHooks: () => boolean, pendingOn: (thread: number) => number): Promise<void> {
    const graceMs = Math.max(this.#remainingMs, MIN_LAST_STAGE_MS) / 3
    this.#hasResources = await this.#ask(this.threads, { stage: 'finish', graceMs }, (waitedMs, waiting) => {
      if (waitedMs < MIN_LAST_STAGE_MS) return false
      if (this.#remainingMs <= 0) return true
      if (!hasHooks())
        return waiting.every(thread => this.#isBlocked(thread)) || this.#stalled(waitedMs, ANSWER_TIMEOUT_MS)
      if (this.#until === undefined) return this.#stalled(waitedMs, STALL_TIMEOUT_MS)
      return waiting.every(thread => this.#isBlocked(thread) && pendingOn(thread) === 0)
    })
  }
  /**
   * True if the close's last stage has stalled. The stall may have begun in an earlier stage, so open turns first get
   * their full grace period.
   */
  #stalled(waitedMs: number, timeoutMs: number): boolean {
    return this.#stalledMs >= timeoutMs && waitedMs >= ANSWER_TIMEOUT_MS
  }

  cutOff(pendingOn: (thread: number) => number): Promise<Map<number, CutOff[]>> {
    const threads = this.threads.filter(thread => !this.#isBlocked(thread) || pendingOn(thread) > 0)
    return this.#ask(threads, { stage: 'cutOff' }, waitedMs => waitedMs >= CUT_OFF_TIMEOUT_MS)
  }

  /** Closes the resources of all threads, including those for offloaded functions. Each reports its own failures. */
  async closeResources(): Promise<void> {
    const withinMs =
      this.#until === undefined ? RESOURCE_CLOSE_TIMEOUT_MS : Math.max(this.#remainingMs, MIN_LAST_STAGE_MS)
    const threads = this.#responsive.filter(thread => this.#hasResources.get(thread) !== false)
    await Promise.all([
      this.#ask(threads, { stage: 'resources', withinMs }, waitedMs => waitedMs >= withinMs + REPLY_MARGIN_MS),
      this.#core.offloads.closeResources(withinMs),
    ])
  }

  get #remainingMs(): number {
    return (this.#until ?? Infinity) - this.#core.platform.now()
  }
  #isBlocked(thread: number): boolean {
    return (this.#silentMs.get(thread) ?? 0) >= ANSWER_TIMEOUT_MS - PROGRESS_INTERVAL_MS
  }
  get #responsive(): number[] {
    return this.threads.filter(thread => !this.#isBlocked(thread) && !this.#core.peers.hasLost(thread))
  }

  /**
   * Runs one stage on all responsive threads. A stalled stage may use half of the remaining time; later stages get the
   * rest.
   */
  #stage<Answer>(request: CloseRequest): Promise<Map<number, Answer>> {
    return this.#ask(this.#responsive, request, waitedMs => {
      const remainingMs = this.#remainingMs
      const timeoutMs = Number.isFinite(remainingMs) ? remainingMs : ANSWER_TIMEOUT_MS
      return Math.min(waitedMs, this.#stalledMs) >= timeoutMs
    })
  }

  /** Sends the request to the threads. Resolves with the answers once all have come, or `givesUp` returns true. */
  async #ask<Answer>(
    threads: readonly number[],
    request: CloseRequest,
    givesUp: (waitedMs: number, waiting: readonly number[]) => boolean,
  ): Promise<Map<number, Answer>> {
    const answers = new Map<number, Answer>()
    const waiting = new Set(threads)
    let wake = (): void => {}
    for (const thread of threads) {
      void this.#send(thread, request)
        .then(answer => answers.set(thread, answer as Answer))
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
    return await (thread === core.platform.thread ? core.closeStages.run(request) : core.calls.close(thread, request))
  }
}
