// Allocates the shards of a group to nodes and threads: by the hash ring, or by load if a node is overloaded.
//
// Invariants:
// - By the ring, no node has more than MAX_SHARD_FACTOR times its share of the shards, weighted by thread count.
// - The ring gives the same owners for the same nodes, on every caller.
// - An allocation by load lasts until a node joins or leaves. Then the ring decides again.
// - A small load causes no move, and most measurements are skipped while the group is idle.
// - A measurement that misses a shard's count causes no move: that shard's node would seem idle, and get more.
// - Within a node, shards are spread evenly, and stay on their threads while the spread is even.
import type { Ref } from '@troupe/actors'
import type { Site } from '@troupe/actors/hosting'
import { ring } from '../hashing/ring.ts'
import type { Shard } from './shard-coordinator.ts'
import type { Table } from './shard-table.ts'

/** A node that can host shards. */
export interface ShardNode {
  readonly name: string
  readonly threads: readonly number[]
}
/** The node and thread on which a shard runs. */
export interface ShardLocation {
  readonly node: string
  readonly thread: number
}

/**
 * The message counts of a group's shards. They move between nodes with the coordinator, so the field names are fixed.
 */
export interface ShardLoadsWire {
  /** The total number of messages that each shard had forwarded at the last measurement. */
  passed: readonly number[]
  /**
   * The owner of each shard after shards were moved off an overloaded node, which overrides the hash ring. Valid only
   * while the set of nodes still matches `homes`, its fingerprint at that time.
   */
  relief: { readonly homes: string; readonly owners: readonly string[] } | undefined
  /**
   * The backoff for an idle group: how many load measurements it skips in a row. `left` counts down those still to
   * skip.
   */
  rests: number
  left: number
}

/** The hash ring allocates to a node at most this multiple of its fair share of the shards. */
const MAX_SHARD_FACTOR = 1.1
/** A node with more than this multiple of its fair share of the load is overloaded. */
const MAX_LOAD_FACTOR = 1.25
/** Shards move by load only if the group received at least this many messages between two measurements. */
const MIN_MESSAGES_TO_MOVE = 1_000
/** An idle group skips at most this many load measurements in a row. */
const MAX_SKIPPED_MEASUREMENTS = 11

/** The last result of `ownersByRing`. Building a ring is slow, and all singletons ask for the same one. */
let lastAllocation = { input: '', owners: [] as readonly string[] }

/** Returns the owning node of each shard according to the hash ring. */
export function ownersByRing(shards: number, nodes: readonly ShardNode[]): readonly string[] {
  const weighted = nodes.map(({ name, threads }) => ({ id: name === '' ? '-' : name, weight: threads.length }))
  const input = JSON.stringify([shards, weighted])
  if (input === lastAllocation.input) return lastAllocation.owners
  const keys = Array.from({ length: shards }, (_, shard) => `shard ${shard}`)
  const owners = [...ring(weighted).assign(keys, { bound: MAX_SHARD_FACTOR }).values()].map(id =>
    id === '-' ? '' : id,
  )
  lastAllocation = { input, owners }
  return owners
}

/**
 * Reassigns shards so that, where possible, no node has more than MAX_LOAD_FACTOR times its share of the load, weighted
 * by thread count. The busiest shards move first, each to the node with the most spare capacity. Returns `owners`
 * itself if nothing moves.
 */
export function ownersByLoad(
  owners: readonly string[],
  loads: readonly number[],
  nodes: readonly ShardNode[],
): readonly string[] {
  const totalLoad = loads.reduce((sum, load) => sum + load, 0)
  const threads = nodes.reduce((sum, node) => sum + node.threads.length, 0)
  const capacity = new Map(
    nodes.map(({ name, threads: nodeThreads }) => [name, (MAX_LOAD_FACTOR * totalLoad * nodeThreads.length) / threads]),
  )
  for (const [shard, owner] of owners.entries()) capacity.set(owner, (capacity.get(owner) ?? 0) - loads[shard]!)
  if ([...capacity.values()].every(left => left >= 0)) return owners
  const next = [...owners]
  for (const shard of [...owners.keys()].toSorted((a, b) => loads[b]! - loads[a]! || a - b)) {
    const [from, load] = [next[shard]!, loads[shard]!]
    const [to, left] = [...capacity].reduce((best, one) => (one[1] > best[1] ? one : best))
    const before = capacity.get(from)!
    if (load === 0 || before >= 0 || left - load <= before) continue // the move would not improve the balance
    capacity.set(from, before + load)
    capacity.set(to, left - load)
    next[shard] = to
  }
  return next.every((owner, shard) => owner === owners[shard]) ? owners : next
}

/** Returns the name of the node that should host each shard. */
export function allocatedOwners({ relief }: ShardLoadsWire, shards: number, nodes: readonly Site[]): readonly string[] {
  return relief?.homes === fingerprintOf(nodes) ? relief.owners : ownersByRing(shards, nodes)
}

/**
 * Measures how many messages each shard has received since the last measurement. Returns true if shards should move.
 */
export async function measureLoads(
  stats: ShardLoadsWire,
  { routers, owners }: Table,
  nodes: readonly Site[],
): Promise<boolean> {
  if (stats.left > 0) {
    stats.left--
    return false
  }
  const reports = await Promise.allSettled(routers.map(router => (router as Ref<Shard>).ask.report()))
  const before = stats.passed
  const passed = reports.map((one, shard) => (one.status === 'fulfilled' ? one.value.passed : (before[shard] ?? 0)))
  stats.passed = passed
  const loads = passed.map((count, shard) => Math.max(0, count - (before[shard] ?? count)))
  const next = ownersByLoad(owners, loads, nodes)
  const totalLoad = loads.reduce((sum, load) => sum + load, 0)
  const hasSkipped = stats.rests > 0 // after skipped measurements, the counts span too long a time to compare
  stats.rests = totalLoad === 0 && before.length > 0 ? Math.min(MAX_SKIPPED_MEASUREMENTS, 2 * stats.rests + 1) : 0
  stats.left = stats.rests
  // a shard that was replaced, as after its thread hung, counts from zero again
  const hasGaps = reports.some((one, shard) => one.status === 'rejected' || passed[shard]! < (before[shard] ?? 0))
  if (hasSkipped || hasGaps || next === owners || totalLoad < MIN_MESSAGES_TO_MOVE) return false
  stats.relief = { homes: fingerprintOf(nodes), owners: next }
  return true
}

const fingerprintOf = (nodes: readonly Site[]): string =>
  nodes.map(({ id, threads }) => `${id} ${threads.length}`).join()

/** Chooses threads for shards: each shard gets the thread of its node that has the fewest shards. */
export class ThreadAllocation {
  /** The number of shards, by node and thread. */
  readonly #counts = new Map<string, Map<number, number>>()

  constructor(nodes: readonly ShardNode[], locations: Iterable<ShardLocation | undefined>) {
    for (const { name, threads } of nodes) this.#counts.set(name, new Map(threads.map(thread => [thread, 0])))
    for (const location of locations) if (location !== undefined) this.#add(location)
  }
  #add({ node, thread }: ShardLocation): void {
    const threads = this.#counts.get(node)
    if (threads?.has(thread) === true) threads.set(thread, threads.get(thread)! + 1)
  }
  /** Returns the thread for one more shard on `node`, and counts the shard there. */
  take(node: string): number {
    const [thread] = [...this.#counts.get(node)!].reduce((least, one) => (one[1] < least[1] ? one : least))
    this.#add({ node, thread })
    return thread
  }
}
