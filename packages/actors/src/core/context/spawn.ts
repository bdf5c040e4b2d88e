// How actors come to be, here or on another thread; goroutines are actors too.
//
// Invariants: an actor has its address as soon as it is spawned; what is sent there waits for its start. A start that
// fails is told to whoever spawned it: the promise of a root's spawn, or an event in the parent's name. The init is
// copied once for the actor and kept as it came, for restarts. A goroutine's parent is the actor in whose turn the
// first of those that started each other was; so it outlives the one that started it, but not that actor.
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { checkOpen, type Place, threadOf } from '../peers/places.ts'
import {
  type BehaviorValue,
  body,
  checkParts,
  defined,
  notABehavior,
  type Source,
  source,
} from '../behaviors/definition.ts'
import { isDispatcher } from '../behaviors/dispatcher.ts'
import { Cell } from '../turns/cell.ts'
import { link } from '../turns/extra.ts'
import { InvalidCall, inWords, isLoss, NameTaken, TroupeError } from '../errors.ts'
import { type FarBehavior, farBehavior, nearSource, protocolOf } from '../behaviors/by-name.ts'
import { type GoroutineValue, refuseGoroutine } from './goroutine.ts'
import { checkStart, Running } from './goroutine-run.ts'
import { sealed } from '../channels/value.ts'
import { send, flush, outboxOf } from '../actors/gate.ts'
import type { Loaded, Protocol } from '../behaviors/protocol.ts'
import { sealedFor, unsealedFrom } from '../values/sealed.ts'
import { beginStopping } from '../supervision/lifecycle.ts'
import { FIRST_FAR } from '../platform.ts'
import { PendingStarts } from './pending-starts.ts'
import type { ContextThread } from './thread.ts'
import { identify } from '../actors/keys.ts'

export interface SpawnOptions {
  /** The thread it shall stand on: beside its parent, or on the least loaded, where none is given. */
  readonly on?: Place | undefined
  /** What others look it up by. */
  readonly name?: string | undefined
  /** Whether it stays where it is when the system balances itself. */
  readonly pinned?: boolean | undefined
}

/** What a system may say besides. */
export interface RootSpawnOptions extends SpawnOptions {
  /** With `false`, the spawn resolves without waiting for the start. */
  readonly wait?: boolean | undefined
}

const PARTS = ['on', 'name', 'pinned'] satisfies (keyof SpawnOptions)[]
const ROOT_PARTS = [...PARTS, 'wait'] satisfies (keyof RootSpawnOptions)[]

type Call = 'spawn' | 'go'

interface Order {
  readonly call: Call
  readonly behavior: BehaviorValue
  readonly init: unknown
  readonly options: SpawnOptions
  /**
   * The actor that spawns it, beside which it stands where nothing else is said; a goroutine's result becomes its own.
   */
  readonly by: Cell | undefined
  readonly parent: Address | undefined
}

interface Started {
  readonly address: Address
  readonly outcome: Promise<unknown>
}

/**
 * A spawn on its way to another thread. What may hold instances of users' classes is sealed: their codecs may be known
 * there only once the behavior's module is.
 */
export type SpawnCall = [
  source: Source | Uint8Array | FarBehavior,
  protocol: number,
  serial: number,
  init: unknown,
  parent: ActorRef | undefined,
  name: string | undefined,
  pinned: boolean | undefined,
]

export class Spawning {
  readonly #core: ContextThread
  readonly #pendingStarts: PendingStarts
  constructor(core: ContextThread) {
    this.#core = core
    this.#pendingStarts = new PendingStarts(core)
  }

  /** Spawns a child of an actor; its failure is an event in the parent's name. */
  child(parent: Cell, known: BehaviorValue, init: unknown, options: SpawnOptions): Address {
    const core = this.#core
    const behavior = core.upgrades.newest(known)
    const here = core.platform.thread
    if (options.name !== undefined || (options.on !== undefined && threadOf(core, options.on, 'spawn') !== here)) {
      return this.#childApart(parent, behavior, init, options)
    }
    // The usual case costs no promise and no closure: a start that fails finds its parent by itself
    // (core/supervision/lifecycle.ts).
    const child = this.#here(this.#check('spawn', behavior, options, parent), init, parent.address, options, parent)
    link(parent, child)
    return child.address
  }

  /** A child with a name, or on another thread: whether it starts is known only later. */
  #childApart(parent: Cell, behavior: BehaviorValue, init: unknown, options: SpawnOptions): Address {
    const order: Order = { call: 'spawn', behavior, init, options, by: parent, parent: parent.address }
    const { address, outcome } = this.#spawn(order)
    const { more } = parent
    const child = this.#core.directory.at(address)
    if (child !== undefined) link(parent, child)
    else (more.away ??= new Map()).set(address.id, address)
    outcome.catch((error: unknown) => {
      more.away?.delete(address.id)
      this.tellParent(parent.address, error)
    })
    return address
  }

  /** A child could not start. */
  tellParent(parent: Address, error: unknown): void {
    const core = this.#core
    core.emit('fault', {
      ...identify(parent),
      method: 'spawn',
      error: core.failures.portable(error),
      decision: 'resume',
    })
  }

  /**
   * Spawns an actor without a parent; resolves when it has started, unless `wait` is false.
   * `isHost`: whoever wants it goes on by itself where it
   * is there already, or its node is lost or leaves. So nobody else is told.
   */
  async root(known: BehaviorValue, init: unknown, given: RootSpawnOptions, isHost = false): Promise<Address> {
    const behavior = this.#core.upgrades.newest(known)
    try {
      const options = withoutWait(given)
      const order: Order = { call: 'spawn', behavior, init, options, by: undefined, parent: undefined }
      const spawned = this.#spawnInTime(order)
      const { address, outcome } = spawned instanceof Promise ? await spawned : spawned
      if (given.wait === false) {
        const room = this.#pendingStarts.add(address, outcome)
        if (room !== undefined) await room
        return address
      }
      await outcome
      if (options.on === undefined) this.#core.platform.taken?.(address.home)
      return address
    } catch (error) {
      if (isHost && (error instanceof NameTaken || isLoss(error))) throw error
      this.#core.emit('spawnFailed', { behavior: String(behavior?.name), error: this.#core.failures.portable(error) })
      throw error
    }
  }

  /** Starts a goroutine, in the name of an actor or of nobody; the outcome is its result. */
  goroutine(
    by: Cell | undefined,
    known: GoroutineValue,
    init: unknown[],
    options: SpawnOptions,
  ): { address: Address; outcome: Promise<unknown> } {
    const behavior = this.#core.upgrades.newest(known)
    const parent = by?.extra?.run === undefined ? by?.address : by.parent
    const started = this.#spawn({ call: 'go', behavior, init, options, by, parent })
    const { address, outcome } = started
    if (parent === undefined) return started
    const { directory, calls } = this.#core
    const child = directory.at(address)
    const elder = directory.at(parent)
    if (child !== undefined) {
      calls.childAdopted(parent, child)
    } else if (elder !== undefined) {
      const { more } = elder
      ;(more.away ??= new Map()).set(address.id, address)
      outcome.catch(() => more.away?.delete(address.id))
    }
    return started
  }

  #check(call: Call, behavior: BehaviorValue, options: SpawnOptions, parent?: Cell): Loaded {
    const core = this.#core
    // What belongs to a node serves until that has left, and needs children for it.
    if (core.closing || parent?.extra?.resident !== true) checkOpen(core, call)
    if (call === 'spawn') refuseGoroutine(call, behavior)
    if (typeof behavior !== 'object' || behavior === null || behavior[source] === undefined) {
      throw new InvalidCall(notABehavior('spawn', behavior))
    }
    checkParts(call, options, PARTS)
    const { on, name, pinned } = options
    if (on !== undefined) threadOf(core, on, call)
    if (name !== undefined && (typeof name !== 'string' || name === '')) {
      throw new InvalidCall(`${call}: a name is a string that is not empty, not ${inWords(name)}`)
    }
    if (pinned !== undefined && typeof pinned !== 'boolean') {
      throw new InvalidCall(`${call}: pinned is ${inWords(pinned)}; it must be true or false`)
    }
    return core.behaviors.load(behavior)
  }

  #spawn(order: Order): Started {
    const loaded = this.#check(order.call, order.behavior, order.options)
    return this.#spawnOn(this.#homeOf(order, loaded), loaded, order)
  }

  /** The thread that is meant, or suits. */
  #homeOf({ options: { on }, by, behavior }: Order, { protocol }: Loaded): number {
    const { platform, scheduler } = this.#core
    if (on !== undefined) return threadOf(this.#core, on, 'spawn')
    if (by !== undefined || isDispatcher(behavior)) return platform.thread
    return scheduler.balancer?.place(protocol) ?? platform.place()
  }

  /** Where a thread is being replaced, the spawn waits for that as long as an ask would. */
  #spawnInTime(order: Order): Started | Promise<Started> {
    const { platform, replacements, limits } = this.#core
    const loaded = this.#check(order.call, order.behavior, order.options)
    const home = this.#homeOf(order, loaded)
    if (!platform.awaited(home)) return this.#spawnOn(home, loaded, order)
    const settled = replacements.settled(() => this.#homeOf(order, loaded), platform.now() + limits.askDeadline)
    return settled.then(home => this.#spawnOn(home, this.#check(order.call, order.behavior, order.options), order))
  }

  #spawnOn(home: number, loaded: Loaded, order: Order): Started {
    const core = this.#core
    const { call, behavior, init, options, by, parent } = order
    const here = core.platform.thread
    if (home !== here || call === 'go') flush(by)
    if (home === here) {
      const cell = this.#here(loaded, init, parent, options, by)
      return { address: cell.address, outcome: outcomeOf(call, cell, by) }
    }
    const { protocol } = loaded
    this.checkDefined(behavior)
    core.copyFor(init, core, rootOf(behavior)) // says what cannot travel, with its path, before anything is numbered
    const address = core.directory.next(protocol, home)
    const parentRef = parent && new ActorRef(parent, undefined)
    const own = typeof init === 'object' && init !== null ? sealedFor(core, init, home) : init
    const from = behavior[source]
    const near = 'inner' in from && home < FIRST_FAR ? sealed(core, from) : from
    const found = home < FIRST_FAR ? near : farBehavior(from, protocol)
    const args: SpawnCall = [found, protocol.number, address.serial, own, parentRef, options.name, pinnedBy(options)]
    try {
      core.nodes.spawnedOn(home)
      return { address, outcome: core.calls.begin(home, call, args, true, by?.address) }
    } catch (error) {
      core.directory.takeBack(address)
      throw error
    }
  }

  #here(loaded: Loaded, init: unknown, parent: Address | undefined, options: SpawnOptions, by: Cell | undefined): Cell {
    const core = this.#core
    const address = core.directory.next(loaded.protocol, core.platform.thread)
    const cell = new Cell(core, address, 'placed', undefined, parent)
    if (init !== undefined) cell.init = core.copyFor(init, cell, rootOf(loaded.behavior))
    if (options.name !== undefined) cell.more.name = options.name
    cell.pinned = pinnedBy(options)
    this.place(cell, loaded, by)
    core.directory.add(cell)
    return cell
  }

  /** It has its behavior, and can begin. */
  place(cell: Cell, loaded: Loaded, by?: Cell): void {
    cell.loaded = loaded
    cell.status = 'placed'
    const { checkpoints, scheduler } = this.#core
    checkpoints.placed(cell)
    if (by === undefined) scheduler.enqueue(cell)
    else if (outboxOf(by) === undefined) scheduler.enqueueChild(cell, by)
    else this.#enqueueAfterCheckpoint(cell, by)
  }
  #enqueueAfterCheckpoint(cell: Cell, by: Cell): void {
    send(by, 0, () => this.#core.scheduler.enqueueChild(cell, by))
  }

  /** A spawn that came from another thread; resolves when the actor has started, or the goroutine ended. */
  receive(call: Call, spawned: SpawnCall, birth: number): Promise<unknown> {
    const [from, number, serial, init, parent, name, pinned] = spawned
    const core = this.#core
    const protocol = Array.isArray(from) ? protocolOf(core, from[1]) : core.behaviors.protocol(number)
    const address = core.directory.reach(protocol, birth, serial)
    core.directory.arrived(birth, serial)
    const cell = address && core.directory.at(address)
    if (cell?.status !== 'expected' || cell.onStart !== undefined || cell.extra?.run !== undefined)
      throw new InvalidCall(`${call}: this actor has been spawned before`)
    cell.parent = parent?.address
    if (parent !== undefined) core.stalls.noteGuest(parent.address.home)
    cell.pinned = pinned
    if (name !== undefined) cell.more.name = name
    const outcome = outcomeOf(call, cell, undefined)
    if (parent !== undefined && parent.address.home !== birth) core.calls.childAdopted(parent.address, cell)
    try {
      checkOpen(core, call, birth)
      const loaded = this.#loadedFrom(from, protocol)
      if (loaded === undefined) void this.#loadAndPlace(call, cell, spawned, protocol)
      else this.#placeReceived(call, cell, loaded, init)
    } catch (error) {
      this.#failReceived(call, cell, error)
    }
    return outcome
  }
  async #loadAndPlace(call: Call, cell: Cell, [from, , , init]: SpawnCall, protocol: Protocol): Promise<void> {
    const core = this.#core
    try {
      const loaded = Array.isArray(from)
        ? await core.upgrades.take(await nearSource(core, from[0]), protocol)
        : await core.upgrades.load(unsealedFrom(from, cell, cell.address.birth) as Source, protocol)
      this.#placeReceived(call, cell, loaded, init)
    } catch (error) {
      this.#failReceived(call, cell, error)
    }
  }
  #placeReceived(call: Call, cell: Cell, loaded: Loaded, init: unknown): void {
    cell.address.learn(loaded.protocol)
    cell.init = unsealedFrom(init, cell, cell.address.birth)
    checkStart(call, loaded.behavior, cell.init)
    if (cell.status === 'expected') this.place(cell, loaded)
  }
  #failReceived(call: Call, cell: Cell, error: unknown): void {
    const failure = error instanceof TroupeError ? error : this.#core.failures.fault(error, cell.address, call)
    beginStopping(cell, 'faulted', failure)
  }

  /** The behavior, if this thread has loaded it from that module. Its actor can then start in the same slice. */
  #loadedFrom(from: SpawnCall[0], protocol: Protocol): Loaded | undefined {
    const loaded = this.#core.upgrades.known(protocol)
    return 'url' in from && loaded?.behavior[source].url === from.url ? loaded : undefined
  }

  /** Another thread finds a behavior by its module and name, so what is found there must be this one. */
  protected checkDefined(behavior: BehaviorValue): void {
    const from = behavior[source]
    if ('inner' in from || defined(from) === behavior) return
    const text = `'${from.name}' is defined more than once in ${from.url}: other threads find a behavior by its name, so define it once, at module level`
    throw new InvalidCall(text)
  }
}

/** Settles with the start of an actor, or with the end of a goroutine. */
function outcomeOf(call: Call, cell: Cell, by: Cell | undefined): Promise<unknown> {
  if (call === 'go') return new Running(cell, by).ended
  return new Promise<void>((done, failed) => {
    cell.onStart = error => (error === undefined ? done() : failed(error))
  })
}

/** The options that all spawns have. Throws InvalidCall. */
function withoutWait(given: RootSpawnOptions): SpawnOptions {
  checkParts('spawn', given, ROOT_PARTS)
  if (!('wait' in given)) return given
  const { wait, on, name, pinned } = given
  if (wait === undefined || typeof wait === 'boolean') return { on, name, pinned }
  throw new InvalidCall(`spawn: wait is ${inWords(wait)}; it must be true or false`)
}

/** Who says where an actor shall be means it to stay there, unless it says otherwise. */
function pinnedBy({ on, pinned }: SpawnOptions): boolean | undefined {
  return pinned ?? (on === undefined ? undefined : true)
}

/** What an init is called in an error. */
function rootOf(behavior: BehaviorValue): string {
  return body in behavior ? `${behavior.name}: arguments` : 'init'
}
