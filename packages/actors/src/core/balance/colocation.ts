// Colocation keeps an account of what each actor gains or loses by being apart from its senders (cost-model.ts). An
// actor that has lost the price of a move goes to its senders' thread: at once if it was parted from them in vain, and
// otherwise when a count of its messages confirms that.
//
// Invariants:
// - Both actors of a pair qualify to move, so one direction needs less evidence and happens first: to the thread on
//   which both were spawned, or else to the lower thread id.
// - The traffic ratios required for the two directions multiply to more than 1, so steady traffic moves no actor back.
// - No actor follows a sender whose work pays for its messages.
// - Moves take a bounded fraction of a thread's time.
import { Address } from '../actors/address.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import type { Mailbox } from '../turns/queues/mailbox.ts'
import { MAX_BATCH_TURNS } from '../turns/scheduling/scheduler.ts'
import { CROSSING_MS, gainApart, PROOF_MS, WAKING_MS } from './cost-model.ts'
import type { EagerMoves } from './eager-moves.ts'
import { otherThreads, statusOf } from './host-threads.ts'
import { BASE_MOVE_MS } from './move-cost.ts'
import type { Announce, Parting } from './notices.ts'
import type { SpawnPlacement } from './spawn-placement.ts'
import type { BalanceThread } from './thread.ts'
import type { TurnCost, TurnCosts } from './turn-costs.ts'

/** Below this rate of messages from other threads, no actor moves to its sender at once; the periodic rounds decide. */
const MIN_MESSAGES_PER_MS = 2
/** The count of an actor's messages from other threads restarts after this time. */
const MAX_TALLY_MS = 1_000
/** An actor follows no thread that sends it a smaller share of its messages, since most would still cross. */
const MIN_SHARE = 0.2
/** A sender of this many times the messages that its turns predict sends them after an `await`, where none is counted. */
const MAX_MESSAGE_EXCESS = 8
const MAX_COOLDOWN_MS = 60_000
/** Rate limit: a thread may move this many actors to their senders' threads at once, then one per MOVE_INTERVAL_MS. */
const MAX_MOVES_IN_BURST = 512
const MOVE_INTERVAL_MS = 2

/**
 * The thresholds for moving an actor to a sender's thread: how many batches that thread's messages started, over how
 * many ms, and their ratio to the messages that came from no other host thread.
 */
interface Evidence {
  readonly batches: number
  readonly ms: number
  readonly ratio: number
}
const TO_PREFERRED_THREAD: Evidence = { batches: 8, ms: 0, ratio: 2 / 3 }
const TO_OTHER_THREAD: Evidence = { batches: 32, ms: 5, ratio: 3 }

/** Counts the messages that one actor has received from one other thread, and from the remaining other threads. */
interface Tally {
  readonly thread: number
  readonly needed: Evidence
  readonly startedAt: number
  /** Baselines from the start of the count: the actor's turns, and this thread's messages from other threads. */
  readonly turns: number
  readonly remoteMessages: number
  batches: number
  messages: number
  otherMessages: number
}

interface Account {
  /** What the actor has gained here. It stays within ±PROOF_MS, so that a new phase of work soon shows. */
  gainMs: number
  /** The move that brought the actor here, if another thread gave it away. */
  parting: Parting | undefined
  /** The verdict on that move. */
  outcome: 'paid' | 'unpaid' | undefined
  tally: Tally | undefined
}

export interface ColocationDeps {
  readonly core: BalanceThread
  readonly costs: TurnCosts
  readonly moves: EagerMoves
  readonly placement: SpawnPlacement
  readonly announce: Announce
}

export class Colocation {
  readonly #deps: ColocationDeps
  readonly #accounts = new WeakMap<Cell, Account>()
  #remoteMessages = 0
  /** The rate limiter's clock: the time at which all moves so far would be done at one move per interval. */
  #budgetUsedUntil = -Infinity

  constructor(deps: ColocationDeps) {
    this.#deps = deps
  }

  /** Opens the account of an actor that another thread has given away, to judge that move. */
  judge(cell: Cell, parting: Parting): void {
    this.#accounts.set(cell, openAccount(parting))
  }

  /** Books a batch of turns, and moves the actor if its account calls for that. `sender` is from `absentSender`. */
  record(cell: Cell, cost: TurnCost, turns: number, sender: Address | undefined): void {
    const thread = sender && this.#hostThreadOf(sender)
    let account = this.#accounts.get(cell)
    if (thread === undefined) {
      if (account !== undefined) this.#book(account, Math.max(0, cost.gainMs()) * turns)
      return
    }
    // Many actors get a single message, and an account would cost more than their turn.
    if (account === undefined && cell.turns === 1) return
    if (account === undefined) this.#accounts.set(cell, (account = openAccount(undefined)))
    this.#book(account, this.#gainMs(cost, turns) * turns)
    if (account.gainMs > -BASE_MOVE_MS) account.tally = undefined
    else if (account.outcome === 'unpaid') this.#move(cell, thread)
    else if (this.#count(cell, account, sender!, turns)) this.#follow(cell, account, sender!, turns)
  }

  /** True if the sender is on another host thread of this process. */
  isApart(sender: Address): boolean {
    // A child that answers and stops is absent too, and so common that its route is not looked up.
    if (sender.route === undefined && sender.home === this.#deps.core.platform.thread) return false
    return this.#hostThreadOf(sender) !== undefined
  }
  #hostThreadOf(sender: Address): number | undefined {
    const { routes, platform } = this.#deps.core
    const thread = routes.threadIdOf(sender)
    return thread === platform.thread || thread === 0 || thread >= FIRST_REMOTE_THREAD ? undefined : thread
  }
  /** Returns the gain of one turn. If no other turn runs or waits, the threads take turns, and wake each other. */
  #gainMs(cost: TurnCost, turns: number): number {
    const { core } = this.#deps
    const dependsOnPrice = cost.gainMs(CROSSING_MS) > 0 && cost.gainMs(WAKING_MS) < 0
    const isAlone = turns === 1 && core.scheduler.ready === 0
    const isSerial = isAlone && (!dependsOnPrice || otherThreads(core, 'busy').length === 0)
    return cost.gainMs(isSerial ? WAKING_MS : CROSSING_MS)
  }
  #book(account: Account, gainMs: number): void {
    account.gainMs = Math.max(-PROOF_MS, Math.min(account.gainMs + gainMs, PROOF_MS))
    if (account.parting === undefined || account.outcome !== undefined) return
    if (account.gainMs > -BASE_MOVE_MS && account.gainMs < PROOF_MS) return
    account.outcome = account.gainMs > 0 ? 'paid' : 'unpaid'
    this.#deps.announce([account.outcome, account.parting])
  }

  /** Adds to the count of messages that the actor got from the sender's thread. True if they suffice. */
  #count(cell: Cell, account: Account, sender: Address, messages: number): boolean {
    const thread = this.#hostThreadOf(sender)!
    const { now } = this.#deps.core.scheduler
    const remoteMessages = (this.#remoteMessages += messages)
    const { tally } = account
    if (tally === undefined || now - tally.startedAt > MAX_TALLY_MS || isMinor(tally)) {
      const { turns } = cell
      const needed = this.#evidenceFor(cell.address, sender, thread)
      account.tally = {
        thread,
        needed,
        startedAt: now,
        turns,
        remoteMessages,
        batches: 0,
        messages: 0,
        otherMessages: 0,
      }
      return false
    }
    if (thread !== tally.thread) {
      tally.otherMessages += messages
      return false
    }
    tally.messages += messages
    return ++tally.batches >= tally.needed.batches && now - tally.startedAt >= tally.needed.ms
  }
  #evidenceFor({ home }: Address, sender: Address, there: number): Evidence {
    const here = this.#deps.core.platform.thread
    const preferred = home === sender.home && (home === here || home === there) ? home : Math.min(here, there)
    return there === preferred ? TO_PREFERRED_THREAD : TO_OTHER_THREAD
  }

  /** True if the sender's work pays for its messages, and its measured turns can account for those that arrive. */
  #senderPays(sender: Address, { startedAt, messages }: Tally, batchTurns: number): boolean {
    const { core, costs } = this.#deps
    const cost = costs.latest(sender.protocol.number)
    if (cost?.computes !== true || this.#gainMs(cost, batchTurns) <= 0) return false
    const possibleTurns = 1 + (core.scheduler.now - startedAt) / cost.ms
    return gainApart(PROOF_MS, messages - possibleTurns * cost.messages * MAX_MESSAGE_EXCESS) > 0
  }

  /** Ends the count. If the traffic is dense, reports both behaviors, and moves the actor if that saves messages. */
  #follow(cell: Cell, account: Account, sender: Address, batchTurns: number): void {
    if (this.#senderPays(sender, account.tally!, batchTurns)) return
    const { core, moves, placement, announce } = this.#deps
    const { thread, needed, startedAt, remoteMessages, messages, otherMessages, turns: turnsBefore } = account.tally!
    account.tally = undefined
    if (this.#remoteMessages - remoteMessages < (core.scheduler.now - startedAt) * MIN_MESSAGES_PER_MS) return
    const turns = (cell.turns - turnsBefore) | 0
    if (messages < turns * MIN_SHARE) return
    const saves = messages >= (turns - messages - otherMessages) * needed.ratio
    for (const { protocol } of [cell.address, sender]) {
      if (!placement.talks(protocol.number)) announce(['talks', protocol.number, saves ? thread : core.platform.thread])
    }
    // An actor whose last move has paid needs no cooldown: its work has changed.
    if (saves && (account.outcome === 'paid' || !moves.isCoolingDown(cell, MAX_COOLDOWN_MS))) this.#move(cell, thread)
  }

  /** Moves the actor, unless the rate limit or the size of its state prevents that. */
  #move(cell: Cell, to: number): void {
    const { core, moves } = this.#deps
    const { now } = core.scheduler
    const budgetUsedUntil = Math.max(this.#budgetUsedUntil, now) + MOVE_INTERVAL_MS
    if (budgetUsedUntil > now + MAX_MOVES_IN_BURST * MOVE_INTERVAL_MS) return
    if (statusOf(core, to) === 'unavailable' || !moves.allows(cell, PROOF_MS)) return
    this.#budgetUsedUntil = budgetUsedUntil
    void moves.move(cell, to)
  }
}

function openAccount(parting: Parting | undefined): Account {
  return { gainMs: 0, parting, outcome: undefined, tally: undefined }
}

/** True if the counted thread has turned out to send too few of the actor's messages. */
function isMinor({ messages, otherMessages }: Tally): boolean {
  return otherMessages * MIN_SHARE > messages + MAX_BATCH_TURNS
}

/** Returns the sender of the next message, if that is an actor and may be on another thread. */
export function absentSender(queue: Mailbox): Address | undefined {
  const from = queue.peekFrom()
  const sender = from === undefined || from instanceof Address ? from : from.sender
  return sender?.cell === undefined ? sender : undefined
}
