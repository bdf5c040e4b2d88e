// Decides when an actor with work under way (core/turns/under-way.ts) may leave its thread or its code. Moves, drains,
// leaves and upgrades all ask `settle`. cuts.ts ends the work that is left.
//
// Invariants:
// - The actor may go when it has no work, or when the earliest limit of those who ask has passed. Newer work does not
//   extend a limit.
// - The actor keeps answering while it waits. Only an actor that keeps beginning work is held, for MAX_HOLD_MS at a
//   time, as it would otherwise never be free.
import type { Cell } from '../turns/cell.ts'
import { hasImmovableWork } from '../turns/kept-work.ts'
import { managesOwnWork, recordOf, type Work } from '../turns/under-way.ts'
import { threadOf } from './thread.ts'

/** How long a move waits for work if it has no deadline, or if a key follows its shard. */
export const DEFAULT_WORK_LIMIT_MS = 30_000
/** How often a waiting actor is checked. Work may end without a turn. */
export const SETTLE_POLL_MS = 20
const MAX_HOLD_MS = 1_000
/** A wait is given up if nobody has asked for this long. */
const ABANDONED_MS = 10_000

/** Returns how long an order waits for work. The other half of its deadline is for the move itself. */
export const workLimitOf = (deadlineMs: number): number =>
  deadlineMs === Infinity ? DEFAULT_WORK_LIMIT_MS : deadlineMs / 2

/**
 * True if the actor may go now. Otherwise ask again, at the latest when `onFree` is called. From `cutAt` on, work does
 * not keep the actor.
 */
export function settle(cell: Cell, cutAt: number, onFree?: () => void): boolean {
  if (!hasImmovableWork(cell) || managesOwnWork(cell)) return true
  const settling = (recordOf(cell).settling ??= new Settling(cell)) as Settling
  return settling.ask(cutAt, onFree)
}
/** True if somebody waits for the actor's work. */
export const isSettling = ({ extra }: Cell): boolean => extra?.underWay?.settling !== undefined

/** Ends the wait, because the actor goes now, or has no reason to go any more. */
export function endSettling(cell: Cell): void {
  if (!isSettling(cell)) return
  cell.extra!.underWay!.settling = undefined
  cell.core.scheduler.enqueue(cell)
}

class Settling {
  readonly #cell: Cell
  readonly #startedAt: number
  /** The work that was under way when the wait began, and still is. */
  readonly #older: Set<Work>
  #cutAt = Infinity
  #askedAt = 0
  #onFree: (() => void) | undefined = undefined
  #olderEndedAt: number | undefined = undefined
  #freeAt: number | undefined = undefined
  #isHolding = false

  constructor(cell: Cell) {
    this.#cell = cell
    this.#startedAt = cell.core.platform.now()
    this.#older = new Set(recordOf(cell).entries)
    cell.extra!.attention = true
    threadOf(cell).later(SETTLE_POLL_MS, () => this.#poll())
  }

  ask(cutAt: number, onFree: (() => void) | undefined): boolean {
    this.#askedAt = this.#cell.core.platform.now()
    this.#cutAt = Math.min(this.#cutAt, cutAt)
    this.#onFree = onFree ?? this.#onFree
    return this.#askedAt >= this.#cutAt
  }

  #poll(): void {
    const cell = this.#cell
    const { core, extra } = cell
    if (extra!.underWay?.settling !== this) return
    const now = core.platform.now()
    if (now > this.#askedAt + ABANDONED_MS) return endSettling(cell)
    threadOf(cell).later(SETTLE_POLL_MS, () => this.#poll())
    if (this.#isHolding) core.scheduler.enqueue(cell)
    if (hasImmovableWork(cell)) return
    const onFree = this.#onFree
    this.#onFree = undefined
    onFree?.()
  }

  holdsTurns(): boolean {
    return (this.#isHolding = this.#shouldHold(this.#cell.core.platform.now()))
  }
  #shouldHold(now: number): boolean {
    if (!hasImmovableWork(this.#cell)) {
      // The handler of the last result may begin the next work, so it runs after the move.
      return now < (this.#freeAt ??= now) + MAX_HOLD_MS
    }
    this.#freeAt = undefined
    if (this.#cutAt === Infinity) return false // nothing will be cut, so a move is not worth a pause
    const { entries } = recordOf(this.#cell)
    for (const work of this.#older) if (!entries.has(work)) this.#older.delete(work)
    if (entries.size === this.#older.size) return false
    // Newer work gets two chances to run out: when the older work has ended, and just before the limit.
    if (this.#older.size === 0 && now < (this.#olderEndedAt ??= now) + MAX_HOLD_MS) return true
    return now < this.#cutAt && now >= this.#cutAt - Math.min(MAX_HOLD_MS, (this.#cutAt - this.#startedAt) / 2)
  }
}
