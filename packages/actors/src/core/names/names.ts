// Claims, releases and looks up actor names on one thread. The main thread lists the names of its process, and holds the
// table that decides (name-table.ts), so host threads call through it. A node has core/cluster/names.ts, which extends this.
//
// Invariants:
// - A name belongs to one actor at a time, from before its start until it has stopped.
// - Each behavior has its own namespace, so a lookup finds the protocol that it asked for.
// - If two actors get the same name nonetheless, the later claim loses, and a `nameLost` event is emitted.
import type { Address } from '../actors/address.ts'
import { ActorRef } from '../actors/ref.ts'
import { type BehaviorValue, notABehavior } from '../behaviors/definition.ts'
import { nameKey } from '../behaviors/protocol.ts'
import { InvalidCall, NameTaken } from '../errors.ts'
import { withTimeout } from '../timeout.ts'
import { keyOf, NameTable } from './name-table.ts'
import type { ThreadWithNameRegistry } from './thread.ts'

/** A registered name whose actor lives in this process, as the main thread tracks it. */
export interface LocalName {
  readonly name: string
  readonly address: Address
  /** False until the name registry has confirmed the actor's first registration of the name. */
  isGranted: boolean
  firstClaim?: Promise<void>
  /** The time at which the named actor arrived from another node, or was last confirmed to be in this process. */
  readonly since?: number
  /** True while the actor's move to this process may still be undone. */
  readonly isArriving?: true
  /** Set while the actor's thread is lost: the replacement thread that may revive the actor. */
  replacement?: number | undefined
}

export class Names {
  readonly #core: ThreadWithNameRegistry
  readonly #table: NameTable
  /** On the main thread: the names of this process, by actor id. Two actors may have one name until the table decides. */
  protected readonly local = new Map<string, LocalName>()
  protected readonly isMain: boolean

  constructor(core: ThreadWithNameRegistry) {
    this.#core = core
    this.#table = new NameTable(core)
    this.isMain = core.platform.thread === 0
  }

  /** The thread to which this thread sends its name requests. */
  get registryThread(): number {
    return 0
  }

  // ── for the actors of this thread ─────────────────────────────────────────────────────────────────────────────

  async claim(name: string, address: Address): Promise<void> {
    await (this.isMain ? this.claimNew(name, address) : this.#core.calls.ask(0, 'claim', [name, refTo(address), true]))
  }
  /** Releases a name. Unless all threads see it as free at once, returns a promise that resolves when they do. */
  release(name: string, address: Address): Promise<void> | undefined {
    const { calls, limits } = this.#core
    if (this.isMain) return this.releaseLocal(name, address)
    const released = calls.ask(0, 'release', [name, refTo(address)])
    return withTimeout(this.#core, limits.askDeadline, released).then(ignore, ignore)
  }
  /** Claims an actor's name again, after a liveness probe has found the actor on this thread. */
  confirm(name: string, address: Address): void {
    this.moved(name, address, this.#core.platform.thread)
  }
  /** Announces a named actor that comes from another node, so it does nothing outside a cluster. */
  arriving(_name: string, _address: Address): void {}
  /** Tells the main thread that a named actor lives on the thread `to`. */
  moved(name: string, address: Address, to: number): void {
    const { calls, platform } = this.#core
    if (this.isMain) this.movedBy(name, address, to, platform.now())
    else calls.ask(0, 'nameMoved', [name, refTo(address), to, platform.now()]).catch(ignore)
  }

  async find(behavior: BehaviorValue, name: string): Promise<Address | undefined> {
    if (typeof behavior?.name !== 'string') throw new InvalidCall(notABehavior('lookup', behavior))
    return this.findFor(nameKey(behavior.name, name))
  }
  /** Looks up a named actor at the main thread, which answers even after a close: all names are free then. */
  async findFor(key: string): Promise<Address | undefined> {
    if (this.isMain) return this.#table.find(key)
    return ((await this.#core.calls.ask(0, 'find', [key])) as ActorRef | undefined)?.address
  }

  // ── on the main thread, for its process ───────────────────────────────────────────────────────────────────────

  /** Enters a name in the table. Rejects with NameTaken. `isNew`: the actor has not had the name before. */
  protected async register({ name, address }: LocalName, isNew: boolean): Promise<void> {
    this.#table.claim(name, address, isNew, 0)
  }
  /** False if this record of a name is stale: its actor has ended or left the process, or a newer one replaced it. */
  protected isCurrent(local: LocalName): boolean {
    return this.local.get(local.address.id) === local
  }
  /**
   * Registers a new actor name, once. A worker thread may ask this thread twice: as its main thread, and as the name
   * registry.
   */
  protected async claimNew(name: string, address: Address): Promise<void> {
    const known = this.local.get(address.id)
    if (known !== undefined) return known.firstClaim
    const local: LocalName = { name, address, isGranted: false }
    this.local.set(address.id, local)
    await (local.firstClaim = this.register(local, true).catch((error: unknown) => {
      if (this.isCurrent(local)) this.forget(name, address)
      throw error
    }))
  }
  protected async claimAgain(local: LocalName): Promise<void> {
    try {
      await this.register(local, false)
    } catch (error) {
      if (error instanceof NameTaken && this.isCurrent(local)) this.lose(local, error)
    }
  }
  protected lose({ name, address }: LocalName, error: NameTaken): void {
    this.forget(name, address)
    this.#core.emit('nameLost', { actor: address.id, name, error: this.#core.failures.portable(error) })
  }
  protected forget(_name: string, address: Address): void {
    this.local.delete(address.id)
  }
  protected releaseLocal(name: string, address: Address): Promise<void> | undefined {
    this.forget(name, address)
    this.#table.release(name, address)
    return undefined
  }
  /** True if a report about an actor's name is stale: the main thread has already read of a later one. */
  protected isOutdated({ id }: Address, at: number): boolean {
    return (this.local.get(id)?.since ?? -Infinity) > at
  }

  // ── calls from other threads ──────────────────────────────────────────────────────────────────────────────────

  /** Handles the report that a named actor lived on the thread `_to` at the time `at`. */
  movedBy(name: string, address: Address, _to: number, at: number): void {
    if (this.isOutdated(address, at)) return
    this.forget(name, address)
    const local: LocalName = { name, address, isGranted: true, since: at }
    this.local.set(address.id, local)
    void this.claimAgain(local)
  }
  /** Handles another thread's request to register an actor's name. `isNew`: the actor has not had the name before. */
  claimBy(name: string, address: Address, isNew: boolean, _from: number): void | Promise<void> {
    // A worker thread claims an old name only behind its `nameMoved` call, which has done the work.
    return isNew ? this.claimNew(name, address) : undefined
  }
  releaseBy(name: string, address: Address, _from: number): Promise<void> | false | undefined {
    return this.releaseLocal(name, address)
  }
  findBy(key: string, _from: number): Promise<Address | undefined> {
    return this.findFor(key)
  }

  // ── threads that are lost ─────────────────────────────────────────────────────────────────────────────────────

  /** Records the replacement of a lost thread. Named actors keep their names until it has tried to revive them. */
  onReplaced(thread: number, replacement: number): void {
    for (const local of this.local.values()) {
      if (local.replacement === thread || this.#core.routes.threadIdOf(local.address) === thread)
        local.replacement = replacement
    }
  }
  /**
   * Handles the end of a revival on `replacement`. `keys` are the names of the revived actors. The lost thread's other
   * named actors are probed, and their names freed if they have stopped.
   */
  revived(replacement: number, keys: readonly string[]): void {
    const revived = new Set(keys)
    for (const local of [...this.local.values()]) {
      if (local.replacement === undefined) void this.#releaseIfEnded(local)
      if (local.replacement !== replacement) continue
      local.replacement = undefined
      if (!revived.has(keyOf(local.name, local.address))) this.#core.calls.named(local.address, local.name)
    }
  }
  /** Frees the names of a lost thread that has no replacement. */
  lostThread(thread: number): void {
    for (const local of [...this.local.values()]) {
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

export function refTo(address: Address): ActorRef {
  return new ActorRef(address, undefined)
}
