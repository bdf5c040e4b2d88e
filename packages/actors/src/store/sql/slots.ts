// Limits how many calls run at once, without letting a few slow ones stop all others.
//
// Invariants:
// - A call that has run for OVERTAKE_AFTER_MS moves to a spare slot, and so frees its own.
// - Calls start in order, urgent ones first.
// - Their queue needs no bound: each writer and each actor's turn makes one call at a time.
import { OVERTAKE_AFTER_MS } from '../contract.ts'

interface Slot {
  readonly slowAt: number
}

export class Slots {
  readonly #size: number
  readonly #spare: number
  /** The running calls, the oldest first. */
  readonly #running: Slot[] = []
  readonly #waiting: PromiseWithResolvers<Slot>[] = []
  /** Is set only while calls wait, so that the others cost no timer. */
  #timer: NodeJS.Timeout | undefined

  constructor(size: number, spare: number) {
    this.#size = size
    this.#spare = spare
  }

  async run<T>(call: () => Promise<T>, isUrgent = false): Promise<T> {
    const slot =
      this.#waiting.length === 0 && this.#running.length < this.#size ? this.#take() : await this.#wait(isUrgent)
    try {
      return await call()
    } finally {
      this.#running.splice(this.#running.indexOf(slot), 1)
      if (this.#waiting.length > 0) this.#startWaiting()
    }
  }

  failWaiting(error: unknown): void {
    clearTimeout(this.#timer)
    for (const { reject } of this.#waiting.splice(0)) reject(error)
  }

  #take(): Slot {
    const slot = { slowAt: performance.now() + OVERTAKE_AFTER_MS }
    this.#running.push(slot)
    return slot
  }

  #wait(isUrgent: boolean): Promise<Slot> {
    const turn = Promise.withResolvers<Slot>()
    if ((isUrgent ? this.#waiting.unshift(turn) : this.#waiting.push(turn)) === 1) this.#startWaiting()
    return turn.promise
  }

  #startWaiting(): void {
    clearTimeout(this.#timer)
    while (this.#waiting.length > 0 && this.#running.length < this.#size + this.#spare) {
      // there is room once fewer than `size` calls are not slow
      const ms = (this.#running.at(-this.#size)?.slowAt ?? 0) - performance.now()
      if (ms > 0) return void (this.#timer = setTimeout(() => this.#startWaiting(), ms))
      this.#waiting.shift()!.resolve(this.#take())
    }
  }
}
