// Which actor's turn it is: one queue of the actors that have something to do, each served for a batch of turns, then
// put at the end again. The actors of a large tree that have not started share one place in it (spawn-tree.ts).
//
// Invariants: a cell is in the queue at most once (`cell.queued`); every cell that can run is in it. The platform says
// until when a slice lasts, so that timers, sockets and other threads' frames are served; it is measured between turns.
// A batch ends after BATCH turns, so that a full mailbox delays the next actor by no more than those. While `sampling`,
// the turn that begins next is looked at, and the clock right behind it.
import type { Balancer } from './balancer.ts'
import type { Cell } from './cell.ts'
import type { Platform } from '../platform.ts'
import { RingQueue } from './ring-queue.ts'
import { levelBelow, SpawnTree } from './spawn-tree.ts'
import type { Turn, TurnContext } from './turn.ts'
import { type Hook, hookWord, METHOD, NO_TURN, noteActor, TURN_WORDS } from './current-turn.ts'

export type { Hook }

/** Turns of one actor before the next one's. */
export const BATCH = 64
/**
 * Turns between two looks at the clock, which costs about as much as a turn; 1 as soon as turns turn out to be long.
 */
const LOOK = 16
const LONG = 0.25
/** In a long queue, a tree gets one start for this many other entries. Parents need turns to end their branches. */
const QUEUED_ACTORS_PER_START = 4

/** Finds out what turns cost (core/balance/sampling.ts). */
export interface Sampler {
  /** Turns to let pass before the next one that is looked at. */
  until: number
  /** All turns since it began. */
  turns: number
  /** The turn that begins is the one to look at; and it has returned. */
  begin(cell: Cell, turn: Turn): void
  end(now: number): void
}

export class Scheduler {
  readonly #platform: Platform
  readonly #queue = new RingQueue<Cell | SpawnTree>(64)
  #ready = 0
  /** The tree whose batch runs. It is not in the queue meanwhile. */
  #servedTree: SpawnTree | undefined = undefined
  #until = 0
  #look = LOOK
  /** Turns from the last look to the next one, and those of them that are left. */
  #span = LOOK
  #untilLook = LOOK
  #starts = 0
  #running = false
  #sole: Cell | undefined = undefined
  #several = false
  /** The clock as of its last look: late by at most LOOK turns while turns run. */
  now = 0
  /** Finds out what actors cost, where somebody wants to know. */
  sampler: Sampler | undefined = undefined
  sampling = false
  /** Moves actors between batches, if the system has asked for that. */
  balancer: Balancer | undefined = undefined
  /** Runs when a slice ends: what was put off to then. */
  readonly #after: () => void
  readonly #words: Int32Array
  /** What they say of the message, where that is known to be so. */
  #noted = NO_TURN
  /** The words of the turns that hooks have interrupted, reused from one hook to the next. */
  readonly #outerWords: Int32Array[] = []
  #hookDepth = 0

  constructor(platform: Platform, after: () => void) {
    this.#platform = platform
    this.#after = after
    this.#words = platform.turnWords ?? new Int32Array(TURN_WORDS)
    this.#words[METHOD] = NO_TURN
    this.now = platform.now()
  }

  get running(): boolean {
    return this.#running
  }
  /** How many actors wait for their turn. */
  get ready(): number {
    return this.#ready
  }
  /** The actors that wait for their turn, in the order of the queue. Those of a tree come shallowest first. */
  *waiting(): Iterable<Cell> {
    for (let index = 0; index < this.#queue.count; index++) {
      const entry = this.#queue.at(index)
      if (entry instanceof SpawnTree) yield* entry.waiting()
      else yield entry
    }
    if (this.#servedTree !== undefined) yield* this.#servedTree.waiting()
  }

  enqueue(cell: Cell): void {
    if (cell.queued) return
    cell.queued = true
    this.#queue.push(cell)
    if (++this.#ready === 1 && !this.#running) this.#platform.wake()
  }
  /** Queues a child for its start. In a large tree, deeper actors start before it. */
  enqueueChild(cell: Cell, parent: Cell): void {
    const level = (cell.level = levelBelow(parent))
    if (level === undefined || cell.queued || !level.tree.add(cell, level)) return this.enqueue(cell)
    cell.queued = true
    if (!level.tree.queued) this.#queue.push(level.tree)
    level.tree.queued = true
    if (++this.#ready === 1 && !this.#running) this.#platform.wake()
  }

  /** Runs turns until none is ready or the clock says `until`; true when more are ready. */
  run(until: number): boolean {
    const queue = this.#queue
    this.#running = true
    this.now = this.#platform.now()
    this.#until = until
    if (this.sampler === undefined) this.#untilLook = this.#look
    else this.#lookAfter(this.#span - this.#untilLook, this.sampler)
    try {
      while (queue.count > 0) {
        const entry = queue.shift()
        // A check of the object's shape, where `instanceof` would walk its prototypes.
        if ('address' in entry) this.#serve(entry)
        else this.#serveTree(entry)
        if (this.now >= until) break
      }
    } finally {
      this.#running = false
      this.#words[METHOD] = this.#noted = NO_TURN
      this.#after()
    }
    return queue.count > 0
  }
  #serve(cell: Cell): void {
    this.#ready--
    cell.queued = false
    this.#note(cell)
    noteActor(this.#words, cell.address)
    this.#noted = NO_TURN
    if (this.balancer === undefined) cell.run()
    else this.balancer.run(cell)
  }
  /** Starts a batch of the tree's actors. The batch grows with the queue, so that busy actors cannot starve a tree. */
  #serveTree(tree: SpawnTree): void {
    let left = Math.max(BATCH, this.#queue.count / QUEUED_ACTORS_PER_START)
    this.#servedTree = tree
    try {
      do this.#serve(tree.take())
      while (--left > 0 && tree.count > 0 && this.now < this.#until)
    } finally {
      this.#servedTree = undefined
      tree.queued = tree.count > 0
      if (tree.queued) this.#queue.push(tree)
    }
  }

  /** The only actor that has run since `settled`, if there is only one: whose a stray rejection must be. */
  get suspect(): Cell | undefined {
    return this.#several ? undefined : this.#sole
  }
  /** What ran until now has no part in what happens next. */
  settled(): void {
    this.#sole = undefined
    this.#several = false
  }
  #note(cell: Cell): void {
    if (this.#sole === undefined) this.#sole = cell
    else if (this.#sole !== cell) this.#several = true
  }

  /** A turn begins, of the actor that was given its time last. `head`: its message's. */
  begins(head: number): void {
    if (head !== this.#noted) this.#words[METHOD] = this.#noted = head
  }
  /** An actor's state is made, in no turn. */
  beginsState(cell: Cell): void {
    this.#says(cell, 'state')
  }
  #says({ address }: Cell, hook: Hook): void {
    noteActor(this.#words, address)
    this.#words[METHOD] = this.#noted = hookWord(hook)
  }
  /** Runs a hook, perhaps in the middle of somebody's turn. */
  inHook(cell: Cell, hook: Hook, run: (ctx: TurnContext) => unknown): unknown {
    const outer = (this.#outerWords[this.#hookDepth++] ??= new Int32Array(TURN_WORDS))
    copyWords(this.#words, outer)
    this.#says(cell, hook)
    try {
      return run(cell.context!)
    } finally {
      this.#hookDepth--
      copyWords(outer, this.#words)
      this.#noted = outer[METHOD]!
    }
  }

  /** Counts a turn; true when the slice is over. */
  turn(): boolean {
    if (--this.#untilLook > 0) return false
    const now = this.#platform.now()
    this.#look = now - this.now > LONG ? 1 : LOOK
    this.now = now
    if (this.sampler === undefined) this.#untilLook = this.#look
    else this.#lookAfter(this.#span, this.sampler)
    return now >= this.#until
  }

  /** The next turn may be long, so the clock is read right after it. */
  expectLongTurn(): void {
    this.#span -= this.#untilLook - 1
    this.#untilLook = 1
  }

  /** Counts the start of an actor. A tree that grows in `started` hooks has no turns, and its slice must end, too. */
  countStart(): void {
    this.#starts = (this.#starts + 1) % LOOK
    if (this.#starts === 0) this.now = this.#platform.now()
  }

  /** Chooses when to look at the clock next; so many turns have passed since that was last done. */
  #lookAfter(passed: number, sampler: Sampler): void {
    sampler.turns += passed
    if (this.sampling && passed > 0) sampler.end(this.now)
    else sampler.until -= passed
    this.sampling = sampler.until <= 0
    this.#span = this.#untilLook = this.sampling ? 1 : Math.min(this.#look, sampler.until)
  }
}

function copyWords(from: Int32Array, to: Int32Array): void {
  for (let index = 0; index < TURN_WORDS; index++) to[index] = from[index]!
}
