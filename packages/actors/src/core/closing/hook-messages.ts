// During a close, waits until this thread's actors have handled the messages sent by `stopping` hooks.
//
// Invariants:
// - No wait covers a mailbox that holds only messages from before the close.
// - Each wait covers only the messages present when it began, so it ends even under continuing traffic.
import { Address } from '../actors/address.ts'
import type { From } from '../actors/ask.ts'
import type { Cell } from '../turns/cell.ts'
import { KINDS } from '../turns/extra.ts'
import type { ClosingThread } from './thread.ts'
import { backoffMs } from '../../client/backoff.ts'

const MAX_CHECK_INTERVAL_MS = 64
/**
 * How long a closing system waits for proxies of sharded or replicated groups to forward their messages, while none
 * finishes. They then serve other traffic or cannot reach their group, so the close moves on.
 */
const PROXY_TIMEOUT_MS = 2_000

export class HookMessages {
  readonly #core: ClosingThread
  readonly #onProgress: () => void
  /**
   * For each actor: the turn count at which it will have handled the messages that were queued before the system began
   * to close. The close does not wait for those.
   */
  readonly #backlog = new WeakMap<Cell, number>()
  /**
   * The actors that a closing system waits for because a `stopping` hook sent them a message, each with the turn count
   * by which it must have handled that message.
   */
  #receivers = new Map<Cell, number>()

  constructor(core: ClosingThread, onProgress: () => void) {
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
    // Timers and notices are served round-robin with messages, so each queued message may take up to KINDS turns to
    // reach.
    const receivers = new Map(cells.map(cell => [cell, cell.turns + KINDS * waitingFor(cell)]))
    this.#receivers = receivers
    for (let checks = 0; receivers.size > 0 && this.#receivers === receivers; checks++) {
      const before = [...receivers].map(([cell, lastTurn]) => ({ cell, lastTurn, turns: cell.turns }))
      await this.#core.sleep(backoffMs(1, checks, MAX_CHECK_INTERVAL_MS))
      for (const { cell, lastTurn, turns } of before) {
        const isDone = !this.#hasMessageFrom(cell, senders, lastTurn)
        if (isDone) receivers.delete(cell)
        if (isDone || (cell.turns !== turns && turns < lastTurn)) this.#onProgress()
      }
    }
    return cells.length > 0
  }

  /**
   * During a close: waits until the proxies of sharded or replicated groups have forwarded their messages. A proxy
   * counts as busy while it has a timer or a pending `ctx.pipe`.
   */
  async passedOn(): Promise<void> {
    const { directory, platform } = this.#core
    const isBusy = ({ extra, status }: Cell): boolean =>
      status !== 'stopped' && extra?.group !== undefined && Boolean(extra.timers?.size || extra.pipes?.size)
    let busy = [...directory].filter(cell => isBusy(cell) && cell.turns > (this.#backlog.get(cell) ?? 0))
    let until = platform.now() + PROXY_TIMEOUT_MS
    for (let checks = 0; busy.length > 0 && platform.now() < until; checks++) {
      await this.#core.sleep(backoffMs(1, checks, MAX_CHECK_INTERVAL_MS))
      const left = busy.filter(isBusy)
      if (left.length === busy.length) continue
      this.#onProgress()
      until = platform.now() + PROXY_TIMEOUT_MS
      busy = left
    }
  }

  /**
   * Stops waiting for the messages that `stopping` hooks sent during the system's close, and returns the receivers that
   * have not handled theirs.
   */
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
    if (extra?.parked?.hasMessageFrom(isSender) === true) return true
    if (turns >= lastTurn) return false
    if (extra?.interleavedQueue?.some((_argument, from) => isSender(from)) === true) return true
    return mailbox?.some((_argument, from, index) => turns + index >= backlog && isSender(from)) === true
  }
}

const waitingFor = ({ mailbox, extra }: Cell): number =>
  (mailbox?.count ?? 0) + (extra?.interleavedQueue?.count ?? 0) + (extra?.parked?.count ?? 0)
const isIdle = ({ mailbox, turn, extra }: Cell): boolean =>
  mailbox === undefined && turn === undefined && extra === undefined
