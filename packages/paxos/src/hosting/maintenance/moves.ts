// Decommissions a node, and rebalances replicas. Both repeat a census, a plan and its moves, until nothing is left to
// move. Each move is a `replace` at the group's supervisor.
//
// Invariants:
// - All progress is in the groups' own logs, so any node can continue after an interruption.
// - A node is forgotten only once no group has a voter on it, and no group can be hidden on its disk.
import { TroupeError } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { clock, isDrained, type ReplicaMoveOptions, zoneOfNode } from '@troupe/actors/internal'
import { GroupRefused } from '../group-errors.ts'
import { CHANGE_DEADLINE_MS } from '../inspection.ts'
import { nodeReplicasOf } from '../node-replicas.ts'
import { allowedNodesOf } from '../placement/allowed-nodes.ts'
import { updateNode } from '../placement/data-node-sync.ts'
import { describeHolders, hidingNodes } from '../placement/hidden-groups.ts'
import { withoutNode } from '../storage/data-nodes.ts'
import { type By, Census, pause, within } from './census.ts'
import {
  byOwner,
  commonName,
  dependsOn,
  describeGroups,
  type GroupSafety,
  isUnderReplicated,
  lacksMajority,
  needsRepair,
} from './group-safety.ts'
import { refreshHealth } from './monitor.ts'
import { countRebalance, homesOf, type Move, planDecommission, planRebalance, type Topology } from './move-plan.ts'
import { wakeGroup } from './wake-group.ts'

const MAX_CONCURRENT_MOVES = 32
/** An operation fails if it has moved nothing for this long. */
const STALL_TIMEOUT_MS = 30_000
const ROUND_PAUSE_MS = 500
/** A large replica gets the time that it needs at this rate. */
const MIN_BYTES_PER_MS = 1_000

/** Carries out the moves of one operation, and ends it if it stalls. */
class Mover {
  moved = 0
  readonly #by: By
  readonly #call: string
  readonly #options: ReplicaMoveOptions
  #progressedAt: number
  #remaining: number | undefined = undefined

  constructor(by: By, call: string, options: ReplicaMoveOptions) {
    this.#by = by
    this.#call = call
    this.#options = options
    this.#progressedAt = clock(by)
  }
  /**
   * Tries each move once. `obstacle` is what keeps the operation from ending, if it is not a move. `total` includes the
   * moves of later rounds.
   */
  async round(moves: readonly Move[], obstacle: string | undefined, total: number): Promise<void> {
    const { signal } = this.#options
    const [queue, movedBefore] = [moves.values(), this.moved]
    let failures = 0
    const work = async (): Promise<void> => {
      for (const move of queue) {
        // after many failures, the plan is probably out of date
        if (signal?.aborted || failures >= MAX_CONCURRENT_MOVES) return
        try {
          await this.#replace(move)
          this.report(total - (++this.moved - movedBefore))
        } catch (error) {
          failures += error instanceof TroupeError ? 1 : Infinity
          if (!(error instanceof TroupeError)) throw error
          obstacle = error.message
        }
      }
    }
    this.report(total)
    await within(Infinity, Promise.all(Array.from({ length: MAX_CONCURRENT_MOVES }, work)), signal)
    if (this.moved > movedBefore) this.#progressedAt = clock(this.#by)
    else if (obstacle !== undefined && clock(this.#by) > this.#progressedAt + STALL_TIMEOUT_MS)
      throw new GroupRefused(`${this.#call}: ${obstacle}. Run it again to continue`, false, 'unknown')
    await pause(ROUND_PAUSE_MS, signal)
  }
  report(remaining: number): void {
    if (remaining !== this.#remaining) this.#options.onProgress?.({ moved: this.moved, remaining })
    this.#remaining = remaining
  }
  async #replace({ group, from, to }: Move): Promise<void> {
    const deadline = CHANGE_DEADLINE_MS + Math.round(group.latest.bytes / MIN_BYTES_PER_MS)
    await (await wakeGroup(this.#by, group.name)).with({ deadline }).ask.exchange(from, to)
  }
}

function topologyOf(by: By, { sites: all, silent, disks: { answers } }: Census): Topology {
  const up = all.filter(({ name, state, self }) => state === 'up' && !silent.has(name) && !(self && isDrained(by)))
  return {
    targets: up
      .filter(({ name }) => !answers.get(name)?.isDecommissioned)
      .map(({ name }) => ({ name, hasStore: answers.has(name) })),
    zoneOf: node => zoneOfNode(by, node),
    allowedNodes: ({ latest }) => allowedNodesOf(by, latest),
  }
}
const silenceOf = ({ silent }: Census): string | undefined =>
  silent.size > 0 ? `there is no answer from ${[...silent].join(', ')}` : undefined

/** Returns the moves that empty a node. Throws if a group has no node to go to, unless a silent node may be one. */
function movesFrom(by: By, census: Census, node: string): Move[] {
  const topology = topologyOf(by, census)
  const { moves, stranded } = planDecommission(census.groups, topology, node)
  if (stranded.length === 0) return moves
  if (census.silent.size > 0) return []
  const closed = census.answered.filter(name => name !== node && !topology.targets.some(target => target.name === name))
  const hint =
    closed.length > 0 ? `. Drained or decommissioned nodes (${closed.join(', ')}) take none until they restart` : ''
  throw new GroupRefused(
    `decommission ${node}: too few nodes remain for ${describeGroups(stranded)}. ${remedyFor(stranded[0]!, topology)}${hint}`,
  )
}
function remedyFor(group: GroupSafety, topology: Topology): string {
  const { behavior = group.name, isDurable } = group.latest
  const allowed = topology.allowedNodes(group)
  const another = `Start another node that imports the behavior '${behavior}'${isDurable ? ' and has a dataDir' : ''}`
  return allowed === undefined
    ? another
    : `${another}, and add it to the option nodes, which lists ${allowed.join(', ')}`
}

export async function checkDecommission(by: By, node: string): Promise<number | undefined> {
  const census = await Census.take(by)
  checkRetired(census, node)
  const { records = [], founders } = census.disks.list
  const { length } = movesFrom(by, census, node)
  return length > 0 || founders.includes(node) || records.some(one => one.node === node) ? length : undefined
}
/** A group that nobody imports cannot move, and loses its replica on `node`. Throws if it would lose its majority. */
function checkRetired({ retired }: Census, node: string): void {
  const hasCopy = ({ voters }: GroupSafety): boolean =>
    voters.some(voter => voter.node === node && voter.state !== 'lost')
  const [some] = byOwner(retired.filter(group => hasCopy(group) && dependsOn(group, node, [])))
  if (some === undefined) return
  const { behavior } = some[0]!.latest
  throw new GroupRefused(
    `decommission ${node}: ${describeGroups(some)} would lose its majority, and cannot move, as no node imports the behavior '${behavior}'. Import it, or run troupe delete-replicated on '${commonName(some)}'`,
  )
}

export async function decommission(by: By, node: string, options: ReplicaMoveOptions): Promise<number> {
  const mover = new Mover(by, `decommission ${node}`, options)
  let isMarked = false
  try {
    for (;;) {
      const census = await Census.take(by, options.signal)
      const { groups, disks } = census
      const moves = movesFrom(by, census, node).filter(({ group }) => !lacksMajority(group))
      // a group may just be choosing the node, so another census must follow the mark
      const isOpen = disks.answers.has(node) && disks.answers.get(node)!.isDecommissioned !== true
      isMarked ||= isOpen
      if (isOpen) await disks.update(node, { flags: { decommissionedBy: sites(by)[0]!.id } })
      const obstacle = silenceOf(census) ?? unfinishedMoves(groups, node)
      if (!isOpen && obstacle === undefined && moves.length === 0) {
        await forgetEmptyNode(by, census, node)
        mover.report(0)
        return mover.moved
      }
      if (obstacle !== undefined) await refreshHealth(by, census)
      await mover.round(moves, obstacle, groups.filter(group => homesOf(group).includes(node)).length)
    }
  } catch (error) {
    // the cluster may need the node for new groups
    if (isMarked)
      await within(ROUND_PAUSE_MS, updateNode(by, node, { flags: { decommissionedBy: undefined } })).catch(() => {})
    throw error
  }
}
/** Describes the groups that a decommission must wait for, although it has no move for them. */
function unfinishedMoves(groups: readonly GroupSafety[], node: string): string | undefined {
  const stopped = groups.filter(group => homesOf(group).includes(node) && lacksMajority(group))
  if (stopped.length > 0)
    return `${describeGroups(stopped)} cannot move without a majority: start the missing nodes with their disks`
  // a supervisor deletes a replaced replica only once the new voters work
  const replaced = groups.filter(({ spares }) => spares.includes(node))
  return replaced.length > 0 ? `the new replicas of ${describeGroups(replaced)} have not taken over` : undefined
}
async function forgetEmptyNode(by: By, census: Census, node: string): Promise<void> {
  const { disks } = census
  const hiding = hidingNodes(disks)
  if (hiding.has(node)) {
    const text = `all known replicas have moved, but other groups may be on ${describeHolders(disks, [...hiding.keys()])}`
    throw new GroupRefused(`decommission ${node}: ${text}`, false, 'unknown')
  }
  const site = census.sites.find(({ name }) => name === node)
  if (site !== undefined) {
    await disks.update(node, { flags: { decommissionedBy: site.id } })
    // a node that still has a replica would put itself back on the list of nodes with data
    const registry = await nodeReplicasOf(by, node)
    for (const { name, voters } of census.retired)
      for (const voter of voters) if (voter.node === node) await registry.ask.forget(voter.member, name)
  }
  if (disks.list.nodes.length > 0) await disks.publish(withoutNode(disks.list, node))
  await refreshHealth(by, census)
}

export async function rebalance(by: By, options: ReplicaMoveOptions): Promise<number> {
  const mover = new Mover(by, 'rebalanceReplicas', options)
  for (;;) {
    const census = await Census.take(by, options.signal)
    const { groups } = census
    const topology = topologyOf(by, census)
    const moves = census.silent.size > 0 ? [] : planRebalance(groups, topology)
    const degraded = groups.filter(isUnderReplicated)
    const remedy = degraded.some(({ voters }) => voters.some(needsRepair))
      ? 'wait for the repair'
      : 'start or decommission the missing nodes'
    const obstacle =
      silenceOf(census) ??
      (degraded.length > 0 ? `a replica of ${describeGroups(degraded)} is not current: ${remedy}` : undefined)
    if (moves.length === 0 && obstacle === undefined) break
    await mover.round(moves, obstacle, countRebalance(groups, topology))
  }
  mover.report(0)
  return mover.moved
}
