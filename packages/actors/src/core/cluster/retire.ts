// A thread of a node that leaves (leave.ts), and how all others part from it: until then they know it as the way to
// actors that were spawned there, or have been there.
//
// Invariants: a thread that retires goes on as before until all others have parted from it, so nothing is lost, or
// overtaken, whatever moves meanwhile. Who parts sends it no more messages, but a fence ahead of the first for each
// actor: the answer says where that is, and the message goes there. When all has been taken in that was sent before,
// the thread is gone for it, in order. Its heir parts last, so that until then whoever asks the heir is helped by the
// thread itself. A main thread that is blocked, and whoever has not answered by the deadline, parts later or is told by the others.
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { GRACE } from '../supervision/shutdown.ts'
import { isLoss, NodeRefused } from '../errors.ts'
import { ENDED, MOVED } from '../frames/move-frame.ts'
import { isGateway } from '../groups/groups.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import { NOBODY } from '../peers/places.ts'
import { RETIRES_WITH_SUM } from '../peers/release.ts'
import { tellAll } from '../failover/revival.ts'
import { beginStopping, requestStop } from '../supervision/lifecycle.ts'
import { numbersOf, ThreadNumber, threadNumbers } from '../values/local-numbers.ts'
import { FIRST_FAR } from '../platform.ts'
import { sumOf } from './roll-call.ts'
import type { ClusterThread } from './thread.ts'

/** ms between two looks whether something is left. */
const PAUSE = 1
/** What each step of a leave has for the answers of other nodes, even if the deadline has passed. */
export const MIN_STEP_MS = 1_000

/** The threads of other nodes that are about to end, as one thread knows them; and this one, when it is. */
export class Retirements {
  readonly #core: ClusterThread
  readonly #retiring = new Set<number>()
  /**
   * Nodes that were leaving when this thread was first told of them: they may not know of it, and leave without asking
   * it.
   */
  readonly #strange = new Set<string>()
  /** Those whose heir this one has agreed to be. */
  readonly #promised = new Set<number>()
  readonly #parted = new Map<number, ReadonlySet<number>>()
  /** Who is to stand in for this thread. */
  #heir = NOBODY
  readonly #asked = new Map<number, Promise<unknown>>()
  /** Those that have been asked to part and have not answered: how to stop waiting for each. */
  readonly #unanswered = new Map<number, () => void>()
  /** Of the threads that it has asked to part, and its heir. */
  #sum = ''

  constructor(core: ClusterThread) {
    this.#core = core
  }

  // ── as others see it ──────────────────────────────────────────────────────────────────────────────────────────

  has(thread: number): boolean {
    return this.#retiring.size > 0 && this.#retiring.has(thread)
  }
  /** Whether messages go there only for actors that have answered from there. */
  isStrange(thread: number): boolean {
    return this.#strange.size > 0 && this.#strange.has(this.#core.places.node(thread))
  }
  /** Whether the first message for an actor must not go there before it is known where that is. */
  avoids(thread: number): boolean {
    return this.has(thread) || this.isStrange(thread)
  }
  /** Whether whoever answers for an actor's home retires, or is not known: then it is not written to as to others. */
  concern(home: number): boolean {
    const { peers } = this.#core
    const thread = peers.standIn(home)
    return this.avoids(thread) || peers.isOpen(thread)
  }
  /** A node that this thread has not known before. */
  met({ id, state }: NodeInfo): void {
    if (state === 'leaving') this.#strange.add(id)
  }
  gone(id: string): void {
    this.#strange.delete(id)
  }
  /**
   * Resolves when this thread sends nothing there any more: with all threads of other nodes that it knows. `parted`:
   * who has before. `sum`: of those that the other one knows. Where these are the same none is named, or the answers of
   * all would grow with the square of the threads.
   */
  async part(thread: number, heir: number, parted: readonly number[], sum?: string): Promise<ThreadNumber[]> {
    const { nodes, handoffs, places, platform } = this.#core
    if (this.#core.peers.hasLost(thread)) return []
    this.#retiring.add(thread)
    await handoffs.senders.flushed(thread)
    this.#retiring.delete(thread)
    if (heir === this.#core.platform.thread) this.#parted.set(thread, new Set(parted))
    if (!this.#core.peers.hasLost(thread)) nodes.threadRetired(thread, heir)
    const staying = [platform.thread, ...nodes.everywhere].filter(one => places.node(one) !== places.node(thread))
    return this.#sumOf(staying) === sum ? [] : threadNumbers(nodes.hosts)
  }
  #sumOf(threads: readonly number[]): string {
    return sumOf(threads.map(thread => this.#core.places.text(thread)))
  }

  // ── as the heir ───────────────────────────────────────────────────────────────────────────────────────────────

  /** Throws NodeRefused where this node leaves itself. */
  agree(threads: readonly number[]): void {
    if (this.#core.leaving) throw new NodeRefused('this node leaves the cluster itself')
    this.#core.stalls.noteGuest(...threads)
    for (const thread of threads) if (!this.#core.peers.hasLost(thread)) this.#promised.add(thread)
  }
  get isHeir(): boolean {
    return this.#promised.size > 0
  }
  /** Whether this thread is to answer for what was spawned on another, and must forget nothing of it. */
  inherits(thread: number): boolean {
    return this.#promised.size > 0 && this.#promised.has(thread)
  }
  /** The threads that had parted before this one, which do say where the actors are that were spawned there. */
  partedFrom(thread: number): ReadonlySet<number> | undefined {
    return this.#parted.get(thread)
  }
  lost(thread: number): void {
    this.#promised.delete(thread)
  }

  // ── on a thread that retires ──────────────────────────────────────────────────────────────────────────────────

  /**
   * Ends what still lives here: guests, what belongs to this node, and last gateways, as what the others have sent goes
   * by them. What belongs to this node serves until `noticeEnd`. After `until`, nothing is waited for.
   */
  async empty(until: number, noticeEnd: number): Promise<void> {
    const { directory, groups, handoffs, platform } = this.#core
    const hasResidents = [...directory].some(({ extra }) => extra?.resident === true)
    const mustStay = (): boolean => this.isHeir || (hasResidents && platform.now() < noticeEnd)
    while (mustStay() && platform.now() < until) await this.#core.sleep(PAUSE)
    const patience = platform.now() + GRACE
    const settledBy = Math.max(until, platform.now() + MIN_STEP_MS)
    for (;;) {
      const late = platform.now() > patience
      const others = [...directory].filter(cell => !isGateway(cell))
      for (const cell of late ? others : this.#nextToEnd(others)) {
        requestStop(cell, false)
        if (late) beginStopping(cell, 'stopped', undefined)
      }
      if (others.length === 0 || late) groups.endSettled(late)
      const { departures, arrivals, senders } = handoffs
      const isSettled = departures.leaving.length === 0 && arrivals.size === 0 && senders.isSettled
      if (directory.size === 0 && (isSettled || platform.now() > settledBy)) return
      await this.#core.sleep(PAUSE)
    }
  }
  /**
   * Guests first; then, of what belongs to this node, whoever watches nobody else here: one that does may serve whom it
   * watches.
   */
  #nextToEnd(cells: readonly Cell[]): readonly Cell[] {
    const guests = cells.filter(({ extra }) => extra?.resident !== true)
    if (guests.length > 0) return guests
    const { routes, platform } = this.#core
    const watched = cells.map(({ extra }) => {
      const living = [...(extra!.watching?.values() ?? [])].filter(({ how }) => how === undefined)
      return living.map(({ address }) => routes.placeOf(address)).filter(place => place < FIRST_FAR)
    })
    const first = cells.filter((_, at) => watched[at]!.length === 0)
    // those that watch each other end together; those on other threads of this node are about to
    return first.length > 0 || watched.flat().some(place => place !== platform.thread) ? first : cells
  }
  /** Resolves when no other node needs this thread. At `until`, the heir takes over without those who have not parted. */
  async retire(heir: number, until: number): Promise<void> {
    const { nodes, platform } = this.#core
    this.#heir = heir
    this.#core.later(until - platform.now(), () => {
      for (const [thread, giveUp] of this.#unanswered) if (thread !== heir) giveUp()
    })
    for (;;) {
      const before = this.#asked.size
      const { hosts } = nodes
      this.#sum = this.#sumOf(hosts)
      for (const thread of hosts) if (thread !== heir) this.introduce(thread)
      await Promise.all(this.#asked.values())
      if (this.#asked.size > before) continue
      if (this.#core.peers.hasLost(heir) || this.#asked.has(heir)) return
      nodes.losses.introduce([heir]) // it is to stand in for those, too
      tellAll(this.#core, heir)
      this.introduce(heir)
    }
  }
  // For some this thread answers for what was spawned here, for others its heir does already. What one of the two
  // hears, the other has to know.

  /** An actor has ended elsewhere. */
  ended(address: Address): void {
    const { home, route } = address
    if (this.inherits(home)) this.#core.outbound.handoff(home, address, ENDED, 0, 0, 0)
    else if (route !== undefined) this.#tellHeir(address, ENDED, 0, 0)
  }
  /** There is news of where one is. */
  moved(address: Address, epoch: number, place: number): void {
    this.#tellHeir(address, MOVED, epoch, place)
  }
  #tellHeir(address: Address, op: number, epoch: number, place: number): void {
    if (this.#asked.has(this.#heir)) this.#core.outbound.handoff(this.#heir, address, op, 0, epoch, place)
  }

  /** There is a thread of another node, which may have come only now. */
  introduce(thread: number): void {
    if (this.#heir === NOBODY || this.#asked.has(thread)) return
    const { promise: givenUp, resolve: giveUp } = Promise.withResolvers<void>()
    this.#unanswered.set(thread, giveUp)
    if (thread !== this.#heir && this.#core.stalls.isBlocked(thread)) giveUp()
    const answer = Promise.race([this.#ask(thread), givenUp])
    answer.catch(() => {}) // `retire` hears of it, unless this node has closed meanwhile
    this.#asked.set(thread, answer)
  }
  /** The main thread of that node is blocked. */
  blocked(id: string): void {
    if (this.#unanswered.size === 0) return
    const main = this.#core.places.number(`${id}/0`)
    if (main !== this.#heir) this.#unanswered.get(main)?.()
  }
  async #ask(thread: number): Promise<void> {
    const asked = thread === this.#heir ? [...this.#asked.keys()] : []
    const parted = threadNumbers(asked.filter(one => !this.#unanswered.has(one)))
    const sum = this.#core.nodes.releaseOf(thread) >= RETIRES_WITH_SUM ? [this.#sum] : []
    try {
      const known = await this.#core.calls.ask(thread, 'retires', [new ThreadNumber(this.#heir), parted, ...sum])
      // also those of which this node has not been told yet
      for (const one of numbersOf(known as ThreadNumber[]))
        if (one >= FIRST_FAR && one !== this.#heir) this.introduce(one)
    } catch (error) {
      if (!isLoss(error)) throw error
    } finally {
      this.#unanswered.delete(thread)
    }
  }
}
