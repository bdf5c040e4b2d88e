// The canonical Address object, on this thread, of each actor that has moved.
//
// Invariant: the table holds an address while its actor has a route here, or runs here but was spawned elsewhere.
import type { ActorId } from '../errors.ts'
import type { Address } from './address.ts'
import { Serials } from './serials.ts'
import type { ActorThread } from './thread.ts'

const MAX_THREAD_IDS = 65_536
/** An older loss is forgotten, and its actor is then reported as stopped. */
const MAX_LOSSES = 10_000

/** Where a moved actor was when it was lost. */
interface Loss {
  readonly threadId: number
  readonly epoch: number
}

export class MovedAddresses {
  protected readonly core: ActorThread
  /**
   * The one shared Address object of each moved actor, by the thread it was spawned on and the thread that spawned it,
   * then by serial number.
   */
  readonly #table = new Map<number, Serials<Address>>()
  /** The number of addresses in the table. */
  size = 0
  /** The actors that this thread was the origin of, and that were lost with another thread. The oldest comes first. */
  readonly #losses = new Map<ActorId, Loss>()
  #lastQueried: Address | undefined = undefined
  #lastResult: Address | undefined = undefined

  constructor(core: ActorThread) {
    this.core = core
  }

  find(home: number, birth: number, serial: number): Address | undefined {
    return this.#table.get(home * MAX_THREAD_IDS + birth)?.get(serial)
  }
  /** Returns the shared Address object that tracks a moved actor's location, or `address` itself if there is none. */
  of(address: Address): Address {
    if (this.size === 0 || address.route !== undefined) return address
    if (this.#lastQueried === address) return this.#lastResult!
    const found = this.find(address.home, address.birth, address.serial) ?? address
    this.#lastQueried = address
    return (this.#lastResult = found)
  }
  /** Makes `address` this thread's one shared Address object for a moved actor, unless the actor has one already. */
  addCanonical(address: Address): void {
    const { home, birth, serial } = address
    const key = home * MAX_THREAD_IDS + birth
    let serials = this.#table.get(key)
    if (serials === undefined) this.#table.set(key, (serials = new Serials()))
    if (serials.get(serial) !== undefined) return
    serials.add(serial, address)
    this.size++
    this.#lastQueried = undefined
  }
  /** Forgets the shared Address object of a moved actor that this thread neither runs nor tracks any more. */
  protected removeCanonical({ home, birth, serial }: Address): void {
    if (this.size === 0) return
    if (this.#table.get(home * MAX_THREAD_IDS + birth)?.delete(serial) !== true) return
    this.size--
    this.#lastQueried = undefined
  }
  /** Yields the addresses of the actors that run on this thread but were spawned on another. */
  *residents(): Iterable<Address> {
    for (const serials of this.#table.values()) {
      for (const address of serials.values()) {
        if (address.home !== this.core.platform.thread && address.present !== undefined) yield address
      }
    }
  }

  /**
   * True if the actor has certainly stopped: this is its original thread, which always knows where it is, and the actor
   * neither runs here nor has moved away.
   */
  isGone(address: Address): boolean {
    const { route, cell, local } = this.of(address)
    return route === undefined && cell === undefined && local && !this.core.takeover.isReviving
  }
  /** True if the actor's original thread, which always knows where it has moved, is dead and has no replacement yet. */
  isOrphan({ home }: Address): boolean {
    const { peers } = this.core
    return peers.someLost && (peers.awaitsReplacement(peers.lastReplacement(home)) || peers.hasNoReplacement(home))
  }
  /** Returns the id of the thread that hosts the actor, as far as this thread knows. */
  threadIdOf(address: Address): number {
    const { route, cell, home } = this.of(address)
    if (cell !== undefined) return this.core.platform.thread
    if (route === undefined) return this.core.peers.lastReplacement(home)
    return route.resident ? route.self : this.core.peers.lastReplacement(route.threadId)
  }
  protected recordLoss({ id }: Address, { threadId, epoch }: Loss): void {
    this.#losses.set(id, { threadId, epoch })
    if (this.#losses.size > MAX_LOSSES) this.#losses.delete(this.#losses.keys().next().value!)
  }
  lossOf(address: Address): Loss | undefined {
    return this.#losses.size === 0 ? undefined : this.#losses.get(address.id)
  }
  /** Returns why an actor has ended, on the thread that is its origin. */
  endOf(address: Address): 'lost' | 'stopped' {
    return this.core.peers.answersForLost(address.home) || this.lossOf(address) !== undefined ? 'lost' : 'stopped'
  }
  /** Returns the id of the lost thread that hosted the actor, rather than the id of its replacement. */
  lostThreadOf(address: Address): number {
    const { route, home } = this.of(address)
    const place = this.lossOf(address)?.threadId ?? this.threadIdOf(address)
    return [place, route?.threadId ?? home, home].find(thread => this.core.peers.hasLost(thread)) ?? place
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const key of this.#table.keys())
      if (threads.has(Math.floor(key / MAX_THREAD_IDS)) || threads.has(key % MAX_THREAD_IDS)) this.#table.delete(key)
    for (const [id, { threadId }] of this.#losses) if (threads.has(threadId)) this.#losses.delete(id)
  }
}
