// Lets the process exit while its system is idle, and closes the system first.
//
// The system holds the process only for its own work. Node.js decides whether the program has anything else to do, and
// emits `beforeExit` if not.
//
// Invariants:
// - The hold begins within the call that starts the work. An early `beforeExit` would make `node:test` cancel its tests.
// - A system without activity runs no timer here.
import { isOwnWork } from '../../core/turns/cancellation/waits.ts'
import { performance } from 'node:perf_hooks'
import { clearTimeout, setImmediate, setTimeout } from 'node:timers'
import type { CountedAsk, KeepAlive } from '../../core/keep-alive.ts'
import type { WholeThread } from '../../core/thread/thread.ts'
import { hasUnfinishedMessages } from '../../core/thread/waiting.ts'
import type { Endpoint } from '../../runtime/inspection/endpoint.ts'
import type { NodePlatform } from '../../runtime/threads/node-platform.ts'
import { observeSignals } from '../signals/observe-signals.ts'

/**
 * When the system releases the process. `unawaited`: when the program waits for nothing of it. `idle`: when its actors
 * have handled their messages, too.
 */
type ExitRule = 'never' | 'unawaited' | 'idle'

/** How long the hold outlasts an activity, so that a series of calls costs one check. */
const LINGER_MS = { idle: 10, unawaited: 250 }
/** How often new activity may put off a check. The timers of actors are activity too, and may never end. */
const MAX_POSTPONEMENTS = 4
const MAX_CHECK_DELAY_MS = 500
/** A check reads all actors. The delay before the next one is this many times its duration. */
const DELAY_PER_CHECK_TIME = 10
/** A thread that does not answer within this time counts as working. */
const ANSWER_TIMEOUT_MS = 2_000
/** How long waits that may be endless still hold the process, once a signal has come and a server has closed. */
const SIGNAL_GRACE_MS = 3_000

/** The question by which the main thread gets the result of `sentWhenIdle`. */
export const IDLE_QUESTION = 'idle'

/** Returns the thread's count of sent messages, or null if it has work. */
export function sentWhenIdle(core: WholeThread): number | null {
  const hasWork = (core.platform as NodePlatform).loop.idleSince === undefined || hasUnfinishedMessages(core)
  return hasWork ? null : core.sentMessages
}

interface IdleExitDeps {
  readonly core: WholeThread
  readonly endpoint: Endpoint
  /** The ids of the other threads that host actors. */
  hosts(): readonly number[]
  leave(): Promise<unknown>
  /** Tells the shutdown why the process ends. */
  onEnding(cause: 'signal' | 'idle'): void
}

export class IdleExit implements KeepAlive {
  /** Ends the system in order. `sharedSystem` replaces it, so that a later call starts a new system. */
  leave: () => Promise<unknown>
  readonly #deps: IdleExitDeps
  readonly #platform: NodePlatform
  #rule: ExitRule = 'never'
  #isStopped = false
  /** The number of the program's asks and other promises that have not settled. */
  #pending = 0
  /** The number of further promises that may never settle, such as the `done` of a goroutine. */
  #openEnded = 0
  /** Set by a termination signal. From this time on, open-ended promises and channel waits do not count. */
  #graceEndsAt: number | undefined
  #stopObserving: (() => void) | undefined
  /** Set while the system holds the process for its work. */
  #timer: NodeJS.Timeout | undefined
  #hasNewActivity = false
  #checkMs = 0
  #hasSeenBeforeExit = false

  constructor(deps: IdleExitDeps) {
    this.#deps = deps
    this.#platform = deps.core.platform as NodePlatform
    this.leave = deps.leave
    this.#setRule('idle')
  }

  get allowsExit(): boolean {
    return this.#rule !== 'never'
  }
  get isHolding(): boolean {
    return this.#timer !== undefined
  }

  /** Makes the system hold the process until a server has closed. Call it again whenever one closes. */
  followServers(hasClosed: boolean): void {
    if (this.#isStopped) return
    const startGrace = (): void => {
      this.#graceEndsAt = performance.now() + SIGNAL_GRACE_MS
      this.#deps.onEnding('signal')
    }
    this.#stopObserving ??= observeSignals(startGrace)
    if (this.#graceEndsAt !== undefined) startGrace()
    this.#setRule(hasClosed ? 'unawaited' : 'never')
  }
  #setRule(rule: ExitRule): void {
    if (rule === this.#rule) return
    this.#rule = rule
    this.#platform.setRef(rule === 'never')
    process.off('beforeExit', this.#onBeforeExit)
    if (rule !== 'never') process.on('beforeExit', this.#onBeforeExit)
    this.release()
    this.noteActivity()
  }
  /** From now on the system keeps the process alive, until it has closed. */
  stop(): void {
    this.#stopObserving?.()
    this.#setRule('never')
    this.#isStopped = true
  }
  /** Gives up the hold until the next activity. */
  release(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  noteActivity(): void {
    this.#hasNewActivity = true
    if (this.#timer === undefined && this.#rule !== 'never') this.#hold(LINGER_MS[this.#rule], 0)
  }
  countAsk({ sender, chain, target, isRelay }: CountedAsk, change: 1 | -1): void {
    // Serial 0 is a call to a thread, such as the one that lasts as long as a goroutine.
    if (sender !== undefined || chain !== undefined || target.serial === 0 || isRelay) return
    this.#pending += change
    this.noteActivity()
  }
  during<T>(promise: Promise<T>, mayBeEndless: boolean): Promise<T> {
    this.noteActivity()
    // What the program begins to await after the signal is part of its shutdown.
    if (mayBeEndless && this.#graceEndsAt === undefined) {
      this.#openEnded++
      return promise.finally(() => this.#openEnded--)
    }
    this.#pending++
    return promise.finally(() => this.#pending--)
  }

  /** Holds the process with a timer, which is set again while work remains. `rounds` counts the earlier timers. */
  #hold(lingerMs: number, rounds: number): void {
    const check = async (): Promise<void> => {
      const isPutOff = (): boolean => this.#isAwaited() || (this.#hasNewActivity && rounds < MAX_POSTPONEMENTS)
      const hasWork = isPutOff() || (this.#rule === 'idle' && (await this.#haveActorsWork())) || isPutOff()
      if (this.#timer !== timer) return
      if (hasWork) this.#hold(lingerMs, rounds + 1)
      else this.release()
    }
    // Long work is checked ever more rarely.
    const delayMs = Math.max(lingerMs + rounds, DELAY_PER_CHECK_TIME * this.#checkMs)
    const timer = (this.#timer = setTimeout(() => void check(), Math.min(delayMs, MAX_CHECK_DELAY_MS)))
    this.#hasNewActivity = false
  }

  #isAwaited(): boolean {
    const { offloads, channels } = this.#deps.core
    if (this.#pending > 0 || offloads.size > 0) return true
    if (performance.now() >= (this.#graceEndsAt ?? Infinity)) return false
    return this.#openEnded > 0 || channels.waitsOutsideActors.has(isOwnWork)
  }

  /** Asks all threads twice. If none has work, and none has sent a message in between, then none is under way. */
  async #haveActorsWork(): Promise<boolean> {
    const { core, endpoint, hosts } = this.#deps
    const question = { name: IDLE_QUESTION, args: null, timeoutMs: ANSWER_TIMEOUT_MS }
    const askAll = async (): Promise<unknown[]> => {
      const answers = await Promise.all(hosts().map(thread => endpoint.ask(String(thread), question)))
      return [sentWhenIdle(core), ...answers.map(answer => ('value' in answer ? answer.value : null))]
    }
    // A thread that is still starting would miss the question.
    if (!hosts().every(thread => this.#platform.lanes!.memory.threadTable.entered(thread))) return true
    const first = await askAll()
    if (first.includes(null)) return true
    const startedAt = performance.now()
    const second = await askAll()
    this.#checkMs = performance.now() - startedAt
    return first.join() !== second.join()
  }

  /** Lets the first event pass, as the program's own listeners may still need the system. */
  readonly #onBeforeExit = (): void => {
    if (!this.#hasSeenBeforeExit) setImmediate(() => (this.#hasSeenBeforeExit = true))
    else if (!this.isHolding) {
      this.#deps.onEnding('idle')
      this.leave().catch((error: unknown) =>
        process.emitWarning(`an idle system has not closed in order: ${String(error)}`, 'TroupeWarning'),
      )
    }
  }
}
