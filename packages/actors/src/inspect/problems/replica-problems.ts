// The problems of replicated groups. A pure function of what the nodes report in `health()`.
//
// Invariants:
// - The view `groups` decides nothing about a majority. It sees only running replicas, and so misjudges a key that wakes.
// - Each advice, followed to the letter, ends its problem (test/maintenance).
import type { ReplicaHealth } from '../../hosting/nodes/data-hosts.ts'
import { count, plural } from '../format.ts'
import { error, shown, warning } from './problem.ts'
import type { GroupRow, Problem, ReplicaSafety, Subject } from '../views.ts'

const MAX_REPLICA_LAG = 1_000
const ALL_GROUPS: Subject = { kind: 'group', group: '' }

export interface ReplicaSymptoms {
  readonly safety: ReplicaSafety | null
  /** The `groupsWithoutMajority` of all nodes. */
  readonly stalled: readonly string[]
  readonly groups: readonly GroupRow[]
  readonly upNodes: readonly string[]
  /** The nodes of which another problem says that they are silent. */
  readonly silentNodes: readonly string[]
}

/** Chooses one of the nodes' counts of replicated groups. A node that has just started has not counted yet. */
export function safetyIn(reports: readonly ReplicaHealth[]): ReplicaSafety | null {
  const [best] = reports.toSorted((a, b) => Number(b.caughtUp) - Number(a.caughtUp) || b.groups - a.groups)
  if (best === undefined) return null
  const { groups, underReplicated, withoutMajority, examples, missingNodes, uncountedOn, unimported } = best
  return {
    groups,
    underReplicated,
    withoutMajority,
    examples,
    missingNodes,
    uncountedOn,
    ...(unimported && { unimported }),
  }
}

export function replicaProblems(symptoms: ReplicaSymptoms): Problem[] {
  const ofGroups = symptoms.groups.flatMap(group => ofGroup(group, symptoms) ?? [])
  return symptoms.safety === null ? ofGroups : [...ofCount(symptoms.safety, ofGroups, symptoms), ...ofGroups]
}

function toRegainMajority(nodes: string): string {
  return `Start ${nodes} again with the old disks. If those are lost for good, recover from one that is left, or delete the group with \`troupe delete-replicated\`.`
}

function ofGroup({ group, durable, replicas }: GroupRow, { stalled, safety }: ReplicaSymptoms): Problem | undefined {
  const [name, subject] = [`The group ${shown(group)}`, { kind: 'group', group } as const]
  const voters = replicas.filter(({ votes }) => votes)
  const silent = voters.filter(one => one.role === 'silent').map(({ node }) => node)
  const where = silent.join(', ')
  if (stalled.includes(group) && 2 * silent.length >= voters.length) {
    const left = [...new Set(replicas.filter(({ role }) => role !== 'silent').map(({ node }) => node))].join(', ')
    const advice = durable
      ? toRegainMajority(where)
      : `It has no disk, so if those replicas have ended, its state is lost. For a new group, end ${left} with close(), not leave(), and start again.`
    return error('sick-group', `${name} has no majority: its replicas on ${where} do not answer`, subject, advice)
  }
  if (stalled.includes(group)) {
    const advice = `Check that ${voters.map(({ node }) => node).join(', ')} reach each other, and look in the log for failing disks.`
    return error('sick-group', `${name} has no leader`, subject, advice)
  }
  // Only nodes with a disk count the groups. A group without a disk never sleeps.
  if (safety === null && !durable && silent.length > 0) {
    const advice = `If ${where} will come back, wait. Otherwise decommission it, or replace that replica.`
    return warning('sick-group', `${name} has no answer from its replica on ${where}`, subject, advice)
  }
  const lagging = replicas.find(({ role, lag }) => role !== 'silent' && (lag ?? 0) > MAX_REPLICA_LAG)
  if (lagging === undefined) return undefined
  const advice = `Check the load and the disk of ${lagging.node}. If its replica does not catch up, replace it.`
  return warning('sick-group', `${name} is ${lagging.lag} entries behind on ${lagging.node}`, subject, advice)
}

/** Yields the problems in the count of all groups, sleeping ones too, except a lost majority that `known` already names. */
function* ofCount(safety: ReplicaSafety, known: readonly Problem[], symptoms: ReplicaSymptoms): Iterable<Problem> {
  const { groups, underReplicated, withoutMajority, examples, uncountedOn, unimported = [] } = safety
  // A node that is up was only slow to answer the last count, and must not be decommissioned for that.
  const missingNodes = safety.missingNodes.filter(name => !symptoms.upNodes.includes(name))
  const named = known.flatMap(({ severity, subject }) =>
    severity === 'error' && 'group' in subject ? subject.group : [],
  )
  const some = (total: number, names: string[]): string =>
    `${count(total)} of ${plural(groups, 'replicated group')}${names.length === 0 ? '' : `, such as ${shown(names[0]!)}`}`
  const [unavailable, degraded] = [examples.slice(0, withoutMajority), examples.slice(withoutMajority)]
  const toReplace = (nodes: string): string =>
    `Start ${nodes} again. If a node is gone for good, add one in its place, and run \`troupe decommission NODE\`.`
  const missing = shown(missingNodes.join(', '))

  if (withoutMajority > unavailable.filter(name => named.includes(name)).length) {
    const advice = toRegainMajority(missing || 'the nodes that have lost their data')
    yield error(
      'unavailable-groups',
      `There is no majority in ${some(withoutMajority, unavailable)}`,
      ALL_GROUPS,
      advice,
    )
  }
  if (underReplicated > withoutMajority) {
    const text = `A replica is missing or behind in ${some(underReplicated - withoutMajority, degraded)}`
    const remedy =
      missing !== ''
        ? toReplace(missing)
        : `${unimported.some(({ nodes }) => nodes.length > 0) ? 'Import the missing behavior, and wait' : 'Wait'} for the repair. After a recovery, it needs as many nodes as before.`
    yield warning(
      'under-replicated',
      text,
      ALL_GROUPS,
      `${remedy} Until then, stop no node without \`troupe can-stop\`.`,
    )
  }
  if (uncountedOn.length > 0) {
    const text = `The missing disks of ${shown(uncountedOn.join(', '))} may have all replicas of a group, so new groups and keys may be refused`
    const advice = 'Start those nodes with their old disks. If a disk is lost for good, run `troupe accept-loss NODE`.'
    yield error('uncounted-groups', text, ALL_GROUPS, advice)
  }
  for (const node of missingNodes.filter(one => !symptoms.silentNodes.includes(one) && !uncountedOn.includes(one))) {
    const subject = { kind: 'node', node, thread: null } as const
    yield warning('missing-replicas', `Node ${node} may hold replicas, and is missing`, subject, toReplace(node))
  }
  for (const { group, behavior, nodes } of unimported) {
    const what = `'${shown(behavior)}', the behavior of the replicated group ${shown(group)}`
    const text =
      nodes.length === 0 ? `No node imports ${what}` : `The program of ${nodes.join(', ')} does not import ${what}`
    const advice = `Import it, so that its replicas can be repaired and moved. If you no longer need its data, run \`troupe delete-replicated ${inShell(shown(group))}\`.`
    yield warning('unimported-group', text, { kind: 'group', group }, advice)
  }
}

const inShell = (word: string): string => (/^\w[\w./-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)
