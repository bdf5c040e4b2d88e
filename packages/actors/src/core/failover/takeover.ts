// What becomes of the actors of a thread that was lost, as the other threads see it. A successor may inherit from it:
// it revives what can be revived (revival.ts), and answers for all that was spawned there from then on.
//
// Invariants: between a loss and the word who inherits, whatever is sent there waits, in order, and so do watchers,
// names and children: nobody hears of an end that may be none. What the lost thread had not taken from its lanes goes
// to the heir. An heir knows what it answers for only when every survivor has said which of those actors live with it;
// until then it keeps frames for those that it does not know. Without an heir all of this ends as lost. Heirs are lost,
// too. What waits for one then waits for its own heir, and what one was to revive is left to that: so a lost thread is
// done with as soon as any of those that follow it is (`#isDone`). Only whoever answers for an actor says that it has
// ended, and not before it has heard from all who may know better.
import type { ActorId } from '../errors.ts'
import { type HeldFrame, routedCopy, wordsOf } from '../frames/frame.ts'
import { tellDependents, type Dependents, dependentsOf } from '../supervision/dependents.ts'
import { type LiveRoute, routeOf } from '../moving/live-route.ts'
import type { FailoverThread } from './thread.ts'
import type { Address } from '../actors/address.ts'
import { failAsks } from '../supervision/shutdown.ts'
import * as frame from '../frames/frame.ts'
import { ENDED, FENCE, MOVED } from '../frames/move-frame.ts'
import { NOBODY } from '../peers/places.ts'
import { NO_HISTORY } from '../peers/release.ts'
import { FIRST_FAR } from '../platform.ts'
import { Revival, tellAll } from './revival.ts'
import { threadNumbers } from '../values/local-numbers.ts'

// ── what waits ───────────────────────────────────────────────────────────────────────────────────────────────
// What waits until it is known who stands in for a lost thread: frames, in order, and those who have to do with its
// actors.
//
// Invariant: what has come back from the thread was sent before all that was kept here since, by this list or by the
// route of the actor that it is for; so it goes first.
/** How a frame comes back: its thread has not read it, or may have, or it had not left this one. */
export type Return = 'unread' | 'doubtful' | 'unsent'

export class PendingFrames {
  /** What it had not read, as it comes back; what was for it since. */
  readonly back: HeldFrame[] = []
  readonly kept: HeldFrame[] = []
  readonly dependents: Dependents[] = []

  take(own: HeldFrame, how: Return): true {
    ;(how === 'unsent' ? this.kept : this.back).push(own)
    return true
  }
  get frames(): HeldFrame[] {
    return [...this.back, ...this.kept]
  }
  /** Of one that was lost before, and whose heir this one was. */
  takeOver(earlier: PendingFrames): void {
    this.back.unshift(...earlier.frames)
    this.dependents.unshift(...earlier.dependents)
  }
}

/** Sends frames on, ahead of whatever their actors' routes hold. */
function sendFirst(core: FailoverThread, frames: readonly HeldFrame[]): void {
  const { routes, inbound } = core
  /** By actor: what goes ahead of what its route held before; undefined where it held nothing. */
  const ahead = new Map<ActorId, { readonly route: LiveRoute; readonly frames: HeldFrame[] } | undefined>()
  for (const own of frames) {
    const address = inbound.target(wordsOf(own), 0)
    const { id } = address
    if (!ahead.has(id)) {
      const route = routeOf(routes.of(address))
      ahead.set(id, route !== undefined && route.held.length > 0 ? { route, frames: [] } : undefined)
    }
    const before = ahead.get(id)
    if (before === undefined) routes.dispatch(address, own)
    else before.frames.push(own)
  }
  for (const before of ahead.values()) before?.route.held.unshift(...before.frames)
}

export class Takeover {
  readonly #core: FailoverThread
  /** By lost thread whose heir is not known yet: what waits for it. */
  readonly #waiting = new Map<number, PendingFrames>()
  /** Asks of this thread that a lost one had not read. */
  readonly #unread = new Set<number>()
  /** Actors that had moved, and have ended here since the first loss that is not done with. */
  readonly #ended = new Set<Address>()
  readonly #revival: Revival

  constructor(core: FailoverThread) {
    this.#core = core
    this.#revival = new Revival(core)
  }

  /** Keeps a frame for a thread that is lost, if it may have an heir; false if it can go. */
  keeps(thread: number, own: HeldFrame): boolean {
    return this.#waiting.get(thread)?.take(own, 'unsent') === true
  }

  // ── a loss ──────────────────────────────────────────────────────────────────────────────────────────────────

  /** A frame that a lost thread had not read, in the order in which they were sent. */
  returned(bytes: Uint8Array, words: Int32Array, start: number, thread: number, how: Return = 'unread'): void {
    const core = this.#core
    const base = start >> 2
    const kind = frame.kindIn(words[base + 1]!)
    const flags = (words[base + 1]! >>> 8) & 255
    const toActor =
      kind === frame.TELL ||
      kind === frame.ASK ||
      (kind === frame.CALL && (flags & frame.ADDRESSED) !== 0) ||
      (kind === frame.HANDOFF && (words[base + 4]! & 0xffff) === FENCE)
    if (!toActor) return core.inbound.returned(words, start)
    const own = routedCopy(bytes, words, start, core.platform.thread)
    const ownWords = wordsOf(own)
    const stamp = ownWords[frame.STAMP]!
    const to = core.inbound.target(words, base)
    if (core.handoffs.departures.isKept(to, stamp)) return
    // what may have been passed on from there, or was in the mailbox of one that has been taken back, must not be
    // handled twice
    const old = stamp !== 0 && core.peers.hasLost(thread) && stamp < (to.route?.epoch ?? 0)
    if ((how === 'doubtful' || old) && (kind === frame.TELL || kind === frame.ASK))
      return core.inbound.returned(words, start)
    if (core.peers.heirOf(thread) !== undefined) return this.#goesOn(own)
    const ask = kind === frame.HANDOFF ? -1 : words[base + 5]! // of a fence it is a ticket
    if (ask >= 0 && ownWords[frame.FIRST_SENDER] === core.platform.thread) this.#unread.add(ask)
    this.#waitingFor(thread).take(own, how)
  }
  #waitingFor(thread: number): PendingFrames {
    const waiting = this.#waiting.get(thread) ?? new PendingFrames()
    this.#waiting.set(thread, waiting)
    return waiting
  }
  /** Whether the handler of an ask cannot have run, as the lost thread had not read it. */
  isUnread(number: number): boolean {
    return this.#unread.has(number)
  }

  /** A thread was lost; all that it had sent has been taken in, and what it had not read has come back. */
  lost(thread: number): void {
    this.#waitingFor(thread).dependents.push(this.#watchersOfReturning())
    for (const route of [...this.#core.routes.all()]) {
      route.lost(thread)
      route.fenceAgain()
    }
    this.#revival.lost(thread)
  }

  /** A move to the lost thread is taken back. A watch that was sent after the actor is lost, so it is made again. */
  #watchersOfReturning(): Dependents {
    const { directory, routes } = this.#core
    const dependents: Dependents = { watches: [], unsure: [], parentless: [], children: [] }
    for (const cell of directory) {
      for (const { address } of cell.extra?.watching?.values() ?? []) {
        const route = routeOf(routes.of(address))
        if (route?.phase === 'given' || route?.resident === true) dependents.unsure.push([cell, address])
      }
    }
    return dependents
  }

  /** It is known who inherits from a lost thread. */
  inherited(thread: number, heir: number): void {
    const core = this.#core
    const { peers, platform } = core
    if (peers.heirOf(thread) !== undefined) return
    const isMine = peers.answersFor(heir) || heir === platform.thread
    if (isMine && !peers.answersFor(thread)) {
      core.routes.watch()
      // whoever inherits from an heir answers for all that it did
      const lost = [thread, ...peers.before(thread)]
      // in an upgrade the heir has been there before, and learns with the others that it is one
      if (platform.past?.has(thread) === true) {
        peers.take(lost)
        // Actors that were spawned there may be waiting in the vault of another lost thread.
        this.#revival.readOtherVaults()
      } else if (thread >= FIRST_FAR) this.#succeed(lost, heir === platform.thread && !peers.isRevived(thread))
      else {
        // Of nodes that have left nothing is to be revived, and nobody reports on them again.
        this.#succeed(
          lost.filter(one => one >= FIRST_FAR),
          false,
        )
        this.begin(lost.filter(one => one < FIRST_FAR))
      }
    }
    const waiting = this.#waitingFor(thread)
    waiting.dependents.push(dependentsOf(core, thread))
    if (heir !== NOBODY) core.names.inherited(thread, heir)
    peers.inherit(thread, heir)
    this.#waiting.delete(thread)
    const last = peers.standIn(thread)
    if (heir === NOBODY || peers.isForsaken(thread)) this.#end(thread, waiting)
    else if (core.peers.hasLost(last)) return this.#wait(thread, last, waiting)
    else this.#pass(thread, last, waiting)
    for (const own of waiting.frames) this.#unread.delete(wordsOf(own)[5]!)
    this.#conclude()
  }
  /**
   * For a thread of a node that has left, and all that this had stood in for. Nobody need know of those: who has parted from
   * the first one tells all that it knows. `isNow`: it has left to this thread, and not long ago.
   */
  #succeed(lost: readonly number[], isNow: boolean): void {
    this.#core.peers.take(lost)
    if (isNow) this.begin(lost.slice(0, 1))
    else this.#core.peers.revived(lost)
  }
  /** The heir is lost itself: all waits for the one after it. */
  #wait(thread: number, heir: number, pending: PendingFrames): void {
    this.#waitingFor(heir).takeOver(pending)
    for (const route of [...this.#core.routes.all()]) this.#follow(route, thread, heir)
  }

  #pass(thread: number, heir: number, { frames, dependents }: PendingFrames): void {
    const core = this.#core
    const { routes, calls } = core
    if (heir !== core.platform.thread) this.#revival.speaksTo(heir, () => this.#speak(heir, thread))
    sendFirst(core, frames)
    for (const route of [...routes.all()]) this.#follow(route, thread, heir)
    for (const { watches, unsure, parentless, children } of dependents) {
      for (const [cell, address] of [...watches, ...unsure]) calls.watch(address, cell.address)
      for (const cell of parentless) calls.orphaned(cell.parent!, cell)
      for (const [cell, child] of children) calls.parented(child, cell.address)
    }
  }
  /** Of the losses in the process of that one: an heir of an earlier release wants to hear of all that it has heard of. */
  #speak(heir: number, lost: number): void {
    const { outbound, calls, peers, places, nodes } = this.#core
    nodes.losses.handOver(lost, heir)
    tellAll(this.#core, heir)
    for (const address of this.#ended) outbound.handoff(heir, address, ENDED, 0, 0, 0)
    const isEarlier = heir >= FIRST_FAR && nodes.releaseOf(heir) < NO_HISTORY
    const counts = (thread: number): boolean => isEarlier || places.node(thread) === places.node(lost)
    const gone = [...peers.gone, ...(isEarlier ? nodes.losses.heardOf : [])]
    calls.send(heir, 'spoken', [threadNumbers(gone.filter(counts)), threadNumbers(peers.done.filter(counts))])
  }

  #follow(route: LiveRoute, thread: number, heir: number): void {
    const { place, origin, self, epoch, address } = route
    route.inherited(thread, heir)
    this.#core.routes.settled(route)
    if (place !== thread || route.resident || origin < 0 || origin === self || origin === thread) return
    // the lost thread itself may have had no time to tell the origin
    this.#core.outbound.handoff(route.origin, address, MOVED, 0, epoch, thread)
  }

  /** An heir has revived what it can: whom this thread answers for, and has not heard of, has ended. */
  revived(lost: readonly number[]): void {
    this.#core.peers.revived(lost)
    this.#conclude()
  }
  #conclude(): void {
    const { routes, peers } = this.#core
    if (this.#waiting.size === 0 && peers.reviving.length === 0) this.#ended.clear()
    for (const route of [...routes.all()]) {
      if (this.#hasEnded(route)) routes.ended(route.address, 'lost')
      else route.ask()
    }
  }
  #hasEnded({ place, orphanOf, self, phase, seeks }: LiveRoute): boolean {
    const { peers } = this.#core
    if (this.isReviving || seeks || phase === 'arriving') return false
    if (place === self) return phase === 'away'
    return orphanOf === place && peers.heirOf(place) !== undefined && peers.isRevived(place)
  }
  /** An actor that had moved has ended here: what a lost thread may have of it must not be revived. */
  endedHere(address: Address): void {
    if (this.#waiting.size > 0 || this.#core.peers.reviving.length > 0) this.#ended.add(address)
  }
  endedElsewhere({ id }: Address): void {
    this.#revival.ended(id)
  }
  /** Whether that is known: others may not have heard of it when they told where it lives. */
  hasEndedElsewhere({ id }: Address): boolean {
    return this.isReviving && this.#revival.hasEnded(id)
  }
  /** There is news of an actor: its place may be lost by now. */
  check(route: LiveRoute): void {
    if (!route.resident && this.#core.peers.hasLost(route.place)) this.#checkLost(route)
    this.#revival.known(route.address.id)
  }
  #checkLost(route: LiveRoute): void {
    const { place, address } = route
    const core = this.#core
    route.lost(place)
    // it was not known to be there when that was lost: what was asked by way of others has gone with it
    failAsks(core, core.asks.to(address), place)
    const heir = core.peers.heirOf(place)
    if (heir === undefined || route.phase === 'arriving') return
    if (heir === NOBODY || core.peers.isForsaken(place)) return core.routes.ended(address, 'lost')
    this.#follow(route, place, heir)
    if (this.#hasEnded(route)) core.routes.ended(address, 'lost')
  }

  /** What came back from a thread goes elsewhere, or nowhere. */
  #goesOn(own: HeldFrame): void {
    const { routes, inbound, peers } = this.#core
    const to = inbound.target(wordsOf(own), 0)
    if (peers.isForsaken(routes.placeOf(to))) inbound.undeliverable(own, 'lost')
    else routes.dispatch(to, own)
  }
  /** All that was there is gone for good. */
  #end(thread: number, { frames, dependents }: PendingFrames): void {
    const { routes, peers } = this.#core
    // a call follows an actor that had gone on: where nobody takes it, it says that this has ended
    const isCall = (own: HeldFrame): boolean => frame.kindIn(wordsOf(own)[1]!) === frame.CALL
    for (const own of frames) if (!isCall(own)) this.#goesOn(own)
    this.#core.names.lostThread(thread) // while it is known whose actors were there
    for (const route of [...routes.all()]) {
      route.inherited(thread, NOBODY)
      routes.settled(route)
      if (route.phase === 'away' && peers.isForsaken(route.place) && !route.unplaced())
        routes.ended(route.address, 'lost')
    }
    for (const own of frames) if (isCall(own)) this.#goesOn(own)
    for (const one of dependents) tellDependents(this.#core, one)
  }

  // ── the heir ────────────────────────────────────────────────────────────────────────────────────────────────

  /** This thread stands in for others: it revives what it can, as soon as all survivors have spoken. */
  begin(lost: readonly number[], quarantined: readonly string[] = []): void {
    if (lost.length === 0) return
    this.#core.peers.take(lost)
    this.#revival.begin(lost, quarantined)
  }
  /**
   * A thread has told of all that it knows; it has read all that these lost ones had sent, and some of them are done.
   */
  spoken(from: number, lost: readonly number[], done: readonly number[]): void {
    this.#core.peers.revived(done.filter(thread => !this.#hearsFromHeir(thread, from)))
    this.#revival.spoken(from, lost)
  }
  /**
   * Whether the heir of a lost thread will report the end of its revival itself. The report of a third thread could
   * overtake the heir's news of the revived actors, which would then count as lost.
   */
  #hearsFromHeir(lost: number, reporter: number): boolean {
    const { peers, platform } = this.#core
    const heir = peers.standIn(lost)
    if (lost >= FIRST_FAR || heir >= FIRST_FAR || heir < 0) return false
    return heir !== reporter && heir !== platform.thread && !peers.hasLost(heir) && heir !== lost
  }
  /** Whether nothing waits for an heir here, and nobody for this one. */
  get isIdle(): boolean {
    return this.#waiting.size === 0 && !this.isReviving
  }
  /** Whether it is still to be found out which of the actors that it answers for live. */
  get isReviving(): boolean {
    return this.#revival.isOpen
  }
  /** Whether nobody is about to revive anybody, as far as is known here. */
  get isSettled(): boolean {
    return !this.isReviving && this.#core.peers.reviving.length === 0
  }
  /** Keeps a frame for an actor that is not known here, while it may be revived. */
  keepsUnknown(address: Address, own: () => HeldFrame): boolean {
    return this.#revival.keepsUnknown(address, own)
  }
}
