// Calls the name registry, wherever it is, and follows it when it changes its node.
//
// Invariants: an answer counts only if its thread still keeps the registry when the answer arrives. A caller that waits
// hears something within `askDeadline`. A call that only keeps the table right is repeated for as long as it is wanted.
import { Expired, isLoss, NodeRefused } from '../errors.ts'
import type { AtKeeper, ClusterThread } from './thread.ts'

/** Between two attempts while it is not settled who keeps the registry. */
const RETRY_DELAY_MS = 20

/** The answer to a release or a hand-over from a node that does not keep the registry. An error would be a dead letter. */
export const NOT_HERE = false

export interface RegistryCall {
  readonly operation: AtKeeper
  readonly args: unknown[]
  /** Runs instead of the call where this very thread keeps the registry. */
  here(): unknown
  /** No further attempt is made once this returns false. */
  isWanted?(): boolean
  /** Names the call in an error. Without it, the call has no deadline. */
  readonly label?: string
  /** Runs if the call succeeds after its deadline. */
  undo?(): void
}

export class RegistryClient {
  readonly #core: ClusterThread
  /** The thread that keeps the registry, as far as is known here. */
  keeper = 0
  /** Whether the hub has said who that is. */
  isKnown = false
  readonly #onChange = new Set<() => void>()

  constructor(core: ClusterThread) {
    this.#core = core
  }

  /** Returns whether this is news. */
  movedTo(keeper: number): boolean {
    if (this.isKnown && keeper === this.keeper) return false
    this.isKnown = true
    this.keeper = keeper
    for (const wake of this.#onChange) wake()
    return true
  }

  /** Resolves with undefined if the call is no longer wanted. */
  async call(call: RegistryCall): Promise<unknown> {
    const core = this.#core
    const until = call.label === undefined ? Infinity : core.platform.now() + core.limits.askDeadline
    while (call.isWanted?.() !== false) {
      const { keeper } = this
      try {
        const value = keeper === core.platform.thread ? call.here() : await this.#ask(keeper, call, until)
        if (keeper !== this.keeper || value === MOVED) continue
        if (value !== NOT_HERE) return value
      } catch (error) {
        if (!(isLoss(error) || error instanceof NodeRefused) || core.platform.now() > until) throw error
      }
      await core.sleep(RETRY_DELAY_MS)
    }
    return undefined
  }
  async #ask(keeper: number, call: RegistryCall, until: number): Promise<unknown> {
    const { calls, platform } = this.#core
    const { promise: moved, resolve } = Promise.withResolvers<typeof MOVED>()
    const wake = (): void => resolve(MOVED)
    this.#onChange.add(wake)
    try {
      const first = Promise.race([calls.ask(keeper, call.operation, call.args), moved])
      return await (call.label === undefined ? first : this.within(first, call, until - platform.now(), keeper))
    } finally {
      this.#onChange.delete(wake)
    }
  }

  /** Rejects with Expired after `ms`, because `thread` may be blocked. */
  async within<T>(
    answer: Promise<T>,
    call: Pick<RegistryCall, 'label' | 'undo'>,
    ms: number,
    thread: number,
  ): Promise<T> {
    const { promise: timeout, reject } = Promise.withResolvers<never>()
    const cancel = this.#core.later(ms, () => {
      answer.then(() => call.undo?.()).catch(() => {})
      const keeper = `${this.#core.places.words(thread)} keeps the names of the cluster`
      const why = `has not answered within ${Math.round(ms)} ms; a handler may be blocking that thread`
      reject(new Expired(`${call.label}: ${keeper}, and ${why}`))
    })
    try {
      return await Promise.race([answer, timeout])
    } finally {
      cancel()
    }
  }
}

/** The registry has moved while a call waited, and may have come back since. */
const MOVED = Symbol('moved')
