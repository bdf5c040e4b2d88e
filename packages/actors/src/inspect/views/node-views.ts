// The view `nodes`: the members as this node knows them, with what each one reports of its process, threads and links.
//
// Invariant: a blocked thread has a row too. Its figures come from shared memory, which its hub reads.
import { displayActor } from '../../core/actors/display-names.ts'
import type { MemberWire } from '../../runtime/hub/inspection.ts'
import type { ThreadAnswerWire } from '../../runtime/inspection/node-agent.ts'
import { type AnswerTo, type Cluster, hasEnded } from '../questions/cluster.ts'
import { withoutLogins } from '../value-text.ts'
import type { LinkRow, NodeRow, NodesView, ThreadRow } from '../views.ts'

export async function nodesView(cluster: Cluster): Promise<Omit<NodesView, 'at'>> {
  const { majority, members } = await cluster.members()
  const [{ answers, threads, unanswered }, hubs] = await Promise.all([
    cluster.askAll('load', null),
    Promise.all(members.map(member => askHub(cluster, member))),
  ])
  const nodes = members.map((member, index): NodeRow => {
    const { node } = member
    const { process, nats } = hubs[index]!
    const store = answers.find(one => one.node === node && one.value.store !== null)?.value.store ?? null
    return {
      ...member,
      self: node === cluster.node,
      process,
      threads: threads.filter(one => one.node === node).map(threadRow),
      links: [nats, store].filter(link => link !== null),
    }
  })
  return { majority, nodes, unanswered }
}

async function askHub(
  cluster: Cluster,
  member: MemberWire,
): Promise<{ process: NodeRow['process']; nats: LinkRow | null }> {
  if (hasEnded(member)) return { process: null, nats: null }
  const [process, carrier] = await Promise.all([
    cluster.tryNode(member, 'process', null),
    cluster.shared.node?.over === undefined ? undefined : cluster.tryNode(member, 'carrier', null),
  ])
  const status = carrier !== undefined && 'value' in carrier ? carrier.value : null
  const lastError = status?.lastError ? { ...status.lastError, message: withoutLogins(status.lastError.message) } : null
  return { process: 'value' in process ? process.value : null, nats: status && { kind: 'nats', ...status, lastError } }
}

function threadRow({ thread, heap, actors, blocked, answer }: ThreadAnswerWire): ThreadRow {
  if ('value' in answer) {
    const { store: _, ...load } = answer.value as AnswerTo<'load'>
    return { thread, ...load, blocked: null }
  }
  return { thread, busy: 1, heap, actors, turnsPerSecond: 0, blocked }
}

/** Describes what a blocked thread runs, as the end of a sentence. */
export function describeBlock({ actor, handler }: NonNullable<ThreadRow['blocked']>): string {
  return actor === null ? 'outside of handlers, or after an await' : `in ${handler} of ${displayActor(actor)}`
}
