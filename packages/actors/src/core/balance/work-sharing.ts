// Work sharing: a busy thread moves waiting actors to idle threads. Work stealing, as in Go and Erlang, is impossible
// because only the owning thread can read a JavaScript object. So the busy thread looks for idle threads between its
// batches, and especially before a turn that it expects to be long.
//
// Invariants:
// - A thread plans again only after the moves of its last plan have ended.
// - A move needs several answers from its source, so long turns wait for it, but for at most half of their own
//   duration.
// - Turns that are known to be short never wait.
import type { Cell } from '../turns/cell.ts'
import type { EagerMoves } from './eager-moves.ts'
import { BASE_MOVE_MS } from './move-cost.ts'
import type { BalanceThread } from './thread.ts'
import { pendingQueue, type TurnCost, type TurnCosts } from './turn-costs.ts'

/**
 * Actors with shorter turns are not moved to idle threads: cross-thread messaging would cost more than the move gains.
 */
const MIN_SHARED_TURN_MS = 0.01
/** A turn of this length delays the other actors of its thread noticeably. */
export const LONG_TURN_MS = 4
/**
 * A thread moves actors to idle threads only if its queued turns add up to this time, or if its run queue has been
 * non-empty for MIN_BUSY_MS.
 */
const MIN_BACKLOG_MS = 2
const MIN_BUSY_MS = 4
/**
 * An actor that has more than this fraction of its thread's queued work is not moved to an idle thread, because that
 * would only leave this thread idle.
 */
const MAX_PART_OF_BACKLOG = 0.9
/** To estimate a move's gain, an actor is assumed to run as many more turns as it has run so far, up to this limit. */
const MAX_EXPECTED_TURNS = 64
/**
 * The assumed gain of moving an unstarted actor of a large actor tree to an idle thread, counting all that it will
 * spawn.
 */
const BRANCH_MS = 1
const MAX_BRANCHES_PER_THREAD = 4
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
  readonly #onShared: (cost: TurnCost) => void
  /**
   * The time at which this thread next looks for actors to move to idle threads. Before a long turn it looks
   * regardless.
   */
  dueAt = 0
  /** The time since which the run queue has been non-empty; Infinity if the last batch emptied it. */
  busySince = Infinity
  #intervalMs = MIN_PLAN_INTERVAL_MS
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

  /**
   * `onShared` is called with a handler's estimated turn duration whenever an actor moves to an idle thread to run it.
   */
  constructor(core: BalanceThread, costs: TurnCosts, moves: EagerMoves, onShared: (cost: TurnCost) => void) {
    this.#core = core
    this.#costs = costs
    this.#moves = moves
    this.#onShared = onShared
  }

  /**
   * Moves actors to idle threads before `cell` runs its next batch of turns; `cell` itself may move. `otherRanAt` is
   * the end time of the last batch, if that was another actor's.
   */
  plan(cell: Cell, cost: TurnCost, otherRanAt: number): void {
    const { scheduler } = this.#core
    const idle = this.#moving > 0 ? [] : idleThreads(this.#core)
    if (idle.length > 0) {
      const current = { cell, cost, workMs: cost.ms * pendingQueue(cell)!.count }
      const waiting = this.#waiting()
      const hasShared = this.#shareBacklog(current, waiting, idle) || this.#shareBranches(waiting, idle)
      const isInTheWay = waiting.length > 0 || scheduler.now - otherRanAt < RECENT_TURN_MS
      if (!hasShared && cost.ms >= LONG_TURN_MS && isInTheWay) this.#makeWay(current, waiting, idle[0]!)
      this.#intervalMs = hasShared ? MIN_PLAN_INTERVAL_MS : Math.min(2 * this.#intervalMs, MAX_PLAN_INTERVAL_MS)
    }
    this.dueAt = scheduler.now + this.#intervalMs
  }

  /**
   * Before the first run of a handler of unknown duration, moves the unstarted child `cell` and its unstarted siblings
   * to idle threads, one to each: a long turn here would keep them from leaving. At least one stays.
   */
  tryElsewhere(cell: Cell, cost: TurnCost): void {
    if (cost.hasHadTrial || this.#pending > 0) return
    const idle = idleThreads(this.#core)
    const siblings = idle.length === 0 ? [] : this.#waiting().filter(other => isUnstartedSibling(other.cell, cell))
    const children = [cell, ...siblings.map(sibling => sibling.cell)].slice(0, Math.min(idle.length, siblings.length))
    for (const [index, child] of children.entries()) this.#share(child, undefined, LONG_TURN_MS, idle[index]!)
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
    const candidates = waiting.filter(({ cost }) => cost.ms >= MIN_SHARED_TURN_MS)
    let hasShared = false
    for (const to of idle) {
      let movedMs = 0
      let movedCount = 0
      while (candidates.length > 0 && movedCount < MAX_MOVES_PER_THREAD && movedMs < shareMs) {
        const { cell, cost, workMs } = candidates.at(-1)!
        if (movedCount > 0 && movedMs + workMs / 2 > shareMs) break
        candidates.pop()
        if (workMs > totalMs * MAX_PART_OF_BACKLOG) continue
        if (!this.#share(cell, cost, workMs + cost.ms * Math.min(cell.turns >>> 0, MAX_EXPECTED_TURNS), to)) continue
        movedMs += workMs
        movedCount++
        hasShared = true
      }
    }
    return hasShared
  }

  /**
   * Moves to idle threads the unstarted actors nearest to the root of a large parent-child tree. Their turns may be
   * short, but each will spawn a whole subtree.
   */
  #shareBranches(waiting: readonly Waiting[], idle: readonly number[]): boolean {
    const branches = waiting.filter(({ cell, cost }) => cost.spawns && cell.status === 'placed' && isInLargeTree(cell))
    branches.sort((a, b) => a.cell.level!.depth - b.cell.level!.depth)
    let movedCount = 0
    for (const { cell, cost } of branches.slice(
      0,
      Math.min(MAX_BRANCHES_PER_THREAD * idle.length, branches.length / 2),
    )) {
      if (this.#share(cell, cost, BRANCH_MS, idle[movedCount % idle.length]!)) movedCount++
    }
    return movedCount > 0
  }

  /**
   * Moves an actor with a long turn ahead to an idle thread. If it cannot move, moves the actors that wait behind it.
   */
  #makeWay({ cell, cost }: Waiting, waiting: readonly Waiting[], to: number): void {
    if (this.#moves.isNewHere(cell) || this.#share(cell, cost, cost.ms, to)) return
    for (const other of waiting.slice(0, MAX_MOVES_PER_THREAD)) this.#share(other.cell, undefined, cost.ms, to)
  }

  /**
   * Moves the actor, or loads its behavior on the target so that a later plan can. Returns false if the actor stays.
   */
  #share(cell: Cell, cost: TurnCost | undefined, gainMs: number, to: number): boolean {
    const moves = this.#moves
    if (gainMs <= BASE_MOVE_MS || cell.turn !== undefined) return false
    // The cooldown is shorter for actors with long turns, since a move costs little compared with such a turn.
    if (moves.isCoolingDown(cell, MAX_COOLDOWN_MS / Math.max(1, cost?.ms ?? 0)) || !moves.allows(cell, gainMs))
      return false
    if (cost !== undefined) this.#onShared(cost)
    void this.#track(moves.load(cell, to) ?? this.#move(cell, to))
    return true
  }
  async #move(cell: Cell, to: number): Promise<void> {
    const core = this.#core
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
function isInLargeTree({ level }: Cell): boolean {
  return level !== undefined && level.tree.count > 0
}

/**
 * Returns the other idle worker threads. Each thread lists them in a different order, so that few pick the same one.
 */
function idleThreads({ platform }: BalanceThread): number[] {
  // Publish pending frames first: a thread that has not yet seen its messages only looks idle.
  platform.flush?.()
  const hosts = platform.threads - 1
  const idle: number[] = []
  for (let step = 0; step < hosts; step++) {
    const thread = platform.current(1 + ((platform.thread + step) % hosts))
    if (thread !== platform.thread && platform.threadStatus?.(thread) === 'idle') idle.push(thread)
  }
  return idle
}
