// What an actor at work needs of its thread.
//
// Invariant: this is all that a cell knows of it. Who starts, moves or saves actors knows more of the same thread, and
// says so in a file of this name.
import type { Address } from '../actors/address.ts'
import type { MovedAddresses } from '../actors/address-book.ts'
import type { Asker, From } from '../actors/ask.ts'
import type { DeadLetters, Undelivered } from '../actors/dead-letters.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import type { ActorThread } from '../actors/thread.ts'
import type { Cell } from './cell.ts'
import type { Checkpoint } from './checkpoint.ts'
import type { Directory } from './directory.ts'
import type { TroupeError } from '../errors.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Mailbox } from './mailbox.ts'
import type { Scheduler } from './scheduler.ts'
import type { Turn, TurnContext } from './turn.ts'

export interface TurnThread extends ActorThread {
  readonly core: TurnThread
  readonly scheduler: Scheduler
  readonly directory: Directory
  readonly lifecycle: Lifecycle
  readonly deadLetters: DeadLetters
  readonly checkpoints: {
    /** A turn has ended well, or with a Refusal: gives why the checkpoint cannot be made, if so. */
    ended(cell: Cell, readonly: boolean): TroupeError | undefined
    /** So many ms have passed since a change. */
    dueNow(checkpoint: Checkpoint): void
  }

  /** The turn that the next handler runs in; where that stays open, the one after it gets a new one. */
  readonly spare: Turn
  keepSpare(): void
  /** What handlers get as `ctx`: for all turns that hold the actor, or for one that runs beside others. */
  contextOf(cell: Cell, turn: Turn | undefined): TurnContext
  newMailbox(): Mailbox
  /** A used one, where there is any. */
  takeMailbox(): Mailbox
  giveMailbox(mailbox: Mailbox): void

  /** A call for later, as part of the trace that it belongs to now. */
  deferred(send: () => void): () => void

  /** Ends a message that cannot be handled: its ask fails, and it is a dead letter. */
  undeliverable(to: Address, head: number, from: From, reason: Undelivered, argument?: unknown): void
  /** To an actor here, which may be waiting for this very ask. The argument is its own. */
  deliver(cell: LiveActor, head: number, from: From, argument: unknown, bytes: number): void
  /** Why nothing can be sent to an actor that is not here, if so. */
  unreachable(to: Address): 'stopped' | 'lost' | undefined
  readonly routes: MovedAddresses & {
    /** Sends a frame that has waited; false where it is refused, as it is not `kept`. */
    dispatch(to: Address, own: HeldFrame, kept?: boolean): boolean
  }
  readonly outbound: {
    /** A message as a frame that lasts; `own`: this thread has sent it itself. */
    mail(to: Address, head: number, from: From, argument: unknown, own?: boolean): HeldFrame
  }
  readonly inbound: { undeliverable(own: HeldFrame, reason?: Undelivered): void }
}

/** How an actor starts, faults and stops (core/supervision). */
export interface Lifecycle {
  /** A cell that is not running gets its time. */
  proceed(cell: Cell): void
  /** A handler threw something that is no Refusal; whoever asked is told. */
  fault(cell: Cell, error: unknown, method: string, asker: Asker | undefined): void
  /** A turn has taken longer than its limit. */
  expire(cell: Cell, turn: Turn): void
  /** Sees to what was asked of it beside messages; true when no turn may begin now. */
  attend(cell: Cell): boolean
  /** Stops it after its current turn, or after its mailbox. */
  requestStop(cell: Cell, drain: boolean): void
}
