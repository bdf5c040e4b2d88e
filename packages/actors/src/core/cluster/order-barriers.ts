// Keeps an actor's messages in order if the actor moves while their receiver, a main thread, is stalled.
//
//   old thread ── messages, flush ─────────────▶ main thread
//   old thread ── "wait for my flush" ─▶ new thread ── barrier, messages ─▶ main thread
//
// A moved actor normally waits until every thread has answered its old thread's flush (core/moving/sender-fence.ts). A
// stalled thread does not answer, so the actor goes on, and the stalled thread restores the order itself later.
// Invariant: frames behind a barrier are processed only after that flush, or after a thread involved is lost.
import { RELEASE_9 } from '../peers/release.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import type { ClusterThread } from './thread.ts'

/**
 * How often a main thread that catches up after a stall checks whether it may release the frames held behind a barrier.
 */
const CHECK_INTERVAL_MS = 1

interface Barrier {
  /** The moved actor's old thread, and the ticket of its flush. The frames are held until that flush has been read. */
  readonly source: number
  readonly ticket: number
  readonly frames: Uint8Array[]
}

export class OrderBarriers {
  readonly #core: ClusterThread
  /**
   * On a main thread: the active barriers by sender. Undefined while there is none, so the check per frame is cheap.
   */
  raised: Map<number, Barrier> | undefined = undefined
  /** On a main thread: by thread, the ticket of the last flush that has been read. */
  readonly #flushes = new Map<number, number>()

  constructor(core: ClusterThread) {
    this.#core = core
  }

  // ── on the old thread ─────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Lets a flush round go on (`goOn`) without the thread `main` if that stalls while its answer `isAwaited`. The
   * actors' new threads (`targets`) then send it a barrier. This never applies to a main thread that actors have left:
   * it may forward messages, which no barrier orders.
   */
  excuse(main: number, ticket: number, targets: readonly number[], isAwaited: () => boolean, goOn: () => void): void {
    const { calls, nodes, threadIds, stalls } = this.#core
    if (targets.some(to => to === main || (to >= FIRST_REMOTE_THREAD && nodes.releaseOf(to) < RELEASE_9))) return
    stalls.requestVouch(main, { nodes: [threadIds.node(main)] }, isAwaited, () => {
      for (const to of new Set(targets)) calls.send(to, 'sendBarrier', [new ThreadNumber(main), ticket])
      goOn()
    })
  }

  // ── on the new thread ─────────────────────────────────────────────────────────────────────────────────────────

  send(main: number, source: number, ticket: number): void {
    const { calls, outbound, peers } = this.#core
    if (peers.hasLost(main)) return
    // If the actor moves again, its next thread must wait for a flush from this thread.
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
    const isLost = nodes.isDown(source) || (peers.hasLost(source) && !peers.hasEnded(source))
    return isLost || (this.#flushes.get(source) ?? 0) >= ticket
  }
  /** Holds a copy of an incoming frame, and returns true, if a barrier from its sender is still waiting for a flush. */
  holds(bytes: Uint8Array, start: number, length: number, from: number): boolean {
    return this.raised?.get(from)?.frames.push(new Uint8Array(bytes.subarray(start, start + length))) !== undefined
  }
  /**
   * Removes a sender's barrier and processes the held frames. Also called before the sender counts as lost, to keep
   * order.
   */
  lift(from: number): void {
    const barrier = this.raised?.get(from)
    if (barrier === undefined) return
    this.raised!.delete(from)
    if (this.raised!.size === 0) this.raised = undefined
    for (const frame of barrier.frames)
      this.#core.inbound.receive(frame, new Int32Array(frame.buffer), 0, frame.length, from)
  }
}
