// Limits the waiting calls of a caller that keeps hanging up on them. Its timeout is shorter than the deadline that the
// actors see, so they would serve each of its calls just too late.
//
// Invariants:
// - A limit concerns one caller at one handler, so nobody can set it for others.
// - It starts after a run of hang-ups without any reply in time, then follows the replies, and ends with the refusals.
// - A call that has been passed on still runs, as its caller may never have wanted the reply.
import type { Incoming } from '../incoming.ts'
import { Denied } from '../problem.ts'
import type { GatewayThread } from '../thread.ts'

/** A call behind fewer others is not watched. That is also the lowest limit. */
export const MIN_WAITING_CALLS = 4
const HANG_UPS_TO_LIMIT = 8
/** A caller that leaves sooner has not waited for a reply. */
const MIN_PATIENCE_MS = 100
const CALM_MS = 2_000

class CallerQueue {
  waiting = 0
  limit = Infinity
  limitedAt = 0
  /** Undefined until a reply has come in time. Without one, fewer calls might not be faster. */
  hangUps: number | undefined = undefined
  patienceMs = 0
}

export class HangUps {
  readonly #core: GatewayThread
  readonly #queues = new Map<string, CallerQueue>()

  constructor(core: GatewayThread) {
    this.#core = core
  }

  /** Counts a call of the caller and handler `id` until the returned function is called. Throws Denied. */
  admit(id: string, incoming: Pick<Incoming, 'signal'>): () => void {
    const { platform, shedder } = this.#core
    const startedAt = platform.now()
    const queue = this.#queues.get(id) ?? new CallerQueue()
    if (startedAt - queue.limitedAt > CALM_MS) queue.limit = Infinity
    if (queue.waiting >= queue.limit) {
      queue.limitedAt = startedAt
      shedder.count('door')
      throw new Denied(503, 'too-many-calls', 'more calls wait than can be answered in time', { retryAfter: 1 })
    }
    this.#queues.set(id, queue)
    const ahead = queue.waiting++
    const signal = incoming.signal()
    const onHangUp = (): void => {
      const now = platform.now()
      if (queue.hangUps === undefined || ahead < MIN_WAITING_CALLS || now - startedAt < MIN_PATIENCE_MS) return
      if (++queue.hangUps < HANG_UPS_TO_LIMIT) return
      queue.limit = Math.min(queue.limit, Math.max(MIN_WAITING_CALLS, ahead / 2))
      queue.limitedAt = now
      queue.patienceMs = now - startedAt
    }
    signal.addEventListener('abort', onHangUp)
    return () => {
      signal.removeEventListener('abort', onHangUp)
      if (--queue.waiting === 0) this.#queues.delete(id)
      if (signal.aborted) return
      queue.hangUps = 0
      const isQuick = platform.now() - startedAt < queue.patienceMs / 2
      queue.limit = Math.max(MIN_WAITING_CALLS, queue.limit + (isQuick ? 0.25 : -0.25))
    }
  }
}
