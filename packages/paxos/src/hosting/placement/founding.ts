// Founds a group: chooses its nodes (founders.ts) and starts its first replicas. Only the group's supervisor does this.
//
// Invariants:
// - The member of an absent node never starts under its founding name; a new member replaces it.
// - All nodes know where a durable group may be before any of its replicas starts (data-nodes.ts).
import type { Context } from '@troupe/actors'
import { sites, environmentOf } from '@troupe/actors/hosting'
import { goneNodes } from '@troupe/actors/internal'
import { resolveQuorums } from '../../quorum.ts'
import { Census } from '../maintenance/census.ts'
import { isAbsent } from '../maintenance/group-safety.ts'
import { NO_DATA_NODES, unseenNodes } from '../storage/data-nodes.ts'
import { latestGeneration } from '../storage/deletions.ts'
import { DataNodeSync, updateNode } from './data-node-sync.ts'
import { doubtfulNodes } from './hidden-groups.ts'
import { chooseFounders } from './founders.ts'
import { GroupRefused, hasExpired, isTransient, refusedForNodes } from '../group-errors.ts'
import { type GroupStatus, locationOf, type ReplicaKind, startReplica } from '../group-status.ts'
import { nodesOf } from '../node-replicas.ts'
import { unstartedFounders } from './reconfiguration.ts'
import { type GroupSpec, newMember, nodeOf, type ReplicaSpec } from '../replica-spec.ts'

type Founder = Pick<Context, 'lookup' | 'random'>

/**
 * Starts a new group with one replica per node, or one per thread outside a cluster. `asked` lists the nodes that
 * reported having no data of the group.
 */
export async function foundGroup(
  ctx: Founder,
  kind: ReplicaKind,
  spec: GroupSpec,
  asked: GroupStatus['asked'],
): Promise<void> {
  const { group, replicas, nodes, isDurable, options } = spec
  const { node: self, threads } = environmentOf(ctx)
  const { present, absent, generation } =
    self === undefined
      ? { present: Array.from({ length: replicas }, () => ''), absent: [], generation: 0 }
      : await chooseNodes(ctx, spec, asked)
  const starting = present.map(node => newMember(node, ctx.random()))
  const vacancies = absent.map(node => newMember(node, ctx.random()))
  const founders = [...starting, ...vacancies]
  const places = starting.map((member, at) => locationOf(ctx, member, at % threads))
  await Promise.allSettled(places)
  const start = (member: string, at: number): Promise<void> => {
    const replicaSpec: ReplicaSpec = {
      group,
      member,
      founders,
      isDurable,
      isNew: true,
      options,
      ...(nodes && { nodes }),
      ...(generation > 0 && { generation }),
    }
    return startReplica(ctx, kind, absent.length > 0 ? { ...replicaSpec, vacancies } : replicaSpec, places[at])
  }
  // the first leader starts last, so it finds the others running and need not wait for a round of heartbeats
  const others = await Promise.allSettled(starting.slice(1).map((member, at) => start(member, at + 1)))
  checkStarted(others, absent.length, replicas)
  const [first] = await Promise.allSettled([start(founders[0]!, 0)])
  const results = [first, ...others]
  checkStarted(results, absent.length, replicas)
  const started = present.filter((_, at) => results[at]!.status === 'fulfilled')
  if (isDurable && started.length < present.length) await noteMajority(await syncReachable(ctx), started)
}
/**
 * Throws if a start failed permanently, or if fewer than a majority started. Other missing replicas are replaced later.
 */
function checkStarted(results: readonly PromiseSettledResult<void>[], vacancies: number, of: number): void {
  const failed = results.flatMap(result => (result.status === 'rejected' ? [result.reason as Error] : []))
  const permanent = failed.find(error => !isTransient(error) && !hasExpired(error))
  if (permanent !== undefined) throw permanent
  if (failed.length > 0 && (failed.length + vacancies) * 2 >= of) throw failed[0]!
}

const syncListOfNodesWithReplicaData = (
  ctx: Pick<Context, 'lookup'>,
  nodes: readonly string[],
): Promise<DataNodeSync> => DataNodeSync.of(nodes, (node, update) => updateNode(ctx, node, update))
/** Syncs the list of nodes that hold replica data among all nodes. Those that fail are skipped, and catch up later. */
const syncReachable = (ctx: Founder): Promise<DataNodeSync> =>
  DataNodeSync.of(nodesOf(ctx), (node, update) => updateNode(ctx, node, update).catch(() => undefined))
/** Records that a group may exist on these nodes alone. */
const noteMajority = (disks: DataNodeSync, nodes: readonly string[]): Promise<void> =>
  disks.publish({ ...NO_DATA_NODES, majorities: [nodes] })

interface NewGroupNodes {
  readonly present: readonly string[]
  readonly absent: readonly string[]
}
/** Chooses the nodes for a new replica group. Throws if too few are up, or if the group may exist on others. */
export async function chooseNodesForNewGroup(
  ctx: Pick<Context, 'lookup'>,
  spec: GroupSpec,
  up: readonly string[],
): Promise<NewGroupNodes & { readonly disks: DataNodeSync }> {
  const disks = await syncListOfNodesWithReplicaData(ctx, spec.isDurable ? up : [])
  const zones = new Map(sites(ctx).map(({ name, zone }) => [name, zone]))
  const roles = new Set([...disks.answers.values()].map(({ recovery }) => recovery))
  const chosen = chooseFounders(spec, {
    up,
    gone: goneNodes(ctx),
    disks,
    dropped: spec.options.isKeyed === true ? [] : await droppedNodes(ctx, disks),
    lacksRecoveredNode: roles.has('joined') && !roles.has('source'),
    zoneOf: name => zones.get(name) ?? '',
  })
  if ('refusal' in chosen) throw refusedForNodes(`${spec.group}: ${chosen.refusal}`)
  return { ...chosen, disks }
}
async function chooseNodes(
  ctx: Founder,
  spec: GroupSpec,
  up: readonly string[],
): Promise<NewGroupNodes & { readonly generation: number }> {
  const { present, absent, disks } = await chooseNodesForNewGroup(ctx, spec, up)
  await disks.enlist([...present.filter(node => disks.answers.has(node)), ...absent], spec.replicas)
  if (absent.length > 0) await noteMajority(disks, present)
  return { present, absent, generation: latestGeneration(disks.deletions) }
}
/**
 * Returns the nodes that the cluster has dropped under a release before 0.7, which could not forget them: they have not
 * been seen since, and no group misses a voter.
 */
async function droppedNodes(ctx: Pick<Context, 'lookup'>, { list, answers }: DataNodeSync): Promise<readonly string[]> {
  const unseen = unseenNodes(list).filter(node => !answers.has(node))
  if (unseen.length === 0) return []
  const groups = (await Census.take(ctx)).all.filter(({ latest }) => latest.isDurable)
  return groups.length > 0 && groups.every(({ voters }) => !voters.some(isAbsent)) ? unseen : []
}
/** Lists `node` as a node with data. Call this before it gets a replica of an existing durable group of `replicas`. */
export async function noteDataNode(ctx: Founder, node: string, replicas: number): Promise<void> {
  const disks = await syncReachable(ctx)
  if (disks.answers.has(node)) await disks.enlist([node], replicas)
}

/** Starts the founding replicas that an interrupted founding did not start. */
export async function resumeFounding(ctx: Founder, kind: ReplicaKind, status: GroupStatus): Promise<void> {
  const { members, silent, report } = status
  const [spec] = members
  // do nothing if the members come from two attempts to create the group: a superseded attempt must never be completed
  if (spec === undefined || members.some(replica => replica.founders[0] !== spec.founders[0])) return
  const names = members.map(({ member }) => member)
  const decided = report.replicas.map(replica => replica.decided)
  const missing = unstartedFounders(spec.founders, names, decided).filter(
    member => spec.vacancies?.includes(member) !== true,
  )
  // a silent node may have members of a later attempt. So the spawn must try again.
  if (silent.length > 0) {
    if (missing.length === 0) return
    throw new GroupRefused(`${spec.group}: ${silent.join(', ')} cannot be reached now: try again`, true)
  }
  if (missing.length === 0) return
  const unstarted = await surelyUnstarted(ctx, spec, missing)
  await Promise.all(unstarted.map(member => startReplica(ctx, kind, { ...spec, member, isNew: true })))
}
/** Returns those of the `missing` founders that may start with an empty log, as they cannot have voted. */
async function surelyUnstarted(
  ctx: Founder,
  spec: ReplicaSpec,
  missing: readonly string[],
): Promise<readonly string[]> {
  const up = missing.filter(member => nodesOf(ctx).includes(nodeOf(member)))
  // only a disk shows whether it replaces a lost one
  if (!spec.isDurable) return up.length === missing.length ? missing : []
  const disks = await syncListOfNodesWithReplicaData(ctx, nodesOf(ctx))
  const doubtful = doubtfulNodes(disks, spec.founders.length)
  if (doubtful.length >= resolveQuorums(spec.founders, spec.options.quorums).accept) return []
  return up.filter(member => !doubtful.includes(nodeOf(member)))
}
