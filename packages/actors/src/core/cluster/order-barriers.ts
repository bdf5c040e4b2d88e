// Keeps an actor's messages in order if the actor moves while their receiver, a main thread, is stalled.
//
//   old thread ── messages, flush ─────────────▶ main thread
//   old thread ── "wait for my flush" ─▶ new thread ── barrier, messages ─▶ main thread
//
// A moved actor normally waits until every thread has answered its old thread's flush (core/moving/sender-fence.ts). A
// stalled thread does not answer, so the actor goes on, and the stalled thread restores the order itself later.
// Invariant: frames behind a barrier are processed only after that flush, or after a thread involved is lost.
import { ThreadNumber } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'
import { hasReached } from '../frames/move-frame.ts'

/**
 * How often a main thread that catches up after a stall checks whether it has read a moved actor's older messages, so
 * that it may release the newer ones.
 */
const CHECK_INTERVAL_MS = 1

interface Barrier {
  /**
   * The moved actor's old thread, and the id of the flush marker behind its messages from there. Its newer frames are
   * held until that marker has been read.
   */
  readonly source: number
  readonly ticket: number
  readonly frames: Uint8Array[]
}

export class OrderBarriers {
  readonly #core: ClusterThread
  /**
   * On a main thread, by sending thread: the frames held until a moved actor's older messages have been read. Undefined
   * while there are none, so the check per frame is cheap.
   */
  raised: Map<number, Barrier> | undefined = undefined
  /**
   * On a main thread, by sending thread: the id of the last flush marker read, which shows that all earlier frames from
   * there have been read.
   */
  readonly #flushes = new Map<number, number>()

  constructor(core: ClusterThread) {
    this.#core = core
  }

  // ── on the old thread ─────────────────────────────────────────────────────────────────────────────────────────

  /**
   * After actors have moved away, stops waiting (`goOn`) for the thread `main` to confirm delivery of their messages,
   * if it stalls while its answer `isAwaited`. Their new threads (`targets`) then send it a barrier, by which it
   * restores the order itself. This never applies to a main thread that actors have left: it may forward messages,
   * which no barrier orders.
   */
  excuse(main: number, ticket: number, targets: readonly number[], isAwaited: () => boolean, goOn: () => void): void {
    const { calls, threadIds, stalls } = this.#core
    if (targets.includes(main)) return
    stalls.requestVouch(main, { nodes: [threadIds.node(main)] }, isAwaited, () => {
      for (const to of new Set(targets)) calls.send(to, 'sendBarrier', [new ThreadNumber(main), ticket])
      goOn()
    })
  }

  // ── on the new thread ─────────────────────────────────────────────────────────────────────────────────────────

  send(main: number, source: number, ticket: number): void {
    const { calls, outbound, peers } = this.#core
    if (peers.hasLost(main)) return
    // If the actor moves again, its next thread must wait until the main thread has read what the actor sent from here.
    outbound.markAddressed(main)
    calls.sendInOrder(main, 'barrier', [new ThreadNumber(source), ticket])
  }

  // ── on the main thread ────────────────────────────────────────────────────────────────────────────────────────

  flushRead(from: number, ticket: number): void {
    if (this.#core.platform.thread === 0) this.#flushes.set(from, ticket)
  }
  raise(from: number, source: number, ticket: number): void {
    const barrier: Barrier = { source, ticket, frames: [] }
    if (this.#isPassed(barrier)) return
    ;(this.raised ??= new Map()).set(from, barrier)
    const check = (): void => {
      if (this.raised?.get(from) !== barrier) return
      if (this.#isPassed(barrier)) this.lift(from)
      else this.#core.later(CHECK_INTERVAL_MS, check)
    }
    check()
  }
  #isPassed({ source, ticket }: Barrier): boolean {
    const { nodes, peers } = this.#core
    // A graceful end of a thread may be known before its last messages are read, so it does not count as a loss.
    const isLost = nodes.isDown(source) || peers.hasCrashed(source)
    const read = this.#flushes.get(source)
    return isLost || (read !== undefined && hasReached(read, ticket))
  }
  /**
   * Holds a copy of an incoming frame, and returns true, if it could overtake messages that a moved actor sent from its
   * old thread.
   */
  holds(bytes: Uint8Array, start: number, length: number, from: number): boolean {
    return this.raised?.get(from)?.frames.push(new Uint8Array(bytes.subarray(start, start + length))) !== undefined
  }
  /**
   * Stops holding back the frames from thread `from`, and processes the held ones. Also called before that thread
   * counts as lost, to keep order.
   */
  lift(from: number): void {
    const barrier = this.raised?.get(from)
    if (barrier === undefined) return
    this.raised!.delete(from)
    if (this.raised!.size === 0) this.raised = undefined
    for (const frame of barrier.frames)
      this.#core.inbound.receive(frame, new Int32Array(frame.buffer), 0, frame.length, from)
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) this.#flushes.delete(thread)
  }
}
