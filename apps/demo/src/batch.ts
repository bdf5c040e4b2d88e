// Batches of flights, stored as columns, which the reader sends to the feeder.
//
// Invariants:
// - A flight takes thirteen bytes and no object. A batch is copied to any thread as four blocks of bytes.
// - Airports are numbered in order of first appearance. Each batch lists the airports that it introduces, so a receiver
//   of all earlier batches knows every number in it.
import type { Flight } from './input/flights.ts'

/** The number of flights in a batch. The last batch of a file may have fewer. */
export const BATCH_SIZE = 4_096

export interface Columns {
  /** The codes of the airports that no batch before this one has mentioned. */
  readonly newcomers: readonly string[]
  readonly origins: Uint32Array
  readonly destinations: Uint32Array
  readonly hours: Uint8Array
  readonly delays: Int32Array
}

export interface Batch extends Columns {
  /** The fraction of all flights, over all passes, that has been read up to this batch; undefined if unknown. */
  readonly read: number | undefined
}

/** Collects flights into a batch, with one typed array per field, and numbers the airports. */
export class Batcher {
  readonly #numbers = new Map<string, number>()
  readonly #origins = new Uint32Array(BATCH_SIZE)
  readonly #destinations = new Uint32Array(BATCH_SIZE)
  readonly #hours = new Uint8Array(BATCH_SIZE)
  readonly #delays = new Int32Array(BATCH_SIZE)
  #newcomers: string[] = []
  #length = 0

  /** The number of flights added since the last `take`. */
  get length(): number {
    return this.#length
  }

  /** Adds a flight. The batcher must hold fewer than BATCH_SIZE flights. */
  add({ origin, destination, hour, delay }: Omit<Flight, 'distance'>): void {
    const at = this.#length++
    this.#origins[at] = this.#number(origin)
    this.#destinations[at] = this.#number(destination)
    this.#hours[at] = hour
    this.#delays[at] = delay
  }

  /** Returns the flights added since the last call, and empties the batcher. */
  take(): Columns {
    const length = this.#length
    const columns: Columns = {
      newcomers: this.#newcomers,
      origins: this.#origins.slice(0, length),
      destinations: this.#destinations.slice(0, length),
      hours: this.#hours.slice(0, length),
      delays: this.#delays.slice(0, length),
    }
    this.#newcomers = []
    this.#length = 0
    return columns
  }

  #number(code: string): number {
    let number = this.#numbers.get(code)
    if (number === undefined) {
      number = this.#numbers.size
      this.#numbers.set(code, number)
      this.#newcomers.push(code)
    }
    return number
  }
}
