// Placement decides where a channel's home belongs. The best thread is the receiver's: values then travel one way and
// need no answer, and a sender and receiver on the same thread need no other thread.
//
// The first rule that matches applies:
// - A thread polls without waiting (`trySend`, `tryReceive` or `trySelect`). Only the home can answer a
//   poll, so the home moves there after a minimum stay.
// - One thread has been the only receiver for a while. The home moves there.
// - Several threads receive and only one sends. The home moves to the sender, so that no receiver delays another.
//
// Invariants:
// - The home moves rarely, because the thresholds double with every move.
// - The home does not move until all frames sent to its earlier homes have arrived.

/**
 * A channel's buffer first moves to another thread after this many consecutive receives by that thread.
 * SENDS_BEFORE_MOVE is the threshold for sends.
 */
const RECEIVES_BEFORE_MOVE = 16
const SENDS_BEFORE_MOVE = 64
/** The number of changes of the receiving thread after which a channel counts as having several receivers. */
export const MIN_RECEIVER_CHANGES = 8
/** Each time a channel moves to another thread, the traffic needed for its next move doubles, at most this often. */
const MAX_DOUBLINGS = 10
/**
 * The minimum time between a channel's arrival on a thread and its move to a thread that polls it (`tryReceive`). It
 * doubles with each move, up to 64 ms.
 */
const MIN_STAY_MS = 1
const MAX_STAY_DOUBLINGS = 6

/** A channel with more buffered values changes threads only if it must, since serializing them blocks its thread. */
export const MAX_VALUES_TO_MOVE = 4_096

export const receivesBeforeMove = (moves: number): number => RECEIVES_BEFORE_MOVE << Math.min(moves, MAX_DOUBLINGS)
export const sendsBeforeMove = (moves: number): number => SENDS_BEFORE_MOVE << Math.min(moves, MAX_DOUBLINGS)

export class HomePlacement {
  readonly moves: number
  /** The end of the minimum stay, before which no thread gets the home by asking for it. */
  readonly staysUntil: number
  /**
   * The threads whose operations may still be on their way through a thread that held the channel before. The channel
   * does not move again while there are any.
   */
  readonly unsettled: Set<number>
  /** True if the channel is about to move to another thread, and waits for senders to return reserved buffer space. */
  leaving = false
  #receiver = -1
  #receives = 0
  /** How often a different thread has received from the channel. Many changes mean that it has several receivers. */
  #receiverChanges = 0
  #sender = -1
  #sends = 0
  #pollingThread = -1
  #localReceives = 0
  #localSends = 0

  constructor(moves: number, now: number, unsettled: Set<number>) {
    this.moves = moves
    this.staysUntil = now + (MIN_STAY_MS << Math.min(moves, MAX_STAY_DOUBLINGS))
    this.unsettled = unsettled
  }

  received(thread: number): void {
    if (thread === this.#receiver) this.#receives++
    else this.#changeReceiver(thread)
  }
  #changeReceiver(thread: number): void {
    this.#receiver = thread
    this.#receives = 1
    this.#receiverChanges++
  }
  sent(thread: number): void {
    this.#sends = thread === this.#sender ? this.#sends + 1 : 1
    this.#sender = thread
  }
  wanted(thread: number): void {
    this.#pollingThread = thread
  }
  settled(thread: number): void {
    this.unsettled.delete(thread)
  }

  /** Keeps the channel on this thread when a planned move is impossible, and resets the counters that triggered it. */
  stay(): void {
    this.leaving = false
    this.#receives = this.#sends = this.#receiverChanges = 0
  }

  /**
   * Returns the thread that the channel's buffer should move to, judging by who uses it, or undefined to stay. The
   * counts are this thread's own operations on the channel.
   */
  betterThread(now: number, localReceives: number, localSends: number): number | undefined {
    const to = this.unsettled.size > 0 ? undefined : this.#findBetterThread(now, localReceives, localSends)
    if (to === undefined) this.leaving = false
    return to
  }

  #findBetterThread(now: number, localReceives: number, localSends: number): number | undefined {
    const receivesHere = localReceives !== this.#localReceives
    const sendsHere = localSends !== this.#localSends
    this.#localReceives = localReceives
    this.#localSends = localSends
    if (receivesHere && this.#receives > 0) this.#changeReceiver(-1)
    if (sendsHere) this.#sends = 0
    if (this.#pollingThread >= 0 && now >= this.staysUntil) {
      const to = this.#pollingThread
      this.#pollingThread = -1
      return to
    }
    if (this.#receiver >= 0 && this.#receives >= receivesBeforeMove(this.moves)) return this.#receiver
    return this.#receiverChanges >= MIN_RECEIVER_CHANGES && this.#sends >= sendsBeforeMove(this.moves)
      ? this.#sender
      : undefined
  }
}
