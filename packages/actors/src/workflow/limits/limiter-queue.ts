// The holders and waiters of a limit, as numbered rows. Each change writes a few rows, however many there are.
//
//   queue/…   │ holders, in any order │ waiters and gaps, in order of arrival │
//          firstRow            firstWaitingRow                             nextRow
//   rank/…    an index of the waiters that are not served in order of arrival
//   ticket/…  an index of the waiters that may not be in memory, so that one that leaves is found
//
// Invariants:
// - No number from `firstRow` to `nextRow` is missing. An older release takes all these rows for waiters. It grants the
//   holders their permits again before anyone else, so it keeps the limit.
// - Each waiter behind one with a priority below 0 is in the index. So the next one is at the head of one of the two.
import { type Acquire, type LimiterState, MAX_PRIORITY, type Waiter } from './limiter-protocol.ts'
import { type NamedRow, PAGE_ROWS, type ReadRows, RowWindow } from './row-window.ts'

const QUEUE_PREFIX = 'queue/'
const RANK_PREFIX = 'rank/'
const TICKET_PREFIX = 'ticket/'
/** Numbers in row names are padded to this many digits, so that the names sort as the numbers do. */
const ROW_NUMBER_DIGITS = 16
const FIRST_RANK = MAX_PRIORITY + 1
/** The ticket of a gap. No run needs it, so a grant of it comes back. */
const GAP = ''

/** The value of a row. `rank` is the priority of a waiter that is in the index. */
export interface QueueEntry extends Waiter {
  readonly rank?: number
  /** The number of its row, for a waiter that is in the index of tickets. */
  readonly row?: number
}

export interface QueueDeps {
  readonly state: LimiterState
  setRow(name: string, entry: QueueEntry | null): void
  readerOf(prefix: string): ReadRows<QueueEntry>
  /** Reads a row with all changes so far, and calls `done` later, in a transaction. */
  readRow(name: string, done: (entry: QueueEntry | null) => void): void
}

/** A waiter and its row. One of the state's `front` has none. */
export interface Position {
  readonly waiter: QueueEntry
  readonly row?: number
}

const padded = (number: number): string => String(number).padStart(ROW_NUMBER_DIGITS, '0')
const queueRow = (row: number): string => QUEUE_PREFIX + padded(row)
const rankRow = (rank: number, row: number): string => `${RANK_PREFIX}${padded(FIRST_RANK - rank)}/${padded(row)}`
const before = (row: number): string => (row === 0 ? QUEUE_PREFIX : queueRow(row - 1))
const rowOf = (name: string): number => Number(name.slice(-ROW_NUMBER_DIGITS))
const positionOf = ([name, waiter]: NamedRow<QueueEntry>): Position => ({ waiter, row: rowOf(name) })
/** An older release moves `firstRow` alone. */
const headOf = ({ firstRow, firstWaitingRow = 0 }: LimiterState): number => Math.max(firstRow, firstWaitingRow)

/** Returns the query for the rows of a limiter's holders. */
export function holderRows(state: LimiterState): { after: string; before: string; limit: number } {
  return { after: before(state.firstRow), before: queueRow(headOf(state)), limit: headOf(state) - state.firstRow }
}

export class LimiterQueue {
  /** The holders that are in rows, by row. */
  readonly holders: Map<number, Waiter> = new Map()
  readonly #rowsByTicket = new Map<string, number>()
  /** The tickets of waiters that have left, while their rows are looked up. */
  readonly #leaving = new Set<string>()
  readonly #deps: QueueDeps
  readonly #arrivals: RowWindow<QueueEntry>
  readonly #ranks: RowWindow<QueueEntry>

  /** `holders` has the values of `holderRows`. */
  constructor(deps: QueueDeps, holders: readonly Waiter[]) {
    const { state } = deps
    const isEmpty = headOf(state) === state.nextRow
    this.#deps = deps
    this.#arrivals = new RowWindow(deps.readerOf(QUEUE_PREFIX), isEmpty ? undefined : before(headOf(state)))
    this.#ranks = new RowWindow(deps.readerOf(RANK_PREFIX), isEmpty ? undefined : RANK_PREFIX)
    for (const [at, holder] of holders.entries()) this.#noteHolder(state.firstRow + at, holder)
  }

  get hasWaiters(): boolean {
    const { state } = this.#deps
    return state.front.length > 0 || headOf(state) < state.nextRow
  }
  get waiting(): number {
    const { state } = this.#deps
    return state.front.length + Math.max(0, state.nextRow - headOf(state) - (state.gaps ?? 0))
  }

  add({ waiter, isFirst, priority = 0 }: Acquire): void {
    const { state } = this.#deps
    if (isFirst && state.front.length > 0) return void state.front.unshift(waiter)
    // an older release passes gaps without counting them
    if (!this.hasWaiters) delete state.gaps
    const row = state.nextRow++
    const rank = isFirst ? FIRST_RANK : priority
    if (rank < 0) state.lastLowRow = row
    const isRanked = rank > 0 || (state.lastLowRow ?? -1) >= headOf(state)
    const isDeep = row - headOf(state) >= PAGE_ROWS
    const entry = { ...waiter, ...(isRanked && { rank }), ...(isDeep && { row }) }
    if (isDeep) this.#deps.setRow(TICKET_PREFIX + waiter.ticket, entry)
    this.#write(this.#arrivals, queueRow(row), entry)
    if (isRanked) this.#write(this.#ranks, rankRow(rank, row), entry)
  }

  /** Returns the waiter whose turn it is. Undefined if there is none, or until its row has been read. */
  next(): Position | undefined {
    const { state } = this.#deps
    const [arrivals, ranks] = [this.#arrivals, this.#ranks]
    while (arrivals.rows[0]?.[1].ticket === GAP) {
      state.gaps!--
      this.remove(positionOf(arrivals.rows[0]))
    }
    // an older release serves waiters without removing them from the index
    while (ranks.rows.length > 0 && rowOf(ranks.rows[0]![0]) < headOf(state))
      this.#write(ranks, ranks.rows[0]![0], null)
    arrivals.fill()
    ranks.fill()
    if (state.front.length > 0) return { waiter: state.front[0]! }
    return arrivals.rows.length === 0 || ranks.isLoading ? undefined : positionOf(this.upcoming[0]!)
  }

  /** The rows from which the next waiters come. */
  get upcoming(): readonly NamedRow<QueueEntry>[] {
    const [arrivals, ranks] = [this.#arrivals.rows, this.#ranks.rows]
    return (ranks[0]?.[1].rank ?? 0) > 0 || arrivals[0]?.[1].rank !== undefined ? ranks : arrivals
  }

  /** Removes the waiter with this ticket, if there is one: at once if it is in memory, and otherwise after a read. */
  withdraw(ticket: string): void {
    const position = this.#find(ticket)
    if (position !== undefined) return this.remove(position)
    if (this.#arrivals.isComplete) return
    // a waiter near the head is not in the index, and may be on its way into memory
    const mayBeUnread = this.#arrivals.rows.length < PAGE_ROWS
    this.#leaving.add(ticket)
    this.#deps.readRow(TICKET_PREFIX + ticket, waiter => {
      if (!this.#leaving.delete(ticket)) return
      if (waiter === null) return mayBeUnread ? this.withdraw(ticket) : undefined
      // an older release serves waiters without removing them from the index
      if (waiter.row! < headOf(this.#deps.state)) this.#unindex(waiter, waiter.row!)
      else this.#leaveGap(waiter, waiter.row!)
    })
  }

  #find(ticket: string): Position | undefined {
    const waiter = this.#deps.state.front.find(one => one.ticket === ticket)
    if (waiter !== undefined) return { waiter }
    const head = headOf(this.#deps.state)
    const row =
      this.#arrivals.rows.find(one => one[1].ticket === ticket) ??
      this.#ranks.rows.find(one => one[1].ticket === ticket && rowOf(one[0]) > head)
    return row && positionOf(row)
  }

  remove({ waiter, row }: Position): void {
    const { state } = this.#deps
    if (row === undefined) return void state.front.splice(state.front.indexOf(waiter), 1)
    if (row !== headOf(state)) return this.#leaveGap(waiter, row)
    this.promote({ waiter, row })
    this.release(waiter.ticket)
  }

  #leaveGap(waiter: QueueEntry, row: number): void {
    const { state } = this.#deps
    this.#unindex(waiter, row)
    this.#write(this.#arrivals, queueRow(row), { group: waiter.group, key: waiter.key, ticket: GAP })
    state.gaps = (state.gaps ?? 0) + 1
  }

  /** Makes a waiter a holder. Returns false if that has only removed it, because no row is free. */
  promote(position: Position): boolean {
    const { state } = this.#deps
    const { waiter, row } = position
    if (row !== headOf(state)) {
      this.remove(position)
      return this.addHolder(waiter)
    }
    state.firstWaitingRow = row + 1
    this.#unindex(waiter, row)
    this.#arrivals.set(queueRow(row), null)
    this.#noteHolder(row, waiter)
    return true
  }

  /** Returns false if an older release has left no row free, or has waiters that it would serve before that row. */
  addHolder({ group, key, ticket }: Waiter): boolean {
    const { state } = this.#deps
    if (state.firstRow === 0 || state.front.length > 0) return false
    state.firstWaitingRow = headOf(state)
    this.#writeHolder(--state.firstRow, { group, key, ticket })
    return true
  }

  /** Removes a holder, whose row the first one takes. Returns false if the ticket is not in a holder's row. */
  release(ticket: string): boolean {
    const row = this.#rowsByTicket.get(ticket)
    if (row === undefined) return false
    const first = this.#deps.state.firstRow++
    this.#writeHolder(row, this.holders.get(first)!)
    this.#rowsByTicket.delete(ticket)
    this.holders.delete(first)
    this.#deps.setRow(queueRow(first), null)
    return true
  }

  #unindex({ ticket, rank, row: indexedRow }: QueueEntry, row: number): void {
    this.#leaving.delete(ticket)
    if (indexedRow !== undefined) this.#deps.setRow(TICKET_PREFIX + ticket, null)
    if (rank !== undefined) this.#write(this.#ranks, rankRow(rank, row), null)
  }

  #write(window: RowWindow<QueueEntry>, name: string, entry: QueueEntry | null): void {
    window.set(name, entry)
    this.#deps.setRow(name, entry)
  }

  #writeHolder(row: number, holder: Waiter): void {
    this.#noteHolder(row, holder)
    this.#deps.setRow(queueRow(row), holder)
  }

  #noteHolder(row: number, holder: Waiter): void {
    this.holders.set(row, holder)
    this.#rowsByTicket.set(holder.ticket, row)
  }
}
