// The services that addresses, refs and asks need from their thread.
//
// Invariant: every operation on an actor goes through this interface, and works the same wherever the actor runs.
import type { Address } from './address.ts'
import type { MovedAddresses } from './address-book.ts'
import type { Ask, PendingAsks, From } from './ask.ts'
import type { DeadReason } from './dead-letters.ts'
import type { ErrorAbout, TroupeError } from '../errors.ts'
import type { Failures } from './failures.ts'
import type { KeyedGroup } from './keyed-ref.ts'
import type { TurnTracker } from './revocable-turn.ts'
import type { LiveActor } from './live-actor.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import type { ActorRef } from './ref.ts'
import type { BehaviorThread } from '../behaviors/thread.ts'

/** True if a cancelled ask's handler will never start. `received`: the handler took a channel value and replied. */
export type AskCancelResult = boolean | 'received'

export interface ActorThread extends BehaviorThread {
  /**
   * This thread's runtime itself, so that it can be passed as the receiver of a copied value. Refs in the copy then
   * belong to no actor, and send anonymously.
   */
  readonly core: ActorThread
  readonly cell: undefined
  readonly asks: PendingAsks
  readonly failures: Failures
  readonly shedder: { causeOfExpiry(): string | undefined }
  readonly cancellations: {
    /** Cancels an ask at its handler, if that is cancellable. */
    withdraw(ask: Ask, followers: readonly number[], isExpired: boolean): AskCancelResult | Promise<AskCancelResult>
    isDeclared(ask: Ask): boolean
    returnLateReply(ask: Ask, number: number, followers: readonly number[], reply: unknown): Promise<boolean>
  }
  readonly channels: { discardReply(reply: unknown): void }
  /** The one shared Address object, with its route, for each actor that is known to have moved between threads. */
  readonly routes: MovedAddresses
  readonly groups: { get(protocol: Protocol, name: string): KeyedGroup }
  /** The actor whose state is being packed. Packing is synchronous, so this is never set between two tasks. */
  packing: { readonly cell: LiveActor; readonly purpose: 'move' | 'checkpoint' } | undefined
  /** The reusable turn. Unless it has ended, a handler of its actor is running synchronously. */
  readonly spare: { readonly ended: boolean; readonly cell: LiveActor }
  /**
   * Set once the thread knows a persistent group of a user. Returns true if it has sent the tell in another name than that
   * of the ref's owner (persistent/diverted-tells.ts). A method that is given by its name has MANY_ARGUMENTS.
   */
  divertsTell: ((ref: ActorRef, method: number | string, shape: number, argument: unknown) => boolean) | undefined
  /** Set with `divertsTell`. */
  turnTracker: TurnTracker | undefined
  /**
   * Set once a persistent actor of the thread has deferred a reply. Throws InvalidCall if `value`, which `call` sends without
   * waiting for a commit, holds the reply of an open turn (persistent/early-reply.ts).
   */
  checkEarlyReply: ((owner: LiveActor | undefined, call: string, value: unknown) => void) | undefined

  /** Returns the Address for the numbers that identify an actor in a frame. */
  address(protocol: Protocol, home: number, birth: number, serial: number): Address
  /** Returns the pseudo-address that stands for a thread's runtime, as the target of internal calls to that thread. */
  systemOf(thread: number): Address

  // ── messages ──────────────────────────────────────────────────────────────────────────────────────────────────
  tell(to: Address, owner: LiveActor | undefined, method: number, shape: number, argument: unknown): void
  ask(ref: ActorRef, method: number, name: string, shape: number, argument: unknown): Promise<unknown>
  /** Forwards a message that `owner` has received, in order with the owner's tells. Throws NotSendable. */
  forward(to: Address, owner: LiveActor, head: number, from: From, argument: unknown, givenBytes?: number): void
  /** Sends the asks that wait for `sender`'s handler to yield (core/turns/work/background.ts). */
  sendHeldAsks(sender: LiveActor): void
  /** Resolves the pending ask that has this number on the asking thread `thread`. */
  replyTo(thread: number, number: number, value: unknown): void
  failTo(thread: number, number: number, error: Error): void
  /** The estimated size in bytes of the value that `copyFor` copied last. */
  readonly copied: { readonly bytes: number }
  deadLetter(to: Address, method: string, reason: DeadReason, argument?: unknown): void
  emit(event: string, data: unknown): void

  // ── other operations on an actor, local or remote ──────────────────────────────────────────────────────────────
  ready(address: Address, owner: LiveActor | undefined, key?: string): Promise<void>
  /** Returns the promise. A simulation notes that the calling code waits for `what`. */
  noted<T>(promise: Promise<T>, what: string): Promise<T>
  move(address: Address, to: number, within?: number): Promise<void>
  /** Stops an actor. If the actor `by` waits for the stop, it first receives the stopped actor's earlier messages. */
  stop(address: Address, drain: boolean, by?: LiveActor): Promise<void>

  // ── lost threads ───────────────────────────────────────────────────────────────────────────────────────────────
  readonly takeover: {
    /** True while this thread replaces a lost one and does not yet know which of that thread's actors survive. */
    readonly isReviving: boolean
  }
  readonly nodes: BehaviorThread['nodes'] & {
    /** Builds the error for an operation that waited for a lost thread. `text` wraps the description of the loss. */
    lossOf(thread: number, text: (what: string) => string, about: ErrorAbout): TroupeError
  }
}
