// The contract between a system and the hosts that keep copies of data on several nodes, such as `replicated` and
// `available`. Through it, one operation on a node covers the data of all hosts.
//
// Invariants:
// - Hosts are declared at module level, and keep no state here.
// - Each operation can be repeated after an interruption, from any node.
import { layersIn, type Named } from '../../core/behaviors/traits.ts'
import { InvalidCall } from '../../core/errors.ts'
import { receiver, type Sends } from '../host.ts'

/** How far `system.decommission` or `system.rebalanceReplicas` has come. */
export interface ReplicaProgress {
  /** How many replicas have moved since the call began. */
  readonly moved: number
  /** How many replicas still have to move. It never rises. */
  readonly remaining: number
}
/** The options of `system.decommission` and `system.rebalanceReplicas`. */
export interface ReplicaMoveOptions {
  /** Called at the start, and whenever replicas have moved. @default nothing */
  readonly onProgress?: ((progress: ReplicaProgress) => void) | undefined
  /** Ends the operation early. The replicas that have moved stay on their new nodes. @default none */
  readonly signal?: AbortSignal | undefined
}

/** How safe the cluster's replicated groups are, including keys that sleep. */
export interface ReplicaHealth {
  /** How many groups have a replica on a node that is up. */
  readonly groups: number
  /** How many groups lack a current replica, because its node is down, it is behind, or its disk was lost. */
  readonly underReplicated: number
  /** How many of the under-replicated groups have too few replicas left to accept a call. */
  readonly withoutMajority: number
  /** The names of up to 10 under-replicated groups, those without a majority first. */
  readonly examples: readonly string[]
  /** The nodes that may hold replicas, and are down or do not answer. */
  readonly missingNodes: readonly string[]
  /** The missing nodes and lost disks that may have had all replicas of a group. Such groups cannot be counted. */
  readonly uncountedOn: readonly string[]
  /**
   * Up to 10 groups, each with its keys, whose behavior is missing: on the `nodes` that must repair a replica, or on all
   * nodes if that list is empty. The latter do not count as under-replicated. Absent if there are none.
   */
  readonly unimported?: readonly {
    readonly group: string
    readonly behavior: string
    readonly nodes: readonly string[]
  }[]
  /** How many of this node's replicas are behind, or have yet to be copied to it. */
  readonly behind: number
  /** False from this node's start until all its replicas are current. It then stays true, unless a lost disk comes to light. */
  readonly caughtUp: boolean
}

/** A key of a replicated group, as its replicas are stored. */
export interface ReplicatedKey {
  readonly key: string
  /** The highest version of the behavior that one of its replicas has run. */
  readonly version: number
  /** The nodes of its voters. */
  readonly nodes: readonly string[]
}

/** What a host does for the operations on nodes. All functions but `keys` run on the main thread of a node. */
export interface DataHost {
  readonly name: string
  /** Runs when a node with a `dataDir` has joined. `createSystem` waits for it, so it limits its time and never rejects. */
  joined?(by: Sends): Promise<void>
  /** Returns the reasons why `node` must not stop now, each a sentence with its remedy. */
  stopObstacles(by: Sends, node: string): Promise<readonly string[]>
  /**
   * Runs in a leave, after the actors have moved and before those pinned to the node stop. Waits up to `ms` while other
   * nodes copy data from this one. Returns why the node's disk must be kept, if it must. Never rejects.
   */
  finishCopies?(by: Sends, ms: number): Promise<string | undefined>
  /**
   * Returns how many replicas `decommission` would move, or undefined if the host does not know `node`. Rejects if it
   * would refuse at its start. Changes nothing.
   */
  checkDecommission(by: Sends, node: string): Promise<number | undefined>
  /** Moves all data away from `node`, which may be gone, and forgets it. Returns how many replicas have moved. */
  decommission(by: Sends, node: string, options: ReplicaMoveOptions): Promise<number>
  /** Evens out the replicas over the nodes. Returns how many have moved. */
  rebalance?(by: Sends, options: ReplicaMoveOptions): Promise<number>
  /** Stops waiting for the data on the lost disk of `node`. Returns false if nothing was waiting for it. */
  acceptLoss?(by: Sends, node: string): Promise<boolean>
  /** Drops what the host has of a replicated group and its keys. Returns how many of those it has deleted. */
  deleteReplicated?(by: Sends, group: string): Promise<number>
  /** Lists the keys of a sharded group in order, and wakes none. Rejects if the list could be incomplete. */
  keys?(by: Sends, group: string): Promise<readonly ReplicatedKey[]>
}

export const dataHosts: Map<string, DataHost> = new Map()

/** Includes a host in the operations on nodes. Call it at module level. */
export function declareDataHost(host: DataHost): void {
  dataHosts.set(host.name, host)
}

export const isReplicated = (behavior: Named): boolean =>
  layersIn(behavior).some(({ name, traits }) => name === 'replicated' && (traits === undefined || traits.isHost))

/** Lists the keys of a group of `sharded(replicated(…))` in order, or those that follow `after`. */
export async function replicatedKeys(by: Sends, group: string, after?: string): Promise<readonly ReplicatedKey[]> {
  const keys = await dataHosts.get('replicated')?.keys?.(by, group)
  if (keys === undefined)
    throw new InvalidCall(`to list the keys of '${group}', import '@troupe/paxos' in this program`)
  return after === undefined ? keys : keys.filter(({ key }) => key > after)
}

export const REPLICA_REPORT = '~replicas'

/** Sets `system.health().replicas` of this node, from any thread. Undefined removes it. */
export function reportReplicas(by: Sends, health: ReplicaHealth | undefined): void {
  receiver(by).core.emit(REPLICA_REPORT, health)
}
