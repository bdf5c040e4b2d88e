// A reply that is given later: `ctx.later()`. Plain data (which thread waits, and the number of its ask), so that it
// can be kept in state, sent on, and resolved by whoever holds it, on any thread.
//
// Invariants: only the first resolve or reject counts; a reply to an ask that has ended meanwhile is void. In a turn
// that nobody waits for, thread is -1 and a reply goes nowhere.
import type { Receiver } from './ref.ts'
import type { LiveActor } from './live-actor.ts'
import { InvalidCall, Refusal, TroupeError } from '../errors.ts'
import { reply } from './gate.ts'
import { travel, type TravelKind } from '../values/copy.ts'
import type { ActorThread } from './thread.ts'

export class LateReply {
  readonly #core: ActorThread
  readonly #thread: number
  readonly #number: number
  /** The actor that holds it. */
  readonly #owner: LiveActor | undefined

  constructor(core: ActorThread, thread: number, number: number, owner: LiveActor | undefined) {
    this.#core = core
    this.#thread = thread
    this.#number = number
    this.#owner = owner
    if (thread >= 0) owner?.owesReply(thread, number)
  }

  /** Gives the reply. Throws NotSendable when the value cannot travel. */
  resolve(value: unknown): void {
    this.#checkHolder()
    reply(this.#owner, this.#core, LateReply.parts(this), { value })
    this.#owner?.gaveReply(this.#thread, this.#number)
  }
  /**
   * Rejects the ask: with a TroupeError as it is, with any other error as the cause of a Refusal with the code
   * `rejected`.
   */
  reject(error: Error): void {
    this.#checkHolder()
    const known =
      error instanceof TroupeError
        ? error
        : new Refusal('rejected', undefined, { message: error.message, cause: error })
    reply(this.#owner, this.#core, LateReply.parts(this), { error: this.#core.failures.own(known) })
    this.#owner?.gaveReply(this.#thread, this.#number)
  }

  /** That of a replicated actor is a number in its group's log, which means nothing elsewhere. Throws InvalidCall. */
  #checkHolder(): void {
    if (this.#thread >= 0 || this.#number <= 0 || this.#owner?.extra?.recorded !== undefined) return
    throw new InvalidCall(
      'this reply is from ctx.later() of a replicated actor, and only that actor can give it; tell it the result, and resolve the reply in its handler',
    )
  }

  static parts(reply: LateReply): [number, number] {
    return [reply.#thread, reply.#number]
  }
  declare readonly [travel]: TravelKind<LateReply>
}

export const lateReplyTravel: TravelKind<LateReply> = {
  tag: 'late reply',
  wire: ['place or none', { least: -1, most: Number.MAX_SAFE_INTEGER }],
  copy: (reply, to) => lateReplyTravel.unpack(LateReply.parts(reply), to),
  pack: reply => LateReply.parts(reply),
  unpack(plain, to) {
    const [thread, number] = plain as [number, number]
    const { core, cell } = to as Receiver
    return new LateReply(core, thread, number, cell)
  },
}
Object.defineProperty(LateReply.prototype, travel, { value: lateReplyTravel })
