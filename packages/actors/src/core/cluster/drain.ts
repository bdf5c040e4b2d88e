// Drains one thread of a node: moves its actors to the other nodes, round-robin, so that the process can exit.
//
// Invariants:
// - An actor moves only to a node that is up and has its behavior, preferably in the same version. If all such nodes
//   refuse it, it is offered again without its handlers, as after a rollback. It stays only if they refuse that too.
// - An actor that cannot move stays alive here, and is reported with the reason.
// - An actor with the trait `leavesAfter` stays until a round has ended without the actors that it names.
// - Actors that are pinned to this node stay, and are not reported.
// - Actors that start during the drain move too. The drain ends when only immovable actors remain, or at the deadline.
import type { Cell } from '../turns/cell.ts'
import { layersIn, traitsOf } from '../behaviors/traits.ts'
import { MoveFailed, messageOf } from '../errors.ts'
import { withTimeout } from '../timeout.ts'
import { emptyThread, type Round } from '../supervision/emptying.ts'
import { roleOf } from '../supervision/work-rules.ts'
import { drainTargets, hasCodeOf } from '../supervision/drain-targets.ts'
import { moveAway } from '../moving/evacuation.ts'
import { shardThreadOf } from '../moving/key-batches.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { nameOf } from '../peers/thread-ids.ts'
import type { ClusterThread } from './thread.ts'
import type { Cut } from '../supervision/cuts.ts'
import { NO_OTHER_NODE, refusalOf } from './left-behind.ts'
import { noteChildren } from './lost-dependents.ts'
import { type DrainOrder, NODE_LEAVES, RemainingWork } from './remaining-work.ts'

/** How long a drain waits for this thread to learn of other nodes, before it concludes that no other node is up. */
const NODE_DISCOVERY_MS = 100
/** How long past its deadline a drain still waits for committed moves to be confirmed. */
const COMMIT_GRACE_MS = 1_000

/**
 * The result of draining one thread. `busy`: the thread had a movable actor, or a move was in progress. `remaining`: the
 * behaviors of the actors that have not moved, by their outermost layers.
 */
export type ThreadDrainResult = [moved: number, busy: boolean, cut: Cut[], remaining: string[]]

export class Drain {
  readonly #core: ClusterThread
  /** The start of the drain, by `platform.now()`. */
  readonly #startedAt: number
  readonly #order: DrainOrder
  readonly #work: RemainingWork
  /** Actors that can never move, each with the reason. */
  readonly #staying = new Map<Cell, string>()
  /** For each actor, by node id: why that node's code refused the actor. */
  readonly #refusals = new Map<Cell, Map<string, string>>()
  readonly #lastResorts = new Set<Cell>()
  readonly #seen = new Set<Cell>()
  /** True if an actor was moving to or from this thread during the drain. */
  #sawMove = false
  #nextTarget = 0

  /** Marks the thread as leaving. */
  constructor(core: ClusterThread, order: DrainOrder) {
    this.#work = new RemainingWork(core, order)
    this.#core = core
    core.phase.depart('drain')
    if (order.stage === 'last') core.phase.depart('retire')
    this.#order = order
    this.#startedAt = core.platform.now()
  }

  get #movable(): Cell[] {
    return [...this.#core.directory].filter(cell => roleOf(cell) === 'actor' && !this.#staying.has(cell))
  }

  /** Resolves when all movable actors have left, or at the deadline. */
  async run(): Promise<ThreadDrainResult> {
    const core = this.#core
    const { until, cutAt, lastCall, stage } = this.#order
    const cuts = (core.cuts = [])
    core.handoffs.departures.evacuations++
    const cancelLimit = this.#work.limitTurns(() => this.#movable)
    try {
      await emptyThread(core, stage === 'drain' ? stage : 'leave', {
        why: NODE_LEAVES,
        deadlines: [cutAt, lastCall, until],
        reachesAll: () => core.platform.now() >= cutAt,
        advance: round => this.#advance(round),
      })
      if (stage === 'last') this.#work.cut()
    } finally {
      cancelLimit()
      core.handoffs.departures.evacuations--
      core.cuts = undefined
    }
    if (stage !== 'last') for (const cell of this.#seen) refusalOf.delete(cell)
    for (const [cell, why] of this.#staying) refusalOf.set(cell, why)
    const moved = core.handoffs.departures.movedOffNode
    core.handoffs.departures.movedOffNode = 0
    const actors = [...core.directory].filter(cell => roleOf(cell) === 'actor').concat(core.handoffs.departures.leaving)
    const remaining = new Set(actors.map(({ address }) => layersIn(address.protocol)[0]!.name))
    return [moved, this.#sawMove || this.#seen.size > this.#staying.size, cuts, [...remaining]]
  }
  async #advance(round: Round): Promise<boolean> {
    const core = this.#core
    const { handoffs, platform } = core
    const busyHosts = round['hand over'].filter(
      host => host.status === 'running' && !host.extra!.handover!.toOtherNodes(),
    )
    const here = round.move.filter(cell => !this.#staying.has(cell))
    const { until } = this.#order
    if (platform.now() > until) return true
    for (const cell of here) this.#seen.add(cell)
    if (this.#order.stage !== 'drain') noteChildren(core, here)
    const isMoving = handoffs.departures.leaving.length + handoffs.arrivals.size > 0
    this.#sawMove ||= isMoving
    // A move that is committed has no deadline, and its target may be blocked.
    const limitMs = until + COMMIT_GRACE_MS - platform.now()
    if (here.length > 0) await withTimeout(core, limitMs, this.#moveAll(here))
    if (here.length > 0 || isMoving || this.#work.isAwaited(round, busyHosts.length > 0)) return false
    // Wait until the other threads of this node have received what this thread sent, including spawns.
    await withTimeout(core, limitMs, Promise.all(core.others().map(thread => handoffs.senders.flushed(thread))))
    return this.#movable.length === 0
  }

  async #moveAll(cells: readonly Cell[]): Promise<void> {
    const { until, cutAt } = this.#order
    const { refused } = await moveAway(
      this.#core,
      cells,
      cell => (drainTargets.has(cell) ? this.#askForTarget(cell) : this.#targetOf(cell)),
      until,
      () => cutAt,
      this.#lastResorts,
    )
    for (const { cell, to, error } of refused) {
      const isCodeMismatch = error instanceof MoveFailed && (error.why === 'behavior' || error.why === 'upgrade')
      if (cell.status !== 'running') continue
      if (!isCodeMismatch) this.#staying.set(cell, messageOf(error))
      else
        this.#refusals.set(cell, new Map(this.#refusals.get(cell)).set(this.#core.threadIds.node(to), messageOf(error)))
    }
  }
  /** Lets an actor choose its node, but only in the first half of the drain's time, as any move is better than none. */
  async #askForTarget(cell: Cell): Promise<number | undefined> {
    const ms = (this.#startedAt + this.#order.until) / 2 - this.#core.platform.now()
    const chosen =
      ms > 0 ? await withTimeout(this.#core, ms, drainTargets.get(cell)!()).catch(() => undefined) : undefined
    return cell.status === 'running' ? this.#pickTarget(cell, chosen) : undefined
  }
  /** A key goes to its shard. It never leaves the node before that, as it would end with a shard that stays. */
  #targetOf(cell: Cell): number | undefined {
    const { nodes, platform, peers, directory, routes } = this.#core
    const thread = shardThreadOf(cell)
    if (thread === undefined) return this.#pickTarget(cell)
    if (thread === platform.thread) {
      const shard = directory.at(routes.of(cell.parent!))
      const why = shard && this.#staying.get(shard)
      if (why !== undefined) this.#staying.set(cell, why)
      return undefined
    }
    if (peers.hasLost(thread) || this.#refusals.has(cell)) return this.#pickTarget(cell)
    return thread < FIRST_REMOTE_THREAD || nodes.infoOf(thread)?.state === 'up' ? thread : this.#pickTarget(cell)
  }
  /** Picks a target thread among the nodes that can host an actor: on the `chosen` one, or else round-robin. */
  #pickTarget(cell: Cell, chosen?: string): number | undefined {
    const { nodes, platform } = this.#core
    if (platform.now() > this.#order.until) return undefined
    const up = nodes.hosting.filter(({ state }) => state === 'up')
    if (up.length === 0) {
      // A suspect or joining node may still come up before the deadline.
      const hopeless =
        nodes.hosting.every(({ state }) => state === 'leaving') && platform.now() > this.#startedAt + NODE_DISCOVERY_MS
      if (hopeless) this.#staying.set(cell, NO_OTHER_NODE)
      return undefined
    }
    const { behavior, protocol } = cell.loaded!
    const leavesAfter = traitsOf(protocol)?.leavesAfter
    if (leavesAfter !== undefined && this.#order.remaining?.includes(leavesAfter) !== false) {
      this.#staying.set(cell, `it moves only after each ${leavesAfter}`)
      return undefined
    }
    const refusals = this.#refusals.get(cell)
    const capable = up.filter(node => !refusals?.has(node.id) && hasCodeOf(node, cell))
    if (capable.length === 0 && refusals !== undefined && !this.#lastResorts.has(cell)) {
      this.#lastResorts.add(cell)
      for (const node of up) if (hasCodeOf(node, cell, behavior.version)) refusals.delete(node.id)
      return this.#pickTarget(cell, chosen)
    }
    if (capable.length === 0) {
      const why = [...(refusals?.values() ?? [])].join('; ') || `no other node has the behavior '${protocol.name}'`
      this.#staying.set(cell, why)
      return undefined
    }
    const responsive = capable.filter(({ computes, threads }) => computes !== true || threads[0]?.[0] !== 0)
    const candidates = responsive.length > 0 ? responsive : capable
    if (candidates.some(({ id }) => nameOf(id) === chosen)) return nodes.threadOf(chosen!, undefined, 'drain')
    const sameVersion = candidates.filter(node => hasCodeOf(node, cell, behavior.version))
    const best = sameVersion.length > 0 ? sameVersion : candidates
    return nodes.threadOf(nameOf(best[this.#nextTarget++ % best.length]!.id), undefined, 'drain')
  }
}
