// The holder's side of a lock: tracks how long the lock can be trusted, and renews it until it is released.
//
// Invariants:
// - The lease counts on the holder's clock from before its request or renewal was sent. So it ends here before it ends
//   on the server, if the clock rates differ by at most CLOCK_DRIFT_MARGIN.
// - `signal` is aborted when the lease ends, and never earlier without a reason.
// - A suspended process detects the loss at its first use of `signal`, `remaining` or a guarded ref, without timers.
// - When the incarnation of its actor ends, the signal aborts and renewals stop. The lock is released then only if no
//   code may still use it. Otherwise it is released when that code has ended, or the lease lapses.
// - A cancelled `run` rejects before its function has stopped, so a release waits for that.
// - A lock in its actor's state moves with it, unless code may still use it. The copy then goes on with the same grant.
// - The copy counts its time from its unpacking. The move is committed later, and only if the original has as much left.
import { NotSendable, type Ref } from '@troupe/actors'
import { detached } from '@troupe/actors/hosting'
import { type LockHolder, lockHolderOf, ownCodec, stateOf, trackLock } from '@troupe/actors/internal'
import type { Grant, LockServer } from './client.ts'
import { type LockPlatform, platformOf } from './client-platform.ts'
import { DefaultOwner } from './default-owner.ts'
import type { Pass } from './fenced.ts'
import { guardedRef, type Unfenced } from './guarded-ref.ts'
import { LockLost, StaleToken } from './lock-errors.ts'

/** The share of the lease that the holder does not trust, to allow for clock drift. */
const CLOCK_DRIFT_MARGIN = 0.05
/**
 * A lease is renewed when this fraction of it has passed. A failed renewal is retried after the fraction
 * RENEWAL_RETRY_SHARE.
 */
export const RENEWAL_SHARE = 1 / 3
const RENEWAL_RETRY_SHARE = 1 / 10
/** Long delays of renewals are rounded down to a multiple of this, as Node.js keeps a list of timers for each delay. */
const RENEWAL_STEP_MS = 100

/** A move takes half of a lock's trusted time for the transit, but no more than this of one that is not renewed. */
const MAX_TRANSIT_MS = 1_000

/** The reason why a lock is no longer held; see LockLost. */
type LossReason = LockLost['data']['why']

/** A grant, with all that its holder needs to renew and release it. */
export interface Granted extends Grant {
  /** A detached ref to the server: its asks outlive the turn that acquired the lock. */
  readonly locks: Ref<LockServer>
  readonly name: string
  readonly id: string
  /** True if the request was retried, so a duplicate may still be in flight. */
  readonly retried: boolean
  readonly lease: number
  readonly delay: number
  /** The time just before the request was sent, in ms on the client's clock. The holder counts its lease from then. */
  readonly sent: number
  readonly renews: boolean
  readonly platform: LockPlatform
  /** The actor or goroutine that has acquired the lock, if any. */
  readonly holder: LockHolder | undefined
  readonly owner: DefaultOwner | undefined
  /** True if the lock is for `using`. */
  readonly isScoped: boolean
  /** Describes the request, if the actor's `started` hook has made it. That hook makes it again after a move. */
  readonly origin: string | undefined
}

/** A lock in a state that is packed. */
interface PackedLock {
  readonly granted: Omit<Granted, 'sent' | 'platform' | 'holder' | 'owner' | 'isScoped'>
  readonly owner: string | undefined
  readonly remaining: number
  readonly lossReason: LossReason | undefined
}

/** The locks of one incarnation of an actor or goroutine. */
interface Holdings {
  /** A lock that has moved with the actor has its `origin` here, until `started` has asked for it again. */
  readonly held: Map<HeldLock, string | undefined>
  /** Since when the server may have grants that the actor has left behind. Nobody renews those. */
  abandonedAt: number
}
/** By `ctx.signal`. */
const holdings = new WeakMap<AbortSignal, Holdings>()

export function holdingsOf({ signal, incarnation, isStarting }: LockHolder, platform: LockPlatform): Holdings {
  // A key's next actor has another id, and so cannot tell whether it is the first.
  if (!holdings.has(signal))
    holdings.set(signal, { held: new Map(), abandonedAt: incarnation || isStarting ? platform.now() : -Infinity })
  return holdings.get(signal)!
}

/**
 * A lock that you hold: the result of `acquire`. `await using lock = await mutex.acquire()` releases it at the end of
 * the block. An actor can keep it in its state, and it moves with that.
 */
export class HeldLock implements AsyncDisposable {
  /** The name of the lock. */
  readonly name: string
  /** The fencing token: greater than those of all earlier holders. */
  readonly token: bigint
  /**
   * The proof that a fenced resource checks: the fencing token, and for locks with several holders also the oldest
   * holder's token.
   */
  readonly pass: Pass
  #granted: Granted
  #holdings: Holdings | undefined
  #untrack: (() => void) | undefined
  #controller: AbortController | undefined = undefined
  /** Why the lock is no longer held; undefined while it is held. */
  #lossReason: LossReason | undefined = undefined
  #trustedUntil = 0
  /** True if a block of code has the lock, and releases it at its end. */
  #isScoped = false
  /** True from a move until the next renewal is answered. Moves in a row would otherwise use up the trusted time. */
  #awaitsRenewal = false
  #clearEnd: (() => void) | undefined
  #clearRenewal: (() => void) | undefined
  #releasing: Promise<boolean> | undefined

  /** A copy that `isDormant` does nothing until its actor has arrived. */
  constructor(granted: Granted, isDormant = false) {
    const { name, token, oldest, sent, lease, isScoped } = granted
    this.#granted = granted
    this.name = name
    this.token = token
    this.pass = token === oldest ? token : { token, oldest }
    if (isDormant) return
    this.#trustedUntil = sent + lease * (1 - CLOCK_DRIFT_MARGIN)
    this.#begin(sent + lease * RENEWAL_SHARE - granted.platform.now())
    if (isScoped) this.#enterScope()
  }
  #begin(renewInMs: number, movedOrigin?: string): void {
    const { locks, renews, holder, platform } = this.#granted
    this.#holdings = holder && holdingsOf(holder, platform)
    this.#holdings?.held.set(this, movedOrigin)
    this.#untrack = trackLock(locks, { value: this, canMove: () => !this.#isScoped && !this.#awaitsRenewal })
    // Most locks are released before their first renewal, so that sets the timer for the end of the lease.
    if (renews && this.remaining() > 0) this.#renewIn(renewInMs)
    else this.#awaitEnd()
    if (this.#lossReason === undefined) holder?.endSignal.addEventListener('abort', this.#onActorEnd)
  }

  /**
   * An AbortSignal. It is aborted with LockLost as soon as the lock cannot be trusted any more, which is before its
   * lease ends, and when you release the lock.
   */
  get signal(): AbortSignal {
    this.remaining()
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      this.#abort()
    }
    return this.#controller.signal
  }
  /** Returns for how many more ms the lock can be trusted if it is not renewed, or 0 if it is lost or released. */
  remaining(): number {
    if (this.#lossReason !== undefined) return 0
    const left = this.#trustedUntil - this.#granted.platform.now()
    if (left > 0) return left
    this.#end('lease')
    return 0
  }
  /**
   * Wraps a ref to a `fenced` actor so that each call carries this lock's fencing token. Its asks are aborted when the
   * lock is lost.
   */
  guard<B>(ref: Ref<B>): Ref<Unfenced<B>> {
    return guardedRef(ref, this)
  }
  /**
   * Releases the lock. Resolves with `true` if you held it until now, and with `false` if its lease had already ended,
   * or if the server cannot be reached; the server then frees it when the lease ends.
   */
  release(): Promise<boolean> {
    return (this.#releasing ??= this.#release())
  }
  /** `await using` reads this when its block begins, which tells the lock that the block will release it. */
  get [Symbol.asyncDispose](): () => Promise<void> {
    this.#enterScope()
    return async () => void (await this.release())
  }
  toString(): string {
    return `Lock(${this.name}, token ${this.token})`
  }

  // ── in the state of an actor ──────────────────────────────────────────────────────────────────────────────────

  static {
    // The result of a piped `acquire` is copied for its actor, and so is a state with checkpoints.
    const copy = (lock: HeldLock, to: unknown): HeldLock =>
      stateOf(lock.#granted.locks)?.belongsTo(to) ? lock : this.#unpack(lock.#pack())
    ownCodec('troupe held lock', (packed: PackedLock) => this.#unpack(packed), copy)(this, lock => [lock.#pack()])
  }
  #pack(): PackedLock {
    const { sent: _sent, platform: _platform, isScoped: _isScoped, holder, owner, ...granted } = this.#granted
    const state = stateOf(granted.locks)
    const left = this.remaining()
    // A lock that has ended may go anywhere, as the state of an idle key goes to its shard.
    if (left > 0 && state?.packing === undefined) refuseLock()
    const remaining = left - Math.min(left / 2, granted.renews ? Infinity : MAX_TRANSIT_MS)
    // A checkpoint is read when the lock has ended with its actor. The copy could release it under running code.
    const moves = state?.packing === 'move' && left > 0 && !this.#isScoped && !holder!.mayStillRun()
    const commit = (): void => {
      this.#releasing ??= Promise.resolve(false)
      this.#end('ended')
    }
    if (moves) state.onDeparture({ isValid: () => this.remaining() >= remaining, commit })
    return { granted, owner: owner?.name, remaining, lossReason: moves ? undefined : (this.#lossReason ?? 'ended') }
  }
  static #unpack({ granted, owner: ownerName, remaining, lossReason }: PackedLock): HeldLock {
    const locks = detached(granted.locks)
    const platform = platformOf(locks)
    const rest = { sent: 0, platform, holder: undefined, owner: undefined, isScoped: false }
    const lock = new HeldLock({ ...granted, ...rest, locks }, true)
    lock.#lossReason = lossReason
    lock.#trustedUntil = platform.now() + remaining
    if (lossReason === undefined) stateOf(locks)!.onArrival(() => lock.#wake(ownerName))
    else lock.#releasing = Promise.resolve(false)
    return lock
  }
  #wake(ownerName: string | undefined): void {
    if (this.remaining() === 0) return
    const { locks, renews, origin } = this.#granted
    const holder = lockHolderOf(locks)!
    const owner = ownerName === undefined ? undefined : new DefaultOwner(holder, undefined)
    owner?.resume(ownerName!)
    this.#granted = { ...this.#granted, holder, owner }
    this.#awaitsRenewal = renews
    this.#begin(0, origin)
  }

  // ── renewal and end ───────────────────────────────────────────────────────────────────────────────────────────

  #enterScope(): void {
    this.#isScoped = true
    this.#granted.owner?.onScoped()
  }
  async #release(): Promise<boolean> {
    const { locks, id, retried } = this.#granted
    this.remaining()
    this.#end('released')
    try {
      return await this.#releaseAfterRuns(retried)
    } catch (error) {
      // another client holds the lock already, or the server does not answer; the lease ends in either case
      if (StaleToken.is(error)) return false
      locks.tell.giveUp(id)
      return false
    }
  }
  /** Resolves with false if a run outlasts the lease, which then frees the lock. */
  #releaseAfterRuns(namesRequest: boolean): Promise<boolean> {
    const { locks, name, token, id, holder, platform } = this.#granted
    const release = (): Promise<boolean> =>
      namesRequest ? locks.ask.release(name, token, id) : locks.ask.release(name, token)
    const runs = holder?.cancelledRuns()
    if (!runs?.length) return release()
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const cancel = platform.after(Math.max(0, this.#trustedUntil - platform.now()), () => resolve(false))
    void Promise.all(runs).then(() => resolve(true))
    return promise.finally(cancel).then(haveEnded => haveEnded && release())
  }
  /** A `delay` stands for work that Troupe cannot see, such as a request that is on its way to the resource. */
  readonly #onActorEnd = (): void => {
    const { delay, holder } = this.#granted
    this.#end('ended')
    const pipeEnds = this.#isScoped || delay > 0 ? undefined : holder!.pipeEnds()
    if (pipeEnds === undefined) return
    // on failure, the lock is freed when its lease ends
    const free = (): Promise<unknown> => (this.#releasing ?? this.#releaseAfterRuns(true)).catch(() => {})
    const release = (): void => void (pipeEnds.length === 0 ? free() : Promise.all(pipeEnds).then(free))
    if (!holder!.deferRelease(this.name, release)) release()
  }
  #end(why: LossReason): void {
    if (this.#lossReason !== undefined) return
    this.#lossReason = why
    this.#untrack?.()
    this.#clearEnd?.()
    this.#clearRenewal?.()
    this.#granted.owner?.onEnded(why !== 'released')
    if (this.#holdings?.held.delete(this) && why !== 'released')
      this.#holdings.abandonedAt = this.#granted.platform.now()
    this.#granted.holder?.endSignal.removeEventListener('abort', this.#onActorEnd)
    this.#abort()
  }
  /**
   * Aborts the signal if the lock has ended. The signal and its error are created lazily, as they cost more than all
   * the rest of holding a lock.
   */
  #abort(): void {
    if (this.#lossReason === undefined) return
    const data = { lock: this.name, token: this.token, why: this.#lossReason }
    this.#controller?.abort(new LockLost(data, { actor: this.#granted.locks.id }))
  }
  /**
   * Sets a timer for the end of the lease. Renewals do not reset it: when it fires, it checks and sets itself again.
   */
  #awaitEnd(): void {
    const left = this.remaining()
    if (left > 0) this.#clearEnd = this.#granted.platform.after(left, () => this.#awaitEnd())
  }
  #renewIn(ms: number): void {
    const delay = ms > 10 * RENEWAL_STEP_MS ? ms - (ms % RENEWAL_STEP_MS) : Math.max(0, ms)
    this.#clearRenewal = this.#granted.platform.after(delay, () => void this.#renew())
  }
  async #renew(): Promise<void> {
    const { locks, name, token, lease, platform } = this.#granted
    if (this.#clearEnd === undefined) this.#awaitEnd()
    const deadline = this.remaining()
    if (deadline === 0) return
    const sent = platform.now()
    let next = RENEWAL_SHARE
    try {
      const held = await locks.with({ deadline, signal: this.signal }).ask.renew(name, token, lease)
      if (!held) return this.#end('taken')
      this.#awaitsRenewal = false
      this.#trustedUntil = sent + lease * (1 - CLOCK_DRIFT_MARGIN)
    } catch {
      next = RENEWAL_RETRY_SHARE // retry while the lock can still be trusted
    }
    if (this.#lossReason === undefined) this.#renewIn(sent + lease * next - platform.now())
  }
}

function refuseLock(): never {
  throw new NotSendable('', 'a held lock (only the actor that has acquired it can keep it; send its token or pass)')
}
