// The actions on nodes: drain, down, recover and backup.
//
// Invariant: `down` overrides the membership protocol only where that cannot decide: without a majority. A node that
// answers expels itself, and a silent one is removed by the voters once its leases have run out.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Left } from '../../core/closing/unmoved-actors.ts'
import { dataPath } from '../../disk/data-path.ts'
import { describeBackupGaps } from '../../hosting/backup.ts'
import type { MembersWire } from '../../runtime/hub/inspection.ts'
import { Endpoint } from '../../runtime/inspection/endpoint.ts'
import { type ActionResult, type Done, InspectError } from '../api.ts'
import { type Cluster, errorOf, hasEnded } from '../questions/cluster.ts'
import { plural } from '../format.ts'
import { isInternal, labelOfId } from '../probe/labels.ts'

/** A drain has 30 s, and then reports what is left. */
const DRAIN_TIMEOUT_MS = 40_000
/** How long `down` waits for the voters to remove a node, and for a lost majority to come back. */
const DOWN_TIMEOUT_MS = 20_000
const DOWN_POLL_INTERVAL_MS = 100
const RECOVER_TIMEOUT_MS = 120_000
const BACKUP_TIMEOUT_MS = 3_600_000
const MAX_LISTED_ACTORS = 100
const MAX_LISTED_NODES = 20

export async function drain(cluster: Cluster, node: string): Promise<ActionResult<'drain'>> {
  await cluster.member(node)
  // Only a restart ends a drain, so one that cannot work must not begin.
  if ((await cluster.living()).every(one => one.node === node || one.state !== 'up'))
    throw new InspectError('failed', `no other node is up that could take the actors of node ${node}`)
  const { moved, left, channels } = await cluster.askOne({ node, thread: 0 }, 'drain', null, DRAIN_TIMEOUT_MS)
  const haveMoved = `${plural(moved, 'actor')} ${moved === 1 ? 'has' : 'have'} moved`
  const atRisk = channels
    ? ` It still has ${plural(channels.length, 'channel')} that other nodes use; only a leave moves those.`
    : ''
  if (left.length === 0)
    return {
      message: `Node ${node} is drained: ${haveMoved}. It takes none until it restarts.${atRisk}`,
      moved,
      left: [],
    }
  const isOwn = ({ actor }: Left): number => Number(isInternal(actor.slice(0, actor.lastIndexOf('#'))))
  const listed = left.toSorted((a, b) => isOwn(a) - isOwn(b)).slice(0, MAX_LISTED_ACTORS)
  const { answers } = await cluster.askAll('related', { callerIds: [], ids: listed.map(({ actor }) => actor) }, node)
  const labels = new Map(answers.flatMap(({ value }) => value.labels))
  return {
    message: `Node ${node} is not drained: ${haveMoved}, and ${left.length} could not. Those end with the node.${atRisk}`,
    moved,
    left: listed.map(({ actor, why }) => ({ actor: (labels.get(actor) ?? labelOfId(actor)).label, why })),
  }
}

export async function down(cluster: Cluster, node: string): Promise<Done> {
  if (node === cluster.node)
    throw new InspectError('failed', `node ${node} serves this dashboard: declare it down from another`)
  const { majority, members } = await cluster.members()
  // A voter that has ended still counts while there is no majority.
  const member = members.find(one => one.node === node) ?? (await cluster.member(node))
  if (hasEnded(member) && !member.votes) return { message: `Node ${node} has ended already.` }
  const { id, state } = member
  const answer = hasEnded(member) ? undefined : await cluster.tryNode(member, 'down', { id })
  const isConfirmed = answer === undefined || 'value' in answer
  if (!isConfirmed && state !== 'suspect') {
    if (!majority)
      throw new InspectError(
        'unanswered',
        `node ${node} did not answer, but is still heard: try again in a few seconds`,
      )
  }
  if (isConfirmed || !majority) {
    const others = (await cluster.living()).filter(one => one.id !== id)
    await Promise.all(others.map(one => cluster.tryNode(one, 'down', { id })))
  }
  const after = await membersWhen(cluster, view => view.members.every(one => one.id !== id || hasEnded(one)))
  if (after === undefined)
    throw new InspectError('unanswered', `node ${node} did not answer, and the other nodes still hear it`)
  return { message: majority ? `Node ${node} is down.` : `Node ${node} is down. ${await describeMajority(cluster)}` }
}
/** Waits until the majority is back, or it is clear why not. */
async function describeMajority(cluster: Cluster): Promise<string> {
  const silentIn = ({ members }: MembersWire): string[] =>
    members.filter(({ state }) => state === 'suspect').map(({ node }) => node)
  const hasVoter = ({ members }: MembersWire): boolean => members.some(one => one.votes && !hasEnded(one))
  const view = await membersWhen(cluster, one => one.majority || silentIn(one).length > 0 || !hasVoter(one))
  if (view?.majority === true) return 'The majority is back.'
  if (view === undefined || !hasVoter(view))
    return 'The majority is not back, as no voter is left that can restore it: restart the remaining nodes.'
  const silent = silentIn(view).slice(0, MAX_LISTED_NODES).join(', ')
  return `The majority is not back while other nodes are silent: ${silent}. Declare each one down once it has ended.`
}
/** Returns undefined if the members do not pass the test within DOWN_TIMEOUT_MS. */
async function membersWhen(cluster: Cluster, test: (view: MembersWire) => boolean): Promise<MembersWire | undefined> {
  const until = performance.now() + DOWN_TIMEOUT_MS
  for (cluster.refresh(); performance.now() < until; await sleep(DOWN_POLL_INTERVAL_MS)) {
    const view = await cluster.members()
    if (test(view)) return view
  }
  return undefined
}

export async function recover(cluster: Cluster, node: string): Promise<Done> {
  if (node !== cluster.node)
    throw new InspectError('failed', `recover works on the node that serves this dashboard, ${cluster.node}`)
  if (cluster.shared.node?.dataDir === undefined)
    throw new InspectError('failed', `node ${node} has no dataDir to recover from`)
  const others = (await cluster.living()).filter(one => one.node !== node)
  const running = others.filter(({ state }) => state !== 'suspect').map(one => one.node)
  if (running.length > 0)
    throw new InspectError(
      'failed',
      `stop all other nodes first: ${running.join(', ')} still ${running.length === 1 ? 'runs' : 'run'}`,
    )
  // A stall of a few seconds looks the same as a loss, and a recovery cannot be taken back.
  if (others.length > 0)
    throw new InspectError(
      'failed',
      `silent nodes may still run: make sure that they have ended, and declare ${others.map(one => one.node).join(', ')} down first`,
    )
  // The system closes meanwhile, with its hub and the inspector's endpoint. So this asks the main thread directly.
  const endpoint = new Endpoint(cluster.shared, `recovery ${randomUUID()}`, () => undefined)
  const answer = await endpoint.ask('0', { name: 'recover', args: null, timeoutMs: RECOVER_TIMEOUT_MS })
  endpoint.close()
  if (!('value' in answer)) throw errorOf(answer, 'the main thread')
  const next = 'Restart its process, and then start the other nodes with empty folders.'
  return { message: `Node ${node} has closed, and will start a new cluster from its disk alone. ${next}` }
}

export async function backup(cluster: Cluster, folder: string, partial = false): Promise<Done> {
  const saved = await cluster.askOne(
    { node: cluster.node, thread: 0 },
    'backup',
    { folder, partial },
    BACKUP_TIMEOUT_MS,
  )
  const notes = describeBackupGaps(saved).map(gap => `It ${gap}.`)
  return { message: [`The backup is in ${dataPath('backup:', folder)}, on node ${cluster.node}.`, ...notes].join(' ') }
}
