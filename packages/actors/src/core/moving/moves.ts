// Dispatches the messages of the move protocol on one thread: to outgoing moves (departures.ts), incoming moves
// (arrivals.ts), sender fences (sender-fence.ts) and routes.
//
// Invariant: no thread creates new state for an actor that has stopped.
import type { RefReceiver } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { Arrivals } from './arrivals.ts'
import type { ReceivedSnapshot } from './snapshot.ts'
import { Departures } from './departures.ts'
import { FIRST_SENDER, PACKED, STAMP } from '../frames/frame.ts'
import { NAMES_DESTINATION } from '../frames/frame.ts'
import * as moveFrame from '../frames/move-frame.ts'
import { KeyBatches } from './key-batches.ts'
import { routeOf } from './live-route.ts'
import { SenderFences } from './sender-fence.ts'
import { readPrimitives } from '../values/primitives.ts'
import type { MovingThread } from './thread.ts'

/** The decoded fields of a HANDOFF frame, a control message of the protocol that moves actors between threads. */
export interface HandoffFrame {
  readonly op: number
  readonly address: Address
  readonly ticket: number
  readonly epoch: number
  readonly about: number
  readonly kind: moveFrame.FenceAnswer
  readonly from: number
  readonly value: () => unknown
}

/**
 * Decodes the control message of an actor's move that starts at word `base`. The bytes are borrowed, so `value` must be
 * called at once.
 */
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
  return {
    op,
    address,
    ticket: words[base + 5]!,
    epoch: words[base + STAMP]!,
    about: words[base + FIRST_SENDER]!,
    kind: moveFrame.FENCE_KINDS[last] ?? 'way',
    from,
    value() {
      const start = (base + moveFrame.HANDOFF_WORDS) * 4
      const at = start + (op === moveFrame.OFFER ? last : 0)
      const list = (to: RefReceiver): unknown => {
        if ((head & 3) === PACKED) return core.platform.codec.decode(bytes, at, end, to)
        return readPrimitives(bytes, at, (head >>> 2) & 63)
      }
      if (op !== moveFrame.OFFER) return list(core)
      return { state: { bytes, start, end: at }, rest: list as ReceivedSnapshot['rest'] } satisfies ReceivedSnapshot
    },
  }
}

export class Handoffs {
  readonly #core: MovingThread
  readonly departures: Departures
  readonly arrivals: Arrivals
  readonly senders: SenderFences
  readonly batches: KeyBatches

  constructor(core: MovingThread) {
    this.#core = core
    this.departures = new Departures(core)
    this.arrivals = new Arrivals(core)
    this.senders = new SenderFences(core)
    this.batches = new KeyBatches(core)
  }

  /** The number of moves in progress on this thread, plus the outstanding answers about earlier moves. */
  get pending(): number {
    return this.departures.leaving.length + this.arrivals.size + this.senders.pending
  }

  receive(message: HandoffFrame): void {
    const { op, address, ticket, epoch, about, kind, from } = message
    const { routes, takeover } = this.#core
    switch (op) {
      case moveFrame.OFFER:
        return this.arrivals.offered(message)
      case moveFrame.COMMIT:
        return this.arrivals.committed(message)
      case moveFrame.CANCEL:
        return this.arrivals.cancelled(address, from, ticket)
      case moveFrame.ARRIVED:
        return this.departures.arrived(message)
      case moveFrame.CONFIRMED:
        return this.arrivals.confirmed(address, from, ticket)
      case moveFrame.READY:
      case moveFrame.REFUSED:
        return this.departures.answered(message)
      case moveFrame.MOVED:
        return this.#onMoved(message)
      case moveFrame.KNOWN:
        return routeOf(routes.of(address))?.recordOriginEpoch(epoch)
      case moveFrame.FENCED:
        // A resent ordering marker has subscribed this thread to the actor's moves again, after its route was deleted.
        // Only a route can unsubscribe, so create one.
        if (kind === 'way' && routes.of(address).route === undefined) return this.#onMoved({ ...message, ticket: 0 })
        return routes.answered(address, kind, ticket, about, epoch)
      case moveFrame.ENDED:
        takeover.endedElsewhere(address)
        this.#core.retirements.ended(address)
        return void routes.endedElsewhere(address)
      case moveFrame.SETTLED:
        return this.senders.settled(address)
      case moveFrame.WHERE:
        return this.#answerWhere(message)
      case moveFrame.MARK:
        return routes.sendBarrier(address, about, ticket)
      case moveFrame.FORWARDED:
        return this.#core.forwarded(ticket, address, epoch === NAMES_DESTINATION ? about : undefined)
    }
  }
  /**
   * Answers a WHERE query for an actor's location. The asking thread holds its frames and repeats the query until it
   * gets an answer.
   */
  #answerWhere({ address, epoch, about: asker }: HandoffFrame): void {
    const { routes, takeover, outbound, platform, peers } = this.#core
    const canonical = routes.of(address)
    const { local } = canonical
    const route = routeOf(canonical)
    const cell = this.#core.directory.at(canonical)
    if (asker === platform.thread || route?.phase === 'given') return
    const reply = (op: number, knownEpoch: number, location: number): void =>
      outbound.handoff(asker, canonical, op, 0, knownEpoch, location)
    if (cell !== undefined || route?.resident === true) {
      return reply(moveFrame.MOVED, route?.epoch ?? cell!.extra?.epoch ?? 0, platform.thread)
    }
    if (route !== undefined && route.epoch > epoch && !route.guessed && route.phase === 'away') {
      return reply(moveFrame.MOVED, route.epoch, route.threadId)
    }
    if (!local) {
      const home = peers.lastReplacement(canonical.home)
      if (!this.#core.peers.hasLost(home)) return outbound.handoff(home, canonical, moveFrame.WHERE, 0, epoch, asker)
      // The actor's spawning thread is lost, so only this thread can answer: it replaces the actor's last known thread.
      if (route === undefined && takeover.isSettled && !this.#core.retirements.isReplacement)
        reply(moveFrame.ENDED, 0, 0)
      return
    }
    // The route points at the asking thread, which does not have the actor. So the actor stopped there, and the notice
    // was lost with its spawning thread.
    const back = route?.phase === 'away' && route.threadId === asker && route.epoch === epoch && takeover.isSettled
    if (!back && !routes.isGone(canonical)) return
    // The asker fails its asks only if it learns that the actor was lost. One that has stopped may have passed them on.
    const loss = routes.lossOf(canonical)
    if (loss !== undefined && loss.epoch > epoch) reply(moveFrame.MOVED, loss.epoch, loss.threadId)
    reply(moveFrame.ENDED, 0, 0)
    if (back) routes.ended(canonical)
  }
  flushing(op: number, ticket: number, from: number): void {
    if (op === moveFrame.FLUSH) this.senders.asked(from, ticket)
    else this.senders.answered(from, ticket)
  }
  marked(ticket: number): void {
    this.senders.marked(ticket)
  }

  /** Handles a control message of an actor's move that was returned because its destination thread is lost. */
  returned(words: Int32Array, base: number): void {
    const { inbound, nodes } = this.#core
    const op = words[base + 4]! & 0xffff
    if (op === moveFrame.BOUNCE) nodes.losses.bounced(words[base + 5]!)
    else this.departures.returned(inbound.target(words, base), op, words[base + 5]!)
  }

  #onMoved({ address, about: location, epoch, ticket, from }: HandoffFrame): void {
    const { routes, takeover, platform } = this.#core
    const revived = ticket === moveFrame.REVIVED
    const canonical = routes.of(address)
    if (location === platform.thread) return routeOf(canonical)?.outdated(epoch)
    if (takeover.hasEndedElsewhere(canonical)) return
    // Ignore the location update if this thread spawned the actor and knows that it has stopped, or hosts it.
    if ((!revived && routes.isGone(canonical)) || (canonical.route === undefined && canonical.cell !== undefined))
      return
    const route = routes.routeTo(canonical)
    // Other threads may repeat the target of an unconfirmed move. Only the target itself can confirm that the actor is
    // live there.
    if (route.phase === 'given' && route.epoch === epoch && from !== location) return
    if (epoch > route.epoch) this.#core.retirements.moved(canonical, epoch, location)
    route.updateLocation(location, epoch)
    takeover.check(route)
  }

  /** Handles the loss of a thread: aborts or completes the moves to and from it, and stops waiting for its answers. */
  lost(thread: number): void {
    this.departures.lost(thread)
    this.arrivals.lost(thread)
    this.senders.lost(thread)
    this.batches.headers.delete(thread)
  }
}
