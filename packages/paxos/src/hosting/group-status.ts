// The status of a group: which of its members there are, on which nodes, and what their replicas say. And how one
// replica starts and ends.
//
// Invariants: a node that does not answer in time is silent, and nothing is concluded from that. A member is lost only
// if its node is there, has nothing of it on disk, and nobody has its name: one that moves, or whose node has just
// begun to keep replicas again, has it all the time.
import {
  ActorStopped,
  after,
  type AnyRef,
  type Context,
  NameTaken,
  node,
  type Place,
  type Ref,
  select,
  settled,
  SpawnFailed,
  thread,
} from '@troupe/actors'
import { behaviorNamed, spawnRoot } from '@troupe/actors/hosting'
import { GroupRefused } from './group-errors.ts'
import { findNodeReplicas, type NodeReplicas, nodeReplicasOf, nodesOf, type RunningReplica } from './node-replicas.ts'
import type { ReplicaBehavior, ReplicaReport } from './replica-actor.ts'
import { nodeOf, type ReplicaSpec } from './replica-spec.ts'
import { namesFrom } from './stored-values.ts'

type By = Pick<Context, 'lookup'>
/** The behavior of a group's replicas. */
export type ReplicaKind = ReplicaBehavior

/** What `replicas(ref).inspect()` gives. */
export interface GroupReport {
  /** The replica that leads; `undefined` while there is none. */
  readonly leader: string | undefined
  /** The last slot of the log that is decided. */
  readonly decided: number
  /** The replicas that vote. */
  readonly voters: readonly string[]
  /** A report of each replica that has answered, with its ref. */
  readonly replicas: readonly (ReplicaReport & { readonly ref: AnyRef })[]
}
interface Leader {
  readonly ref: Ref<ReplicaBehavior>
  readonly spec: ReplicaSpec
  readonly voters: readonly string[]
  /** The group was recovered from one disk, and has fewer voters than before. */
  readonly isGrowing: boolean
}
export interface GroupStatus {
  /** Of all that there are, running or not. */
  readonly members: readonly ReplicaSpec[]
  readonly running: readonly string[]
  readonly lost: readonly string[]
  /** The nodes that were asked: others may have come up since. */
  readonly asked: readonly (string | undefined)[]
  /** Nodes that are up, as far as is known, and do not answer. */
  readonly silent: readonly string[]
  /** One that leads those who vote now. */
  readonly leader: Leader | undefined
  readonly report: GroupReport
}
/** ms that a node may take to answer. */
const PATIENCE = 750
/** The same for the only node. Nobody else could answer, and asking again would add to the work that makes it late. */
const ONLY_NODE_DEADLINE_MS = 10_000
/** How long a node may take to open its store, before it counts as silent. */
const NODE_START_DEADLINE_MS = 5_000
const deadlineFor = (by: By): number => (nodesOf(by).length === 1 ? ONLY_NODE_DEADLINE_MS : PATIENCE)

/** `waits`: for nodes that have yet to begin to keep replicas; without it they are silent for now. */
export async function groupStatus(
  by: By,
  kind: ReplicaKind,
  group: string,
  waits = false,
  deadline = deadlineFor(by),
): Promise<GroupStatus> {
  const nodes = nodesOf(by)
  const found = await Promise.all(nodes.map(name => specsOf(by, name, group, waits, deadline)))
  const silent = nodes.filter((_, at) => found[at] === undefined).map(name => name ?? '')
  const specs = new Map(found.flatMap(one => one ?? []).map(spec => [spec.member, spec]))
  const refs = new Map<string, Ref<ReplicaBehavior>>()
  const seek = async (member: string): Promise<void> => {
    const ref = await by.lookup(kind, member)
    if (ref !== undefined) refs.set(member, ref)
  }
  await Promise.all([...specs.keys()].map(seek))
  const said = await Promise.all([...refs].map(async ([member, ref]) => ({ member, status: await statusOf(ref) })))
  // one that could not begin: whoever starts it again hears why
  for (const { member, status } of said) if (status === 'ended') refs.delete(member)
  const replicas = said.flatMap(({ status }) => (status === undefined || status === 'ended' ? [] : status))
  const leading = replicas
    .filter(({ role }) => role === 'leader')
    .toSorted((a, b) => b.epoch - a.epoch || b.decided - a.decided)[0]
  const newest = leading ?? replicas.toSorted((a, b) => b.epoch - a.epoch || b.decided - a.decided)[0]
  const voters = newest?.voters ?? []
  await Promise.all(voters.filter(voter => !refs.has(voter)).map(seek))
  const isThere = (name: string): boolean => nodes.some(one => (one ?? '') === name) && !silent.includes(name)
  const lost = voters.filter(voter => !refs.has(voter) && !specs.has(voter) && isThere(nodeOf(voter)))
  const spec = leading && specs.get(leading.member)
  return {
    members: [...specs.values()],
    running: [...refs.keys()],
    lost,
    asked: nodes,
    silent,
    leader: leading &&
      spec && { ref: refs.get(leading.member)!, spec, voters, isGrowing: leading.growsTo !== undefined },
    report: { leader: leading?.member, decided: newest?.decided ?? 0, voters, replicas },
  }
}
/** All that run, on any node that is up; or a majority, as soon as that is found, as other nodes may stand still. */
export async function replicasOf(
  by: By,
  group: string,
  wanted: 'all' | 'a majority' = 'all',
): Promise<readonly RunningReplica[]> {
  const nodes = nodesOf(by)
  const found = nodes.map((): readonly RunningReplica[] => [])
  const enough = Promise.withResolvers<void>()
  const all = nodes.map(async (name, at) => {
    const onNode = await findNodeReplicas(by, name)
    found[at] = (await onNode?.with({ deadline: deadlineFor(by) }).ask.running(group)) ?? []
    const some = found.flat()
    if (wanted !== 'all' && some.length * 2 > (some[0]?.seat.founders.length ?? 0)) enough.resolve()
  })
  await Promise.race([enough.promise, Promise.allSettled(all)])
  return found.flat()
}
/**
 * The same. Where none runs, those start that are on a disk: after a power cut of all, nobody else may know of them.
 */
export async function revivedReplicas(
  by: By,
  group: string,
  wanted?: 'all' | 'a majority',
): Promise<readonly RunningReplica[]> {
  const running = await replicasOf(by, group, wanted)
  if (running.length > 0) return running
  const all = nodesOf(by).map(async name => {
    const onNode = await findNodeReplicas(by, name)
    const stored = (await onNode?.with({ deadline: deadlineFor(by) }).ask.seats(group)) ?? []
    await Promise.allSettled(stored.map(spec => startStored(by, spec)))
    return stored.length
  })
  const found = await Promise.allSettled(all)
  return found.some(one => one.status === 'fulfilled' && one.value > 0) ? await replicasOf(by, group, wanted) : []
}
/** Undefined where its node does not answer. */
async function specsOf(
  by: By,
  name: string | undefined,
  group: string,
  waits: boolean,
  deadline: number,
): Promise<readonly ReplicaSpec[] | undefined> {
  try {
    const begun = await findNodeReplicas(by, name)
    if (begun === undefined && !waits) return undefined
    const onNode = (begun ?? (await startedInTime(by, name)))?.with({ deadline })
    if (onNode === undefined) return undefined
    const [running, specs] = await Promise.all([onNode.ask.running(group), onNode.ask.seats(group)])
    return [...running.map(({ seat: spec }) => spec), ...specs]
  } catch (error) {
    // as where its folder is in use: that does not pass by itself
    if (error instanceof SpawnFailed) throw new GroupRefused(`${group}: ${error.message}`)
    return undefined
  }
}
/** A node whose only thread is blocked would never answer the spawn. */
async function startedInTime(by: By, name: string | undefined): Promise<Ref<NodeReplicas> | undefined> {
  const first = await select({ started: settled(nodeReplicasOf(by, name)), late: after(NODE_START_DEADLINE_MS) })
  if (first.case === 'late') return undefined
  if (first.status === 'rejected') throw first.reason
  return first.value
}
/** Undefined where it does not answer in time. */
export async function statusOf(
  ref: Ref<ReplicaBehavior>,
): Promise<GroupReport['replicas'][number] | 'ended' | undefined> {
  try {
    return { ...(await ref.with({ deadline: PATIENCE }).ask.status()), ref }
  } catch (error) {
    return error instanceof ActorStopped ? 'ended' : undefined
  }
}

/** Where it had best stand: beside the store that it writes to. `on`: which thread, where the process is no node. */
export async function placeOf(by: By, member: string, on = 0): Promise<Place> {
  const name = nodeOf(member)
  return name === '' ? thread(on) : node(name, await (await nodeReplicasOf(by, name)).ask.thread())
}
/** Starts one there; nothing where it runs already. Rejects where it cannot begin, whoever has started it. */
export async function startReplica(
  by: By,
  kind: ReplicaKind,
  spec: ReplicaSpec,
  place = placeOf(by, spec.member),
): Promise<void> {
  const { member } = spec
  const on = await place
  const start = (): Promise<unknown> => spawnRoot(by, kind, spec, { name: member, pinned: true, on })
  const isThere = async (): Promise<boolean> => {
    const other = await by.lookup(kind, member)
    return other !== undefined && (await statusOf(other)) !== 'ended'
  }
  try {
    await start().catch(async (error: unknown) => {
      if (!(error instanceof NameTaken)) throw error
      if (!(await isThere())) await start()
    })
  } catch (error) {
    if (!(error instanceof NameTaken)) throw error
  }
}
/**
 * Starts one by what its node remembers of it. One without a behavior is left to whoever opens its group. Rejects with
 * BehaviorUnavailable, too.
 */
export async function startStored(by: By, spec: ReplicaSpec): Promise<void> {
  if (spec.of === undefined) return
  await startReplica(by, (await behaviorNamed(by, namesFrom(by, spec.of))) as ReplicaKind, spec)
}
/** It ends, and its node forgets what it has of it. */
export async function endReplica(by: By, kind: ReplicaKind, member: string): Promise<void> {
  await (await by.lookup(kind, member))?.stop()
  await (await findNodeReplicas(by, nodeOf(member) || undefined))?.ask.forget(member)
}
