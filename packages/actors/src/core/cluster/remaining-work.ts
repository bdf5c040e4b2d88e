// The work that remains on a drained thread when its actors have moved: promises, transactions, goroutines, unread
// channels, and the work of actors that stay.
//
// Invariant: core/supervision/work-rules.ts says who waits for which kind. Only a leave cuts, since a drained node keeps
// running.
import { isStillRead } from '../channels/handover.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { askGoroutineToEnd, cutGoroutine, cutLeftWork, cutTurns, overtimeMs, reportCut } from '../supervision/cuts.ts'
import { warnOfDropped } from '../supervision/standing-work.ts'
import { type RemainingKind, WORK_RULES } from '../supervision/work-rules.ts'
import type { Cell } from '../turns/cell.ts'
import { openTurns } from '../turns/turn.ts'
import { hasWorkUnderWay, managesOwnWork, type Work, type WorkKind, workOf } from '../turns/under-way.ts'
import type { ClusterThread } from './thread.ts'

const NODE_LEAVES = 'its node leaves the cluster'

/** The limits of a drain, by `platform.now()`. */
export interface DrainOrder {
  readonly until: number
  /** After this time, an actor moves even if it holds a lock or waits on a channel. That work is cut. */
  readonly cutAt: number
  /** After this time, no work is awaited. */
  readonly lastCall: number
  /** A leave drains twice. From the `last` drain on, no actor may start on the node. */
  readonly stage: 'drain' | 'leave' | 'last'
}

export class RemainingWork {
  readonly #core: ClusterThread
  readonly #order: DrainOrder
  /** The program's transactions from before the drain. Later ones could keep the node for ever. */
  readonly #earlier: ReadonlySet<Work>
  /** The pinned hosts that have data to give to other nodes. */
  readonly #hosts: readonly Cell[]
  #hasOvertime = false
  #isHandingOver = false

  constructor(core: ClusterThread, order: DrainOrder) {
    this.#core = core
    this.#order = order
    this.#earlier = new Set(core.work.values().filter(({ kind }) => kind === 'transaction' && !core.phase.isLeaving))
    this.#hosts = [...core.directory].filter(({ extra }) => extra?.handover !== undefined)
    this.advance()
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
      const cells = this.#clusterGoesOn ? movable() : []
      const isStuck = (cell: Cell): boolean =>
        openTurns(cell).some(({ serial }) => serial <= (earlier.get(cell) ?? -Infinity))
      for (const cell of cells.filter(isStuck)) cutTurns(cell, NODE_LEAVES)
      earlier = new Map(cells.map(cell => [cell, cell.turns]))
    }
    const stepMs = (until - lastCall) / 2
    const cancels = [-stepMs, 0, stepMs].map(ms => core.later(lastCall + ms - core.platform.now(), check))
    return () => cancels.forEach(cancel => cancel())
  }

  /** Lets each host take its next step, and asks the goroutines to end whose successors wait on other nodes. */
  advance(): void {
    const busy = this.#hosts.filter(host => host.status === 'running' && host.extra!.handover?.toOtherNodes() === false)
    this.#isHandingOver = busy.length > 0
    if (this.#order.stage === 'drain') return
    const replaced = [...this.#core.directory].filter(
      ({ extra }) => (extra?.run?.successor?.thread ?? 0) >= FIRST_REMOTE_THREAD,
    )
    this.#hasOvertime = replaced.some(({ extra }) => extra!.run!.needsOvertime)
    const reachesAll = this.#core.platform.now() >= this.#order.cutAt
    for (const cell of replaced) askGoroutineToEnd(cell, NODE_LEAVES, reachesAll)
  }

  /** True if the drain should go on waiting, although no actor is left to move. */
  get isAwaited(): boolean {
    const { until, cutAt, lastCall, stage } = this.#order
    const leaveEnd = stage === 'drain' ? -Infinity : cutAt + (this.#hasOvertime ? overtimeMs(until - cutAt) : 0)
    const ends = { drain: lastCall, 'any leave': leaveEnd, leave: this.#clusterGoesOn ? leaveEnd : -Infinity }
    const now = this.#core.platform.now()
    // Data is never given up for a deadline that the program has not set.
    if (until === Infinity && this.#isHandingOver) return true
    return this.#remaining().some(kind => now < ends[WORK_RULES[kind].awaitedBy])
  }
  *#remaining(): Generator<RemainingKind> {
    const { work, asks, directory, channels } = this.#core
    if (this.#isHandingOver) yield 'handover'
    for (const entry of work) {
      if (isOwedElsewhere(entry)) yield 'left behind'
      else if (this.#earlier.has(entry)) yield entry.kind
    }
    for (const cell of directory) {
      if (isAwaitedKey(cell, this.#order.cutAt)) yield 'service'
      // A transaction that has begun during the drain is awaited like a message.
      if (isAtWork(cell)) for (const kind of kindsOf(cell)) yield kind === 'transaction' ? 'service' : kind
    }
    if ([...asks].some(({ isRelay }) => isRelay)) yield 'service'
    if ([...channels.entries].some(isStillRead)) yield 'service'
  }
  get #clusterGoesOn(): boolean {
    return this.#core.nodes.hosting.some(({ state }) => state === 'up')
  }

  /** Cuts what is left when the node is about to stop its remaining actors. */
  cut(): void {
    if (!this.#clusterGoesOn) return // all actors stop with their work, as in a close
    cutLeftWork(this.#core, NODE_LEAVES)
    for (const cell of this.#core.directory) if (isPinnedKey(cell)) warnOfDropped(cell, NODE_LEAVES)
    for (const cell of [...this.#core.directory].filter(isAtWork)) {
      if (cell.extra?.run !== undefined) cutGoroutine(cell, NODE_LEAVES)
      else for (const kind of workOf(cell)) reportCut(cell, kind)
    }
  }
}

/** What is pinned to the node serves until the end, and may never be without work. Keys get no more messages. */
function isUsersActor(cell: Cell): boolean {
  return !managesOwnWork(cell) && (cell.extra?.resident !== true || cell.extra.as !== undefined)
}

const isPinnedKey = ({ extra }: Cell): boolean => extra?.resident === true && extra.as !== undefined

/** A key that cannot move gets the time to handle its messages, and the timers that those have set. */
function isAwaitedKey(cell: Cell, until: number): boolean {
  if (!isPinnedKey(cell)) return false
  const { turn, mailbox, extra } = cell
  if (turn !== undefined || mailbox?.count || extra!.concurrentTurns?.size) return true
  return extra!.timers?.values().some(({ isAwaited, due }) => isAwaited && due < until) === true
}

/** True for the work of an actor that has moved, and of a proxy, which passes on the messages of others. */
function isOwedElsewhere({ cell }: Work): boolean {
  return cell?.status === 'moved' || cell?.extra?.group !== undefined
}

const kindsOf = (cell: Cell): Iterable<WorkKind> => (cell.extra?.run === undefined ? workOf(cell) : ['goroutine'])

/** A goroutine that this node's own program has started ends with that program. */
function isAtWork(cell: Cell): boolean {
  if (cell.extra?.run !== undefined)
    return (cell.parent ?? cell.extra.run.owner) !== undefined || cell.address.birth >= FIRST_REMOTE_THREAD
  return hasWorkUnderWay(cell) && isUsersActor(cell)
}
