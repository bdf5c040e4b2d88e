// The target side of a move: prepares a copy of each offered actor, and makes it live when the source commits.
//
// Invariants:
// - A copy runs no code before its commit, and is dropped if no commit arrives.
// - The actor's mailbox arrives unchanged before the commit.
// - The copy is in the vault before the source learns that it has arrived.
import { inMessage } from '../actors/display-names.ts'
import type { Address } from '../actors/address.ts'
import { type ReceivedSnapshot, moveFailure } from './snapshot.ts'
import type { Source } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import { MoveFailed, packError, SystemClosed, type TroupeError, messageOf } from '../errors.ts'
import * as moveFrame from '../frames/move-frame.ts'
import type { HandoffFrame } from './moves.ts'
import type { HeldFrame } from '../frames/frame.ts'
import { arriveWithKeys } from './carried-keys.ts'
import { recheckRelatives } from '../supervision/dependents.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { refusesFrom } from '../peers/thread-ids.ts'
import { isShardedKey } from './key-batches.ts'
import { type LiveRoute, routeOf } from './live-route.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'
import { unpack, withRelativesAtSource } from './restore.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { type MovingThread, threadOf } from './thread.ts'

/** An incoming move in progress. */
interface Arrival {
  readonly from: number
  readonly ticket: number
  readonly epoch: number
  cell: Cell | undefined
  /**
   * The threads to notify of the arriving actor's moves. Undefined until the source's commit, which carries the list,
   * has arrived.
   */
  subscribers: number[] | undefined
  /**
   * System calls and ordering markers that reached the actor during its move. They are delivered once it is live here.
   */
  readonly waiting: HeldFrame[]
}

export class Arrivals {
  readonly #core: MovingThread
  readonly #arrivals = new Map<LiveRoute, Arrival>()
  /**
   * The source modules of behaviors whose actors may move here. Other threads announce them before the first move. The
   * options in a source are those of one actor, and do not hold for the others.
   */
  readonly sources = new Map<Protocol, Source>()

  constructor(core: MovingThread) {
    this.#core = core
  }
  /** The number of arriving actors that are not yet live. */
  get size(): number {
    return this.#arrivals.size
  }

  offered({ address, from, ticket, epoch, value }: HandoffFrame): void {
    const core = this.#core
    // The actor has stopped, so this is a stale offer that was cancelled.
    if (core.routes.isGone(address)) return
    const route = core.routes.routeTo(address)
    const arrival: Arrival = { from, ticket, epoch, cell: undefined, subscribers: undefined, waiting: [] }
    if (core.phase.isStoppingAll) {
      return this.#refuse(
        route,
        arrival,
        new SystemClosed(`${inMessage(address.id)}: the system is closed`, { actor: address.id }),
      )
    }
    if (refusesFrom(core, from))
      return this.#refuse(route, arrival, moveFailure(address, 'gone', 'its node leaves the cluster'))
    if (!route.offered(epoch)) return this.#refuse(route, arrival, moveFailure(address, 'gone', 'it has moved already'))
    this.#arrivals.set(route, arrival)
    const failed = (error: unknown): void => this.#failed(route, arrival, error)
    try {
      const cell = unpack(core, route.address, value() as ReceivedSnapshot, from)
      if (cell instanceof Promise) void cell.then(restored => this.#ready(route, arrival, restored)).catch(failed)
      else this.#ready(route, arrival, cell)
    } catch (error) {
      failed(error)
    }
  }
  #ready(route: LiveRoute, arrival: Arrival, cell: Cell): void {
    if (this.#arrivals.get(route) !== arrival) return
    const { outbound, platform } = this.#core
    arrival.cell = route.cell = cell
    this.#core.checkpoints.offered(cell, arrival.from)
    this.#core.stalls.noteGuest(arrival.from, route.address.home, (cell.parent ?? route.address).home)
    outbound.handoff(arrival.from, route.address, moveFrame.READY, arrival.ticket, arrival.epoch, platform.thread)
    this.installed(route)
  }
  #failed(route: LiveRoute, arrival: Arrival, error: unknown): void {
    if (this.#arrivals.get(route) !== arrival) return
    this.#drop(route)
    const text = `it cannot be made again there: ${messageOf(error)}`
    this.#refuse(route, arrival, error instanceof MoveFailed ? error : moveFailure(route.address, 'state', text, error))
  }
  #refuse({ address }: LiveRoute, { from, ticket, epoch }: Arrival, error: TroupeError): void {
    const { outbound, failures } = this.#core
    outbound.handoff(from, address, moveFrame.REFUSED, ticket, epoch, 0, {
      value: packError(failures.toTroupeError(error)),
    })
  }
  /** A hook for subclasses, called when an arriving actor has been restored and waits for the source's commit. */
  protected installed(_route: LiveRoute): void {}

  cancelled(address: Address, from: number, ticket: number): void {
    const route = routeOf(this.#core.routes.of(address))
    const arrival = route && this.#arrivals.get(route)
    if (arrival?.from !== from || arrival.ticket !== ticket) return
    this.#drop(route!)
  }

  /**
   * Queues a system call or ordering marker for an actor that is moving here, until it is live. Returns false if the
   * actor is not arriving.
   */
  defers(route: LiveRoute, frame: () => HeldFrame): boolean {
    return this.#arrivals.get(route)?.waiting.push(frame()) !== undefined
  }

  /** Routes an arriving actor's frames to the source of its move. The offer proves that the actor has got that far. */
  locateAtSource(route: LiveRoute): void {
    const arrival = this.#arrivals.get(route)
    if (arrival !== undefined) route.updateLocation(arrival.from, arrival.epoch - 1)
  }

  /** Cancels the arrival of an actor that stopped before its copy became live. */
  ended(route: LiveRoute): void {
    const arrival = this.#arrivals.get(route)
    this.#arrivals.delete(route)
    if (arrival?.cell !== undefined) this.#core.checkpoints.gone(arrival.cell)
    for (const frame of arrival?.waiting ?? []) this.#core.inbound.undeliverable(frame)
  }

  /**
   * Handles the source's COMMIT of a move. The actor's copy here becomes live as soon as the source can no longer undo
   * it.
   */
  committed({ address, from, ticket, epoch, value }: HandoffFrame): void {
    const core = this.#core
    const route = routeOf(core.routes.of(address))
    const arrival = route && this.#arrivals.get(route)
    if (arrival?.from !== from || arrival.ticket !== ticket || arrival.cell === undefined) return
    arrival.subscribers = numbersOf(value() as ThreadNumber[])
    core.checkpoints.arrived(arrival.cell, from < FIRST_REMOTE_THREAD ? undefined : from)
    // A partitioned node may undo its commit, so a copy from another node runs only after the source confirms.
    if (from < FIRST_REMOTE_THREAD) return this.#activate(route!, arrival)
    if (arrival.cell.extra?.name !== undefined) core.names.arriving(arrival.cell.extra.name, route!.address)
    core.outbound.handoff(from, route!.address, moveFrame.ARRIVED, ticket, epoch, core.platform.thread)
  }
  /** Handles CONFIRMED: the source, on another node, knows that the commit has arrived. */
  confirmed(address: Address, from: number, ticket: number): void {
    const route = routeOf(this.#core.routes.of(address))
    const arrival = route && this.#arrivals.get(route)
    if (arrival?.from === from && arrival.ticket === ticket && arrival.subscribers !== undefined)
      this.#activate(route!, arrival)
  }
  /** Makes the arriving actor live on this thread. */
  #activate(route: LiveRoute, { from, epoch, subscribers, cell: restored, waiting }: Arrival): void {
    const core = this.#core
    const cell = restored!
    this.#arrivals.delete(route)
    if (from >= FIRST_REMOTE_THREAD) core.checkpoints.confirmed(cell)
    route.address.learn(cell.loaded!.protocol)
    const isRemoteKey = from >= FIRST_REMOTE_THREAD && isShardedKey(cell)
    if (isRemoteKey) route.notifiedEpochs.set(from, epoch) // the source has learned the location from ARRIVED
    route.committed(epoch, subscribers!, from)
    core.arrived(cell)
    core.scheduler.balancer?.arrived(cell, epoch)
    core.handoffs.senders.arrived(cell, from)
    for (const timer of cell.extra?.timers?.values() ?? []) if (!timer.idle) core.timers.set(timer, timer.due)
    for (const thread of [...threadsInterestedIn(cell), ...core.nodes.losses.reportedTo(cell.address.home)])
      core.outbound.handoff(thread, cell.address, moveFrame.MOVED, 0, epoch, route.self)
    if (from >= FIRST_REMOTE_THREAD && cell.extra?.name !== undefined)
      core.names.moved(cell.extra.name, route.address, route.self)
    core.routes.settled(route)
    if (isRemoteKey) core.handoffs.batches.settle(route)
    core.routes.scheduleSweep()
    arriveWithKeys(cell)
    for (const frame of waiting) core.inbound.takeIn(frame, cell)
    if (core.phase.isStoppingAll) void core.stop(cell.address, false)
    const areRelativesAlive = withRelativesAtSource.delete(cell) && !core.peers.hasLost(from)
    if (core.peers.someLost && !areRelativesAlive) recheckRelatives(cell, from >= FIRST_REMOTE_THREAD)
  }

  /** Handles the loss of a source thread. Committed moves complete, and the other copies are dropped. */
  lost(thread: number): void {
    for (const [route, arrival] of [...this.#arrivals]) {
      if (arrival.from !== thread) continue
      if (arrival.subscribers === undefined) this.#drop(route)
      else this.#activate(route, arrival)
    }
  }
  #drop(route: LiveRoute): void {
    this.#arrivals.delete(route)
    route.cancelled()
    if (route.cell !== undefined) this.#core.checkpoints.gone(route.cell)
    route.cell = undefined
    this.#core.takeover.check(route) // the actor's last known thread may have been lost meanwhile
    this.#core.checkClosed()
  }
}

/**
 * Returns the threads that need the actor's location to notice the loss of its thread: those of its parent, children
 * and watchers, and of the name registry.
 */
export function threadsInterestedIn(cell: Cell): Set<number> {
  const core = threadOf(cell)
  const { parent, extra } = cell
  const threads = new Set<number>()
  if (extra?.name !== undefined) threads.add(core.names.registryThread)
  if (parent !== undefined) threads.add(core.routes.threadIdOf(parent))
  for (const watcher of extra?.watchers?.values() ?? []) threads.add(core.routes.threadIdOf(watcher))
  for (const child of extra?.remoteChildren?.values() ?? []) threads.add(core.routes.threadIdOf(child))
  threads.delete(core.platform.thread)
  return threads
}
