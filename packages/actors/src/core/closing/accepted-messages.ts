// One thread's part in handling the messages that a system has accepted, before any actor stops. `Close` (close.ts)
// repeats these steps on all threads, as messages pass from one to another.
//
// Invariants:
// - Nothing is stopped or held for a step. Timers and goroutines go on, as the waiting messages may need them.
// - A turn gets its grace period once: the time for which a step has waited for it counts.
import type { Cell } from '../turns/cell.ts'
import {
  countStartedTurns,
  countWaitingMessages,
  mustDrainBeforeStop,
  isBusy,
  isRouter,
  MailboxDrain,
} from '../turns/queues/owed-messages.ts'
import { openTurns, type Turn } from '../turns/turn.ts'
import { withTimeout } from '../timeout.ts'
import { beginStopping } from '../supervision/stop.ts'
import { CLOSE_GRACE_MS } from './shutdown.ts'
import type { ClosingThread } from './thread.ts'
import { roleOf } from '../supervision/work-rules.ts'

/** How long a shutdown waits for an overdue turn after the `stopping` hooks, as a hook may have unblocked it. */
const OVERDUE_TURN_GRACE_MS = 500
const NODE_POLL_INTERVAL_MS = 100

/** True if the actor has no work at all. Unlike `isBusy`, this counts goroutines, timers and internal actors too. */
function isIdle(cell: Cell): boolean {
  const { status, mailbox, extra } = cell
  if (status !== 'running' || (extra?.run ?? extra?.supervisor) !== undefined) return false
  return !mailbox?.count && openTurns(cell).length === 0 && !isBusy(cell)
}

export class ShutdownMessageDrain {
  readonly #core: ClosingThread
  /** The actors that have not yet handled their messages from before the close, or have stopped before that. */
  readonly #actorsWithBacklog = new Set<Cell>()
  /** The actors still running the handler of a tell from before the close, once their mailboxes had drained. */
  readonly #actorsHandlingTells = new Set<Cell>()
  /** Set when the stopping actor of a sharded key returns its queued messages to its router. */
  hasReturned = false
  /** For each running turn: the time at which the shutdown first saw it running. */
  readonly #turnOpenSince = new Map<Turn, number>()
  readonly #unresponsiveThreads = new Set<number>()

  constructor(core: ClosingThread) {
    this.#core = core
  }

  /** A token that changes with each frame or turn, to confirm that this thread stays idle. Undefined if it is busy. */
  get activityCountersIfIdle(): string | undefined {
    const { directory, asks, inbound, closeStages } = this.#core
    if (closeStages.pendingHooks > 0 || [...asks].some(({ target }) => target.serial > 0)) return undefined
    let turns = 0
    for (const cell of directory) {
      if (!isIdle(cell)) return undefined
      turns += cell.turns
    }
    return `${inbound.arrivals} frames, ${directory.size} actors, ${turns} turns`
  }

  /** Waits until this thread's routers have forwarded their queued messages. Resolves with their turn count. */
  async passOn(): Promise<number> {
    const routers = [...this.#core.directory].filter(isRouter)
    await this.#handle(routers)
    return countStartedTurns(routers)
  }
  /**
   * Waits until all actors but routers have handled their queued messages. Resolves with 0, unless messages have moved
   * with an actor or gone back to a router since the last call: then with 1 + the number waiting on this thread.
   */
  async handle(): Promise<number> {
    const cells = await this.#handle([...this.#core.directory].filter(cell => !isRouter(cell)))
    for (const cell of cells) if (cell.extra!.owed!.hasRunningTell) this.#actorsHandlingTells.add(cell)
    const areElsewhere = this.hasReturned || cells.some(({ status }) => status === 'moved')
    this.hasReturned = false
    return areElsewhere ? 1 + countWaitingMessages([...this.#core.directory].filter(mustDrainBeforeStop)) : 0
  }
  /** Waits for the handlers of tells from before the close that were still running once the mailboxes had drained. */
  async finishTells(): Promise<void> {
    await Promise.all(Array.from(this.#actorsHandlingTells, cell => MailboxDrain.of(cell).waitForRunningTells()))
  }
  async #handle(cells: readonly Cell[]): Promise<Cell[]> {
    const busy = this.#busyActorsOf(cells)
    const handle = async (cell: Cell): Promise<void> => {
      this.#actorsWithBacklog.add(cell)
      await MailboxDrain.of(cell).waitUntilHandled()
      if (this.#core.phase.isStopping || this.#core.phase.isRetired || !this.#actorsWithBacklog.delete(cell)) return
      this.#core.closeStages.onDrainProgress()
    }
    await Promise.all(busy.map(handle))
    return busy
  }
  /** Waits until each of these actors has been idle once. Resolves with the number of turns that they have started. */
  async settle(all: Iterable<Cell> = this.#core.directory): Promise<number> {
    const { phase, nodes } = this.#core
    // While this node is leaving, other nodes keep sending to the actors that cannot move, so do not wait for those.
    const serves = phase.isLeaving && nodes.hosting.some(({ state }) => state === 'up')
    const cells = [...all].filter(cell => mustDrainBeforeStop(cell) && !(serves && roleOf(cell) !== 'actor'))
    await Promise.all(this.#busyActorsOf(cells).map(cell => MailboxDrain.of(cell).waitUntilIdle()))
    return countStartedTurns(cells)
  }
  /** Waits until the actors are idle, apart from those that only await a `ctx.pipe`, which keeps no process alive. */
  settleForExit(): Promise<number> {
    const hasOnlyPipes = (cell: Cell): boolean =>
      Boolean(cell.extra?.pipes?.size) && countWaitingMessages([cell]) + openTurns(cell).length === 0
    return this.settle([...this.#core.directory].filter(cell => !hasOnlyPipes(cell)))
  }
  #busyActorsOf(cells: readonly Cell[]): Cell[] {
    const busy = cells.filter(isBusy)
    for (const turn of this.#turnOpenSince.keys()) if (turn.ended) this.#turnOpenSince.delete(turn)
    for (const turn of busy.flatMap(openTurns))
      if (!this.#turnOpenSince.has(turn)) this.#turnOpenSince.set(turn, this.#core.platform.now())
    return busy
  }

  /** Waits until the other nodes have received this thread's messages, except for a node that seems to have failed. */
  async deliver(ms: number): Promise<void> {
    const { nodes, stalls, handoffs, platform } = this.#core
    const until = platform.now() + ms
    const answers = (thread: number): boolean =>
      !this.#unresponsiveThreads.has(thread) && !stalls.isBlocked(thread) && nodes.infoOf(thread)?.state !== 'suspect'
    const deliverTo = async (thread: number): Promise<void> => {
      const flushed = handoffs.senders.flushed(thread).then(() => true)
      while (answers(thread) && platform.now() < until)
        if (await withTimeout(this.#core, NODE_POLL_INTERVAL_MS, flushed)) return
      this.#unresponsiveThreads.add(thread)
    }
    await Promise.all(nodes.met.filter(answers).map(deliverTo))
  }

  /** Schedules the end of turns that have outlasted their shutdown grace period, in the actors `isDue` selects. */
  endOverdueTurns(isDue: (cell: Cell) => boolean = () => true): void {
    const dueSince = this.#core.platform.now() - CLOSE_GRACE_MS + OVERDUE_TURN_GRACE_MS
    const turns = [...this.#turnOpenSince].filter(
      ([turn, since]) => since <= dueSince && !turn.ended && isDue(turn.cell),
    )
    if (turns.length === 0) return
    this.#core.later(OVERDUE_TURN_GRACE_MS, () => {
      for (const [{ cell, ended }] of turns)
        if (!ended && cell.status === 'running' && !isRouter(cell)) beginStopping(cell, 'stopped', undefined)
    })
  }

  /** Returns and forgets the actors that have left messages from before the close unhandled, each with their count. */
  takeActorsWithUnhandledMessages(): [Cell, number][] {
    const left = Array.from(this.#actorsWithBacklog, (cell): [Cell, number] => [cell, cell.extra!.owed!.unhandledCount])
    this.#actorsWithBacklog.clear()
    return left.filter(([, count]) => count > 0)
  }
}
