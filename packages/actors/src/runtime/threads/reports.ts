// Forwards each of the watchdog's reports of a blocked thread once.
//
// Invariants:
// - Reports are counted by slot, from 0 for each incarnation in that slot.
// - A thread is reported as blocked before it is reported as lost, however late the first thread checks.
import type { ThreadEvents } from './host-threads.ts'
import { ThreadHeartbeat } from '../lanes/heartbeat.ts'
import type { ThreadTable } from '../lanes/thread-table.ts'

export class BlockedReports {
  readonly #threadTable: ThreadTable
  readonly #events: ThreadEvents
  readonly #forwarded: number[] = []

  constructor(threadTable: ThreadTable, events: ThreadEvents) {
    this.#threadTable = threadTable
    this.#events = events
  }

  /** Resets the count of forwarded watchdog reports, because a new thread reuses this shared-memory slot. */
  reset(slot: number): void {
    this.#forwarded[slot] = 0
  }

  /** Emits `blocked` for each of these threads that has a new report. */
  forward(threads: readonly number[]): void {
    for (const thread of threads) {
      const slot = this.#threadTable.slotOf(thread)
      const { reports, report } = new ThreadHeartbeat(this.#threadTable, slot)
      const newReports = reports - (this.#forwarded[slot] ?? 0)
      if (newReports === 0) continue
      this.#forwarded[slot] = reports
      // Skip the last report of a lost thread, since the `lost` event carries it.
      if (newReports > 1 || !this.#threadTable.gone(thread)) this.#events.blocked(thread, report)
    }
  }
}
