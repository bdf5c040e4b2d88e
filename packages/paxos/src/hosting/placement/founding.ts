// Founds a group: chooses its nodes (founders.ts) and starts its first replicas. Only the group's supervisor does this.
//
// Invariants:
// - The member of an absent node never starts under its founding name; a new member replaces it.
// - All nodes know where a durable group may be before any of its replicas starts (data-nodes.ts).
import type { Context } from '@troupe/actors'
import { goneNodes, sites, environmentOf } from '@troupe/actors/hosting'
import { type DataNodes, isSameList, NO_DATA_NODES, REGROWN, unionOf } from '../storage/data-nodes.ts'
import { chooseFounders } from './founders.ts'
import { GroupRefused, hasExpired, isTransient, refusedForNodes } from '../group-errors.ts'
import { type GroupStatus, locationOf, type ReplicaKind, startReplica } from '../group-status.ts'
import { nodeReplicasOf, nodesOf } from '../node-replicas.ts'
import { unstartedFounders } from './reconfiguration.ts'
import { type GroupSpec, newMember, nodeOf, type ReplicaSpec } from '../replica-spec.ts'
import { askStore, type NodeData } from '../storage/store-queries.ts'

type Founder = Pick<Context, 'lookup' | 'random'>

const STORE_DEADLINE_MS = 30_000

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
  const { group, replicas, isDurable, options } = spec
  const { node: self, threads } = environmentOf(ctx)
  const { present, absent } =
    self === undefined
      ? { present: Array.from({ length: replicas }, () => ''), absent: [] }
      : await chooseNodes(ctx, spec, asked)
  const starting = present.map(node => newMember(node, ctx.random()))
  const vacancies = absent.map(node => newMember(node, ctx.random()))
  const founders = [...starting, ...vacancies]
  const places = starting.map((member, at) => locationOf(ctx, member, at % threads))
  await Promise.allSettled(places)
  const start = (member: string, at: number): Promise<void> => {
    const replicaSpec: ReplicaSpec = { group, member, founders, isDurable, isNew: true, options }
    return startReplica(ctx, kind, absent.length > 0 ? { ...replicaSpec, vacancies } : replicaSpec, places[at])
  }
  // the first leader starts last, so it finds the others running and need not wait for a round of heartbeats
  const others = await Promise.allSettled(starting.slice(1).map((member, at) => start(member, at + 1)))
  checkStarted(others, absent.length, replicas)
  const [first] = await Promise.allSettled([start(founders[0]!, 0)])
  checkStarted([first, ...others], absent.length, replicas)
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

async function chooseNodes(
  ctx: Founder,
  spec: GroupSpec,
  up: readonly string[],
): Promise<{ readonly present: readonly string[]; readonly absent: readonly string[] }> {
  const queried = spec.isDurable ? up : []
  const answers = new Map(await Promise.all(queried.map(async name => [name, await syncDataNodes(ctx, name)] as const)))
  const data = unionOf([...answers.values()].map(answer => answer?.list ?? NO_DATA_NODES))
  const zones = new Map(sites(ctx).map(({ name, zone }) => [name, zone]))
  const diskless = queried.filter(name => answers.get(name) === undefined)
  const roles = new Set([...answers.values()].map(answer => answer?.recovery))
  const chosen = chooseFounders(spec, {
    up,
    diskless,
    gone: goneNodes(ctx),
    data,
    lacksRecoveredNode: roles.has('joined') && !roles.has('source'),
    zoneOf: name => zones.get(name) ?? '',
  })
  if ('refusal' in chosen) throw refusedForNodes(`${spec.group}: ${chosen.refusal}`)
  const { present, absent } = chosen
  const nodes = [...present, ...absent, ...queried.filter(name => answers.get(name)?.hasReplicas === true)]
  const add = unionOf([data, { nodes, founders: [], majorities: absent.length > 0 ? [present] : [] }])
  const outdated = [...answers].filter(([, answer]) => answer !== undefined && !isSameList(answer.list, add))
  await Promise.all(outdated.map(([name]) => syncDataNodes(ctx, name, add)))
  return chosen
}
/**
 * Merges `add` into one node's list of the nodes that have replicas on disk, and returns the result. Undefined if that
 * node has no store.
 */
export async function syncDataNodes(
  ctx: Pick<Context, 'lookup'>,
  node: string,
  add?: DataNodes,
): Promise<NodeData | undefined> {
  const onNode = (await nodeReplicasOf(ctx, node)).with({ deadline: STORE_DEADLINE_MS })
  return await askStore(onNode, { for: 'data nodes', ...(add && { add }) })
}
/**
 * Adds `node` to every node's list of the nodes that have replicas on disk. Call this before `node` gets a replica of
 * an existing durable group.
 */
export async function noteDataNode(ctx: Founder, node: string): Promise<void> {
  const up = nodesOf(ctx)
  const answers = await Promise.allSettled(
    up.map(name => syncDataNodes(ctx, name, { ...NO_DATA_NODES, nodes: [node] })),
  )
  // after a recovery, tell the new node too that all groups have their replicas again, as it may outlive the nodes that
  // know this
  if (
    answers.some(
      result => result.status === 'fulfilled' && result.value?.recovery !== undefined && result.value.list.isRegrown,
    )
  )
    await syncDataNodes(ctx, node, REGROWN)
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
  // a silent node may have members of a later attempt. Only a spawn resumes a founding, so it must try again.
  if (silent.length > 0) {
    if (missing.length === 0) return
    throw new GroupRefused(`${spec.group}: ${silent.join(', ')} cannot be reached now: try again`, true)
  }
  if (!missing.every(member => nodesOf(ctx).includes(nodeOf(member)))) return
  await Promise.all(missing.map(member => startReplica(ctx, kind, { ...spec, member, isNew: true })))
}
