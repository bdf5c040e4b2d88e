// How many calls of one client the leader has at a time.
//
//   each replica times its calls ─ the leader's costs, with its answers ─▶ the client sends what fits into a batch
//
// Calls that come together are applied in one turn. So a window of a fixed size would stop the threads of a group with a
// slow handler for seconds, its heartbeats too. A client cannot find the cost by itself: to it, a slow handler looks like an
// uneven network, where a narrow window would starve the group.
//
// Invariants: a cost is a mean over calls, so a few quick ones do not open the window for a burst of slow ones, and a pause
// of the machine narrows it for a few round trips only. A leader that says no cost, as older ones do, gets the widest window.
import type { Machine } from '../log/state-machine.ts'

export const [NARROWEST, WIDEST] = [8, 1_024]
/** ms that a batch may take; and how many round trips more, in one of which the leader waits for the next batch. */
const [BATCH, TRIPS] = [50, 4]
/** ms of a round trip, at most: a longer batch would be taken for silence. */
const FAR = 100
/** Calls after which an earlier one counts a third. */
const MEMORY = 32

class Cost {
  #ms = 0

  /** So many calls have taken so many ms together. */
  add(calls: number, ms: number): void {
    const kept = Math.exp(-calls / MEMORY)
    this.#ms = kept * this.#ms + ((1 - kept) * ms) / calls
  }
  /** ms of a call; undefined where that makes no window narrow, and need not be said. */
  get ms(): number | undefined {
    return this.#ms * WIDEST > BATCH ? this.#ms : undefined
  }
}

/**
 * The replica's part. Followers time the writes too: else a new leader would be given all that waits, fall silent over it,
 * and be replaced in its turn. Reads have a cost of their own, as there may be any number of quick ones between two writes.
 * Writes are timed by the step: the clock would slow a quick one down.
 */
export class Costs {
  readonly write = new Cost()
  readonly read = new Cost()
  /** In this step: how many writes were applied, and the ms that went into reads. */
  #writes = 0
  #reading = 0

  /** The same machine, of whose calls these are the costs. */
  watch<Command, Reply>(machine: Machine<Command, Reply>, now: () => number): Machine<Command, Reply> {
    return {
      apply: (command, at) => {
        this.#writes++
        return machine.apply(command, at)
      },
      query: command => {
        const since = now()
        const reply = machine.query(command)
        const ms = now() - since
        this.read.add(1, ms)
        this.#reading += ms
        return reply
      },
      snapshot: () => machine.snapshot(),
      restore: state => machine.restore(state),
    }
  }
  /** A step of the replica has taken so long. */
  stepped(ms: number): void {
    if (this.#writes > 0) this.write.add(this.#writes, ms - this.#reading)
    this.#writes = this.#reading = 0
  }
}

/** The client's part. */
export class Window {
  writes = WIDEST
  reads = WIDEST
  /** ms of the quickest call so far. */
  #trip = FAR

  /** A call has taken so long; less than 0 says nothing. */
  answered(ms: number): void {
    if (ms >= 0 && ms < this.#trip) this.#trip = ms
  }
  fit(writeCost: number | undefined, readCost: number | undefined): void {
    this.writes = this.#sizeFor(writeCost)
    this.reads = this.#sizeFor(readCost)
  }
  #sizeFor(cost: number | undefined): number {
    const fits = cost === undefined ? WIDEST : Math.floor((BATCH + TRIPS * this.#trip) / cost)
    return Math.max(NARROWEST, Math.min(WIDEST, fits))
  }
}
