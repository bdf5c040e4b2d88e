// The list of nodes that have replicas on disk; every node stores a copy. A node that is down cannot report whether it
// has a group. The list lets the others know whether it might, even after a restart of the whole cluster.
//
// Invariants:
// - A node is on the lists of all nodes that are up before it gets its first replica.
// - A node is removed only after it has dropped its last replica. So a union of lists can only have too many nodes.
import type { Store } from '../../disk/store.ts'
import { nodeOf, type ReplicaSpec } from '../replica-spec.ts'

/** The nodes that may have replicas on disk. Stored and sent to other nodes, so the field names are fixed. */
export interface DataNodes {
  readonly nodes: readonly string[]
  /**
   * The nodes on which groups were first created, for groups older than the stored list of nodes with data. They may or
   * may not still have replicas.
   */
  readonly founders: readonly string[]
  /**
   * For each group that was created while some of its nodes were down: the nodes that were up. Only they may know of
   * that group.
   */
  readonly majorities: readonly (readonly string[])[]
  /** True once all groups have regained their replicas after a recovery from one disk (regrowth-watch.ts). */
  readonly isRegrown?: true
}
export const NO_DATA_NODES: DataNodes = { nodes: [], founders: [], majorities: [] }
export const REGROWN: DataNodes = { ...NO_DATA_NODES, isRegrown: true }
const DATA_NODES_NAME = 'data nodes'

const sortedSet = (names: readonly string[]): string[] => [...new Set(names)].toSorted()

export function unionOf(all: readonly DataNodes[]): DataNodes {
  const majorities = new Map(
    all.flatMap(entry => entry.majorities).map(entry => [sortedSet(entry).join(), sortedSet(entry)]),
  )
  return {
    nodes: sortedSet(all.flatMap(entry => entry.nodes)),
    founders: sortedSet(all.flatMap(entry => entry.founders)),
    majorities: sortedSet([...majorities.keys()]).map(name => majorities.get(name)!),
    ...(all.some(entry => entry.isRegrown) && { isRegrown: true }),
  }
}
export function withoutNode({ nodes, founders, majorities, ...rest }: DataNodes, node: string): DataNodes {
  return {
    ...rest,
    nodes: nodes.filter(entry => entry !== node),
    founders: founders.filter(entry => entry !== node),
    majorities: majorities.filter(entry => !entry.includes(node)),
  }
}
export function isSameList(a: DataNodes, b: DataNodes): boolean {
  return JSON.stringify(unionOf([a])) === JSON.stringify(unionOf([b]))
}

/**
 * Reads the list of nodes that may have replicas on disk. If the store has none, derives it from `specs`, the
 * configurations of the store's replicas.
 */
export function readDataNodes(store: Store, specs: () => readonly ReplicaSpec[]): DataNodes {
  const stored = store.note(DATA_NODES_NAME) as DataNodes | undefined
  if (stored !== undefined) return stored
  const members = specs().flatMap(({ founders, contacts = [] }) => [...founders, ...contacts])
  return { ...NO_DATA_NODES, founders: sortedSet(members.map(nodeOf)) }
}
export function writeDataNodes(store: Store, list: DataNodes): void {
  store.setNote(DATA_NODES_NAME, list)
}
