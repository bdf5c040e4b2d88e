// Tracks the messages that an actor must handle before an orderly end: a stop, a close or a leave.
//
// Invariants:
// - Only the messages that wait at the call of `waitUntilHandled` are owed, so the wait for them ends under any traffic.
// - Timers are never owed, and their turns do not make an actor busy, as a periodic timer would never let it end.
// - Every wait ends when its actor stops or moves.
import { Address } from '../../actors/address.ts'
import type { Asker } from '../../actors/ask.ts'
import { traitsOf } from '../../behaviors/traits.ts'
import { ASKED, TIMED } from '../../frames/message.ts'
import type { Cell } from '../cell.ts'
import { UserTimer } from '../self-calls.ts'
import { openTurns, type Turn } from '../turn.ts'
import { managesOwnWork } from '../work/under-way.ts'
import type { Mailbox } from './mailbox.ts'

/** True if the actor only forwards messages to other actors, as those inside a sharded group or a pool do. */
export const isRouter = ({ loaded, extra }: Cell): boolean => loaded?.isRouter === true || extra?.group !== undefined

/** True if a stop must wait for the actor's messages. Not for goroutines, or internal actors whose senders retry. */
export function mustDrainBeforeStop(cell: Cell): boolean {
  if (cell.extra?.run !== undefined) return false
  const traits = traitsOf(cell.address.protocol)
  return isRouter(cell) || (traits?.internal ?? traits?.resumesWork) !== true
}

/**
 * Counts the turns that these actors have begun, apart from those of timers. The count is NaN while one is busy, so two
 * equal counts show that all were quiet in between.
 */
export const countStartedTurns = (cells: readonly Cell[]): number =>
  cells.reduce((sum, cell) => sum + (isBusy(cell) ? NaN : cell.turns - (cell.extra?.timerTurnCount ?? 0)), 0)

/** True if the actor has a message to handle, or an earlier turn of it may still send or receive one. */
export function isBusy(cell: Cell): boolean {
  if ((cell.mailbox ?? cell.turn ?? cell.extra) === undefined || hasStoppedOrMoved(cell)) return false
  const hasWork =
    queueLengthsOf(cell).some(count => count > 0) ||
    (cell.status !== 'waiting' && openTurns(cell).some(turn => !isTimerOrWatchTurn(turn))) ||
    countUnforwardedMessages(cell) > 0 ||
    Boolean(cell.extra?.supervisor?.queuedJobs.length) ||
    cell.extra?.transactions?.isStored === false ||
    cell.extra?.senderFence?.isHolding === true ||
    isAwaitingPipe(cell)
  return hasWork && mustDrainBeforeStop(cell)
}
/** True if the actor has a pending `ctx.pipe`. One from `started` does not count, as it may never settle. */
function isAwaitingPipe(cell: Cell): boolean {
  const work = cell.extra?.pipes?.size ? cell.extra.underWay?.entries.values() : undefined
  return work?.some(one => one.kind === 'piped promise' && !one.isBegunByStarted) === true && !managesOwnWork(cell)
}
const hasStoppedOrMoved = ({ status }: Cell): boolean =>
  status === 'stopping' || status === 'stopped' || status === 'moved'
/** True for a turn that a timer, or the end of a watched actor, has started. */
const isTimerOrWatchTurn = ({ head }: Turn): boolean => (head & TIMED) !== 0

const queuesOf = ({ mailbox, extra }: Cell): (Mailbox | undefined)[] => [
  mailbox,
  extra?.interleavedQueue,
  extra?.systemQueue,
  extra?.interleavedSystemQueue,
]
/** Returns the length of each of the actor's message queues. One that holds only timers counts as empty. */
const queueLengthsOf = (cell: Cell): number[] =>
  queuesOf(cell).map(
    (queue, at) => (at < 2 || queue?.some(call => !(call instanceof UserTimer)) ? queue?.count : 0) ?? 0,
  )

/** Returns how many messages are queued at these actors in total. */
export const countWaitingMessages = (cells: readonly Cell[]): number =>
  cells.reduce((sum, cell) => queueLengthsOf(cell).reduce((a, b) => a + b, sum + countUnforwardedMessages(cell)), 0)

/** Returns how many messages a router has taken from its mailbox, and not yet forwarded. */
function countUnforwardedMessages(cell: Cell): number {
  const { extra, address, state, status } = cell
  const count = isRouter(cell) && status === 'running' ? traitsOf(address.protocol)?.heldTells : undefined
  return (extra?.parked?.count ?? 0) + (count?.(state as never) ?? 0)
}

export class MailboxDrain {
  readonly #cell: Cell
  /** For each of the actor's four queues: how many of its oldest messages must be handled before the actor stops. */
  #remainingPerQueue = [0, 0, 0, 0]
  /** How many held-back messages a router must forward before it stops, and how many it held at the last check. */
  #messagesLeftToForward = 0
  #unforwardedCountAtLastCheck = 0
  /** A stop waits for the turns whose serial numbers are above `#firstTurnSerial`, up to `#lastTurnSerial`. */
  #firstTurnSerial = 0
  #lastTurnSerial = 0
  #nextChange: PromiseWithResolvers<void> | undefined = undefined
  /** A counter that grows whenever the actor gets closer to draining its mailbox, so that a stop can detect a stall. */
  progress = 0
  /** Set when the actor stops: how many of the messages that the stop waited for are left unhandled. */
  #unhandledAtStop: number | undefined = undefined

  constructor(cell: Cell) {
    this.#cell = cell
  }
  static of(cell: Cell): MailboxDrain {
    return (cell.ensureExtra().owed ??= new MailboxDrain(cell))
  }

  /** Resolves once the actor has handled its queued messages, then its queued jobs. A running turn is not awaited. */
  async waitUntilHandled(): Promise<void> {
    const cell = this.#cell
    this.#remainingPerQueue = queueLengthsOf(cell)
    this.#firstTurnSerial = this.#lastTurnSerial = cell.turns
    this.#messagesLeftToForward = this.#unforwardedCountAtLastCheck = countUnforwardedMessages(cell)
    await this.#waitUntil(
      () => this.#countRemainingQueued(4) === 0 && !openTurns(cell).some(turn => this.#mustWaitForTurn(turn)),
    )
    // A router may have taken messages from its mailbox only to hold them back, so the stop must wait for those too.
    this.#messagesLeftToForward = this.#unforwardedCountAtLastCheck = countUnforwardedMessages(cell)
    await this.#waitUntil(() => this.#countMessagesLeftToForward() === 0)
    for (const job of cell.extra!.supervisor?.queuedJobs ?? []) {
      await this.#waitUntil(() => job.data.outcome !== undefined)
      this.#recordProgress()
    }
  }
  /** True while the actor is handling a tell that its stop must wait for. */
  get hasRunningTell(): boolean {
    return openTurns(this.#cell).some(
      turn =>
        turn.serial <= this.#lastTurnSerial &&
        (turn.head & ASKED) === 0 &&
        turn.after === undefined &&
        !isTimerOrWatchTurn(turn),
    )
  }
  waitForRunningTells(): Promise<void> {
    return this.#waitUntil(() => !this.hasRunningTell)
  }
  waitUntilIdle(): Promise<void> {
    return this.#waitUntil(() => !isBusy(this.#cell))
  }
  async #waitUntil(isDone: () => boolean): Promise<void> {
    const cell = this.#cell
    while (!hasStoppedOrMoved(cell) && (cell.status === 'leaving' || !isDone())) {
      const { promise } = (this.#nextChange ??= Promise.withResolvers())
      cell.extra!.attention = true
      if (cell.extra!.transactions?.isStored === false) cell.extra!.transactions.whenStored(() => this.onChange())
      if (cell.extra!.senderFence?.isHolding === true) cell.extra!.senderFence.afterAll(() => this.onChange())
      await promise
    }
  }

  /** Checks whether the mailbox has drained. Called after each of the actor's turns, and when its status changes. */
  onChange(): void {
    this.#nextChange?.resolve()
    this.#nextChange = undefined
  }
  onMessageDequeued(queue: Mailbox): void {
    const at = queuesOf(this.#cell).indexOf(queue)
    if (this.#remainingPerQueue[at] === 0) return
    this.#remainingPerQueue[at]!--
    this.#lastTurnSerial = this.#cell.turns + 1
    this.#recordProgress()
  }
  #recordProgress(): void {
    this.progress++
    this.#cell.core.closeStages.onDrainProgress()
  }
  /** Records how many messages stay unhandled. Called just before a stopping actor's queues are emptied. */
  onStopping(): void {
    this.#unhandledAtStop = this.unhandledCount
  }

  /** How many of the messages that a stop waits for have not begun. An ask whose caller has given up does not count. */
  get unhandledCount(): number {
    const cell = this.#cell
    if (hasStoppedOrMoved(cell)) return this.#unhandledAtStop ?? 0
    let count =
      this.#countRemainingQueued(2) + this.#countMessagesLeftToForward() + openTurns(cell).filter(isUnroutedTell).length
    const isExpired = (ask: Asker): boolean => ask.settled || ask.until <= cell.core.platform.now()
    for (const [at, queue] of queuesOf(cell).slice(0, 2).entries()) {
      if (!queue?.asks) continue
      queue.some((_, from, index) => {
        if (index < this.#remainingPerQueue[at]! && from !== undefined && !(from instanceof Address) && isExpired(from))
          count--
        return false
      })
    }
    return count
  }

  /** Counts the messages that a stop waits for in the actor's first `queues` queues. Overflow may have dropped some. */
  #countRemainingQueued(queues: number): number {
    this.#remainingPerQueue = queuesOf(this.#cell).map((queue, at) =>
      Math.min(this.#remainingPerQueue[at]!, queue?.count ?? 0),
    )
    return this.#remainingPerQueue.slice(0, queues).reduce((sum, count) => sum + count)
  }
  /** Counts the messages that a stop waits for and that a router still holds back. It forwards the oldest first. */
  #countMessagesLeftToForward(): number {
    const held = countUnforwardedMessages(this.#cell)
    const passed = Math.min(this.#messagesLeftToForward, Math.max(0, this.#unforwardedCountAtLastCheck - held))
    this.#unforwardedCountAtLastCheck = held
    if (passed > 0) this.#recordProgress()
    return (this.#messagesLeftToForward -= passed)
  }
  #mustWaitForTurn(turn: Turn): boolean {
    return turn.serial <= this.#lastTurnSerial && (turn.serial > this.#firstTurnSerial || isUnroutedTell(turn))
  }
}

const isUnroutedTell = (turn: Turn): boolean =>
  isRouter(turn.cell) &&
  (turn.head & ASKED) === 0 &&
  (turn.fate ?? turn.after) === undefined &&
  !isTimerOrWatchTurn(turn)
