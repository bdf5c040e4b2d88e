// Decides when an actor with work under way (core/turns/work/under-way.ts) may leave its thread or its code. Moves, drains,
// leaves and upgrades all ask `settle`. cuts.ts ends the work that is left.
//
// Invariants:
// - The actor may go when it has no work, or when the earliest limit of those who ask has passed. Newer work does not
//   extend a limit.
// - The actor keeps answering while it waits. Only an actor that keeps beginning work is held, for MAX_HOLD_MS at a
//   time, as it would otherwise never be free.
// - A requested move is tried again when the last work has ended, and at the limit.
import { TimerNode } from '../timers.ts'
import type { Cell } from '../turns/cell.ts'
import { hasImmovableWork } from '../turns/work/kept-work.ts'
import { managesOwnWork, type PendingDeparture, recordOf, type Work, type WorkKind } from '../turns/work/under-way.ts'
import { threadOf } from './thread.ts'

/** How long a move waits for work if it has no deadline, or if a key follows its shard. */
export const DEFAULT_WORK_LIMIT_MS = 30_000
/** The pause between two rounds of a drain or an upgrade in which work has kept actors. */
export const SETTLE_POLL_MS = 20
/**
 * The time that code gets to go on after a channel wait, a run or a lock. Unless it is piped, nothing says when it ends,
 * so an immediate move would cut a loop just after it has taken a value.
 */
const CONTINUATION_MS = 20
/** How often an actor is checked if only its locks keep it. Nothing reports that its state has come to hold them. */
const LOCK_CHECK_MS = 20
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
  cell.core.timers.clear(cell.extra!.underWay!.settling as Settling)
  cell.extra!.underWay!.settling = undefined
  cell.core.scheduler.enqueue(cell)
}

class Settling extends TimerNode implements PendingDeparture {
  readonly #cell: Cell
  readonly #startedAt: number
  /** The work that was under way when the wait began, and still is. */
  readonly #older: Set<Work>
  #cutAt = Infinity
  #askedAt = 0
  #checkAt = Infinity
  #onFree: (() => void) | undefined = undefined
  #olderEndedAt: number | undefined = undefined
  #freeAt: number | undefined = undefined
  #isHolding = false

  constructor(cell: Cell) {
    super()
    this.#cell = cell
    this.#startedAt = cell.core.platform.now()
    this.#older = new Set(recordOf(cell).entries)
    cell.extra!.attention = true
  }

  ask(cutAt: number, onFree: (() => void) | undefined): boolean {
    this.#askedAt = this.#cell.core.platform.now()
    if (cutAt < this.#cutAt) this.#checkBy((this.#cutAt = cutAt))
    this.#onFree = onFree ?? this.#onFree
    this.#watch(this.#askedAt)
    return this.#askedAt >= this.#cutAt
  }
  onWorkEnded(kind?: WorkKind): void {
    this.#checkBy(this.#cell.core.platform.now() + (kind === 'piped promise' ? 0 : CONTINUATION_MS))
  }

  /** Arranges a check for each event that can end the wait, besides those that call `onWorkEnded` themselves. */
  #watch(now: number): void {
    const { entries } = this.#cell.extra!.underWay!
    if (entries.size > 0 && entries.values().every(({ kept }) => kept !== undefined)) this.#checkBy(now + LOCK_CHECK_MS)
    this.#checkBy(Math.min(this.#askedAt + ABANDONED_MS, now < this.#cutAt ? this.#cutAt : Infinity))
  }
  #checkBy(time: number): void {
    if (time < this.#checkAt) this.#cell.core.timers.set(this, (this.#checkAt = time))
  }
  fire(): void {
    this.#checkAt = Infinity
    const cell = this.#cell
    const { platform, scheduler, handoffs } = threadOf(cell)
    const { underWay, moving } = cell.extra!
    if (underWay?.settling !== this) return
    const now = platform.now()
    if (moving !== undefined) this.#askedAt = now
    if (now >= this.#askedAt + ABANDONED_MS) return endSettling(cell)
    this.#watch(now)
    if (this.#isHolding) scheduler.enqueue(cell)
    const isFree = !hasImmovableWork(cell)
    if (isFree || now >= this.#cutAt) handoffs.departures.tryStartMove(cell)
    if (!isFree) return
    const onFree = this.#onFree
    this.#onFree = undefined
    onFree?.()
  }

  holdsTurns(): boolean {
    const now = this.#cell.core.platform.now()
    const until = this.#holdsUntil(now)
    if (now < until) this.#checkBy(until)
    return (this.#isHolding = now < until)
  }
  #holdsUntil(now: number): number {
    if (!hasImmovableWork(this.#cell)) {
      // The handler of the last result may begin the next work, so it runs after the move. If background code begins
      // work meanwhile, the hold ends.
      return Math.min(now + CONTINUATION_MS, (this.#freeAt ??= now) + MAX_HOLD_MS)
    }
    this.#freeAt = undefined
    if (this.#cutAt === Infinity) return now // nothing will be cut, so a move is not worth a pause
    const { entries } = recordOf(this.#cell)
    for (const work of this.#older) if (!entries.has(work)) this.#older.delete(work)
    if (entries.size === this.#older.size) return now
    // Newer work gets two chances to run out: when the older work has ended, and just before the limit.
    if (this.#older.size === 0 && now < (this.#olderEndedAt ??= now) + MAX_HOLD_MS)
      return this.#olderEndedAt + MAX_HOLD_MS
    return now >= this.#cutAt - Math.min(MAX_HOLD_MS, (this.#cutAt - this.#startedAt) / 2) ? this.#cutAt : now
  }
}
