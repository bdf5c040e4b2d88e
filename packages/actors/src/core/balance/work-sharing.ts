// A busy thread gives waiting actors to threads that have nothing to do. An idle thread cannot take them itself, as
// those of Go and Erlang do: only the thread that has a JavaScript object can read it. So the busy thread looks for idle
// ones between its batches, and above all before each turn that it expects to be long.
//
// Invariants: a thread plans again only when the moves of its last plan have ended. A move needs several answers from
// its source, so long turns wait while one is under way, but for at most half of their own time. Turns that are known
// to be short never wait.
import type { Cell } from '../turns/cell.ts'
import type { EagerMoves } from './eager-moves.ts'
import { BASE_MOVE_MS } from './move-cost.ts'
import type { BalanceThread } from './thread.ts'
import { pendingQueue, type TurnCost, type TurnCosts } from './turn-costs.ts'

/** A shorter turn gains nothing on another thread, because its messages would then cross threads. */
const MIN_SHARED_TURN_MS = 0.01
/** A turn of this length delays the other actors of its thread noticeably. */
export const LONG_TURN_MS = 4
/** A thread keeps a short burst: it shares only if this much work waits, or if it has been busy for this long. */
const MIN_BACKLOG_MS = 2
const MIN_BUSY_MS = 4
/** An actor with a larger part of all waiting work would only leave this thread idle instead. */
const MAX_PART_OF_BACKLOG = 0.9
/** An actor is expected to get as many turns again as it has had, up to this many. */
const MAX_EXPECTED_TURNS = 64
/** What an unstarted actor of a large tree is taken to be worth, with all that it will spawn. */
const BRANCH_MS = 1
const MAX_BRANCHES_PER_THREAD = 4
const MAX_MOVES_PER_THREAD = 32
const MAX_SCANNED_ACTORS = 256
/** The time between two plans doubles from the first value to the second while they find nothing to move. */
const MIN_PLAN_INTERVAL_MS = 0.5
const MAX_PLAN_INTERVAL_MS = 4
const MAX_COOLDOWN_MS = 1_000
const MAX_PAUSE_MS = 250
/** How long children wait for a trial, which may need a module loaded. */
const MAX_TRIAL_PAUSE_MS = 150
/** How long a source waits for the other threads to confirm what a moved actor had sent. */
const SETTLE_MS = 1
/** An actor that ran this recently is likely to need its thread again during a long turn. */
const RECENT_TURN_MS = 1_000

/** An actor in the run queue. */
interface Waiting {
  readonly cell: Cell
  readonly cost: TurnCost
  /** The expected time of the turns that it has messages for. */
  readonly workMs: number
}

export class WorkSharing {
  readonly #core: BalanceThread
  readonly #costs: TurnCosts
  readonly #moves: EagerMoves
  readonly #onShared: (cost: TurnCost) => void
  /** When the next plan is due. A long turn gets one in any case. */
  dueAt = 0
  /** Since when the run queue has not been empty; Infinity if the last batch has left it so. */
  busySince = Infinity
  #intervalMs = MIN_PLAN_INTERVAL_MS
  #moving = 0
  /** Moves and loads that are under way, and since when there have been any. */
  #pending = 0
  #pendingSince = 0
  #isTrialPending = false
  /** The actors whose long turns wait for those. */
  readonly #paused = new Set<Cell>()
  #cancelPause: (() => void) | undefined = undefined

  /** `onShared` gets the cost of each handler for whose sake an actor is about to move. */
  constructor(core: BalanceThread, costs: TurnCosts, moves: EagerMoves, onShared: (cost: TurnCost) => void) {
    this.#core = core
    this.#costs = costs
    this.#moves = moves
    this.#onShared = onShared
  }

  /** Plans before the batch of `cell`, which may move, too. `otherRanAt`: when the last batch ended, if it was another actor's. */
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
   * Before the first turn of a handler, in a child that has not started. The turn may be long, and its siblings could not
   * leave during it. So this child goes to an idle thread, and one sibling to each further one. One of them stays.
   */
  tryElsewhere(cell: Cell, cost: TurnCost): void {
    if (cost.hasHadTrial || this.#pending > 0) return
    const idle = idleThreads(this.#core)
    const siblings = idle.length === 0 ? [] : this.#waiting().filter(other => isUnstartedSibling(other.cell, cell))
    const children = [cell, ...siblings.map(sibling => sibling.cell)].slice(0, Math.min(idle.length, siblings.length))
    for (const [index, child] of children.entries()) this.#give(child, undefined, LONG_TURN_MS, idle[index]!)
    this.#isTrialPending = this.#pending > 0
    // After a load the trial is still to come.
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
      let givenMs = 0
      let given = 0
      while (candidates.length > 0 && given < MAX_MOVES_PER_THREAD && givenMs < shareMs) {
        const { cell, cost, workMs } = candidates.at(-1)!
        if (given > 0 && givenMs + workMs / 2 > shareMs) break
        candidates.pop()
        if (workMs > totalMs * MAX_PART_OF_BACKLOG) continue
        if (!this.#give(cell, cost, workMs + cost.ms * Math.min(cell.turns >>> 0, MAX_EXPECTED_TURNS), to)) continue
        givenMs += workMs
        given++
        hasShared = true
      }
    }
    return hasShared
  }

  /** The turns of a large tree may be short, but its shallowest unstarted actors have whole branches before them. */
  #shareBranches(waiting: readonly Waiting[], idle: readonly number[]): boolean {
    const branches = waiting.filter(({ cell, cost }) => cost.spawns && cell.status === 'placed' && isInLargeTree(cell))
    branches.sort((a, b) => a.cell.level!.depth - b.cell.level!.depth)
    let given = 0
    for (const { cell, cost } of branches.slice(
      0,
      Math.min(MAX_BRANCHES_PER_THREAD * idle.length, branches.length / 2),
    )) {
      if (this.#give(cell, cost, BRANCH_MS, idle[given % idle.length]!)) given++
    }
    return given > 0
  }

  /** An actor with a long turn ahead goes to an idle thread. If it cannot, the actors that wait behind it go. */
  #makeWay({ cell, cost }: Waiting, waiting: readonly Waiting[], to: number): void {
    if (this.#moves.isNewHere(cell) || this.#give(cell, cost, cost.ms, to)) return
    for (const other of waiting.slice(0, MAX_MOVES_PER_THREAD)) this.#give(other.cell, undefined, cost.ms, to)
  }

  /** Moves the actor, or has its behavior loaded so that a later plan can. False if the actor stays. */
  #give(cell: Cell, cost: TurnCost | undefined, gainMs: number, to: number): boolean {
    const moves = this.#moves
    if (gainMs <= BASE_MOVE_MS || cell.turn !== undefined) return false
    // A move costs little beside a long turn, however often the actor has moved.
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
    // Until then the actor's messages to others need answers of this thread (core/moving/sender-fence.ts).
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

  /** Whether a turn that is long, or may be, has to wait for moves. If so, the actor is queued again later. */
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

/** The other host threads that have nothing to do. Each thread lists them in another order, so that few choose alike. */
function idleThreads({ platform }: BalanceThread): number[] {
  // A thread that has yet to see the messages for it only looks idle.
  platform.flush?.()
  const hosts = platform.threads - 1
  const idle: number[] = []
  for (let step = 0; step < hosts; step++) {
    const thread = platform.current(1 + ((platform.thread + step) % hosts))
    if (thread !== platform.thread && platform.threadStatus?.(thread) === 'idle') idle.push(thread)
  }
  return idle
}
