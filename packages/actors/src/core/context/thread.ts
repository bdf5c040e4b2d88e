// The services that `ctx` and a system need from their thread.
//
// Invariant: every thread is a Core (core/thread/core.ts), which implements this interface. So the cast below is safe.
import type { Address } from '../actors/address.ts'
import type { KeyedRefs } from '../actors/keyed-ref.ts'
import type { BehaviorValue } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import type { FailoverThread } from '../failover/thread.ts'
import type { RunEnd, RunEndWish } from './goroutine-adoption.ts'
import type { StageCall } from './remote-stages.ts'
import type { SpawnCall, Spawning } from './spawn.ts'
import type { TurnThread } from '../turns/thread.ts'
import type { Turn } from '../turns/turn.ts'
import type { SupervisorRequest } from './supervised-task.ts'

/**
 * A thread's status as a target for moves and goroutines. `unavailable`: it is the main thread, is starting or retiring,
 * or has a full heap.
 */
export type ThreadStatus = 'idle' | 'busy' | 'unavailable'

export interface ContextThread extends FailoverThread {
  readonly core: ContextThread
  readonly platform: FailoverThread['platform'] & {
    /** Returns the current status of another thread of this process. */
    threadStatus?(thread: number): ThreadStatus
  }
  readonly spawning: Spawning
  /** Runs functions outside of the actors' threads, for `run` (core/offload/runs.ts). */
  readonly offloads: FailoverThread['offloads'] & {
    /** Starts an offloaded function call. It is cancelled when the incarnation of `owner` ends, or by `signal`. */
    run(
      work: unknown,
      args: readonly unknown[],
      owner: Cell | undefined,
      signal?: AbortSignal,
      turn?: Turn,
    ): Promise<unknown>
    settled(signal: AbortSignal): Promise<unknown>
  }
  /** Says what a goroutine waits for, as `troupe waits` does. */
  describeWaitsOf(goroutine: Cell): string
  log(cell: Cell, level: string, text: string, data: unknown): void
  readonly groups: FailoverThread['groups'] & {
    readonly spawned: { handle(behavior: BehaviorValue, name: string | undefined, owner: Cell): KeyedRefs }
  }
  readonly names: FailoverThread['names'] & {
    find(behavior: BehaviorValue, name: string): Promise<Address | undefined>
  }
  readonly nodes: FailoverThread['nodes'] & { spawnedOn(thread: number): void }
  readonly calls: FailoverThread['calls'] & {
    /** Hands a goroutine's thread a channel of the copies of its task (task-copy.ts). */
    followGoroutine(goroutine: Address, end: object): void
    /**
     * Spawns an actor or goroutine on a thread. Settles when the actor has started, or the goroutine has ended. Throws
     * synchronously if the call cannot be sent.
     */
    begin(
      thread: number,
      call: 'spawn' | 'go',
      args: SpawnCall,
      ordered: true,
      by?: Address,
      mustDeliver?: boolean,
    ): Promise<unknown>
    /**
     * Resolves once the messages that `thread` sent earlier have reached the actor, so that news of a stop or of a
     * goroutine's end cannot overtake them.
     */
    afterMessagesFrom(thread: number, cell: Cell): Promise<void>
    ask(thread: number, call: StageCall, args: unknown[]): Promise<unknown>
    /** Asks a goroutine, and all below it, to end. Does nothing for an actor. */
    askToEnd(goroutine: Address): void
    /** Resolves when a goroutine on any thread has ended, with what has become of its work. Never rejects. */
    awaitRunEnd(goroutine: Address, wish: RunEndWish): Promise<RunEnd>
    /** Sends a request about the supervised goroutine `name` to its actor, wherever that is. */
    supervise(actor: Address, name: string, request: SupervisorRequest): Promise<unknown>
    /** Calls `markUnfinished` of goroutine-adoption.ts on the goroutine's thread. */
    markUnfinished(goroutine: Address, channel: string): void
    /** Registers a goroutine as a child of `parent`, the parent of the goroutine that started it. */
    childAdopted(parent: Address, child: Cell): void
    /** Tells a parent on another thread of a goroutine that was started on a third one. `childLost` takes that back. */
    childStarted(parent: Address, child: Address): void
    childLost(parent: Address, child: Address): void
    /** Sends the value of a piped promise to an actor that has moved since. `pipeFailed` sends a rejection. */
    piped(to: Address, lives: number, number: number, args: unknown[]): void
    pipeFailed(to: Address, lives: number, number: number, error: unknown): void
  }
}

/**
 * On whose behalf a `ctx` or a system spawns actors and creates channels: an actor, or just a thread outside actors.
 */
export interface ScopeOwner {
  readonly core: TurnThread
  readonly cell: Cell | undefined
}
/** Returns the runtime of the owner's thread, cast to the interface that `ctx` needs. */
export function threadOf({ core }: ScopeOwner): ContextThread {
  return core as ContextThread
}

/**
 * The key of the method that returns on whose behalf a `ctx` or a system acts: an actor, or just a thread. The method
 * throws once that `ctx` is no longer valid.
 */
export const scopeOwner: unique symbol = Symbol('host')
