// Actors that leave this thread: when a move can begin, what happens to the actor, and what is said to the target.
// route.ts has the states.
//
// Invariants: a move begins when its actor is in no turn, is settled here, and the target knows its behavior. It ends
// in one of two ways: done, or the actor goes on here and whoever wanted the move gets a MoveFailed. Moves of one actor
// are done one after the other, as asked for; those that it has left behind follow it. While an offer is out the actor
// begins no turn, and calls for it wait. A commit cannot be taken back, but by the loss of its target before that has
// read it. A move to where the actor is gives it newer code, where an upgrade has brought some
// (core/behaviors/registry.ts).
import { identify } from '../actors/keys.ts'
import type { Cell } from '../turns/cell.ts'
import {
  ActorStopped,
  isLoss,
  type MoveFailed,
  type PackedError,
  SystemClosed,
  TroupeError,
  unpackError,
  words,
} from '../errors.ts'
import type { MoveRequest } from '../turns/extra.ts'
import type { UserTimer } from '../turns/own-calls.ts'
import * as say from '../frames/move-frame.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Mailbox, Taken } from '../turns/mailbox.ts'
import { type LiveRoute, routeOf } from './live-route.ts'
import { type MovingThread, threadOf } from './thread.ts'
import { threadNumbers } from '../values/local-numbers.ts'
import type { Address } from '../actors/address.ts'
import { pack, pauseTimers, stays } from './snapshot.ts'
import { body, source } from '../behaviors/definition.ts'
import type { HandoffFrame } from './moves.ts'
import * as life from '../supervision/lifecycle.ts'
import { isGoing } from '../supervision/lifecycle.ts'
import * as turns from '../turns/turns.ts'
import { renew } from './restore.ts'
import { FIRST_FAR } from '../platform.ts'
import { farBehavior } from '../behaviors/by-name.ts'
import type { Loaded } from '../behaviors/protocol.ts'

// ── one actor that leaves ────────────────────────────────────────────────────────────────────────────────────
//
// Invariant: what it sends ahead of itself is kept here until the actor is known to be live over there.
/** An actor that is leaving this thread. */
export class Departure {
  readonly cell: Cell
  readonly request: MoveRequest
  readonly ticket: number
  /** Since when it has begun no turn. */
  readonly begun: number
  readonly timers: readonly UserTimer[]
  /** Its mailbox, as it was sent: kept until the actor is known to be live over there. */
  readonly sent: HeldFrame[] = []
  /** Calls for it that came meanwhile: frames, and what this thread itself wanted of it. */
  readonly waiting: (HeldFrame | (() => void))[] = []
  constructor(cell: Cell, request: MoveRequest, ticket: number, begun: number, timers: readonly UserTimer[]) {
    this.cell = cell
    this.request = request
    this.ticket = ticket
    this.begun = begun
    this.timers = timers
  }

  /** The mailbox goes, and then the word that the copy over there is the live one. */
  commit(route: LiveRoute): void {
    const { cell, request, ticket, waiting } = this
    const core = threadOf(cell)
    const { address, extra } = cell
    const { knowers } = route
    const { to } = request
    cell.status = 'moved'
    core.left(cell)
    this.sendAhead(route, extra?.aside)
    this.sendAhead(route, cell.mailbox)
    cell.mailbox = undefined
    route.commit(to)
    core.outbound.handoff(to, address, say.COMMIT, ticket, route.epoch, core.platform.thread, {
      value: threadNumbers(knowers),
    })
    // the moves that it leaves behind, ahead of what has come since
    const rest = extra!.moves!.filter(one => one !== request)
    extra!.moves = [request]
    for (const one of rest) void told(follow(cell, one), one.done)
    for (const one of waiting) {
      if (typeof one === 'function') one()
      else core.routes.dispatch(address, one)
    }
    for (const done of extra?.onRoom ?? []) void told(core.calls.ready(address), done)
    core.handoffs.senders.left(address, to)
  }
  /** It stays: what has come for it meanwhile is taken in here. */
  takeIn(): void {
    const { cell, waiting } = this
    for (const one of waiting) {
      if (typeof one === 'function') one()
      else threadOf(cell).inbound.takeIn(one, cell)
    }
  }
  /** The copy over there was never live, and never will be: this one goes on with what it had. */
  takeBack(route: LiveRoute): void {
    const { cell, sent, timers } = this
    const core = threadOf(cell)
    route.returned()
    core.arrived(cell)
    core.checkpoints.returned(cell)
    core.routes.settled(route)
    for (const own of sent) core.inbound.takeIn(own, cell)
    for (const timer of timers) core.timers.set(timer, timer.due)
  }

  /** Sends what waits in a queue of its, in order, for its next stay. */
  sendAhead(route: LiveRoute, queue: Mailbox | undefined): void {
    const message: Taken = { head: 0, from: undefined, argument: undefined }
    while (queue !== undefined && queue.count > 0) {
      queue.take(message)
      this.#sendOneAhead(route, message)
    }
  }
  #sendOneAhead(route: LiveRoute, { head, from, argument }: Taken): void {
    const core = threadOf(this.cell)
    try {
      const own = core.outbound.mail(route.address, head, from, argument)
      this.sent.push(own)
      core.routes.goesAhead(route, this.request.to, own)
    } catch {
      // only a codec of the user's that fails now can lead here
      core.undeliverable(route.address, head, from, 'unreadable')
    }
  }
}

/** Sends a request after an actor that has left. */
function follow(cell: Cell, { to, until, isAutomatic }: Omit<MoveRequest, 'done'>): Promise<void> {
  const { calls } = threadOf(cell)
  return isAutomatic ? calls.shift(cell.address, to, until) : calls.move(cell.address, to, until)
}

/** Whoever waits is told how it ends. */
async function told(end: Promise<unknown>, done: (error: TroupeError | undefined) => void): Promise<void> {
  const [outcome] = await Promise.allSettled([end])
  done(outcome.status === 'fulfilled' ? undefined : (outcome.reason as TroupeError))
}

/** Whether the system may move an actor by itself. */
export function isMovable({ pinned, extra }: Cell): boolean {
  return pinned !== true && extra?.run === undefined
}

/** Why a move that was asked for has not begun, in words. */
function whyLate({ core, extra }: Cell): string {
  const { senderFence, departing } = extra!
  if (senderFence !== undefined)
    return `${core.places.words(senderFence.from)}, where it was last, has not answered yet`
  return departing ? 'its handler has not ended' : 'it could not begin'
}

// ── all of them ──────────────────────────────────────────────────────────────────────────────────────────────

export class Departures {
  readonly #core: MovingThread
  readonly #departures = new Map<LiveRoute, Departure>()
  readonly loadable: Loadable
  #tickets = 0

  constructor(core: MovingThread) {
    this.#core = core
    this.loadable = new Loadable(core)
  }
  /** Those that are packed, and not heard of as live elsewhere. */
  get leaving(): Cell[] {
    return [...this.#departures.values()].map(({ cell }) => cell)
  }

  /** Somebody wants an actor to be on a thread, and means it to stay there. Rejects with ActorStopped, too. */
  async move({ id }: Address, cell: Cell | undefined, to: number, until: number): Promise<void> {
    if (!isGoing(cell)) throw new ActorStopped(`${id} has stopped`, { actor: id, method: 'move' })
    cell.pinned ??= true
    await this.request(cell, to, until)
  }
  /** The system wants it: what is pinned stays. */
  async shift({ id }: Address, cell: Cell | undefined, to: number, until: number): Promise<void> {
    if (!isGoing(cell)) throw new ActorStopped(`${id} has stopped`, { actor: id, method: 'move' })
    if (!isMovable(cell)) throw stays(cell.address, 'pinned', 'it is pinned, so balancing does not move it')
    await this.request(cell, to, until, true)
  }
  /** Moves an actor of this thread as soon as it can; rejects with MoveFailed, ActorStopped or SystemClosed. */
  request(cell: Cell, to: number, until: number, isAutomatic = false): Promise<void> {
    if (cell.status === 'moved') return follow(cell, { to, until, isAutomatic })
    return new Promise((resolve, reject) => {
      const done = (error: TroupeError | undefined): void => {
        clear()
        if (error === undefined) resolve()
        else reject(error)
      }
      const request: MoveRequest = { to, until, isAutomatic, done }
      const clear = this.#core.later(until - this.#core.platform.now(), () => this.#late(cell, request))
      ;(cell.more.moves ??= []).push(request)
      this.consider(cell)
    })
  }

  /** Begins the actor's next move, if it wants one and can. */
  consider(cell: Cell): void {
    const core = this.#core
    const { extra, address, status } = cell
    const request = extra?.moves?.[0]
    if (request === undefined || extra!.departing || status !== 'running') return
    const refusal = this.#refusal(cell, request.to)
    if (refusal !== undefined) return this.#over(cell, request, refusal)
    if (request.to === core.platform.thread) {
      if (!core.upgrades.renews(cell.loaded!)) return this.#over(cell, request, undefined)
    } else {
      const route = core.routes.routeTo(address)
      if (extra!.senderFence !== undefined) return
      if (!route.settled || route.held.length > 0) return route.settle()
      if (!this.#isLoadable(cell, request)) return
    }
    extra!.departing = extra!.attention = true
    core.scheduler.enqueue(cell)
  }
  #refusal({ address, loaded, extra, core }: Cell, to: number): TroupeError | undefined {
    if (body in loaded!.behavior) return stays(address, 'pinned', 'a goroutine stays on its thread')
    if (extra!.stopping || extra!.draining) return stays(address, 'pinned', 'it is being stopped')
    if (core.closing)
      return new SystemClosed(`${address.id}: the system is closed`, { actor: address.id, method: 'move' })
    return core.peers.hasLost(to) ? stays(address, 'gone', `${core.places.words(to)} has ended`) : undefined
  }
  /**
   * Whether its behavior is known to be there; if not, it is asked for, so that the actor need not stand still
   * meanwhile.
   */
  #isLoadable(cell: Cell, request: MoveRequest): boolean {
    const { to } = request
    return this.loadable.has(cell.loaded!, to, error => {
      if (error === undefined) this.consider(cell)
      else this.#over(cell, request, notLoadable(cell, to, error))
    })
  }

  /** One request has been dealt with; on with the next. */
  #over(cell: Cell, request: MoveRequest, error: TroupeError | undefined): void {
    const { extra } = cell
    const at = extra?.moves?.indexOf(request) ?? -1
    if (at < 0) return
    extra!.moves!.splice(at, 1)
    if (extra!.moves!.length === 0) extra!.moves = undefined
    if (at === 0) extra!.departing = false
    request.done(error)
    this.consider(cell)
  }
  #late(cell: Cell, request: MoveRequest): void {
    const core = this.#core
    const { address, extra } = cell
    if (extra?.moves?.includes(request) !== true) return
    const route = routeOf(address)
    const departure = route && this.#departures.get(route)
    if (departure?.request === request) {
      // too late for that, too: it is live over there
      if (route!.phase === 'given') return
      core.outbound.handoff(request.to, address, say.CANCEL, departure.ticket, 0, 0)
      const late = stays(address, 'late', `${core.places.words(request.to)} did not answer in time`)
      return this.#thaw(route!, departure, late)
    }
    this.#over(cell, request, stays(address, 'late', `the deadline has passed: ${whyLate(cell)}`))
    core.scheduler.enqueue(cell)
  }

  /** Its turns have ended: it goes. */
  depart(cell: Cell): void {
    const { behavior } = cell.loaded!
    const begun = this.#core.platform.now()
    cell.status = 'leaving'
    if (behavior.stopping === undefined) return this.#offer(cell, begun)
    turns.hook(
      cell,
      'stopping',
      ctx => behavior.stopping!(ctx, 'moved'),
      thrown => {
        if (cell.status !== 'leaving') return
        if (thrown === undefined) {
          this.#core.checkpoints.leaving(cell)
          return this.#offer(cell, begun)
        }
        cell.status = 'running'
        const failure = stays(cell.address, 'fault', `stopping threw: ${words(thrown)}`, thrown)
        const request = cell.extra!.moves?.[0]
        if (request !== undefined) this.#over(cell, request, failure)
        cell.fault(thrown, 'stopping', undefined)
      },
    )
  }

  #offer(cell: Cell, begun: number): void {
    const core = this.#core
    const { address, extra } = cell
    const request = extra!.moves?.[0]
    turns.endContext(cell)
    const route = core.routes.routeTo(address)
    // its deadline has passed meanwhile, or it is to stop
    if (request === undefined || !extra!.departing || extra!.stopping || extra!.draining) return this.#goOn(cell)
    if (request.to === core.platform.thread) {
      const error = renew(cell)
      this.#over(cell, request, error)
      return this.#goOn(cell, error === undefined)
    }
    let snapshot: say.Snapshot
    try {
      snapshot = pack(cell, request)
    } catch (error) {
      this.#over(cell, request, core.failures.own(error))
      return this.#goOn(cell)
    }
    const ticket = ++this.#tickets
    route.offer()
    const departure = new Departure(cell, request, ticket, begun, pauseTimers(cell))
    this.#departures.set(route, departure)
    try {
      core.outbound.offer(request.to, address, ticket, route.epoch + 1, snapshot)
    } catch (error) {
      // what the threads of this process can hold may be too much for another one
      this.#thaw(route, departure, core.failures.own(error))
    }
  }
  #goOn(cell: Cell, renewed = false): void {
    cell.extra!.departing = false
    // whoever was told that it leaves is told that it is there
    life.arrive(cell, renewed || cell.loaded!.behavior.stopping !== undefined)
  }

  /** It stays after all. */
  #thaw(route: LiveRoute, departure: Departure, error: TroupeError): void {
    const { cell, request, timers } = departure
    this.#departures.delete(route)
    route.rollBack()
    for (const timer of timers) this.#core.timers.set(timer, timer.due)
    this.#over(cell, request, error)
    this.#goOn(cell)
    departure.takeIn()
  }

  /** The copy over there is live, as has been heard. */
  dropped(route: LiveRoute): void {
    const departure = this.#departures.get(route)
    if (departure === undefined) return
    this.#departures.delete(route)
    const { cell, request, begun } = departure
    const core = this.#core
    const { extra, address } = cell
    route.cell = undefined
    core.checkpoints.gone(cell)
    extra!.moves = undefined
    const ms = core.platform.now() - begun
    if (request.to >= FIRST_FAR) {
      if (extra!.name !== undefined) core.names.moved(extra!.name, address, request.to)
      core.outbound.handoff(request.to, address, say.CONFIRMED, departure.ticket, 0, core.platform.thread)
    }
    core.emit('moved', {
      ...identify(address, cell),
      from: core.places.place(core.platform.thread),
      to: core.places.place(request.to),
      ms,
    })
    request.done(undefined)
  }

  /** The actor ends. */
  ended(cell: Cell): void {
    const { extra, address } = cell
    const route = routeOf(address)
    const departure = route && this.#departures.get(route)
    if (departure !== undefined) {
      this.#core.outbound.handoff(departure.request.to, address, say.CANCEL, departure.ticket, 0, 0)
      this.#departures.delete(route!)
      route!.rollBack()
    }
    const moves = extra?.moves
    if (moves === undefined) return
    extra!.moves = undefined
    extra!.departing = false
    for (const { done } of moves) done(stays(address, 'pinned', 'it is being stopped'))
  }

  /** Whether calls for the actor must wait now; if so, `later` runs where it is then. */
  defers(cell: Cell, later: HeldFrame | (() => void)): boolean {
    if (cell.status !== 'leaving') return false
    const route = routeOf(cell.address)
    const departure = route && this.#departures.get(route)
    if (departure === undefined) return false
    departure.waiting.push(later)
    return true
  }

  /** The target has answered. */
  answered({ op, address, from, ticket, value }: HandoffFrame): void {
    const route = routeOf(address)
    const departure = route && this.#departures.get(route)
    if (departure?.ticket !== ticket || departure.request.to !== from || route!.phase !== 'leaving') return
    if (op === say.READY && !this.#core.closing) return departure.commit(route!)
    if (op === say.READY) {
      this.#core.outbound.handoff(from, address, say.CANCEL, ticket, 0, 0)
      const about = { actor: address.id, method: 'move' }
      return this.#thaw(route!, departure, new SystemClosed(`${address.id}: the system is closed`, about))
    }
    const error = unpackError(value() as PackedError)
    this.#thaw(route!, departure, error instanceof TroupeError ? error : stays(address, 'gone', words(error)))
  }

  /**
   * A frame of kind HANDOFF that its thread has not read. A commit is taken back, unless it has been: the copy over
   * there was never live.
   */
  returned(address: Address, op: number, ticket: number): void {
    const route = routeOf(this.#core.routes.of(address))
    const departure = route && this.#departures.get(route)
    if (op === say.COMMIT && departure?.ticket === ticket && route!.phase === 'given') this.#takeBack(route!, departure)
  }
  #takeBack(route: LiveRoute, departure: Departure): void {
    const core = this.#core
    const { address } = departure.cell
    this.#departures.delete(route)
    departure.takeBack(route)
    const lost = core.nodes.lossOf(departure.request.to, what => what, {})
    this.#over(departure.cell, departure.request, stays(address, 'gone', lost.message))
    this.#goOn(departure.cell)
    core.routes.flush(route)
  }
  /** The target, on another node, has the commit. */
  arrived({ address, from, ticket, epoch }: HandoffFrame): void {
    const route = routeOf(this.#core.routes.of(address))
    const departure = route && this.#departures.get(route)
    const isOurs = departure?.ticket === ticket && departure.request.to === from
    if (isOurs && route!.phase === 'given') route!.heard(from, epoch)
  }
  /**
   * A node cannot be reached, or can again: whether what was committed has come there is in doubt, or will be known.
   */
  doubt(id: string, doubted: boolean): void {
    const { places, routes } = this.#core
    for (const [route, { request }] of [...this.#departures]) {
      if (route.phase !== 'given' || places.node(request.to) !== id) continue
      route.doubted = doubted
      if (doubted) routes.doubted(route)
      else routes.flush(route)
    }
  }
  /** Whether a frame that has come back is one of a mailbox that was sent ahead, and so is here still. */
  isKept(address: Address, stamp: number): boolean {
    const route = routeOf(address)
    return route !== undefined && route.phase === 'given' && stamp === route.epoch && this.#departures.has(route)
  }
  lost(thread: number): void {
    for (const [route, departure] of [...this.#departures]) {
      if (departure.request.to !== thread) continue
      const gone = stays(route.address, 'gone', `${this.#core.places.words(thread)} has ended`)
      if (route.phase === 'leaving') this.#thaw(route, departure, gone)
      else if (this.#core.nodes.isDown(thread)) this.#takeBack(route, departure)
      else route.heard(thread, route.epoch)
    }
    this.loadable.lost(thread)
  }
}

// ── which behaviors can be loaded where ──────────────────────────────────────────────────────────────────────
// Which behaviors are known to be loadable on which other threads, so that an actor need not stand still while a module
// loads.
//
// Invariant: what is known stays so while that thread lives; a failure is not remembered.
export class Loadable {
  readonly #core: MovingThread
  /** By thread, then protocol: true, or the question that is out. */
  readonly #known = new Map<number, Map<number, Promise<unknown> | true>>()

  constructor(core: MovingThread) {
    this.#core = core
  }

  /** Whether it is known; if not, `told` is called when it is, or with why it cannot be. */
  has({ protocol, behavior }: Loaded, thread: number, told: (error: unknown) => void): boolean {
    let known = this.#known.get(thread)
    if (known === undefined) this.#known.set(thread, (known = new Map()))
    const found = known.get(protocol.number)
    if (found === true) return true
    const from = thread < FIRST_FAR ? behavior[source] : farBehavior(behavior[source], protocol)
    const asked = found ?? this.#core.calls.ask(thread, 'knows', [from, protocol.number])
    known.set(protocol.number, asked)
    asked.then(
      () => {
        known.set(protocol.number, true)
        told(undefined)
      },
      (error: unknown) => {
        known.delete(protocol.number)
        told(error)
      },
    )
    return false
  }
  lost(thread: number): void {
    this.#known.delete(thread)
  }
}

/** Why an actor cannot go to a thread that was asked whether its behavior can be loaded there. */
function notLoadable({ core, address }: Cell, to: number, error: unknown): MoveFailed {
  const place = core.places.words(to)
  if (isLoss(error)) return stays(address, 'gone', `${place} has ended`, error)
  return stays(address, 'behavior', `its behavior cannot be loaded on ${place}: ${words(error)}`, error)
}
