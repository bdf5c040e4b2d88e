// Actors that come to this thread: their copies are made ready, and become live when the source says so.
//
// Invariants: a copy runs nothing before its commit, and is dropped without one; its mailbox is here before that, as it
// was.
import type { Address } from '../actors/address.ts'
import { type Arrived, stays } from './snapshot.ts'
import type { Source } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import { MoveFailed, packError, SystemClosed, type TroupeError, words } from '../errors.ts'
import * as say from '../frames/move-frame.ts'
import type { HandoffFrame } from './moves.ts'
import type { HeldFrame } from '../frames/frame.ts'
import * as life from '../supervision/lifecycle.ts'
import { askAgain } from '../supervision/dependents.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { refusesFrom } from '../peers/places.ts'
import { type LiveRoute, routeOf } from './live-route.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'
import { unpack } from './restore.ts'
import { FIRST_FAR } from '../platform.ts'
import { type MovingThread, threadOf } from './thread.ts'

/** One that is coming. */
interface Arrival {
  readonly from: number
  readonly ticket: number
  readonly epoch: number
  cell: Cell | undefined
  /** Who has asked the way, as the commit said: it has come, and waits until its source has heard that. */
  knowers: number[] | undefined
  /** Calls and fences that came meanwhile: they find it here once it lives. */
  readonly waiting: HeldFrame[]
}

export class Arrivals {
  readonly #core: MovingThread
  readonly #arrivals = new Map<LiveRoute, Arrival>()
  /** Where the code of those is that may come: told by other threads, before they send one. */
  readonly sources = new Map<Protocol, Source>()

  constructor(core: MovingThread) {
    this.#core = core
  }
  /** How many are not live yet. */
  get size(): number {
    return this.#arrivals.size
  }

  offered({ address, from, ticket, epoch, value }: HandoffFrame): void {
    const core = this.#core
    // it has ended, and the offer, which was taken back, is late
    if (core.routes.isGone(address)) return
    const route = core.routes.routeTo(address)
    const arrival: Arrival = { from, ticket, epoch, cell: undefined, knowers: undefined, waiting: [] }
    if (core.closing) {
      return this.#refuse(
        route,
        arrival,
        new SystemClosed(`${address.id}: the system is closed`, { actor: address.id }),
      )
    }
    if (refusesFrom(core, from))
      return this.#refuse(route, arrival, stays(address, 'gone', 'its node leaves the cluster'))
    if (!route.offered(epoch)) return this.#refuse(route, arrival, stays(address, 'gone', 'it has moved already'))
    this.#arrivals.set(route, arrival)
    const failed = (error: unknown): void => this.#failed(route, arrival, error)
    try {
      const cell = unpack(core, route.address, value() as Arrived)
      if (cell instanceof Promise) void cell.then(made => this.#ready(route, arrival, made)).catch(failed)
      else this.#ready(route, arrival, cell)
    } catch (error) {
      failed(error)
    }
  }
  #ready(route: LiveRoute, arrival: Arrival, cell: Cell): void {
    if (this.#arrivals.get(route) !== arrival) return
    const { outbound, platform } = this.#core
    arrival.cell = route.cell = cell
    this.#core.stalls.noteGuest(arrival.from, route.address.home, (cell.parent ?? route.address).home)
    outbound.handoff(arrival.from, route.address, say.READY, arrival.ticket, arrival.epoch, platform.thread)
    this.installed(route)
  }
  #failed(route: LiveRoute, arrival: Arrival, error: unknown): void {
    if (this.#arrivals.get(route) !== arrival) return
    this.#drop(route)
    const text = `it cannot be made again there: ${words(error)}`
    this.#refuse(route, arrival, error instanceof MoveFailed ? error : stays(route.address, 'state', text, error))
  }
  #refuse({ address }: LiveRoute, { from, ticket, epoch }: Arrival, error: TroupeError): void {
    const { outbound, failures } = this.#core
    outbound.handoff(from, address, say.REFUSED, ticket, epoch, 0, { value: packError(failures.own(error)) })
  }
  /** It stands ready. */
  protected installed(_route: LiveRoute): void {}

  cancelled(address: Address, from: number, ticket: number): void {
    const route = routeOf(this.#core.routes.of(address))
    const arrival = route && this.#arrivals.get(route)
    if (arrival?.from !== from || arrival.ticket !== ticket) return
    this.#drop(route!)
  }

  /** Keeps a call or fence for one that is not live yet: its copy can take in messages, and nothing else. */
  defers(route: LiveRoute, own: () => HeldFrame): boolean {
    return this.#arrivals.get(route)?.waiting.push(own()) !== undefined
  }

  /** The actor has ended, before its copy became live. */
  ended(route: LiveRoute): void {
    const arrival = this.#arrivals.get(route)
    this.#arrivals.delete(route)
    for (const own of arrival?.waiting ?? []) this.#core.inbound.undeliverable(own)
  }

  /** The copy here is the live one, as soon as its source cannot take that back. */
  committed({ address, from, ticket, epoch, value }: HandoffFrame): void {
    const core = this.#core
    const route = routeOf(core.routes.of(address))
    const arrival = route && this.#arrivals.get(route)
    if (arrival?.from !== from || arrival.ticket !== ticket) return
    arrival.knowers = numbersOf(value() as ThreadNumber[])
    // a commit may be lost with a node that is only cut off, and be taken back: so nothing runs before the source knows
    if (from < FIRST_FAR) this.#begin(route!, arrival)
    else core.outbound.handoff(from, route!.address, say.ARRIVED, ticket, epoch, core.platform.thread)
  }
  /** The source, on another node, has heard that the commit has come. */
  confirmed(address: Address, from: number, ticket: number): void {
    const route = routeOf(this.#core.routes.of(address))
    const arrival = route && this.#arrivals.get(route)
    if (arrival?.from === from && arrival.ticket === ticket && arrival.knowers !== undefined)
      this.#begin(route!, arrival)
  }
  /** It is live here. */
  #begin(route: LiveRoute, { from, epoch, knowers, cell: made, waiting }: Arrival): void {
    const core = this.#core
    const cell = made!
    this.#arrivals.delete(route)
    route.address.learn(cell.loaded!.protocol)
    route.committed(epoch, knowers!, from)
    core.arrived(cell)
    core.scheduler.balancer?.arrived(cell, epoch)
    core.handoffs.senders.arrived(cell, from)
    for (const timer of cell.extra?.timers?.values() ?? []) if (!timer.idle) core.timers.set(timer, timer.due)
    for (const thread of interestedIn(cell))
      core.outbound.handoff(thread, cell.address, say.MOVED, 0, epoch, route.self)
    if (from >= FIRST_FAR && cell.extra?.name !== undefined)
      core.names.moved(cell.extra.name, route.address, route.self)
    core.routes.settled(route)
    core.routes.watch()
    core.checkpoints.arrived(cell)
    life.arrive(cell, true)
    for (const own of waiting) core.inbound.takeIn(own, cell)
    if (core.closing) void core.stop(cell.address, false)
    if (core.peers.someLost) askAgain(cell, from >= FIRST_FAR)
  }

  /** The thread that it was to come from has ended. What had been committed cannot be taken back any more. */
  lost(thread: number): void {
    for (const [route, arrival] of [...this.#arrivals]) {
      if (arrival.from !== thread) continue
      if (arrival.knowers === undefined) this.#drop(route)
      else this.#begin(route, arrival)
    }
  }
  #drop(route: LiveRoute): void {
    this.#arrivals.delete(route)
    route.cancelled()
    route.cell = undefined
    this.#core.takeover.check(route) // where it was may have been lost meanwhile
    this.#core.checkClosed()
  }
}

/** The threads of those who must know where it is, to hear of the loss of its thread. */
export function interestedIn(cell: Cell): Set<number> {
  const core = threadOf(cell)
  const { parent, extra } = cell
  const threads = new Set<number>()
  if (extra?.name !== undefined) threads.add(core.names.keeper)
  if (parent !== undefined) threads.add(core.routes.placeOf(parent))
  for (const watcher of extra?.watchers?.values() ?? []) threads.add(core.routes.placeOf(watcher))
  for (const child of extra?.away?.values() ?? []) threads.add(core.routes.placeOf(child))
  threads.delete(core.platform.thread)
  return threads
}
