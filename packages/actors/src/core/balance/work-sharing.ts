// Work sharing: a busy thread moves waiting actors to idle threads. Work stealing, as in Go and Erlang, is impossible
// because only the owning thread can read a JavaScript object. So the busy thread looks for idle threads between its
// batches, and especially before a turn that it expects to be long.
//
// Invariants:
// - A thread plans again only after the moves of its last plan have ended.
// - A move needs several answers from its source, so long turns wait for it, but for at most half of their own
//   duration.
// - Waiting work moves only if its handler is proven to compute. The target judges the move (colocation.ts).
// - Turns that are known to be short never wait.
import type { Cell } from '../turns/cell.ts'
import { BRANCH_MS, BranchDealer } from './branches.ts'
import { LONG_TURN_MS } from './cost-model.ts'
import type { EagerMoves } from './eager-moves.ts'
import { otherThreads } from './host-threads.ts'
import { BASE_MOVE_MS } from './move-cost.ts'
import type { BalanceNotice } from './notices.ts'
import type { BalanceThread } from './thread.ts'
import { pendingQueue, type TurnCost, type TurnCosts } from './turn-costs.ts'
import { backoffMs } from '../../client/backoff.ts'

/**
 * A thread moves actors to idle threads only if its queued turns add up to this time, or if its run queue has been
 * non-empty for MIN_BUSY_MS.
 */
const MIN_BACKLOG_MS = 2
const MIN_BUSY_MS = 4
/** A small share goes only to a thread that has been idle this long. Others may just be waiting for their next job. */
const MIN_IDLE_MS = 8
/**
 * An actor that has more than this fraction of its thread's queued work is not moved to an idle thread, because that
 * would only leave this thread idle.
 */
const MAX_PART_OF_BACKLOG = 0.9
/** To estimate a move's gain, an actor is assumed to run as many more turns as it has run so far, up to this limit. */
const MAX_EXPECTED_TURNS = 64
const MAX_MOVES_PER_THREAD = 32
const MAX_SCANNED_ACTORS = 256
/**
 * The time between a busy thread's searches for actors to move to idle threads. It doubles from this minimum to the
 * maximum while the searches find nothing.
 */
const MIN_PLAN_INTERVAL_MS = 0.5
const MAX_PLAN_INTERVAL_MS = 4
const MAX_COOLDOWN_MS = 1_000
const MAX_PAUSE_MS = 250
/**
 * A handler of unknown duration is first tried on an idle thread, in case it is slow. Sibling actors delay their own
 * turns at most this long for that move, which may have to load a module.
 */
const MAX_TRIAL_PAUSE_MS = 150
/** With this many siblings for each thread, no trial is made: timing the first one delays the others little. */
const MAX_TRIAL_SIBLINGS_PER_THREAD = 8
/**
 * After moving an actor away, a thread delays its long turns this much more, so that it can still reply while other
 * threads confirm the receipt of the actor's earlier messages.
 */
const SETTLE_MS = 1
/**
 * An actor with a long turn ahead moves to an idle thread if another actor ran here within this time, since that one
 * will probably need the thread again.
 */
const RECENT_TURN_MS = 1_000

/** An actor in the run queue. */
interface Waiting {
  readonly cell: Cell
  readonly cost: TurnCost
  /** The expected total time of the actor's queued turns. */
  readonly workMs: number
}

export class WorkSharing {
  readonly #core: BalanceThread
  readonly #costs: TurnCosts
  readonly #moves: EagerMoves
  readonly branches: BranchDealer = new BranchDealer()
  /**
   * The time at which this thread next looks for actors to move to idle threads. Before a long turn it looks
   * regardless.
   */
  dueAt = 0
  /** The time since which the run queue has been non-empty; Infinity if the last batch emptied it. */
  busySince = Infinity
  #failedPlans = 0
  /** For each thread that the last plan found idle: the time since which all plans have. */
  #idleSince = new Map<number, number>()
  #moving = 0
  /**
   * The number of moves and behavior loads in progress. `#pendingSince` is the time since which it has been above 0.
   */
  #pending = 0
  #pendingSince = 0
  #isTrialPending = false
  /** The actors whose long turns wait for the pending moves and loads. */
  readonly #paused = new Set<Cell>()
  #cancelPause: (() => void) | undefined = undefined

  constructor(core: BalanceThread, costs: TurnCosts, moves: EagerMoves) {
    this.#core = core
    this.#costs = costs
    this.#moves = moves
  }

  /**
   * Moves actors to idle threads before `cell` runs its next batch of turns; `cell` itself may move. `otherRanAt` is
   * the end time of the last batch, if that was another actor's.
   */
  plan(cell: Cell, cost: TurnCost, otherRanAt: number): void {
    const { scheduler } = this.#core
    const idle = this.#moving > 0 ? [] : idleThreads(this.#core)
    this.#idleSince = new Map(idle.map(thread => [thread, this.#idleSince.get(thread) ?? scheduler.now]))
    if (idle.length > 0) {
      const current = { cell, cost, workMs: cost.ms * pendingQueue(cell)!.count }
      const waiting = this.#waiting()
      const hasShared = this.#shareBacklog(current, waiting, idle) || this.#shareBranches(waiting, idle)
      const isInTheWay = waiting.length > 0 || (!cost.spawns && scheduler.now - otherRanAt < RECENT_TURN_MS)
      if (!hasShared && cost.ms >= LONG_TURN_MS && isInTheWay) this.#makeWay(current, waiting, idle[0]!)
      this.#failedPlans = hasShared ? 0 : this.#failedPlans + 1
    }
    this.dueAt = scheduler.now + backoffMs(MIN_PLAN_INTERVAL_MS, this.#failedPlans, MAX_PLAN_INTERVAL_MS)
  }

  /**
   * Before the first run of a handler of unknown duration, moves the unstarted child `cell` and its unstarted siblings
   * to idle threads, one to each: a long turn here would keep them from leaving. At least one stays.
   */
  tryElsewhere(cell: Cell, cost: TurnCost): void {
    if (cost.hasHadTrial || this.#pending > 0) return
    const idle = idleThreads(this.#core)
    const siblings = idle.length === 0 ? [] : this.#waiting().filter(other => isUnstartedSibling(other.cell, cell))
    const isFew = siblings.length < MAX_TRIAL_SIBLINGS_PER_THREAD * (idle.length + 1)
    const count = isFew ? Math.min(idle.length, siblings.length) : 0
    const children = [cell, ...siblings.map(sibling => sibling.cell)].slice(0, count)
    for (const [index, child] of children.entries()) this.#share(child, cost, LONG_TURN_MS, idle[index]!)
    this.#isTrialPending = this.#pending > 0
    // If the target has only begun to load the behavior, no child has moved yet, so try again later.
    cost.hasHadTrial = this.#moving > 0 || !this.#isTrialPending
  }

  #waiting(): Waiting[] {
    const waiting: Waiting[] = []
    let left = MAX_SCANNED_ACTORS
    for (const cell of this.#core.scheduler.waiting()) {
      if (left-- === 0) break
      const queue = pendingQueue(cell)
      if (queue === undefined) continue
      const cost = this.#costs.ofNext(cell, queue)
      waiting.push({ cell, cost, workMs: cost.ms * queue.count })
    }
    return waiting
  }

  /** Gives each idle thread an equal share of the waiting work. The actors that would wait longest go first. */
  #shareBacklog(current: Waiting, waiting: readonly Waiting[], idle: readonly number[]): boolean {
    const totalMs = waiting.reduce((sum, { workMs }) => sum + workMs, current.workMs)
    if (totalMs < MIN_BACKLOG_MS && this.#core.scheduler.now - this.busySince < MIN_BUSY_MS) return false
    const shareMs = totalMs / (idle.length + 1)
    // A stage of a pipeline never waits while the stage before it has the backlog, so it must leave before its own turn.
    const isFed = waiting.some(({ cost, workMs }) => cost.computes && workMs > totalMs * MAX_PART_OF_BACKLOG)
    const candidates = (isFed ? [current, ...waiting] : waiting).filter(
      ({ cost }) => cost.computes && cost.gainMs() > 0,
    )
    let hasShared = false
    for (const to of idle) {
      if (shareMs < LONG_TURN_MS && this.#core.scheduler.now - this.#idleSince.get(to)! < MIN_IDLE_MS) continue
      let movedMs = 0
      let movedCount = 0
      while (candidates.length > 0 && movedCount < MAX_MOVES_PER_THREAD && movedMs < shareMs) {
        const { cell, cost, workMs } = candidates.at(-1)!
        if (movedCount > 0 && movedMs + workMs / 2 > shareMs) break
        candidates.pop()
        if (workMs > totalMs * MAX_PART_OF_BACKLOG) continue
        const expectedTurns = workMs / cost.ms + Math.min(cell.turns >>> 0, MAX_EXPECTED_TURNS)
        if (!this.#share(cell, cost, cost.gainMs() * expectedTurns, to)) continue
        movedMs += workMs
        movedCount++
        hasShared = true
      }
    }
    return hasShared
  }

  #shareBranches(waiting: readonly Waiting[], idle: readonly number[]): boolean {
    const { now } = this.#core.scheduler
    for (const [{ cell, cost }, to] of this.branches.deal(waiting, idle, now)) {
      if (cell.level!.tree.isSmall) cost.earlyChances = 0
      this.#share(cell, undefined, BRANCH_MS, to)
    }
    if (this.#moving > 0) this.branches.moved(this.#moving, idle, now)
    return this.#moving > 0
  }

  /**
   * Moves an actor with a long turn ahead to an idle thread. If it cannot move, moves the actors that wait behind it.
   */
  #makeWay({ cell, cost }: Waiting, waiting: readonly Waiting[], to: number): void {
    if (this.#moves.isNewHere(cell) || this.#share(cell, cost, cost.gainMs(), to)) return
    for (const other of waiting.slice(0, MAX_MOVES_PER_THREAD)) this.#share(other.cell, undefined, cost.ms, to)
  }

  /**
   * Moves the actor, or loads its behavior on the target so that a later plan can. Returns false if the actor stays.
   * `cost` is the actor's next handler, if the move is made for the work of that.
   */
  #share(cell: Cell, cost: TurnCost | undefined, gainMs: number, to: number): boolean {
    const moves = this.#moves
    if (gainMs <= BASE_MOVE_MS || cell.turn !== undefined) return false
    if (cost !== undefined && moves.wasUnpaid(cell, cost.ms)) return false
    // The cooldown is shorter for actors with long turns, since a move costs little compared with such a turn.
    if (moves.isCoolingDown(cell, MAX_COOLDOWN_MS / Math.max(1, cost?.ms ?? 0)) || !moves.allows(cell, gainMs))
      return false
    void this.#track(moves.load(cell, to) ?? this.#move(cell, cost, to))
    return true
  }
  async #move(cell: Cell, cost: TurnCost | undefined, to: number): Promise<void> {
    const core = this.#core
    if (cost !== undefined) {
      const { protocol, method, ms } = cost
      const parting = { actor: cell.address.id, protocol, method, ms }
      core.calls.send(to, 'balance', ['parting', parting] satisfies BalanceNotice)
    }
    this.#moving++
    await this.#moves.move(cell, to)
    // Until other threads confirm the moved actor's earlier frames, it needs replies from this thread, so delay long
    // turns a little more (core/moving/sender-fence.ts).
    if (!core.handoffs.senders.isSettled) await core.sleep(SETTLE_MS)
    this.#moving--
  }
  async #track(work: Promise<void>): Promise<void> {
    if (this.#pending++ === 0) this.#pendingSince = this.#core.platform.now()
    await work
    if (--this.#pending > 0) return
    this.#isTrialPending = false
    this.#resume()
  }

  /**
   * True if the actor's long or unmeasured turn must wait, because it would block this thread while other actors are
   * moving away. The actor is then queued again later.
   */
  pauses(cell: Cell, cost: TurnCost): boolean {
    if (this.#pending === 0 || cell.extra?.attention === true) return false
    const pauseMs = !cost.isKnown && this.#isTrialPending ? MAX_TRIAL_PAUSE_MS : Math.min(cost.ms / 2, MAX_PAUSE_MS)
    const leftMs = this.#pendingSince + pauseMs - this.#core.platform.now()
    if (leftMs <= 0) return false
    this.#paused.add(cell)
    this.#cancelPause ??= this.#core.later(leftMs, () => this.#resume())
    return true
  }
  #resume(): void {
    this.#cancelPause?.()
    this.#cancelPause = undefined
    for (const cell of this.#paused) this.#core.scheduler.enqueue(cell)
    this.#paused.clear()
  }
}

function isUnstartedSibling({ status, parent }: Cell, child: Cell): boolean {
  return status === 'placed' && parent === child.parent
}

function idleThreads(core: BalanceThread): number[] {
  // Publish pending frames first: a thread that has not yet seen its messages only looks idle.
  core.platform.flush?.()
  return otherThreads(core, 'idle')
}
