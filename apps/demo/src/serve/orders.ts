// The page's buttons, and the rules for when each may be pressed.
//
// Invariant: no sequence of accepted orders costs the nodes, or the replicas of a group, their majority.
import { MIN_NODES_TO_LOSE_ONE } from '../command-line.ts'

export const ORDERS = ['grow', 'shrink', 'kill', 'hang', 'cut', 'heal'] as const
export type Order = (typeof ORDERS)[number]

/** The page adds no node beyond this number, as each is a process. */
export const MAX_NODES = 4

export interface ClusterState {
  /** The nodes whose processes run, also one that is cut off. */
  readonly nodes: readonly string[]
  readonly cutOff: string | null
  /** True while an order is being carried out. */
  readonly isBusy: boolean
  /** The number of worker threads of each node. */
  readonly threads: number
  readonly isOverNats: boolean
}

/** Returns the reason why an order cannot be carried out now, or null if it can. */
export function whyNot(order: Order, { nodes, cutOff, isBusy, threads, isOverNats }: ClusterState): string | null {
  if (isBusy) return 'the cluster is still busy with the last change'
  if (order === 'heal') return cutOff === null ? 'the network is not cut' : null
  if (cutOff !== null) return `${cutOff} is cut off, so heal the network first`
  if (order === 'grow') return nodes.length >= MAX_NODES ? `there are ${nodes.length} nodes, and may be no more` : null
  if (order === 'shrink') return nodes.length === 1 ? 'the last node stays' : null
  if (order === 'hang' && threads === 0) return 'with --threads 0 there is no thread that could be replaced'
  if (order === 'cut' && isOverNats) return 'the demo cannot cut the connections to a NATS server'
  if (nodes.length >= MIN_NODES_TO_LOSE_ONE) return null
  const reason = 'a majority must remain, which takes three nodes, so add one first'
  return order === 'hang' ? `the thread runs replicas, of which ${reason}` : reason
}
