// Starts the actors of a large tree deepest first. In spawn order, the whole tree would be alive before its first leaf
// ends. Deepest first, only the current branch and its siblings are. A tree consists of the children that an actor
// spawns in its first turns, and their descendants. The children of an older actor, such as a server, begin their own
// trees, so a large job does not delay the next one.
//
// Invariants:
// - The actors of one level start in spawn order.
// - No level below `#deepest` has a waiting actor.
// - The shallowest level periodically goes first, so an endless branch cannot starve the others.
import type { Cell } from '../cell.ts'
import { RingQueue } from '../queues/ring-queue.ts'

/**
 * A child joins its parent's spawn tree (recursively spawned actors, started deepest first to save memory) only if the
 * parent has run at most this many turns. Otherwise the child begins its own tree.
 */
const MAX_TURNS_OF_BRANCH = 16
/** The first this many actors of a spawn tree start in spawn order. Later ones start deepest first. */
export const MAX_ACTORS_IN_SPAWN_ORDER = 256
/** One start in this many goes to a spawn tree's shallowest actor, so that an endless branch cannot starve it. */
export const STARTS_PER_SHALLOWEST = 1024
/**
 * Each depth of a tree of spawning actors has a queue of unstarted actors. An emptied queue is kept for reuse only if
 * it has at most this many slots.
 */
const MAX_KEPT_SLOTS = 64

/** The actors of a spawn tree that have the same depth. */
export class TreeLevel {
  readonly tree: SpawnTree
  readonly depth: number
  readonly above: TreeLevel | undefined
  below: TreeLevel | undefined = undefined
  /** The actors of this level that are spawned but not yet started, in spawn order. */
  waiting: RingQueue<Cell> | undefined = undefined

  constructor(tree: SpawnTree, above: TreeLevel | undefined) {
    this.tree = tree
    this.above = above
    this.depth = above === undefined ? 0 : above.depth + 1
  }
}

/**
 * Returns the level at which a new child of `parent` waits for its depth-first start. Undefined if the child should
 * start in plain FIFO order, because the parent has run many turns or is a goroutine.
 */
export function levelBelow(parent: Cell): TreeLevel | undefined {
  // A goroutine counts as long-lived although its turn count never grows, so its children begin their own spawn trees.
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
  /** The number of actors that the tree has spawned. */
  spawns = 0
  #starts = 0
  #deepest = this.root

  get isSmall(): boolean {
    return this.spawns <= MAX_ACTORS_IN_SPAWN_ORDER
  }

  /** Queues an actor for a deepest-first start. Returns false while the tree is small: use the run queue instead. */
  add(cell: Cell, level: TreeLevel): boolean {
    this.spawns++
    if (this.isSmall) return false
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
    // Running actors keep a reference to their tree level, so free its empty start queue if that has grown large.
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
