// A running actor: its address, state, mailbox and open turns. turns.ts runs the turns, and
// core/supervision starts, restarts and stops the actor. Rarely used fields are in Extra.
//
// Invariants:
// - An arriving message is queued, fails its ask, or becomes a dead letter.
// - Messages wait in the mailbox, or in the interleaved queue if they may run during a suspended turn.
// - The actor's own timers and notices wait in the two system queues, which never refuse an entry.
// - The cell is in the scheduler's queue exactly when it has something that can run now.
import { Address } from '../actors/address.ts'
import type { Asker, From } from '../actors/ask.ts'
import { mayBeBackground } from './work/background.ts'
import { InvalidCall, type TroupeError } from '../errors.ts'
import { Extra } from './extra.ts'
import { mayInterleave } from './interleaving.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import type { Mailbox, TakenMessage } from './queues/mailbox.ts'
import type { LoadedBehavior } from '../behaviors/protocol.ts'
import { OwedReplies } from './work/owed-replies.ts'
import type { SelfCall } from './self-calls.ts'
import type { TreeLevel } from './scheduling/spawn-tree.ts'
import type { Status } from './status.ts'
import type { TurnThread } from './thread.ts'
import type { Turn, TurnContext } from './turn.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT, TIMED } from '../frames/message.ts'
import * as turns from './turns.ts'
import { NEARLY_FULL_FLAG_INDEX } from '../message-budget.ts'
import type { MailboxSize } from '../transit.ts'
import { traitsOf } from '../behaviors/traits.ts'

/** The proxy of a sharded group holds as many asks as this number of mailboxes. */
const MAILBOXES_PER_PROXY = 4

/** The placeholder for a cell's state before its first incarnation, and between two incarnations. */
export const NO_STATE: unique symbol = Symbol('no state')

const isSentByActor = (from: From): boolean => from instanceof Address || from?.sender !== undefined

export class Cell implements LiveActor {
  readonly core: TurnThread
  readonly address: Address
  /** Only `setStatus` changes it. */
  readonly status: Status
  queued = false
  /** The actor's behavior; undefined until it is loaded. */
  loaded: LoadedBehavior | undefined
  state: unknown = NO_STATE
  mailbox: Mailbox | undefined = undefined
  /**
   * The handler call in progress that has exclusive access to the actor. While any handler runs synchronously, even a
   * reentrant one, this is that handler's call.
   */
  turn: Turn | undefined = undefined
  context: TurnContext | undefined = undefined
  turns = 0
  /** True if rebalancing must not move the actor. The code that spawned or last moved it sets this. */
  pinned: boolean | undefined = undefined
  /** True if the actor is counted among those that would lose their state if this thread were terminated. */
  wouldLoseStateIfThreadEnds = false
  init: unknown
  parent: Address | undefined
  /**
   * The handle of the record from which the actor is respawned if its thread dies. The record is in shared memory that
   * outlives the thread (the vault). 0 if there is none.
   */
  record = 0
  /** Called when the actor has started, or with the error that prevented its start. */
  onStart: ((error: TroupeError | undefined) => void) | undefined = undefined
  extra: Extra | undefined = undefined
  /** The actor's neighbors in its parent's list of children (extra.ts). */
  olderSibling: Cell | undefined = undefined
  newerSibling: Cell | undefined = undefined
  /**
   * The actor's depth in a tree of recursively spawned actors, which the scheduler starts deepest first
   * (spawn-tree.ts).
   */
  level: TreeLevel | undefined = undefined

  constructor(core: TurnThread, address: Address, status: Status, init: unknown, parent: Address | undefined) {
    this.core = core
    this.address = address
    this.status = status
    this.loaded = undefined
    this.init = init
    this.parent = parent
  }

  /** The turn that the running code belongs to. Undefined for background work, and if that is ambiguous. */
  get current(): Turn | undefined {
    if (this.extra === undefined) return this.turn
    const turn = this.#soleTurn()
    return turn === undefined || mayBeBackground(this, turn) ? undefined : turn
  }
  #soleTurn(): Turn | undefined {
    const { turn } = this
    const beside = this.extra?.concurrentTurns
    if (beside === undefined || beside.size === 0) return turn
    // A handler that is running synchronously right now has the thread's reusable Turn (`spare`), so it is the sender.
    // With several suspended handlers, the sender cannot be determined.
    if (turn !== undefined) return turn === this.core.spare ? turn : undefined
    return beside.size === 1 ? beside.values().next().value : undefined
  }
  get hasState(): boolean {
    return this.state !== NO_STATE
  }
  get isLeaving(): boolean {
    const { status, extra } = this
    if (status === 'stopped' || status === 'moved') return true
    return (
      (status === 'stopping' || extra?.stop?.isImmediate === true) &&
      this.turn === undefined &&
      !extra?.concurrentTurns?.size
    )
  }
  /** Returns the actor's handler call with this sequence number, if it is still in progress. */
  openTurn(serial: number): Turn | undefined {
    if (this.turn?.serial === serial) return this.turn
    for (const turn of this.extra?.concurrentTurns ?? []) if (turn.serial === serial) return turn
    return undefined
  }
  /**
   * The actor itself, so that a cell can be passed as the receiver of a copied value. Refs in the copy then send in
   * this actor's name.
   */
  get cell(): Cell {
    return this
  }
  /** Returns the actor's optional state (children, timers, watchers and so on), and allocates it on first use. */
  ensureExtra(): Extra {
    return (this.extra ??= new Extra())
  }

  // ── messages in ─────────────────────────────────────────────────────────────────────────────────────────────

  /** Queues a user message, subject to the mailbox's limits. The argument must already be this actor's copy. */
  accept(head: number, from: From, argument: unknown, bytes: number): void {
    const { extra, loaded } = this
    const isRefused = extra?.stop?.drains === true && !isSentByActor(from) && !extra.hasRequestedOwnStop
    if (this.status === 'stopped' || this.status === 'stopping' || isRefused) {
      return this.core.undeliverable(this.address, head, from, 'stopped', argument)
    }
    if (loaded !== undefined && (head & ASKED) !== 0) {
      const { feeds } = this.core
      if (
        head >> METHOD_SHIFT === feeds.followMethodId &&
        feeds.tryConfirmSubscription(this, head, from as Asker, argument)
      )
        return
      if (loaded.hasCancellable) from = this.#tracked(head, from as Asker)
    }
    if (loaded !== undefined && loaded.interleaves && mayInterleave(this, head, argument)) {
      return this.acceptInterleaved(head, from, argument, bytes)
    }
    const mailbox = (this.mailbox ??= this.core.takeMailbox())
    if (extra !== undefined && extra.intake?.admits(head, mailbox.count) === false)
      return this.refuse(head, from, argument)
    // Compare with the lower mailbox limits of `ref.ready()` first, to keep this path small enough for V8 to inline.
    if (loaded === undefined || mailbox.count >= loaded.paced.capacity || mailbox.bytes + bytes > loaded.paced.bytes) {
      if (!this.#makeRoom(mailbox, head, from, argument, bytes)) return
    }
    mailbox.push(head, from, argument, bytes)
    if (!this.queued && this.turn === undefined) this.core.scheduler.enqueue(this)
  }

  #tracked(head: number, asker: Asker): Asker {
    const method = this.loaded!.methods[head >> METHOD_SHIFT]
    return method?.cancellable === true ? this.core.cancellations.track(asker, this, method.name) : asker
  }

  /** Queues a message that may run during a suspended turn, so it must not wait behind the mailbox. */
  acceptInterleaved(head: number, from: From, argument: unknown, bytes: number): void {
    const queue = (this.ensureExtra().interleavedQueue ??= this.core.newMailbox())
    if (!this.#makeRoom(queue, head, from, argument, bytes)) return
    queue.push(head, from, argument, bytes)
    this.core.scheduler.enqueue(this)
  }

  /** Queues a system-generated call to one of the actor's handlers. It is never refused. */
  notify(method: number, args: unknown[]): void {
    this.#callSelf((method << METHOD_SHIFT) | MANY_ARGUMENTS, args)
  }
  /** Queues a due timer or a watch notice. The actor can cancel the call until its turn starts. */
  remind(call: SelfCall): void {
    this.#callSelf((call.method << METHOD_SHIFT) | MANY_ARGUMENTS | TIMED, call)
  }
  #callSelf(head: number, argument: unknown): void {
    if (this.status === 'stopped' || this.status === 'stopping') return
    const extra = this.ensureExtra()
    const interleaves = this.loaded!.methods[head >> METHOD_SHIFT]?.interleave === true
    const queue = interleaves
      ? (extra.interleavedSystemQueue ??= this.core.newMailbox())
      : (extra.systemQueue ??= this.core.newMailbox())
    queue.push(head, undefined, argument, 0)
    this.core.scheduler.enqueue(this)
  }

  /** The mailbox's limits for senders that can wait or see a refusal. */
  get paced(): MailboxSize {
    return this.loaded?.paced ?? this.core.limits.paced
  }
  /** True if the mailbox holds more messages than `ref.ready()` lets a sender queue. */
  get hasBacklog(): boolean {
    const { mailbox, extra, paced } = this
    const isLong = (queue: Mailbox | undefined): boolean =>
      queue !== undefined && (queue.count >= paced.capacity || queue.bytes > paced.bytes)
    return isLong(mailbox) || isLong(extra?.interleavedQueue) || extra?.parked?.hasBacklog === true
  }
  #isFull(queue: Mailbox, bytes: number): boolean {
    if (queue.count === 0) return false
    const limits = this.loaded ?? this.core.limits
    return queue.count >= limits.capacity || queue.bytes + bytes > limits.bytes
  }
  /**
   * True if an ask must be refused as too many asks are queued. Each holds far more memory than its message's bytes.
   */
  #shedsAsk(queue: Mailbox, head: number): boolean {
    const { capacity } = this.loaded ?? this.core.limits
    if ((head & ASKED) === 0 || queue.asks < capacity) return false
    // Until a sharded group's proxy knows the shards, it has the asks for all of them.
    const servesKeys = this.extra?.group !== undefined && traitsOf(this.address.protocol)?.userKey === undefined
    return !servesKeys || queue.asks >= Math.min(MAILBOXES_PER_PROXY * capacity, this.core.platform.transit.capacity)
  }
  /** Applies the mailbox's overflow policy if the queue is full. Returns false if the new message is refused. */
  #makeRoom(queue: Mailbox, head: number, from: From, argument: unknown, bytes: number): boolean {
    const { loaded, status, core } = this
    if (core.platform.budget.words[NEARLY_FULL_FLAG_INDEX] !== 0 && this.hasBacklog)
      core.backpressure.markBacklogged(this)
    if (!this.#isFull(queue, bytes)) return true
    // A message that was accepted before a move must be accepted after it, even if its encoded size is larger.
    if (status === 'arriving' || status === 'moved') return true
    if ((loaded === undefined || loaded.isRouter) && this.#fitsInTransit(queue, head, bytes)) return true
    if (loaded === undefined || loaded.overflow !== 'dropOldest') {
      this.refuse(head, from, argument)
      return false
    }
    const oldest: TakenMessage = { head: 0, from: undefined, argument: undefined }
    while (this.#isFull(queue, bytes)) {
      queue.take(oldest)
      this.refuse(oldest.head, oldest.from, oldest.argument)
    }
    return true
  }
  /** True if a message may wait although the queue is full, because the mailbox that it is meant for may be larger. */
  #fitsInTransit(queue: Mailbox, head: number, bytes: number): boolean {
    const { transit } = this.core.platform
    if (this.#shedsAsk(queue, head) || queue.bytes + bytes > transit.bytes) return false
    // A router serves many mailboxes, so only bytes limit its tells.
    const isRouter = this.loaded?.isRouter ?? this.extra?.group !== undefined
    return isRouter || queue.count < transit.capacity
  }
  /** Rejects a message because the mailbox is full. */
  refuse(head: number, from: From, argument?: unknown): void {
    if (this.extra?.intake !== undefined) this.extra.intake.refused++
    if (this.extra?.intake !== undefined && this.extra.group !== undefined) this.core.shedder.count('replicas')
    this.core.undeliverable(this.address, head, from, 'full', argument)
  }

  /**
   * Records a deferred reply that the actor owes, which keeps it from being stopped as idle. Only children are stopped
   * that way, and a shutdown looks at it to recall services. Other actors skip the record.
   */
  owesReply(thread: number, ask: number): void {
    if ((this.parent ?? this.extra?.supervisor) !== undefined)
      (this.ensureExtra().owedReplies ??= new OwedReplies()).add(thread, ask)
  }
  gaveReply(thread: number, ask: number): void {
    this.extra?.owedReplies?.delete(thread, ask)
  }

  // ── turns ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Runs a batch of the actor's turns, after starting it if needed. The scheduler calls this. */
  run(): void {
    if (this.status === 'placed') this.start()
    else if (this.status !== 'running') this.core.lifecycle.proceed(this)
    turns.run(this)
  }
  /** Starts a placed actor. The caller must run its turns next. */
  start(): void {
    // Pretend to be queued during the start: `run` continues with the first turns, so enqueuing would be wasted.
    this.queued = true
    try {
      this.core.lifecycle.proceed(this)
    } finally {
      this.queued = false
    }
    this.core.scheduler.countStart()
  }
  /** Handles a handler that threw something other than a Refusal. Fails the ask, and applies supervision. */
  fault(error: unknown, method: string, asker: Asker | undefined): void {
    this.core.lifecycle.fault(this, error, method, asker)
  }
  /** Handles a turn that has exceeded its time limit. */
  expire(turn: Turn): void {
    if (!turn.ended) this.core.lifecycle.expire(this, turn)
  }
  /** Handles pending control requests, such as a stop or a move. Returns true if no turn may start now. */
  attend(): boolean {
    return this.core.lifecycle.attend(this)
  }
  requestStop(): void {
    this.core.lifecycle.requestStop(this, false)
  }
  /** Returns the method number of one of the actor's handlers. Throws InvalidCall if it has none of that name. */
  methodNamed(name: string): number {
    const { id } = this.address
    const number = this.loaded!.protocol.methods.get(name) ?? this.core.feeds.methodNamed(name)
    if (number === undefined) throw new InvalidCall(`${id} has no handler '${name}'`, { actor: id })
    return number
  }
}
