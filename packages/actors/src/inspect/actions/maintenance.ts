// The views and actions with which an operator changes machines: how safe the replicas are, and moving them.
//
// Invariant: the work goes to the node that has imported the most hosts, so the dashboard's own node needs none. That
// node refuses if it lacks one (system/cluster/maintenance.ts).
import { describeUnanswered, type Done, InspectError, type Inspector, type ReplicasMoved } from '../api.ts'
import type { Cluster, ThreadPlace } from '../questions/cluster.ts'
import { followMove } from './follow-move.ts'
import { plural } from '../format.ts'
import { DEFAULT_LIMIT } from '../inputs.ts'
import { safetyIn } from '../problems/replica-problems.ts'
import type { CanStopView, MoveView, ReplicasView, ReplicatedKeysView, Views } from '../views.ts'

/** How long a node may take to ask all others about their replicas. A client gives a view 15 s. */
const SURVEY_TIMEOUT_MS = 9_000
/** How long a change of machines may take. It may first wait for another one (system/cluster/maintenance.ts). */
const CHANGE_TIMEOUT_MS = 120_000

type Taken<V> = Promise<Omit<V, 'at'>>

export async function replicasView(cluster: Cluster): Taken<ReplicasView> {
  const [{ answers, unanswered }, sharded] = await Promise.all([
    cluster.askAll('replicaStatus', null),
    cluster.askAll('replicatedShardGroups', null),
  ])
  const reports = answers.flatMap(({ node, value }) => (value?.health ? [{ node, ...value.health }] : []))
  const stalled = [...new Set(answers.flatMap(({ value }) => value?.stalled ?? []))]
  return {
    safety: safetyIn(reports),
    ...(stalled.length > 0 && { stalled }),
    nodes: reports.map(({ node, behind, caughtUp }) => ({ node, behind, caughtUp })),
    moves: answers.flatMap(({ node, value }) => value?.moves.map(move => ({ ...move, runsOn: node })) ?? []),
    shardedGroups: [...new Set(sharded.answers.flatMap(({ value }) => value))].toSorted(),
    unanswered,
  }
}

export async function canStopView(cluster: Cluster, node: string): Taken<CanStopView> {
  try {
    const check = await cluster.askOne(await chooseNode(cluster), 'canStop', { node }, SURVEY_TIMEOUT_MS)
    return { ...check, unanswered: [] }
  } catch (error) {
    if (!(error instanceof InspectError && (error.code === 'unanswered' || error.code === 'not-found'))) throw error
    return { ok: false, reasons: [`the check has not finished: ${error.message}`], unanswered: [] }
  }
}

export async function replicatedKeysView(
  cluster: Cluster,
  query: Views['replicatedKeys']['query'],
): Taken<ReplicatedKeysView> {
  const page = { ...query, limit: query.limit ?? DEFAULT_LIMIT }
  return {
    ...(await cluster.askOne(await chooseNode(cluster), 'replicatedKeys', page, SURVEY_TIMEOUT_MS)),
    unanswered: [],
  }
}

/** Decommissions the node `from`, or rebalances if that is null. */
export async function moveReplicas(
  cluster: Cluster,
  inspector: Inspector,
  from: string | null,
  isDetached = false,
): Promise<ReplicasMoved> {
  const place = await chooseNode(cluster, from)
  const move = { ...(await cluster.askOne(place, 'startMove', { from })), runsOn: place.node }
  return isDetached ? { message: 'The replicas are moving.', move } : await followMove(inspector, move)
}
export async function moveView(cluster: Cluster, { runsOn, from }: Views['move']['query']): Taken<MoveView> {
  const move = await cluster.askOne({ node: runsOn, thread: 0 }, 'renewMove', { from: from ?? null })
  return { move: { ...move, runsOn }, unanswered: [] }
}

export async function acceptLoss(cluster: Cluster, node: string): Promise<Done> {
  if (await cluster.askOne(await chooseNode(cluster), 'acceptLoss', { node }, CHANGE_TIMEOUT_MS))
    return { message: `The cluster no longer waits for the disk of node ${node}. Never start a node from that disk.` }
  throw new InspectError('not-found', `nothing waits for a lost disk of '${node}', so nothing was changed`)
}

export async function deleteReplicated(cluster: Cluster, group: string): Promise<Done> {
  const { deleted } = await cluster.askOne(await chooseNode(cluster), 'deleteReplicated', { group }, CHANGE_TIMEOUT_MS)
  if (deleted === 0)
    throw new InspectError(
      'not-found',
      `no node has a replicated group '${group}': it was deleted before, or the name is wrong`,
    )
  const keys = deleted === 1 ? '' : `, with ${plural(deleted, 'key')}`
  return {
    message: `The group ${group} is deleted${keys}. Nodes that are absent delete their replicas when they return.`,
  }
}

/** Chooses the node for a maintenance action. In a tie it avoids the node `leaving`, and prefers the dashboard's. */
async function chooseNode(cluster: Cluster, leaving: string | null = null): Promise<ThreadPlace> {
  const { answers, unanswered } = await cluster.askAll('replicaStatus', null)
  const rank = (node: string, isCounting: boolean): number => (isCounting ? 2 : 0) + (node === leaving ? 0 : 1)
  const candidates = answers.flatMap(({ node, value }) =>
    value ? [{ node, score: 4 * value.hostCount + rank(node, value.health !== null) }] : [],
  )
  const [best] = candidates.toSorted((a, b) => b.score - a.score)
  if (best === undefined) throw new InspectError('unanswered', unanswered.map(describeUnanswered).join('; '))
  return { node: best.node, thread: 0 }
}
