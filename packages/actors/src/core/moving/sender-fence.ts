// The sender's fence: an actor that has moved sends nothing to anybody from its new thread before what it had sent to
// the same one from the old thread has been taken in. Pure, like route.ts.
//
// Two ways lead there. The old thread asks all others, for all actors that have left it lately at once, whether all that
// it had sent has been taken in, also what they have passed on (`FlushRounds`); then the actor is free. What the actor
// sends before that is held, and for each target the old thread is asked for a mark: a fence down its own stream to that
// target, answered to the new thread (`SenderFence`). So a busy thread delays only what goes to it.
//
// Invariants: a moved actor moves on only when it is settled, so it has one old thread at most. Rounds do not overlap;
// an actor that leaves during one belongs to the next.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import type { ActorId } from '../errors.ts'
import { FLUSH, FLUSHED, MARK, SETTLED } from '../frames/move-frame.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { MovingThread } from './thread.ts'

/** What a round, or an answer to another thread's round, still waits for. */
interface Debt {
  readonly threads: Set<number>
  /** Below 0 at first where marks have come back before it is known how many there are. */
  marks: number
  counted: boolean
  /** The ticket of its marks, where they were sent again. */
  marking?: number
  /** Whom to tell: another thread, with its ticket; undefined for a round of this thread's own. */
  readonly to: { readonly thread: number; readonly ticket: number } | undefined
  /** Instead of a round: what then is to be done. */
  readonly end?: () => void
}

export interface FlushPort<Actor> {
  /** The threads that a round has to ask. */
  others(): readonly number[]
  /** Asks a thread to say when all that it had from this one until now has been taken in. */
  askFlush(thread: number, ticket: number): void
  answerFlush(thread: number, ticket: number): void
  /**
   * Sends a mark down each stream that has something of others under way, or held; gives how many. `own`: of this
   * thread's too.
   */
  mark(ticket: number, own: boolean): number
  /** Tells the actor's new thread. */
  settled(actor: Actor, thread: number): void
}

export class FlushRounds<Actor> {
  readonly #port: FlushPort<Actor>
  readonly debts = new Map<number, Debt>()
  tickets = 0
  /** Of marks that were sent again, after a loss: for which debt. */
  #again: Map<number, number> | undefined = undefined
  round = 0
  leaving: [Actor, number][] = []
  next: [Actor, number][] = []

  constructor(port: FlushPort<Actor>) {
    this.#port = port
  }

  /** An actor has left for a thread. */
  left(actor: Actor, to: number): void {
    this.next.push([actor, to])
    if (this.round === 0) this.#begin()
  }

  #begin(): void {
    this.leaving = this.next
    this.next = []
    const ticket = (this.round = ++this.tickets)
    const others = this.#port.others()
    const debt: Debt = { threads: new Set(others), marks: 0, counted: false, to: undefined }
    this.debts.set(ticket, debt)
    for (const thread of others) this.#port.askFlush(thread, ticket)
    this.#mark(ticket, debt, true)
  }

  /** Runs `end` when all that a thread has had from this one until now has been taken in, or the thread is lost. */
  flush(thread: number, end: () => void): void {
    const ticket = ++this.tickets
    this.debts.set(ticket, { threads: new Set([thread]), marks: 0, counted: true, to: undefined, end })
    this.#port.askFlush(thread, ticket)
  }

  /** Another thread asks. */
  asked(thread: number, theirs: number): void {
    const ticket = ++this.tickets
    const debt: Debt = { threads: new Set(), marks: 0, counted: false, to: { thread, ticket: theirs } }
    this.debts.set(ticket, debt)
    this.#mark(ticket, debt, false)
  }
  #mark(ticket: number, debt: Debt, own: boolean): void {
    const marks = this.#port.mark(ticket, own)
    debt.marks += marks
    debt.counted = true
    this.#check(ticket, debt)
  }

  answered(thread: number, ticket: number): void {
    const debt = this.debts.get(ticket)
    if (debt?.threads.delete(thread)) this.#check(ticket, debt)
  }
  marked(marking: number): void {
    const ticket = this.#again?.get(marking) ?? marking
    const debt = this.debts.get(ticket)
    if (debt === undefined || (debt.marking ?? ticket) !== marking) return
    debt.marks--
    this.#check(ticket, debt)
  }
  /**
   * What a lost thread had, it has taken along: nobody waits for it, nor does it; and marks that it had are sent again.
   */
  lost(thread: number): void {
    for (const [ticket, debt] of [...this.debts]) {
      debt.threads.delete(thread)
      if (debt.to?.thread === thread) this.#forget(ticket, debt)
      else if (debt.counted && debt.marks > 0) this.#markAgain(ticket, debt)
      else this.#check(ticket, debt)
    }
  }
  #markAgain(ticket: number, debt: Debt): void {
    const marking = ++this.tickets
    if (debt.marking !== undefined) this.#again!.delete(debt.marking)
    ;(this.#again ??= new Map()).set(marking, ticket)
    debt.marking = marking
    debt.marks = 0
    debt.counted = false
    debt.marks += this.#port.mark(marking, debt.to === undefined)
    debt.counted = true
    this.#check(ticket, debt)
  }

  #check(ticket: number, debt: Debt): void {
    if (debt.threads.size > 0 || debt.marks > 0 || !debt.counted) return
    this.#forget(ticket, debt)
    if (debt.to !== undefined) return this.#port.answerFlush(debt.to.thread, debt.to.ticket)
    if (debt.end !== undefined) return debt.end()
    const leaving = this.leaving
    this.round = 0
    this.leaving = []
    for (const [actor, to] of leaving) this.#port.settled(actor, to)
    if (this.next.length > 0) this.#begin()
  }
  #forget(ticket: number, { marking }: Debt): void {
    this.debts.delete(ticket)
    if (marking !== undefined) this.#again!.delete(marking)
  }
}

/** What an actor sends between its arrival and the word that it is settled. */
export class SenderFence<Target, Held> {
  /** The thread that it came from. */
  readonly from: number
  readonly #ask: (target: Target, ticket: number) => void
  readonly #release: (target: Target, held: Held[]) => void
  readonly held = new Map<number, { target: Target; held: Held[]; after: (() => void)[] }>()
  /** By target, as `keyOf` names it. */
  readonly tickets = new Map<unknown, number>()
  readonly #keyOf: (target: Target) => unknown
  last = 0

  /**
   * `ask`: sends for a mark to a target. `release`: sends what is held for it. `keyOf`: alike for all that mean the
   * same.
   */
  constructor(
    from: number,
    ask: (target: Target, ticket: number) => void,
    release: (target: Target, held: Held[]) => void,
    keyOf: (target: Target) => unknown = target => target,
  ) {
    this.from = from
    this.#keyOf = keyOf
    this.#ask = ask
    this.#release = release
  }

  /** Whether what it sends to the target must be held; if so, `hold` takes it. */
  holds(target: Target): boolean {
    const ticket = this.tickets.get(this.#keyOf(target))
    return ticket === undefined || this.held.has(ticket)
  }
  hold(target: Target, frame: Held): void {
    this.#heldFor(target).held.push(frame)
  }
  /** Runs it behind all that is held for a target, or still under way from the old thread. Only where it `holds`. */
  after(target: Target, run: () => void): void {
    this.#heldFor(target).after.push(run)
  }
  #heldFor(target: Target): { held: Held[]; after: (() => void)[] } {
    const key = this.#keyOf(target)
    let ticket = this.tickets.get(key)
    if (ticket === undefined) {
      this.tickets.set(key, (ticket = ++this.last))
      this.held.set(ticket, { target, held: [], after: [] })
      this.#ask(target, ticket)
    }
    return this.held.get(ticket)!
  }

  /** The target has taken in what was sent before. */
  marked(ticket: number): void {
    const found = this.held.get(ticket)
    if (found === undefined) return
    this.held.delete(ticket)
    this.#release(found.target, found.held)
    for (const run of found.after) run()
  }
  /** All have. */
  settled(): void {
    for (const ticket of [...this.held.keys()]) this.marked(ticket)
  }
}

// ── carried out ──────────────────────────────────────────────────────────────────────────────────────────────
// The sender's fence, carried out: what actors that have just moved here send, and what this thread tells others about
// those that have left. sender-fence.ts decides.
//
// Invariants: tickets of marks tell by their lowest bit whom they are for: a round of settling, or what one moved actor
// holds for one target. A moved actor is settled once, and then costs nothing.
type Fence = SenderFence<Address, HeldFrame>

export class SenderFences {
  readonly #core: MovingThread
  readonly #rounds: FlushRounds<Address>
  /** By ticket: which actor's mark. */
  readonly #marks = new Map<
    number,
    { readonly senderFence: Fence; readonly ticket: number; readonly target: Address }
  >()
  /** Those that have moved here and are not settled; they may have ended since. */
  readonly #fences = new Map<ActorId, { readonly senderFence: Fence; readonly cell: Cell }>()
  #tickets = 0

  constructor(core: MovingThread) {
    this.#core = core
    const { routes, outbound } = core
    this.#rounds = new FlushRounds<Address>({
      // A main thread may be blocked for ever, so it is asked only if it has had a message since the last round.
      others: () =>
        [...core.others(), ...core.nodes.met].filter(to => !core.places.isMain(to) || outbound.takeAddressed(to)),
      askFlush: (thread, ticket) => {
        outbound.handoff(thread, undefined, FLUSH, ticket, 0, 0, { ordered: true })
        if (ticket === this.#rounds.round && core.places.isMain(thread)) this.#excuseIfStalled(thread, ticket)
      },
      answerFlush: (thread, ticket) => outbound.handoff(thread, undefined, FLUSHED, ticket, 0, 0),
      mark: (ticket, own) => {
        let marks = 0
        for (const route of [...routes.busy]) {
          const waits = route.passed || route.held.length > 0
          if (!waits && route.fence === 0) routes.busy.delete(route)
          if (!waits && !(own && route.fence !== 0)) continue
          marks++
          routes.mark(route.address, core.platform.thread, ticket * 2)
        }
        return marks
      },
      settled: (actor, thread) => outbound.handoff(thread, actor, SETTLED, 0, 0, 0),
    })
  }

  #excuseIfStalled(main: number, ticket: number): void {
    const rounds = this.#rounds
    const targets = rounds.leaving.map(([, to]) => to)
    const isAwaited = (): boolean => rounds.debts.get(ticket)?.threads.has(main) === true
    this.#core.barriers.excuse(main, ticket, targets, isAwaited, () => {
      this.#core.outbound.markAddressed(main) // the next round has to ask again
      rounds.answered(main, ticket)
    })
  }

  /** What is still to be heard about actors that have moved; 0 once all are settled. */
  get pending(): number {
    return this.#rounds.debts.size + this.#fences.size + this.#marks.size
  }
  /** Whether all that have left this thread are known to be settled. */
  get isSettled(): boolean {
    return this.#rounds.round === 0
  }
  /** Resolves when all that a thread has had from this one until now has been taken in, or the thread is lost. */
  flushed(thread: number): Promise<void> {
    return new Promise(done => this.#rounds.flush(thread, done))
  }
  /** An actor has left for a thread. */
  left(address: Address, to: number): void {
    this.#core.stalls.noteGuest(this.#core.platform.thread)
    this.#core.outbound.markAddressed(to) // its answer shows that the actor is there to be settled
    this.#rounds.left(address, to)
  }
  /** Another thread asks that of this one, or has answered. */
  asked(from: number, ticket: number): void {
    this.#core.barriers.flushRead(from, ticket)
    this.#rounds.asked(from, ticket)
  }
  answered(from: number, ticket: number): void {
    this.#rounds.answered(from, ticket)
  }

  /** An actor has come from a thread. */
  arrived(cell: Cell, from: number): void {
    const { outbound, routes, platform } = this.#core
    const senderFence: Fence = this.makeFence(
      from,
      (target, ticket) => {
        const mark = ++this.#tickets
        this.#marks.set(mark, { senderFence, ticket, target })
        outbound.handoff(from, target, MARK, mark * 2 + 1, 0, platform.thread)
      },
      (target, held) => {
        for (const own of held) routes.dispatch(target, own)
      },
      // each ref may have an address of its own
      ({ id }) => id,
    )
    cell.more.senderFence = senderFence
    this.#fences.set(cell.address.id, { senderFence, cell })
  }
  protected makeFence(...parts: ConstructorParameters<typeof SenderFence<Address, HeldFrame>>): Fence {
    return new SenderFence(...parts)
  }

  /** Runs `then` once all that the actor holds back at this moment has been sent. */
  afterHeld({ address }: Cell, then: () => void): void {
    const held = [...(this.#fences.get(address.id)?.senderFence.held.values() ?? [])]
    let left = held.length
    if (left === 0) return then()
    for (const { after } of held) after.push(() => void (--left === 0 && then()))
  }

  marked(ticket: number): void {
    if ((ticket & 1) === 0) return this.#rounds.marked(ticket / 2)
    const mark = this.#marks.get((ticket - 1) / 2)
    this.#marks.delete((ticket - 1) / 2)
    mark?.senderFence.marked(mark.ticket)
  }

  settled(address: Address): void {
    const { id } = address
    const found = this.#fences.get(id)
    if (found === undefined) return
    const { senderFence, cell } = found
    this.#fences.delete(id)
    cell.extra!.senderFence = undefined
    // a mark may have been lost with a thread, and would be waited for
    for (const [mark, one] of this.#marks) if (one.senderFence === senderFence) this.#marks.delete(mark)
    senderFence.settled()
    this.#core.handoffs.departures.consider(cell)
  }

  /** What a lost thread had, it has taken along; what it may have had is asked for again. */
  lost(thread: number): void {
    this.#rounds.lost(thread)
    const { outbound, platform } = this.#core
    for (const [mark, { senderFence, target }] of this.#marks) {
      if (senderFence.from !== thread)
        outbound.handoff(senderFence.from, target, MARK, mark * 2 + 1, 0, platform.thread)
    }
    for (const { senderFence, cell } of [...this.#fences.values()])
      if (senderFence.from === thread) this.settled(cell.address)
  }
}
