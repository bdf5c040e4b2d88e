// The run queue of a thread. Each runnable actor gets a batch of turns, and then goes to the back of the queue. The
// unstarted actors of a large spawn tree share one entry (spawn-tree.ts).
//
// Invariants:
// - Every runnable cell is in the queue exactly once (`cell.queued`).
// - The platform limits each time slice, so that timers, sockets and frames are served. The limit is checked between
//   turns.
// - A batch has at most MAX_BATCH_TURNS turns, which bounds how long a full mailbox delays the next actor.
// - An actor that grants leases also gets a batch at the start of each slice, so no renewal waits behind a flood.
// - While `sampling` is set, the next turn is measured, and the clock is read right after it.
import type { Address } from '../../actors/address.ts'
import type { Balancer } from './balancer.ts'
import type { Cell } from '../cell.ts'
import type { Platform } from '../../platform.ts'
import { RingQueue } from '../queues/ring-queue.ts'
import { levelBelow, SpawnTree } from './spawn-tree.ts'
import type { Turn, TurnContext } from '../turn.ts'
import { type Hook, hookWord, METHOD, NO_TURN, publishActor, TURN_WORDS } from '../current-turn.ts'

export type { Hook }

/** The maximum number of consecutive turns of one actor. */
export const MAX_BATCH_TURNS = 64
/**
 * The number of turns between two clock reads, each of which costs about one turn. If the turns between two reads took
 * more than LONG_INTERVAL_MS, the clock is read after every turn.
 */
const TURNS_PER_CLOCK_READ = 16
const LONG_INTERVAL_MS = 0.25
/**
 * A spawn tree (actors that recursively spawn children) has one run queue entry. Each time it is served, it may start
 * one actor per this many queued entries, so a long queue cannot starve it.
 */
const QUEUED_ACTORS_PER_START = 4

/** Is told of each sampled turn, which has taken `ms` and stands for `weight` turns. */
export interface TurnObserver {
  sampled(cell: Cell, method: number, from: Pick<Address, 'id'> | undefined, ms: number, weight: number): void
}

/** Measures the cost of a sample of turns (core/balance/sampling.ts). */
export interface TurnSampler {
  /** Set while somebody inspects the thread. */
  readonly observer: TurnObserver | undefined
  /** The number of turns to skip before the next measured one. */
  until: number
  /** The total number of turns since sampling started. */
  turns: number
  /** Called when a measured turn starts. `end` is called when its handler has returned. */
  begin(cell: Cell, turn: Turn): void
  end(now: number): void
}

export class Scheduler {
  readonly #platform: Platform
  readonly #queue = new RingQueue<Cell | SpawnTree>(64)
  #ready = 0
  /** The actors that grant leases, and may be in the queue. */
  readonly #leaseServers = new Set<Cell>()
  /**
   * The spawn tree (recursively spawned actors that share one run queue entry) whose actors are being started right
   * now. It is out of the run queue meanwhile.
   */
  #servedTree: SpawnTree | undefined = undefined
  #until = 0
  #turnsPerRead = TURNS_PER_CLOCK_READ
  /** The number of turns from the last clock read to the next. `#untilRead` counts those that remain. */
  #span = TURNS_PER_CLOCK_READ
  #untilRead = TURNS_PER_CLOCK_READ
  #readsEveryTurn = false
  #starts = 0
  #running = false
  /** True if an actor has run in this iteration of the event loop. The platform resets it. */
  hasRun = false
  /** The time of the last clock read. While turns run, it is at most TURNS_PER_CLOCK_READ turns old. */
  now = 0
  /** Since when actors have been waiting for a turn without a break. Infinity while none does. */
  busySince = Infinity
  /** True if the thread may have been idle since the clock was read, so that `now` can be of any age. */
  #mayHaveIdled = true
  /** Measures the cost of actors' turns, while sampling is enabled. */
  sampler: TurnSampler | undefined = undefined
  sampling = false
  /** Moves actors between batches, if the system enables eager balancing. */
  balancer: Balancer | undefined = undefined
  /** The callback that runs deferred work at the end of each slice. */
  readonly #after: () => void
  readonly #words: Int32Array
  /** The running method as last written to shared memory for stall reports, kept to skip redundant stores. */
  #published = NO_TURN
  /**
   * Saves the shared-memory record of the running turn, which stall reports read, while a nested lifecycle hook
   * overwrites it. A stack whose arrays are reused.
   */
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
  /** The number of actors that wait for a turn. */
  get ready(): number {
    return this.#ready
  }
  /** Yields the actors that wait for a turn, in run queue order. A spawn tree yields its shallowest actors first. */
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
    if (cell.loaded?.grantsLeases === true) this.#leaseServers.add(cell)
    if (++this.#ready === 1 && !this.#running) this.#platform.wake()
  }
  /** Calls `send`, and schedules the actors that its messages wake ahead of all other runnable actors. */
  sendAndScheduleReceiversFirst(send: () => void): void {
    const { count } = this.#queue
    send()
    for (let woken = this.#queue.count - count; woken > 0; woken--) this.#queue.rotate()
  }
  /** Queues a newly spawned child for its start. In a large spawn tree, deeper actors start first. */
  enqueueChild(cell: Cell, parent: Cell): void {
    const level = (cell.level = levelBelow(parent))
    if (level === undefined || cell.queued || !level.tree.add(cell, level)) return this.enqueue(cell)
    cell.queued = true
    if (!level.tree.queued) this.#queue.push(level.tree)
    level.tree.queued = true
    if (++this.#ready === 1 && !this.#running) this.#platform.wake()
  }

  /** Returns the time for an ask that arrives from another thread. The asks of one batch share a clock read. */
  arrivalTime(): number {
    if (!this.#mayHaveIdled) return this.now
    this.#mayHaveIdled = this.#ready === 0
    return (this.now = this.#platform.now())
  }

  /** Runs turns until no actor is runnable or the clock reaches `until`. Returns true if runnable actors remain. */
  run(until: number): boolean {
    const queue = this.#queue
    this.#running = true
    this.#mayHaveIdled = false
    this.now = this.#platform.now()
    this.busySince = Math.min(this.busySince, this.now)
    this.#until = until
    if (this.sampler === undefined) this.#untilRead = this.#turnsPerRead
    else this.#planClockRead(this.#span - this.#untilRead, this.sampler)
    try {
      if (this.#leaseServers.size > 0) this.#serveLeaseServers()
      while (queue.count > 0) {
        const entry = queue.shift()
        // A shape check is faster than `instanceof`, which walks the prototype chain.
        if ('address' in entry) this.#serve(entry)
        else this.#serveTree(entry)
        if (this.now >= until) break
      }
    } finally {
      this.#mayHaveIdled = queue.count === 0
      if (queue.count === 0) this.busySince = Infinity
      this.#running = false
      this.#words[METHOD] = this.#published = NO_TURN
      this.#after()
    }
    return queue.count > 0
  }
  #serve(cell: Cell): void {
    this.#ready--
    cell.queued = false
    this.hasRun = true
    publishActor(this.#words, cell.address)
    this.#published = NO_TURN
    if (this.balancer === undefined) cell.run()
    else this.balancer.run(cell)
  }
  /** If the last slice has left work, runs them ahead of it. They keep their places in the queue. */
  #serveLeaseServers(): void {
    for (const cell of this.#leaseServers) {
      if (!cell.queued) this.#leaseServers.delete(cell)
      else if (this.busySince < this.now && cell.status === 'running') {
        publishActor(this.#words, cell.address)
        this.#published = NO_TURN
        cell.run()
      }
    }
  }
  /** Starts a batch of a spawn tree's actors. The batch grows with the run queue, so busy actors cannot starve it. */
  #serveTree(tree: SpawnTree): void {
    let left = Math.max(MAX_BATCH_TURNS, this.#queue.count / QUEUED_ACTORS_PER_START)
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

  /** Writes the starting turn's method to shared memory, so that another thread can report where this one is stuck. */
  begins(head: number): void {
    if (head !== this.#published) this.#words[METHOD] = this.#published = head
  }
  /** Marks in shared memory that an actor's `state` function is running, so that a stall can be attributed to it. */
  beginsState(cell: Cell): void {
    this.#publishHook(cell, 'state')
  }
  #publishHook({ address }: Cell, hook: Hook): void {
    publishActor(this.#words, address)
    this.#words[METHOD] = this.#published = hookWord(hook)
  }
  /** Runs a lifecycle hook, possibly inside another actor's turn, and shows it as the current turn in stall reports. */
  inHook(cell: Cell, hook: Hook, run: (ctx: TurnContext) => unknown): unknown {
    const outer = (this.#outerWords[this.#hookDepth++] ??= new Int32Array(TURN_WORDS))
    copyWords(this.#words, outer)
    this.#publishHook(cell, hook)
    try {
      return run(cell.context!)
    } finally {
      this.#hookDepth--
      copyWords(outer, this.#words)
      this.#published = outer[METHOD]!
    }
  }

  /** Counts a finished turn. Returns true if the time slice is over. */
  turn(): boolean {
    if (--this.#untilRead > 0) return false
    const now = this.#platform.now()
    this.#turnsPerRead = now - this.now > LONG_INTERVAL_MS || this.#readsEveryTurn ? 1 : TURNS_PER_CLOCK_READ
    this.now = now
    if (this.sampler === undefined) this.#untilRead = this.#turnsPerRead
    else this.#planClockRead(this.#span, this.sampler)
    return now >= this.#until
  }

  /** Starts or ends the sampling. Without a sampler nothing counts the turns since the last clock read, so that restarts. */
  setSampler(sampler: TurnSampler | undefined): void {
    this.sampler = sampler
    this.sampling = false
    this.#span = this.#untilRead
  }

  /** Makes the scheduler read the clock right after the next turn, which may be long. */
  expectLongTurn(): void {
    this.#span -= this.#untilRead - 1
    this.#untilRead = 1
  }

  /** While this is on, a long turn always ends the slice, so that frames are read before the next turn starts. */
  readClockEveryTurn(isOn: boolean): void {
    this.#readsEveryTurn = isOn
    if (!isOn) return
    this.#turnsPerRead = 1
    this.expectLongTurn()
  }

  /** Counts an actor's start and periodically reads the clock, so a time slice with only starts and no turns ends. */
  countStart(): void {
    this.#starts = (this.#starts + 1) % TURNS_PER_CLOCK_READ
    if (this.#starts === 0) this.now = this.#platform.now()
  }

  /** While turn costs are sampled: sets how many turns run until the next clock read. `passed` turns have just run. */
  #planClockRead(passed: number, sampler: TurnSampler): void {
    sampler.turns += passed
    if (this.sampling && passed > 0) sampler.end(this.now)
    else sampler.until -= passed
    this.sampling = sampler.until <= 0
    this.#span = this.#untilRead = this.sampling ? 1 : Math.min(this.#turnsPerRead, sampler.until)
  }
}

function copyWords(from: Int32Array, to: Int32Array): void {
  for (let index = 0; index < TURN_WORDS; index++) to[index] = from[index]!
}
