// Which node each shard of a group is to be on: by the ring, and where the keys of one node have too much to do, by
// load. And on which of its threads.
//
// Invariants: by the ring no node has more than BOUND times its part of the shards, by its number of threads, and the
// same nodes give the same owners, whoever asks. Owners by load last as long as the same nodes are there; when one
// comes or goes, the ring decides again. What little there is to do is worth no move, and while nothing comes, most
// counts are left out. On a node shards are spread evenly, and stay on their threads as long as that is so.
import type { Ref } from '@troupe/actors'
import type { Site } from '@troupe/actors/hosting'
import { ring } from '../hashing/ring.ts'
import type { Shard } from './shard-coordinator.ts'
import type { Table } from './shard-table.ts'

/** A node that takes shards. */
export interface ShardNode {
  readonly name: string
  readonly threads: readonly number[]
}
/** Where a shard is. */
export interface Location {
  readonly node: string
  readonly thread: number
}

/**
 * What shards have had to pass on. A coordinator takes it to another node, which may have another release: so names
 * stay.
 */
export interface ShardLoads {
  /** By shard: messages so far, when they were last counted. */
  passed: readonly number[]
  /** Who has the shards by load, as long as these nodes are there. */
  relief: { readonly homes: string; readonly owners: readonly string[] } | undefined
  /** How many counts were left out before the last one, and how many still are before the next. */
  rests: number
  left: number
}

const BOUND = 1.1
const OVERLOAD = 1.25
/** Messages between two counts that are worth a move. */
const MUCH = 1_000
/** Counts that are left out in a row, at most. */
const LONGEST_REST = 11

/** The owners that the ring gives. */
function ownersByRing(shards: number, nodes: readonly ShardNode[]): string[] {
  const byRing = ring(nodes.map(({ name, threads }) => ({ id: name === '' ? '-' : name, weight: threads.length })))
  const keys = Array.from({ length: shards }, (_, shard) => `shard ${shard}`)
  return [...byRing.assign(keys, { bound: BOUND }).values()].map(id => (id === '-' ? '' : id))
}

/**
 * The owners where no node has more than OVERLOAD times its part of the load, by its number of threads, as far as that
 * can be helped: the largest shards go first, each to the node that has least to do. The same owners, where nobody has
 * too much.
 */
export function ownersByLoad(
  owners: readonly string[],
  loads: readonly number[],
  nodes: readonly ShardNode[],
): readonly string[] {
  const all = loads.reduce((sum, load) => sum + load, 0)
  const threads = nodes.reduce((sum, node) => sum + node.threads.length, 0)
  const room = new Map(nodes.map(({ name, threads: own }) => [name, (OVERLOAD * all * own.length) / threads]))
  for (const [shard, owner] of owners.entries()) room.set(owner, (room.get(owner) ?? 0) - loads[shard]!)
  if ([...room.values()].every(left => left >= 0)) return owners
  const next = [...owners]
  for (const shard of [...owners.keys()].toSorted((a, b) => loads[b]! - loads[a]! || a - b)) {
    const [from, load] = [next[shard]!, loads[shard]!]
    const [to, left] = [...room].reduce((best, one) => (one[1] > best[1] ? one : best))
    const before = room.get(from)!
    if (load === 0 || before >= 0 || left - load <= before) continue // it would be no better there
    room.set(from, before + load)
    room.set(to, left - load)
    next[shard] = to
  }
  return next.every((owner, shard) => owner === owners[shard]) ? owners : next
}

/** By shard: the name of the node that it is to be on. */
export function ownersOf({ relief }: ShardLoads, shards: number, nodes: readonly Site[]): readonly string[] {
  return relief?.homes === named(nodes) ? relief.owners : ownersByRing(shards, nodes)
}

/** Counts what has come for each shard since the last time; true where some are to move now. */
export async function measureLoads(
  seen: ShardLoads,
  { routers, owners }: Table,
  nodes: readonly Site[],
): Promise<boolean> {
  if (seen.left > 0) {
    seen.left--
    return false
  }
  const reports = await Promise.allSettled(routers.map(router => (router as Ref<Shard>).ask.report()))
  const before = seen.passed
  const passed = reports.map((one, shard) => (one.status === 'fulfilled' ? one.value.passed : (before[shard] ?? 0)))
  seen.passed = passed
  const loads = passed.map((count, shard) => Math.max(0, count - (before[shard] ?? count)))
  const next = ownersByLoad(owners, loads, nodes)
  const all = loads.reduce((sum, load) => sum + load, 0)
  const isLong = seen.rests > 0 // what has come since is no measure then
  seen.rests = all === 0 && before.length > 0 ? Math.min(LONGEST_REST, 2 * seen.rests + 1) : 0
  seen.left = seen.rests
  if (isLong || next === owners || all < MUCH) return false
  seen.relief = { homes: named(nodes), owners: next }
  return true
}

const named = (nodes: readonly Site[]): string => nodes.map(({ id, threads }) => `${id} ${threads.length}`).join()

/** Chooses threads for shards, each the one of its node that has the fewest. */
export class ThreadAllocation {
  /** By node and thread: how many shards are there. */
  readonly #counts = new Map<string, Map<number, number>>()

  constructor(nodes: readonly ShardNode[], locations: Iterable<Location | undefined>) {
    for (const { name, threads } of nodes) this.#counts.set(name, new Map(threads.map(thread => [thread, 0])))
    for (const location of locations) if (location !== undefined) this.#add(location, 1)
  }
  #add({ node, thread }: Location, count: number): void {
    const threads = this.#counts.get(node)
    if (threads?.has(thread) === true) threads.set(thread, threads.get(thread)! + count)
  }
  /** The thread that one more shard of a node is to be on; counts it there. */
  take(node: string): number {
    const [thread] = [...this.#counts.get(node)!].reduce((least, one) => (one[1] < least[1] ? one : least))
    this.#add({ node, thread }, 1)
    return thread
  }
  leave(location: Location): void {
    this.#add(location, -1)
  }
}
