// Acknowledges the loss of a node on behalf of blocked threads of this process.
//
// A loss is final only when every thread in the cluster has acknowledged it (core/cluster/node-down.ts), so one blocked
// thread would stall all nodes. But the hub sees each actor that moves to this process. If none came from the lost
// node, or was spawned there, the threads here have nothing to report, and the hub can answer for them.
//
// Invariants:
// - The hub answers for a thread only if that has unread frames `timeout` ms after the notice.
// - It answers only about nodes from which this process has had no actor. The thread's own later answer is harmless.
import type { ThreadIds } from '../../core/peers/thread-ids.ts'
import type { CallName } from '../../core/thread/call-table.ts'
import { threadNumbers } from '../../core/values/local-numbers.ts'

export interface LossAckProxyDeps {
  readonly places: ThreadIds
  readonly lanes: {
    readonly lives: number
    gone(thread: number): boolean
    /** The thread's read position if it has unread frames; otherwise undefined. */
    unread(thread: number): number | undefined
  }
  now(): number
  /** True if an actor of node `id` has moved here over a thread-to-thread socket, unseen by the networking thread. */
  came(id: string): boolean
  /** Sends a call to all threads of all nodes, with the local thread `as` as its sender. */
  say(as: number, operation: CallName, args: unknown): void
}

export class LossAckProxy {
  readonly #deps: LossAckProxyDeps
  readonly #timeout: number
  /** The nodes from which actors may have moved here. If one fails, each local thread must acknowledge that itself. */
  readonly #actorSources = new Set<string>()
  /** By node that is down: the local threads that may not have read `nodeDown` yet, and when the hub sent it. */
  readonly #silent = new Map<string, { threads: Set<number>; since: number }>()

  constructor(deps: LossAckProxyDeps, timeout: number) {
    this.#deps = deps
    this.#timeout = timeout
  }

  /**
   * Notes that an actor first placed on thread `home` is moving here from thread `from`. If either one's node fails,
   * the local threads may have to report that actor, so each must acknowledge the failure itself.
   */
  offered(from: number, home: number): void {
    const { places } = this.#deps
    this.#actorSources.add(places.node(from)).add(places.node(home))
  }
  /**
   * Notes that a node is leaving. Only the local threads will know which threads replace that node's, so each must
   * acknowledge its departure itself, even if blocked.
   */
  leaves(id: string): void {
    this.#actorSources.add(id)
  }
  /**
   * Starts the time that local threads get to read `nodeDown` before the networking thread acknowledges it for them.
   */
  nodeDown(id: string): void {
    this.#silent.set(id, { threads: new Set(this.#living()), since: this.#deps.now() })
  }
  get isWaiting(): boolean {
    return this.#silent.size > 0
  }
  /** Acknowledges node losses for local threads that have not read the notice in time. Call this on every tick. */
  poll(): void {
    const { lanes, now, say, came } = this.#deps
    for (const [id, { threads, since }] of this.#silent) {
      if (this.#actorSources.has(id) || came(id)) threads.clear()
      const isLate = now() - since >= this.#timeout
      for (const thread of threads) {
        if (!isLate && !lanes.gone(thread) && lanes.unread(thread) !== undefined) continue
        threads.delete(thread)
        if (lanes.gone(thread) || lanes.unread(thread) === undefined) continue
        const others = this.#living().filter(other => other !== thread)
        say(thread, 'downHeard', [id, threadNumbers(others), [], []])
      }
      if (threads.size === 0) this.#silent.delete(id)
    }
  }
  #living(): number[] {
    const { lanes } = this.#deps
    return Array.from({ length: lanes.lives }, (_, thread) => thread).filter(thread => !lanes.gone(thread))
  }

  forget(id: string): void {
    this.#actorSources.delete(id)
  }
}
