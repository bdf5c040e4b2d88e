// Forwards each of the watchdog's reports of a blocked thread once.
//
// Invariants:
// - Reports are counted by slot, from 0 for each incarnation in that slot.
// - A thread is reported as blocked before it is reported as lost, however late the first thread checks.
import type { ThreadEvents } from './host-threads.ts'
import { type BlockedReport, ThreadHeartbeat } from '../lanes/heartbeat.ts'
import type { ThreadTable } from '../lanes/thread-table.ts'

/** How long a report waits for the line at which its thread blocks. */
const LINE_TIMEOUT_MS = 500

export class BlockedReports {
  readonly #threadTable: ThreadTable
  readonly #events: ThreadEvents
  readonly #forwarded: number[] = []
  /** The reports that wait for the line at which their thread blocks. */
  readonly #waiting = new Map<number, BlockedReport>()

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
      if (newReports > 1 || !this.#threadTable.gone(thread)) this.#report(thread, report)
    }
  }

  /** Emits a thread's report that still waits for its line. */
  flush(thread: number, at?: string): void {
    const report = this.#waiting.get(thread)
    this.#waiting.delete(thread)
    if (report !== undefined) this.#events.blocked(thread, report, at)
  }

  #report(thread: number, report: BlockedReport): void {
    this.flush(thread)
    this.#waiting.set(thread, report)
    if (thread === 0 || this.#threadTable.gone(thread)) return this.flush(thread)
    const heartbeat = new ThreadHeartbeat(this.#threadTable, this.#threadTable.slotOf(thread))
    const { beats, worker } = heartbeat
    void blockingLine(worker).then(at => {
      // A thread that has gone on meanwhile has shown the line of other work.
      if (this.#waiting.get(thread) === report) this.flush(thread, heartbeat.beats === beats ? at : undefined)
    })
  }
}

/** Returns the `path:line` of the user's code that a worker runs. Never rejects: a runtime may have no inspector. */
async function blockingLine(worker: number): Promise<string | undefined> {
  try {
    const { inspectThreads, runningFrame } = await import('./thread-inspector.ts')
    return await inspectThreads(LINE_TIMEOUT_MS, async threads => {
      const thread = threads.find(one => one.worker === worker)
      // A loop that awaits spends most of its time between microtasks, where no code of the user's is on the stack.
      const until = performance.now() + LINE_TIMEOUT_MS / 2
      let frame = thread && (await runningFrame(thread))
      while (thread && frame === undefined && performance.now() < until) frame = await runningFrame(thread)
      return frame?.at
    })
  } catch {
    return undefined
  }
}
