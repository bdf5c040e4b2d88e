// Moves, as one thread sees them: those that leave (departures.ts), those that come (arrivals.ts), what they send
// meanwhile (sender-fence.ts), and what other threads say about all of that.
//
// Invariant: of an actor that has ended, no thread begins to keep anything again.
import type { Receiver } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { Arrivals } from './arrivals.ts'
import type { Arrived } from './snapshot.ts'
import { Departures } from './departures.ts'
import { FIRST_SENDER, PACKED, STAMP } from '../frames/frame.ts'
import * as say from '../frames/move-frame.ts'
import { routeOf } from './live-route.ts'
import { SenderFences } from './sender-fence.ts'
import { readPrimitives } from '../values/primitives.ts'
import type { MovingThread } from './thread.ts'

/** What a frame of kind HANDOFF says. */
export interface HandoffFrame {
  readonly op: number
  readonly address: Address
  readonly ticket: number
  readonly epoch: number
  readonly about: number
  readonly kind: say.FenceAnswer
  readonly from: number
  readonly value: () => unknown
}

/** Reads a frame of kind HANDOFF that begins at word `base`; its bytes are lent. */
export function readHandoff(
  core: MovingThread,
  address: Address,
  bytes: Uint8Array,
  words: Int32Array,
  base: number,
  end: number,
  from: number,
): HandoffFrame {
  const head = words[base + 1]!
  const op = words[base + 4]! & 0xffff
  const last = words[base + 8]!
  const state = (base + say.HANDOFF_WORDS) * 4
  const at = state + (op === say.OFFER ? last : 0)
  const list = (to: Receiver): unknown => {
    if ((head & 3) === PACKED) return core.platform.codec.decode(bytes, at, end, to)
    return readPrimitives(bytes, at, (head >>> 2) & 63)
  }
  const arrived = { state: { bytes, start: state, end: at }, rest: list as Arrived['rest'] } satisfies Arrived
  return {
    op,
    address,
    ticket: words[base + 5]!,
    epoch: words[base + STAMP]!,
    about: words[base + FIRST_SENDER]!,
    kind: say.FENCE_KINDS[last] ?? 'way',
    from,
    value: () => (op === say.OFFER ? arrived : list(core)),
  }
}

export class Handoffs {
  readonly #core: MovingThread
  readonly departures: Departures
  readonly arrivals: Arrivals
  readonly senders: SenderFences

  constructor(core: MovingThread) {
    this.#core = core
    this.departures = new Departures(core)
    this.arrivals = new Arrivals(core)
    this.senders = new SenderFences(core)
  }

  /** Moves that are under way here, and what is still to be heard of earlier ones; 0 once all have come to rest. */
  get pending(): number {
    return this.departures.leaving.length + this.arrivals.size + this.senders.pending
  }

  receive(message: HandoffFrame): void {
    const { op, address, ticket, epoch, about, kind, from } = message
    const { routes, takeover } = this.#core
    switch (op) {
      case say.OFFER:
        return this.arrivals.offered(message)
      case say.COMMIT:
        return this.arrivals.committed(message)
      case say.CANCEL:
        return this.arrivals.cancelled(address, from, ticket)
      case say.ARRIVED:
        return this.departures.arrived(message)
      case say.CONFIRMED:
        return this.arrivals.confirmed(address, from, ticket)
      case say.READY:
      case say.REFUSED:
        return this.departures.answered(message)
      case say.MOVED:
        return this.#moved(message)
      case say.KNOWN:
        return routeOf(routes.of(address))?.known(epoch)
      case say.FENCED:
        // to a fence that was sent again: this thread is among the knowers once more, and only a route gets it out
        if (kind === 'way' && routes.of(address).route === undefined) return this.#moved({ ...message, ticket: 0 })
        return routes.answered(address, kind, ticket, about, epoch)
      case say.ENDED:
        takeover.endedElsewhere(address)
        this.#core.retirements.ended(address)
        return void routes.endedElsewhere(address)
      case say.SETTLED:
        return this.senders.settled(address)
      case say.WHERE:
        return this.#asked(message)
      case say.MARK:
        return routes.mark(address, about, ticket)
      case say.FORWARDED:
        return this.#core.forwarded(ticket, address)
    }
  }
  /**
   * Another thread wants to know where an actor is: it holds what it has for it, and asks again until there is an
   * answer.
   */
  #asked({ address, epoch, about: asker }: HandoffFrame): void {
    const { routes, takeover, outbound, platform, peers } = this.#core
    const known = routes.of(address)
    const { local } = known
    const route = routeOf(known)
    const cell = this.#core.directory.at(known)
    if (asker === platform.thread || route?.phase === 'given') return
    const tell = (op: number, own: number, place: number): void => outbound.handoff(asker, known, op, 0, own, place)
    if (cell !== undefined || route?.resident === true) {
      return tell(say.MOVED, route?.epoch ?? cell!.extra?.epoch ?? 0, platform.thread)
    }
    if (route !== undefined && route.epoch > epoch && !route.guessed && route.phase === 'away') {
      return tell(say.MOVED, route.epoch, route.place)
    }
    if (!local) {
      const home = peers.standIn(known.home)
      if (!this.#core.peers.hasLost(home)) return outbound.handoff(home, known, say.WHERE, 0, epoch, asker)
      // nobody answers for it but who has inherited from where it was last: this thread
      if (route === undefined && takeover.isSettled && !this.#core.retirements.isHeir) tell(say.ENDED, 0, 0)
      return
    }
    // it is believed to be with the asker, who knows that it is not: it has ended there, while its origin was lost
    const back = route?.phase === 'away' && route.place === asker && route.epoch === epoch && takeover.isSettled
    if (!back && !routes.isGone(known)) return
    tell(say.ENDED, 0, 0)
    if (back) routes.ended(known)
  }
  flushing(op: number, ticket: number, from: number): void {
    if (op === say.FLUSH) this.senders.asked(from, ticket)
    else this.senders.answered(from, ticket)
  }
  marked(ticket: number): void {
    this.senders.marked(ticket)
  }

  /** A frame that its thread can no longer read. */
  returned(words: Int32Array, base: number): void {
    const { inbound, nodes } = this.#core
    const op = words[base + 4]! & 0xffff
    if (op === say.BOUNCE) nodes.losses.bounced(words[base + 5]!)
    else this.departures.returned(inbound.target(words, base), op, words[base + 5]!)
  }

  #moved({ address, about: place, epoch, ticket, from }: HandoffFrame): void {
    const { routes, takeover, platform } = this.#core
    const revived = ticket === say.REVIVED
    const known = routes.of(address)
    if (place === platform.thread) return routeOf(known)?.outdated(epoch)
    if (takeover.hasEndedElsewhere(known)) return
    // of one that has ended, the origin has no route; and whoever has it knows better
    if ((!revived && routes.isGone(known)) || (known.route === undefined && known.cell !== undefined)) return
    const route = routes.routeTo(known)
    // who is told where it is about to be tells others: that its copy is live over there, only that one can say
    if (route.phase === 'given' && route.epoch === epoch && from !== place) return
    if (epoch > route.epoch) this.#core.retirements.moved(known, epoch, place)
    route.heard(place, epoch)
    takeover.check(route)
  }

  /** A thread has ended. */
  lost(thread: number): void {
    this.departures.lost(thread)
    this.arrivals.lost(thread)
    this.senders.lost(thread)
  }
}
