// The world of a simulated log: one time for all, a network, and hosts with a disk and a clock each, all chances from
// one seed. A host does what docs/cluster/paxos.md asks of one: effects in order, nothing behind a `persist` before the sync,
// one sync for all that has gathered.
import {
  type Ballot,
  emptyStore,
  type LogMessage,
  Replica,
  type ReplicaEffect,
  type ReplicaEvent,
  type ReplicaOptions,
  type Stored,
  stored,
} from '@troupe/paxos'
import { compareBallots } from '../../src/ballot.ts'
import { Agenda } from './agenda.ts'
import { type Command, KeyValues } from './key-values.ts'
import { type Delivered, type Medium, PlainMedium, StoreMedium } from './media.ts'
import { Random } from '../fixtures/random.ts'

export type Effect = ReplicaEffect<Command, unknown>
export type Event = ReplicaEvent<Command>
type Options = Omit<ReplicaOptions<Command, unknown>, 'member' | 'machine' | 'stored'>
type Message = LogMessage<Command>

/** Rules broken on purpose, each of which has to be found out. */
export interface Broken {
  /** What is behind a `persist` leaves at once. */
  readonly lazyDisk?: boolean
  readonly forgetsPromises?: boolean
  /** How many accept, instead of a majority. */
  readonly accept?: number
  /** Retries come in a new session. */
  readonly newSessions?: boolean
  /** A command that comes too early is sent again under the number that would be next. */
  readonly ownOrder?: boolean
  /** Snapshots are installed without the sessions. */
  readonly noSessions?: boolean
  readonly staleReads?: boolean
  /** What a disk has lost is taken for what there never was. */
  readonly ignoresDamage?: boolean
  /** Who has lost its disk comes back under its old name. */
  readonly oldName?: boolean
  /** A disk that was restored is taken for one that has everything. */
  readonly trustsCopies?: boolean
}

export class Violation extends Error {}

/** A message to nobody, which leaves once all is on disk that a host had lost. */
const HEALED = ''

export class Host {
  readonly name: string
  readonly #world: World
  readonly medium: Medium
  machine = new KeyValues()
  replica: Replica<Command, unknown> | undefined = undefined
  /** The disk as it will be once all is synced. */
  image: Stored<Command> = emptyStore
  #life = 0
  #offset: number
  #rate: number
  pausedUntil = 0
  #checked = 0
  /** Its disk has lost something that is not there again. */
  isDamaged = false
  #isHealing = false
  isGone = false

  constructor(name: string, world: World, medium: Medium, rate: number) {
    this.name = name
    this.#world = world
    this.medium = medium
    this.#offset = 1_000_000 + world.random.below(100_000)
    this.#rate = rate
  }
  get now(): number {
    return this.#offset + this.#world.agenda.now * this.#rate
  }
  /** From now on its clock runs so fast. */
  drift(rate: number): void {
    this.#offset += this.#world.agenda.now * (this.#rate - rate)
    this.#rate = rate
  }
  jump(ms: number): void {
    this.#offset += ms
  }

  start(): void {
    const life = ++this.#life
    this.medium.open(
      {
        deliver: effect => life === this.#life && this.#do(effect),
        failed: () => {
          if (life !== this.#life) return
          this.crash()
          this.#world.failed(this)
        },
      },
      there => {
        if (life !== this.#life) return
        if (there === undefined) this.#world.lost(this)
        else this.#begin(there)
      },
    )
  }
  #begin(there: Stored<Command>): void {
    const { agenda, options, random, told } = this.#world
    if (there.isCopy !== true && compareBallots(there.promised, told.get(this.name)) < 0)
      throw new Violation(
        `${this.name} has said ${JSON.stringify(told.get(this.name))}, and comes back with ${JSON.stringify(there.promised)}`,
      )
    const life = this.#life
    this.machine = new KeyValues()
    this.image = there
    this.isDamaged = there.damage !== undefined || there.isCopy === true
    this.#isHealing = false
    if (this.isDamaged) this.#world.damages++
    this.#checked = there.decided
    this.replica = new Replica({ ...options, member: this.name, machine: this.machine, stored: there }, this.now)
    const beat = (): void => {
      if (life !== this.#life) return
      this.step({ on: 'tick' })
      agenda.after(10, beat)
    }
    agenda.after(random.below(10), beat)
  }
  crash(): void {
    this.medium.crash()
    this.#life++
    this.replica = undefined
    this.#world.gone(this.name)
  }
  /** Parts of its disk cannot be read when it comes back. */
  damage(): void {
    this.isDamaged = true
    this.medium.damage()
  }
  /** It comes back with what its disk had some time ago. */
  restore(): void {
    this.isDamaged = true
    this.medium.restore()
    // what becomes of that is to show it, and not that it is so
    if (this.#world.broken.trustsCopies === true) this.#world.told.delete(this.name)
  }
  step(event: Event): void {
    const { agenda } = this.#world
    if (this.replica === undefined) return
    if (agenda.now < this.pausedUntil) {
      const life = this.#life
      agenda.after(this.pausedUntil - agenda.now, () => life === this.#life && this.step(event))
      return
    }
    const effects = this.replica.step(event, this.now)
    for (const effect of effects) {
      if (effect.do === 'persist' || effect.do === 'snapshot') this.image = stored(this.image, effect)
      if (effect.do === 'snapshot') this.#world.sameSnapshot(effect.snapshot)
      if (effect.do === 'members') this.#world.epoch = Math.max(this.#world.epoch, effect.members.epoch)
    }
    this.#check()
    this.medium.perform(effects)
    const { replica } = this as Host // its disk may have ended it meanwhile
    if (!this.isDamaged || replica?.status.isWhole !== true || this.#isHealing) return
    this.#isHealing = true
    this.medium.perform([{ do: 'send', to: HEALED, message: { kind: 'fetch', decided: 0 }, ahead: false }])
  }
  #do(effect: Delivered): void {
    if (effect.do === 'reply') return this.#world.replied(effect.id as number, effect.outcome)
    if (effect.do !== 'send') return
    const { to, message } = effect
    if (to === HEALED) {
      this.isDamaged = false
      return
    }
    const { told } = this.#world
    // What it promises itself binds it only once it leads with that, and then it has others accept something.
    const isBinding = message.kind === 'promise' || message.kind === 'accepted' || message.kind === 'accept'
    if (isBinding && to !== this.name && compareBallots(message.ballot, told.get(this.name)) > 0)
      told.set(this.name, message.ballot)
    if (message.kind === 'promise' && to !== this.name) this.#world.promised(this, to)
    this.#world.send(this.name, to, message)
  }
  /** One value a slot, whoever says that it is decided; and votes without a gap. */
  #check(): void {
    const { decided, first, last } = this.replica!.status
    const { image } = this
    if (
      image.votes.includes(undefined as never) ||
      image.first !== first ||
      image.first + image.votes.length - 1 !== last
    )
      throw new Violation(`${this.name}: what is stored is not the log`)
    for (let slot = Math.max(this.#checked + 1, image.first); slot <= decided; slot++)
      this.#world.sameEntry(this.name, slot, image.votes[slot - image.first]!.value)
    this.#checked = decided
  }
}

export interface WorldOptions {
  readonly seed: number
  readonly founders: readonly string[]
  readonly options: Partial<Options>
  readonly broken: Broken
  /** By how much clocks are too fast or too slow at most. */
  readonly drift: number
  /** Hosts have the real store, on simulated disks. */
  readonly hasStore?: boolean
}

export class World {
  readonly random: Random
  readonly agenda = new Agenda()
  readonly hosts = new Map<string, Host>()
  readonly options: Options
  readonly broken: Broken
  readonly founders: readonly string[]
  readonly #drift: number
  readonly #hasStore: boolean
  /** Pairs that do not hear each other. */
  readonly cut = new Set<string>()
  isFaulty = true
  /** ms by which each message takes longer. */
  slowness = 0
  replied: (id: number, outcome: Extract<Effect, { do: 'reply' }>['outcome']) => void = () => {}
  /** The latest ballot of which a replica has told anybody, whatever became of its disk. */
  readonly told = new Map<string, Ballot>()
  promised: (host: Host, to: string) => void = () => {}
  /** A host's disk is full, or has failed; or it does not know what it has promised. */
  failed: (host: Host) => void = () => {}
  lost: (host: Host) => void = () => {}
  damages = 0
  /** The latest epoch that any replica has entered, even if it has crashed since. */
  epoch = 0
  readonly #chosen: string[] = []
  readonly #snapshots = new Map<number, string>()

  constructor({ seed, founders, options, broken, drift, hasStore = false }: WorldOptions) {
    this.#hasStore = hasStore
    this.random = new Random(seed)
    this.founders = founders
    this.broken = broken
    this.#drift = drift
    this.options = {
      founders,
      electionTimeout: 100,
      compactAfter: 12,
      retain: 4,
      batch: 8,
      window: 32,
      contacts: [...founders],
      ...options,
    }
    for (const name of founders) this.add(name)
  }
  add(name: string): Host {
    const { broken, founders } = this
    let disk: Stored<Command> = emptyStore
    if (broken.accept !== undefined) {
      const quorums = { members: [...founders], prepare: Math.floor(founders.length / 2) + 1, accept: broken.accept }
      disk = {
        ...emptyStore,
        snapshot: {
          slot: 0,
          time: 0,
          members: { epoch: 0, quorums },
          sessions: [],
          state: { values: {}, applied: [] },
        },
      }
    }
    const rate = 1 + (this.random.unit() * 2 - 1) * this.#drift
    const { random } = this
    const later = (run: () => void): void => this.agenda.after(1 + random.below(random.chance(0.1) ? 40 : 6), run)
    const medium = this.#hasStore ? new StoreMedium(name, random, later) : new PlainMedium(disk, random, broken, later)
    const host = new Host(name, this, medium, rate)
    this.hosts.set(name, host)
    host.start()
    return host
  }
  get chosen(): number {
    return this.#chosen.length
  }
  isCut(a: string, b: string): boolean {
    return this.cut.has(a < b ? `${a} ${b}` : `${b} ${a}`)
  }
  cutOff(a: string, b: string): void {
    this.cut.add(a < b ? `${a} ${b}` : `${b} ${a}`)
  }
  send(from: string, to: string, message: Message): void {
    const { random, isFaulty } = this
    const host = this.hosts.get(to)
    if (host === undefined) return
    if (from === to) return this.agenda.after(0, () => host.step({ on: 'message', from, message }))
    if (isFaulty && random.chance(0.04)) return
    for (let copies = isFaulty && random.chance(0.03) ? 2 : 1; copies > 0; copies--) {
      const delay = this.slowness + 1 + random.below(isFaulty && random.chance(0.05) ? 150 : 8)
      this.agenda.after(delay, () => {
        if (this.isCut(from, to)) return
        if (message.kind === 'install' && this.broken.noSessions === true)
          host.step({ on: 'message', from, message: { ...message, snapshot: { ...message.snapshot, sessions: [] } } })
        else host.step({ on: 'message', from, message })
      })
    }
  }
  /** Some of the others hear that this one has ended, soon or late, and also if it has begun again by then. */
  gone(member: string): void {
    for (const host of this.hosts.values())
      if (host.name !== member && this.random.chance(0.5))
        this.agenda.after(this.random.below(200), () => host.step({ on: 'gone', member }))
  }
  sameEntry(by: string, slot: number, entry: unknown): void {
    const text = JSON.stringify(entry)
    const known = (this.#chosen[slot] ??= text)
    if (known !== text) throw new Violation(`slot ${slot} is ${known}, and ${text} to ${by}`)
  }
  sameSnapshot(snapshot: { readonly slot: number }): void {
    const text = JSON.stringify(snapshot)
    const known = this.#snapshots.get(snapshot.slot) ?? text
    this.#snapshots.set(snapshot.slot, text)
    if (known !== text) throw new Violation(`after slot ${snapshot.slot} one has ${known}, another one ${text}`)
  }
}
