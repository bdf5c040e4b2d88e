// What `ctx`, and a system, need of the thread that they are on.
//
// Invariant: every thread is all this, as it is a Core (core/thread/core.ts). So `threadOf` gives the one that a cell
// knows, with more of it in sight.
import type { Address } from '../actors/address.ts'
import type { BehaviorValue } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import type { FailoverThread } from '../failover/thread.ts'
import type { SpawnCall, Spawning } from './spawn.ts'
import type { TurnThread } from '../turns/thread.ts'

export interface ContextThread extends FailoverThread {
  readonly core: ContextThread
  readonly spawning: Spawning
  /** Functions that run beside the actors (core/offload/runs.ts). */
  readonly offloads: {
    /** `owner`: the actor whose life it ends with. */
    run(work: unknown, args: readonly unknown[], owner: Cell | undefined): Promise<unknown>
    /** Whether an actor's code waits for a run. */
    has(cell: Cell): boolean
  }
  /** How many promises have been piped here that have not settled; whose actors may be elsewhere by now. */
  piping: number
  log(cell: Cell, level: string, text: string, data: unknown): void
  readonly names: FailoverThread['names'] & {
    find(behavior: BehaviorValue, name: string): Promise<Address | undefined>
  }
  readonly nodes: FailoverThread['nodes'] & { spawnedOn(thread: number): void }
  readonly calls: FailoverThread['calls'] & {
    /**
     * Spawns an actor, or a goroutine, on a thread: settles with its start, or its end. Throws at once where that
     * cannot be sent.
     */
    begin(thread: number, call: 'spawn' | 'go', args: SpawnCall, ordered: true, by?: Address): Promise<unknown>
    /** A promise is about to tell an actor of an end on that thread. Resolves when it may. */
    afterMessagesFrom(thread: number, cell: Cell): Promise<void>
    /** A goroutine was started by one whose parent is now its own. */
    childAdopted(parent: Address, child: Cell): void
    /** What a promise has given, of an actor that has moved since it asked for that; or why it was rejected. */
    piped(to: Address, lives: number, number: number, args: unknown[]): void
    pipeFailed(to: Address, lives: number, number: number, error: unknown): void
  }
}

/** Who hosts: an actor, or a thread for code that is no actor. */
export interface Host {
  readonly core: TurnThread
  readonly cell: Cell | undefined
}
/** Its thread, as this room needs it. */
export function threadOf({ core }: Host): ContextThread {
  return core as ContextThread
}
