// The lock client: `mutex`, `semaphore` and `readWrite`. Each is a name at a lock server, cheap enough to create per
// use.
//
// Invariants:
// - A request keeps its id across retries, so a lost reply leaks no permit.
// - A client that stops waiting withdraws its request, and the server revokes a grant that it made meanwhile.
// - The lease of a returned lock counts from an ask that did not wait.
// - One ask waits at most POLL_INTERVAL_MS, so a dead client leaves the queue when it fails to ask again.
import { Expired, InvalidCall, MailboxFull, MoveInDoubt, NodeLost, type Ref, ThreadLost } from '@troupe/actors'
import { detached, lifeOf, localNodeOf, trackLock } from '@troupe/actors/hosting'
import type { AcquireMore, Grant } from './lock-server.ts'
import { type LockPlatform, platformOf } from './client-platform.ts'
import { HeldLock, RENEWAL_SHARE } from './held-lock.ts'
import { ALL } from './lock.ts'
import { requestId, type ServerReport } from './lock-report.ts'
import { Busy, checkOptions, lockErrorOf, LockLost, WaitTimeout } from './lock-errors.ts'

export type { Grant }

/**
 * The methods of a lock server. `Ref<typeof lockServer>` is a `Ref<LockServer>`. Programs call only `inspect`; `mutex`,
 * `semaphore` and `readWrite` call the others.
 */
export interface LockServer {
  /** Asks for a lock. The reply comes when it is granted. `wait` and `lease` are in ms. */
  acquire(name: string, wait: number, lease: number, more?: AcquireMore): Grant
  /** Extends the lease to `lease` ms from now. Returns `false` if this token no longer holds the lock. */
  renew(name: string, token: bigint, lease: number): boolean
  /** Releases the lock. Returns `false` if this token no longer holds it. */
  release(name: string, token: bigint, id?: string): boolean
  /** Withdraws a request, whether it waits or was granted. */
  giveUp(id: string): void
  /** Reports the holders and waiters, with their ages, of one lock or of the first 1,000 locks. */
  inspect(name?: string): ServerReport
}

/** The options of `acquire`, `tryAcquire` and `using`. */
export interface AcquireOptions {
  /** How long to wait for the lock, in ms. With 0, a lock that is taken is rejected with Busy. @default no limit */
  wait?: number
  /**
   * The lease in ms: the lock is freed if its holder does not renew it for this long. Renewal is automatic while the
   * lock is held.
   * @default 10,000
   */
  lease?: number
  /** A signal that cancels the wait for the lock; the call then rejects with Aborted. @default none */
  signal?: AbortSignal
}
/** The options of a semaphore's `acquire`, `tryAcquire` and `using`. */
export interface PermitOptions extends AcquireOptions {
  /** How many permits to take at once. @default 1 */
  permits?: number
}

/** The last argument of `mutex`, `semaphore` and `readWrite`. */
export interface LockOptions {
  /**
   * The owner of the requests, for deadlock detection. Set it if one actor runs several turns at a time.
   * @default the actor or goroutine that holds the ref; elsewhere each request by itself
   */
  owner?: string
  /**
   * For how many ms the lock stays blocked after its lease has expired or its holder has died. Use it for resources
   * that cannot check fencing tokens.
   * @default 0
   */
  delay?: number
  /** Whether the lease is renewed while the lock is held. @default `true` */
  renew?: boolean
  /** The clock, timers and ids to use. @default those of Node.js, or of the simulation */
  platform?: LockPlatform
}

/** A handle for acquiring a lock: the result of `mutex` and `semaphore`, and each side of a read-write lock. */
export interface Mutex<Options extends AcquireOptions = AcquireOptions> {
  /** The name of the lock. */
  readonly name: string
  /**
   * Waits for the lock. Requests are served in order. Rejects with WaitTimeout, Busy, LockReentered, LockCycle,
   * LockMismatch, LockTableFull or Aborted, or with what happened to the lock server.
   */
  acquire(options?: Options): Promise<HeldLock>
  /** Acquires the lock without waiting. Returns `undefined` if the lock is taken. */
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
  /** True if each request takes all permits, as a writer's does. */
  readonly all: boolean
}

const DEFAULT_LEASE_MS = 10_000
/**
 * How long one ask waits at the server before the client repeats it. The server drops a request after twice this time.
 */
const POLL_INTERVAL_MS = 15_000
/** The time added to an ask's deadline for the reply to arrive. */
const REPLY_MARGIN_MS = 1_000
/** The delay before a lost server is asked again. */
const RETRY_DELAY_MS = 50

const ACQUIRE_OPTIONS = ['wait', 'lease', 'signal', 'permits'] satisfies (keyof PermitOptions)[]
const LOCK_OPTIONS = ['owner', 'delay', 'renew', 'platform'] satisfies (keyof LockOptions)[]

class Acquirer implements Mutex<PermitOptions> {
  readonly name: string
  readonly #target: Target
  constructor(target: Target, options: LockOptions) {
    if (typeof target.name !== 'string' || target.name === '')
      throw new InvalidCall(`a lock's name must be a string that is not empty, and not ${String(target.name)}`)
    if (typeof target.locks?.ask !== 'object')
      throw new InvalidCall(`lock '${target.name}': the first argument must be the ref of a lock server`)
    checkOptions(`lock '${target.name}'`, options, LOCK_OPTIONS)
    this.name = target.name
    this.#target = target
  }

  async acquire(options: PermitOptions = {}): Promise<HeldLock> {
    checkOptions(`lock '${this.name}'`, options, ACQUIRE_OPTIONS)
    const { wait = Infinity, lease = DEFAULT_LEASE_MS, signal, permits = 1 } = options
    if (!(wait >= 0)) throw new InvalidCall(`lock '${this.name}': wait is ${String(wait)}; it must be a number of ms`)
    const target = this.#target
    const wants = target.all ? target.permits : permits
    const untrack = trackLock(target.locks)
    try {
      return await new Acquisition(target, wants, wait, lease, signal).run()
    } finally {
      untrack?.()
    }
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
    try {
      const result = await work(lock)
      if (lock.remaining() > 0) return result
      const { reason } = lock.signal
      if (!(LockLost.is(reason) && reason.data.why === 'released')) throw reason
      return result
    } finally {
      await lock.release()
    }
  }
}

/** One attempt to acquire a lock, with all its retries, until it is granted or abandoned. */
class Acquisition {
  readonly #target: Target
  readonly #wants: number
  readonly #lease: number
  readonly #wait: number
  readonly #signal: AbortSignal | undefined
  readonly #actorSignal: AbortSignal | undefined
  readonly #platform: LockPlatform
  readonly #id: string
  readonly #startedAt: number

  constructor(target: Target, wants: number, wait: number, lease: number, signal: AbortSignal | undefined) {
    this.#target = target
    this.#wants = wants
    this.#wait = wait
    this.#lease = lease
    const actorSignal = lifeOf(target.locks)
    this.#actorSignal = actorSignal
    this.#signal = signal && actorSignal ? AbortSignal.any([signal, actorSignal]) : (signal ?? actorSignal)
    this.#platform = target.platform ?? platformOf(target.locks)
    this.#id = requestId(this.#platform.id(), localNodeOf(target.locks))
    this.#startedAt = this.#platform.now()
  }

  async run(): Promise<HeldLock> {
    let retried = false
    for (let known: bigint | undefined; ;) {
      const sent = this.#platform.now()
      const left = Math.max(0, this.#startedAt + this.#wait - sent)
      const deadline = Math.min(left, POLL_INTERVAL_MS) + REPLY_MARGIN_MS
      try {
        const grant = await this.#ask(left, deadline)
        // after a long wait, the client cannot know when its lease began, so it asks again; the repeat renews the lease
        // and is answered at once
        const atOnce = left === 0 || grant.token === known || this.#platform.now() < sent + this.#lease * RENEWAL_SHARE
        if (atOnce) return this.#toHeldLock(grant, sent, retried)
        known = grant.token
      } catch (error) {
        if (!this.#mayRetry(error, sent + deadline)) throw this.#withdraw(error)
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
    return locks
      .with({ deadline, signal: this.#signal })
      .ask.acquire(name, Math.min(left, 2 * POLL_INTERVAL_MS), this.#lease, more)
  }
  #toHeldLock(grant: Grant, sent: number, retried: boolean): HeldLock {
    const { name, delay = 0, renew: renews = true } = this.#target
    const [id, lease, platform, actorSignal] = [this.#id, this.#lease, this.#platform, this.#actorSignal]
    const locks = detached(this.#target.locks)
    return new HeldLock({ ...grant, locks, name, id, retried, lease, delay, sent, renews, platform, actorSignal })
  }
  /**
   * True if the ask may be retried: it timed out or was lost in transit, and the time to wait is not over. An ask that
   * expired early was cut short by the caller's own deadline, and is not retried.
   */
  #mayRetry(error: unknown, until: number): boolean {
    const now = this.#platform.now()
    if (now >= this.#startedAt + this.#wait) return false
    if (error instanceof Expired) return now >= until
    // a thread or node that was lost before the ask was sent will not come back
    if (error instanceof NodeLost || error instanceof ThreadLost) return error.ran !== 'no'
    return error instanceof MoveInDoubt || error instanceof MailboxFull
  }
  #withdraw(error: unknown): unknown {
    const known = lockErrorOf(error)
    if (known !== error) return known
    try {
      this.#target.locks.tell.giveUp(this.#id)
    } catch {
      // the system is closed, so the server's watch ends this client's requests
    }
    const waited = this.#platform.now() - this.#startedAt
    return error instanceof Expired && waited >= this.#wait
      ? new WaitTimeout({ lock: this.#target.name, waited }, { cause: error })
      : error
  }
  #pause(): Promise<void> {
    return (
      this.#platform.sleep?.(RETRY_DELAY_MS) ?? new Promise(done => void this.#platform.after(RETRY_DELAY_MS, done))
    )
  }
}
