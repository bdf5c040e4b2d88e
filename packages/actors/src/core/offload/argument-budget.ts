// Limits the copied arguments that wait for a pool thread, by the memory that the process really has left.
//
// Invariants:
// - A run is never refused while the waiting arguments are below `stepBytes`, or while none wait.
// - Beyond that, memory is measured whenever they have grown by `stepBytes`.
// - Transferred bytes do not count, because they take no additional memory.
import { MailboxFull, OVERLOAD } from '../errors.ts'
import type { Job } from './job.ts'

export class ArgumentBudget {
  readonly #stepBytes: number
  readonly #memory: { isMemoryShort(): boolean }
  #bytes = 0
  #grantedBytes: number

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
    this.#bytes += bytes
  }
  remove(bytes: number): void {
    this.#bytes -= bytes
    this.#grantedBytes = Math.min(this.#grantedBytes, this.#bytes + this.#stepBytes)
  }
}
