// Calls the name registry, wherever it is, and follows it when it moves to another node.
//
// Invariants:
// - An answer counts only if its thread still hosts the registry when the answer arrives.
// - A waiting caller gets a result or an error within `askDeadline`.
// - A call that only keeps the table current is retried for as long as `isWanted` returns true.
import { Expired, isLoss, NodeRefused } from '../errors.ts'
import type { RegistryOperation, ClusterThread } from './thread.ts'

/** The delay before a call to the name registry is retried, after its node was lost or refused the call. */
const RETRY_DELAY_MS = 20
/** The delay is 1 ms for each waiting call, up to this limit, so that retries do not keep a new registry from filling. */
const MAX_RETRY_DELAY_MS = 1_000
export const TAKEN_OVER = 'another node has taken over the names of the cluster; try again'

/**
 * The reply of a node that does not host the name registry to a release or transfer of a name. The caller retries. An
 * error would become a dead letter.
 */
export const NOT_HERE = false

export interface RegistryCall {
  readonly operation: RegistryOperation
  readonly args: unknown[]
  /** Runs instead of the remote call if the current thread hosts the registry. */
  here(): unknown
  /** Returns false once the call is obsolete, for example because its actor has stopped, which ends the retries. */
  isWanted?(): boolean
  /** Describes the call in its timeout error. A call without a label has no deadline. */
  readonly label?: string
  /** Reverts the call's effect if it succeeds after the caller has already received a timeout. */
  undo?(): void
}

export class RegistryClient {
  readonly #core: ClusterThread
  /** The thread that hosts the registry, as far as this thread knows. */
  registryThread = 0
  /** True once the node's networking thread has reported which thread hosts the name registry. */
  isKnown = false
  readonly #onChange = new Set<() => void>()
  #waitingToRetry = 0

  constructor(core: ClusterThread) {
    this.#core = core
  }

  /** Records the registry's thread, and wakes pending calls. Returns false if that thread was already known. */
  movedTo(registryThread: number): boolean {
    if (this.isKnown && registryThread === this.registryThread) return false
    this.isKnown = true
    this.registryThread = registryThread
    for (const wake of this.#onChange) wake()
    return true
  }

  /** Calls the registry, with retries. Resolves with undefined once `call.isWanted` returns false. */
  async call(call: RegistryCall): Promise<unknown> {
    const core = this.#core
    const { askDeadline } = core.limits
    const until = call.label === undefined ? Infinity : core.platform.now() + askDeadline
    let setback: Error | undefined
    while (call.isWanted?.() !== false) {
      const { registryThread } = this
      const timeLeft = until - core.platform.now()
      try {
        const value =
          registryThread === core.platform.thread ? call.here() : await this.#ask(registryThread, call, timeLeft)
        setback = undefined
        if (registryThread !== this.registryThread || value === MOVED) continue
        if (value !== NOT_HERE) return value
      } catch (error) {
        // Earlier tries have used up most of the time, so the thread that was asked last is not to blame.
        if (error instanceof Expired && timeLeft < askDeadline / 2) throw setback ?? new NodeRefused(TAKEN_OVER)
        if (!(isLoss(error) || error instanceof NodeRefused) || core.platform.now() > until) throw error
        setback = error
      }
      const delay = Math.min(++this.#waitingToRetry, MAX_RETRY_DELAY_MS, until - core.platform.now())
      await core.sleep(Math.max(RETRY_DELAY_MS, delay))
      this.#waitingToRetry--
    }
    return undefined
  }
  async #ask(keeper: number, call: RegistryCall, ms: number): Promise<unknown> {
    const { calls } = this.#core
    const { promise: moved, resolve } = Promise.withResolvers<typeof MOVED>()
    const wake = (): void => resolve(MOVED)
    this.#onChange.add(wake)
    try {
      const first = Promise.race([calls.ask(keeper, call.operation, call.args), moved])
      return await (call.label === undefined ? first : this.within(first, call, ms, keeper))
    } finally {
      this.#onChange.delete(wake)
    }
  }

  /** Waits for `answer`, but rejects with Expired after `ms`, because `thread` may be blocked. */
  async within<T>(
    answer: Promise<T>,
    call: Pick<RegistryCall, 'label' | 'undo'>,
    ms: number,
    thread: number,
  ): Promise<T> {
    const { promise: timeout, reject } = Promise.withResolvers<never>()
    const cancel = this.#core.later(ms, () => {
      answer.then(() => call.undo?.()).catch(() => {})
      const keeper = `${this.#core.threadIds.describe(thread)} keeps the names of the cluster`
      const why = `has not answered within ${Math.max(0, Math.round(ms))} ms; a handler may be blocking that thread`
      reject(new Expired(`${call.label}: ${keeper}, and ${why}`))
    })
    try {
      return await Promise.race([answer, timeout])
    } finally {
      cancel()
    }
  }
}

/** Signals that the registry moved while a call was pending. It may have moved back since. */
const MOVED = Symbol('moved')
