// Of actors that have moved: the one address that counts on this thread.
//
// Invariant: an address is here while the actor lives here though it was spawned elsewhere, or has a route here.
import type { Address } from './address.ts'
import { Serials } from './serials.ts'
import type { ActorThread } from './thread.ts'

const PLACES = 65_536

export class MovedAddresses {
  protected readonly core: ActorThread
  /** By home and birth, then serial. */
  readonly #table = new Map<number, Serials<Address>>()
  /** Addresses in the table. */
  size = 0
  #asked: Address | undefined = undefined
  #found: Address | undefined = undefined

  constructor(core: ActorThread) {
    this.core = core
  }

  find(home: number, birth: number, serial: number): Address | undefined {
    return this.#table.get(home * PLACES + birth)?.get(serial)
  }
  /** The address that counts, for any address of an actor. */
  of(address: Address): Address {
    if (this.size === 0 || address.route !== undefined) return address
    if (this.#asked === address) return this.#found!
    const found = this.find(address.home, address.birth, address.serial) ?? address
    this.#asked = address
    return (this.#found = found)
  }
  /** From here on this is the one that counts. */
  keep(address: Address): void {
    const { home, birth, serial } = address
    const key = home * PLACES + birth
    let serials = this.#table.get(key)
    if (serials === undefined) this.#table.set(key, (serials = new Serials()))
    if (serials.get(serial) !== undefined) return
    serials.add(serial, address)
    this.size++
    this.#asked = undefined
  }
  /** Neither lives here nor has a route. */
  protected letGo({ home, birth, serial }: Address): void {
    if (this.size === 0) return
    if (this.#table.get(home * PLACES + birth)?.delete(serial) !== true) return
    this.size--
    this.#asked = undefined
  }
  /** Those that live here, and were spawned elsewhere. */
  *residents(): Iterable<Address> {
    for (const serials of this.#table.values()) {
      for (const address of serials.values()) {
        if (address.home !== this.core.platform.thread && address.present !== undefined) yield address
      }
    }
  }

  /** Whether it has ended, as this thread would know. */
  isGone(any: Address): boolean {
    const { route, cell, local } = this.of(any)
    return route === undefined && cell === undefined && local && !this.core.takeover.isReviving
  }
  /**
   * Whether nobody can be asked who always knows where it is: the thread that it was spawned on is lost, and has no
   * heir, or none yet.
   */
  isOrphan({ home }: Address): boolean {
    const { peers } = this.core
    return peers.someLost && (peers.isOpen(peers.standIn(home)) || peers.isForsaken(home))
  }
  /** Where the actor is, as far as this thread knows. */
  placeOf(any: Address): number {
    const { route, cell, home } = this.of(any)
    if (cell !== undefined) return this.core.platform.thread
    if (route === undefined) return this.core.peers.standIn(home)
    return route.resident ? route.self : this.core.peers.standIn(route.place)
  }
  /** The thread that an actor was lost with: not the one that stands in for that now. */
  lostWith(any: Address): number {
    const { route, home } = this.of(any)
    const place = this.placeOf(any)
    return [place, route?.place ?? home, home].find(thread => this.core.peers.hasLost(thread)) ?? place
  }
}
