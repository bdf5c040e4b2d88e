// Moves random airports to other threads and nodes during the replay, and counts the results.
//
// Invariants:
// - Moves are spread evenly: the fraction of moves due equals the fraction of flights read. If that is unknown, a few
//   moves are due with each batch.
// - Concurrent moves are limited, so none waits until its deadline, and each airport has at most one.
// - The airport and its target are random, but the target is never its current location.
// - After a failed move, the airport continues where it was. The failure is counted by reason.
import { MoveFailed, type Ref, TroupeError } from '@troupe/actors'
import type { airport } from '../airport.ts'
import { firstPlace, type Placement } from './placement.ts'

/** How many moves were requested, succeeded and failed. */
export interface MoveCounts {
  readonly wanted: number
  readonly done: number
  /** The number of failed moves, by reason. */
  readonly failed: Readonly<Record<string, number>>
}

const MAX_CONCURRENT_MOVES = 32
/** How many airport actors are moved for each batch of flights if the number of batches is unknown. */
const MOVES_PER_BATCH = 16

export class Moves {
  readonly #airports: readonly Ref<typeof airport>[]
  readonly #placement: Placement
  readonly #wanted: number
  readonly #random: () => number
  /** The location of each airport that is not moving, as an index into the placement. */
  readonly #at: number[] = []
  /** The airports that are not moving. */
  readonly #stationary: number[] = []
  readonly #failed: Record<string, number> = {}
  #due = 0
  #started = 0
  #finished = 0
  #done = 0
  #whenOver: (() => void) | undefined

  /** Makes `wanted` moves among the locations of `placement`. The caller may append to `airports` later. */
  constructor(airports: readonly Ref<typeof airport>[], placement: Placement, wanted: number, random: () => number) {
    this.#airports = airports
    this.#placement = placement
    this.#wanted = wanted
    this.#random = random
  }

  /** Starts the moves that are due once the fraction `read` of the flights has been read. */
  begin(read: number | undefined): void {
    for (let number = this.#at.length; number < this.#airports.length; number++) {
      this.#at.push(firstPlace(number, this.#placement))
      this.#stationary.push(number)
    }
    if (this.#airports.length === 0) return
    this.#due =
      read === undefined ? Math.min(this.#wanted, this.#due + MOVES_PER_BATCH) : Math.floor(this.#wanted * read)
    this.#beginMore()
  }

  /** Resolves when all due moves have finished. */
  async over(): Promise<MoveCounts> {
    if (this.#finished < this.#due) await new Promise<void>(resolve => (this.#whenOver = resolve))
    return { wanted: this.#wanted, done: this.#done, failed: this.#failed }
  }

  /** Starts no more moves. Called when the feeder ends, also after a failure. */
  end(): void {
    this.#due = this.#started
  }

  #beginMore(): void {
    while (
      this.#started < this.#due &&
      this.#started - this.#finished < MAX_CONCURRENT_MOVES &&
      this.#stationary.length > 0
    ) {
      this.#started++
      const [number] = this.#stationary.splice(this.#below(this.#stationary.length), 1) as [number]
      const from = this.#at[number]!
      const to = this.#elsewhere(from)
      this.#airports[number]!.move(this.#placement.all[to]!).then(
        () => this.#ended(number, to, undefined),
        (error: unknown) => this.#ended(number, from, reasonOf(error)),
      )
    }
  }

  #ended(number: number, at: number, failure: string | undefined): void {
    this.#at[number] = at
    this.#stationary.push(number)
    this.#finished++
    if (failure === undefined) this.#done++
    else this.#failed[failure] = (this.#failed[failure] ?? 0) + 1
    this.#beginMore()
    if (this.#finished === this.#due) this.#whenOver?.()
  }

  #elsewhere(than: number): number {
    const to = this.#below(this.#placement.all.length - 1)
    return to < than ? to : to + 1
  }
  #below(n: number): number {
    return Math.floor(this.#random() * n)
  }
}

function reasonOf(error: unknown): string {
  if (error instanceof MoveFailed) return error.why
  return error instanceof TroupeError ? error.code : String(error)
}
