// One thread's view of the actor groups that hosts create (hosting/hosted.ts): each group's name and routes.
//
//   ref of a group ── the key's router, if this thread's proxy has published it ──▶ the actor of the key
//                 └── else this thread's proxy, an actor ──▶ wherever the group has the key now
//
// Invariants:
// - A ref holds only the group's name and the protocol of its proxies, so it outlives every thread and node.
// - A thread has at most one proxy per group, spawned at the first send. A proxy never moves and is not revived.
// - A router is used directly only when no earlier message waits at the proxy, so each sender's order is kept.
import type { Address } from '../actors/address.ts'
import { Cell } from '../turns/cell.ts'
import { CLOSE_GRACE_MS } from '../closing/shutdown.ts'
import { type ActorId, SpawnFailed } from '../errors.ts'
import { findLocalSource } from '../behaviors/by-name.ts'
import { ASK, type HeldFrame, kindIn, routedCopy, TELL, wordsOf } from '../frames/frame.ts'
import { nameKey, type Protocol } from '../behaviors/protocol.ts'
import { type KeyedGroup, ROUTE, ROUTE_ONCE, STOP_KEY } from '../actors/keyed-ref.ts'
import { joinLayers, layersIn, traitsOf } from '../behaviors/traits.ts'
import type { LiveRoute } from '../moving/live-route.ts'
import { beginStopping, requestStop } from '../supervision/stop.ts'
import { SpawnedGroups } from './spawned-groups.ts'
import type { GroupThread } from './thread.ts'
import { slotOf } from './key-slot.ts'

/**
 * The pause between two checks whether this thread's group proxies (actors that forward keyed messages) have stopped.
 */
const POLL_INTERVAL_MS = 1

/**
 * The next hop for the keys of one hash slot of a group: a router actor, or another group that routes the message
 * further.
 */
export type GroupRouter = Address | Group

export class Group implements KeyedGroup {
  readonly core: GroupThread
  readonly name: string
  /** The protocol of the group's proxies: the actors, one per thread, that forward messages to wherever a key lives. */
  readonly protocol: Protocol
  readonly #mayBeKey: boolean
  #proxy: Address | undefined = undefined
  #routers: readonly (GroupRouter | undefined)[] = []
  /** Maps an actor's key to the index of its router in `#routers`. */
  #slotOf: typeof slotOf = slotOf
  /**
   * By actor id: those of `#routers` that have ended or were last seen on a lost node, with their last epoch. Without
   * this, their messages would go to their origin, which may know nothing of the group and would drop them.
   */
  readonly #gone = new Map<ActorId, number>()
  /**
   * The protocol (behavior name and handlers) last seen on a ref of this group, as a cache key; and the name of the
   * behavior inside its outermost wrapper.
   */
  refsProtocol: Protocol | undefined = undefined
  #innerName: string | undefined = undefined

  constructor(core: GroupThread, name: string, protocol: Protocol) {
    this.core = core
    this.name = name
    this.protocol = protocol
    this.#mayBeKey = name.includes('/')
  }

  /**
   * Returns the actor to which messages for `key` are sent: the router of the key's hash slot if known, else this
   * thread's forwarding proxy for the group.
   */
  firstHop(key: string): Address {
    const { length } = this.#routers
    const router = length === 0 ? undefined : this.#routers[this.#slotOf(key, length)]
    if (router === undefined) return this.proxy
    if (router instanceof Group) return router.firstHop(key)
    if (router.cell !== undefined) return router
    // If the key's router actor is gone, send to the group's local proxy, which finds the new one.
    const isGone = this.core.unreachable(router) !== undefined || (this.#gone.size > 0 && this.#gone.has(router.id))
    return isGone ? this.proxy : router
  }
  /** The routers that this thread sends to directly. */
  get routers(): Address[] {
    return this.#routers.filter(router => router !== undefined && !(router instanceof Group)) as Address[]
  }
  /** Returns false if the actor is none of `routers`. */
  noteGone({ address, epoch }: LiveRoute): boolean {
    if (!this.routers.some(router => router.equals(address))) return false
    this.#gone.set(address.id, epoch)
    return true
  }
  /** Returns the last epoch of a router that is gone, unless this thread knows of a later move. */
  epochIfGone(router: Address): number | undefined {
    const epoch = this.#gone.get(router.id)
    const { present, route } = this.core.routes.of(router)
    return epoch !== undefined && present === undefined && (route?.epoch ?? 0) <= epoch ? epoch : undefined
  }
  userKey(key: string): string | undefined {
    const keyOfGroup = traitsOf(this.protocol)?.userKey
    if (keyOfGroup === undefined && key !== '') return key
    return keyOfGroup?.(this.name) ?? this.core.groups.keyIn(this.name)
  }
  hasRefsOf(protocol: Protocol): void {
    if (protocol === this.refsProtocol) return
    this.refsProtocol = protocol
    const layers = layersIn(protocol)
    if (layers.length === 1) return
    this.#innerName = joinLayers(layers.slice(1))
    this.core.groups.layered.add(this)
  }
  /**
   * Finds the keyed group of which this group implements one key: the group `accounts/ann` implements the key `ann` of
   * `accounts`. Only groups with a proxy on this thread count, since only then can an earlier message be in flight
   * through them.
   */
  outer({ name: behavior }: Protocol): Group | undefined {
    const { name, core } = this
    if (!this.#mayBeKey) return undefined
    for (const group of core.groups.layered) {
      const isKey = group.#innerName === behavior && name[group.name.length] === '/' && name.startsWith(group.name)
      if (isKey && group.#hasProxy) return group
    }
    return undefined
  }
  get #hasProxy(): boolean {
    const known = this.#proxy && this.core.directory.at(this.#proxy)
    return known !== undefined && known.status !== 'stopping'
  }
  /**
   * The actor on this thread that forwards the group's messages to wherever their key lives. It is spawned on demand.
   */
  get proxy(): Address {
    if (this.#hasProxy) return this.#proxy!
    this.#routers = []
    return (this.#proxy = spawnProxy(this))
  }
  /**
   * Installs the routers that the proxy `by` publishes, so that senders can bypass it. Returns false if `by` is no
   * longer this group's proxy, or still has messages queued, which would be overtaken.
   */
  route(by: Cell, routers: readonly (GroupRouter | undefined)[], slotOfKey: typeof slotOf = slotOf): boolean {
    if (by.address !== this.#proxy || by.mailbox?.count || by.extra?.interleavedQueue?.count) return false
    const before = this.#routers
    this.#routers = routers
    this.#slotOf = slotOfKey
    for (const [slot, router] of routers.entries()) {
      if (router !== undefined && router !== before[slot] && !(router instanceof Group))
        this.core.groups.serves(router, this)
    }
    if (this.#gone.size > 0) {
      const gone = new Set(this.routers.filter(router => this.epochIfGone(router) !== undefined).map(({ id }) => id))
      for (const id of this.#gone.keys()) if (!gone.has(id)) this.#gone.delete(id)
    }
    return true
  }
}

export class Groups {
  readonly #core: GroupThread
  /**
   * The actor groups that this thread knows, by the behavior of their proxies and their name. Groups of one name with
   * different behaviors are distinct.
   */
  readonly #all = new Map<string, Group>()
  /** The names of the groups whose keys are chosen by users. */
  readonly #keyedNames = new Set<string>()
  /** The group of each router, by actor id, including routers that have stopped. */
  readonly #routers = new Map<ActorId, Group>()
  /**
   * The groups whose behavior is wrapped, and so may host each key as an inner group of its own (see `Group.outer`).
   */
  readonly layered = new Set<Group>()
  readonly spawned: SpawnedGroups

  constructor(core: GroupThread) {
    this.#core = core
    this.spawned = new SpawnedGroups(core)
  }

  get(protocol: Protocol, name: string): Group {
    const key = nameKey(protocol.name, name)
    let group = this.#all.get(key)
    if (group !== undefined) return group
    this.#all.set(key, (group = new Group(this.#core, name, protocol)))
    if (traitsOf(protocol)?.userKey === undefined) this.#keyedNames.add(name)
    return group
  }
  /** Returns KEY from an id of the form `GROUP/KEY`, if this thread knows that keyed group. */
  keyIn(id: string): string | undefined {
    for (let at = id.indexOf('/'); at >= 0; at = id.indexOf('/', at + 1))
      if (this.#keyedNames.has(id.slice(0, at))) return id.slice(at + 1)
    return undefined
  }
  /**
   * Records that an actor is a router of the group, so that its messages can go to the proxy if it stops or is lost.
   */
  serves({ id }: Address, group: Group): void {
    this.#routers.set(id, group)
  }
  /** Returns the group (one actor per key) whose calls are forwarded by this actor, if this thread knows it. */
  groupOf({ id, present }: Address): KeyedGroup | undefined {
    return present?.extra?.group ?? this.#routers.get(id)
  }
  /** The routers that this thread sends to, and whose spawning thread is gone. */
  inheritedRouters(): Address[] {
    const { peers } = this.#core
    return [...this.#all.values()].flatMap(({ routers }) => routers.filter(({ home }) => peers.hasLost(home)))
  }
  /** Hands a router's held and later messages to the proxy, as it has ended or was last seen on a lost node. */
  noteGone(route: LiveRoute): void {
    const { address, frames } = route
    if (this.#routers.get(address.id)?.noteGone(route) !== true) return
    for (const frame of frames.drain(frames.count)) if (!this.takeOver(address, frame)) frames.push(frame)
  }
  /** True if a router is known to be gone. It may have left a lost node in time, so this also asks for its location. */
  isGone(router: Address): boolean {
    const epoch = this.#routers.get(router.id)?.epochIfGone(router)
    if (epoch !== undefined) this.#core.routes.locate(router, epoch)
    return epoch !== undefined
  }
  /**
   * True if the route leads to a keyed (virtual) actor or to a router of such actors. Asks to those wait, rather than
   * fail, while their move to an unreachable node is unconfirmed.
   */
  isKeyed({ address, cell }: LiveRoute): boolean {
    return cell?.extra?.as !== undefined || this.#routers.has(address.id)
  }
  /**
   * Redirects a keyed message whose router actor has stopped or is lost to the group's proxy on this thread, in arrival
   * order. Returns false if the target is not a known router, or the frame is not such a message.
   */
  takeOver(to: Address, frame: HeldFrame): boolean {
    if (this.#routers.size === 0 || this.#core.phase.isStoppingAll) return false
    const group = this.#routers.get(to.id)
    const [, head, , , method] = wordsOf(frame)
    const kind = kindIn(head!)
    const name = kind === TELL || kind === ASK ? this.#core.platform.methods.text(method! & 0xffff) : ''
    if (group === undefined || ![ROUTE, ROUTE_ONCE, STOP_KEY].includes(name)) return false
    this.#core.inbound.takeIn(frame, group.proxy.cell!)
    return true
  }
  /**
   * Redirects another thread's frame for a stopped or lost router actor to the group's local proxy, and returns true if
   * it did. The bytes are borrowed, so the frame is copied.
   */
  arrives(to: Address, bytes: Uint8Array, words: Int32Array, start: number, from: number): boolean {
    return (
      this.#routers.size > 0 &&
      this.#routers.has(to.id) &&
      this.takeOver(to, routedCopy(this.#core.platform, bytes, words, start, from))
    )
  }
  /**
   * Stops this thread's group proxies once they have forwarded their messages, or after a grace period. Resolves when
   * all have stopped.
   */
  async end(): Promise<void> {
    const { directory, platform } = this.#core
    const graceEnd = platform.now() + CLOSE_GRACE_MS
    while ([...directory].some(isGroupProxy)) {
      this.endSettled(platform.now() > graceEnd)
      await this.#core.sleep(POLL_INTERVAL_MS)
    }
  }
  /**
   * Stops this thread's group proxies that have no messages left to forward. With `force`, also stops the busy ones.
   */
  endSettled(force: boolean): void {
    for (const cell of [...this.#core.directory]) {
      if (!isGroupProxy(cell)) continue
      if (force) beginStopping(cell, 'stopped', undefined)
      else if (isSettled(cell)) requestStop(cell, false)
    }
  }
}

export function isGroupProxy({ extra }: Cell): boolean {
  return extra?.group !== undefined
}

/** True if a proxy has no queued messages and no pending work. A busy proxy always has a turn, a timer or a piped promise. */
export function isSettled({ turn, mailbox, extra }: Cell): boolean {
  return turn === undefined && !mailbox?.count && extra!.empty && !extra!.timers?.size && !extra!.pipes?.size
}

/**
 * Spawns a group's proxy. Messages queue until its behavior is loaded, by name, since the group may come from another
 * node.
 */
function spawnProxy(group: Group): Address {
  const { core, name, protocol } = group
  const address = core.directory.next(protocol, core.platform.thread)
  const cell = new Cell(core, address, 'expected', name, undefined)
  cell.pinned = true
  cell.ensureExtra().group = group
  cell.onStart = error => {
    if (error !== undefined) core.emit('spawnFailed', { behavior: protocol.name, error: core.failures.portable(error) })
  }
  core.directory.add(cell)
  const known = core.upgrades.known(protocol)
  if (known !== undefined) core.spawning.place(cell, known)
  else void load(core, cell)
  return address
}
async function load(core: GroupThread, cell: Cell): Promise<void> {
  const { address } = cell
  const { protocol } = address
  try {
    const loaded = await core.upgrades.load(await findLocalSource(core, { name: protocol.name }, protocol), protocol)
    if (cell.status === 'expected') core.spawning.place(cell, loaded)
  } catch (error) {
    const text = `there is no way from here to '${cell.init as string}'`
    const failure = core.failures.make(SpawnFailed, text, error, address, 'started', 'no')
    beginStopping(cell, 'faulted', failure)
  }
}
