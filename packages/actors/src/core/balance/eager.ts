// Eager balancing on one thread. It measures batches of turns and acts within milliseconds, whereas rounds (rounds.ts)
// take seconds. Compute-heavy actors move to idle threads (work-sharing.ts), and actors that exchange many messages
// move together (colocation.ts). New actors of such behaviors are then spawned on the same thread.
//
// Invariants:
// - Each thread decides for its own actors, and shares only its measurements of behaviors.
// - A thread that runs short turns, one actor at a time, reads the clock only when its scheduler does.
import type { Address } from '../actors/address.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { assertNever } from '../platform.ts'
import type { Balancer } from '../turns/balancer.ts'
import type { Cell } from '../turns/cell.ts'
import { Colocation } from './colocation.ts'
import { EagerMoves } from './eager-moves.ts'
import type { BalanceThread } from './thread.ts'
import { pendingQueue, type TurnCost, TurnCosts } from './turn-costs.ts'
import { LONG_TURN_MS, WorkSharing } from './work-sharing.ts'

/**
 * A turn of this length counts as slow. The thread then sends its buffered messages before the turn, and reads incoming
 * ones right after it, so that other threads do not wait.
 */
const MIN_SLOW_TURN_MS = 0.1
/** A thread broadcasts a handler's estimated turn duration again when it has grown or shrunk by this factor. */
const COST_CHANGE_FACTOR = 4
/**
 * New actors of behaviors that exchange many messages are placed on the same thread, as long as at most this time
 * passes from one spawn to the next, and up to a maximum group size.
 */
const MAX_SPAWN_GAP_MS = 20
const MAX_ACTORS_PLACED_TOGETHER = 1_024
const NO_TIME = -Infinity

/** A balancing notice between the threads of a process. Protocols and methods are identified by number. */
export type BalanceNotice =
  | readonly [kind: 'start']
  | readonly [kind: 'talks', protocol: number, thread: number]
  | readonly [kind: 'cost', protocol: number, method: number, ms: number]

/**
 * Applies a load-balancing hint from a thread of this process. The first one also turns on eager balancing here, which
 * moves actors within milliseconds instead of in periodic rounds.
 */
export function receiveNotice(core: BalanceThread, notice: BalanceNotice): void {
  const { scheduler } = core
  const balancer = scheduler.balancer instanceof EagerBalancer ? scheduler.balancer : new EagerBalancer(core)
  scheduler.balancer = balancer
  balancer.learn(notice)
}

/** Sends a load-balancing hint to all threads of the process, including this one. */
export function announce(core: BalanceThread, notice: BalanceNotice): void {
  receiveNotice(core, notice)
  for (const thread of core.others()) core.calls.send(thread, 'balance', notice)
}

class EagerBalancer implements Balancer {
  readonly #core: BalanceThread
  readonly #costs = new TurnCosts()
  readonly #moves: EagerMoves
  readonly #sharing: WorkSharing
  readonly #colocation: Colocation
  /**
   * The protocols whose actors were found to exchange many messages across threads. New actors of these are spawned
   * together.
   */
  readonly #talking = new Set<number>()
  /** The group of communicating actors that new spawns join: its thread, the time of its last spawn, and its size. */
  readonly #group = { thread: 0, placedAt: NO_TIME, size: 0 }
  /** The actor that ran the last timed batch of turns. `#measuredAt` is the time at which that batch ended. */
  #lastActor: Address | undefined = undefined
  #measuredAt = NO_TIME
  /**
   * True if this thread has done nothing since `#measuredAt`, which then serves as the next batch's start and saves a
   * clock read.
   */
  #isClockFresh = false

  constructor(core: BalanceThread) {
    this.#core = core
    this.#moves = new EagerMoves(core)
    this.#sharing = new WorkSharing(core, this.#costs, this.#moves, cost => this.#announceIfSlower(cost))
    this.#colocation = new Colocation(core, this.#costs, this.#moves, (actors, to) => this.#announceTalk(actors, to))
  }

  run(cell: Cell): void {
    const { scheduler } = this.#core
    this.#serve(cell)
    if (scheduler.ready === 0) this.#sharing.busySince = Infinity
    else if (this.#sharing.busySince === Infinity) this.#sharing.busySince = scheduler.now
  }
  #serve(cell: Cell): void {
    const { scheduler, closing } = this.#core
    const isWaitedFor = scheduler.ready > 0
    const queue = pendingQueue(cell)
    if (queue === undefined || closing) return this.#runUnmeasured(cell)
    const cost = this.#costs.ofNext(cell, queue)
    if (!cost.isKnown && cell.status === 'placed' && !this.#runsAfterTrial(cell, cost)) return
    const isSlow = cost.ms >= MIN_SLOW_TURN_MS || !cost.isKnown
    const needsPlan = cost.ms >= LONG_TURN_MS || (isWaitedFor && scheduler.now >= this.#sharing.dueAt)
    if (needsPlan && !this.#runsAfterPlan(cell, cost)) return
    if (isSlow) this.#prepareSlowTurn()
    const sender = this.#colocation.observe(cell, queue, cost)
    if (isSlow || isWaitedFor || scheduler.now > this.#measuredAt) this.#runMeasured(cell, cost)
    else this.#runUnmeasured(cell)
    if (sender === undefined) return
    this.#isClockFresh = false
    this.#colocation.follow(cell, sender)
  }

  /**
   * Moves actors to idle threads before `cell` runs its turns. Returns false if `cell` itself has left or must wait.
   */
  #runsAfterPlan(cell: Cell, cost: TurnCost): boolean {
    this.#isClockFresh = false
    this.#sharing.plan(cell, cost, cell.address === this.#lastActor ? NO_TIME : this.#measuredAt)
    return pendingQueue(cell) !== undefined && !(cost.ms >= LONG_TURN_MS && this.#sharing.pauses(cell, cost))
  }
  /**
   * Tries to move an unstarted child to an idle thread, in case its never-timed handler is slow. Returns true if the
   * actor should still run here now.
   */
  #runsAfterTrial(cell: Cell, cost: TurnCost): boolean {
    if (cell.parent === undefined) return true
    this.#isClockFresh = false
    this.#sharing.tryElsewhere(cell, cost)
    return pendingQueue(cell) !== undefined && !this.#sharing.pauses(cell, cost)
  }
  #prepareSlowTurn(): void {
    this.#isClockFresh = false
    this.#core.platform.flush?.()
    this.#core.scheduler.expectLongTurn()
  }
  #runUnmeasured(cell: Cell): void {
    this.#isClockFresh = false
    cell.run()
  }
  #runMeasured(cell: Cell, cost: TurnCost): void {
    const { platform, scheduler } = this.#core
    const startedAt = this.#isClockFresh ? Math.max(this.#measuredAt, scheduler.now) : platform.now()
    const turnsBefore = cell.turns
    cell.run()
    const endedAt = platform.now()
    this.#lastActor = cell.address
    this.#measuredAt = endedAt
    this.#isClockFresh = true
    const turns = (cell.turns - turnsBefore) | 0
    if (turns === 0) return
    cost.record((endedAt - startedAt) / turns + (platform.turnTime ?? 0))
    this.#costs.setLatest(cost)
    this.#announceIfFaster(cost)
    cost.spawns ||= cell.extra?.firstChild !== undefined
  }

  arrived(cell: Cell, epoch: number): void {
    this.#moves.arrived(cell, epoch)
  }

  chooseThread({ number }: Protocol): number {
    const { platform } = this.#core
    if (!this.#talking.has(number) || this.#costs.latestMs(number) >= LONG_TURN_MS) return platform.chooseThread()
    const group = this.#group
    const now = platform.now()
    const status = platform.threadStatus?.(group.thread) ?? 'unavailable'
    const isNewGroup = now - group.placedAt > MAX_SPAWN_GAP_MS
    if (isNewGroup) group.size = 0
    // An idle thread takes the next group as well, because it has already loaded and optimized the code.
    if (status === 'unavailable' || (isNewGroup && status === 'busy') || group.size >= MAX_ACTORS_PLACED_TOGETHER) {
      group.thread = platform.chooseThread()
      group.size = 0
    }
    group.placedAt = now
    group.size++
    return group.thread
  }

  learn(notice: BalanceNotice): void {
    switch (notice[0]) {
      case 'start':
        return
      case 'talks':
        this.#group.thread = notice[2]
        // Reset the cost estimates: turns measured while the actors were on different threads include the cost of their
        // frames.
        this.#costs.reset(notice[1])
        return void this.#talking.add(notice[1])
      case 'cost': {
        const cost = this.#costs.of(notice[1], notice[2])
        cost.adopt(notice[3])
        return this.#costs.setLatest(cost)
      }
      default:
        return assertNever(notice)
    }
  }
  #announceTalk(actors: readonly Address[], thread: number): void {
    for (const { protocol } of actors) {
      if (!this.#talking.has(protocol.number)) announce(this.#core, ['talks', protocol.number, thread])
    }
  }
  #announceIfSlower(cost: TurnCost): void {
    if (cost.ms >= MIN_SLOW_TURN_MS && cost.ms > cost.announcedMs * COST_CHANGE_FACTOR) this.#announceCost(cost)
  }
  /**
   * Tells the other threads that a handler has become much faster. A thread that moves all such turns away could not
   * measure that itself.
   */
  #announceIfFaster(cost: TurnCost): void {
    if (cost.announcedMs >= MIN_SLOW_TURN_MS && cost.ms * COST_CHANGE_FACTOR < cost.announcedMs)
      this.#announceCost(cost)
  }
  #announceCost({ protocol, method, ms }: TurnCost): void {
    announce(this.#core, ['cost', protocol, method, ms])
  }
}
