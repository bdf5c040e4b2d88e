// An actor with short turns goes to the thread that its messages come from. A message that wakes another thread takes
// tens of times as long as such a turn.
//
// Invariants: two actors that talk both want to move, so the move to the lower thread is due first, and on less evidence.
// The two shares that the directions need add up to more than all messages, so steady traffic moves no actor back.
// Moves take a bounded part of a thread's time.
import { Address } from '../actors/address.ts'
import type { From } from '../actors/ask.ts'
import { FIRST_FAR } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import type { Mailbox } from '../turns/mailbox.ts'
import { BATCH } from '../turns/scheduler.ts'
import type { EagerMoves } from './eager-moves.ts'
import type { BalanceThread } from './thread.ts'
import type { TurnCost, TurnCosts } from './turn-costs.ts'
import { LONG_TURN_MS } from './work-sharing.ts'

/** A turn this short is mostly the cost of messages between threads. So is a longer one that had to wake its thread. */
const MAX_SHORT_TURN_MS = 0.005
const MAX_WAKING_TURN_MS = 0.05
/** Below this rate of messages from other threads, a thread leaves its actors to the rounds. */
const MIN_MESSAGES_PER_MS = 2
/** An actor's tally starts again after this time. */
const MAX_TALLY_MS = 1_000
/** What a move is taken to gain. It limits the size of the state. */
const GAIN_MS = 2
const MAX_COOLDOWN_MS = 60_000
/** A thread makes this many moves at once, and then one for each interval. */
const MAX_MOVES_IN_BURST = 512
const MOVE_INTERVAL_MS = 2

/** What it takes to move: batches begun by messages of one thread, time, and that thread's share of all messages. */
interface Evidence {
  readonly batches: number
  readonly ms: number
  readonly share: number
}
const TO_LOWER_THREAD: Evidence = { batches: 8, ms: 0, share: 0.4 }
const TO_HIGHER_THREAD: Evidence = { batches: 32, ms: 5, share: 0.75 }

/** The messages that one actor has had from one other thread. */
interface Tally {
  readonly thread: number
  readonly startedAt: number
  /** At the start: the actor's turns, and the messages that all actors here had had from other threads. */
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
  /** The time at which the moves so far would have been made, one for each interval. */
  #budgetUsedUntil = -Infinity

  /** `onJoined` gets each actor that is about to move with the sender that it follows, and the sender's thread. */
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

  /** Counts the batch that is about to run. Returns the sender that the actor should follow after it, if any. */
  observe(cell: Cell, queue: Mailbox, cost: TurnCost): Address | undefined {
    const sender = senderOf(queue.peekFrom())
    if (sender === undefined || sender.cell !== undefined) return undefined
    const { routes, platform, scheduler } = this.#core
    const thread = routes.placeOf(sender)
    if (thread === platform.thread || thread === 0 || thread >= FIRST_FAR) return undefined
    const isAlone = scheduler.ready === 0 && queue.count === 1
    if (cost.ms >= (isAlone ? MAX_WAKING_TURN_MS : MAX_SHORT_TURN_MS)) return undefined
    return this.#count(cell, thread, Math.min(queue.count, BATCH)) ? sender : undefined
  }

  /** Adds a batch to the actor's tally. Returns whether the tally calls for a move. */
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

  /** Moves the actor to the thread of the sender, unless something speaks against it. */
  follow(cell: Cell, sender: Address): void {
    const { routes, platform, scheduler } = this.#core
    const moves = this.#moves
    const to = routes.placeOf(sender)
    const budgetUsedUntil = Math.max(this.#budgetUsedUntil, scheduler.now) + MOVE_INTERVAL_MS
    if (budgetUsedUntil > scheduler.now + MAX_MOVES_IN_BURST * MOVE_INTERVAL_MS) return
    if (to === platform.thread || (platform.threadStatus?.(to) ?? 'unavailable') === 'unavailable') return
    // Beside a sender that has long turns, the actor would wait for those.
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
