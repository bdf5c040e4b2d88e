// Chooses the owner of a request that an actor or goroutine makes without naming one.
//
// The search for deadlocks assumes that a waiting owner does nothing else. That is wrong for a handler that fans out,
// for interleaved handlers and for background work: the others go on, and release what they hold. So such a request
// gets an owner of its own.
//
// Invariants:
// - Of the requests that share an owner, at most one waits, and at most one is for each semaphore.
// - Each incarnation of an actor is another owner, as the server may still have the grants of an earlier one.
import type { LockHolder } from '@troupe/actors/internal'

/** The open requests of one incarnation of an actor. */
interface OpenRequests {
  /** The incarnation's name as an owner. */
  name: string
  /** Those that the actor itself owns. */
  readonly owned: Set<DefaultOwner>
  /** How many have owners of their own. */
  concurrent: number
  lastNumber: number
}

/** By the actor's `ctx.signal`, which lasts as long as its requests can. */
const openRequests = new WeakMap<AbortSignal, OpenRequests>()
const nameOf = ({ id, incarnation }: LockHolder): string => (incarnation === undefined ? id : `${id} #${incarnation}`)

/** One request of an actor, from the choice of its owner until it has failed or its lock has ended. */
export class DefaultOwner {
  readonly #holder: LockHolder
  /** The name of the lock, if that is a semaphore. */
  readonly #semaphore: string | undefined
  readonly #open: OpenRequests
  #name = ''
  /** Who has the lock: nobody yet, a handler and after it the actor, background work, or nobody any more. */
  #status: 'waiting' | 'handler' | 'background' | 'ended' = 'waiting'
  #isScoped = false
  /** The piped promise that has acquired the lock, if that is known. */
  #pipe: object | undefined = undefined
  /** In background work: the request whose `using` has made this one, and the one that this one's `using` has made. */
  #outer: DefaultOwner | undefined = undefined
  #inner: DefaultOwner | undefined = undefined

  constructor(holder: LockHolder, semaphore: string | undefined) {
    this.#holder = holder
    this.#semaphore = semaphore
    this.#open = openRequests.get(holder.signal) ?? {
      name: nameOf(holder),
      owned: new Set(),
      concurrent: 0,
      lastNumber: 0,
    }
    openRequests.set(holder.signal, this.#open)
  }

  /** True if the choice must wait until the handler has yielded, and so has had its chance to pipe the request. */
  get dependsOnHandler(): boolean {
    return this.#open.owned.size > 0 && !this.#holder.isBackground()
  }
  /** Returns the name of the owner. Call it once. */
  choose(): string {
    const open = this.#open
    const { enclosing } = this.#holder
    if (enclosing instanceof DefaultOwner && this.#mayNestIn(enclosing)) {
      this.#outer = enclosing
      enclosing.#inner = this
      this.#name = enclosing.#name
    } else {
      const isAlone = open.concurrent === 0 && open.owned.values().every(earlier => this.#continues(earlier))
      this.#name = isAlone ? open.name : this.#newName()
    }
    if (this.#name === open.name) open.owned.add(this)
    else open.concurrent++
    return this.#name
  }
  #newName(): string {
    return `${nameOf(this.#holder)} #${++this.#open.lastNumber}`
  }
  get name(): string {
    return this.#name
  }
  /** In place of `choose` and `onGranted`, for a lock that has come with the actor's state under this owner's `name`. */
  resume(name: string): void {
    const open = this.#open
    this.#name = name
    this.#status = 'handler'
    if (/ #\d+$/.test(name)) return void open.concurrent++
    // The actor keeps its name along with the lock, so that the server still finds its deadlocks.
    open.name = name
    open.owned.add(this)
  }
  #mayNestIn(enclosing: DefaultOwner): boolean {
    if (enclosing.#open !== this.#open || enclosing.#status === 'ended' || enclosing.#inner !== undefined) return false
    for (let outer: DefaultOwner | undefined = enclosing; outer !== undefined; outer = outer.#outer)
      if (this.#sharesSemaphore(outer)) return false
    return true
  }
  /** True if the code that has the `earlier` lock waits for this request. */
  #continues(earlier: DefaultOwner): boolean {
    if (earlier.#status === 'waiting' || this.#sharesSemaphore(earlier)) return false
    if (earlier.#status === 'background')
      return earlier.#pipe !== undefined && earlier.#pipe === this.#holder.solePipe()
    const hasOutlivedHandler = earlier.#isScoped && earlier.#holder.isBackground()
    return !hasOutlivedHandler && !earlier.#holder.isInterleaved() && !this.#holder.isBackground()
  }
  #sharesSemaphore(other: DefaultOwner): boolean {
    return this.#semaphore !== undefined && this.#semaphore === other.#semaphore
  }

  onGranted(): void {
    this.#status = this.#holder.isBackground() ? 'background' : 'handler'
    if (this.#status === 'background') this.#pipe = this.#holder.solePipe()
  }
  /** Notes that the lock ends with a block of code, and so never passes to the actor. */
  onScoped(): void {
    this.#isScoped = true
  }
  /** Runs the function of `using`. In background work, the requests that it makes get the owner of this one. */
  enclose<T>(work: () => T): T {
    if (this.#status !== 'background') return work()
    this.#pipe = undefined
    return this.#holder.enclose(this, work)
  }
  /** `isAbandoned`: the server may keep the grant for a while, as after a rollback or a lapsed lease. */
  onEnded(isAbandoned = false): void {
    this.#status = 'ended'
    if (this.#outer !== undefined) this.#outer.#inner = undefined
    if (!this.#open.owned.delete(this)) this.#open.concurrent--
    else if (isAbandoned && this.#open.owned.size === 0) this.#open.name = this.#newName()
  }
}
