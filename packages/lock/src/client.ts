// What users hold: `mutex`, `semaphore`, `readWrite`. Each is a name at a lock server, and plain enough to be made anew
// for each use.
//
// Invariants: a request has one id, however often it is sent, so that a lost reply costs no permit; whoever stops
// waiting, for whatever reason, says so, and the server takes back what it may have granted meanwhile. The lease of a
// lock that is given out counts from an ask that did not wait. Nobody is asked to wait longer than STAY at a time: a
// client that has died leaves the queue when it has not asked again for as long.
import { Expired, InvalidCall, MailboxFull, MoveInDoubt, NodeLost, type Ref, ThreadLost } from '@troupe/actors'
import { lasting, lifeOf, localNodeOf } from '@troupe/actors/hosting'
import type { AcquireMore, Grant } from './lock-server.ts'
import { type LockPlatform, platformOf } from './client-platform.ts'
import { HeldLock, RENEWAL } from './held-lock.ts'
import { ALL } from './lock.ts'
import { requestId, type ServerReport } from './lock-report.ts'
import { Busy, checkOptions, lockErrorOf, LockLost, WaitTimeout } from './lock-errors.ts'

export type { Grant }

/**
 * The methods of a lock server. `Ref<typeof lockServer>` is a `Ref<LockServer>`. Programs call only `inspect`; `mutex`
 * and its like call the others.
 */
export interface LockServer {
  /** Asks for a lock. The reply comes when it is granted. `wait` and `lease` are in ms. */
  acquire(name: string, wait: number, lease: number, more?: AcquireMore): Grant
  /** Makes the lease end `lease` ms from now. `false`: this token no longer holds the lock. */
  renew(name: string, token: bigint, lease: number): boolean
  /** Gives the lock back. `false`: this token no longer holds it. */
  release(name: string, token: bigint, id?: string): boolean
  /** Withdraws a request, whether it waits or was granted. */
  giveUp(id: string): void
  /** Who holds and who waits, and for how long: for one lock, or for the first 1,000. */
  inspect(name?: string): ServerReport
}

/** The options of `acquire`, `tryAcquire` and `using`. */
export interface AcquireOptions {
  /** How long to wait for the lock, in ms. With 0, a lock that is taken is rejected with Busy. @default no limit */
  wait?: number
  /**
   * After how many ms the lock is free again if its holder is silent. A held lock is renewed in time.
   * @default 10,000
   */
  lease?: number
  /** Aborting it ends the wait, with Aborted. @default none */
  signal?: AbortSignal
}
/** The same for a semaphore. */
export interface PermitOptions extends AcquireOptions {
  /** How many permits to take at once. @default 1 */
  permits?: number
}

/** The last argument of `mutex`, `semaphore` and `readWrite`. */
export interface LockOptions {
  /**
   * Who asks, for the search for deadlocks. Set it if one actor runs several turns at a time.
   * @default the actor or goroutine that holds the ref; elsewhere each request by itself
   */
  owner?: string
  /**
   * For how many ms nobody else gets the lock after its lease has run out or its holder has died. Use it for resources
   * that cannot check tokens.
   * @default 0
   */
  delay?: number
  /** Whether the lease is renewed while the lock is held. @default `true` */
  renew?: boolean
  /** The clock, timers and ids to use. @default those of Node.js, or of the simulation */
  platform?: LockPlatform
}

/** What `mutex` and `semaphore` return, and each side of a read-write lock. */
export interface Mutex<Options extends AcquireOptions = AcquireOptions> {
  /** The name of the lock. */
  readonly name: string
  /**
   * Waits for the lock. Requests are served in order. Rejects with WaitTimeout, Busy, LockReentered, LockCycle,
   * LockMismatch, LockTableFull or Aborted, or with what happened to the lock server.
   */
  acquire(options?: Options): Promise<HeldLock>
  /** The lock, or `undefined` if somebody else has it. */
  tryAcquire(options?: Omit<Options, 'wait'>): Promise<HeldLock | undefined>
  /**
   * Runs `work` while it holds the lock, then gives it back. Rejects with LockLost if the lock was lost before `work`
   * had ended.
   */
  using<T>(work: (lock: HeldLock) => T, options?: Options): Promise<Awaited<T>>
}
/** A read-write lock. */
export interface ReadWrite {
  /** The name of the lock. */
  readonly name: string
  /** Acquires the lock to read. Many can hold it at the same time. */
  readonly read: Mutex
  /** Acquires the lock to write. Only one can hold it, and nobody reads meanwhile. */
  readonly write: Mutex
}

/**
 * A lock that one holder at a time can have: `await mutex(locks, 'payments').using(async lock => …)`. `locks` is the
 * ref of a lock server.
 */
export function mutex(locks: Ref<LockServer>, name: string, options: LockOptions = {}): Mutex {
  return new Acquirer({ ...options, locks, name, permits: 1, all: false }, options)
}
/** A lock with `permits` permits. A request for several gets them together, and later requests do not overtake it. */
export function semaphore(
  locks: Ref<LockServer>,
  name: string,
  permits: number,
  options: LockOptions = {},
): Mutex<PermitOptions> {
  if (!Number.isInteger(permits) || permits < 1 || permits >= ALL)
    throw new InvalidCall(`semaphore '${name}': permits is ${String(permits)}; it must be a whole number, 1 or more`)
  return new Acquirer({ ...options, locks, name, permits, all: false }, options)
}
/** A lock that many can hold to read, or one to write. Requests are served in order, so neither side starves. */
export function readWrite(locks: Ref<LockServer>, name: string, options: LockOptions = {}): ReadWrite {
  const of = (all: boolean): Mutex => new Acquirer({ ...options, locks, name, permits: ALL, all }, options)
  return { name, read: of(false), write: of(true) }
}

interface Target extends LockOptions {
  readonly locks: Ref<LockServer>
  readonly name: string
  readonly permits: number
  /** Whether a request wants all of them. */
  readonly all: boolean
}

const LEASE = 10_000
/**
 * ms for which a request waits at the server before it is asked again; a server without news of it forgets it after
 * twice that.
 */
const STAY = 15_000
/** ms that a reply may be under way. */
const SLACK = 1_000
/** ms before a server that was lost is asked again. */
const PAUSE = 50

const ACQUIRE = ['wait', 'lease', 'signal', 'permits'] satisfies (keyof PermitOptions)[]
const LOCK = ['owner', 'delay', 'renew', 'platform'] satisfies (keyof LockOptions)[]

class Acquirer implements Mutex<PermitOptions> {
  readonly name: string
  readonly #target: Target
  constructor(target: Target, options: LockOptions) {
    if (typeof target.name !== 'string' || target.name === '')
      throw new InvalidCall(`a lock's name must be a string that is not empty, and not ${String(target.name)}`)
    if (typeof target.locks?.ask !== 'object')
      throw new InvalidCall(`lock '${target.name}': the first argument must be the ref of a lock server`)
    checkOptions(`lock '${target.name}'`, options, LOCK)
    this.name = target.name
    this.#target = target
  }

  async acquire(options: PermitOptions = {}): Promise<HeldLock> {
    checkOptions(`lock '${this.name}'`, options, ACQUIRE)
    const { wait = Infinity, lease = LEASE, signal, permits = 1 } = options
    if (!(wait >= 0)) throw new InvalidCall(`lock '${this.name}': wait is ${String(wait)}; it must be a number of ms`)
    const target = this.#target
    const wants = target.all ? target.permits : permits
    return await new Acquisition(target, wants, wait, lease, signal).run()
  }
  async tryAcquire(options: Omit<PermitOptions, 'wait'> = {}): Promise<HeldLock | undefined> {
    try {
      return await this.acquire({ ...options, wait: 0 })
    } catch (error) {
      if (Busy.is(error)) return undefined
      throw error
    }
  }
  async using<T>(work: (lock: HeldLock) => T, options: PermitOptions = {}): Promise<Awaited<T>> {
    const lock = await this.acquire(options)
    let isHeld = false
    try {
      const result = await work(lock)
      isHeld = lock.remaining() > 0
      if (isHeld) return result
      const { reason } = lock.signal
      if (!(LockLost.is(reason) && reason.data.why === 'released')) throw reason
      return result
    } finally {
      await lock.release()
    }
  }
}

/** One request, until it is granted or given up. */
class Acquisition {
  readonly #target: Target
  readonly #wants: number
  readonly #lease: number
  readonly #wait: number
  readonly #signal: AbortSignal | undefined
  readonly #life: AbortSignal | undefined
  readonly #platform: LockPlatform
  readonly #id: string
  readonly #begun: number

  constructor(target: Target, wants: number, wait: number, lease: number, signal: AbortSignal | undefined) {
    this.#target = target
    this.#wants = wants
    this.#wait = wait
    this.#lease = lease
    const life = lifeOf(target.locks)
    this.#life = life
    this.#signal = signal && life ? AbortSignal.any([signal, life]) : (signal ?? life)
    this.#platform = target.platform ?? platformOf(target.locks)
    this.#id = requestId(this.#platform.id(), localNodeOf(target.locks))
    this.#begun = this.#platform.now()
  }

  async run(): Promise<HeldLock> {
    let retried = false
    for (let known: bigint | undefined; ;) {
      const sent = this.#platform.now()
      const left = Math.max(0, this.#begun + this.#wait - sent)
      const deadline = Math.min(left, STAY) + SLACK
      try {
        const grant = await this.#ask(left, deadline)
        // who has waited cannot know for how long it has had the lock: asked for again, that has a new lease, and the
        // answer comes at once
        const atOnce = left === 0 || grant.token === known || this.#platform.now() < sent + this.#lease * RENEWAL
        if (atOnce) return this.#held(grant, sent, retried)
        known = grant.token
      } catch (error) {
        if (!this.#mayAskAgain(error, sent + deadline)) throw this.#failed(error)
        retried = true
        if (!(error instanceof Expired)) await this.#pause()
      }
    }
  }

  #ask(left: number, deadline: number): Promise<Grant> {
    const { locks, name, permits, owner, delay } = this.#target
    const more: AcquireMore = { id: this.#id, permits, wants: this.#wants }
    if (owner !== undefined) more.owner = owner
    if (delay !== undefined) more.delay = delay
    return locks.with({ deadline, signal: this.#signal }).ask.acquire(name, Math.min(left, 2 * STAY), this.#lease, more)
  }
  #held(grant: Grant, sent: number, retried: boolean): HeldLock {
    const { name, delay = 0, renew: renews = true } = this.#target
    const [id, lease, platform, life] = [this.#id, this.#lease, this.#platform, this.#life]
    const locks = lasting(this.#target.locks)
    return new HeldLock({ ...grant, locks, name, id, retried, lease, delay, sent, renews, platform, life })
  }
  /**
   * Whether nobody has said no, and there is time left. An ask that ended early ended with the ask that it was made
   * for.
   */
  #mayAskAgain(error: unknown, until: number): boolean {
    const now = this.#platform.now()
    if (now >= this.#begun + this.#wait) return false
    if (error instanceof Expired) return now >= until
    // of a thread or a node that was gone before it was asked nothing comes back
    if (error instanceof NodeLost || error instanceof ThreadLost) return error.ran !== 'no'
    return error instanceof MoveInDoubt || error instanceof MailboxFull
  }
  #failed(error: unknown): unknown {
    const known = lockErrorOf(error)
    if (known !== error) return known
    try {
      this.#target.locks.tell.giveUp(this.#id)
    } catch {
      // the system is closed, and so is the server's watch of this client
    }
    const waited = this.#platform.now() - this.#begun
    return error instanceof Expired && waited >= this.#wait
      ? new WaitTimeout({ lock: this.#target.name, waited }, { cause: error })
      : error
  }
  #pause(): Promise<void> {
    return this.#platform.sleep?.(PAUSE) ?? new Promise(done => void this.#platform.after(PAUSE, done))
  }
}
