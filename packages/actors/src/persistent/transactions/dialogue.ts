// What a transaction's coordinator and one of its participants exchange. The first message is the ask `~join`. Each
// later one is the reply to the other side's ask, and a new ask itself, so it passes no mailbox, router or move.
//
// Invariants:
// - The two sides take turns. Nodes exchange these messages, so their names never change.
// - A wait ends at the transaction's deadline, which a commit may outlast, or when the other side's thread is lost.
import { Ask } from '../../core/actors/ask.ts'
import { DeferredReply } from '../../core/actors/deferred-reply.ts'
import type { LiveActor } from '../../core/actors/live-actor.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import type { TroupeError } from '../../core/errors.ts'
import type { JsonText, Receipt } from '../../store/contract.ts'
import type { StoringThread } from '../thread.ts'

/** Stands for the handler in the name of a receipt which only says that a step's transaction has called it. */
export const inTransaction = (handler: string): string => `${JOIN} ${handler}`

/**
 * A commit that a deadline cut off would restart all its actors, which a busy one can least afford.
 */
const MIN_COMMIT_MS = 3_000

/** From the coordinator. */
export type Order =
  | { readonly kind: 'call'; readonly method: string; readonly args: readonly unknown[] }
  /** With `isRefused`, the participant takes its changes back, and hands over only the receipts. */
  | { readonly kind: 'prepare'; readonly receipts: readonly Receipt[] | undefined; readonly isRefused: boolean }
  | { readonly kind: 'stored'; readonly epoch: number }
  /** Asks whether any message waits for the actor. The report's `value` says so. */
  | { readonly kind: 'probe' }
  /** `yield` is an `abort` for a suspected deadlock. */
  | { readonly kind: 'abort' | 'yield' }

/** From a participant. */
export interface Report {
  /** After `~join`: the receipt of an earlier transaction with the same idempotency key. */
  readonly receipt?: JsonText | null
  /** After `call`: one of these two. */
  readonly value?: unknown
  readonly refusal?: TroupeError
  /** After `prepare`: a `Commit`, as text, so that the report stays flat. */
  readonly commit?: JsonText
}

/** Most messages are flat records, which cross threads fastest. */
export type Message<Body> = Body & {
  /** The sender's ask. Its number is enough once its thread is known, and a last message has none. */
  readonly replyTo?: DeferredReply | number
}

export class Dialogue<Sent, Received> {
  readonly #core: StoringThread
  /** The actor in whose name received refs send. */
  readonly #owner: LiveActor | undefined
  #until: number
  #peerThread = -1
  /** The number of the other side's ask, while it waits for this one. */
  #peerAsk: number | undefined
  #isKnownToPeer = true

  constructor(core: StoringThread, owner: LiveActor | undefined, until: number) {
    this.#core = core
    this.#owner = owner
    this.#until = until
  }

  /** For a participant: begins with the coordinator's `~join`, which does not know where its actor is. */
  accept({ thread, number }: { thread: number; number: number }): void {
    this.#peerThread = thread
    this.#peerAsk = number
    this.#isKnownToPeer = false
  }

  /** Gives the commit its time, however little of the deadline is left. */
  beginCommit(): void {
    this.#until = Math.max(this.#until, this.#core.platform.now() + MIN_COMMIT_MS)
  }

  /** Sends a message, and resolves with the next one. Rejects if it is not sendable, and the other side still waits. */
  async ask(body: Sent): Promise<Received> {
    const core = this.#core
    const thread = this.#peerThread
    const ask = new Ask(core, core.systemOf(thread), JOIN, this.#owner?.address, undefined)
    const answer = ask.promise() as Promise<Message<Received>>
    const own = ask.handle()
    const replyTo = this.#isKnownToPeer ? own.number : new DeferredReply(core, own.thread, own.number, undefined)
    core.timers.set(ask, this.#until)
    try {
      if (core.peers.hasLost(thread)) throw core.nodes.lossOf(thread, what => what, {})
      core.replyTo(thread, this.#peerAsk!, { replyTo, ...body })
      this.#peerAsk = undefined
      this.#isKnownToPeer = true
    } catch (error) {
      ask.fail(core.failures.toTroupeError(error))
    }
    return this.receive(await core.noted(answer, 'a transaction'))
  }

  receive(message: Message<Received>): Received {
    const { replyTo } = message
    if (replyTo instanceof DeferredReply) [this.#peerThread, this.#peerAsk] = DeferredReply.parts(replyTo)
    else this.#peerAsk = replyTo
    return message
  }

  /** Sends the last message or an error, if the other side waits. */
  end(last: Sent | Error): void {
    const number = this.#peerAsk
    if (number === undefined) return
    this.#peerAsk = undefined
    if (last instanceof Error) this.#core.failTo(this.#peerThread, number, last)
    else this.#core.replyTo(this.#peerThread, number, last)
  }
}
