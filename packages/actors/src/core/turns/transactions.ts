// The interface through which the core reaches the transactions of a persistent actor (persistent/activation.ts). The
// core holds no code of persistence, so other programs load none.
//
// Invariant: `extra.transactions` is set from the actor's `started` hook on, and each incarnation replaces it.
import type { TransactionGate } from '../actors/live-actor.ts'
import type { Mailbox } from './queues/mailbox.ts'

/** The steps of a workflow's run. They outlive turns, and cannot move with their actor. */
export interface RunningSteps {
  /**
   * True if a step is under way, so that the actor must stay. It then tries to be free when asked again. `isUrgent`: its
   * thread or its code is being replaced.
   */
  delaysMove(isUrgent: boolean): boolean
  /** Starts no more steps. Resolves when those under way have ended, or have been aborted after `ms`. */
  finish(ms: number): Promise<void>
}

export interface ActorTransactions extends TransactionGate {
  readonly steps: RunningSteps | undefined
  /** True if the actor must not be passivated, because it waits for the store or has stored messages to handle. */
  readonly hasWork: boolean
  /** The ids of the children and goroutines whose turns were taken back. Their messages are dropped. */
  readonly disowned: ReadonlySet<string> | undefined
  /** Guards a persistent actor's `ctx.state` against changes by readonly handlers, and by code outside its turn. */
  readonly lateChanges:
    | { stateForRunningCode(): unknown; throwIfStateNotAssignable(isReading: boolean): void }
    | undefined
  /** True if the oldest message of the queue may start. Otherwise the actor is scheduled again when it may. */
  admits(queue: Mailbox): boolean
  /** Takes back a turn that the core has ended while its handler awaits. The actor starts no other on this thread. */
  takeBackEndedTurn(): void
  /** After a timeout: saves the timers, subscriptions and other work of earlier calls for the key's next actor. */
  saveWorkForNextActivation(): void
  readonly hasWorkForNextActivation: boolean
  /** With `isPassedOn`, returns the timers and other work saved for a timed-out key's next actor. Else ends them. */
  takeWorkForNextActivation(isPassedOn: boolean): object | undefined
  /** For a turn that handles a batch: keeps what it has done so far. The result takes back what it does from now on. */
  savepoint(): () => void
  /** Calls `run`, and passes on its result or error once an asynchronous schema has validated the resulting state. */
  validated(run: () => unknown): unknown
  /**
   * Makes an emitted event part of the transaction. Subscribers get it after the commit. Throws if a durable event
   * cannot be stored.
   */
  emitting(name: string, data: unknown, isDurable: boolean): void
}
