// The services that a running actor needs from its thread.
//
// Invariant: a cell uses its thread only through this interface. The folders that start, move or save actors extend it
// in their own thread.ts.
import type { Address } from '../actors/address.ts'
import type { MovedAddresses } from '../actors/address-book.ts'
import type { Asker, From } from '../actors/ask.ts'
import type { DeadLetters, Undelivered } from '../actors/dead-letters.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import type { ActorThread } from '../actors/thread.ts'
import type { NestedAsk } from './work/background.ts'
import type { Cancellations } from './cancellation/cancellations.ts'
import type { Cell } from './cell.ts'
import type { Checkpoint } from './checkpoint.ts'
import type { Directory } from './directory.ts'
import type { TroupeError } from '../errors.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Mailbox } from './queues/mailbox.ts'
import type { Shedder } from './overload/shedder.ts'
import type { Scheduler } from './scheduling/scheduler.ts'
import type { Turn, TurnContext } from './turn.ts'
import type { Work } from './work/under-way.ts'

export interface TurnThread extends ActorThread {
  /** Makes sure that this thread learns if a remote thread, whose spawn it awaits, ended long ago. */
  expectSpawnFrom(thread: number): void
  /** Passes the used share of actor serials on to `health()`. */
  reportSerials(share: number): void
  readonly core: TurnThread
  readonly scheduler: Scheduler
  readonly shedder: Shedder
  readonly cancellations: Cancellations
  readonly calls: ActorThread['calls'] & {
    ask(thread: number, operation: 'cancelAsk' | 'returnReply', args: unknown, ordered?: boolean): Promise<unknown>
    send(thread: number, operation: 'followAsk' | 'cancelAsk' | 'backlog', args: unknown): void
  }
  readonly nodes: ActorThread['nodes'] & {
    readonly everywhere: readonly number[]
    releaseOf(thread: number): number
  }
  readonly feeds: ActorThread['feeds'] & {
    readonly followMethodId: number
    /** Confirms a subscription request as it arrives. True if the request then needs no turn of the publisher. */
    tryConfirmSubscription(cell: Cell, head: number, asker: Asker, argument: unknown): boolean
  }
  readonly directory: Directory
  readonly lifecycle: Lifecycle
  readonly deadLetters: DeadLetters
  readonly stateChecks: ActorThread['stateChecks'] & { warnOnce(cell: Cell, text: string): void }
  readonly closeStages: {
    readonly areTimersPaused: boolean
    trackShields(cell: Cell, isOpen: boolean): void
    onDrainProgress(): void
    readonly dropped: { onTell(group: string, method: string): void }
    readonly recalls: { recallReader(sender: Cell, chan: object): void; isOnCall(cell: Cell): boolean }
  }
  /** The work that is under way on this thread. Its actors may have moved since. */
  readonly work: Set<Work>
  /** The nested asks whose frames wait until the running handler yields. */
  readonly heldAsks: NestedAsk[]
  /** `has` is true if the actor has a call of `run` that has not settled. */
  readonly checkpoints: {
    /**
     * Writes or schedules the actor's checkpoint after a turn that returned or threw a Refusal. Returns the error if it
     * cannot be written.
     */
    ended(cell: Cell, readonly: boolean): TroupeError | undefined
    /** Called by a checkpoint's timer: the actor's state has been unsaved for as long as its behavior allows. */
    dueNow(checkpoint: Checkpoint): void
  }

  /**
   * A preallocated Turn (the record of one handler call), reused while handlers return synchronously. If a handler
   * suspends, it keeps this object and `keepSpare` allocates a new one.
   */
  readonly spare: Turn
  keepSpare(): void
  /** Creates a `ctx`: the one that all exclusive turns share, or with `turn` one for that concurrent turn. */
  contextOf(cell: Cell, turn: Turn | undefined): TurnContext
  readonly backpressure: { markBacklogged(cell: Cell): void }
  newMailbox(): Mailbox
  /** Returns a mailbox from the pool, or a new one if the pool is empty. */
  takeMailbox(): Mailbox
  giveMailbox(mailbox: Mailbox): void

  /** Calls `run` after `ms`. Returns a function that cancels it. */
  later(ms: number, run: () => void): () => void
  /** Wraps `send` so that a later call of it still belongs to the trace that is current now. */
  deferred(send: () => void): () => void

  /** Reports a message as a dead letter, and fails its ask if it has one. */
  undeliverable(to: Address, head: number, from: From, reason: Undelivered, argument?: unknown): void
  /**
   * Delivers a message to a local actor, or fails an ask that would deadlock. The argument must be the actor's copy.
   */
  deliver(cell: LiveActor, head: number, from: From, argument: unknown, bytes: number): void
  /** For an actor not hosted here: returns why a message cannot reach it, or undefined if the message can be sent. */
  unreachable(to: Address): 'stopped' | 'lost' | undefined
  readonly routes: MovedAddresses & {
    /**
     * Sends an encoded frame to the actor's thread. Returns false if the queue is full, unless `mustDeliver` is set.
     */
    dispatch(to: Address, held: HeldFrame, mustDeliver?: boolean): boolean
  }
  readonly outbound: {
    /** Encodes a message into a frame for later sending. `isOwn`: this thread sends it, rather than relays it. */
    mail(to: Address, head: number, from: From, argument: unknown, isOwn?: boolean): HeldFrame
  }
  readonly inbound: { undeliverable(held: HeldFrame, reason?: Undelivered): void }
}

/** The operations that start, supervise and stop an actor (core/supervision). */
export interface Lifecycle {
  /** Takes the next lifecycle step, such as the start, for a scheduled actor whose status is not `running`. */
  proceed(cell: Cell): void
  /** Handles a handler that threw something other than a Refusal. Fails the ask, and applies supervision. */
  fault(cell: Cell, error: unknown, method: string, asker: Asker | undefined): void
  /** Handles a turn that has exceeded its time limit. */
  expire(cell: Cell, turn: Turn): void
  /** Handles pending control requests, such as a stop or a move. Returns true if no turn may start now. */
  attend(cell: Cell): boolean
  /** Stops the actor after its current turn, or with `drain` after its messages. Then calls `done`. */
  requestStop(cell: Cell, drain: boolean, done?: () => void): void
  stopSelf(cell: Cell): void
}
