// Chooses the branches of a spawn tree that move to idle threads. A branch is an unstarted actor that will spawn a
// subtree, so its move gains far more than its own turn, and only its result crosses between threads.
//
// Invariants:
// - A tree is divided only when it has proven large, or when the last tree of its handler has.
// - Each large tree justifies one early division, so the small trees that follow it stay whole.
// - After branches that were too small to pay for their moves, late divisions pause, for longer each time.
import type { Cell } from '../turns/cell.ts'
import type { TurnCost } from './turn-costs.ts'
import { backoffMs } from '../../client/backoff.ts'

/** A tree is large once its actors have taken this long. The branches of a smaller one are not worth their moves. */
const LARGE_TREE_MS = 25
/** What an actor costs apart from its first turn: its start, its answer and its stop. */
const ACTOR_MS = 0.001
/** A branch has paid for its move if it keeps its new thread busy for this long. */
export const BRANCH_MS = 1
const MIN_PAUSE_MS = 100
const MAX_PAUSE_MS = 1_600
const BRANCHES_PER_THREAD = 4
const ENOUGH_BRANCHES = 32
/** After a large tree, the thread tries to divide the handler's next tree at this many of its first starts. */
export const EARLY_CHANCES = 128

export interface Branch {
  readonly cell: Cell
  readonly cost: TurnCost
}

/** True for an unstarted actor of a large tree, whose next handler is known to spawn. */
export function isInLargeTree({ status, level }: Cell, { spawns, ms }: TurnCost): boolean {
  if (!spawns || status !== 'placed' || level === undefined) return false
  return level.tree.count > 0 && (level.tree.spawns - level.tree.count) * (ms + ACTOR_MS) >= LARGE_TREE_MS
}
/** True at the beginning of a tree that is expected to be large. A few moves can then divide all of its work. */
export function isNearRoot({ status, level }: Cell, { earlyChances }: TurnCost): boolean {
  return earlyChances > 0 && status === 'placed' && level?.tree.isSmall === true
}

export class BranchDealer {
  /** The threads that got the last branches. These have paid if no such thread is idle before `#paidAt`. */
  #targets: readonly number[] = []
  #paidAt = 0
  #pauses = 0
  /** Large trees are not divided before this time. */
  pausedUntil = 0

  /** Returns the branches that move to the idle threads, each with its target. */
  deal(waiting: readonly Branch[], idle: readonly number[], now: number): [Branch, number][] {
    if (this.#targets.some(thread => idle.includes(thread))) this.#judge(now)
    const isPaused = now < this.pausedUntil
    const branches = waiting.filter(
      ({ cell, cost }) => isNearRoot(cell, cost) || (!isPaused && isInLargeTree(cell, cost)),
    )
    return dealEvenly(branches, idle)
  }
  /** Notes that `count` of the dealt branches are moving. The others cannot, or wait for their module to load. */
  moved(count: number, targets: readonly number[], now: number): void {
    this.#targets = targets
    this.#paidAt = now + (BRANCH_MS * count) / targets.length
  }
  #judge(now: number): void {
    const hasPaid = now >= this.#paidAt
    this.#targets = []
    if (hasPaid) this.#pauses = 0
    else this.pausedUntil = now + backoffMs(MIN_PAUSE_MS, this.#pauses++, MAX_PAUSE_MS)
  }
}

/** Deals the branches nearest to the root to the idle threads and to this one. Returns those that move. */
function dealEvenly(branches: Branch[], idle: readonly number[]): [Branch, number][] {
  const hands = idle.length + 1
  if (branches.length < Math.min(BRANCHES_PER_THREAD * hands, ENOUGH_BRANCHES)) return []
  branches.sort((a, b) => a.cell.level!.depth - b.cell.level!.depth)
  return branches.slice(0, 2 * BRANCHES_PER_THREAD * hands).flatMap((branch, index): [Branch, number][] => {
    // Each round of dealing begins with another thread, because first children are often larger than later ones.
    const to = idle[(index + Math.floor(index / hands)) % hands]
    return to === undefined ? [] : [[branch, to]]
  })
}
