// The lock client: `mutex`, `semaphore` and `readWrite`. Each is a name at a lock server, cheap enough to create per
// use.
import { InvalidCall, type Ref } from '@troupe/actors'
import { checkOptions, ownCodec } from '@troupe/actors/internal'
import { Acquisition, type Target } from './acquisition.ts'
import type { AcquireMore, Grant } from './lock-server.ts'
import type { LockPlatform } from './client-platform.ts'
import type { HeldLock } from './held-lock.ts'
import { ALL } from './lock.ts'
import type { ServerReport } from './lock-report.ts'
import { Busy } from './lock-errors.ts'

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
   * The owner of the requests, for deadlock detection. An owner that waits is assumed to release nothing meanwhile.
   * @default the actor or goroutine that holds the ref, unless it fans out or works in the background; otherwise each request by itself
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
  /** Acquires the lock without waiting. Returns `undefined` if it is taken. Rejects if the server does not answer. */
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
  return new Acquirer({ ...options, locks, name, permits: 1, kind: 'mutex' }, options)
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
  return new Acquirer({ ...options, locks, name, permits, kind: 'semaphore' }, options)
}
/** A lock that many can hold to read, or one to write. Requests are served in order, so neither side starves. */
export function readWrite(locks: Ref<LockServer>, name: string, options: LockOptions = {}): ReadWrite {
  const of = (kind: 'read' | 'write'): Mutex => new Acquirer({ ...options, locks, name, permits: ALL, kind }, options)
  return { name, read: of('read'), write: of('write') }
}

const DEFAULT_LEASE_MS = 10_000
const TRY_ACQUIRE_OPTION_RULES = { lease: 'positive', signal: 'signal', permits: 'count' } as const
const ACQUIRE_OPTIONS = { wait: 'ms', ...TRY_ACQUIRE_OPTION_RULES } as const
const LOCK_OPTIONS = { owner: 'string', delay: 'ms', renew: 'boolean', platform: 'object' } as const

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
  static {
    ownCodec('troupe mutex', (target: Target) => new Acquirer(target, {}))(this, acquirer => [acquirer.#target])
  }

  #acquisition(options: PermitOptions): Acquisition {
    checkOptions(`lock '${this.name}'`, options, ACQUIRE_OPTIONS)
    const { wait = Infinity, lease = DEFAULT_LEASE_MS, signal, permits = 1 } = options
    const target = this.#target
    if (options.permits !== undefined && (target.kind === 'read' || target.kind === 'write'))
      throw new InvalidCall(`lock '${this.name}': leave out 'permits', which only a semaphore has`)
    const wants = target.kind === 'write' ? target.permits : permits
    return new Acquisition(target, wants, wait, lease, signal)
  }
  async acquire(options: PermitOptions = {}): Promise<HeldLock> {
    return await this.#acquisition(options).run()
  }
  async tryAcquire(options: Omit<PermitOptions, 'wait'> = {}): Promise<HeldLock | undefined> {
    checkOptions(`lock '${this.name}': tryAcquire`, options, TRY_ACQUIRE_OPTION_RULES)
    try {
      return await this.acquire({ ...options, wait: 0 })
    } catch (error) {
      if (Busy.is(error)) return undefined
      throw error
    }
  }
  async using<T>(work: (lock: HeldLock) => T, options: PermitOptions = {}): Promise<Awaited<T>> {
    return await this.#acquisition(options).use(work)
  }
}
