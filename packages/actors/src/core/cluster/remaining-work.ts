// The work that remains on a drained thread when its actors have moved: promises, transactions, goroutines, unread
// channels, and the work of actors that stay.
//
// Invariant: core/supervision/work-rules.ts says who waits for which kind. Only a leave cuts, since a drained node keeps
// running.
import { isStillRead } from '../channels/moves/handover.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { cutGoroutine, cutLeftWork, cutTurns, overtimeMs, ownerOf, reportCut } from '../supervision/cuts.ts'
import type { Round } from '../supervision/emptying.ts'
import { hasTimerDueSoon, warnOfDropped } from '../supervision/standing-work.ts'
import { threadOf } from '../supervision/thread.ts'
import { type RemainingKind, roleOf, WORK_RULES } from '../supervision/work-rules.ts'
import type { Cell } from '../turns/cell.ts'
import { openTurns } from '../turns/turn.ts'
import { hasWorkUnderWay, managesOwnWork, type Work, type WorkKind, workOf } from '../turns/work/under-way.ts'
import type { ClusterThread } from './thread.ts'

export const NODE_LEAVES = 'its node leaves the cluster'

/** The limits of a drain, by `platform.now()`. */
export interface DrainOrder {
  readonly until: number
  /** After this time, an actor moves even if it holds a lock or waits on a channel. That work is cut. */
  readonly cutAt: number
  /** After this time, no work is awaited. */
  readonly lastCall: number
  /** A leave drains twice. From the `last` drain on, no actor may start on the node. */
  readonly stage: 'drain' | 'leave' | 'last'
  /** The behaviors that had actors on the node after the previous round. Undefined if that is not known. */
  readonly remaining?: readonly string[] | undefined
}

export class RemainingWork {
  readonly #core: ClusterThread
  readonly #order: DrainOrder
  /** The program's transactions from before the drain. Later ones could keep the node for ever. */
  readonly #earlier: ReadonlySet<Work>

  constructor(core: ClusterThread, order: DrainOrder) {
    this.#core = core
    this.#order = order
    this.#earlier = new Set(core.work.values().filter(({ kind }) => kind === 'transaction' && !core.phase.isLeaving))
  }

  /**
   * In a leave, cuts the turns that keep `movable` actors here, at the last call and once more. A turn that has begun
   * since the check before is spared, as its actor may only be waiting for its move. Returns a function that cancels this.
   */
  limitTurns(movable: () => Cell[]): () => void {
    const core = this.#core
    const { until, lastCall, stage } = this.#order
    if (stage !== 'leave' || until === Infinity) return () => {}
    let earlier = new Map<Cell, number>()
    const check = (): void => {
      const cells = this.#clusterGoesOn ? movable().filter(cell => openTurns(cell).length > 0) : []
      const isStuck = (cell: Cell): boolean =>
        openTurns(cell).some(({ serial }) => serial <= (earlier.get(cell) ?? -Infinity))
      for (const cell of cells.filter(isStuck)) cutTurns(cell, NODE_LEAVES)
      earlier = new Map(cells.map(cell => [cell, cell.turns]))
    }
    const stepMs = (until - lastCall) / 2
    const cancels = [-stepMs, 0, stepMs].map(ms => core.later(lastCall + ms - core.platform.now(), check))
    return () => cancels.forEach(cancel => cancel())
  }

  /** True if the drain should go on waiting, although no actor is left to move. */
  isAwaited(round: Round, isHandingOver: boolean): boolean {
    const { until, cutAt, lastCall, stage } = this.#order
    const hasOvertime = round['ask to end'].some(({ extra }) => extra!.run!.needsOvertime)
    const leaveEnd = stage === 'drain' ? -Infinity : cutAt + (hasOvertime ? overtimeMs(until - cutAt) : 0)
    const ends = { drain: lastCall, 'any leave': leaveEnd, leave: this.#clusterGoesOn ? leaveEnd : -Infinity }
    const now = this.#core.platform.now()
    // Data is never given up for a deadline that the program has not set.
    if (until === Infinity && isHandingOver) return true
    if (stage === 'leave' && now >= cutAt && now < (cutAt + until) / 2 && this.#clusterGoesOn) {
      const { remoteStages } = this.#core.goroutines
      if (round.wait.filter(cell => remoteStages.awaitsService(cell, true)).length > 0) return true
    }
    if (stage === 'drain' && now < cutAt && round.wait.some(followsMovedActor)) return true
    return this.#remaining(round, isHandingOver).some(kind => now < ends[WORK_RULES[kind].awaitedBy])
  }
  *#remaining(round: Round, isHandingOver: boolean): Generator<RemainingKind> {
    const { work, asks, channels } = this.#core
    if (isHandingOver) yield 'handover'
    for (const entry of work) {
      if (isOwedElsewhere(entry)) yield 'left behind'
      else if (this.#earlier.has(entry)) yield entry.kind
    }
    for (const cell of round.wait.concat(round['ask to end'], round.move)) {
      if (isAwaitedKey(cell, this.#order.cutAt)) yield 'service'
      // A transaction that has begun during the drain is awaited like a message.
      if (isAtWork(cell) && !(this.#order.stage === 'leave' && isGoroutineEndedByShutdown(cell)))
        for (const kind of kindsOf(cell)) yield kind === 'transaction' ? 'service' : kind
    }
    if ([...asks].some(({ isRelay }) => isRelay)) yield 'service'
    if ([...channels.entries].some(isStillRead)) yield 'service'
  }
  get #clusterGoesOn(): boolean {
    return this.#core.nodes.hosting.some(({ state }) => state === 'up')
  }

  /** Cuts what is left when the node is about to stop its remaining actors. */
  cut(): void {
    if (!this.#clusterGoesOn) return this.#core.closeStages.cutJobs() // other work stops with its actor, as in a close
    cutLeftWork(this.#core, NODE_LEAVES)
    for (const cell of [...this.#core.directory]) {
      if (roleOf(cell) === 'pinned key') warnOfDropped(cell, NODE_LEAVES)
      if (!isAtWork(cell)) continue
      if (cell.extra?.run !== undefined) cutGoroutine(cell, NODE_LEAVES)
      else for (const kind of workOf(cell)) reportCut(cell, kind)
    }
  }
}

/** True for a supervised goroutine that finishes its job here. Its channels can move only when it has ended. */
function followsMovedActor({ core, extra, parent }: Cell): boolean {
  return extra?.run?.supervised !== undefined && (core.directory.at(parent!)?.status ?? 'moved') === 'moved'
}

/**
 * True for a goroutine whose actor cannot move off this leaving node. Only the node's shutdown asks it to end, so the
 * wait for remaining work before the shutdown must skip it. The wait after the shutdown includes it.
 */
function isGoroutineEndedByShutdown(cell: Cell): boolean {
  const run = cell.extra?.run
  if (run === undefined || run.successor !== undefined || (run.owner ?? cell.parent) === undefined) return false
  const { routes, directory } = threadOf(cell)
  const owner = routes.of(ownerOf(cell))
  const actor = directory.at(owner)
  if (actor !== undefined) return actor.status !== 'moved' && roleOf(actor) !== 'actor'
  return routes.threadIdOf(owner) < FIRST_REMOTE_THREAD
}

/** A key that cannot move gets the time to handle its messages, and the timers that those have set. */
function isAwaitedKey(cell: Cell, until: number): boolean {
  if (roleOf(cell) !== 'pinned key') return false
  const { turn, mailbox, extra } = cell
  if (turn !== undefined || mailbox?.count || extra!.concurrentTurns?.size) return true
  return hasTimerDueSoon(cell, until)
}

/** True for the work of an actor that has moved, and of a proxy, which passes on the messages of others. */
function isOwedElsewhere({ cell }: Work): boolean {
  return cell?.status === 'moved' || cell?.extra?.group !== undefined
}

const kindsOf = (cell: Cell): Iterable<WorkKind> => (cell.extra?.run === undefined ? workOf(cell) : ['goroutine'])

/** A goroutine that this node's own program has started ends with that program. */
function isAtWork(cell: Cell): boolean {
  if (cell.core.closeStages.recalls.isOnCall(cell)) return false
  if (cell.extra?.run !== undefined)
    return (cell.parent ?? cell.extra.run.owner) !== undefined || cell.address.birth >= FIRST_REMOTE_THREAD
  // Services and pinned hosts serve until the end, and may never be without work. Keys get no more messages.
  return hasWorkUnderWay(cell) && !managesOwnWork(cell) && !['service', 'pinned host'].includes(roleOf(cell))
}
