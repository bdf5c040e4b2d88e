// The list of nodes that have replicas on disk; every node stores a copy. A node that is down cannot report whether it
// has a group. The list lets the others know whether it might, even after a restart of the whole cluster.
//
// Invariants:
// - A node is on the lists of all nodes that are up before it gets its first replica.
// - A node is removed only if a census finds it neither a voter nor in doubt, or an operator has given it up.
// - Copies merge in any order. Each addition and removal of a node raises its version, and the highest version counts.
import type { Store } from '../../disk/store.ts'
import { nodeOf, type ReplicaSpec } from '../replica-spec.ts'

interface NodeRecord {
  readonly node: string
  /** Odd while the node is listed, and even after its removal. */
  readonly version: number
  /** The number of replicas of the smallest group that the node has had since it was listed. Infinity if unknown. */
  readonly minReplicas: number
}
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
  /** Releases before 0.7 leave the records out. Each of their `nodes` counts as version 1. */
  readonly records?: readonly NodeRecord[]
}
/** A node's copy of the list. `lostUpTo` is that of its `DiskDoubt`. */
export type StoredDataNodes = DataNodes & { readonly lostUpTo?: number }

export const NO_DATA_NODES: DataNodes = { nodes: [], founders: [], majorities: [] }
export const REGROWN: DataNodes = { ...NO_DATA_NODES, isRegrown: true }
export const DATA_NODES_NAME = 'data nodes'

const sortedSet = (names: readonly string[]): string[] => [...new Set(names)].toSorted()
const isListed = ({ version }: NodeRecord): boolean => version % 2 === 1

function latestRecords(all: readonly DataNodes[]): Map<string, NodeRecord> {
  const latest = new Map<string, NodeRecord>()
  for (const { nodes, records = nodes.map(node => ({ node, version: 1, minReplicas: Infinity })) } of all)
    for (const record of records) {
      const known = latest.get(record.node)
      const isLater =
        known === undefined || (record.version - known.version || known.minReplicas - record.minReplicas) > 0
      if (isLater) latest.set(record.node, record)
    }
  return latest
}
export function unionOf(all: readonly DataNodes[]): DataNodes {
  const latest = latestRecords(all)
  const isRemoved = (node: string): boolean => latest.has(node) && !isListed(latest.get(node)!)
  const records = sortedSet([...latest.keys()]).map(node => latest.get(node)!)
  const majorities = new Map(
    all
      .flatMap(entry => entry.majorities)
      .filter(entry => !entry.some(isRemoved))
      .map(entry => [sortedSet(entry).join(), sortedSet(entry)]),
  )
  return {
    nodes: records.filter(isListed).map(({ node }) => node),
    founders: sortedSet(all.flatMap(entry => entry.founders)).filter(node => !isRemoved(node)),
    majorities: sortedSet([...majorities.keys()]).map(name => majorities.get(name)!),
    ...(all.some(entry => entry.isRegrown) && { isRegrown: true }),
    records,
  }
}
/** Lists a node that has, or is about to get, a replica of a group of `minReplicas`. */
export function withNode(list: DataNodes, node: string, minReplicas: number): DataNodes {
  const version = (latestRecords([list]).get(node)?.version ?? 0) | 1
  return unionOf([list, { ...NO_DATA_NODES, records: [{ node, version, minReplicas }] }])
}
export function withoutNode(list: DataNodes, node: string): DataNodes {
  const { version = 1 } = latestRecords([list]).get(node) ?? {}
  const removal = { node, version: version + (version % 2), minReplicas: Infinity }
  return unionOf([list, { ...NO_DATA_NODES, records: [removal] }])
}
/** Returns the size of the smallest group that a node may have. A node of an older release is taken to be like the others. */
export function minReplicasOf({ records = [] }: DataNodes, node: string): number {
  const known = records.filter(({ minReplicas }) => minReplicas < Infinity)
  if (known.length === 0) return 1
  return known.find(record => record.node === node)?.minReplicas ?? Math.min(...known.map(one => one.minReplicas))
}
/** Returns the listed nodes that no node of 0.7 or later has seen as a voter. */
export function unseenNodes({ records = [] }: DataNodes): string[] {
  return records.filter(record => isListed(record) && record.minReplicas === Infinity).map(({ node }) => node)
}
export function isSameList(a: DataNodes, b: DataNodes): boolean {
  return JSON.stringify(unionOf([a])) === JSON.stringify(unionOf([b]))
}

/**
 * Reads the list of nodes that may have replicas on disk. If the store has none, derives it from `specs`, the
 * configurations of the store's replicas.
 */
export function readDataNodes(store: Store, specs: () => readonly ReplicaSpec[]): StoredDataNodes {
  const stored = store.note(DATA_NODES_NAME) as StoredDataNodes | undefined
  if (stored !== undefined) return stored
  const members = specs().flatMap(({ founders, contacts = [] }) => [...founders, ...contacts])
  return { ...NO_DATA_NODES, founders: sortedSet(members.map(nodeOf)) }
}
export function writeDataNodes(store: Store, list: StoredDataNodes): void {
  store.setNote(DATA_NODES_NAME, list)
}
