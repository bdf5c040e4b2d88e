// Claims, releases and looks up actor names on one thread. The main thread lists the names of its process, and claims
// them again whenever the registry (name-registry.ts) moves. So host threads call through their main thread. While that
// is stalled they call the registry directly, and the main thread catches up later.
//
// Invariants:
// - A name belongs to one actor at a time, from before its start until it has stopped.
// - Each behavior has its own namespace, so a lookup finds the protocol that it asked for.
// - If two actors get the same name nonetheless, the later claim loses, and a `nameLost` event is emitted.
import { nameKey } from '../behaviors/protocol.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { type BehaviorValue, notABehavior } from '../behaviors/definition.ts'
import { InvalidCall, NameTaken, NodeRefused, SystemClosed } from '../errors.ts'
import { keyOf, NameRegistry, nameTaken } from './name-registry.ts'
import { NameTombstones } from './name-tombstones.ts'
import { forgetNameAtHub, keepNameAtHub } from './names-at-hub.ts'
import { NOT_HERE, RegistryClient, type RegistryCall, TAKEN_OVER } from './registry-client.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { withTimeout } from '../timeout.ts'
import type { ClusterThread } from './thread.ts'

/**
 * Extra time that a worker thread waits for a name registry call made through the main thread, so that the main
 * thread's more precise timeout error comes first.
 */
const MAIN_THREAD_SLACK_MS = 500
/**
 * How many names a process reports to the registry at a time. All at once could block the main threads, which would
 * move the registry again, and start the next report.
 */
const REPORT_BATCH_SIZE = 500

/** A registered name whose actor lives in this process, as the main thread tracks it. */
interface LocalName {
  readonly name: string
  readonly address: Address
  /** False until the name registry has confirmed the actor's first registration of the name. */
  isGranted: boolean
  firstClaim?: Promise<void>
  /** When the actor came from another node, or was last found here. */
  readonly since?: number
  /** True while the actor's move to this process may still be undone. */
  readonly isArriving?: true
  /** Set while the actor's thread is lost: the replacement thread that may revive the actor. */
  replacement?: number | undefined
}

export class Names {
  readonly #core: ClusterThread
  readonly #client: RegistryClient
  readonly #registry: NameRegistry
  /** The ids of this thread's actors whose first claim of a name is still waiting for the registry's answer. */
  readonly #claiming = new Set<string>()
  /**
   * On the main thread: the names of this process, by actor id. Two actors may have one name until the registry
   * decides.
   */
  readonly #local = new Map<string, LocalName>()
  /** On the main thread of a node: the granted names by key, for lookups that need no registry. */
  readonly #localByKey = new Map<string, Address>()
  /** On the main thread of a node: the named actors that have just stopped here, or left this process. */
  readonly #tombstones: NameTombstones
  /** By actor id: transfers of a name to another node that the registry has not confirmed yet. */
  readonly #transfers = new Map<string, Promise<unknown>>()
  /**
   * On the main thread: set while this process registers all its actor names again, after the name registry has moved.
   */
  #reporting: { readonly registryThread: number } | undefined

  constructor(core: ClusterThread) {
    this.#core = core
    this.#client = new RegistryClient(core)
    this.#registry = new NameRegistry(core)
    this.#tombstones = new NameTombstones(() => core.platform.now())
  }

  /** The thread to which this thread sends its name requests. */
  get registryThread(): number {
    return this.#isMain ? this.#client.registryThread : 0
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
    // After registering directly, past a stalled main thread, probe the actor. That lists its name on the main thread,
    // or frees it if the actor has stopped.
    return this.#askMain(call, () => this.#client.call(call).then(() => calls.named(address, name)))
  }
  /** Releases a name. Unless all threads see it as free at once, returns a promise that resolves when they do. */
  release(name: string, address: Address): Promise<void> | undefined {
    const { calls, limits, threadIds, stalls } = this.#core
    this.#claiming.delete(address.id)
    forgetNameAtHub(this.#core, address)
    if (this.#isMain) return this.#releaseLocal(name, address)
    const args = [name, refTo(address)]
    if (threadIds.self === '')
      return withTimeout(this.#core, limits.askDeadline, calls.ask(0, 'release', args)).then(ignore, ignore)
    const direct = (): Promise<unknown> => this.#client.call({ operation: 'release', args, here: ignore })
    return stalls.unlessMainStalls(calls.ask(0, 'release', args), direct).then(ignore, ignore)
  }
  /** Claims an actor's name again, after a liveness probe has found the actor on this thread. */
  confirm(name: string, address: Address): void {
    this.moved(name, address, this.#core.platform.thread)
  }
  /** Lists a name before its actor's old node forgets it, as this thread may be blocked before the actor runs here. */
  arriving(name: string, address: Address): void {
    const { calls, platform } = this.#core
    keepNameAtHub(this.#core, name, address)
    if (this.#isMain) this.arrivingBy(name, address, platform.now())
    else calls.send(0, 'nameArriving', [name, refTo(address), platform.now()])
  }
  /** Updates a name after its actor has moved from another node to this thread, or from here to another node. */
  moved(name: string, address: Address, to: number): void {
    const { calls, stalls, directory, routes, platform } = this.#core
    if (to < FIRST_REMOTE_THREAD) keepNameAtHub(this.#core, name, address)
    else forgetNameAtHub(this.#core, address)
    if (this.#isMain) return this.movedBy(name, address, to, platform.now())
    const isHere = (): boolean => directory.at(routes.of(address)) !== undefined
    const direct = (): Promise<unknown> =>
      to < FIRST_REMOTE_THREAD
        ? this.#client.call(this.#claimCall(name, address, false, isHere))
        : this.#transfer(name, address, to)
    stalls.unlessMainStalls(calls.ask(0, 'nameMoved', [name, refTo(address), to, platform.now()]), direct).catch(ignore)
  }

  async find(behavior: BehaviorValue, name: string): Promise<Address | undefined> {
    if (typeof behavior?.name !== 'string') throw new InvalidCall(notABehavior('lookup', behavior))
    return this.findFor(nameKey(behavior.name, name))
  }
  async findFor(key: string): Promise<Address | undefined> {
    const { threadIds } = this.#core
    const { isClosed } = this.#core.phase
    // A standalone process can still answer after closing: all names are free.
    if (isClosed && threadIds.self !== '') throw new SystemClosed('lookup: the system is closed')
    // A local name resolves even while the registry is unreachable.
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

  /**
   * Sends a registry call through the main thread, or calls `direct` if the main thread is stalled. Outside a cluster
   * the call has no timeout.
   */
  #askMain(call: RegistryCall, direct: () => Promise<unknown>): Promise<unknown> {
    const { calls, threadIds, limits, stalls } = this.#core
    if (stalls.isMainStalled) return direct()
    const asked = calls.ask(0, call.operation, call.args)
    if (threadIds.self === '') return asked
    const answer = stalls.unlessMainStalls(asked, direct)
    return this.#client.within(answer, call, limits.askDeadline + MAIN_THREAD_SLACK_MS, 0)
  }
  #claimCall(name: string, address: Address, isNew: boolean, isWanted: () => boolean): RegistryCall {
    const here = (): void => this.#checkedRegistry.claim(name, address, isNew, 0)
    const call: RegistryCall = { operation: 'claim', args: [name, refTo(address), isNew], here, isWanted }
    if (!isNew) return call
    return { ...call, label: `the claim of '${name}'`, undo: () => this.#core.calls.named(address, name) }
  }
  /**
   * Tells the registry that a named actor has moved to another process, so the name is freed even if that process dies
   * before claiming it.
   */
  #transfer(name: string, address: Address, to: number): Promise<unknown> {
    const claimer = this.#core.threadIds.mainOf(to)
    const passed = Promise.withResolvers<unknown>()
    // The actor may be back, and have left again, before the registry has answered.
    const isWanted = (): boolean => this.#transfers.get(address.id) === passed.promise
    this.#transfers.set(address.id, passed.promise)
    const args = [name, refTo(address), new ThreadNumber(claimer)]
    const here = (): void => this.#checkedRegistry.passed(name, address, 0, claimer)
    const call = this.#client.call({ operation: 'namePassed', args, here, isWanted })
    passed.resolve(call.catch(ignore).then(() => isWanted() && this.#transfers.delete(address.id)))
    return passed.promise
  }

  // ── on the main thread, for its process ───────────────────────────────────────────────────────────────────────

  /**
   * Registers a new actor name, once. A worker thread may ask this thread twice: as its main thread, and as the name
   * registry.
   */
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
    if (this.#core.threadIds.self !== '') this.#localByKey.set(keyOf(local.name, local.address), local.address)
  }
  #forget(name: string, address: Address): void {
    const key = keyOf(name, address)
    this.#local.delete(address.id)
    if (this.#localByKey.get(key)?.equals(address) === true) this.#localByKey.delete(key)
  }
  #releaseLocal(name: string, address: Address): Promise<void> | undefined {
    this.#forget(name, address)
    this.#transfers.delete(address.id)
    if (this.#core.threadIds.self === '') {
      this.#registry.release(name, address)
      return undefined
    }
    this.#tombstones.add(address.id)
    const here = (): void => this.#checkedRegistry.release(name, address)
    const isWanted = (): boolean => !this.#local.has(address.id)
    return this.#client
      .call({ operation: 'release', args: [name, refTo(address)], here, isWanted })
      .then(ignore, ignore)
  }
  arrivingBy(name: string, address: Address, at: number): void {
    if (!this.#isOutdated(address, at))
      this.#local.set(address.id, { name, address, isGranted: false, since: at, isArriving: true })
  }
  /** True if a report about an actor's name is stale: the main thread may already have read of a later stop or move. */
  #isOutdated({ id }: Address, at: number): boolean {
    return this.#tombstones.isGoneSince(id, at) || (this.#local.get(id)?.since ?? -Infinity) > at
  }
  /** On the main thread: updates a name whose actor moved into or out of this process, to thread `to`, at time `at`. */
  movedBy(name: string, address: Address, to: number, at: number): void {
    if (this.#isOutdated(address, at)) return
    this.#forget(name, address)
    if (to >= FIRST_REMOTE_THREAD) {
      this.#tombstones.add(address.id, at)
      return void this.#transfer(name, address, to)
    }
    this.#transfers.delete(address.id)
    const local: LocalName = { name, address, isGranted: true, since: at }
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

  /** Handles the notice that the registry is now on `thread`, and reports all names of this process to it. */
  registryMovedTo(thread: number): void {
    if (!this.#client.movedTo(thread) || !this.#isMain) return
    this.#registry.reset(thread === 0)
    void this.#reportAll(thread)
  }
  /**
   * Registers all actor names of this process again, when the name registry on `from` reminds it that its list is still
   * missing.
   */
  reportAgain(from: number): void {
    if (this.#isMain && from === this.#client.registryThread && this.#reporting === undefined)
      void this.#reportAll(from)
  }
  async #reportAll(registryThread: number): Promise<void> {
    const reporting = (this.#reporting = { registryThread })
    const isWanted = (): boolean => this.#reporting === reporting
    const granted = [...this.#local.values()].filter(({ isGranted }) => isGranted)
    const left = this.#hostsRegistry ? granted.filter(local => !this.#tryRestore(local)) : granted
    for (let at = 0; at < left.length && isWanted(); at += REPORT_BATCH_SIZE)
      await Promise.all(left.slice(at, at + REPORT_BATCH_SIZE).map(local => this.#claimAgain(local)))
    for (const { name, address, isArriving } of this.#local.values())
      if (isArriving) void this.#transfer(name, address, 0)
    // A named actor that has just moved away may be listed by neither process, so wait until the registry knows of its
    // move.
    await Promise.all(this.#transfers.values())
    await this.#client.call({ operation: 'claimed', args: [], here: ignore, isWanted }).catch(ignore)
    if (isWanted()) this.#reporting = undefined
  }
  /** Enters a name in this thread's new registry, which waits only for other processes. False if it is contested. */
  #tryRestore({ name, address }: LocalName): boolean {
    if (this.#localByKey.get(keyOf(name, address)) !== address) return false
    this.#registry.claim(name, address, false, 0)
    return true
  }

  // ── calls from other threads: of this process, or to the registry ─────────────────────────────────────────────

  /** Handles another thread's request to register an actor's name. `isNew`: the actor has not had the name before. */
  claimBy(name: string, address: Address, isNew: boolean, from: number): void | Promise<void> {
    // A worker thread claims an old name only behind its `nameMoved` call, which has done the work.
    if (from < FIRST_REMOTE_THREAD) return isNew ? this.#claimNew(name, address) : undefined
    this.#checkedRegistry.claim(name, address, isNew, this.#core.threadIds.mainOf(from))
  }
  /**
   * On the registry: records that the process of `from` has claimed all its names again since the registry moved here.
   */
  claimedBy(from: number): void {
    this.#checkedRegistry.reported(from)
  }
  releaseBy(name: string, address: Address, from: number): Promise<void> | false | undefined {
    if (from < FIRST_REMOTE_THREAD) return this.#releaseLocal(name, address)
    this.#registry.release(name, address)
    return this.#hostsRegistry ? undefined : NOT_HERE
  }
  passedBy(name: string, address: Address, from: number, to: number): false | undefined {
    if (!this.#hostsRegistry) return NOT_HERE
    this.#registry.passed(name, address, this.#core.threadIds.mainOf(from), to)
    return undefined
  }
  async findBy(key: string, from: number): Promise<Address | undefined> {
    if (from < FIRST_REMOTE_THREAD) return this.findFor(key)
    const registry = this.#checkedRegistry
    // Do not throw SystemClosed: the caller would conclude that its own system is closed.
    if (this.#core.phase.isClosed)
      throw new NodeRefused('the node that has kept the names of the cluster is closed; try again')
    return registry.find(key)
  }

  get #hostsRegistry(): boolean {
    const { registryThread, isKnown } = this.#client
    return this.#isMain && registryThread === 0 && isKnown && this.#core.platform.isReplaced?.() !== true
  }
  /** The local registry. Throws NodeRefused unless this thread currently hosts the cluster's registry. */
  get #checkedRegistry(): NameRegistry {
    if (this.#core.threadIds.self === '' || this.#hostsRegistry) return this.#registry
    if (!this.#client.isKnown)
      throw new NodeRefused('it is not known yet which node keeps the names of the cluster; try again')
    throw new NodeRefused(TAKEN_OVER)
  }

  // ── threads that are lost ─────────────────────────────────────────────────────────────────────────────────────

  /** Records the replacement of a lost thread. Named actors keep their names until it has tried to revive them. */
  onReplaced(thread: number, replacement: number): void {
    if (thread >= FIRST_REMOTE_THREAD) return this.#registry.claimerGone(thread, true)
    for (const local of this.#local.values()) {
      if (local.replacement === thread || this.#core.routes.threadIdOf(local.address) === thread)
        local.replacement = replacement
    }
  }
  /**
   * Handles the end of a revival on `replacement`. `keys` are the names of the revived actors. The lost thread's other
   * named actors are probed, and their names freed if they have stopped.
   */
  revived(replacement: number, keys: readonly string[]): void {
    if (replacement >= FIRST_REMOTE_THREAD) return
    const revived = new Set(keys)
    for (const local of [...this.#local.values()]) {
      if (local.replacement === undefined) void this.#releaseIfEnded(local)
      if (local.replacement !== replacement) continue
      local.replacement = undefined
      if (!revived.has(keyOf(local.name, local.address))) this.#core.calls.named(local.address, local.name)
    }
  }
  /** Frees the names of a lost thread that has no replacement. */
  lostThread(thread: number): void {
    if (thread >= FIRST_REMOTE_THREAD) return this.#registry.claimerGone(thread, false)
    for (const local of [...this.#local.values()]) {
      const { name, address, replacement } = local
      if (replacement === thread || this.#core.routes.threadIdOf(address) === thread) void this.release(name, address)
      else if (replacement === undefined) void this.#releaseIfEnded(local)
    }
  }
  /**
   * Frees a name if its actor has stopped. The actor may have moved unnoticed to a thread that was lost before it could
   * free the name.
   */
  async #releaseIfEnded({ name, address }: LocalName): Promise<void> {
    if (!this.#core.phase.isStoppingAll && (await this.#core.calls.hasEnded(address))) await this.release(name, address)
  }
}

function ignore(): void {}

function refTo(address: Address): ActorRef {
  return new ActorRef(address, undefined)
}
