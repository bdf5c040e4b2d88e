// Lets a package show its actors in the dashboard, and mend them from there: the trait `inspection`.
//
// Invariants:
// - Hooks run on the actor's thread, outside of its turns, also while a turn waits. They must not change its state.
// - Hooks run only while somebody inspects the system. What they return is plain JSON, and crosses nodes.
import type { AnyBehavior } from '../api/behavior.ts'
import type { AnyRef } from '../api/ref.ts'
import type { Protocol } from '../core/behaviors/protocol.ts'
import { traitsOf } from '../core/behaviors/traits.ts'
import type { Sends } from './host.ts'
import type { RecordedActor } from './recording/recorded-actor.ts'

/**
 * A running actor, as the hooks of an `Inspection` see it. It has the `state`, the `options`, the `ref`, and `by` for
 * functions such as `keyed`.
 */
export interface InspectedActor<State, Options = undefined> {
  readonly state: State
  /** For a composed behavior: its options. */
  readonly options: Options
  /** The ref by which others call the actor. For one inside a replica, that of the whole group. */
  readonly ref: AnyRef
  /** The caller for lookups and spawns. It belongs to no actor. */
  readonly by: Sends
  /** What `ctx.elapsed()` would return. */
  readonly elapsed: number
  /** For a composed behavior: loads the behavior inside it. */
  inner(): Promise<AnyBehavior>
}

/**
 * What a behavior contributes to inspection. It defines the hooks that apply to it. They run on the actor's thread
 * while somebody inspects the system, maybe before `started` has ended, and must not change the state.
 */
export interface Inspection<State, Options = undefined> {
  /** Returns the value to show as the actor's state, if that hides its content in private fields. */
  readonly state?: (state: State) => unknown
  /** Returns the actor that a replica drives, whose state is then shown in place of the replica's. */
  inside?(state: State): RecordedActor | undefined
  /** Returns a replica's view of its group. */
  replica?(actor: InspectedActor<State, Options>): InspectedReplica | undefined
  /** Returns a copy of a sharded group's table: the id of each shard's actor. The highest `epoch` counts. */
  shardTable?(actor: InspectedActor<State, Options>): InspectedShardTable
  /** Returns the number of running keys of a shard. */
  shardKeys?(actor: InspectedActor<State, Options>): number
  /** For a shard: true if its only key is a singleton, which is shown under the name of its group. */
  isSingleton?(options: Options): boolean
  /** For a group without a table, whose shards have copies on several nodes: returns this node's part. */
  copies?(actor: InspectedActor<State, Options>): InspectedCopies | undefined
  /** Returns the ref of a key, for an actor that has a `shardTable` or `copies`. */
  keyRef?(actor: InspectedActor<State, Options>, key: string): Promise<AnyRef>
  /** Returns the behavior of those keys, if it is not the one inside the actor's own. */
  keyBehavior?(actor: InspectedActor<State, Options>): AnyBehavior
  /** Counts the locks with `search` in their names, in any case, and lists the `limit` ones with the most waiters. */
  locks?(actor: InspectedActor<State, Options>, search: string, limit: number): InspectedLocks
  /** Reports the readers of durable events that an actor feeds. */
  readers?(actor: InspectedActor<State, Options>): Promise<readonly InspectedReader[]>
  /** Gives up the retries of the event that holds up a reader. */
  setAside?(actor: InspectedActor<State, Options>, reader: string, number: string): void
  /** Takes a lock from the holder with `token`, or from all holders. Resolves with how many have lost it. */
  breakLock?(actor: InspectedActor<State, Options>, lock: string, token: bigint | undefined): Promise<number>
  /** Replaces the replica `from` of the actor's group by `to`. */
  replaceReplica?(actor: InspectedActor<State, Options>, from: string, to: string): Promise<void>
}

/** A replica's own view of its group. */
export interface InspectedReplica {
  readonly group: string
  readonly member: string
  readonly role: 'leader' | 'candidate' | 'follower' | 'learner'
  readonly knowsLeader: boolean
  readonly durable: boolean
  /** How often the voters have changed. */
  readonly epoch: number
  readonly decided: number
  /** The voters. Only a leader knows their `lag`, in entries. */
  readonly voters: readonly { readonly member: string; readonly node: string; readonly lag: number | null }[]
}
/** A sharded group's table, as the hook `shardTable` gives it. */
export interface InspectedShardTable {
  readonly group: string
  readonly shardCount: number
  readonly epoch: number
  readonly shards: readonly string[]
}
/** One node's part of a group without a table, as the hook `copies` gives it. */
export interface InspectedCopies {
  readonly group: string
  readonly behavior: string
  readonly shardCount: number
  /** The shards whose calls go to this node first, each with its number of running keys. */
  readonly shards: readonly { readonly shard: number; readonly keys: number }[]
}
/** Locks with their holders and waiters, as the hook `locks` gives them. */
export interface InspectedLocks {
  readonly total: number
  readonly locks: readonly {
    readonly lock: string
    readonly permits: number
    readonly holders: readonly (InspectedLockRequest & { readonly token: string; readonly leaseLeftMs: number })[]
    readonly waiters: readonly InspectedLockRequest[]
    readonly waiterCount: number
  }[]
}
interface InspectedLockRequest {
  readonly owner: string | null
  readonly node: string | null
  readonly permits: number
  readonly ageMs: number
}
/** A reader of durable events, as the hook `readers` gives it. */
export interface InspectedReader {
  readonly reader: string
  readonly event: string
  readonly lag: number | null
  readonly error: string | null
  /** The event that is being retried, as `setAside` takes it. */
  readonly failing?: { readonly reader: string; readonly number: string }
}

export const inspectionOf = (protocol: Protocol): Inspection<unknown, unknown> | undefined =>
  traitsOf(protocol)?.inspection
