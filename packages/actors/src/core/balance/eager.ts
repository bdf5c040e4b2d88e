// Eager balancing on one thread. It measures batches of turns and acts within milliseconds, whereas rounds (rounds.ts)
// take seconds. Compute-heavy actors move to idle threads (work-sharing.ts), and actors that exchange many messages
// move together (colocation.ts). Both follow cost-model.ts, and so does the placement of new actors and goroutines.
//
// Invariants:
// - Each thread decides for its own actors, and shares only its measurements of behaviors.
// - A batch of light turns from a local sender costs one look-up, except once in SAMPLE_INTERVAL_MS.
import type { Address } from '../actors/address.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { ASKED } from '../frames/message.ts'
import { assertNever } from '../platform.ts'
import type { Balancer } from '../turns/scheduling/balancer.ts'
import type { Cell } from '../turns/cell.ts'
import { run as runTurns } from '../turns/turns.ts'
import { EARLY_CHANCES, isInLargeTree, isNearRoot } from './branches.ts'
import { absentSender, Colocation } from './colocation.ts'
import { LONG_TURN_MS } from './cost-model.ts'
import { EagerMoves } from './eager-moves.ts'
import { GoroutineCosts } from './goroutine-costs.ts'
import { GoroutinePlacement } from './goroutine-placement.ts'
import { otherThreads } from './host-threads.ts'
import type { BalanceNotice } from './notices.ts'
import { samplerOf } from './sampling.ts'
import { SpawnPlacement } from './spawn-placement.ts'
import type { BalanceThread } from './thread.ts'
import { pendingQueue, type TurnCost, TurnCosts } from './turn-costs.ts'
import { WorkSharing } from './work-sharing.ts'

/**
 * A turn of this length counts as slow. The thread then sends its buffered messages before the turn, and reads incoming
 * ones right after it, so that other threads do not wait.
 */
const MIN_SLOW_TURN_MS = 0.1
/** A thread broadcasts a handler's estimated turn duration again when it has grown or shrunk by this factor. */
const COST_CHANGE_FACTOR = 4
/** A handler with light turns is timed this often, since timing a turn costs as much as the turn. */
const SAMPLE_INTERVAL_MS = 0.25
const NO_TIME = -Infinity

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
  readonly #placement: SpawnPlacement
  readonly #goroutineCosts: GoroutineCosts
  readonly #goroutinePlacement: GoroutinePlacement
  /** The actor that ran the last timed batch of turns. `#measuredAt` is the time at which that batch ended. */
  #lastActor: Address | undefined = undefined
  #measuredAt = NO_TIME

  constructor(core: BalanceThread) {
    const costs = this.#costs
    const moves = (this.#moves = new EagerMoves(core))
    const placement = (this.#placement = new SpawnPlacement(core))
    this.#core = core
    // Sampling that began with the first round would make V8 discard the code that it had optimized by then.
    samplerOf(core)
    this.#sharing = new WorkSharing(core, costs, moves)
    this.#colocation = new Colocation({ core, costs, moves, placement, announce: notice => announce(core, notice) })
    this.#goroutinePlacement = new GoroutinePlacement(core, placement)
    this.#goroutineCosts = new GoroutineCosts(core, (protocol, computes) => {
      if (this.#goroutinePlacement.computes.get(protocol) !== computes)
        announce(core, ['goroutine', protocol, computes])
    })
  }

  run(cell: Cell): void {
    const queue = pendingQueue(cell)
    if (queue !== undefined) {
      const cost = this.#costs.ofNext(cell, queue)
      const sender = absentSender(queue)
      if (this.#core.scheduler.now >= cost.sampleAt) return this.#planAndRun(cell, cost, sender)
      if (sender !== undefined && this.#colocation.isApart(sender)) return this.#runApart(cell, cost, sender)
    }
    cell.run()
  }
  #runApart(cell: Cell, cost: TurnCost, sender: Address): void {
    const turnsBefore = cell.turns
    cell.run()
    this.#colocation.record(cell, cost, (cell.turns - turnsBefore) | 0, sender)
  }
  #planAndRun(cell: Cell, cost: TurnCost, sender: Address | undefined): void {
    const { scheduler, platform, phase } = this.#core
    const sharing = this.#sharing
    if (phase.isStoppingAll) return cell.run()
    sharing.busySince = scheduler.ready === 0 ? Infinity : Math.min(sharing.busySince, scheduler.now)
    if (!cost.isKnown && cell.status === 'placed' && !this.#runsAfterTrial(cell, cost)) return
    const isDividing = isNearRoot(cell, cost) && otherThreads(this.#core, 'idle').length > 0
    if (isDividing) cost.earlyChances--
    if ((isDividing || this.#needsPlan(cell, cost)) && !this.#runsAfterPlan(cell, cost)) return
    if (cost.ms >= MIN_SLOW_TURN_MS || !cost.isKnown) {
      platform.flush?.()
      scheduler.expectLongTurn()
    }
    const turns = this.#runMeasured(cell, cost)
    if (turns > 0) this.#colocation.record(cell, cost, turns, sender)
    if (isDividing) cost.sampleAt = 0
    if (scheduler.ready === 0) sharing.busySince = Infinity
  }
  #needsPlan(cell: Cell, cost: TurnCost): boolean {
    const { ready, now } = this.#core.scheduler
    const isLarge = isInLargeTree(cell, cost)
    if (isLarge) cost.earlyChances = EARLY_CHANCES
    if (cost.computes && cost.ms >= LONG_TURN_MS) return true
    const { branches, dueAt } = this.#sharing
    return (cost.computes || (isLarge && now >= branches.pausedUntil)) && ready > 0 && now >= dueAt
  }

  /**
   * Moves actors to idle threads before `cell` runs its turns. Returns false if `cell` itself has left or must wait.
   */
  #runsAfterPlan(cell: Cell, cost: TurnCost): boolean {
    this.#sharing.plan(cell, cost, cell.address === this.#lastActor ? NO_TIME : this.#measuredAt)
    return pendingQueue(cell) !== undefined && !(cost.ms >= LONG_TURN_MS && this.#sharing.pauses(cell, cost))
  }
  /**
   * Tries to move an unstarted child to an idle thread, in case its never-timed handler is slow. Returns true if the
   * actor should still run here now.
   */
  #runsAfterTrial(cell: Cell, cost: TurnCost): boolean {
    if (cell.parent === undefined) return true
    this.#sharing.tryElsewhere(cell, cost)
    return pendingQueue(cell) !== undefined && !this.#sharing.pauses(cell, cost)
  }
  /** Runs and times a batch, and returns the number of its turns. */
  #runMeasured(cell: Cell, cost: TurnCost): number {
    const core = this.#core
    const { platform } = core
    const handled = (pendingQueue(cell)!.peek() & ASKED) === 0 ? 1 : 2
    // Building the first state may take long, and says nothing about the handler.
    if (cell.status === 'placed') cell.start()
    const turnsBefore = cell.turns
    const sentBefore = core.sentMessages
    const startedAt = platform.now()
    runTurns(cell)
    this.#measuredAt = platform.now()
    this.#lastActor = cell.address
    const turns = (cell.turns - turnsBefore) | 0
    if (turns === 0) return 0
    const ms = (this.#measuredAt - startedAt) / turns + (platform.turnTime ?? 0)
    cost.record(ms, handled + ((core.sentMessages - sentBefore) | 0) / turns, turns)
    const isLight = !cost.computes && cost.gainMs() <= 0 && ms < MIN_SLOW_TURN_MS
    cost.sampleAt = isLight ? startedAt + SAMPLE_INTERVAL_MS : 0
    cost.spawns ||= cell.extra?.firstChild !== undefined
    this.#costs.setLatest(cost)
    if (hasNews(cost)) announce(core, ['cost', cost.protocol, cost.method, cost.ms, cost.messages])
    return turns
  }

  arrived(cell: Cell, epoch: number): void {
    const parting = this.#moves.arrived(cell, epoch)
    if (parting !== undefined) this.#colocation.judge(cell, parting)
  }

  chooseThread({ number }: Protocol): number {
    return this.#placement.chooseThread(number)
  }
  chooseGoroutineThread({ number }: Protocol, args: readonly unknown[]): number {
    return this.#goroutinePlacement.chooseThread(number, args)
  }
  usesChannel(owner: Cell | undefined): void {
    if (owner?.extra?.run !== undefined) this.#goroutineCosts.usesChannel(owner.address.protocol.number)
  }
  goroutineEnded({ address }: Cell): void {
    this.#goroutineCosts.ended(address.protocol.number)
  }

  learn(notice: BalanceNotice): void {
    switch (notice[0]) {
      case 'start':
        return
      case 'talks':
        return this.#placement.gather(notice[1], notice[2])
      case 'cost': {
        const [, protocol, method, ms, messages] = notice
        const cost = this.#costs.of(protocol, method)
        cost.adopt(ms, messages)
        if (cost.computes) this.#placement.spread(protocol)
        return this.#costs.setLatest(cost)
      }
      case 'parting':
        return this.#moves.expect(notice[1])
      case 'paid':
        return this.#costs.of(notice[1].protocol, notice[1].method).confirm()
      case 'unpaid':
        this.#moves.noteUnpaid(notice[1])
        return this.#costs.of(notice[1].protocol, notice[1].method).refute()
      case 'goroutine':
        return void this.#goroutinePlacement.computes.set(notice[1], notice[2])
      default:
        return assertNever(notice)
    }
  }
}

/**
 * True if the other threads should hear that a handler has begun or ceased to compute, or that its long turns have
 * changed much. A thread that moves all such turns away could not measure that itself.
 */
function hasNews({ computes, ms, announcedMs }: TurnCost): boolean {
  if (computes !== announcedMs > 0) return true
  const longerMs = Math.max(ms, announcedMs)
  return computes && longerMs >= LONG_TURN_MS && longerMs > Math.min(ms, announcedMs) * COST_CHANGE_FACTOR
}
