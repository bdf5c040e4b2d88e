// Measures how long threads have waited for a processor, from Linux's scheduler statistics.
//
// Linux counts a wait only once it has ended. So if a runnable thread has not run since the last check, that time is
// added as an ongoing wait. Other systems provide no data. There the watchdog subtracts only its own lateness, as it
// competes for the same processors.
import { readFileSync } from 'node:fs'

/** A thread's scheduler statistics at the last check. */
interface Sample {
  readonly ran: string
  readonly at: number
  /** How long the thread has been waiting for a processor so far, in ms. Linux counts a wait only once it ends. */
  readonly open: number
}

export class QueueTime {
  readonly #read: (file: string) => string
  readonly #now: () => number
  readonly #samples = new Map<number, Sample>()

  constructor(read = (file: string): string => readFileSync(file, 'utf8'), now = () => performance.now()) {
    this.#read = read
    this.#now = now
  }

  /** Returns how many ms in total the thread with this OS id has waited for a processor, or 0 if that is unknown. */
  of(native: number): number {
    if (native === 0) return 0
    try {
      const [ran, waited] = this.#read(`/proc/self/task/${native}/schedstat`).split(' ') as [string, string]
      const counted = Number(waited) / 1e6 || 0
      return counted + this.#ongoingWait(native, ran)
    } catch {
      this.#samples.delete(native)
      return 0 // The thread has just ended, or the kernel keeps no statistics.
    }
  }

  #ongoingWait(native: number, ran: string): number {
    const now = this.#now()
    const before = this.#samples.get(native)
    const waits = before?.ran === ran && this.#isReady(native)
    const open = waits ? before.open + now - before.at : 0
    this.#samples.set(native, { ran, at: now, open })
    return open
  }
  /** True if the thread is running or runnable. In `stat`, the state follows the name, which may hold any character. */
  #isReady(native: number): boolean {
    const stat = this.#read(`/proc/self/task/${native}/stat`)
    return stat.slice(stat.lastIndexOf(')')).startsWith(') R')
  }
}
