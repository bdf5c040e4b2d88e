// Colocation moves an actor with short turns to the thread that sends it most messages. A message that wakes another
// thread takes tens of times as long as such a turn.
//
// Invariants:
// - Both actors of a pair qualify to move, so the move to the lower thread id needs less evidence and happens first.
// - The message shares required for the two directions add up to more than 1, so steady traffic moves no actor back.
// - Moves take a bounded fraction of a thread's time.
import { Address } from '../actors/address.ts'
import type { From } from '../actors/ask.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import type { Mailbox } from '../turns/mailbox.ts'
import { MAX_BATCH_TURNS } from '../turns/scheduler.ts'
import type { EagerMoves } from './eager-moves.ts'
import type { BalanceThread } from './thread.ts'
import type { TurnCost, TurnCosts } from './turn-costs.ts'
import { LONG_TURN_MS } from './work-sharing.ts'

/**
 * Only an actor with turns below this length moves to its sender's thread, since cross-thread messaging then dominates
 * its cost. The second limit applies if the message woke the thread.
 */
const MAX_SHORT_TURN_MS = 0.005
const MAX_WAKING_TURN_MS = 0.05
/** Below this rate of messages from other threads, no actor moves to its sender at once; the periodic rounds decide. */
const MIN_MESSAGES_PER_MS = 2
/**
 * The window in which an actor's messages from one other thread are counted, to decide whether it should move to that
 * thread. The count then restarts.
 */
const MAX_TALLY_MS = 1_000
/** The assumed gain of moving an actor to its sender's thread. An actor whose state costs more to move stays. */
const GAIN_MS = 2
const MAX_COOLDOWN_MS = 60_000
/** Rate limit: a thread may move this many actors to their senders' threads at once, then one per MOVE_INTERVAL_MS. */
const MAX_MOVES_IN_BURST = 512
const MOVE_INTERVAL_MS = 2

/**
 * The thresholds for moving an actor to a sender's thread: how many batches that thread's messages started, over how
 * many ms, and their share of the actor's messages.
 */
interface Evidence {
  readonly batches: number
  readonly ms: number
  readonly share: number
}
const TO_LOWER_THREAD: Evidence = { batches: 8, ms: 0, share: 0.4 }
const TO_HIGHER_THREAD: Evidence = { batches: 32, ms: 5, share: 0.75 }

/** Counts the messages that one actor has received from one other thread. */
interface Tally {
  readonly thread: number
  readonly startedAt: number
  /**
   * Baselines from when this message count began: the actor's turns so far, and the messages that this thread had
   * received from other threads.
   */
  readonly turns: number
  readonly remoteMessages: number
  batches: number
  messages: number
}

export class Colocation {
  readonly #core: BalanceThread
  readonly #costs: TurnCosts
  readonly #moves: EagerMoves
  readonly #onJoined: (actors: readonly Address[], thread: number) => void
  readonly #tallies = new WeakMap<Cell, Tally>()
  #remoteMessages = 0
  /** The rate limiter's clock: the time at which all moves so far would be done at one move per interval. */
  #budgetUsedUntil = -Infinity

  /** `onJoined` is called before an actor moves to its main sender's thread, with both actors and that thread. */
  constructor(
    core: BalanceThread,
    costs: TurnCosts,
    moves: EagerMoves,
    onJoined: (actors: readonly Address[], thread: number) => void,
  ) {
    this.#core = core
    this.#costs = costs
    this.#moves = moves
    this.#onJoined = onJoined
  }

  /**
   * Counts the messages from another thread that the actor is about to process. Returns their sender if the actor
   * should then move to that sender's thread.
   */
  observe(cell: Cell, queue: Mailbox, cost: TurnCost): Address | undefined {
    const sender = senderOf(queue.peekFrom())
    if (sender === undefined || sender.cell !== undefined) return undefined
    const { routes, platform, scheduler } = this.#core
    const thread = routes.threadIdOf(sender)
    if (thread === platform.thread || thread === 0 || thread >= FIRST_REMOTE_THREAD) return undefined
    const isAlone = scheduler.ready === 0 && queue.count === 1
    if (cost.ms >= (isAlone ? MAX_WAKING_TURN_MS : MAX_SHORT_TURN_MS)) return undefined
    return this.#count(cell, thread, Math.min(queue.count, MAX_BATCH_TURNS)) ? sender : undefined
  }

  /** Adds to the count of messages that the actor got from `thread`. Returns true if they justify moving it there. */
  #count(cell: Cell, thread: number, messages: number): boolean {
    const { now } = this.#core.scheduler
    const remoteMessages = this.#remoteMessages
    this.#remoteMessages += messages
    const tally = this.#tallies.get(cell)
    if (tally === undefined || now - tally.startedAt > MAX_TALLY_MS) {
      this.#tallies.set(cell, { thread, startedAt: now, turns: cell.turns, remoteMessages, batches: 1, messages })
      return false
    }
    const needed = tally.thread < this.#core.platform.thread ? TO_LOWER_THREAD : TO_HIGHER_THREAD
    const ms = now - tally.startedAt
    const turns = (cell.turns - tally.turns) | 0
    if (thread !== tally.thread) return false
    if (tally.batches < needed.batches || ms < needed.ms) {
      tally.batches++
      tally.messages += messages
      return false
    }
    this.#tallies.delete(cell)
    return tally.messages >= turns * needed.share && remoteMessages - tally.remoteMessages >= ms * MIN_MESSAGES_PER_MS
  }

  /** Moves the actor to the sender's thread, unless a rate limit, a cooldown or the cost prevents that. */
  follow(cell: Cell, sender: Address): void {
    const { routes, platform, scheduler } = this.#core
    const moves = this.#moves
    const to = routes.threadIdOf(sender)
    const budgetUsedUntil = Math.max(this.#budgetUsedUntil, scheduler.now) + MOVE_INTERVAL_MS
    if (budgetUsedUntil > scheduler.now + MAX_MOVES_IN_BURST * MOVE_INTERVAL_MS) return
    if (to === platform.thread || (platform.threadStatus?.(to) ?? 'unavailable') === 'unavailable') return
    // Do not move next to a sender with long turns: the actor would have to wait for them.
    if (this.#costs.latestMs(sender.protocol.number) >= LONG_TURN_MS) return
    if (moves.isCoolingDown(cell, MAX_COOLDOWN_MS) || !moves.allows(cell, GAIN_MS)) return
    this.#onJoined([cell.address, sender], to)
    if (moves.load(cell, to) !== undefined) return
    this.#budgetUsedUntil = budgetUsedUntil
    void moves.move(cell, to)
  }
}

function senderOf(from: From): Address | undefined {
  return from === undefined || from instanceof Address ? from : from.sender
}
