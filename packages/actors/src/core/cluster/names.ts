// Actors by name, as each thread uses them. The main thread lists the names of its process, and claims them again
// whenever the registry (name-registry.ts) changes its node. So host threads go by way of their main thread. While that
// is stalled they call the registry themselves, and the main thread catches up later.
//
// Invariants: a name belongs to one actor at a time, from before its start until it has stopped. Names of different
// behaviors do not meet, so a lookup finds the protocol that it has asked for. If two actors come to have one name all
// the same, the later claim loses it, and `nameLost` says so.
import { nameKey } from '../behaviors/protocol.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { type BehaviorValue, notABehavior } from '../behaviors/definition.ts'
import { InvalidCall, NameTaken, NodeRefused, SystemClosed } from '../errors.ts'
import { keyOf, NameRegistry, nameTaken } from './name-registry.ts'
import { forgetNameAtHub, keepNameAtHub } from './names-at-hub.ts'
import { NOT_HERE, RegistryClient, type RegistryCall } from './registry-client.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import { FIRST_FAR } from '../platform.ts'
import type { ClusterThread } from './thread.ts'

/** How much longer a host thread waits than its main thread, whose error says more. */
const MAIN_THREAD_SLACK_MS = 500

/** The name of an actor of this process. */
interface LocalName {
  readonly name: string
  readonly address: Address
  /** False while its first claim is under way. */
  isGranted: boolean
  firstClaim?: Promise<void>
  /** Set while its thread is lost: the thread that may revive it. */
  heir?: number | undefined
}

export class Names {
  readonly #core: ClusterThread
  readonly #client: RegistryClient
  readonly #registry: NameRegistry
  /** The ids of this thread's actors whose first claim is under way. */
  readonly #claiming = new Set<string>()
  /** On the main thread, by actor: two actors may have one name until the registry has decided. */
  readonly #local = new Map<string, LocalName>()
  /** On the main thread of a node: the granted ones by key, for lookups that need no registry. */
  readonly #localByKey = new Map<string, Address>()
  /** By actor: hand-overs to other nodes that the registry has not confirmed yet. */
  readonly #passing = new Map<string, Promise<unknown>>()
  /** On the main thread: the registry that all names are being reported to. */
  #reporting: { readonly keeper: number } | undefined

  constructor(core: ClusterThread) {
    this.#core = core
    this.#client = new RegistryClient(core)
    this.#registry = new NameRegistry(core)
  }

  /** The thread that this one asks for names. */
  get keeper(): number {
    return this.#isMain ? this.#client.keeper : 0
  }
  get #isMain(): boolean {
    return this.#core.platform.thread === 0
  }

  // ── for the actors of this thread ─────────────────────────────────────────────────────────────────────────────

  async claim(name: string, address: Address): Promise<void> {
    this.#claiming.add(address.id)
    try {
      await (this.#isMain ? this.#claimNew(name, address) : this.#claimByMain(name, address))
      if (this.#claiming.has(address.id)) keepNameAtHub(this.#core, name, address)
    } finally {
      this.#claiming.delete(address.id)
    }
  }
  #claimByMain(name: string, address: Address): Promise<unknown> {
    const { calls } = this.#core
    const call = this.#claimCall(name, address, true, () => this.#claiming.has(address.id))
    // The probe lists the name on the main thread, or releases it if the actor has stopped meanwhile.
    return this.#askMain(call, () => this.#client.call(call).then(() => calls.named(address, name)))
  }
  /** In a cluster it takes a while until others find it free: resolves then. */
  release(name: string, address: Address): Promise<void> | undefined {
    const { calls, places, stalls } = this.#core
    this.#claiming.delete(address.id)
    forgetNameAtHub(this.#core, address)
    if (this.#isMain) return this.#releaseLocal(name, address)
    const args = [name, refTo(address)]
    if (places.self === '') {
      calls.send(0, 'release', args)
      return undefined
    }
    const direct = (): Promise<unknown> => this.#client.call({ operation: 'release', args, here: ignore })
    return stalls.unlessMainStalls(calls.ask(0, 'release', args), direct).then(ignore, ignore)
  }
  /** A probe of the registry has found the actor alive on this thread. */
  confirm(name: string, address: Address): void {
    this.moved(name, address, this.#core.platform.thread)
  }
  /** An actor has come from another node to this thread, or has gone from here to another node. */
  moved(name: string, address: Address, to: number): void {
    const { calls, stalls, directory, routes } = this.#core
    if (to < FIRST_FAR) keepNameAtHub(this.#core, name, address)
    else forgetNameAtHub(this.#core, address)
    if (this.#isMain) return this.movedBy(name, address, to)
    const isHere = (): boolean => directory.at(routes.of(address)) !== undefined
    const direct = (): Promise<unknown> =>
      to < FIRST_FAR ? this.#client.call(this.#claimCall(name, address, false, isHere)) : this.#pass(name, address, to)
    stalls.unlessMainStalls(calls.ask(0, 'nameMoved', [name, refTo(address), to]), direct).catch(ignore)
  }

  async find(behavior: BehaviorValue, name: string): Promise<Address | undefined> {
    if (typeof behavior?.name !== 'string') throw new InvalidCall(notABehavior('lookup', behavior))
    return this.findFor(nameKey(behavior.name, name))
  }
  async findFor(key: string): Promise<Address | undefined> {
    const { places, over } = this.#core
    // A process by itself knows that nobody has a name any more.
    if (over && places.self !== '') throw new SystemClosed('lookup: the system is closed')
    // This works also while the registry cannot be reached.
    const local = this.#localByKey.get(key)
    if (local !== undefined) return local
    const here = (): ActorRef | undefined => {
      const address = this.#checkedRegistry.find(key)
      return address && refTo(address)
    }
    const call: RegistryCall = { operation: 'find', args: [key], here, label: 'lookup' }
    const direct = (): Promise<unknown> => this.#client.call(call)
    return ((await (this.#isMain ? direct() : this.#askMain(call, direct))) as ActorRef | undefined)?.address
  }

  /** A process by itself waits for its main thread, however long that computes. */
  #askMain(call: RegistryCall, direct: () => Promise<unknown>): Promise<unknown> {
    const { calls, places, limits, stalls } = this.#core
    if (stalls.isMainStalled) return direct()
    const asked = calls.ask(0, call.operation, call.args)
    if (places.self === '') return asked
    const answer = stalls.unlessMainStalls(asked, direct)
    return this.#client.within(answer, call, limits.askDeadline + MAIN_THREAD_SLACK_MS, 0)
  }
  #claimCall(name: string, address: Address, isNew: boolean, isWanted: () => boolean): RegistryCall {
    const here = (): void => this.#checkedRegistry.claim(name, address, isNew, 0)
    const call: RegistryCall = { operation: 'claim', args: [name, refTo(address), isNew], here, isWanted }
    if (!isNew) return call
    return { ...call, label: `the claim of '${name}'`, undo: () => this.#core.calls.named(address, name) }
  }
  /** Tells the registry which process has the actor, because that one may be lost before it has claimed the name. */
  #pass(name: string, address: Address, to: number): Promise<unknown> {
    const claimer = this.#core.places.mainOf(to)
    const passed = Promise.withResolvers<unknown>()
    // The actor may be back, and have left again, before the registry has answered.
    const isWanted = (): boolean => this.#passing.get(address.id) === passed.promise
    this.#passing.set(address.id, passed.promise)
    const args = [name, refTo(address), new ThreadNumber(claimer)]
    const here = (): void => this.#checkedRegistry.passed(name, address, 0, claimer)
    const call = this.#client.call({ operation: 'namePassed', args, here, isWanted })
    passed.resolve(call.catch(ignore).then(() => isWanted() && this.#passing.delete(address.id)))
    return passed.promise
  }

  // ── on the main thread, for its process ───────────────────────────────────────────────────────────────────────

  /** A host thread may ask twice: by way of its main thread, and as the registry once that is here. */
  async #claimNew(name: string, address: Address): Promise<void> {
    const known = this.#local.get(address.id)
    if (known !== undefined) return known.firstClaim
    const holder = this.#localByKey.get(keyOf(name, address))
    if (holder !== undefined && !holder.equals(address)) throw nameTaken(name, holder)
    const local: LocalName = { name, address, isGranted: false }
    this.#local.set(address.id, local)
    await (local.firstClaim = this.#claimFirst(local))
  }
  async #claimFirst(local: LocalName): Promise<void> {
    const { name, address } = local
    const isWanted = (): boolean => this.#local.get(address.id) === local
    try {
      await this.#client.call(this.#claimCall(name, address, true, isWanted))
      if (isWanted()) this.#grant(local)
    } catch (error) {
      if (isWanted()) this.#forget(name, address)
      throw error
    }
  }
  #grant(local: LocalName): void {
    local.isGranted = true
    if (this.#core.places.self !== '') this.#localByKey.set(keyOf(local.name, local.address), local.address)
  }
  #forget(name: string, address: Address): void {
    const key = keyOf(name, address)
    this.#local.delete(address.id)
    if (this.#localByKey.get(key)?.equals(address) === true) this.#localByKey.delete(key)
  }
  #releaseLocal(name: string, address: Address): Promise<void> | undefined {
    this.#forget(name, address)
    this.#passing.delete(address.id)
    if (this.#core.places.self === '') {
      this.#registry.release(name, address)
      return undefined
    }
    const here = (): void => this.#checkedRegistry.release(name, address)
    const isWanted = (): boolean => !this.#local.has(address.id)
    return this.#client
      .call({ operation: 'release', args: [name, refTo(address)], here, isWanted })
      .then(ignore, ignore)
  }
  /** `moved`, for any thread of this process. */
  movedBy(name: string, address: Address, to: number): void {
    this.#forget(name, address)
    if (to >= FIRST_FAR) return void this.#pass(name, address, to)
    this.#passing.delete(address.id)
    const local: LocalName = { name, address, isGranted: true }
    this.#local.set(address.id, local)
    if (!this.#localByKey.has(keyOf(name, address))) this.#grant(local)
    void this.#claimAgain(local)
  }
  async #claimAgain(local: LocalName): Promise<void> {
    const { name, address } = local
    // The actor may end, or leave for another node, meanwhile.
    const isWanted = (): boolean => this.#local.get(address.id) === local
    try {
      await this.#client.call(this.#claimCall(name, address, false, isWanted))
      if (isWanted()) this.#grant(local)
    } catch (error) {
      if (!(error instanceof NameTaken) || !isWanted()) return
      this.#forget(name, address)
      forgetNameAtHub(this.#core, address)
      this.#core.emit('nameLost', { actor: address.id, name, error: this.#core.failures.portable(error) })
    }
  }

  /** Another node, or this one again, keeps the registry from now on. */
  keptBy(thread: number): void {
    if (!this.#client.movedTo(thread) || !this.#isMain) return
    this.#registry.reset(thread === 0)
    void this.#reportAll(thread)
  }
  /** The registry has not heard that this process has claimed all its names. */
  reportAgain(from: number): void {
    if (this.#isMain && from === this.#client.keeper && this.#reporting === undefined) void this.#reportAll(from)
  }
  async #reportAll(keeper: number): Promise<void> {
    const reporting = (this.#reporting = { keeper })
    const isWanted = (): boolean => this.#reporting === reporting
    const claims = [...this.#local.values()].filter(({ isGranted }) => isGranted).map(local => this.#claimAgain(local))
    await Promise.all(claims)
    // Neither process may have listed an actor that has just left.
    await Promise.all(this.#passing.values())
    await this.#client.call({ operation: 'claimed', args: [], here: ignore, isWanted }).catch(ignore)
    if (isWanted()) this.#reporting = undefined
  }

  // ── calls from other threads: of this process, or to the registry ─────────────────────────────────────────────

  /** `isNew`: the actor has not had the name before. */
  claimBy(name: string, address: Address, isNew: boolean, from: number): void | Promise<void> {
    if (from < FIRST_FAR) return isNew ? this.#claimNew(name, address) : this.movedBy(name, address, from)
    this.#checkedRegistry.claim(name, address, isNew, this.#core.places.mainOf(from))
  }
  /** A process has claimed all names that it had. */
  claimedBy(from: number): void {
    this.#checkedRegistry.reported(from)
  }
  releaseBy(name: string, address: Address, from: number): Promise<void> | false | undefined {
    if (from < FIRST_FAR) return this.#releaseLocal(name, address)
    this.#registry.release(name, address)
    return this.#isKeeper ? undefined : NOT_HERE
  }
  passedBy(name: string, address: Address, from: number, to: number): false | undefined {
    if (!this.#isKeeper) return NOT_HERE
    this.#registry.passed(name, address, this.#core.places.mainOf(from), to)
    return undefined
  }
  async findBy(key: string, from: number): Promise<Address | undefined> {
    if (from < FIRST_FAR) return this.findFor(key)
    const registry = this.#checkedRegistry
    // The caller would take SystemClosed for the end of its own system.
    if (this.#core.over) throw new NodeRefused('the node that has kept the names of the cluster is closed; try again')
    return registry.find(key)
  }

  get #isKeeper(): boolean {
    const { keeper, isKnown } = this.#client
    return this.#isMain && keeper === 0 && isKnown && this.#core.platform.isReplaced?.() !== true
  }
  /** Throws NodeRefused unless this thread keeps the registry. */
  get #checkedRegistry(): NameRegistry {
    if (this.#core.places.self === '' || this.#isKeeper) return this.#registry
    if (!this.#client.isKnown)
      throw new NodeRefused('it is not known yet which node keeps the names of the cluster; try again')
    throw new NodeRefused('another node has taken over the names of the cluster; try again')
  }

  // ── threads that are lost ─────────────────────────────────────────────────────────────────────────────────────

  /** A lost thread has an heir, which may revive the actors that had a name there. Until then they keep it. */
  inherited(thread: number, heir: number): void {
    if (thread >= FIRST_FAR) return this.#registry.claimerGone(thread, true)
    for (const local of this.#local.values()) {
      if (local.heir === thread || this.#core.routes.placeOf(local.address) === thread) local.heir = heir
    }
  }
  /** An heir has revived what it can: `keys`. The others have ended, or had moved on. */
  revived(heir: number, keys: readonly string[]): void {
    if (heir >= FIRST_FAR) return
    const revived = new Set(keys)
    for (const local of [...this.#local.values()]) {
      if (local.heir === undefined) void this.#releaseIfEnded(local)
      if (local.heir !== heir) continue
      local.heir = undefined
      if (!revived.has(keyOf(local.name, local.address))) this.#core.calls.named(local.address, local.name)
    }
  }
  /** Frees the names of a thread that was lost, and has no heir. */
  lostThread(thread: number): void {
    if (thread >= FIRST_FAR) return this.#registry.claimerGone(thread, false)
    for (const local of [...this.#local.values()]) {
      const { name, address, heir } = local
      if (heir === thread || this.#core.routes.placeOf(address) === thread) void this.release(name, address)
      else if (heir === undefined) void this.#releaseIfEnded(local)
    }
  }
  /** Any actor may have moved to a lost thread unnoticed and stopped there, so that its release was lost, too. */
  async #releaseIfEnded({ name, address }: LocalName): Promise<void> {
    if (!this.#core.closing && (await this.#core.calls.hasEnded(address))) await this.release(name, address)
  }
}

function ignore(): void {}

function refTo(address: Address): ActorRef {
  return new ActorRef(address, undefined)
}
