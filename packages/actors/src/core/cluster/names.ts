// Actors by name. One thread keeps the table: thread 0 of the process, or, in a cluster, that of the node that has been
// there longest, unless that computes; every other one asks it, by way of its own thread 0, which remembers what names
// its process has.
//
// Invariants: a name belongs to one actor at a time, from before its start until it has stopped; names of different
// behaviors do not meet, so what a lookup finds has the protocol that was asked for. When another node comes to keep
// the table, each thread 0 claims the names of its process there again, and says when it has: before all have, nobody
// is told that a name is free. Of two that have one name all the same, the later claim loses it, and is told.
import { nameKey } from '../behaviors/protocol.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { type BehaviorValue, notABehavior } from '../behaviors/definition.ts'
import { Expired, InvalidCall, isLoss, NameTaken, NodeRefused, SystemClosed } from '../errors.ts'
import { NamesAtHub } from './names-at-hub.ts'
import { nameOf } from '../peers/places.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import { FIRST_FAR } from '../platform.ts'
import type { AtKeeper, ClusterThread } from './thread.ts'

/** ms between two attempts while it is not settled who keeps the table. */
const AGAIN = 20
/** ms that the first thread has to say that the keeper has not answered in time. */
const SLACK = 500

/** To a release, or where a name was passed on: this node does not keep the table. An error would be a dead letter. */
const NOT_HERE = false

export class Names {
  readonly #core: ClusterThread
  readonly #table = new Map<string, Address>()
  /** Of those that another node has claimed, for its own: its thread 0. */
  readonly #claimers = new Map<string, number>()
  /** On thread 0: those of this process that another node keeps for it. */
  readonly #own = new Map<string, Address>()
  /** On thread 0: whose actors have left this process, as long as the keeper has yet to hear of it. */
  readonly #passing = new Map<string, unknown>()
  /** Whose actor may be gone: the heir that is to say. */
  readonly #doubtful = new Map<string, number>()
  #keeper = 0
  /** Whether this thread has been told who keeps the table. */
  #told = false
  /** Where the table is: first threads of other nodes that may have names which it does not hold yet. */
  readonly #silent = new Set<number>()
  readonly #hub: NamesAtHub
  /** How those hear of it that wait for whoever has kept the table. */
  readonly #waiting = new Set<() => void>()

  constructor(core: ClusterThread) {
    this.#core = core
    this.#hub = new NamesAtHub((operation, number, args) => {
      if (core.places.self !== '') core.calls.tellHub(operation, number, args)
    })
  }

  /** The thread that keeps the table, as far as is known here. */
  get keeper(): number {
    return this.#core.platform.thread === 0 ? this.#keeper : 0
  }

  async claim(name: string, address: Address): Promise<void> {
    if (this.#core.platform.thread !== 0) {
      const asked = this.#core.calls.ask(0, 'claim', [name, new ActorRef(address, undefined), true])
      await this.#fromFirst(asked, `the claim of '${name}'`, () => void this.release(name, address))
    } else await this.#claim(name, address)
  }
  async #claim(name: string, address: Address): Promise<void> {
    const key = nameKey(address.protocol.name, name)
    const own = this.#own.get(key)
    if (own !== undefined && !own.equals(address)) throw taken(name, own)
    await this.#atKeeper('claim', [name, new ActorRef(address, undefined), true], () => this.#claimNew(name, address))
    if (this.#keeper !== 0) this.#own.set(key, address)
    this.#hub.has(key, name, address)
  }
  /** In a cluster it takes a while until others find it free: resolves then. */
  release(name: string, address: Address): Promise<void> | undefined {
    const { platform, calls, places } = this.#core
    const key = nameKey(address.protocol.name, name)
    if (this.#own.get(key)?.equals(address)) this.#forget(key)
    const { keeper } = this
    if (keeper === platform.thread) {
      this.releaseHere(name, address)
      return undefined
    }
    const args = [name, new ActorRef(address, undefined)]
    if (places.self === '') {
      calls.send(keeper, 'release', args)
      return undefined
    }
    if (platform.thread !== 0) return calls.ask(keeper, 'release', args).then(ignore, ignore)
    const isWanted = (): boolean => this.#own.get(key)?.equals(address) !== true
    return this.#atKeeper('release', args, () => this.releaseHere(name, address), isWanted).then(ignore, ignore)
  }
  async find(behavior: BehaviorValue, name: string): Promise<Address | undefined> {
    if (typeof behavior?.name !== 'string') throw new InvalidCall(notABehavior('lookup', behavior))
    return this.findFor(nameKey(behavior.name, name))
  }
  async findFor(key: string): Promise<Address | undefined> {
    const { platform, calls, places, over } = this.#core
    // a process by itself knows that nobody has a name any more
    if (over && places.self !== '') throw new SystemClosed('lookup: the system is closed')
    // a name of this process is its own, also while whoever keeps the table cannot be reached
    const own = this.#own.get(key)
    if (own !== undefined) return own
    const found =
      platform.thread === 0
        ? await this.#atKeeper('find', [key], () => refTo(this.#findSurely(key)))
        : await this.#fromFirst(calls.ask(0, 'find', [key]), 'lookup')
    return (found as ActorRef | undefined)?.address
  }
  /**
   * Asks whoever keeps the table, which may change meanwhile: as long as an ask may take, or as that is wanted. What a
   * node has said that keeps it no more counts for nothing.
   */
  async #atKeeper(
    operation: AtKeeper,
    args: unknown[],
    here: () => unknown,
    isWanted?: () => boolean,
  ): Promise<unknown> {
    const { platform, limits } = this.#core
    const until = isWanted === undefined ? platform.now() + limits.askDeadline : Infinity
    while (isWanted?.() !== false) {
      const keeper = this.#keeper
      try {
        const value = keeper === 0 ? here() : await this.#asked(keeper, operation, args, until)
        if (keeper === this.#keeper && value !== NOT_HERE) return value
        if (value === NOT_HERE) await this.#core.sleep(AGAIN)
      } catch (error) {
        if (!(isLoss(error) || error instanceof NodeRefused) || platform.now() > until) throw error
        await this.#core.sleep(AGAIN)
      }
    }
    return undefined
  }

  /** Gives nothing of use once another node keeps the table. `until`: when whoever wants it has to hear something. */
  async #asked(keeper: number, operation: AtKeeper, args: unknown[], until: number): Promise<unknown> {
    const asked = this.#core.calls.ask(keeper, operation, args)
    const { promise: over, resolve } = Promise.withResolvers<void>()
    this.#waiting.add(resolve)
    try {
      const first = Promise.race([asked, over])
      if (until === Infinity) return await first
      const undo = (): void => {
        if (operation === 'claim') this.#core.calls.send(keeper, 'release', args.slice(0, 2))
      }
      const what = operation === 'claim' ? `the claim of '${String(args[0])}'` : 'lookup'
      return await this.#within(first, what, until - this.#core.platform.now(), keeper, undo)
    } finally {
      this.#waiting.delete(resolve)
    }
  }
  /** What the first thread says to another one. In a process by itself it is waited for, however long it computes. */
  #fromFirst<T>(asked: Promise<T>, what: string, undo?: () => void): Promise<T> {
    const { places, limits } = this.#core
    return places.self === '' ? asked : this.#within(asked, what, limits.askDeadline + SLACK, 0, undo)
  }
  /** Rejects with Expired after `ms`, as who keeps the names may compute; what is done later than that is undone. */
  async #within<T>(asked: Promise<T>, what: string, ms: number, by: number, undo: () => void = ignore): Promise<T> {
    const { promise: late, reject } = Promise.withResolvers<never>()
    const prevent = this.#core.later(ms, () => {
      asked.then(undo, ignore)
      const keeper = `${this.#core.places.words(by)} keeps the names of the cluster`
      reject(
        new Expired(
          `${what}: ${keeper}, and has not answered within ${Math.round(ms)} ms; a handler may be blocking that thread`,
        ),
      )
    })
    try {
      return await Promise.race([asked, late])
    } finally {
      prevent()
    }
  }

  /** An actor has come from another node, or has gone to one: whose process is to claim its name again, if need be. */
  moved(name: string, address: Address, to: number): void {
    const { platform, calls, places } = this.#core
    if (platform.thread !== 0) return calls.send(0, 'nameMoved', [name, new ActorRef(address, undefined), to])
    const key = nameKey(address.protocol.name, name)
    if (to >= FIRST_FAR) {
      this.#forget(key)
      const claimer = places.number(`${places.node(to)}/0`)
      // it may be lost before it has claimed the name
      const args = [name, new ActorRef(address, undefined), new ThreadNumber(claimer)]
      // the actor may be back, and have left again, before a keeper has answered
      this.#passing.set(key, args)
      const isWanted = (): boolean => this.#passing.get(key) === args
      void this.#atKeeper('namePassed', args, () => this.passed(name, address, 0, claimer), isWanted)
        .catch(ignore)
        .then(() => isWanted() && this.#passing.delete(key))
      return
    }
    this.#passing.delete(key)
    this.#own.set(key, address)
    this.#hub.has(key, name, address)
    // who keeps the table may have changed while neither process had the actor
    void this.#claimAgain(key, address)
  }

  // ── where the table is ────────────────────────────────────────────────────────────────────────────────────────

  /** By another thread: for its actor, or in the name of its process. `isNew`: it has not had the name before. */
  claimBy(name: string, address: Address, isNew: boolean, from: number): void | Promise<void> {
    if (from < FIRST_FAR) return this.#claim(name, address)
    this.#checkKeeper()
    if (isNew) this.#claimNew(name, address)
    else this.claimHere(name, address)
    this.#claimers.set(nameKey(address.protocol.name, name), from)
  }
  /** A process has claimed all names that it had. */
  claimedBy(from: number): void {
    this.#checkKeeper()
    this.#silent.delete(from)
  }
  releaseBy(name: string, address: Address, from: number): Promise<void> | false | undefined {
    if (from < FIRST_FAR) return this.release(name, address)
    this.releaseHere(name, address)
    return this.#isKeeper ? undefined : NOT_HERE
  }
  /** By a process: see `passed`. */
  passedBy(name: string, address: Address, from: number, to: number): false | undefined {
    this.passed(name, address, from, to)
    return this.#isKeeper ? undefined : NOT_HERE
  }
  /** A process has given the actor of a name to another one, which is to claim it. */
  passed(name: string, address: Address, from: number, to: number): void {
    const key = nameKey(address.protocol.name, name)
    const claimer = this.#claimers.get(key) ?? 0
    if (claimer !== from || !this.#table.get(key)?.equals(address)) return // claimed since
    if (this.#core.peers.hasLost(to)) this.#free(key)
    else if (to !== 0) this.#claimers.set(key, to)
    else this.#claimers.delete(key)
  }
  findBy(key: string, from: number): Promise<Address | undefined> {
    if (from >= FIRST_FAR) this.#checkKeeper()
    // whoever asks would take SystemClosed for the end of its own system
    if (from >= FIRST_FAR && this.#core.over)
      throw new NodeRefused('the node that has kept the names of the cluster is closed; try again')
    return this.findFor(key)
  }
  get #isKeeper(): boolean {
    return this.#keeper === 0 && this.#told && this.#core.platform.isReplaced?.() !== true
  }
  #checkKeeper(): void {
    if (this.#keeper !== 0 || this.#core.platform.isReplaced?.() === true)
      throw new NodeRefused('another node has taken over the names of the cluster; try again')
    if (this.#core.places.self !== '' && !this.#told)
      throw new NodeRefused('it is not known yet which node keeps the names of the cluster; try again')
  }
  /** Throws NodeRefused while a name that is not in the table may belong to somebody. */
  #checkAll(): void {
    this.#checkKeeper()
    const [silent] = this.#silent
    const { places } = this.#core
    if (silent === undefined) return
    throw new NodeRefused(
      `node ${nameOf(places.node(silent))} has not reported the names of its actors yet, so the name may be taken; try again`,
    )
  }
  #claimNew(name: string, address: Address): void {
    if (this.#told) this.#checkKeeper()
    const key = nameKey(address.protocol.name, name)
    const holder = this.#table.get(key)
    if (holder === undefined) this.#checkAll()
    else if (!holder.equals(address)) this.#checkAlive(key, holder)
    this.claimHere(name, address)
  }
  /**
   * Throws NodeRefused where the node of a name's actor is down: whether it ended there, or had gone elsewhere, is
   * known as soon as all have heard of that.
   */
  #checkAlive(key: string, holder: Address): void {
    const { nodes, routes } = this.#core
    if (nodes.isDown(this.#claimers.get(key) ?? routes.placeOf(holder)))
      throw new NodeRefused(`the node of ${holder.id} is down, and not all other nodes know that yet; try again`)
  }
  #findSurely(key: string): Address | undefined {
    if (this.#told) this.#checkKeeper()
    if (!this.#table.has(key)) this.#checkAll()
    return this.findHere(key)
  }

  claimHere(name: string, address: Address): void {
    const key = nameKey(address.protocol.name, name)
    const holder = this.#table.get(key)
    if (holder !== undefined && !holder.equals(address)) throw taken(name, holder)
    this.#table.set(key, address)
    this.#claimers.delete(key)
  }
  releaseHere(name: string, address: Address): void {
    const key = nameKey(address.protocol.name, name)
    if (this.#table.get(key)?.equals(address)) this.#free(key)
  }
  #free(key: string): void {
    this.#hub.hasNoMore(key)
    this.#table.delete(key)
    this.#claimers.delete(key)
    this.#doubtful.delete(key)
  }

  /** This process has it no more. */
  #forget(key: string): void {
    this.#own.delete(key)
    this.#hub.hasNoMore(key)
  }

  findHere(key: string): Address | undefined {
    return this.#table.get(key)
  }

  /** On thread 0: another node, or this one again, keeps the table from now on. */
  keptBy(thread: number): void {
    const { routes, platform } = this.#core
    if (platform.thread !== 0 || (this.#told && thread === this.#keeper)) return
    this.#told = true
    for (const [key, address] of this.#table) if (routes.placeOf(address) < FIRST_FAR) this.#own.set(key, address)
    this.#table.clear()
    this.#claimers.clear()
    this.#keeper = thread
    for (const hear of this.#waiting) hear()
    this.#silent.clear()
    if (thread === 0) for (const one of this.#others()) this.#silent.add(one)
    void this.#claimAll(thread)
  }
  /**
   * The first threads of nodes that may have names; of those that are gone as long as others may have actors from
   * there.
   */
  *#others(): Iterable<number> {
    const { nodes, places, peers } = this.#core
    for (const { id, state } of nodes.all) {
      const thread = places.number(`${id}/0`)
      if (peers.isOpen(thread) || (state !== 'joining' && !this.#core.peers.hasLost(thread))) yield thread
    }
  }
  async #claimAll(keeper: number): Promise<void> {
    await Promise.all([...this.#own].map(([key, address]) => this.#claimAgain(key, address)))
    const isWanted = (): boolean => this.#keeper === keeper
    if (keeper !== 0) await this.#atKeeper('claimed', [], ignore, isWanted).catch(ignore)
  }
  async #claimAgain(key: string, address: Address): Promise<void> {
    const name = nameIn(key, address)
    try {
      const here = (): void => this.claimHere(name, address)
      // it may end, or leave for another node, meanwhile
      const isWanted = (): boolean => this.#own.get(key)?.equals(address) === true
      await this.#atKeeper('claim', [name, new ActorRef(address, undefined), false], here, isWanted)
      if (this.#keeper === 0) this.#own.delete(key)
    } catch (error) {
      if (!(error instanceof NameTaken)) return // claimed again once another node keeps the table
      this.#forget(key)
      this.#core.emit('nameLost', { actor: address.id, name, error: this.#core.failures.portable(error) })
    }
  }

  // ── threads that are lost ─────────────────────────────────────────────────────────────────────────────────────

  /** A lost thread has an heir, which may revive those that had a name there: until it has said so, they keep it. */
  inherited(thread: number, heir: number): void {
    const { routes } = this.#core
    this.#silent.delete(thread)
    for (const [key, address] of this.#table) {
      if ((this.#claimers.get(key) ?? routes.placeOf(address)) === thread) this.#doubtful.set(key, heir)
    }
    for (const [key, of] of this.#doubtful) if (of === thread) this.#doubtful.set(key, heir)
  }
  /** An heir has revived what it can: of all others that have ended the names are free. */
  revived(heir: number, keys: readonly string[]): void {
    const kept = new Set(keys)
    for (const [key, of] of this.#doubtful) {
      if (of !== heir) continue
      this.#doubtful.delete(key)
      if (kept.has(key)) continue
      // it has ended, or has gone elsewhere and this thread has not heard of it
      const address = this.#table.get(key)
      if (address !== undefined) this.#core.calls.named(address, nameIn(key, address))
    }
  }
  /** Frees the names of a thread that was lost. */
  lostThread(thread: number): void {
    const { routes } = this.#core
    this.#silent.delete(thread)
    for (const [key, address] of this.#table) {
      const of = this.#claimers.get(key) ?? this.#doubtful.get(key)
      if (of === thread || (routes.placeOf(address) === thread && !this.#claimers.has(key))) this.#free(key)
    }
    for (const [key, address] of this.#own) {
      if (routes.placeOf(address) === thread) void this.release(nameIn(key, address), address)
    }
  }
}

const ignore = (): void => {}

function taken(name: string, { id }: Address): NameTaken {
  return new NameTaken(`the name '${name}' belongs to ${id}; look that actor up, or choose another name`, { actor: id })
}

function nameIn(key: string, { protocol }: Address): string {
  return key.slice(nameKey(protocol.name, '').length)
}
function refTo(address: Address | undefined): ActorRef | undefined {
  return address && new ActorRef(address, undefined)
}
