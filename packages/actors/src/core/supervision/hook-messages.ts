// During a close, waits until this thread's actors have handled the messages sent by `stopping` hooks.
//
// Invariants:
// - No wait covers a mailbox that holds only messages from before the close.
// - Each wait covers only the messages present when it began, so it ends even under continuing traffic.
import { Address } from '../actors/address.ts'
import type { From } from '../actors/ask.ts'
import type { Cell } from '../turns/cell.ts'
import { KINDS } from '../turns/extra.ts'
import type { SupervisionThread } from './thread.ts'

const MAX_CHECK_INTERVAL_MS = 64
/**
 * A group proxy that stays busy for this long is serving other traffic or cannot reach its group, so the close moves
 * on.
 */
const PROXY_TIMEOUT_MS = 2_000

export class HookMessages {
  readonly #core: SupervisionThread
  readonly #onProgress: () => void
  /** For each actor: the number of its last turn for messages from before the close, which are not waited for. */
  readonly #backlog = new WeakMap<Cell, number>()
  /** The actors that `handled` is waiting for, each with the last turn number that can hold a hook's message. */
  #receivers = new Map<Cell, number>()

  constructor(core: SupervisionThread, onProgress: () => void) {
    this.#core = core
    this.#onProgress = onProgress
    for (const cell of core.directory) if (!isIdle(cell)) this.#backlog.set(cell, cell.turns + waitingFor(cell))
  }

  /**
   * Resolves once the messages that the `senders` behaviors have sent so far during the close are handled. The result
   * is true if there were any.
   */
  async handled(senders: ReadonlySet<string>): Promise<boolean> {
    const cells = [...this.#core.directory].filter(cell => this.#hasMessageFrom(cell, senders))
    // An actor's timers and notices take turns between its messages, so allow KINDS turns per message.
    const receivers = new Map(cells.map(cell => [cell, cell.turns + KINDS * waitingFor(cell)]))
    this.#receivers = receivers
    for (let pause = 1; receivers.size > 0 && this.#receivers === receivers; pause = nextPause(pause)) {
      const before = [...receivers].map(([cell, lastTurn]) => ({ cell, lastTurn, turns: cell.turns }))
      await this.#core.sleep(pause)
      for (const { cell, lastTurn, turns } of before) {
        const isDone = !this.#hasMessageFrom(cell, senders, lastTurn)
        if (isDone) receivers.delete(cell)
        if (isDone || (cell.turns !== turns && turns < lastTurn)) this.#onProgress()
      }
    }
    return cells.length > 0
  }

  /**
   * Waits until the group proxies have forwarded their messages. A proxy has a timer or a pipe while it holds a
   * message.
   */
  async passedOn(): Promise<void> {
    const { directory, platform } = this.#core
    const isBusy = ({ extra, status }: Cell): boolean =>
      status !== 'stopped' && extra?.group !== undefined && Boolean(extra.timers?.size || extra.pipes?.size)
    let busy = [...directory].filter(cell => isBusy(cell) && cell.turns > (this.#backlog.get(cell) ?? 0))
    let until = platform.now() + PROXY_TIMEOUT_MS
    for (let pause = 1; busy.length > 0 && platform.now() < until; pause = nextPause(pause)) {
      await this.#core.sleep(pause)
      const left = busy.filter(isBusy)
      if (left.length === busy.length) continue
      this.#onProgress()
      until = platform.now() + PROXY_TIMEOUT_MS
      busy = left
    }
  }

  /** Stops waiting for the hooks' messages, and returns the actors that have not handled theirs. */
  giveUp(): Cell[] {
    const cells = [...this.#receivers.keys()]
    this.#receivers = new Map()
    return cells
  }

  /**
   * True if the actor has a queued or running message, up to `lastTurn`, that one of `senders` sent during the close.
   */
  #hasMessageFrom(cell: Cell, senders: ReadonlySet<string>, lastTurn = Infinity): boolean {
    const { mailbox, extra, turn, turns, status } = cell
    if (status === 'stopping' || isIdle(cell)) return false
    const backlog = this.#backlog.get(cell) ?? 0
    const isSender = (from: From): boolean =>
      senders.has((from instanceof Address ? from : from?.sender)?.protocol.name ?? '')
    for (const open of [turn, ...(extra?.concurrentTurns ?? [])]) {
      if (open !== undefined && open.serial > backlog && open.serial <= lastTurn && isSender(open.from)) return true
    }
    if (turns >= lastTurn) return false
    if (extra?.interleavedQueue?.some((_argument, from) => isSender(from)) === true) return true
    return mailbox?.some((_argument, from, index) => turns + index >= backlog && isSender(from)) === true
  }
}

const nextPause = (ms: number): number => Math.min(2 * ms, MAX_CHECK_INTERVAL_MS)
const waitingFor = ({ mailbox, extra }: Cell): number => (mailbox?.count ?? 0) + (extra?.interleavedQueue?.count ?? 0)
const isIdle = ({ mailbox, turn, extra }: Cell): boolean =>
  mailbox === undefined && turn === undefined && extra === undefined
