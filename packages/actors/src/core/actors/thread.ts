// What addresses, refs and asks need of their thread.
//
// Invariant: whatever is asked of an actor goes through here, and is the same wherever that actor is.
import type { Address } from './address.ts'
import type { MovedAddresses } from './address-book.ts'
import type { Asks, From } from './ask.ts'
import type { DeadReason } from './dead-letters.ts'
import type { ErrorAbout, TroupeError } from '../errors.ts'
import type { Failures } from './failures.ts'
import type { KeyedGroup } from './keyed-ref.ts'
import type { LiveActor } from './live-actor.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import type { ActorRef } from './ref.ts'
import type { BehaviorThread } from '../behaviors/thread.ts'

export interface ActorThread extends BehaviorThread {
  /** As a receiver of values: refs in them are bound to no actor. */
  readonly core: ActorThread
  readonly cell: undefined
  readonly asks: Asks
  readonly failures: Failures
  /** Finds the address that counts, of actors that have moved. */
  readonly routes: MovedAddresses
  readonly groups: { get(protocol: Protocol, name: string): KeyedGroup }
  /** The system is closed: no answer comes any more. */
  readonly over: boolean

  /** The address of an actor, for the numbers that a frame has. */
  address(protocol: Protocol, home: number, birth: number, serial: number): Address
  /** The core of a thread, as the target of calls. */
  systemOf(thread: number): Address

  // ── messages ──────────────────────────────────────────────────────────────────────────────────────────────────
  tell(to: Address, owner: LiveActor | undefined, method: number, shape: number, argument: unknown): void
  ask(ref: ActorRef, method: number, name: string, shape: number, argument: unknown): Promise<unknown>
  /** What one actor has got goes on to another, in the way of the tells of `owner`. Throws NotSendable. */
  forward(to: Address, owner: LiveActor, head: number, from: From, argument: unknown, givenBytes?: number): void
  /** To the ask of that number on a thread. */
  replyTo(thread: number, number: number, value: unknown): void
  failTo(thread: number, number: number, error: Error): void
  /** How many bytes the last copy has. */
  readonly copied: { readonly bytes: number }
  deadLetter(to: Address, method: string, reason: DeadReason, argument?: unknown): void
  emit(event: string, data: unknown): void

  // ── what else is asked of an actor, wherever it is ────────────────────────────────────────────────────────────
  ready(address: Address): Promise<void>
  move(address: Address, to: number, within?: number): Promise<void>
  /** `by`: the actor that waits for the end. It hears of it behind the messages that the stopped one has sent it. */
  stop(address: Address, drain: boolean, by?: LiveActor): Promise<void>

  // ── threads that are lost ─────────────────────────────────────────────────────────────────────────────────────
  readonly takeover: {
    /** Whether it is still to be found out which of the actors that this thread answers for live. */
    readonly isReviving: boolean
  }
  readonly nodes: BehaviorThread['nodes'] & {
    /** What whoever waits for a lost thread is told. `text`: what of it concerns them. */
    lossOf(thread: number, text: (what: string) => string, about: ErrorAbout): TroupeError
  }
}
