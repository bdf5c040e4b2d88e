// The deferred reply that `ctx.later()` returns. It is plain data (the asking thread and the ask's number), so it can
// be stored in state, sent to another actor, and resolved on any thread.
//
// Invariants:
// - Only the first resolve or reject counts. A reply to an ask that has already ended is dropped.
// - If no asker waits for the turn, the thread is -1 and the reply is dropped.
import { traitsOf } from '../behaviors/traits.ts'
import { toRefusal } from '../values/declared-refusals.ts'
import type { RefReceiver } from './ref.ts'
import type { LiveActor } from './live-actor.ts'
import { InvalidCall, Refusal, TroupeError } from '../errors.ts'
import { reply } from './gate.ts'
import { serializerKey, type Serializer } from '../values/sendable.ts'
import type { ActorThread } from './thread.ts'
import type { ThreadPin } from '../peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'

export class DeferredReply {
  readonly #core: ActorThread
  readonly #thread: number
  readonly #pin: ThreadPin | undefined
  readonly #number: number
  /** The actor that holds this reply. */
  readonly #owner: LiveActor | undefined

  constructor(core: ActorThread, thread: number, number: number, owner: LiveActor | undefined) {
    this.#core = core
    this.#thread = thread
    this.#pin =
      thread < FIRST_REMOTE_THREAD ? undefined : (core.threadIds.pins.get(thread) ?? core.threadIds.pin(thread))
    this.#number = number
    this.#owner = owner
    if (thread >= 0) owner?.owesReply(thread, number)
  }

  /** Sends the reply. Throws NotSendable if the value is not sendable. */
  resolve(value: unknown): void {
    this.#checkHolder()
    reply(this.#owner, this.#core, DeferredReply.parts(this), { value })
    this.#owner?.gaveReply(this.#thread, this.#number)
  }
  /**
   * Rejects the ask. A TroupeError is passed as it is. Any other error becomes the cause of a Refusal with the code
   * `rejected`.
   */
  reject(reason: Error): void {
    this.#checkHolder()
    const error = toRefusal(reason)
    const known =
      error instanceof TroupeError
        ? error
        : new Refusal('rejected', { wrapsError: true }, { message: error.message, cause: error })
    reply(this.#owner, this.#core, DeferredReply.parts(this), { error: this.#copyForAsker(known) })
    this.#owner?.gaveReply(this.#thread, this.#number)
  }

  /**
   * A router's refusal names the router, as if thrown. Otherwise a handler that lets it escape would count as its source,
   * and report `ran: 'no'` though it has run.
   */
  #copyForAsker(error: TroupeError): TroupeError {
    const { failures } = this.#core
    const address = this.#owner?.address
    const isFromRouter = address !== undefined && traitsOf(address.protocol)?.router === true
    return isFromRouter && error instanceof Refusal && error.ran === 'no'
      ? failures.refusal(error, address, error.method)
      : failures.makeThrottled(() => failures.toTroupeError(error))
  }

  /**
   * Throws InvalidCall if a replicated actor's deferred reply is used by any other actor. Such a reply identifies its
   * ask by a position in the replicated log, which only that actor can resolve.
   */
  #checkHolder(): void {
    if (this.#thread >= 0 || this.#number <= 0 || this.#owner?.extra?.recorded !== undefined) return
    throw new InvalidCall(
      'this reply is from ctx.later() of a replicated actor, and only that actor can give it; tell it the result, and resolve the reply in its handler',
    )
  }

  static parts(reply: DeferredReply): [number, number] {
    return [reply.#thread, reply.#number]
  }
  /** Like `parts`, but with the name of a remote thread, because bytes cannot pin an id. */
  static packed(reply: DeferredReply): [number | string, number] {
    return [reply.#pin === undefined ? reply.#thread : reply.#core.threadIds.text(reply.#thread), reply.#number]
  }
  /** Names the ask in the same way on all nodes. */
  static idOf(reply: DeferredReply): string {
    return `${reply.#thread < 0 ? 'no thread' : reply.#core.threadIds.text(reply.#thread)} ${reply.#number}`
  }
  declare readonly [serializerKey]: Serializer<DeferredReply>
}

export const deferredReplySerializer: Serializer<DeferredReply> = {
  tag: 'late reply',
  wire: ['place or none', { least: -1, most: Number.MAX_SAFE_INTEGER }],
  copy: (reply, to) => deferredReplySerializer.unpack(DeferredReply.parts(reply), to),
  pack: reply => DeferredReply.packed(reply),
  unpack(plain, to) {
    const [thread, number] = plain as [number | string, number]
    const { core, cell } = to as RefReceiver
    return new DeferredReply(core, typeof thread === 'number' ? thread : core.threadIds.number(thread), number, cell)
  },
}
Object.defineProperty(DeferredReply.prototype, serializerKey, { value: deferredReplySerializer })
