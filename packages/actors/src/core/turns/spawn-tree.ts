// Starts the actors of a large tree deepest first. In spawn order, the whole tree would be alive before its first leaf
// ends. Deepest first, only the current branch and its siblings are. A tree consists of the children that an actor
// spawns in its first turns, and their descendants. The children of an older actor, such as a server, begin their own
// trees, so a large job does not delay the next one.
//
// Invariants:
// - The actors of one level start in spawn order.
// - No level below `#deepest` has a waiting actor.
// - The shallowest level periodically goes first, so an endless branch cannot starve the others.
import type { Cell } from './cell.ts'
import { RingQueue } from './ring-queue.ts'

/** An actor's children belong to its tree if it spawns them within this many turns. */
const MAX_TURNS_OF_BRANCH = 16
/** This many actors of a tree start through the run queue, in the order of their spawns. */
export const MAX_ACTORS_IN_SPAWN_ORDER = 256
/** One start in this many goes to the shallowest waiting actor. */
export const STARTS_PER_SHALLOWEST = 1024
/** A level keeps its empty queue if that has at most this many slots. */
const MAX_KEPT_SLOTS = 64

/** The actors of a tree that have the same depth. */
export class TreeLevel {
  readonly tree: SpawnTree
  readonly depth: number
  readonly above: TreeLevel | undefined
  below: TreeLevel | undefined = undefined
  /** The actors that have not started. */
  waiting: RingQueue<Cell> | undefined = undefined

  constructor(tree: SpawnTree, above: TreeLevel | undefined) {
    this.tree = tree
    this.above = above
    this.depth = above === undefined ? 0 : above.depth + 1
  }
}

/** The level of a child that `parent` spawns now. Undefined if the child does not belong to the parent's tree. */
export function levelBelow(parent: Cell): TreeLevel | undefined {
  // A goroutine has no turns, and may run forever.
  if (parent.turns >>> 0 > MAX_TURNS_OF_BRANCH || parent.extra?.run !== undefined) return undefined
  const level = (parent.level ??= new SpawnTree().root)
  return (level.below ??= new TreeLevel(level.tree, level))
}

export class SpawnTree {
  readonly root: TreeLevel = new TreeLevel(this, undefined)
  /** Whether the tree is in the run queue, or the scheduler is serving it. */
  queued = false
  /** The number of the tree's actors that wait for their start. */
  count = 0
  #spawns = 0
  #starts = 0
  #deepest = this.root

  /** Adds an actor that waits for its start. Returns false, and does not keep it, while the tree is small. */
  add(cell: Cell, level: TreeLevel): boolean {
    if (this.#spawns < MAX_ACTORS_IN_SPAWN_ORDER) {
      this.#spawns++
      return false
    }
    ;(level.waiting ??= new RingQueue(4)).push(cell)
    if (this.count++ === 0 || level.depth > this.#deepest.depth) this.#deepest = level
    return true
  }

  /** Takes the actor that starts next. `count` must be above 0. */
  take(): Cell {
    let level: TreeLevel
    this.#starts = (this.#starts + 1) % STARTS_PER_SHALLOWEST
    if (this.#starts === 0) {
      for (level = this.root; !level.waiting?.count;) level = level.below!
    } else {
      for (level = this.#deepest; !level.waiting?.count;) level = level.above!
      this.#deepest = level
    }
    const cell = level.waiting.shift()
    // Long-lived actors keep their level alive, so release a queue that has grown large.
    if (level.waiting.count === 0 && level.waiting.capacity > MAX_KEPT_SLOTS) level.waiting = undefined
    this.count--
    return cell
  }

  /** The actors that wait for their start, the shallowest first. */
  *waiting(): Iterable<Cell> {
    for (let level: TreeLevel | undefined = this.root; level !== undefined; level = level.below) {
      for (let index = 0; index < (level.waiting?.count ?? 0); index++) yield level.waiting!.at(index)
    }
  }
}
