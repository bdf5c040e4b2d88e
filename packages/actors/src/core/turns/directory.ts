// The table of the actors that this thread hosts.
//
// Invariants:
// - An actor is in the directory from its spawn, or its first message, until it has stopped.
// - Spawns from one thread onto another are numbered, and arrive in order. So no tombstones are needed: an unknown
//   actor has yet to arrive if its serial is above the highest one seen, and has ended otherwise.
import { Address } from '../actors/address.ts'
import { Cell } from './cell.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { Serials } from '../actors/serials.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { TurnThread } from './thread.ts'
import { InvalidCall } from '../errors.ts'

/** A frame has 40 bits for a serial. It cannot wrap, as a stale ref would reach a new actor. */
const SERIALS = 2 ** 40
/** The used share of the serials is reported after each so many spawns. */
const SERIALS_PER_REPORT = 2 ** 33

/** Tracks the actors that this thread and one other thread have spawned on each other. */
class SpawnRecord {
  /** The local actors that the other thread has spawned, by serial. */
  readonly here = new Serials<Address>()
  /** The highest serial of a spawn that has arrived from the other thread. */
  highest = 0
  /** The number of actors that this thread has spawned on the other thread. */
  spawned = 0
}

type Observer = (cell: Cell, isHere: boolean) => void

export class Directory {
  readonly #core: TurnThread
  /** The spawn records by thread id: an array for this node, and a map for the high ids of remote threads. */
  readonly #local: SpawnRecord[] = []
  readonly #remote = new Map<number, SpawnRecord>()
  #observers: Observer[] | undefined = undefined
  size = 0
  /** A shared counter for the watchdog: how many actors would lose their state if this thread were terminated. */
  readonly atRisk: Int32Array
  /** On the main thread: the greatest share of its serials that any thread has used. */
  serialsUsed = 0

  constructor(core: TurnThread) {
    this.#core = core
    this.atRisk = core.platform.unsavedActorCounter ?? new Int32Array(1)
    this.#of(core.platform.threads - 1)
  }

  #of(thread: number): SpawnRecord {
    const known = this.#known(thread)
    if (known !== undefined) return known
    if (thread < FIRST_REMOTE_THREAD) {
      // Replacement threads have higher ids, so the array grows.
      while (this.#local.length <= thread) this.#local.push(new SpawnRecord())
      return this.#local[thread]!
    }
    const record = new SpawnRecord()
    this.#remote.set(thread, record)
    return record
  }
  #known(thread: number): SpawnRecord | undefined {
    return thread < FIRST_REMOTE_THREAD ? this.#local[thread] : this.#remote.get(thread)
  }

  /** Allocates the address of the next actor that this thread spawns on thread `home`. */
  next(protocol: Protocol, home: number): Address {
    const serial = ++this.#of(home).spawned
    if (serial >= SERIALS_PER_REPORT && serial % SERIALS_PER_REPORT === 0) this.#checkSerial(home, serial)
    return new Address(protocol, home, this.#core.platform.thread, serial)
  }
  #checkSerial(home: number, serial: number): void {
    this.#core.reportSerials(serial / SERIALS)
    if (serial < SERIALS) return
    this.#of(home).spawned--
    throw new InvalidCall('spawn: this thread has used all its ids for actors; restart the process')
  }
  /** Leaves out serials for actors on `home`, so that a test can start near their end. */
  skipSerials(home: number, count: number): void {
    this.#of(home).spawned += count
  }
  /** Undoes `next` after a failed spawn, so that the target thread (`home`) never waits for that spawn number. */
  takeBack({ home }: Address): void {
    this.#of(home).spawned--
  }

  add(cell: Cell): void {
    const { address } = cell
    address.cell = cell
    const record = this.#of(address.birth)
    if (address.home === this.#core.platform.thread) record.here.add(address.serial, address)
    else this.#core.routes.addCanonical(address)
    this.size++
    this.#core.platform.hosts(1)
    if (this.#observers !== undefined) for (const observer of this.#observers) observer(cell, true)
  }

  remove(cell: Cell): void {
    const { address } = cell
    address.cell = undefined
    if (cell.wouldLoseStateIfThreadEnds) this.atRisk[0]!--
    cell.wouldLoseStateIfThreadEnds = false
    const spawnedHere = address.home === this.#core.platform.thread
    if (spawnedHere && !this.#of(address.birth).here.delete(address.serial)) return
    this.size--
    this.#core.platform.hosts(-1)
    if (this.#observers !== undefined) for (const observer of this.#observers) observer(cell, false)
  }

  /** Reports each actor that is added or removed. Returns a function that ends this. */
  observe(observer: Observer): () => void {
    ;(this.#observers ??= []).push(observer)
    return () => void this.#observers!.splice(this.#observers!.indexOf(observer), 1)
  }

  /**
   * Records that spawn number `serial` from thread `birth` has arrived. Spawns arrive in order, so an unknown actor
   * with a number up to this one has ended.
   */
  arrived(birth: number, serial: number): void {
    const record = this.#of(birth)
    if (serial > record.highest) record.highest = serial
  }

  /** Returns the cell of an actor that runs on this thread. Only the directory and moves attach cells to addresses. */
  at({ present }: Address): Cell | undefined {
    return present as Cell | undefined
  }

  find(birth: number, serial: number): Address | undefined {
    return this.#known(birth)?.here.get(serial)
  }

  /**
   * Finds the receiver of a message among the actors spawned on this thread. If its spawn is still in flight, creates a
   * cell that queues its messages. Returns undefined if the actor has ended.
   */
  reach(protocol: Protocol, birth: number, serial: number): Address | undefined {
    const found = this.find(birth, serial)
    if (found !== undefined || birth === this.#core.platform.thread || serial <= (this.#known(birth)?.highest ?? 0))
      return found
    if (this.#core.peers.hasLost(birth)) return undefined // The spawn was lost with its thread.
    if (birth >= FIRST_REMOTE_THREAD) this.#core.expectSpawnFrom(birth)
    const address = new Address(protocol, this.#core.platform.thread, birth, serial)
    this.add(new Cell(this.#core, address, 'expected', undefined, undefined))
    return address
  }

  *[Symbol.iterator](): Iterator<Cell> {
    for (const { here } of [...this.#local, ...this.#remote.values()]) {
      for (const address of here.values()) {
        const cell = this.at(address)
        if (cell !== undefined) yield cell
      }
    }
    for (const address of this.#core.routes.residents()) yield this.at(address)!
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) this.#remote.delete(thread)
    for (const { extra } of this) extra?.owedReplies?.forgetThreads(threads)
  }
}
