// An actor of this thread, as its address, the refs that it holds and the messages for it see it. core/turns/cell.ts is
// what it is.
//
// Invariant: what it sends goes the way of `extra`, where that says so: into records, behind what it has sent from
// another thread, or behind a checkpoint.
import type { Address } from './address.ts'
import type { Asker, Chain, From } from './ask.ts'
import type { TroupeError } from '../errors.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Loaded, Method } from '../behaviors/protocol.ts'
import type { ActorRef } from './ref.ts'
import type { KeyedGroup, RoutedRef } from './keyed-ref.ts'
import type { ActorThread } from './thread.ts'

export interface LiveActor {
  readonly core: ActorThread
  readonly address: Address
  /** Itself, as a receiver of values: the refs in them become this actor's. */
  readonly cell: LiveActor
  /** Undefined until its behavior is loaded. */
  readonly loaded: Loaded | undefined
  /** Undefined where it has nothing of all this. */
  readonly extra: Sending | undefined
  /** The turn that what it sends now belongs to, as far as it can be known. */
  readonly current: OpenTurn | undefined
  /** Whether it has ended or left this thread, or is about to end and has no open turn. */
  readonly isLeaving: boolean
  /** Its turn of that number, if it is still open. */
  openTurn(serial: number): OpenTurn | undefined
  /** Takes in a message, whose argument must already be its own: into the mailbox, or beside a turn that waits. */
  accept(head: number, from: From, argument: unknown, bytes: number): void
  acceptAside(head: number, from: From, argument: unknown, bytes: number): void
  /** It has got the late reply to the ask of that number on that thread; and it has given the reply. */
  owesReply(thread: number, ask: number): void
  gaveReply(thread: number, ask: number): void
}

interface OpenTurn {
  readonly method: Method
  readonly asker: Asker | undefined
  readonly chain: Chain
}

/** What an actor has that others must look at before it sends. */
export interface Sending {
  /** Whether what it sends may have to wait. */
  readonly holds: boolean
  /** Set where a host runs its turns. */
  readonly recorded: EffectRecorder | undefined
  /** Set while it has just moved here. */
  readonly senderFence: SenderFence | undefined
  /** Set where its behavior has checkpoints. */
  readonly checkpoint: { readonly outbox: Unsent | undefined } | undefined
  /** The ref of a group that leads to it, where there is one. */
  readonly as: RoutedRef | undefined
  /** It has sent itself a message through `as`, since the last idle check. Its router has not seen that one. */
  hasCalledItself: boolean
  /** Set where it is a gateway. */
  readonly group: KeyedGroup | undefined
}

/** Takes a frame that must not be sent yet. */
export interface Holder {
  hold(to: Address, own: HeldFrame): void
}

/** What turns have sent that nobody may see before the checkpoint at their end (core/turns/outbox.ts). */
export interface Unsent extends Holder {
  readonly owner: Address
  /** Whether what the actor sends now belongs to a turn. */
  readonly open: boolean
  add(bytes: number, send: () => void): void
  /** A message for an actor that is here; the argument is its own. */
  send(to: Address, cell: LiveActor, head: number, from: From, argument: unknown, bytes: number): void
  /** Sends what is there. */
  release(): void
}

/**
 * What an actor that has just moved sends, until what it had sent from its old thread has been taken in
 * (core/moving/sender-fence.ts).
 */
export interface SenderFence extends Holder {
  /** The thread that it came from. */
  readonly from: number
  holds(to: Address): boolean
  /** Runs it behind all that is held for a target. Only where it `holds`. */
  after(to: Address, run: () => void): void
}

/** Keeps what a turn does instead of doing it (core/groups/recorded-actor.ts). */
export interface EffectRecorder {
  tell(to: ActorRef, method: string, args: readonly unknown[]): void
  reply(thread: number, number: number, answer: Answer): void
  /** What to throw where something cannot be recorded. */
  refused(what: string, why: string): TroupeError
}
export type Answer = { readonly value: unknown } | { readonly error: TroupeError }
