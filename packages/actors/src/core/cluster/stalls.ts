// Lets a thread proceed without a main thread that is blocked. README.md lists every wait that uses this.
//
// An application may block its main thread for ever, and that thread is never terminated. But its hub still runs, and
// knows from which nodes the main thread has had actors. So a thread that gets no answer asks the hub to vouch for the
// main thread (runtime/hub/stall-answers.ts).
//
// Invariants:
// - The main thread notifies its hub before it accepts an actor, so the hub never vouches for a thread that may host an
//   affected actor.
// - `isBlocked` may be stale, so it is used only to prefer one thread over another.
import { RELEASE_9 } from '../peers/release.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { ClusterThread } from './thread.ts'

/** The first delay before the hub is asked, and the longest. The hub must see the thread stall between two requests. */
const FIRST_RETRY_MS = 200
const MAX_RETRY_MS = 2_000
const RETRY_GROWTH = 1.25

/** What a hub is asked to confirm about its main thread, in addition to the stall. */
export interface VouchRequest {
  /**
   * The thread has never had an actor that came from one of these nodes, was spawned there, or has its parent there. If
   * its own node is listed, no actor has ever left the thread either.
   */
  readonly nodes: readonly string[]
  /** If set, the hub must also have stopped accepting frames from these nodes. */
  readonly areGone?: boolean
}

/** Called when the hub has vouched, with the threads of the hub's node. */
type OnVouched = (threads: readonly number[]) => void

export class Stalls {
  readonly #core: ClusterThread
  /** The pending vouch requests, by ticket. */
  readonly #requests = new Map<number, { readonly thread: number; readonly onVouched: OnVouched }>()
  #lastTicket = 0
  /** On the main thread: the nodes that its hub has been notified of. */
  readonly #guestNodes = new Set<string>()
  /** On a host thread: how many of its calls the stalled main thread has yet to answer. */
  #overdueCalls = 0

  constructor(core: ClusterThread) {
    this.#core = core
  }

  /** True if `thread` is the main thread of another node, and its hub reports it as blocked. */
  isBlocked(thread: number): boolean {
    const { nodes, threadIds: places } = this.#core
    return places.isMain(thread) && nodes.infoOf(thread)?.computes === true
  }

  /** On the main thread: notifies the hub that an actor related to the nodes of these threads arrives or leaves. */
  noteGuest(...threads: number[]): void {
    const { platform, threadIds: places, calls } = this.#core
    if (platform.thread !== 0 || places.self === '') return
    for (const thread of threads) {
      const id = places.node(thread)
      if (this.#guestNodes.has(id)) continue
      this.#guestNodes.add(id)
      calls.tellHub('hubNotice', ['guest', id])
    }
  }

  /**
   * Repeatedly asks the hub of `thread` to vouch for it, while `isAwaited` returns true. Does nothing unless `thread`
   * is a main thread in a cluster. Returns a function that cancels the request.
   */
  requestVouch(thread: number, request: VouchRequest, isAwaited: () => boolean, onVouched: OnVouched): () => void {
    const core = this.#core
    if (core.threadIds.self === '' || !core.threadIds.isMain(thread)) return ignore
    const ticket = ++this.#lastTicket
    const end = (): void => {
      this.#requests.delete(ticket)
      cancelTimer()
    }
    const retry = (delay: number): void => {
      if (!isAwaited() || core.peers.hasLost(thread) || core.closing) return end()
      const args = [ticket, request.nodes, request.areGone === true]
      if (thread < FIRST_REMOTE_THREAD) core.calls.tellHub('vouch', args)
      else if (core.nodes.releaseOf(thread) >= RELEASE_9) core.calls.send(thread, 'vouch', args)
      cancelTimer = core.later(delay, () => retry(Math.min(delay * RETRY_GROWTH, MAX_RETRY_MS)))
    }
    let cancelTimer = core.later(FIRST_RETRY_MS, () => retry(FIRST_RETRY_MS))
    this.#requests.set(ticket, {
      thread,
      onVouched(threads) {
        end()
        if (isAwaited()) onVouched(threads)
      },
    })
    return end
  }
  /** Handles the hub's answer to a vouch request. The answer has the main thread as its sender. */
  vouched(ticket: number, from: number, threads: readonly number[]): void {
    const request = this.#requests.get(ticket)
    if (request?.thread === from) request.onVouched(threads)
  }

  /** Settles as `answer` does, or as `instead` does once the hub has vouched for `thread`. */
  unlessVouched<T>(
    thread: number,
    request: VouchRequest,
    answer: Promise<T>,
    instead: () => T | Promise<T>,
  ): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const fallBack = (): void => void Promise.resolve().then(instead).then(resolve, reject)
    const end = this.requestVouch(thread, request, () => true, fallBack)
    answer.then(resolve, reject).finally(end).catch(ignore)
    return promise
  }

  /** On a host thread: whether the main thread of this process is known to be stalled. */
  get isMainStalled(): boolean {
    return this.#overdueCalls > 0
  }
  /** On a host thread: the answer of the main thread of this process, or what `instead` gives if that is stalled. */
  unlessMainStalls<T>(answer: Promise<T>, instead: () => T | Promise<T>): Promise<T> {
    if (this.#core.threadIds.self === '') return answer
    const fallBack = (): T | Promise<T> => {
      this.#overdueCalls++
      answer.finally(() => this.#overdueCalls--).catch(ignore)
      return instead()
    }
    if (!this.isMainStalled) return this.unlessVouched(0, { nodes: [] }, answer, fallBack)
    return Promise.race([answer, new Promise<T>(resolve => resolve(fallBack()))])
  }
}

function ignore(): void {}
