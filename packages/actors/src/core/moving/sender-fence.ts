// The sender fence keeps a moved actor from overtaking messages that it sent from its old thread. It has two
// mechanisms:
// - `FlushRounds`: for all recently moved actors at once, the old thread asks every other thread to confirm that its
//   frames, including forwarded ones, have been delivered. The actors are then *settled*, and send freely.
// - `SenderFence`: until then, the new thread holds the actor's frames. For each target it asks the old thread to send
//   a barrier, which is answered to the new thread. A busy thread therefore delays only the frames for that thread.
//
// Invariants:
// - An actor moves again only when it is settled, so it has at most one old thread.
// - Rounds do not overlap. An actor that leaves during a round belongs to the next round.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import type { ActorId } from '../errors.ts'
import { FLUSH, FLUSHED, MARK, SETTLED, ticketAfter } from '../frames/move-frame.ts'
import type { HeldFrame } from '../frames/frame.ts'
import { FrameQueue } from '../frames/frame-queue.ts'
import type { MovingThread } from './thread.ts'

/**
 * The outstanding answers of one flush, which confirms that a thread's earlier frames have been delivered. This thread
 * or another may have started it.
 */
interface PendingFlush {
  readonly threads: Set<number>
  /**
   * The number of unanswered barriers (ordering markers) of this flush. It is negative if some are answered before they
   * have been counted.
   */
  barriers: number
  counted: boolean
  /** The new id of this flush's barriers (ordering markers), if they were resent after a thread was lost. */
  resentTicket?: number
  /** The thread that requested the flush, and its ticket. Undefined if this thread started the flush. */
  readonly to: { readonly thread: number; readonly ticket: number } | undefined
  /**
   * Called when the frames sent to one thread have been delivered. Set only for a single flush, which is not part of a
   * round over all threads.
   */
  readonly end?: () => void
}

export interface FlushPort<Actor> {
  /** Returns the threads that must confirm delivery of this thread's frames before a flush round is complete. */
  others(): readonly number[]
  /** Asks a thread to answer once all frames that it has received from this thread have been delivered. */
  askFlush(thread: number, ticket: number): void
  answerFlush(thread: number, ticket: number): void
  /**
   * Sends a barrier (an ordering marker) to each actor for which this thread has held or forwarded frames undelivered,
   * and returns the count. `includeOwn` adds the actors to which its own frames are still being confirmed.
   */
  mark(ticket: number, includeOwn: boolean): number
  /**
   * Notifies a moved actor's new thread that all its messages from the old thread are delivered, so it may send freely.
   */
  settled(actor: Actor, thread: number): void
}

export class FlushRounds<Actor> {
  readonly #port: FlushPort<Actor>
  readonly pendingFlushes = new Map<number, PendingFlush>()
  tickets = 0
  /**
   * Maps the new id of ordering markers that were resent after a thread loss to the id of the flush that awaits them.
   */
  #resentTickets: Map<number, number> | undefined = undefined
  round = 0
  leaving: [Actor, number][] = []
  next: [Actor, number][] = []

  constructor(port: FlushPort<Actor>) {
    this.#port = port
  }

  /**
   * Adds an actor that has moved to thread `to` to the next flush round, which confirms delivery of the messages that
   * it sent from here. Starts that round if none is running.
   */
  left(actor: Actor, to: number): void {
    this.next.push([actor, to])
    if (this.round === 0) this.#startRound()
  }

  #startRound(): void {
    this.leaving = this.next
    this.next = []
    const ticket = (this.round = this.tickets = ticketAfter(this.tickets))
    const others = this.#port.others()
    const pending: PendingFlush = { threads: new Set(others), barriers: 0, counted: false, to: undefined }
    this.pendingFlushes.set(ticket, pending)
    for (const thread of others) this.#port.askFlush(thread, ticket)
    this.#sendBarriers(ticket, pending, true)
  }

  /** Calls `end` once all frames sent to `thread` so far have been delivered, or the thread is lost. */
  flush(thread: number, end: () => void): void {
    const ticket = (this.tickets = ticketAfter(this.tickets))
    this.pendingFlushes.set(ticket, { threads: new Set([thread]), barriers: 0, counted: true, to: undefined, end })
    this.#port.askFlush(thread, ticket)
  }

  /** Handles another thread's request to confirm that all frames it has sent here have reached their actors. */
  asked(thread: number, requestTicket: number): void {
    const ticket = (this.tickets = ticketAfter(this.tickets))
    const pending: PendingFlush = {
      threads: new Set(),
      barriers: 0,
      counted: false,
      to: { thread, ticket: requestTicket },
    }
    this.pendingFlushes.set(ticket, pending)
    this.#sendBarriers(ticket, pending, false)
  }
  #sendBarriers(ticket: number, pending: PendingFlush, includeOwn: boolean): void {
    const marks = this.#port.mark(ticket, includeOwn)
    pending.barriers += marks
    pending.counted = true
    this.#check(ticket, pending)
  }

  answered(thread: number, ticket: number): void {
    const pending = this.pendingFlushes.get(ticket)
    if (pending?.threads.delete(thread)) this.#check(ticket, pending)
  }
  marked(marking: number): void {
    const ticket = this.#resentTickets?.get(marking) ?? marking
    const pending = this.pendingFlushes.get(ticket)
    if (pending === undefined || (pending.resentTicket ?? ticket) !== marking) return
    pending.barriers--
    this.#check(ticket, pending)
  }
  /**
   * Handles the loss of a thread: stops waiting for it, drops its flush requests, and resends the ordering markers that
   * may have been lost with it.
   */
  lost(thread: number): void {
    for (const [ticket, pending] of [...this.pendingFlushes]) {
      pending.threads.delete(thread)
      if (pending.to?.thread === thread) this.#forget(ticket, pending)
      else if (pending.counted && pending.barriers > 0) this.#resendBarriers(ticket, pending)
      else this.#check(ticket, pending)
    }
  }
  #resendBarriers(ticket: number, pending: PendingFlush): void {
    const marking = (this.tickets = ticketAfter(this.tickets))
    if (pending.resentTicket !== undefined) this.#resentTickets!.delete(pending.resentTicket)
    ;(this.#resentTickets ??= new Map()).set(marking, ticket)
    pending.resentTicket = marking
    pending.barriers = 0
    pending.counted = false
    pending.barriers += this.#port.mark(marking, pending.to === undefined)
    pending.counted = true
    this.#check(ticket, pending)
  }

  #check(ticket: number, pending: PendingFlush): void {
    if (pending.threads.size > 0 || pending.barriers > 0 || !pending.counted) return
    this.#forget(ticket, pending)
    if (pending.to !== undefined) return this.#port.answerFlush(pending.to.thread, pending.to.ticket)
    if (pending.end !== undefined) return pending.end()
    const leaving = this.leaving
    this.round = 0
    this.leaving = []
    for (const [actor, to] of leaving) this.#port.settled(actor, to)
    if (this.next.length > 0) this.#startRound()
  }
  #forget(ticket: number, { resentTicket }: PendingFlush): void {
    this.pendingFlushes.delete(ticket)
    if (resentTicket !== undefined) this.#resentTickets!.delete(resentTicket)
  }
}

/**
 * Holds the frames that a moved actor sends from its new thread, so that they cannot overtake those from its old
 * thread.
 */
export class SenderFence<Target, Held, Queue extends { push(frame: Held): unknown } = Held[]> {
  /** The thread that the actor came from. */
  readonly from: number
  readonly #ask: (target: Target, ticket: number) => void
  readonly #release: (target: Target, held: Queue) => void
  readonly #newQueue: () => Queue
  readonly held = new Map<number, { target: Target; held: Queue; after: (() => void)[] }>()
  /**
   * By recipient (`keyOf`): the id of the ordering marker that the moved actor's old thread sends it. The answer
   * releases the frames held for that recipient.
   */
  readonly tickets = new Map<unknown, number>()
  readonly #keyOf: (target: Target) => unknown
  last = 0

  /**
   * `ask` has the moved actor's old thread send an ordering marker to a recipient. `release` sends the frames held for
   * a recipient. `keyOf` must return the same key for all values that denote the same recipient.
   */
  constructor(
    from: number,
    ask: (target: Target, ticket: number) => void,
    release: (target: Target, held: Queue) => void,
    keyOf: (target: Target) => unknown = target => target,
    newQueue = (): Queue => [] as unknown as Queue,
  ) {
    this.from = from
    this.#keyOf = keyOf
    this.#ask = ask
    this.#release = release
    this.#newQueue = newQueue
  }

  /**
   * True if a moved actor's frames to `target` must be passed to `hold`, because earlier ones from its old thread may
   * be in transit.
   */
  holds(target: Target): boolean {
    const ticket = this.tickets.get(this.#keyOf(target))
    return ticket === undefined || this.held.has(ticket)
  }
  hold(target: Target, frame: Held): void {
    this.#heldFramesFor(target).held.push(frame)
  }
  /**
   * Calls `run` after all of a moved actor's frames to `target` that are held, or in transit from its old thread.
   * Requires `holds(target)`.
   */
  after(target: Target, run: () => void): void {
    this.#heldFramesFor(target).after.push(run)
  }
  get isHolding(): boolean {
    return this.held.size > 0
  }
  /** Calls `run` once the frames that are held now have been sent. Requires `isHolding`. */
  afterAll(run: () => void): void {
    let left = this.held.size
    for (const { after } of this.held.values()) after.push(() => void (--left === 0 && run()))
  }
  #heldFramesFor(target: Target): { held: Queue; after: (() => void)[] } {
    const key = this.#keyOf(target)
    let ticket = this.tickets.get(key)
    if (ticket === undefined) {
      this.tickets.set(key, (ticket = ++this.last))
      this.held.set(ticket, { target, held: this.#newQueue(), after: [] })
      this.#ask(target, ticket)
    }
    return this.held.get(ticket)!
  }

  /**
   * Releases a moved actor's held frames for one recipient, which has now received all that the actor sent from its old
   * thread.
   */
  marked(ticket: number): void {
    const found = this.held.get(ticket)
    if (found === undefined) return
    this.held.delete(ticket)
    this.#release(found.target, found.held)
    for (const run of found.after) run()
  }
  /** Releases the frames held for all targets. */
  settled(): void {
    for (const ticket of [...this.held.keys()]) this.marked(ticket)
  }
}

// ── on a real thread ─────────────────────────────────────────────────────────────────────────────────────────
// Connects the pure classes above to a thread, for actors that have just arrived and for those that have left.
//
// Invariants:
// - The lowest bit of a barrier's ticket is 0 for a flush, and 1 for one moved actor's frames to one target.
// - A moved actor is settled once, and has no further cost.
type Fence = SenderFence<Address, HeldFrame, FrameQueue>

export class SenderFences {
  readonly #core: MovingThread
  readonly rounds: FlushRounds<Address>
  /**
   * By id of an unanswered ordering marker: the moved actor's buffer of outgoing frames, and the recipient whose frames
   * the answer releases.
   */
  readonly #barriers = new Map<
    number,
    { readonly senderFence: Fence; readonly ticket: number; readonly target: Address }
  >()
  /**
   * The actors that have moved here, and whose messages from their old thread may still be in transit. Some may have
   * stopped since.
   */
  readonly #fences = new Map<ActorId, { readonly senderFence: Fence; readonly cell: Cell }>()
  /** The last ticket that was drawn. */
  tickets = 0

  constructor(core: MovingThread) {
    this.#core = core
    // `outbound` is read at each use, as a core with tracing replaces it after this constructor.
    const { routes } = core
    this.rounds = new FlushRounds<Address>({
      // A main thread may be blocked for ever, so it is asked to confirm delivery only if it was sent a message since
      // the last flush.
      others: () =>
        [...core.others(), ...core.nodes.met].filter(
          to => !core.threadIds.isMain(to) || core.outbound.takeAddressed(to),
        ),
      askFlush: (thread, ticket) => {
        core.outbound.handoff(thread, undefined, FLUSH, ticket, 0, 0, { ordered: true })
        if (ticket === this.rounds.round && core.threadIds.isMain(thread)) this.#excuseIfStalled(thread, ticket)
      },
      answerFlush: (thread, ticket) => core.outbound.handoff(thread, undefined, FLUSHED, ticket, 0, 0),
      mark: (ticket, includeOwn) => {
        let marks = 0
        for (const route of [...routes.busy]) {
          const waits = route.hasForwarded || route.held.length > 0
          if (!waits && route.fence === 0) routes.busy.delete(route)
          if (!waits && !(includeOwn && route.fence !== 0)) continue
          marks++
          routes.sendBarrier(route.address, core.platform.thread, ticket * 2)
        }
        return marks
      },
      settled: (actor, thread) => core.outbound.handoff(thread, actor, SETTLED, 0, 0, 0),
    })
  }

  #excuseIfStalled(main: number, ticket: number): void {
    const rounds = this.rounds
    const targets = rounds.leaving.map(([, to]) => to)
    const isAwaited = (): boolean => rounds.pendingFlushes.get(ticket)?.threads.has(main) === true
    this.#core.barriers.excuse(main, ticket, targets, isAwaited, () => {
      this.#core.outbound.markAddressed(main) // this round skips the stalled thread, so the next must ask it
      rounds.answered(main, ticket)
    })
  }

  /**
   * The number of outstanding delivery confirmations for actors that moved to or from this thread; 0 once all may send
   * freely.
   */
  get pending(): number {
    return this.rounds.pendingFlushes.size + this.#fences.size + this.#barriers.size
  }
  /** True if all messages that actors sent from this thread before moving away are known to be delivered. */
  get isSettled(): boolean {
    return this.rounds.round === 0
  }
  /** Resolves once all frames sent to `thread` so far have been delivered, or the thread is lost. */
  flushed(thread: number): Promise<void> {
    return new Promise(done => this.rounds.flush(thread, done))
  }
  /** Starts confirming delivery of the messages that an actor sent from here before it moved to thread `to`. */
  left(address: Address, to: number): void {
    this.#core.stalls.noteGuest(this.#core.platform.thread)
    this.#core.outbound.markAddressed(to) // the target's answer shows that the actor has arrived
    this.rounds.left(address, to)
  }
  /** Handles another thread's request to confirm that all frames it has sent here have been delivered. */
  asked(from: number, ticket: number): void {
    this.#core.barriers.flushRead(from, ticket)
    this.rounds.asked(from, ticket)
  }
  answered(from: number, ticket: number): void {
    this.rounds.answered(from, ticket)
  }

  /**
   * Holds back the messages of an actor that has moved here, until those it sent from thread `from` have been
   * delivered.
   */
  arrived(cell: Cell, from: number): void {
    const { outbound, routes, platform } = this.#core
    const senderFence: Fence = this.makeFence(
      from,
      (target, ticket) => {
        const mark = (this.tickets = ticketAfter(this.tickets))
        this.#barriers.set(mark, { senderFence, ticket, target })
        outbound.handoff(from, target, MARK, mark * 2 + 1, 0, platform.thread)
      },
      (target, held) => {
        for (const frame of held.drain()) routes.dispatch(target, frame)
      },
      // Two refs to one actor may have different Address objects.
      ({ id }) => id,
      () => new FrameQueue(platform.budget),
    )
    cell.ensureExtra().senderFence = senderFence
    this.#fences.set(cell.address.id, { senderFence, cell })
  }
  protected makeFence(...args: ConstructorParameters<typeof SenderFence<Address, HeldFrame, FrameQueue>>): Fence {
    return new SenderFence(...args)
  }

  /**
   * Calls `then` once the messages of this recently moved actor that are held back to keep their order have been sent.
   */
  afterHeld({ address }: Cell, then: () => void): void {
    const fence = this.#fences.size === 0 ? undefined : this.#fences.get(address.id)?.senderFence
    if (fence?.isHolding === true) fence.afterAll(then)
    else then()
  }

  marked(ticket: number): void {
    if ((ticket & 1) === 0) return this.rounds.marked(ticket / 2)
    const mark = this.#barriers.get((ticket - 1) / 2)
    this.#barriers.delete((ticket - 1) / 2)
    mark?.senderFence.marked(mark.ticket)
  }

  settled(address: Address): void {
    const { id } = address
    const found = this.#fences.get(id)
    if (found === undefined) return
    const { senderFence, cell } = found
    this.#fences.delete(id)
    cell.extra!.senderFence = undefined
    // An ordering marker may have been lost with a thread, and would stay pending for ever.
    for (const [mark, barrier] of this.#barriers) if (barrier.senderFence === senderFence) this.#barriers.delete(mark)
    senderFence.settled()
    this.#core.handoffs.departures.tryStartMove(cell)
  }

  /**
   * Handles the loss of a thread: requests the unanswered ordering markers again, and lets the actors that moved here
   * from it send freely.
   */
  lost(thread: number): void {
    this.rounds.lost(thread)
    const { outbound, platform } = this.#core
    for (const [mark, { senderFence, target }] of this.#barriers) {
      if (senderFence.from !== thread)
        outbound.handoff(senderFence.from, target, MARK, mark * 2 + 1, 0, platform.thread)
    }
    for (const { senderFence, cell } of [...this.#fences.values()])
      if (senderFence.from === thread) this.settled(cell.address)
  }
}
