// Founds a group: chooses its nodes (founders.ts), and starts its first replicas. Only its supervisor does that.
//
// Invariants: the member of an absent node never starts under its founding name; a new member takes its place. All nodes
// know where a durable group may be before any of its replicas starts (data-nodes.ts).
import type { Context } from '@troupe/actors'
import { goneNodes, sites, surroundings } from '@troupe/actors/hosting'
import { type DataNodes, isSameList, NO_DATA_NODES, REGROWN, unionOf } from './data-nodes.ts'
import { chooseFounders } from './founders.ts'
import { GroupRefused, isPassing } from './group-errors.ts'
import { type GroupStatus, placeOf, type ReplicaKind, startReplica } from './group-status.ts'
import { nodeReplicasOf, nodesOf } from './node-replicas.ts'
import { unbegun } from './reconfiguration.ts'
import { type GroupSpec, newMember, nodeOf, type ReplicaSpec } from './replica-spec.ts'
import { askStore, type NodeData, nodesWithQueries } from './store-queries.ts'

type Founder = Pick<Context, 'lookup' | 'random'>

const STORE_DEADLINE_MS = 30_000

/** One replica a node; where the process is none, one a thread. `asked`: the nodes that have nothing of the group. */
export async function found(
  ctx: Founder,
  kind: ReplicaKind,
  spec: GroupSpec,
  asked: GroupStatus['asked'],
): Promise<void> {
  const { group, replicas, isDurable, options } = spec
  const { node: self, threads } = surroundings(ctx)
  const { present, absent } =
    self === undefined
      ? { present: Array.from({ length: replicas }, () => ''), absent: [] }
      : await chooseNodes(ctx, spec, asked as string[])
  const starting = present.map(node => newMember(node, ctx.random()))
  const vacancies = absent.map(node => newMember(node, ctx.random()))
  const founders = [...starting, ...vacancies]
  const places = starting.map((member, at) => placeOf(ctx, member, at % threads))
  await Promise.allSettled(places)
  const start = (member: string, at: number): Promise<void> => {
    const own: ReplicaSpec = { group, member, founders, isDurable, isNew: true, options }
    return startReplica(ctx, kind, absent.length > 0 ? { ...own, vacancies } : own, places[at])
  }
  // who leads first finds the others there, and need not wait for a round of heartbeats
  const others = await Promise.allSettled(starting.slice(1).map((member, at) => start(member, at + 1)))
  checkBegun(others, absent.length, replicas)
  const [first] = await Promise.allSettled([start(founders[0]!, 0)])
  checkBegun([first, ...others], absent.length, replicas)
}
/** A node that is lost meanwhile is replaced later, if enough others have begun. Throws why they have not. */
function checkBegun(begun: readonly PromiseSettledResult<void>[], vacancies: number, of: number): void {
  const failed = begun.flatMap(one => (one.status === 'rejected' ? [one.reason as Error] : []))
  const grave = failed.find(error => !isPassing(error))
  if (grave !== undefined) throw grave
  if (failed.length > 0 && (failed.length + vacancies) * 2 >= of) throw failed[0]!
}

async function chooseNodes(
  ctx: Founder,
  spec: GroupSpec,
  up: readonly string[],
): Promise<{ readonly present: readonly string[]; readonly absent: readonly string[] }> {
  const queried = spec.isDurable ? nodesWithQueries(ctx).filter(name => up.includes(name)) : []
  const answers = new Map(await Promise.all(queried.map(async name => [name, await dataOf(ctx, name)] as const)))
  const data = unionOf([...answers.values()].map(one => one?.list ?? NO_DATA_NODES))
  const zones = new Map(sites(ctx).map(({ name, zone }) => [name, zone]))
  const diskless = queried.filter(name => answers.get(name) === undefined)
  const roles = new Set([...answers.values()].map(one => one?.recovery))
  const chosen = chooseFounders(spec, {
    up,
    diskless,
    gone: goneNodes(ctx),
    data,
    lacksRecoveredNode: roles.has('joined') && !roles.has('source'),
    zoneOf: name => zones.get(name) ?? '',
  })
  if ('refusal' in chosen) throw new GroupRefused(`${spec.group}: ${chosen.refusal}`)
  const { present, absent } = chosen
  const nodes = [...present, ...absent, ...queried.filter(name => answers.get(name)?.hasReplicas === true)]
  const add = unionOf([data, { nodes, founders: [], majorities: absent.length > 0 ? [present] : [] }])
  const outdated = [...answers].filter(([, one]) => one !== undefined && !isSameList(one.list, add))
  await Promise.all(outdated.map(([name]) => dataOf(ctx, name, add)))
  return chosen
}
/** What a node knows of where replicas are, after it has stored `add`. Undefined if it has no store. */
export async function dataOf(
  ctx: Pick<Context, 'lookup'>,
  node: string,
  add?: DataNodes,
): Promise<NodeData | undefined> {
  const onNode = (await nodeReplicasOf(ctx, node)).with({ deadline: STORE_DEADLINE_MS })
  return await askStore(onNode, { for: 'data nodes', ...(add && { add }) })
}
/** Before a node gets a replica of a durable group that exists. */
export async function noteDataNode(ctx: Founder, node: string): Promise<void> {
  const up = nodesWithQueries(ctx).filter(name => nodesOf(ctx).includes(name))
  const answers = await Promise.allSettled(up.map(name => dataOf(ctx, name, { ...NO_DATA_NODES, nodes: [node] })))
  // this node may outlive all that know it
  if (answers.some(one => one.status === 'fulfilled' && one.value?.recovery !== undefined && one.value.list.isRegrown))
    await dataOf(ctx, node, REGROWN)
}

/** Begins those that whoever founded the group had no time to begin. */
export async function resumeFounding(ctx: Founder, kind: ReplicaKind, seen: GroupStatus): Promise<void> {
  const { members, silent, report } = seen
  const [spec] = members
  // what is left of a founding that another one has overtaken must never become a group
  if (spec === undefined || silent.length > 0 || members.some(one => one.founders[0] !== spec.founders[0])) return
  const names = members.map(({ member }) => member)
  const decided = report.replicas.map(one => one.decided)
  const missing = unbegun(spec.founders, names, decided).filter(member => spec.vacancies?.includes(member) !== true)
  if (!missing.every(member => nodesOf(ctx).includes(nodeOf(member) || undefined))) return
  await Promise.all(missing.map(member => startReplica(ctx, kind, { ...spec, member, isNew: true })))
}
