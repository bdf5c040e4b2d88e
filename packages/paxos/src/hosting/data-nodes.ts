// Which nodes have replicas on disk, as each node remembers it. A node that is down cannot say whether it has a group;
// with this list the others know whether it might, also after a restart of all.
//
// Invariants: a node is on the lists of all nodes that are up before it gets its first replica. It is taken off only
// when it has given up its last one. So the union of several lists can only have too many nodes.
import type { Store } from '../disk/store.ts'
import { nodeOf, type ReplicaSpec } from './replica-spec.ts'

/** Stored, and sent to other nodes. */
export interface DataNodes {
  readonly nodes: readonly string[]
  /** Those that have founded groups before there was a list. Their replicas may have been replaced long ago. */
  readonly founders: readonly string[]
  /** Each is the nodes of a group that was founded with vacancies: only they may know of it. */
  readonly majorities: readonly (readonly string[])[]
  /** No group is left that a recovery from one disk has put on a single node (regrowth-watch.ts). */
  readonly isRegrown?: true
}
export const NO_DATA_NODES: DataNodes = { nodes: [], founders: [], majorities: [] }
export const REGROWN: DataNodes = { ...NO_DATA_NODES, isRegrown: true }
const DATA_NODES_NAME = 'data nodes'

const sortedSet = (names: readonly string[]): string[] => [...new Set(names)].toSorted()

export function unionOf(all: readonly DataNodes[]): DataNodes {
  const majorities = new Map(all.flatMap(one => one.majorities).map(one => [sortedSet(one).join(), sortedSet(one)]))
  return {
    nodes: sortedSet(all.flatMap(one => one.nodes)),
    founders: sortedSet(all.flatMap(one => one.founders)),
    majorities: sortedSet([...majorities.keys()]).map(name => majorities.get(name)!),
    ...(all.some(one => one.isRegrown) && { isRegrown: true }),
  }
}
export function without({ nodes, founders, majorities, ...rest }: DataNodes, node: string): DataNodes {
  return {
    ...rest,
    nodes: nodes.filter(one => one !== node),
    founders: founders.filter(one => one !== node),
    majorities: majorities.filter(one => !one.includes(node)),
  }
}
export function isSameList(a: DataNodes, b: DataNodes): boolean {
  return JSON.stringify(unionOf([a])) === JSON.stringify(unionOf([b]))
}

/** `specs`: all that the store has, for one that has no list yet. */
export function readDataNodes(store: Store, specs: () => readonly ReplicaSpec[]): DataNodes {
  const stored = store.note(DATA_NODES_NAME) as DataNodes | undefined
  if (stored !== undefined) return stored
  const members = specs().flatMap(({ founders, contacts = [] }) => [...founders, ...contacts])
  return { ...NO_DATA_NODES, founders: sortedSet(members.map(nodeOf)) }
}
export function writeDataNodes(store: Store, list: DataNodes): void {
  store.setNote(DATA_NODES_NAME, list)
}
