// Sizes the window: how many calls of one client the leader has at a time. Each replica times its calls, the leader
// reports the cost with its answers, and the client sends as many calls as fit into one batch.
//
// Calls that arrive together are applied in one turn. So with a fixed window, a slow handler would block a group's
// threads and heartbeats for seconds. A client cannot measure the cost itself: to it, a slow handler looks like an
// uneven network, on which a narrow window would starve the group.
//
// Invariants:
// - A cost is a moving average, so a few quick calls do not widen the window, and one pause narrows it only briefly.
// - A leader that reports no cost gets the widest window.
import type { Machine } from '../../log/state-machine.ts'

/** The lower bound of the window, which is the number of calls that a client may have in flight to the leader. */
export const MIN_WINDOW_CALLS = 4
/** The upper bound of the window, which is the number of calls that a client may have in flight to the leader. */
export const MAX_WINDOW_CALLS = 1_024
/** The target time for the leader to apply one client's in-flight calls. The limit on such calls is sized to fit it. */
const BATCH_TARGET_MS = 50
/**
 * The target time for applying a batch of calls grows by this many round trips, to amortize the round trip that the
 * leader idles between batches.
 */
const BATCH_ROUND_TRIPS = 4
/**
 * Caps the round trip time used to size a batch of calls, as a leader busy with a longer batch would seem to have
 * failed.
 */
const MAX_ROUND_TRIP_MS = 100
/** The weight of a call in the moving average of handler time falls to about a third after this many further calls. */
const DECAY_CALLS = 16

export type CallKind = 'writes' | 'reads'

class Cost {
  #ms = 0

  /** Records that `calls` calls took `ms` in total. */
  add(calls: number, ms: number): void {
    const decay = Math.exp(-calls / DECAY_CALLS)
    this.#ms = decay * this.#ms + ((1 - decay) * ms) / calls
  }
  /**
   * The average handler time per call, in ms. Undefined if it is too low to reduce the number of calls that clients may
   * have in flight, and so need not be reported to them.
   */
  get ms(): number | undefined {
    return this.#ms * MAX_WINDOW_CALLS > BATCH_TARGET_MS ? this.#ms : undefined
  }
}

/**
 * Measures the cost of calls on a replica. Followers also time writes; otherwise a new leader would get the whole
 * backlog, miss its heartbeats, and be replaced. Reads have their own cost, as many quick reads may come between two
 * writes. Writes are timed per step, because reading the clock would slow a quick write down.
 */
export class Costs {
  readonly write = new Cost()
  readonly read = new Cost()
  /** How many writes the current step has applied. `#readMs` is the time that it spent on reads. */
  #writes = 0
  #readMs = 0

  /** Wraps a machine so that its calls are measured. */
  watch<Command, Reply>(machine: Machine<Command, Reply>, now: () => number): Machine<Command, Reply> {
    return {
      apply: (command, at) => {
        this.#writes++
        return machine.apply(command, at)
      },
      query: (command, time) => {
        const since = now()
        const reply = machine.query(command, time)
        const ms = now() - since
        this.read.add(1, ms)
        this.#readMs += ms
        return reply
      },
      snapshot: () => machine.snapshot(),
      restore: state => machine.restore(state),
    }
  }
  /** True if the current step has run a call. Other steps need not be timed. */
  get hasCalls(): boolean {
    return this.#writes > 0 || this.#readMs > 0
  }
  /** Records that a step of the replica took `ms`. */
  stepped(ms: number): void {
    if (this.#writes > 0) this.write.add(this.#writes, ms - this.#readMs)
    this.#writes = this.#readMs = 0
  }
}

/** A client's limits on the writes and reads that it has in flight to the leader. */
export class Window {
  writes = MAX_WINDOW_CALLS
  reads = MAX_WINDOW_CALLS
  /** The ms of the quickest call so far, which estimates the round trip time. */
  readonly #quickestMs = { writes: Infinity, reads: Infinity }
  readonly #costs = { writes: 0, reads: 0 }

  /** Records the latency of an answered call. Negative values are ignored. */
  answered(kind: CallKind, ms: number): void {
    if (ms >= 0 && ms < this.#quickestMs[kind]) this.#quickestMs[kind] = ms
  }
  fit(writeCost: number | undefined, readCost: number | undefined): void {
    this.#costs.writes = writeCost ?? 0
    this.#costs.reads = readCost ?? 0
    this.writes = this.#sizeFor(writeCost)
    this.reads = this.#sizeFor(readCost)
  }
  /** True if the window is at its narrowest, and half of it would still outlast the round trips that a batch should. */
  canHalve(kind: CallKind): boolean {
    if (this[kind] !== MIN_WINDOW_CALLS) return false
    const cost = this.#costs[kind]
    return (MIN_WINDOW_CALLS / 2) * cost >= BATCH_ROUND_TRIPS * (this.#quickestMs[kind] - cost)
  }
  #sizeFor(cost: number | undefined): number {
    if (cost === undefined) return MAX_WINDOW_CALLS
    // Even the quickest call has included the handler's time.
    const { writes, reads } = this.#quickestMs
    const networkMs = Math.max(0, Math.min(writes, reads, MAX_ROUND_TRIP_MS) - cost)
    const fits = Math.floor((BATCH_TARGET_MS + BATCH_ROUND_TRIPS * networkMs) / cost)
    return Math.max(MIN_WINDOW_CALLS, Math.min(MAX_WINDOW_CALLS, fits))
  }
}
