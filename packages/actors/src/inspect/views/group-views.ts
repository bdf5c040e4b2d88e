// The views of what packages contribute: replicated groups, shards, locks, and readers of events.
//
// Invariant: all of it is read from the actors' states, without a message to them. So it is there when a group has no
// majority, and a view adds nothing to a replicated log.
import type { InspectedCopies, InspectedReplica } from '../../hosting/inspectable.ts'
import type { Cluster, ThreadPlace } from '../questions/cluster.ts'
import { allUnanswered } from '../format.ts'
import { DEFAULT_LIMIT } from '../inputs.ts'
import { GROUP_BUCKETS, type SickGroupsWire } from '../probe/contributions.ts'
import { withoutLogins } from '../value-text.ts'
import type {
  GroupRow,
  GroupsView,
  ListQuery,
  LocksView,
  ReadersView,
  ReplicaRow,
  ShardedGroupRow,
  ShardsView,
} from '../views.ts'

/** About how many groups are read in search of those that lack a replica. */
const MAX_SUSPECTED_GROUPS = 500

export async function groupsView(cluster: Cluster, query: ListQuery): Promise<Omit<GroupsView, 'at'>> {
  const { search = '', limit = DEFAULT_LIMIT } = query
  const inspected = (await cluster.living()).filter(({ state }) => state !== 'suspect')
  const nodes = inspected.map(({ node }) => node)
  const sick = await cluster.askAll('sickGroups', { search, limit, nodes })
  const named = sick.answers.flatMap(({ value }) => value.groups).toSorted((a, b) => b[1] - a[1] || compare(a[0], b[0]))
  const groups = [...new Set(named.map(([group]) => group))].slice(0, limit)
  if (groups.length === 0) return { total: 0, groups: [], unanswered: sick.unanswered }
  const total = sick.answers.reduce((count, { value }) => count + value.total, 0)
  const maxBuckets = Math.ceil((MAX_SUSPECTED_GROUPS * GROUP_BUCKETS) / Math.max(1, total))
  const buckets = incompleteBuckets(sick.answers.map(({ value }) => value)).slice(0, maxBuckets)
  const found = await cluster.askAll('replicas', { groups, buckets, search })
  const replicas = found.answers.flatMap(({ node, value }) => value.map(replica => ({ ...replica, node })))
  const rows = Array.from(
    Map.groupBy(replicas, ({ group }) => group),
    ([group, all]) => groupRow(group, all, cluster.node),
  )
  return {
    total: Math.max(total, rows.length),
    groups: rows.toSorted((a, b) => sicknessOf(b) - sicknessOf(a) || compare(a.group, b.group)).slice(0, limit),
    unanswered: allUnanswered(sick, found),
  }
}
function incompleteBuckets(answers: readonly SickGroupsWire[]): number[] {
  const sums = new Int32Array(GROUP_BUCKETS)
  for (const { checksums } of answers) for (const [bucket, sum] of checksums) sums[bucket]! += sum
  return [...sums.keys()].filter(bucket => sums[bucket] !== 0)
}

function groupRow(group: string, all: readonly (InspectedReplica & { node: string })[], local: string): GroupRow {
  const newestFirst = all.toSorted((a, b) => b.epoch - a.epoch || b.decided - a.decided)
  const leader = newestFirst.find(({ role }) => role === 'leader')
  const { voters } = leader ?? newestFirst[0]!
  const decided = Math.max(...all.map(one => one.decided))
  const answering = all.map(({ member, node, role, decided: own }): ReplicaRow => {
    const voter = voters.find(one => one.member === member)
    // The leader's figure is of one moment. Those of several replicas are not, so they differ under load.
    return {
      node,
      role,
      votes: voter !== undefined,
      lag: member === leader?.member ? 0 : (voter?.lag ?? decided - own),
    }
  })
  const silent = voters
    .filter(({ member }) => all.every(one => one.member !== member))
    .map(({ node, lag }): ReplicaRow => ({ node: node || local, role: 'silent', votes: true, lag }))
  const replicas = [...answering, ...silent].toSorted((a, b) => compare(a.node, b.node))
  return { group, leader: leader?.node ?? null, durable: all[0]!.durable, decided, replicas }
}
function sicknessOf({ leader, replicas }: GroupRow): number {
  const maxLag = Math.max(...replicas.map(({ lag }) => lag ?? 0))
  // Small lags come and go, and would make the rows jump.
  return (
    (leader === null ? 100 : 0) + replicas.filter(({ role }) => role === 'silent').length + (maxLag > 100 ? 0.5 : 0)
  )
}

export async function shardsView(cluster: Cluster): Promise<Omit<ShardsView, 'at'>> {
  const { answers, unanswered } = await cluster.askAll('shards', null)
  const places = new Map(
    answers.flatMap(({ value, ...place }) => value.shards.map(([id, keys]) => [id, { ...place, keys }])),
  )
  const tables = answers.flatMap(({ value }) => value.tables).toSorted((a, b) => b.epoch - a.epoch)
  const groups = Array.from(
    Map.groupBy(tables, ({ group }) => group),
    ([group, [newest]]): ShardedGroupRow => {
      const { behavior, shardCount } = newest!
      const shards = newest!.shards.flatMap((id, shard) => (places.has(id) ? [{ shard, ...places.get(id)! }] : []))
      return { group, behavior, shardCount, shards }
    },
  )
  const copies = answers.flatMap(({ value, ...place }) => value.copies.map(part => ({ ...part, place })))
  const copied = Array.from(Map.groupBy(copies, ({ group }) => group).values(), copiedGroupRow)
  return { groups: [...groups, ...copied].toSorted((a, b) => compare(a.group, b.group)), unanswered }
}
/** Nodes that do not reach each other both claim a shard. It is listed once, as the view has one place for it. */
function copiedGroupRow(parts: readonly (InspectedCopies & { place: ThreadPlace })[]): ShardedGroupRow {
  const { group, behavior, shardCount } = parts[0]!
  const claims = parts.flatMap(({ shards, place }) => shards.map(({ shard, keys }) => ({ shard, ...place, keys })))
  const shards = new Map(claims.toReversed().map(row => [row.shard, row])).values()
  return { group, behavior, shardCount, shards: [...shards].toSorted((a, b) => a.shard - b.shard) }
}

export async function locksView(cluster: Cluster, query: ListQuery): Promise<Omit<LocksView, 'at'>> {
  const { search = '', limit = DEFAULT_LIMIT } = query
  const { answers, unanswered } = await cluster.askAll('locks', { search, limit })
  const reports = answers.flatMap(({ node, value }) => value.map(report => ({ ...report, node })))
  const byServer = Map.groupBy(
    reports.toSorted((a, b) => b.rank - a.rank),
    ({ server }) => server,
  )
  const servers = Array.from(byServer.values(), all => {
    const leader = all.find(({ rank }) => !Number.isInteger(rank))
    const replicated = all[0]!.rank > 0
    return { ...all[0]!, replicated, node: (replicated ? leader : all[0])?.node ?? null }
  })
  const rows = servers.flatMap(({ server, locks }) => locks.map(lock => ({ server, ...lock })))
  const locks = rows.toSorted((a, b) => b.waiterCount - a.waiterCount || compare(a.lock, b.lock)).slice(0, limit)
  const inUse = new Set(locks.map(({ server }) => server))
  return {
    total: servers.reduce((count, { total }) => count + total, 0),
    locks,
    servers: servers
      .toSorted((a, b) => Number(inUse.has(b.server)) - Number(inUse.has(a.server)) || compare(a.server, b.server))
      .slice(0, limit)
      .map(({ server, replicated, node }) => ({ server, replicated, node })),
    unanswered,
  }
}

export async function readersView(cluster: Cluster): Promise<Omit<ReadersView, 'at'>> {
  const { answers, unanswered } = await cluster.askAll('readers', null)
  const rows = answers.flatMap(({ node, value }) =>
    value.map(one => ({ ...one, node, error: one.error && withoutLogins(one.error) })),
  )
  // Each node that opens a replicated reader feeds it.
  const readers = Array.from(Map.groupBy(rows, ({ reader, event }) => `${reader}\n${event}`).values(), all => {
    return all.toSorted((a, b) => (a.lag ?? Infinity) - (b.lag ?? Infinity))[0]!
  })
  return { readers: readers.toSorted((a, b) => (b.lag ?? 0) - (a.lag ?? 0) || compare(a.reader, b.reader)), unanswered }
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)
