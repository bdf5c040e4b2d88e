// Groups of actors that hosts make (hosting/hosted.ts), as one thread knows them: a name, and the way from here.
//
//   ref of a group ── its key's router, where this thread's gateway has named it ──▶ the actor of the key
//                 └── else this thread's gateway, an actor ──▶ wherever the group has the key now
//
// Invariants: what refs say of a group is its name and what its gateways are, so they outlast every thread and node
// that the group has been on. A thread has at most one gateway of a group, made when it first sends there; it never
// moves, and is not revived: another thread has its own. A router is used straight only when nothing waits at the
// gateway any more that was sent before, so the order of a sender's messages stays.
import type { Address } from '../actors/address.ts'
import { Cell } from '../turns/cell.ts'
import { GRACE } from '../supervision/shutdown.ts'
import { type ActorId, SpawnFailed } from '../errors.ts'
import { nearSource } from '../behaviors/by-name.ts'
import { ASK, type HeldFrame, kindIn, routedCopy, TELL, wordsOf } from '../frames/frame.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { type KeyedGroup, ROUTE, ROUTE_ONCE, STOP_KEY } from '../actors/keyed-ref.ts'
import { ownKeysOf } from '../actors/keys.ts'
import type { LiveRoute } from '../moving/live-route.ts'
import { beginStopping, requestStop } from '../supervision/lifecycle.ts'
import type { GroupThread } from './thread.ts'

/** ms between two looks at gateways that are to end. */
const PAUSE = 1

/** Of a slot of keys: an actor, or another group, by whose gateways it goes on. */
export type Router = Address | Group

export class Group implements KeyedGroup {
  readonly core: GroupThread
  readonly name: string
  /** What its gateways are. */
  readonly protocol: Protocol
  readonly #mayBeKey: boolean
  #gateway: Address | undefined = undefined
  #routers: readonly (Router | undefined)[] = []
  /** The protocol that its refs had last, and the name of the behavior within the outermost layer of that. */
  #refs: Protocol | undefined = undefined
  #innerName: string | undefined = undefined

  constructor(core: GroupThread, name: string, protocol: Protocol) {
    this.core = core
    this.name = name
    this.protocol = protocol
    this.#mayBeKey = name.includes('/')
  }

  /** Whom to send to what is for a key. */
  way(key: string): Address {
    const { length } = this.#routers
    const router = length === 0 ? undefined : this.#routers[slotOf(key, length)]
    if (router === undefined) return this.gateway
    if (router instanceof Group) return router.way(key)
    // one that is gone has a successor, which the gateway finds
    if (router.cell === undefined && this.core.unreachable(router) !== undefined) return this.gateway
    return router
  }
  userKey(key: string): string | undefined {
    const keyOfGroup = ownKeysOf(this.protocol.name)
    if (keyOfGroup === undefined && key !== '') return key
    return keyOfGroup?.(this.name) ?? this.core.groups.keyIn(this.name)
  }
  hasRefsOf(protocol: Protocol): void {
    if (protocol === this.#refs) return
    this.#refs = protocol
    const innerName = /^[^(]+\((.+)\)$/.exec(protocol.name)?.[1]
    if (innerName === undefined) return
    this.#innerName = innerName
    this.core.groups.layered.add(this)
  }
  /**
   * The host of the key `ann` in the group `accounts` is the group `accounts/ann`. Only while this thread has a gateway
   * of `accounts` can a message be on its way there.
   */
  outer({ name: behavior }: Protocol): Group | undefined {
    const { name, core } = this
    if (!this.#mayBeKey) return undefined
    for (const group of core.groups.layered) {
      const isKey = group.#innerName === behavior && name[group.name.length] === '/' && name.startsWith(group.name)
      if (isKey && group.#hasGateway) return group
    }
    return undefined
  }
  get #hasGateway(): boolean {
    const known = this.#gateway && this.core.directory.at(this.#gateway)
    return known !== undefined && known.status !== 'stopping'
  }
  /** This thread's, which is made now if there is none. */
  get gateway(): Address {
    if (this.#hasGateway) return this.#gateway!
    this.#routers = []
    return (this.#gateway = spawnGateway(this))
  }
  /** By the gateway, whenever it likes: whether these are used from now on. */
  route(by: Cell, routers: readonly (Router | undefined)[]): boolean {
    if (by.address !== this.#gateway || by.mailbox?.count || by.extra?.aside?.count) return false
    const before = this.#routers
    this.#routers = routers
    for (const [slot, router] of routers.entries()) {
      if (router !== undefined && router !== before[slot] && !(router instanceof Group))
        this.core.groups.serves(router, this)
    }
    return true
  }
}

/** The group of a ref: all of them are made here. */
export function groupOf(group: KeyedGroup): Group {
  return group as Group
}

export class Groups {
  readonly #core: GroupThread
  /** By name; those of one name that are of different kinds are different groups. */
  readonly #all = new Map<string, Group>()
  /** Of those whose keys are the users'. */
  readonly #keyedNames = new Set<string>()
  /** By router, also of those that have ended. */
  readonly #routers = new Map<ActorId, Group>()
  /** The groups whose behavior has a layer around it, which may be a host. */
  readonly layered = new Set<Group>()

  constructor(core: GroupThread) {
    this.#core = core
  }

  get(protocol: Protocol, name: string): Group {
    const key = `${protocol.name} ${name}`
    let group = this.#all.get(key)
    if (group !== undefined) return group
    this.#all.set(key, (group = new Group(this.#core, name, protocol)))
    if (ownKeysOf(protocol.name) === undefined) this.#keyedNames.add(name)
    return group
  }
  /** The key in `GROUP/KEY`, if this thread knows that group. */
  keyIn(id: string): string | undefined {
    for (let at = id.indexOf('/'); at >= 0; at = id.indexOf('/', at + 1))
      if (this.#keyedNames.has(id.slice(0, at))) return id.slice(at + 1)
    return undefined
  }
  /** That actor is, or was, a router of the group. */
  serves({ id }: Address, group: Group): void {
    this.#routers.set(id, group)
  }
  /** Whether it is the actor of a key, or a router of some. */
  isKeyed({ address, cell }: LiveRoute): boolean {
    return cell?.extra?.as !== undefined || this.#routers.has(address.id)
  }
  /**
   * What is for a router that has ended, or is lost, goes to this thread's gateway, in the order in which it has come:
   * false if it is none that is known here.
   */
  takeOver(to: Address, own: HeldFrame): boolean {
    if (this.#routers.size === 0 || this.#core.closing) return false
    const group = this.#routers.get(to.id)
    const [, head, , , method] = wordsOf(own)
    const kind = kindIn(head!)
    const name = kind === TELL || kind === ASK ? this.#core.platform.methods.text(method! & 0xffff) : ''
    if (group === undefined || ![ROUTE, ROUTE_ONCE, STOP_KEY].includes(name)) return false
    this.#core.inbound.takeIn(own, group.gateway.cell!)
    return true
  }
  /** The same for a frame that comes from another thread: its bytes are lent. */
  arrives(to: Address, bytes: Uint8Array, words: Int32Array, start: number, from: number): boolean {
    return (
      this.#routers.size > 0 && this.#routers.has(to.id) && this.takeOver(to, routedCopy(bytes, words, start, from))
    )
  }
  /** Ends all gateways of this thread, as `endSettled` does; resolves when that is done. */
  async end(): Promise<void> {
    const { directory, platform } = this.#core
    const patience = platform.now() + GRACE
    while ([...directory].some(isGateway)) {
      this.endSettled(platform.now() > patience)
      await this.#core.sleep(PAUSE)
    }
  }
  /**
   * Ends the gateways of this thread that have finished what they accepted: others count on it. `late`: also those that
   * have not.
   */
  endSettled(late: boolean): void {
    for (const cell of [...this.#core.directory]) {
      if (!isGateway(cell)) continue
      if (late) beginStopping(cell, 'stopped', undefined)
      else if (isSettled(cell)) requestStop(cell, false)
    }
  }
}

export function isGateway({ extra }: Cell): boolean {
  return extra?.group !== undefined
}

/**
 * Whether nothing waits for it, and it waits for nothing: a gateway that is not done has set a timer, or piped a
 * promise.
 */
function isSettled({ mailbox, extra }: Cell): boolean {
  return !mailbox?.count && extra!.empty && !extra!.timers?.size && !extra!.pipes?.size
}

/**
 * What is sent to it waits until its behavior is there: found by its name, as the group may have been made on another
 * node.
 */
function spawnGateway(group: Group): Address {
  const { core, name, protocol } = group
  const address = core.directory.next(protocol, core.platform.thread)
  const cell = new Cell(core, address, 'expected', name, undefined)
  cell.pinned = true
  cell.more.group = group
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
    const loaded = await core.upgrades.load(await nearSource(core, { name: protocol.name }), protocol)
    if (cell.status === 'expected') core.spawning.place(cell, loaded)
  } catch (error) {
    const text = `there is no way from here to '${cell.init as string}'`
    const failure = core.failures.make(SpawnFailed, text, error, address, 'started', 'no')
    beginStopping(cell, 'faulted', failure)
  }
}

/**
 * Which of so many slots a key has: FNV-1a of its UTF-16 units, with the bits mixed once more, as few slots use only
 * the low ones.
 */
export function slotOf(key: string, slots: number): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < key.length; at++) {
    const unit = key.charCodeAt(at)
    hash = Math.imul(hash ^ (unit & 255), 0x01000193)
    hash = Math.imul(hash ^ (unit >>> 8), 0x01000193)
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return ((hash ^ (hash >>> 16)) >>> 0) % slots
}
