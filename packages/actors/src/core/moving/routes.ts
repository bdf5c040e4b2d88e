// The ways to actors that have moved: which frame goes where, waits, or is taken in here. route.ts decides; this file
// carries it out.
//
// Invariants: of an actor that has a route here, or lives here though it was spawned elsewhere, there is one address
// that counts: `of` finds it for any other. Its `cell` is set only while what this thread sends may go straight into
// the mailbox. A frame that is held or passed on is in words 6 and 7 what core/frames/frame.ts calls ROUTED. Frames of
// this thread travel as user frames, those that it passes on as system frames, which nobody refuses; so a fence, a user
// frame, is behind both.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import * as frame from '../frames/frame.ts'
import { type HeldFrame, isMessage, routedCopy, wordsOf } from '../frames/frame.ts'
import {
  ENDED,
  FENCED,
  type FenceAnswer,
  fenceFrame,
  type FenceKind,
  KNOWN,
  MOVED,
  REVIVED,
  WHERE,
} from '../frames/move-frame.ts'
import { assertNever, FIRST_FAR } from '../platform.ts'
import { MovedAddresses } from '../actors/address-book.ts'
import { LiveRoute, routeOf } from './live-route.ts'
import type { MovingThread } from './thread.ts'
import { type Effect, HOLD, NOWHERE, type Route } from './route.ts'

/** How many bytes and frames may be held for one actor, beside what its lane may hold. */
const MOST_HELD = 65_536
/** ms between two looks for routes that are no longer used. */
const REST = 1_000

export class Routes extends MovedAddresses {
  declare protected readonly core: MovingThread
  readonly #all = new Set<LiveRoute>()
  /** Those that may have frames of others under way, frames that wait, or a fence; `settling` looks which have. */
  readonly busy = new Set<LiveRoute>()
  #resting = false

  all(): Iterable<LiveRoute> {
    return this.#all
  }

  /** Its route, made if there is none. */
  routeTo(any: Address): LiveRoute {
    const address = this.of(any)
    const known = routeOf(address)
    if (known !== undefined) return known
    const route = this.make(address)
    const cell = this.core.directory.at(address)
    address.route = route
    this.#all.add(route)
    this.keep(address)
    if (address.home >= FIRST_FAR) this.core.nodes.meet(address.home) // which may be gone for long
    if (this.core.peers.isForsaken(address.home)) route.orphaned()
    else if (this.core.peers.isOpen(route.target)) route.lost(route.target)
    if (cell !== undefined) route.begin((route.cell = cell).extra?.epoch ?? 0)
    else route.unsure = route.origin === route.self && address.home !== route.self // an heir has it from hearsay
    this.watch()
    return route
  }
  protected make(address: Address): LiveRoute {
    return new LiveRoute(this.core.platform.thread, address, this.effect)
  }

  // ── frames ──────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * A frame for an actor with a route here, or one that is not here: whether it is to be taken in. If not, it has gone
   * on, or waits.
   */
  arrives(address: Address, bytes: Uint8Array, words: Int32Array, start: number, from: number): boolean {
    const base = start >> 2
    if (address.route === undefined && this.core.peers.isForsaken(address.home)) {
      this.core.inbound.undeliverable(routedCopy(bytes, words, start, from), 'lost')
      return false
    }
    const route = this.routeTo(address)
    const routed = (words[base + 1]! & (frame.ROUTED << 8)) !== 0
    const to = route.pass(routed ? words[base + frame.STAMP]! : 0, from)
    if (to === NOWHERE) this.ended(route.address)
    if (to === route.self || to === NOWHERE) return true
    this.busy.add(route)
    route.marked = 0
    const own = routedCopy(bytes, words, start, from)
    if (to === HOLD) this.#hold(route, own)
    else this.core.outbound.send(to, own, route.stamp, true)
    return false
  }

  /**
   * A frame of this thread's own that does not leave it now. False when too much waits already. `kept`: it may not be
   * refused.
   */
  waits(route: LiveRoute, way: number, own: HeldFrame, kept: boolean): boolean {
    if (way === route.self) this.core.inbound.takeIn(own, route.cell!)
    else if (!kept && route.held.length >= MOST_HELD) return false
    else {
      this.busy.add(route)
      this.#hold(route, own)
    }
    return true
  }
  /**
   * Whoever waits for an answer is not kept waiting for the end of a doubt, but for that of a key's actor, or of its
   * router.
   */
  #hold(route: LiveRoute, own: HeldFrame): void {
    if (route.doubted && !this.core.groups.isKeyed(route) && frame.kindIn(wordsOf(own)[1]!) === frame.ASK)
      this.core.inbound.undeliverable(own, 'doubt')
    else route.held.push(own)
  }
  /** Whether it has arrived where it was sent is in doubt. */
  doubted(route: LiveRoute): void {
    if (this.core.groups.isKeyed(route)) return
    for (const ask of this.core.asks.to(route.address))
      ask.fail(this.core.failures.undelivered(route.address, ask.method, 'doubt', ask.ran))
  }
  /** The same for a frame that has waited, and must go now; false where it is refused, as it is not `kept`. */
  dispatch(any: Address, own: HeldFrame, kept = true): boolean {
    const address = this.of(any)
    const core = this.core
    const route = routeOf(address)
    const to = route?.send()
    if (to !== undefined) {
      if (to === HOLD || to === route!.self) return this.waits(route!, to, own, kept)
      return this.core.outbound.send(to, own, route!.stamp, false, kept)
    }
    if (address.cell !== undefined) core.inbound.takeIn(own, address.cell)
    else if (address.local) core.inbound.undeliverable(own)
    else return this.toHome(address, own, kept)
    return true
  }
  /** A frame of an actor's mailbox goes ahead of it: nobody may refuse it. */
  goesAhead(route: LiveRoute, to: number, own: HeldFrame): void {
    this.core.outbound.send(to, own, route.epoch + 1, true)
  }

  /** To where it was spawned, or who has inherited that. */
  toHome(address: Address, own: HeldFrame, kept = true): boolean {
    const { takeover, retirements, peers } = this.core
    const home = peers.standIn(address.home)
    if (retirements.avoids(home)) return this.dispatch(this.routeTo(address).address, own, kept)
    return takeover.keeps(home, own) || this.core.outbound.send(home, own, 0, false, kept)
  }

  // ── what routes ask for ──────────────────────────────────────────────────────────────────────────────────

  readonly effect = (effect: Effect, of: Route<HeldFrame>): void => {
    const route = of as LiveRoute
    const { outbound, handoffs } = this.core
    switch (effect.do) {
      case 'fence':
        this.busy.add(route)
        return void this.core.outbound.send(
          effect.to,
          fenceFrame(route.address, effect.kind, route.self, effect.ticket),
          effect.stamp,
          false,
        )
      case 'tell':
        return outbound.handoff(effect.to, route.address, MOVED, 0, effect.epoch, effect.place)
      case 'ask':
        if (!this.core.peers.hasLost(effect.to))
          outbound.handoff(effect.to, route.address, WHERE, 0, effect.epoch, route.self)
        return
      case 'known':
        return outbound.handoff(effect.to, route.address, KNOWN, 0, effect.epoch, route.self)
      case 'flush':
        return this.flush(route)
      case 'forget':
        return this.forget(route)
      case 'drop':
        this.watch()
        return handoffs.departures.dropped(route)
      default:
        return assertNever(effect)
    }
  }

  /** Tells thread `to`, by the ticket, when all that this thread has sent to the actor until now has been taken in. */
  mark(any: Address, to: number, ticket: number): void {
    const route = routeOf(this.of(any))
    if (route !== undefined && to === route.self) route.marked = ticket
    this.dispatch(any, fenceFrame(any, 'mark', to, ticket))
  }

  /** A fence has come to where its actor is, or was when it ended. */
  met(address: Address, kind: FenceKind, fencer: number, ticket: number): void {
    const route = routeOf(address)
    const core = this.core
    const self = core.platform.thread
    const ended = route === undefined && address.cell === undefined && kind !== 'mark'
    // of an orphan nobody else always knows where it is
    const lasting = kind === 'end' && this.isOrphan(address) ? 'way' : kind
    const answer: FenceAnswer = ended ? 'gone' : (route?.met(kind, fencer) ?? lasting)
    if (answer === 'end') this.watch()
    const epoch = route?.epoch ?? core.directory.at(address)?.extra?.epoch ?? 0
    if (fencer !== self) core.outbound.handoff(fencer, address, FENCED, ticket, epoch, self, { kind: answer })
    else this.answered(address, answer, ticket, self, epoch)
  }
  /** Sees to a fence that has come back to the thread whose it is, though the actor is not here. */
  isBack(address: Address, kind: FenceKind, fencer: number, ticket: number): boolean {
    const route = routeOf(address)
    if (fencer !== this.core.platform.thread || kind === 'mark' || route?.isBack(ticket) !== true) return false
    route.answered(ticket, 'way', route.place, route.epoch)
    return true
  }
  answered(address: Address, kind: FenceAnswer, ticket: number, place: number, epoch: number): void {
    const route = routeOf(this.of(address))
    if (kind === 'gone') {
      if (this.endedElsewhere(address)) return
      ;[kind, place, epoch] = ['way', this.core.platform.thread, route?.epoch ?? 0]
    }
    if (kind === 'mark') {
      if (route?.marked === ticket) route.passed = false
      return this.core.handoffs.marked(ticket)
    }
    route?.answered(ticket, kind, place, epoch)
    if (route !== undefined) this.settled(route)
  }

  /** Sends what is held, as far as it can go. */
  flush(route: LiveRoute): void {
    const { held } = route
    let gone = 0
    for (; gone < held.length; gone++) {
      const to = route.send()
      if (to === HOLD) break
      const own = held[gone]!
      if (to === route.self) this.core.inbound.takeIn(own, route.cell!)
      else this.core.outbound.resend(to, own, route.stamp)
    }
    held.splice(0, gone) // at once: there may be very many
  }

  /** Looks whether what is sent here may go straight into the mailbox. */
  settled(route: LiveRoute): void {
    if (!route.resident || !route.settled || route.held.length > 0) return
    route.address.cell = route.cell
    this.core.handoffs.departures.consider(route.cell!)
  }

  forget(route: LiveRoute): void {
    const { address, cell } = route
    if (address.route !== route) return
    this.#drop(route)
    if (route.resident && cell !== undefined) {
      cell.more.epoch = route.epoch
      address.cell = cell
      if (address.home !== this.core.platform.thread) return
    }
    this.letGo(address)
  }
  #drop(route: LiveRoute): void {
    route.address.route = undefined
    this.#all.delete(route)
    this.busy.delete(route)
  }
  /** It has been revived here: whatever was believed of it before is over. */
  revived(cell: Cell): void {
    const { address } = cell
    const known = this.of(address)
    const route = routeOf(known) ?? this.routeTo(address)
    route.cell = cell
    route.begin(cell.extra!.epoch)
    this.flush(route)
    this.settled(route)
  }

  /** An actor of this thread has ended. */
  finished(address: Address): void {
    const { local } = address
    const route = routeOf(address)
    if (route === undefined && local) return this.letGo(address) // one that this thread has inherited is in the table
    const { takeover, nodes, peers } = this.core
    takeover.endedHere(address)
    const told = new Set(this.isOrphan(address) ? nodes.everywhere : route?.knowers)
    if (!local) told.add(peers.standIn(address.home))
    for (const thread of told) this.core.outbound.handoff(thread, address, ENDED, 0, 0, 0)
    this.ended(address)
  }
  /**
   * Another thread says that it has ended: whether it has. One that lives here was taken for lost by its origin, which
   * is told.
   */
  endedElsewhere(any: Address): boolean {
    const address = this.of(any)
    const { route } = address
    const cell = this.core.directory.at(address)
    const { outbound, platform, peers } = this.core
    const ended = cell === undefined && route?.resident !== true
    if (ended) this.ended(address)
    const epoch = route?.epoch ?? cell?.extra?.epoch ?? 0
    const origin = peers.standIn(address.home)
    if (!ended && origin !== platform.thread) outbound.handoff(origin, address, MOVED, REVIVED, epoch, platform.thread)
    return ended
  }
  /** The actor has ended, here or elsewhere: messages are told first, while it is known where it was. */
  ended(address: Address, reason: 'stopped' | 'lost' = 'stopped'): void {
    const route = routeOf(address)
    if (route !== undefined) {
      for (const own of route.held) if (isMessage(own)) this.core.inbound.undeliverable(own, reason)
      this.#drop(route)
      this.core.handoffs.arrivals.ended(route)
      for (const own of route.held) if (!isMessage(own)) this.core.inbound.undeliverable(own, reason)
    }
    // Answering the held frames can release others, which create a new route.
    if (this.of(address).route === undefined) this.letGo(address)
  }

  /** Something has changed: a look will be needed for routes that are no longer used. */
  watch(): void {
    if (this.#resting) return
    this.#resting = true
    this.core.later(REST, () => {
      this.#resting = false
      let again = false
      for (const route of [...this.all()]) if (route.rest()) again = true
      if (again) this.watch()
    })
  }
}
