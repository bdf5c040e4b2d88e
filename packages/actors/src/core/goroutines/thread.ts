// The services that goroutines need from their thread.
//
// Invariant: every thread is a Core (core/thread/core.ts), which implements this interface. So the cast below is safe.
import type { Address } from '../actors/address.ts'
import type { ArgumentChannels, Channel } from '../channels/ends.ts'
import type { ClosingThread } from '../closing/thread.ts'
import type { Cell } from '../turns/cell.ts'
import type { ScopeOwner } from '../turns/scope-owner.ts'
import type { TurnContext } from '../turns/turn.ts'
import type { GoOptions, GoroutineValue } from './goroutine.ts'
import type { Goroutines } from './goroutines.ts'
import type { StageCall } from './remote-stages.ts'
import type { GoroutineRunner } from './runner.ts'
import type { Started } from './spare-thread.ts'
import type { GoroutineRunOutcome, GoroutineEndRequest } from './succession.ts'
import type { SupervisorRequest } from './supervised-task.ts'

/**
 * A thread's status as a target for moves and goroutines. `unavailable`: it is the main thread, is starting or retiring,
 * or has a full heap.
 */
export type ThreadStatus = 'idle' | 'busy' | 'unavailable'

/** A new goroutine, with the channels among its arguments. */
export type StartedGoroutine = ArgumentChannels & { readonly started: Started }

export interface GoroutineThread extends ClosingThread {
  readonly core: GoroutineThread
  readonly platform: ClosingThread['platform'] & {
    /** Returns the current status of another thread of this process. */
    threadStatus?(thread: number): ThreadStatus
  }
  readonly goroutines: Goroutines
  /** Spawns the actor that a goroutine runs in (core/context/spawn.ts). */
  readonly spawning: ClosingThread['spawning'] & {
    goroutine(
      by: Cell | undefined,
      code: GoroutineValue,
      init: unknown[],
      options: GoOptions,
      anchor?: Address,
    ): StartedGoroutine
    anchor(by: Cell | undefined, code: GoroutineValue, init: unknown[]): { cell: Cell; ended: Promise<unknown> }
  }
  /** Creates the `ctx` that a goroutine's function receives, around that of its actor. */
  goContextOf(context: TurnContext, runner: GoroutineRunner, mailbox: Channel): object
  /** Describes what a goroutine is waiting for, in the words of the command `troupe waits`. */
  describeWaitsOf(goroutine: Cell): string
  log(cell: Cell, level: string, text: string, data: unknown): void
  readonly calls: ClosingThread['calls'] & {
    /** Sends a goroutine's thread the channel on which remote copies of its task await its result (task-copy.ts). */
    followGoroutine(goroutine: Address, end: object): void
    /**
     * Resolves once the messages that `thread` sent earlier have reached the actor, so that news of a stop or of a
     * goroutine's end cannot overtake them.
     */
    afterMessagesFrom(thread: number, cell: Cell): Promise<void>
    ask(thread: number, call: StageCall, args: unknown[]): Promise<unknown>
    /** Asks a goroutine, and all goroutines that it has started, to end. Does nothing for an actor. */
    askToEnd(goroutine: Address): void
    /** Resolves once a goroutine anywhere has ended, with its result or the state of its work. Never rejects. */
    awaitGoroutineEnd(goroutine: Address, wish: GoroutineEndRequest): Promise<GoroutineRunOutcome>
    /** Sends a request about the supervised goroutine `name` to its actor, wherever that is. */
    supervise(actor: Address, name: string, request: SupervisorRequest): Promise<unknown>
    /** Tells a goroutine's thread to count it as interrupted, not finished, when it returns (succession.ts). */
    markUnfinished(goroutine: Address, channel: string): void
  }
}

/** Returns the runtime of the owner's thread, cast to the interface that goroutines need. */
export function threadOf({ core }: ScopeOwner): GoroutineThread {
  return core as GoroutineThread
}
