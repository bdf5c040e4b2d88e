// A shutdown ends services early, so that consumers take no more jobs. But steps, jobs and hooks may still call an actor
// whose work a service does. So until that actor stops, such a call starts its ended services again.
//
// Invariants:
// - A service is recalled only if a handler or a hook has sent to a channel that it reads, or a caller waits for its actor.
// - A recalled run is **on call**: the shutdown leaves it alone until the hooks have ended, or its own actor must stop.
import { Selection } from '../channels/select/select.ts'
import type { Chan } from '../channels/channel.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import { openTurns, type Turn } from '../turns/turn.ts'
import type { WaitNode } from '../turns/cancellation/waits.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import { ownerOf } from '../supervision/cuts.ts'
import { forgetAnsweredAsks } from '../supervision/idle.ts'
import { handlesMessage } from '../supervision/standing-work.ts'
import type { ClosingThread } from './thread.ts'

const POLL_MS = 10
const ACTORS_PER_MS_OF_PAUSE = 500
/** A service that waits this long for a value has read all that it was sent, also from other threads. */
const IDLE_MS = 50
/** A deferred reply may be a long poll. So it recalls a service only if something else keeps the shutdown waiting this long. */
const OWED_REPLY_MS = 500

/** True if a handler or a hook of this process has sent on the channel during the shutdown. */
export const isWanted = ({ stream }: Chan): boolean =>
  (stream?.status.wantedBy?.number ?? Infinity) < FIRST_REMOTE_THREAD

export class RecalledServices {
  readonly #core: ClosingThread
  /** The actors with supervised goroutines. Undefined while no service may be recalled. */
  #actors: Cell[] | undefined = undefined
  readonly #checking = new Map<Cell, object>()

  constructor(core: ClosingThread) {
    this.#core = core
  }
  get isActive(): boolean {
    return this.#actors !== undefined
  }
  /** Holds back the next runs of all supervised goroutines, and from now on recalls those that are needed. */
  async begin(): Promise<void> {
    const actors = (this.#actors = [...this.#core.directory].filter(({ extra }) => extra?.supervisor !== undefined))
    while (actors.length > 0 && this.#actors === actors) {
      for (const actor of actors) void this.#recall(actor)
      await this.#core.sleep(POLL_MS + actors.length / ACTORS_PER_MS_OF_PAUSE)
    }
  }
  end(): void {
    for (const { extra } of this.#actors ?? []) extra!.supervisor?.hold()
    this.#actors = undefined
  }

  /** Notes that a handler or hook has sent on a channel. The channel's status carries that to the service's thread. */
  recallReader(sender: Cell, chan: Chan): void {
    if (!this.isActive || sender.extra?.run !== undefined || isWanted(chan)) return
    const isForOthers = (turn: Turn): boolean => {
      const caller = turn.sender?.present as Cell | undefined
      // A consumer whose last job asks its own actor for the next one must stay ended.
      return handlesMessage(sender, turn) && (caller === undefined || !ownerOf(caller).equals(sender.address))
    }
    if (sender.turn?.method.name === 'stopping' || openTurns(sender).some(isForOthers))
      chan.ensureStream().report({ wantedBy: new ThreadNumber(this.#core.platform.thread) })
  }
  async #recall(actor: Cell): Promise<void> {
    const { supervisor, waits, owedReplies } = actor.extra!
    const isBlocked =
      openTurns(actor).some(turn => handlesMessage(actor, turn)) &&
      waits?.has(({ kind }) => kind === undefined) === true
    if (actor.status !== 'running' || supervisor?.recall(isBlocked) !== true) return
    if (!owedReplies?.size || this.#checking.has(actor)) return
    const check = {}
    this.#checking.set(actor, check)
    await this.#core.sleep(OWED_REPLY_MS)
    if (this.isActive) await forgetAnsweredAsks(actor)
    if (this.#checking.get(actor) !== check || !this.#checking.delete(actor)) return
    if (owedReplies.size > 0 && this.isActive && actor.status === 'running') supervisor.recall(true)
  }

  /** True for a recalled run, and for the goroutines below it on its thread. */
  isOnCall(cell: Cell | undefined): boolean {
    const run = cell?.extra?.run
    if (!this.isActive || run === undefined) return false
    return run.supervised?.isOnCall ?? this.isOnCall(cell!.parent && this.#core.directory.at(cell!.parent))
  }
  /** Waits until the recalled services have read what they were sent. Resolves with true if there are any. */
  async drain(until: number): Promise<boolean> {
    const { directory, platform } = this.#core
    for (const actor of this.#actors ?? []) void this.#recall(actor)
    for (let earlier = new Set<WaitNode>(); this.#actors?.length; await this.#core.sleep(IDLE_MS)) {
      const cells = [...directory].filter(cell => this.isOnCall(cell))
      const waits = new Set(cells.flatMap(({ extra }) => [...(extra!.waits ?? [])]))
      const idle = [...waits.intersection(earlier)].flatMap((wait): readonly WaitNode[] =>
        wait instanceof Selection ? wait.operations : [wait],
      )
      const empty = new Set<object | undefined>(idle.filter(({ sends }) => sends === false).map(({ chan }) => chan))
      const isRead = ({ extra }: Cell): boolean =>
        extra!.run!.supervised?.wantedInputs.every(chan => empty.has(chan)) ?? true
      // Stop recalling: a service that started right after this stage's answer would get no time for its job.
      if (cells.length === 0) this.#checking.clear()
      if (cells.every(isRead) || platform.now() >= until) return cells.length > 0
      earlier = waits
    }
    return false
  }
}
