// Limits the runs that wait for a pool thread, and their copied arguments, by the memory that the process really has left.
//
// Invariants:
// - A run is never refused while at most FREE_RUNS wait and their arguments are below `stepBytes`, or while none waits.
// - Beyond that, memory is measured whenever the arguments have grown by `stepBytes`, or the runs by STEP_RUNS.
// - Transferred bytes do not count, because they take no additional memory.
import { MailboxFull, OVERLOAD } from '../errors.ts'
import type { Job } from './job.ts'

const FREE_RUNS = 65_536
/** So many waiting runs take a few MB of the heap. */
const STEP_RUNS = 4_096

export class ArgumentBudget {
  readonly #stepBytes: number
  readonly #memory: { isMemoryShort(): boolean }
  #bytes = 0
  #grantedBytes: number
  #runs = 0
  #grantedRuns = FREE_RUNS

  constructor(stepBytes: number, memory: { isMemoryShort(): boolean }) {
    this.#stepBytes = this.#grantedBytes = stepBytes
    this.#memory = memory
  }

  /** Throws MailboxFull. */
  add({ name, bytes }: Job): void {
    if (this.#bytes + bytes > this.#grantedBytes && this.#bytes > 0) {
      if (this.#memory.isMemoryShort()) {
        const waiting = `${this.#bytes} bytes of arguments wait for a thread already`
        const text = `run '${name}': memory is short, and ${waiting}; start fewer runs at a time, or pass moved(bytes)`
        throw new MailboxFull(text, { method: name, cause: OVERLOAD })
      }
      this.#grantedBytes = this.#bytes + bytes + this.#stepBytes
    }
    if (this.#runs >= this.#grantedRuns) {
      if (this.#memory.isMemoryShort()) {
        const text = `run '${name}': memory is short, and ${this.#runs} runs wait for a thread already; start fewer at a time`
        throw new MailboxFull(text, { method: name, cause: OVERLOAD })
      }
      this.#grantedRuns += STEP_RUNS
    }
    this.#runs++
    this.#bytes += bytes
  }
  remove(bytes: number): void {
    this.#runs--
    this.#grantedRuns = Math.max(FREE_RUNS, Math.min(this.#grantedRuns, this.#runs + STEP_RUNS))
    this.#bytes -= bytes
    this.#grantedBytes = Math.min(this.#grantedBytes, this.#bytes + this.#stepBytes)
  }
}
