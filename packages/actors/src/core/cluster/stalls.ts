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
import { backoffMs } from '../../client/backoff.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { ClusterThread } from './thread.ts'

/**
 * How long a thread waits for a main thread before it asks that node's networking thread whether it is stalled; later
 * delays grow up to `MAX_RETRY_MS`. A stall is confirmed only if there was no progress between two requests.
 */
const FIRST_RETRY_MS = 200
const MAX_RETRY_MS = 2_000
const RETRY_GROWTH = 1.25

/**
 * The conditions that a hub (a node's networking thread) must confirm about its stalled main thread, so that the asker
 * can go on without that thread.
 */
export interface VouchRequest {
  /**
   * The networking thread must confirm that its stalled main thread never had an actor that came from one of these
   * nodes, was spawned there, or has its parent there. If its own node is listed, also that no actor ever left the
   * thread.
   */
  readonly nodes: readonly string[]
  /** If set, the stalled node's networking thread must also confirm that it accepts no more frames from these nodes. */
  readonly areGone?: boolean
}

/**
 * Called when a node's networking thread has confirmed that its stalled main thread need not be awaited. Receives the
 * threads of that node.
 */
type OnVouched = (threads: readonly number[]) => void

export class Stalls {
  readonly #core: ClusterThread
  /**
   * By request id: the unanswered requests to nodes' networking threads to confirm that their stalled main thread need
   * not be awaited.
   */
  readonly #requests = new Map<number, { readonly thread: number; readonly onVouched: OnVouched }>()
  #lastTicket = 0
  /**
   * On the main thread: the nodes with which it has exchanged actors, as already reported to its node's networking
   * thread.
   */
  readonly #guestNodes = new Set<string>()
  /** On a worker thread: how many of its calls the stalled main thread has yet to answer. */
  #overdueCalls = 0

  constructor(core: ClusterThread) {
    this.#core = core
  }

  /** True if `thread` is the main thread of another node, and that node's networking thread reports it as blocked. */
  isBlocked(thread: number): boolean {
    const { nodes, threadIds } = this.#core
    return threadIds.isMain(thread) && nodes.infoOf(thread)?.computes === true
  }

  /**
   * On the main thread: tells the hub (the node's networking thread) that an actor related to these threads' nodes
   * arrives or leaves. If one of those nodes fails while this thread is stalled, the hub then does not answer in its
   * place.
   */
  noteGuest(...threads: number[]): void {
    const { platform, threadIds, calls } = this.#core
    if (platform.thread !== 0) return
    for (const thread of threads) {
      const id = threadIds.node(thread)
      if (this.#guestNodes.has(id)) continue
      this.#guestNodes.add(id)
      calls.tellHub('hubNotice', ['guest', id])
    }
  }

  /**
   * While `isAwaited` returns true, repeatedly asks the networking thread of `thread`'s node to confirm that `thread`
   * is stalled and need not be awaited. Does nothing unless `thread` is a main thread. Returns a function
   * that cancels the request.
   */
  requestVouch(thread: number, request: VouchRequest, isAwaited: () => boolean, onVouched: OnVouched): () => void {
    const core = this.#core
    if (!core.threadIds.isMain(thread)) return ignore
    const ticket = ++this.#lastTicket
    const end = (): void => {
      this.#requests.delete(ticket)
      cancelTimer()
    }
    const retry = (retries: number): void => {
      if (!isAwaited() || core.peers.hasLost(thread) || core.phase.isStoppingAll) return end()
      const args = [ticket, request.nodes, request.areGone === true]
      if (thread < FIRST_REMOTE_THREAD) core.calls.tellHub('vouch', args)
      else core.calls.send(thread, 'vouch', args)
      cancelTimer = core.later(backoffMs(FIRST_RETRY_MS, retries, MAX_RETRY_MS, RETRY_GROWTH), () => retry(retries + 1))
    }
    let cancelTimer = core.later(FIRST_RETRY_MS, () => retry(0))
    this.#requests.set(ticket, {
      thread,
      onVouched(threads) {
        end()
        if (isAwaited()) onVouched(threads)
      },
    })
    return end
  }
  /**
   * Handles the confirmation, by a node's networking thread, that its stalled main thread `from` need not be awaited.
   */
  vouched(ticket: number, from: number, threads: readonly number[]): void {
    const request = this.#requests.get(ticket)
    if (request?.thread === from) request.onVouched(threads)
  }

  /**
   * Settles like `answer`, or falls back to `instead` once the networking thread of `thread`'s node confirms that
   * `thread` is stalled.
   */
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

  /** On a worker thread: whether the main thread of this process is known to be stalled. */
  get isMainStalled(): boolean {
    return this.#overdueCalls > 0
  }
  /**
   * On a worker thread: resolves with the main thread's `answer`, or with the result of `instead` if that thread is
   * stalled.
   */
  unlessMainStalls<T>(answer: Promise<T>, instead: () => T | Promise<T>): Promise<T> {
    const fallBack = (): T | Promise<T> => {
      this.#overdueCalls++
      answer.finally(() => this.#overdueCalls--).catch(ignore)
      return instead()
    }
    if (!this.isMainStalled) return this.unlessVouched(0, { nodes: [] }, answer, fallBack)
    return Promise.race([answer, new Promise<T>(resolve => resolve(fallBack()))])
  }

  forgetNodes(ids: readonly string[]): void {
    for (const id of ids) if (this.#guestNodes.delete(id)) this.#core.calls.tellHub('hubNotice', ['guestGone', id])
  }
}

function ignore(): void {}
