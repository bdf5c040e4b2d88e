// One round of a node's watch over the cluster's replicas: it takes a census, reports it to `system.health()`, and wakes
// the groups whose replica on this node needs a repair. Their supervisors do the rest.
//
// Invariants:
// - Each node repairs its own replicas.
// - A repair wakes only a few groups at a time, and one that hangs delays the others by a limited time.
// - A lost or restored disk stays in doubt until no group can be missing from it (placement/hidden-groups.ts).
import type { Context } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { backoffMs, clock, type ReplicaHealth, reportReplicas, retryLog } from '@troupe/actors/internal'
import { localNode } from '../node-replicas.ts'
import { hidingNodes } from '../placement/hidden-groups.ts'
import { type By, Census } from './census.ts'
import {
  byOwner,
  commonName,
  countOf,
  describeGroups,
  type GroupSafety,
  incapableNodes,
  isAbsent,
  isRetired,
  isUnderReplicated,
  lacksMajority,
  needsRepair,
  refusesCalls,
} from './group-safety.ts'
import { homesOf } from './move-plan.ts'
import { findSleepingKeys, wakeGroup } from './wake-group.ts'

/** What the rounds of one node share. Plain data, as a hot upgrade moves it. */
export interface MonitorState {
  isCaughtUp: boolean
  /** Set if the nodes have changed since the current round began, which then ends early. */
  isOutdated: boolean
  /** The repair whose start has been logged. */
  repair: { readonly startedAt: number } | undefined
  /** Set once the log has warned that a group which nobody imports lacks a replica. */
  hasWarnedOfRetired?: true
  /** How many groups the last round has left to repair, and how many rounds in a row have found that number. */
  pending: number
  stalledRounds: number
}
type Monitor = Pick<Context, 'lookup' | 'log' | 'signal'>

export const NO_CENSUS: ReplicaHealth = {
  ...{ groups: 0, underReplicated: 0, withoutMajority: 0, examples: [] },
  ...{ missingNodes: [], uncountedOn: [], behind: 0, caughtUp: false },
}
/** The time between two rounds when nothing is being repaired. It grows with the cost of a census. */
const INTERVAL_MS = { min: 5_000, perNode: 1_000, perGroup: 20 }
/** During a repair, rounds are this many times more frequent. */
const REPAIR_SPEEDUP = 10
/** Once a node has caught up, it waits this long before it acts on a finding that load or a move could explain. */
const CONFIRMATION_MS = 3_000
const MAX_CONCURRENT_REPAIRS = 32
/** After this time, a group that is not repaired yet makes room for the next. */
const REPAIR_TIMEOUT_MS = 10_000
const REPORT_INTERVAL_MS = 1_000
const MAX_EXAMPLES = 10
const REPAIR_TASK = 'repair the replicas of this node'

/** Runs one round, and returns the ms until the next. */
export async function monitorReplicas(ctx: Monitor, state: MonitorState): Promise<number> {
  const census = await takeConfirmedCensus(ctx, state)
  const asOfDamage = census.disks.answers.get(localNode(ctx))?.damageCount ?? 0
  await recordFindings(census, localNode(ctx), asOfDamage)
  await unlistIfUnused(census, localNode(ctx))
  report(ctx, state, census)
  if (await repairGroups(ctx, state, census)) {
    await recordFindings(census, localNode(ctx), asOfDamage)
    report(ctx, state, census)
    await refreshHealth(ctx, census)
  }
  const { groups, silent } = census
  const pending = silent.size + groups.filter(({ voters }) => voters.some(needsRepair)).length
  state.stalledRounds = pending === state.pending ? state.stalledRounds + 1 : 0
  state.pending = pending
  const interval = Math.max(
    INTERVAL_MS.min,
    census.sites.length * INTERVAL_MS.perNode,
    groups.length * INTERVAL_MS.perGroup,
  )
  return pending === 0 ? interval : backoffMs(interval / REPAIR_SPEEDUP, state.stalledRounds, interval)
}
/** Makes all nodes count again, after a change that they cannot notice. */
export async function refreshHealth(by: By, { answered }: Census): Promise<void> {
  await Promise.allSettled(answered.map(async node => (await findSleepingKeys(by, node))?.tell.repair()))
}

/**
 * A confirmation or a stalled node makes a census last seconds. Nodes that restart in turn meanwhile would all count as
 * absent at once, so such a census is taken again. Once is the limit, or a node that keeps crashing would stop all reports.
 */
async function takeConfirmedCensus(ctx: Monitor, state: MonitorState): Promise<Census> {
  const census = await Census.take(ctx, ctx.signal)
  const unsettled = census.groups.filter(isUnsettled).map(({ name }) => name)
  if (state.isCaughtUp) await census.recount(unsettled, CONFIRMATION_MS)
  return missesReturnedNode(ctx, census) ? await Census.take(ctx, ctx.signal) : census
}
/** True if a node that the census counts as absent has come up since the census began. */
function missesReturnedNode(ctx: Monitor, census: Census): boolean {
  const absent = new Set([...census.silent, ...missingDisks(census)])
  const asked = new Set(census.sites.map(({ id }) => id))
  return sites(ctx).some(({ id, name, state }) => state === 'up' && absent.has(name) && !asked.has(id))
}
const missingDisks = ({ disks }: Census): string[] => disks.list.nodes.filter(name => !disks.answers.has(name))
const isUnsettled = ({ voters, spares }: GroupSafety): boolean =>
  spares.length > 0 || voters.some(({ state }) => state === 'behind')
const isBehindOn = ({ voters }: GroupSafety, node: string): boolean =>
  voters.some(voter => voter.node === node && needsRepair(voter))

/** Stores the size of each node's smallest group, and how complete this node's disk is. */
async function recordFindings({ groups, disks, silent }: Census, node: string, asOfDamage: number): Promise<void> {
  const durable = groups.filter(({ latest }) => latest.isDurable)
  for (const [size, some] of Map.groupBy(durable, ({ latest, voters }) => latest.growsTo ?? voters.length)) {
    const homes = new Set(some.flatMap(homesOf))
    await disks.enlist(
      disks.list.nodes.filter(name => homes.has(name)),
      size,
    )
  }
  const { lostUpTo, isRestored } = disks.answers.get(node) ?? {}
  const lacksGroup = durable.some(({ voters }) => voters.some(voter => voter.node === node && voter.state === 'lost'))
  const isChecked = (lostUpTo !== undefined || isRestored === true) && !lacksGroup
  await disks.update(node, {
    flags: { isCurrent: silent.size === 0 && !durable.some(group => isBehindOn(group, node)) },
    ...(isChecked && { isCompleteAbove: hidingNodes(disks).get(node) ?? 0, asOfDamage }),
  })
}
/**
 * Takes a node that has deleted its last replica off the list of nodes with data, so that creating a group no longer
 * waits for it. An empty disk alone does not suffice: a lost, restored or damaged one lacks groups in which the node is
 * still a voter. Without the node on the list, the absence of their other nodes would not show that they may exist.
 */
async function unlistIfUnused({ all, disks, silent }: Census, node: string): Promise<void> {
  const { isEmptied, hasReplicas, lostUpTo, isRestored } = disks.answers.get(node) ?? {}
  if (!isEmptied || hasReplicas || lostUpTo !== undefined || isRestored || silent.size > 0) return
  if (all.some(group => group.latest.isDurable && homesOf(group).includes(node))) return
  // the node's own list changes first, as it keeps the node if a replica has arrived meanwhile
  await disks.update(node, { remove: node, flags: { isEmptied: false } })
  await disks.publish(disks.answers.get(node)?.list ?? disks.list)
}

function report(ctx: Monitor, state: MonitorState, census: Census): void {
  const { groups, retired, disks, silent } = census
  const node = localNode(ctx)
  const degraded = groups.filter(isUnderReplicated).toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const stopped = degraded.filter(refusesCalls)
  const behind = degraded.filter(group => isBehindOn(group, node))
  const hiding = hidingNodes(disks)
  // a silent node may be the only one to know that this one has had replicas
  const isComplete = behind.length === 0 && silent.size === 0 && !hiding.has(node)
  // a node may learn that it has lost a disk only when the nodes that remember it come up
  state.isCaughtUp = isComplete || (state.isCaughtUp && disks.answers.get(node)?.lostUpTo === undefined)
  // a node whose loss was accepted is no longer listed, but stays a voter until it is decommissioned
  const absent = degraded.flatMap(({ voters }) => voters.filter(isAbsent).map(voter => voter.node))
  const missing = new Set([...missingDisks(census), ...absent])
  const unrepairable = degraded.filter(group => group.latest.behavior !== undefined && incapableNodes(group).length > 0)
  const unimported = byOwner([...retired, ...unrepairable]).map(some => ({
    group: commonName(some),
    behavior: some[0]!.latest.behavior!,
    nodes: isRetired(some[0]!) ? [] : [...new Set(some.flatMap(incapableNodes))].toSorted(),
  }))
  reportReplicas(ctx, {
    groups: groups.length + retired.length,
    underReplicated: degraded.length,
    withoutMajority: stopped.length,
    examples: [...new Set([...stopped, ...degraded])].slice(0, MAX_EXAMPLES).map(({ name }) => name),
    missingNodes: [...missing].toSorted(),
    uncountedOn: [...hiding.keys()].toSorted(),
    ...(unimported.length > 0 && { unimported: unimported.slice(0, MAX_EXAMPLES) }),
    behind: behind.length,
    caughtUp: state.isCaughtUp,
  })
  if (!silent.has(node)) logRepair(ctx, state, behind)
  warnOfRetired(ctx, state, retired)
}
function warnOfRetired(ctx: Monitor, state: MonitorState, retired: readonly GroupSafety[]): void {
  const [some] = byOwner(retired.filter(({ voters }) => voters.some(needsRepair)))
  if (some === undefined || state.hasWarnedOfRetired) return
  state.hasWarnedOfRetired = true
  ctx.log.warn(
    `a lost replica of ${describeGroups(some)} is not repaired, and canStop does not protect the rest, as no node imports the behavior '${some[0]!.latest.behavior}'. Import it, or run troupe delete-replicated on '${commonName(some)}'`,
  )
}
function logRepair(ctx: Monitor, state: MonitorState, behind: readonly GroupSafety[]): void {
  if (state.repair === undefined && behind.some(group => group.voters.length > 1 && !lacksMajority(group))) {
    state.repair = { startedAt: clock(ctx) }
    ctx.log.info(`repair started: ${countOf(behind.length, 'replica')} of this node must catch up`)
  } else if (state.repair !== undefined && behind.length === 0) {
    const seconds = ((clock(ctx) - state.repair.startedAt) / 1_000).toFixed(1)
    state.repair = undefined
    ctx.log.info(`repair finished after ${seconds} s: all replicas of this node are current`)
  }
}

/** Wakes the groups that this node has to repair, and waits for each. Returns true if any was repaired. */
async function repairGroups(ctx: Monitor, state: MonitorState, census: Census): Promise<boolean> {
  const node = localNode(ctx)
  const isDue = (group: GroupSafety): boolean =>
    group.latest.isDurable &&
    group.capable.includes(node) &&
    !lacksMajority(group) &&
    (group.spares.includes(node) || isBehindOn(group, node))
  const waiting = census.groups.filter(isDue).map(({ name }) => name)
  const deadlines = new Map<string, number>()
  let [hasRepaired, reportedAt] = [false, clock(ctx)]
  while (waiting.length + deadlines.size > 0 && !state.isOutdated) {
    for (const name of waiting.splice(0, MAX_CONCURRENT_REPAIRS - deadlines.size)) {
      deadlines.set(name, clock(ctx) + REPAIR_TIMEOUT_MS)
      void startRepair(ctx, name)
    }
    const silent = census.silent.size
    await census.recount([...deadlines.keys()])
    if (census.silent.size > silent) break
    for (const [name, deadline] of deadlines) {
      const isRepaired = !census.named(name).some(isDue)
      if (isRepaired || clock(ctx) > deadline) deadlines.delete(name)
      hasRepaired ||= isRepaired
    }
    if (clock(ctx) < reportedAt + REPORT_INTERVAL_MS) continue
    reportedAt = clock(ctx)
    report(ctx, state, census)
  }
  return hasRepaired
}
async function startRepair(ctx: Monitor, group: string): Promise<void> {
  const log = retryLog(ctx)
  try {
    ;(await wakeGroup(ctx, group)).tell.look('repair')
    log.succeeded(REPAIR_TASK, group)
  } catch (error) {
    log.failed(REPAIR_TASK, error, group)
  }
}
