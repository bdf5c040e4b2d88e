// Decides when this process forgets a node that has ended, and frees the ids of its threads (README.md).
//
// In each round the hub marks the ids of the candidates, and every thread clears the marks of those that it needs
// (core/thread/forgetting.ts). At the third mark the threads forget the node, and then the hub removes its ids.
//
// Invariants:
// - An id is removed only if no thread has needed it in three rounds, and no thread was lost during one of them.
// - A removed id is freed in a later round at the earliest, when no thread can be reading its entry.
import { incarnationOf } from '../membership/membership-view.ts'
import { FIRST_REMOTE_THREAD } from '../../core/platform.ts'
import type { RemoteThreads } from '../../core/remote-threads.ts'

/** So many of the latest nodes are kept. Callers count apart, so that scripts do not displace a server that is down. */
const KEPT_NODES = 256
/** The share of the table that the kept nodes of each kind may take. As many removed ids wait before they are reused. */
const KEPT_SHARE = 1 / 16
const ROUND_INTERVAL_MS = 30_000
/** The interval while more than half of the table is taken. */
const URGENT_INTERVAL_MS = 5_000
/** The rounds that follow a change: one for the garbage collector, three marks, and one that frees. */
const ROUNDS_PER_CHANGE = 5

export interface EndedNodesDeps {
  readonly table: RemoteThreads
  readonly lanes: { readonly lives: number; gone(thread: number): boolean }
  /** True if the hub has a session with the node that has not ended. */
  isLive(id: string): boolean
  /** Asks all threads to check these nodes. Each answers with `checked`. */
  check(ids: readonly string[]): void
  /** Drops what the hub keeps of these nodes and threads. */
  forget(ids: readonly string[], threads: ReadonlySet<number>): void
}

interface Round {
  readonly candidates: readonly string[]
  readonly unanswered: Set<number>
}

export class EndedNodes {
  readonly #deps: EndedNodesDeps
  /** The nodes that have ended, the latest last, each with whether it only called actors. */
  readonly #ended = new Map<string, boolean>()
  /** The removed entries of the table that are not free yet, the oldest first. */
  readonly #removed: number[] = []
  #round: Round | undefined
  #lastRoundAt = -Infinity
  #roundsLeft = 0
  #lastTaken = 0
  #latestForgotten = -Infinity

  constructor(deps: EndedNodesDeps) {
    this.#deps = deps
  }

  add(id: string, isCaller: boolean): void {
    this.#ended.set(id, isCaller)
    this.#roundsLeft = ROUNDS_PER_CHANGE
  }
  /** True if the node started no later than one that has been forgotten, and so is unlikely to be joining. */
  mayBeForgotten(id: string): boolean {
    return incarnationOf(id) <= this.#latestForgotten
  }
  checked(thread: number): void {
    this.#round?.unanswered.delete(thread)
  }

  /** Starts or finishes a round, if that is due. */
  poll(now: number): void {
    const { table, lanes } = this.#deps
    if (this.#round !== undefined) {
      this.#lastRoundAt = now
      if (this.#round.unanswered.values().every(thread => lanes.gone(thread))) this.#finish(this.#round)
      return
    }
    const { taken, capacity } = table
    if (now - this.#lastRoundAt < (2 * taken > capacity ? URGENT_INTERVAL_MS : ROUND_INTERVAL_MS)) return
    if (taken !== this.#lastTaken) this.#roundsLeft = ROUNDS_PER_CHANGE
    if (this.#roundsLeft === 0) return
    this.#roundsLeft--
    this.#lastTaken = taken
    this.#lastRoundAt = now
    this.#start()
  }

  #start(): void {
    const { table, lanes, isLive, check } = this.#deps
    const kept = new Set([...this.#latest(true), ...this.#latest(false)])
    const candidates = [...table.nodes().union(this.#ended)].filter(id => !kept.has(id) && !isLive(id))
    if (candidates.length === 0 && this.#surplus === 0) return
    for (const id of candidates) for (const index of table.of(id)) table.mark(index)
    const threads = Array.from({ length: lanes.lives }, (_, thread) => thread)
    this.#round = { candidates, unanswered: new Set(threads.filter(thread => !lanes.gone(thread))) }
    check(candidates)
  }
  #latest(areCallers: boolean): string[] {
    const { table } = this.#deps
    const ids = [...this.#ended.keys()].filter(id => this.#ended.get(id) === areCallers).slice(-KEPT_NODES)
    let room = table.capacity * KEPT_SHARE
    return ids.reverse().filter(id => (room -= table.of(id).length) >= 0)
  }
  /** The number of removed entries that need not wait any longer. */
  get #surplus(): number {
    return Math.max(0, this.#removed.length - Math.floor(this.#deps.table.capacity * KEPT_SHARE))
  }

  #finish({ candidates, unanswered }: Round): void {
    const { table, isLive, forget } = this.#deps
    this.#round = undefined
    if (unanswered.size > 0) {
      for (const id of candidates) for (const index of table.of(id)) table.use(index)
      this.#roundsLeft = ROUNDS_PER_CHANGE
      return
    }
    for (const index of this.#removed.splice(0, this.#surplus)) table.free(index)
    const expired = candidates.filter(id => !isLive(id) && table.of(id).every(index => table.isExpired(index)))
    const removed = expired.flatMap(id => table.of(id).filter(index => table.remove(index)))
    for (const index of removed) this.#removed.push(index)
    for (const id of expired)
      if (this.#ended.delete(id)) this.#latestForgotten = Math.max(this.#latestForgotten, incarnationOf(id))
    forget(expired, new Set(removed.map(index => FIRST_REMOTE_THREAD + index)))
  }
}
