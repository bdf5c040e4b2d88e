// The operations on nodes, as programs and inspectors call them. system/cluster/maintenance.ts implements them.
import type { ReplicaMoveOptions } from './data-hosts.ts'

/** The result of `system.canStop`. */
export interface StopCheck {
  /** Whether the node may stop now. */
  readonly ok: boolean
  /** Why it may not, each with its remedy. Empty if it may. */
  readonly reasons: readonly string[]
}

/** The result of `system.decommission`. */
export interface Decommissioned {
  /** How many replicas have moved. */
  readonly moved: number
  /** Set if the cluster knows no such node: it was removed before, or the name is wrong. A warning is logged too. */
  readonly unknown?: true
}

/** The operations with which an operator changes machines. All but `canStop` run one at a time in a cluster. */
export interface NodeMaintenance {
  /**
   * Checks that replicated data stays safe and available if `node` stops, by default this one (docs/operate/machines.md).
   * Checks again for up to `wait` ms, 0 by default, until it does. A name that the cluster does not know never passes.
   * Rejects with SystemClosed, or with InvalidCall, as when other nodes have imported @troupe/paxos or @troupe/ring and
   * this program has not.
   */
  canStop(node?: string, options?: { wait?: number | undefined }): Promise<StopCheck>
  /**
   * Moves all replicas of `node`, which may be running or gone, to other nodes, and then forgets it. Call it again after
   * an interruption. Rejects before it moves anything if too few nodes remain. Also rejects with InvalidCall,
   * SystemClosed or the reason of `signal`.
   */
  decommission(node: string, options?: ReplicaMoveOptions): Promise<Decommissioned>
  /**
   * Moves replicas from the nodes with the most to those with the fewest. Call it again after an interruption. Rejects
   * with InvalidCall, SystemClosed or the reason of `signal`.
   */
  rebalanceReplicas(options?: ReplicaMoveOptions): Promise<{ moved: number }>
  /**
   * Gives up the data on the lost disk of `node`: groups that existed only on such disks start from their initial state.
   * Resolves with false if nothing was waiting for that disk. Rejects with InvalidCall or SystemClosed.
   */
  acceptLoss(node: string): Promise<boolean>
  /**
   * Deletes a replicated group and all its keys for good, also if no program imports its behavior. Nodes that are absent
   * delete their replicas when they return. `deleted` counts the group or its keys, and is 0 if no node has any. Rejects
   * with InvalidCall or SystemClosed.
   */
  deleteReplicated(group: string): Promise<{ deleted: number }>
}
