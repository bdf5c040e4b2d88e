// The services that `ctx` and a system need from their thread.
//
// Invariant: every thread is a Core (core/thread/core.ts), which implements this interface. So the cast below is safe.
import type { NodeInfo } from '../peers/node-settings.ts'
import type { Address } from '../actors/address.ts'
import type { KeyedRefs } from '../actors/keyed-ref.ts'
import type { BehaviorValue } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import type { GoroutineThread } from '../goroutines/thread.ts'
import type { SpawnCall, Spawning } from './spawn.ts'
import type { ScopeOwner } from '../turns/scope-owner.ts'
import type { Turn } from '../turns/turn.ts'

export interface ContextThread extends GoroutineThread {
  readonly core: ContextThread
  readonly spawning: Spawning
  readonly checkpoints: GoroutineThread['checkpoints'] & { placed(cell: Cell): void }
  readonly leaseGate: GoroutineThread['leaseGate'] & { bind(cell: Cell): void }
  readonly stalls: GoroutineThread['stalls'] & { noteGuest(thread: number): void }
  /** Runs functions outside of the actors' threads, for `run` (core/offload/runs.ts). */
  readonly offloads: GoroutineThread['offloads'] & {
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
  readonly groups: GoroutineThread['groups'] & {
    readonly spawned: { handle(behavior: BehaviorValue, name: string | undefined, owner: Cell): KeyedRefs }
  }
  readonly names: GoroutineThread['names'] & {
    find(behavior: BehaviorValue, name: string): Promise<Address | undefined>
  }
  readonly nodes: GoroutineThread['nodes'] & { readonly hosting: readonly NodeInfo[]; spawnedOn(thread: number): void }
  readonly calls: GoroutineThread['calls'] & {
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

/** Returns the runtime of the owner's thread, cast to the interface that `ctx` needs. */
export function threadOf({ core }: ScopeOwner): ContextThread {
  return core as ContextThread
}
