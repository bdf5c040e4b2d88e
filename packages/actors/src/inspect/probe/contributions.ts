// Collects what packages report of their actors on one thread (hosting/inspectable.ts): replicas, shards and locks.
//
// Invariants:
// - An actor inside a replica reports like any other. So a replicated lock server shows its locks.
// - Of thousands of replicated groups, a thread names only the sickest. Their replicas are then asked for by name. No
//   thread can see that another lacks a replica, so checksums show which buckets of groups must be asked for too.
import { displayBehavior } from '../../core/actors/display-names.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { type BehaviorValue, type Source, source } from '../../core/behaviors/definition.ts'
import { joinLayers, layersIn } from '../../core/behaviors/traits.ts'
import { slotOf } from '../../core/groups/key-slot.ts'
import { type Cell, NO_STATE } from '../../core/turns/cell.ts'
import type { Sends } from '../../hosting/host.ts'
import {
  type InspectedActor,
  type InspectedCopies,
  type InspectedLocks,
  type InspectedReplica,
  type InspectedShardTable,
  type Inspection,
  inspectionOf,
} from '../../hosting/inspectable.ts'
import { matchesSearch } from '../format.ts'
import { Ranking } from './ranking.ts'
import type { KeyTarget } from '../views.ts'
import { groupRefOf, insideOf, isHere } from './labels.ts'

type Hooks = Inspection<unknown, unknown>
/** An actor that has the hook `H`. `cell` is the actor on this thread: for one inside a replica, that replica. */
interface Contributor<H extends keyof Hooks> {
  readonly cell: Cell
  readonly hooks: Required<Pick<Hooks, H>>
  readonly actor: InspectedActor<unknown, unknown>
}

export interface ShardsWire {
  readonly tables: readonly (InspectedShardTable & { readonly behavior: string })[]
  /** The id of each shard on the thread, with its number of keys. */
  readonly shards: readonly (readonly [id: string, keys: number])[]
  readonly copies: readonly InspectedCopies[]
}
export interface LockServerWire extends InspectedLocks {
  readonly server: string
  /** Orders the replicas of one lock server: the one with the highest rank has the newest state. */
  readonly rank: number
}
export interface SickGroupsWire {
  /** The number of groups whose first voter on a living node is on this thread. So each group counts once. */
  readonly total: number
  readonly groups: readonly (readonly [group: string, sickness: number])[]
  /** By bucket of groups: a sum that adds up to zero over all threads, unless a voter on a living node does not run. */
  readonly checksums: readonly (readonly [bucket: number, sum: number])[]
}
export const GROUP_BUCKETS = 256

/** Yields those of `cells` that have a hook. */
export function* contributors<H extends keyof Hooks>(
  by: Sends,
  cells: Iterable<Cell>,
  hook: H,
): Generator<Contributor<H>> {
  for (const cell of cells) {
    if (!isHere(cell)) continue
    for (const one of [cell, insideOf(cell)?.cell]) {
      const hooks = one && one.state !== NO_STATE ? inspectionOf(one.address.protocol) : undefined
      if (hooks?.[hook] !== undefined)
        yield { cell, hooks: hooks as Contributor<H>['hooks'], actor: inspectedActor(by, cell, one!) }
    }
  }
}
function inspectedActor(by: Sends, outer: Cell, cell: Cell): InspectedActor<unknown, unknown> {
  const { platform } = cell.core
  const { options, inner } = cell.loaded!.behavior[source] as { options?: readonly unknown[]; inner?: Source }
  const startedAt = cell === outer ? undefined : insideOf(outer)!.origin
  return {
    by,
    state: cell.state,
    options: options?.[0],
    ref: refOf(outer),
    elapsed:
      startedAt === undefined ? platform.now() - (cell.extra?.origin ?? platform.now()) : platform.wall() - startedAt,
    inner: async () => (await platform.load(inner!)) as never,
  }
}
/** Returns the ref by which code outside of actors calls an actor. */
export function refOf(cell: Cell): ActorRef {
  return groupRefOf(cell)?.bound(undefined) ?? new ActorRef(cell.address, undefined)
}

/** Ranks a replica by how current it is: its last decided log slot, plus 0.5 if it leads. Other actors rank 0. */
export function rankOf(by: Sends, cell: Cell): number {
  const [one] = contributors(by, [cell], 'replica')
  const replica = one?.hooks.replica(one.actor)
  return replica === undefined ? 0 : replica.decided + (replica.role === 'leader' ? 0.5 : 0)
}

export function replicasOn(by: Sends, cells: Iterable<Cell>): InspectedReplica[] {
  return [...contributors(by, cells, 'replica')].flatMap(({ hooks, actor }) => hooks.replica(actor) ?? [])
}
export function sickGroups(
  replicas: readonly InspectedReplica[],
  { search, limit, nodes }: { search: string; limit: number; nodes: readonly string[] },
): SickGroupsWire {
  const ranking = new Ranking<readonly [string, number]>(limit)
  const checksums = new Map<number, number>()
  let total = 0
  for (const { group, member, knowsLeader, voters } of replicas.toSorted((a, b) => (a.group < b.group ? -1 : 1))) {
    if (!matchesSearch(group, search)) continue
    const living = voters.filter(({ node }) => node === '' || nodes.includes(node))
    if (living[0]?.member === member) total++
    // Each voter adds its own hash, and takes away that of the next one. So a complete circle adds nothing.
    const at = living.findIndex(one => one.member === member)
    if (at >= 0) {
      const [bucket, next] = [slotOf(group, GROUP_BUCKETS), living[(at + 1) % living.length]!.member]
      checksums.set(bucket, ((checksums.get(bucket) ?? 0) + hashOf(group, member) - hashOf(group, next)) | 0)
    }
    const maxLag = Math.max(0, ...voters.map(({ lag }) => lag ?? 0))
    const sickness = (knowsLeader ? 0 : 100) + (voters.length - living.length) + maxLag / (maxLag + 100)
    ranking.add(sickness, [group, sickness])
  }
  return { total, groups: ranking.items, checksums: [...checksums] }
}
const hashOf = (group: string, member: string): number => slotOf(`${group} ${member}`, 2 ** 32)

/** Returns the replicas of the named groups, and of those in the buckets that match the search. */
export function chosenReplicas(
  replicas: readonly InspectedReplica[],
  query: { groups: readonly string[]; buckets: readonly number[]; search: string },
): InspectedReplica[] {
  const [groups, buckets] = [new Set(query.groups), new Set(query.buckets)]
  return replicas.filter(
    ({ group }) =>
      groups.has(group) ||
      (buckets.size > 0 && matchesSearch(group, query.search) && buckets.has(slotOf(group, GROUP_BUCKETS))),
  )
}

export function shardsOn(by: Sends, cells: readonly Cell[]): ShardsWire {
  return {
    tables: Array.from(contributors(by, cells, 'shardTable'), ({ cell, hooks, actor }) => {
      const layers = layersIn(cell.address.protocol)
      const inner = joinLayers(layers.length > 1 ? layers.slice(1) : layers)
      return { ...hooks.shardTable(actor), behavior: displayBehavior(inner) }
    }),
    shards: Array.from(contributors(by, cells, 'shardKeys'), ({ cell, hooks, actor }) => {
      return [cell.address.id, hooks.shardKeys(actor)] as const
    }),
    copies: [...contributors(by, cells, 'copies')].flatMap(({ hooks, actor }) => {
      const copies = hooks.copies(actor)
      return copies === undefined ? [] : [{ ...copies, behavior: displayBehavior(copies.behavior) }]
    }),
  }
}

/** Returns the ref and the behavior of a key, if one of `cells` can reach its group. */
export async function keyIn(
  by: Sends,
  cells: readonly Cell[],
  { group, key }: KeyTarget,
): Promise<{ ref: ActorRef; behavior: BehaviorValue } | undefined> {
  for (const { hooks: own, actor } of contributors(by, cells, 'keyRef')) {
    const hooks: Hooks = own
    if ((hooks.shardTable?.(actor) ?? hooks.copies?.(actor))?.group !== group) continue
    const [ref, behavior] = await Promise.all([own.keyRef(actor, key), hooks.keyBehavior?.(actor) ?? actor.inner()])
    return { ref: ref as unknown as ActorRef, behavior: behavior as unknown as BehaviorValue }
  }
  return undefined
}

export function locksOn(by: Sends, cells: readonly Cell[], search: string, limit: number): LockServerWire[] {
  return Array.from(contributors(by, cells, 'locks'), ({ cell, hooks, actor }) => {
    const server = groupRefOf(cell)?.id ?? cell.extra?.name ?? cell.address.id
    return { server, rank: rankOf(by, cell), ...hooks.locks(actor, search.trim(), limit) }
  })
}
