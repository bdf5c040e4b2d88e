// The actor names of one thread of a node. The main thread claims the names of its process at the cluster's registry
// (name-registry.ts), and again whenever that moves. While the main thread is stalled, host threads call the registry
// directly, and the main thread catches up later.
//
// The invariants of core/names/names.ts hold for the whole cluster.
import type { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { type NameTaken, NodeRefused, SystemClosed } from '../errors.ts'
import { keyOf, nameTaken } from '../names/name-table.ts'
import { type LocalName, Names, refTo } from '../names/names.ts'
import { NameRegistry } from './name-registry.ts'
import { NameTombstones } from './name-tombstones.ts'
import { forgetNameAtHub, keepNameAtHub } from './names-at-hub.ts'
import { NOT_HERE, RegistryClient, type RegistryCall, TAKEN_OVER } from './registry-client.ts'
import { ThreadNumber } from '../values/local-numbers.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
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

export class ClusterNames extends Names {
  readonly #core: ClusterThread
  readonly #client: RegistryClient
  readonly #registry: NameRegistry
  /** The ids of this thread's actors whose first claim of a name is still waiting for the registry's answer. */
  readonly #claiming = new Set<string>()
  /** On the main thread: this process's actors with confirmed names, so a lookup need not ask the name registry. */
  readonly #localByKey = new Map<string, Address>()
  /** On the main thread: the named actors that have just stopped here, or left this process. */
  readonly #tombstones: NameTombstones
  /** By actor id: transfers of a name to another node that the registry has not confirmed yet. */
  readonly #transfers = new Map<string, Promise<unknown>>()
  /**
   * On the main thread: set while this process registers all its actor names again, after the name registry has moved.
   */
  #reporting: { readonly registryThread: number } | undefined

  constructor(core: ClusterThread) {
    super(core)
    this.#core = core
    this.#client = new RegistryClient(core)
    this.#registry = new NameRegistry(core)
    this.#tombstones = new NameTombstones(() => core.platform.now())
  }

  override get registryThread(): number {
    return this.isMain ? this.#client.registryThread : 0
  }

  // ── for the actors of this thread ─────────────────────────────────────────────────────────────────────────────

  override async claim(name: string, address: Address): Promise<void> {
    this.#claiming.add(address.id)
    try {
      await (this.isMain ? this.claimNew(name, address) : this.#claimByMain(name, address))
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
  override release(name: string, address: Address): Promise<void> | undefined {
    const { calls, stalls } = this.#core
    this.#claiming.delete(address.id)
    forgetNameAtHub(this.#core, address)
    if (this.isMain) return this.releaseLocal(name, address)
    const args = [name, refTo(address)]
    const direct = (): Promise<unknown> => this.#client.call({ operation: 'release', args, here: ignore })
    return stalls.unlessMainStalls(calls.ask(0, 'release', args), direct).then(ignore, ignore)
  }
  /** Registers a moving actor's name before its old node forgets it, as this thread may block before the actor runs. */
  override arriving(name: string, address: Address): void {
    const { calls, platform } = this.#core
    keepNameAtHub(this.#core, name, address)
    if (this.isMain) this.registerArrivingActor(name, address, platform.now())
    else calls.send(0, 'nameArriving', [name, refTo(address), platform.now()])
  }
  /** Updates a name after its actor has moved from another node to this thread, or from here to another node. */
  override moved(name: string, address: Address, to: number): void {
    const { calls, stalls, directory, routes, platform } = this.#core
    if (to < FIRST_REMOTE_THREAD) keepNameAtHub(this.#core, name, address)
    else forgetNameAtHub(this.#core, address)
    if (this.isMain) return this.movedBy(name, address, to, platform.now())
    const isHere = (): boolean => directory.at(routes.of(address)) !== undefined
    const direct = (): Promise<unknown> =>
      to < FIRST_REMOTE_THREAD
        ? this.#client.call(this.#claimCall(name, address, false, isHere))
        : this.#transfer(name, address, to)
    stalls.unlessMainStalls(calls.ask(0, 'nameMoved', [name, refTo(address), to, platform.now()]), direct).catch(ignore)
  }

  override async findFor(key: string): Promise<Address | undefined> {
    if (this.#core.phase.isClosed) throw new SystemClosed('lookup: the system is closed')
    // A local name resolves even while the registry is unreachable.
    const local = this.#localByKey.get(key)
    if (local !== undefined) return local
    const here = (): ActorRef | undefined => {
      const address = this.#checkedRegistry.find(key)
      return address && refTo(address)
    }
    const call: RegistryCall = { operation: 'find', args: [key], here, label: 'lookup' }
    const direct = (): Promise<unknown> => this.#client.call(call)
    return ((await (this.isMain ? direct() : this.#askMain(call, direct))) as ActorRef | undefined)?.address
  }

  /** Sends a registry call through the main thread, or calls `direct` if the main thread is stalled. */
  #askMain(call: RegistryCall, direct: () => Promise<unknown>): Promise<unknown> {
    const { calls, limits, stalls } = this.#core
    if (stalls.isMainStalled) return direct()
    const asked = calls.ask(0, call.operation, call.args)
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

  protected override async register(local: LocalName, isNew: boolean): Promise<void> {
    const { name, address } = local
    await this.#client.call(this.#claimCall(name, address, isNew, () => this.isCurrent(local)))
    if (!this.isCurrent(local)) return
    local.isGranted = true
    this.#localByKey.set(keyOf(name, address), address)
  }
  protected override claimNew(name: string, address: Address): Promise<void> {
    const holder = this.local.has(address.id) ? undefined : this.#localByKey.get(keyOf(name, address))
    return holder?.equals(address) === false ? Promise.reject(nameTaken(name, holder)) : super.claimNew(name, address)
  }
  protected override lose(local: LocalName, error: NameTaken): void {
    forgetNameAtHub(this.#core, local.address)
    super.lose(local, error)
  }
  protected override forget(name: string, address: Address): void {
    const key = keyOf(name, address)
    super.forget(name, address)
    if (this.#localByKey.get(key)?.equals(address) === true) this.#localByKey.delete(key)
  }
  protected override releaseLocal(name: string, address: Address): Promise<void> {
    this.forget(name, address)
    this.#transfers.delete(address.id)
    this.#tombstones.add(address.id)
    const here = (): void => this.#checkedRegistry.release(name, address)
    const isWanted = (): boolean => !this.local.has(address.id)
    return this.#client
      .call({ operation: 'release', args: [name, refTo(address)], here, isWanted })
      .then(ignore, ignore)
  }
  registerArrivingActor(name: string, address: Address, at: number): void {
    if (!this.isOutdated(address, at))
      this.local.set(address.id, { name, address, isGranted: false, since: at, isArriving: true })
  }
  protected override isOutdated(address: Address, at: number): boolean {
    return this.#tombstones.isGoneSince(address.id, at) || super.isOutdated(address, at)
  }
  /** On the main thread: updates a name whose actor moved into or out of this process, to thread `to`, at time `at`. */
  override movedBy(name: string, address: Address, to: number, at: number): void {
    if (this.isOutdated(address, at)) return
    if (to >= FIRST_REMOTE_THREAD) {
      this.forget(name, address)
      this.#tombstones.add(address.id, at)
      return void this.#transfer(name, address, to)
    }
    this.#transfers.delete(address.id)
    super.movedBy(name, address, to, at)
    const key = keyOf(name, address)
    if (!this.#localByKey.has(key)) this.#localByKey.set(key, address)
  }

  /** Handles the notice that the registry is now on `thread`, and reports all names of this process to it. */
  registryMovedTo(thread: number): void {
    if (!this.#client.movedTo(thread) || !this.isMain) return
    this.#registry.reset(thread === 0)
    void this.#reportAll(thread)
  }
  /**
   * Registers all actor names of this process again, when the name registry on `from` reminds it that its list is still
   * missing.
   */
  reportAgain(from: number): void {
    if (this.isMain && from === this.#client.registryThread && this.#reporting === undefined) void this.#reportAll(from)
  }
  async #reportAll(registryThread: number): Promise<void> {
    const reporting = (this.#reporting = { registryThread })
    const isWanted = (): boolean => this.#reporting === reporting
    const granted = [...this.local.values()].filter(({ isGranted }) => isGranted)
    const left = this.#hostsRegistry ? granted.filter(local => !this.#tryRestore(local)) : granted
    for (let at = 0; at < left.length && isWanted(); at += REPORT_BATCH_SIZE)
      await Promise.all(left.slice(at, at + REPORT_BATCH_SIZE).map(local => this.claimAgain(local)))
    for (const { name, address, isArriving } of this.local.values())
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

  override claimBy(name: string, address: Address, isNew: boolean, from: number): void | Promise<void> {
    if (from < FIRST_REMOTE_THREAD) return super.claimBy(name, address, isNew, from)
    this.#checkedRegistry.claim(name, address, isNew, this.#core.threadIds.mainOf(from))
  }
  /**
   * On the registry: records that the process of `from` has claimed all its names again since the registry moved here.
   */
  claimedBy(from: number): void {
    this.#checkedRegistry.reported(from)
  }
  override releaseBy(name: string, address: Address, from: number): Promise<void> | false | undefined {
    if (from < FIRST_REMOTE_THREAD) return this.releaseLocal(name, address)
    this.#registry.release(name, address)
    return this.#hostsRegistry ? undefined : NOT_HERE
  }
  passedBy(name: string, address: Address, from: number, to: number): false | undefined {
    if (!this.#hostsRegistry) return NOT_HERE
    this.#registry.passed(name, address, this.#core.threadIds.mainOf(from), to)
    return undefined
  }
  override async findBy(key: string, from: number): Promise<Address | undefined> {
    if (from < FIRST_REMOTE_THREAD) return this.findFor(key)
    const registry = this.#checkedRegistry
    // Do not throw SystemClosed: the caller would conclude that its own system is closed.
    if (this.#core.phase.isClosed)
      throw new NodeRefused('the node that has kept the names of the cluster is closed; try again')
    return registry.find(key)
  }

  get #hostsRegistry(): boolean {
    const { registryThread, isKnown } = this.#client
    return this.isMain && registryThread === 0 && isKnown && this.#core.platform.isReplaced?.() !== true
  }
  /** The local registry. Throws NodeRefused unless this thread currently hosts the cluster's registry. */
  get #checkedRegistry(): NameRegistry {
    if (this.#hostsRegistry) return this.#registry
    if (!this.#client.isKnown)
      throw new NodeRefused('it is not known yet which node keeps the names of the cluster; try again')
    throw new NodeRefused(TAKEN_OVER)
  }

  // ── threads that are lost ─────────────────────────────────────────────────────────────────────────────────────

  override onReplaced(thread: number, replacement: number): void {
    if (thread < FIRST_REMOTE_THREAD) super.onReplaced(thread, replacement)
    else this.#registry.claimerGone(thread, true)
  }
  override revived(replacement: number, keys: readonly string[]): void {
    if (replacement < FIRST_REMOTE_THREAD) super.revived(replacement, keys)
  }
  override lostThread(thread: number): void {
    if (thread < FIRST_REMOTE_THREAD) super.lostThread(thread)
    else this.#registry.claimerGone(thread, false)
  }
}

function ignore(): void {}
