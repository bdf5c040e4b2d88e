// Carries a caller's cancellation to the thread that has its ask to a `cancellable` handler.
//
//   handler's thread ── followAsk ──▶ caller's thread      when the ask enters the handler's mailbox
//   handler's thread ◀── cancelAsk ── caller's thread      when the caller gives up, or if it has already
//
// Invariants:
// - The thread that has the ask speaks first, so a cancellation needs no route through routers, forwards and moves.
// - Only `cancelAsk`'s answer lets a caller say `ran: 'no'` of an ask that has left its hands.
// - If the turn has taken a value from a channel, that answer follows its reply, which the caller then accepts.
// - A reply that comes too late for that is sent back, and the values in it return to their channels.
import type { Ask, Asker } from '../../actors/ask.ts'
import type { AskCancelResult } from '../../actors/thread.ts'
import { declaresCancellable } from '../../behaviors/definition.ts'
import { layersIn } from '../../behaviors/traits.ts'
import { supports } from '../../peers/release.ts'
import { withTimeout } from '../../timeout.ts'
import { CancellableAsk, type ChannelValueInReply } from './cancellable-ask.ts'
import type { Cell } from '../cell.ts'
import type { TurnThread } from '../thread.ts'
import { CancelScope } from './cancel-scope.ts'

/** How long a caller that gives up waits to learn whether its handler had started. A busy thread cannot answer. */
const MAX_ANSWER_WAIT_MS = 100
const MAX_EARLY_CANCELLATIONS = 10_000
const MAX_REMEMBERED_REPLIES = 10_000
const NO_HANDLE = { thread: -1, number: -1 }

export class Cancellations {
  /** The asks that are queued or running on this thread, by asking thread and number. */
  readonly held = new Map<string, CancellableAsk>()
  /** Cancellations whose asks may yet come, as from a router's mailbox. Each lapses, since ask numbers repeat. */
  readonly #early = new Map<string, number>()
  /** When the last early cancellation lapses. An ask that reaches this thread later needs no look-up. */
  earlyUntil = -Infinity
  /** The latest asks whose turns have taken values from channels, each with the values that its reply holds. */
  readonly #channelValuesByAsk = new Map<string, readonly ChannelValueInReply[]>()
  readonly #core: TurnThread

  constructor(core: TurnThread) {
    this.#core = core
  }

  // ── on the handler's thread ───────────────────────────────────────────────────────────────────────────────────

  /** Returns what stands for `caller` in a message to a cancellable handler of `cell`. */
  track(caller: Asker, cell: Cell, method: string): Asker {
    if (caller.settled || (caller instanceof CancellableAsk && this.held.get(caller.key) === caller)) return caller
    const { platform, calls, scheduler } = this.#core
    const { thread, number } = caller.handle()
    const ask = new CancellableAsk(caller, cell, method, thread, this.#keyOf(thread, number))
    this.held.set(ask.key, ask)
    if (thread !== platform.thread) scheduler.readClockEveryTurn(true)
    if ((this.#early.get(ask.key) ?? -Infinity) > platform.now()) ask.cancel(false)
    else if (thread === platform.thread) this.follow(thread, number)
    else if (!this.#core.peers.hasLost(thread)) calls.send(thread, 'followAsk', [number])
    return ask
  }
  /** Cancels the ask with this `number` that was sent from `thread`. `isExpired`: its deadline has passed. */
  cancel(thread: number, number: number, isExpired: boolean): AskCancelResult | Promise<AskCancelResult> {
    const { platform, limits, nodes } = this.#core
    const takesReply = supports(nodes.releaseOf(thread), 'crossedReplies')
    const key = this.#keyOf(thread, number)
    const ask = this.held.get(key)
    if (ask === undefined) {
      this.#early.set(key, (this.earlyUntil = platform.now() + limits.askDeadline))
      if (this.#early.size > MAX_EARLY_CANCELLATIONS) this.#early.delete(this.#early.keys().next().value!)
      return takesReply && this.#channelValuesByAsk.has(key) && 'received'
    }
    const received = takesReply ? ask.delayCancelIfChannelWasRead() : undefined
    ask.cancel(isExpired || ask.until <= platform.now())
    // Until an actor has arrived, its move may be undone, and its old thread has a copy of the ask.
    return received ?? (ask.isDropped && ask.cell.status !== 'arriving')
  }
  rememberChannelValuesInReply(key: string, values: readonly ChannelValueInReply[]): void {
    if (this.#channelValuesByAsk.set(key, values).size > MAX_REMEMBERED_REPLIES)
      this.#channelValuesByAsk.delete(this.#channelValuesByAsk.keys().next().value!)
  }
  /** Puts the channel values in an unread reply back into their channels. False if it has none, or one is lost. */
  returnValuesToChannels(thread: number, number: number, reply: unknown): boolean {
    const key = this.#keyOf(thread, number)
    const values = this.#channelValuesByAsk.get(key) ?? []
    this.#channelValuesByAsk.delete(key)
    for (const { chan, field } of values)
      chan.deref()?.putBack(field === undefined ? reply : (reply as Record<string, unknown>)[field])
    return values.length > 0 && values.every(({ chan }) => chan.deref() !== undefined)
  }
  /** Returns true if a cancellation has come for an ask whose turn is about to start. */
  isDropped(asker: Asker): boolean {
    const { thread, number } = asker.peekHandle?.() ?? NO_HANDLE
    return number >= 0 && (this.#early.get(this.#keyOf(thread, number)) ?? -Infinity) > asker.startedAt
  }
  lostThread(thread: number): void {
    for (const ask of [...this.held.values()]) if (ask.thread === thread) ask.cancel(false)
  }
  #keyOf(thread: number, number: number): string {
    return `${this.#core.threadIds.text(thread)} ${number}`
  }

  // ── on the caller's thread ────────────────────────────────────────────────────────────────────────────────────

  /** Records that `thread` has the ask `number` of this thread. If the ask has ended, cancels it there. */
  follow(thread: number, number: number): void {
    const { asks, calls, platform } = this.#core
    const ask = asks.find(number)
    asks.findAskAwaitingLateReply(number)?.addFollower(thread)
    if (ask !== undefined) {
      // A goroutine's ask joins its scope only now, as an ask to a plain handler must go on after a stop.
      const sender = ask.sender?.present as Cell | undefined
      if (ask.addFollower(thread) && sender?.extra?.run !== undefined) CancelScope.of(sender).addAsk(ask)
    } else if (thread === platform.thread) void this.cancel(thread, number, false)
    else calls.send(thread, 'cancelAsk', [number, false])
  }
  /** Makes a queued ask fail as expired instead of starting its turn. Any thread may hold the ask, so all are told. */
  dropIfQueued(ask: Ask): void {
    const { calls, nodes } = this.#core
    const { thread: self, number } = ask.handle()
    void this.cancel(self, number, false)
    for (const thread of nodes.everywhere)
      if (!this.#core.peers.hasLost(thread)) calls.send(thread, 'cancelAsk', [number, false])
  }
  /** Returns an actor's scope. The code behind `select` gets it here, so that importing Troupe loads no scopes. */
  scopeOf(cell: Cell): CancelScope {
    return CancelScope.of(cell)
  }
  /**
   * Cancels an ask that its caller has given up, on the threads that may be handling it (`followers`). Returns a
   * promise if another thread must answer, or if the handler may be about to reply with a value taken from a channel.
   */
  withdraw(ask: Ask, followers: readonly number[], isExpired: boolean): AskCancelResult | Promise<AskCancelResult> {
    const core = this.#core
    const { thread: self } = core.platform
    const { number } = ask
    if (number < 0) return false
    const here = followers.includes(self) && this.cancel(self, number, isExpired)
    if (here === true) return true
    const isUnfollowed = followers.length === 0
    const threads = isUnfollowed ? this.#likelyHolders(ask) : followers
    const answers = threads
      .filter(thread => thread !== self && !this.#core.peers.hasLost(thread))
      .map(thread => core.calls.ask(thread, 'cancelAsk', [number, isExpired], isUnfollowed).catch(() => false))
    if (here !== false) answers.push(Promise.resolve(here))
    if (answers.length === 0) return false
    return withTimeout(core, MAX_ANSWER_WAIT_MS, Promise.all(answers)).then(
      all => (all?.find(answer => answer !== false) ?? false) as AskCancelResult,
    )
  }
  /**
   * A thread that computes reads no ask, and would start it as soon as it has. So if the handler is known to be
   * cancellable, the cancellation goes behind the ask unrequested.
   */
  #likelyHolders(ask: Ask): number[] {
    return this.isDeclared(ask) ? [this.#core.routes.threadIdOf(ask.target)] : []
  }
  /** True if this thread has loaded a behavior that declares the ask's handler as cancellable. */
  isDeclared({ via, target, method }: Ask): boolean {
    return declaresCancellable(layersIn((via ?? target).protocol).at(-1)!.name, method)
  }
  /** Sends a late reply back, to return its values to their channels. On failure: a dead letter, and false. */
  async returnLateReply(ask: Ask, number: number, followers: readonly number[], reply: unknown): Promise<boolean> {
    const { calls, deadLetters, nodes, platform } = this.#core
    const offer = async (thread: number): Promise<unknown> => {
      if (thread === platform.thread) return this.returnValuesToChannels(thread, number, reply)
      return (
        supports(nodes.releaseOf(thread), 'crossedReplies') && (await calls.ask(thread, 'returnReply', [number, reply]))
      )
    }
    const answers = await Promise.all(followers.map(thread => offer(thread).catch(() => false)))
    if (!answers.includes(true)) deadLetters.add(ask.target, ask.method, 'expired', undefined, ask.via?.userKey)
    return answers.includes(true)
  }
}
