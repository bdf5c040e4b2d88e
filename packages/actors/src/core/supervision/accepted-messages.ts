// One thread's part in handling the messages that a system has accepted, before any actor stops. `Close` (close.ts)
// repeats these steps on all threads, as messages pass from one to another.
//
// Invariants:
// - Nothing is stopped or held for a step. Timers and goroutines go on, as the waiting messages may need them.
// - A turn gets its grace period once: the time for which a step has waited for it counts.
import type { Cell } from '../turns/cell.ts'
import { countTurns, hasUsersMessages, isBusy, isRouter, OwedMessages } from '../turns/queues/owed-messages.ts'
import { openTurns, type Turn } from '../turns/turn.ts'
import { withTimeout } from '../timeout.ts'
import { beginStopping, isAlive } from './lifecycle.ts'
import { CLOSE_GRACE_MS } from './shutdown.ts'
import type { SupervisionThread } from './thread.ts'
import { roleOf } from './work-rules.ts'

/** What an overdue turn gets after the hooks, as one of those may have ended its wait. */
const LAST_CHANCE_MS = 500
const NODE_POLL_MS = 100

export class AcceptedMessages {
  readonly #core: SupervisionThread
  /** The actors that have not handled their earlier messages yet, or have stopped before that. */
  readonly #owing = new Set<Cell>()
  #progressOfOthers = 0
  /** When a step has first found each of these turns open. */
  readonly #openSince = new Map<Turn, number>()
  readonly #silentThreads = new Set<number>()

  constructor(core: SupervisionThread) {
    this.#core = core
  }

  get progress(): number {
    return this.#owing.values().reduce((sum, { extra }) => sum + extra!.owed!.progress, this.#progressOfOthers)
  }

  /** Waits until the routers have passed on what they have now. Resolves with their `countTurns`. */
  async passOn(): Promise<number> {
    const routers = [...this.#core.directory].filter(isRouter)
    await this.#handle(routers)
    return countTurns(routers)
  }
  /** Waits until the other actors have handled what they have now. Resolves with the number whose messages may be elsewhere. */
  async handle(): Promise<number> {
    const cells = await this.#handle([...this.#core.directory].filter(cell => !isRouter(cell)))
    return cells.filter(cell => cell.status === 'moved' || (cell.extra!.as !== undefined && !isAlive(cell))).length
  }
  async #handle(cells: readonly Cell[]): Promise<Cell[]> {
    const busy = this.#busyOf(cells)
    const handle = async (cell: Cell): Promise<void> => {
      const owed = OwedMessages.of(cell)
      this.#owing.add(cell)
      await owed.handled()
      if (this.#core.phase.isStopping || this.#core.phase.isRetired || !this.#owing.delete(cell)) return
      this.#progressOfOthers += owed.progress + 1
    }
    await Promise.all(busy.map(handle))
    return busy
  }
  /** Waits until each actor has had nothing to do. Resolves with their `countTurns`. */
  async settle(): Promise<number> {
    const { directory, phase, nodes } = this.#core
    // Until a leaving node retires, the others keep its pinned actors and its proxies busy.
    const serves = phase.isLeaving && nodes.hosting.some(({ state }) => state === 'up')
    const cells = [...directory].filter(cell => hasUsersMessages(cell) && !(serves && roleOf(cell) !== 'actor'))
    await Promise.all(this.#busyOf(cells).map(cell => OwedMessages.of(cell).idle()))
    return countTurns(cells)
  }
  #busyOf(cells: readonly Cell[]): Cell[] {
    const busy = cells.filter(isBusy)
    for (const turn of this.#openSince.keys()) if (turn.ended) this.#openSince.delete(turn)
    for (const turn of busy.flatMap(openTurns))
      if (!this.#openSince.has(turn)) this.#openSince.set(turn, this.#core.platform.now())
    return busy
  }

  /** Waits until the other nodes have what this thread has sent them, but not for one that seems to have failed. */
  async deliver(ms: number): Promise<void> {
    const { nodes, stalls, handoffs, platform } = this.#core
    const until = platform.now() + ms
    const answers = (thread: number): boolean =>
      !this.#silentThreads.has(thread) && !stalls.isBlocked(thread) && nodes.infoOf(thread)?.state !== 'suspect'
    const deliverTo = async (thread: number): Promise<void> => {
      const flushed = handoffs.senders.flushed(thread).then(() => true)
      while (answers(thread) && platform.now() < until) if (await withTimeout(this.#core, NODE_POLL_MS, flushed)) return
      this.#silentThreads.add(thread)
    }
    await Promise.all(nodes.met.filter(answers).map(deliverTo))
  }

  /** Soon ends the turns of these actors that have had their grace period. */
  endOverdueTurns(isDue: (cell: Cell) => boolean = () => true): void {
    const dueSince = this.#core.platform.now() - CLOSE_GRACE_MS + LAST_CHANCE_MS
    const turns = [...this.#openSince].filter(([turn, since]) => since <= dueSince && !turn.ended && isDue(turn.cell))
    if (turns.length === 0) return
    this.#core.later(LAST_CHANCE_MS, () => {
      for (const [{ cell, ended }] of turns)
        if (!ended && cell.status === 'running' && !isRouter(cell)) beginStopping(cell, 'stopped', undefined)
    })
  }

  /** Returns the actors that have left earlier messages, each with their number, and forgets them. */
  takeUnhandled(): [Cell, number][] {
    const left = Array.from(this.#owing, (cell): [Cell, number] => [cell, cell.extra!.owed!.unhandled])
    this.#owing.clear()
    return left.filter(([, count]) => count > 0)
  }
}
