// What turns owe to those who follow their actor (core/feeds/feed.ts).
//
// Invariant: nobody hears of a turn before it has ended without a fault, and of one with a checkpoint not before that
// has been made: first `store`, then `keep`, then the checkpoint, then `speak`.
import type { Identity } from '../actors/caller.ts'
import type { ActorRef } from '../actors/ref.ts'
import type { Turn } from './turn.ts'

export interface Followed {
  /** Whether a page or a program follows the actor. */
  readonly hasListeners: boolean
  /** Something is said in this turn; `to`: who stores it, if it is to last. */
  say(turn: Turn | undefined, name: string, data: unknown, to?: ActorRef): void
  /** How much the turn has said so far. */
  count(turn: Turn | undefined): number
  /** The turn has ended well: what it has said that is to last is sent there. Settles once that is stored. */
  store(turn: Turn | undefined): Promise<unknown> | undefined
  /** The turn has ended well: what it has said counts. */
  keep(turn: Turn | undefined, isReadonly: boolean): void
  /** Tells what is new. */
  speak(): void
  /** The turn has failed, or, without one, all of them: they have said nothing, or no more than `count` was then. */
  forget(turn?: Turn, count?: number): void
  /** A life has begun, with another state. */
  begun(): void
  /** The actor has ended. */
  over(): void
  /** Who follows now, of these kinds of people. */
  here(kind: string): Identity[]
  /** From the end of the turn on, those do not follow any more for whom it is true. */
  dismiss(turn: Turn | undefined, test: (who: Identity) => boolean): void
  /** As it goes to another thread, or node. */
  data(): unknown
}

/** Of an actor that follows another one: each event becomes a call of one of its own handlers. */
export interface Hearing {
  readonly to: ActorRef
  /** The event, and the handler that is called with `args` and its data. */
  readonly name: string
  readonly method: string
  readonly args: readonly unknown[]
  /** The id of the last event; empty before the first answer. */
  at: string
}
/** By the number that it has told. */
export type Hears = Map<number, Hearing>
