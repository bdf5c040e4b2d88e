// What a simulated host has its disk from: one that is only what `stored` makes of its records, on which rules can be
// broken, or the real store on a simulated disk, which can be full, fail, and lose bytes anywhere.
import { type ReplicaDisk, salvaged, type Stored, stored, type StoreEffect } from '@troupe/paxos'
import { Store } from '../../src/disk/store.ts'
import { SimDisk } from './disk.ts'
import type { Random } from '../fixtures/random.ts'
import type { Command } from './key-values.ts'
import type { Broken, Effect } from './world.ts'

type Send = Extract<Effect, { do: 'send' }>
export type Delivered = Exclude<Effect, StoreEffect<Command>>

/** One life of a host. */
export interface Life {
  deliver(effect: Delivered): void
  /** The disk cannot go on. */
  failed(): void
}
export interface Medium {
  /** Calls back with what is there; undefined: its promises are lost. If there is no room yet, it does not. */
  open(life: Life, begin: (there: Stored<Command> | undefined) => void): void
  perform(effects: readonly Effect[]): void
  crash(): void
  /** Some of it can be read no more when it is opened next. */
  damage(): void
  /** It has what it had some time ago when it is opened next. */
  restore(): void
  /** Makes trouble, or ends all that it has made. Whether it can. */
  trouble(): boolean
  repair(): void
}
/** Runs something after as long as a sync takes. */
type Later = (run: () => void) => void

export class PlainMedium implements Medium {
  readonly #random: Random
  readonly #broken: Broken
  readonly #later: Later
  #disk: Stored<Command>
  #queue: (StoreEffect<Command> | Send)[] = []
  #isSyncing = false
  #life: Life | undefined = undefined
  /** A backup. */
  #copy: Stored<Command>

  constructor(disk: Stored<Command>, random: Random, broken: Broken, later: Later) {
    this.#disk = disk
    this.#copy = disk
    this.#random = random
    this.#broken = broken
    this.#later = later
  }
  open(life: Life, begin: (there: Stored<Command>) => void): void {
    this.#life = life
    this.#queue = []
    this.#isSyncing = false
    begin(this.#disk)
  }
  perform(effects: readonly Effect[]): void {
    const { lazyDisk, forgetsPromises } = this.#broken
    for (const effect of effects) {
      if (effect.do === 'persist' && forgetsPromises === true) {
        const { promised: _, ...record } = effect.record
        this.#queue.push({ do: 'persist', record })
      } else if (effect.do === 'persist' || effect.do === 'snapshot') this.#queue.push(effect)
      else if (effect.do === 'send' && !effect.ahead && lazyDisk !== true && this.#queue.length > 0)
        this.#queue.push(effect)
      else this.#life?.deliver(effect)
    }
    if (this.#queue.length > 0 && !this.#isSyncing) this.#sync()
  }
  #sync(): void {
    this.#isSyncing = true
    const life = this.#life
    const { length } = this.#queue
    this.#later(() => {
      if (life !== this.#life) return
      this.#isSyncing = false
      for (const item of this.#queue.splice(0, length)) {
        if (item.do === 'send') life?.deliver(item)
        else this.#disk = stored(this.#disk, item)
      }
      if (this.#random.chance(0.02)) this.#copy = this.#disk
      if (this.#queue.length > 0) this.#sync()
    })
  }
  /** What was not synced may have got to the disk, up to anywhere. */
  crash(): void {
    const arrived = this.#random.below(this.#queue.length + 1)
    for (const item of this.#queue.slice(0, arrived)) if (item.do !== 'send') this.#disk = stored(this.#disk, item)
    this.#queue = []
    this.#life = undefined
  }
  /** Votes next to each other, and perhaps the snapshot. */
  damage(): void {
    const { votes, promised, snapshot } = this.#disk
    const random = this.#random
    const from = random.below(votes.length + 1)
    const to = from + 1 + random.below(random.chance(0.5) ? 2 : 20)
    const isLost = snapshot !== undefined && random.chance(0.3)
    const there = votes.map((vote, at) => (at >= from && at < to ? undefined : vote))
    const found = salvaged({ ...this.#disk, promised, snapshot: isLost ? undefined : snapshot, votes: there })
    const { damage: _, ...rest } = found
    this.#disk = this.#broken.ignoresDamage === true ? rest : found
  }
  restore(): void {
    this.#disk = this.#broken.trustsCopies === true ? this.#copy : { ...this.#copy, isCopy: true }
  }
  trouble(): boolean {
    return false
  }
  repair(): void {}
}

export class StoreMedium implements Medium {
  readonly #random: Random
  readonly #disk: SimDisk
  readonly #name: string
  #id: string | undefined = undefined
  #copy: ReturnType<SimDisk['copy']> | undefined = undefined
  /** The disk has something of the replica: whoever is not in a copy must not begin again under its name. */
  #isKnown = false
  #life: ReplicaDisk<Command, unknown> | undefined = undefined

  constructor(name: string, random: Random, later: Later) {
    this.#name = name
    this.#random = random
    this.#disk = new SimDisk(random, later)
  }
  #open(): Store {
    this.#disk.crash(false)
    return new Store(this.#disk, { segment: 8_000, reserve: 500 })
  }
  open(life: Life, begin: (there: Stored<Command> | undefined) => void): void {
    const store = this.#open()
    const host = { deliver: (effect: Delivered) => life.deliver(effect), failed: () => life.failed() }
    store.whenSynced(error => {
      if (error !== undefined) return life.failed()
      store.hasRoom(hasRoom => {
        if (!hasRoom) return life.failed()
        // a host has this in its name
        this.#id ??= store.id
        if (this.#id !== store.id) return begin(undefined)
        try {
          this.#life = store.live<Command, unknown>(this.#name, host)
        } catch {
          return begin(undefined)
        }
        this.#isKnown = store.replicas.includes(this.#name)
        begin(this.#life.stored)
      })
    })
  }
  perform(effects: readonly Effect[]): void {
    this.#life?.perform(effects)
  }
  crash(): void {
    this.#life = undefined
    if (this.#isKnown && (this.#copy === undefined || this.#random.chance(0.3))) this.#copy = this.#disk.copy()
    this.#disk.crash(this.#random.chance(0.7))
  }
  /** What was written last is known to be on disk first, as nobody could tell its damage from a torn end. */
  damage(): void {
    this.repair()
    this.#disk.atOnce(() => this.#open())
    this.#disk.damage(this.#random.chance(0.7) ? 1 + this.#random.below(20) : this.#random.below(600))
  }
  restore(): void {
    if (this.#copy !== undefined) this.#disk.restore(this.#copy)
  }
  trouble(): boolean {
    if (this.#random.chance(0.3)) this.#disk.isFailing = true
    else this.#disk.capacity = this.#disk.bytes + this.#random.below(1_000)
    return true
  }
  repair(): void {
    this.#disk.isFailing = false
    this.#disk.capacity = Infinity
  }
}
