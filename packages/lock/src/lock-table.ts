// All locks of one server, as a pure protocol: `(event, now) → effects`. The host has the clock, replies and watches.
// One counter issues the tickets of all locks, and a granted ticket is the fencing token. So each lock's tokens grow
// even though an unused lock leaves no record.
//
// Invariants:
// - Within a lock, requests are granted in ticket order.
// - Each call first expires everything that is due by `now`.
// - A request repeated with the same id is the same request, and gets the same token.
// - A withdrawn request is never granted, even if it arrives after its withdrawal.
// - An ended request leaves nothing behind, except that a withdrawn id is kept for WITHDRAWAL_RETENTION_MS.
import { RequestIndex } from './request-index.ts'
import { DueHeap, type HeapMember } from './due-heap.ts'
import { TombstoneMap } from './tombstone-map.ts'
import { Lock, type Request } from './lock.ts'
import { deadlockOf, type WaitStep } from './deadlock.ts'

/** The argument of `LockTable.acquire`. */
export interface Asked {
  readonly name: string
  readonly id: string
  /** How many permits the lock has. */
  readonly permits: number
  /** True if the lock may be in use with another number of permits. Each request is granted within its own number. */
  readonly resizes?: boolean
  readonly wants: number
  /** How long the request may wait, in ms. With 0 it is granted at once or refused. */
  readonly wait: number
  readonly lease: number
  readonly delay: number
  readonly owner: string | undefined
  readonly client: string | undefined
}

/** Why a request was refused. */
export type RefusedBecause =
  | { readonly why: 'busy' | 'timeout' | 'given-up' | 'full' }
  /** The request was refused because the lock is in use with a different number of permits, given in `permits`. */
  | { readonly why: 'mismatch'; readonly permits: number }
  | { readonly why: 'cycle'; readonly path: readonly WaitStep[] }

/** An action that the caller of a `LockTable` method must carry out: grant, refuse, or watch a client. */
export type Effect =
  /** Grants a request. `oldest` is the token of the lock's oldest holder; all earlier tokens have ended. */
  | { readonly do: 'grant'; readonly id: string; readonly token: bigint; readonly oldest: bigint }
  | { readonly do: 'refuse'; readonly id: string; readonly because: RefusedBecause }
  /** Starts or stops watching a client. While it is watched, the host calls `gone` if the client ends. */
  | { readonly do: 'watch' | 'unwatch'; readonly client: string }

/** The id of a withdrawn request, kept for a while so that the request is refused if it arrives late. */
export interface Remembered extends HeapMember {
  readonly givenUp: string
}
type Due = Request | Remembered

/** A request without its links to the lock, the queue and the heap. */
export type RequestData = Omit<Request, 'lock' | 'permits' | 'number' | 'place' | 'before' | 'behind'>

/** How long a withdrawn id is kept: the longest time that its request may still be in flight. */
const WITHDRAWAL_RETENTION_MS = 60_000

/**
 * The options of `new LockTable`: `counter` (the last ticket issued), `most` (the maximum number of requests),
 * `quietUntil` (the table grants nothing before this time; 0 for no quiet period).
 */
export interface TableOptions {
  /** The last ticket issued. A ticket is a request's sequence number, and becomes its fencing token when granted. */
  readonly counter: bigint
  /** The maximum number of requests, held and waiting. */
  readonly most: number
  /**
   * The table grants nothing before this time, so that the leases of a previous server can expire first; 0 for no quiet
   * period.
   */
  readonly quietUntil: number
}

/**
 * All locks of one server, without a clock or network. Each call takes the time, and returns effects for the host to
 * carry out.
 */
export class LockTable {
  counter: bigint
  readonly most: number
  #quietUntil: number
  readonly #locks = new TombstoneMap<Lock>()
  readonly #requests = new Map<string, Request>()
  /** The granted requests, by token. */
  readonly #granted = new Map<bigint, Request>()
  readonly #givenUp = new Map<string, Remembered>()
  readonly #byOwner = new RequestIndex()
  readonly #byClient = new RequestIndex()
  readonly #due = new DueHeap<Due>()
  #numbers = 0
  #effects: Effect[] = []

  constructor({ counter, most, quietUntil }: TableOptions) {
    this.counter = counter
    this.most = most
    this.#quietUntil = quietUntil
  }

  get locks(): Pick<TombstoneMap<Lock>, 'get' | 'size' | 'values'> {
    return this.#locks
  }
  /**
   * Yields the locks in the order of their oldest requests. Unlike the order of `locks`, it is the same on all
   * replicas, whether or not they started from a snapshot.
   */
  *locksInOrder(): Generator<Lock, void> {
    const seen = new Set<Lock>()
    for (const { lock } of this.#requests.values()) {
      if (seen.has(lock)) continue
      seen.add(lock)
      yield lock
    }
  }
  get requests(): ReadonlyMap<string, Request> {
    return this.#requests
  }
  get givenUp(): ReadonlyMap<string, Remembered> {
    return this.#givenUp
  }
  /**
   * The table grants nothing before this time, so that the leases of a previous server can expire first; 0 if there is
   * no quiet period.
   */
  get quietUntil(): number {
    return this.#quietUntil
  }
  /** When the host must call `expire` next; Infinity if nothing is due. */
  get due(): number {
    const quiet = this.#quietUntil > 0 && this.#requests.size > 0 ? this.#quietUntil : Infinity
    return Math.min(this.#due.first?.due ?? Infinity, quiet)
  }
  /** The total number of entries in all indexes. Tests use it to find leaks. */
  get size(): number {
    const { size } = this.#locks
    const requests = this.#requests.size + this.#granted.size + this.#byOwner.size + this.#byClient.size
    return size + requests + this.#givenUp.size + this.#due.size
  }

  /** Handles a request. A repeat with the same id gets its grant again, or continues to wait for `wait` ms from now. */
  acquire(asked: Asked, now: number): readonly Effect[] {
    this.#expire(now)
    const known = this.#requests.get(asked.id)
    if (known !== undefined) this.#acquireRepeated(known, asked, now)
    else this.#acquireNew(asked, now)
    return this.#takeEffects()
  }
  /**
   * Extends a lease to `lease` ms from now, if that is later. `held` is false if this token no longer holds the lock.
   */
  renew(name: string, token: bigint, lease: number, now: number): { held: boolean; effects: readonly Effect[] } {
    this.#expire(now)
    const request = this.#holder(name, token)
    const held = request !== undefined && now < request.until
    if (held) this.#prolong(request, lease, now)
    return { held, effects: this.#takeEffects() }
  }
  /**
   * Releases a lock. `was` is `lapsed` if this token no longer holds it, as on a second release, and `stale` if a
   * later token holds it. With `id`, also withdraws that request, which may have been sent more than once.
   */
  release(
    name: string,
    token: bigint,
    id: string | undefined,
    now: number,
  ): { was: 'held' | 'lapsed' | 'stale'; effects: readonly Effect[] } {
    this.#expire(now)
    const request = this.#holder(name, token)
    const isHeld = request !== undefined && now < request.until
    const isStale = (this.#locks.get(name)?.holders.last?.ticket ?? 0n) > token
    if (id !== undefined) this.#rememberWithdrawn(id, now)
    if (request !== undefined) this.#end(request, now)
    return { was: isHeld ? 'held' : isStale ? 'stale' : 'lapsed', effects: this.#takeEffects() }
  }
  /** Withdraws a request, whether it waits, was granted, or has not arrived yet. */
  giveUp(id: string, now: number): readonly Effect[] {
    this.#expire(now)
    const request = this.#requests.get(id)
    this.#rememberWithdrawn(id, now)
    if (request !== undefined) this.#drop(request, now)
    return this.#takeEffects()
  }
  /**
   * Ends the requests of a client that has stopped: waiting ones at once, and granted ones after their `delay`, during
   * which the lock stays blocked.
   */
  gone(client: string, now: number): readonly Effect[] {
    this.#expire(now)
    for (const request of this.#byClient.of(client)) {
      if (request.granted === undefined || request.delay === 0) {
        this.#drop(request, now)
        continue
      }
      request.until = Math.min(request.until, now)
      this.#due.set(request, Math.min(request.due, now + request.delay))
    }
    return this.#takeEffects()
  }
  /** Ends the leases and waits that are due by `now`. */
  expire(now: number): readonly Effect[] {
    this.#expire(now)
    return this.#takeEffects()
  }

  /** Restores one request from a snapshot. Call it in ticket order. */
  restore(request: RequestData, name: string, permits: number): void {
    const put = this.#enter(request, name, permits)
    if (put.granted !== undefined) {
      put.lock.grant(put)
      this.#granted.set(put.ticket, put)
    }
    this.#due.set(put, put.due)
    this.#effects = []
  }
  restoreGivenUp(id: string, due: number): void {
    this.#rememberWithdrawn(id, due - WITHDRAWAL_RETENTION_MS)
  }

  #acquireNew(asked: Asked, now: number): void {
    const { id, name, permits, wants, wait, owner, client, lease, delay } = asked
    if (this.#givenUp.has(id)) return this.#refuse(id, { why: 'given-up' })
    const known = this.#locks.get(name)
    if (known !== undefined && known.permits !== permits && asked.resizes !== true) {
      return this.#refuse(id, { why: 'mismatch', permits: known.permits })
    }
    const mustWait = now < this.#quietUntil || known?.hasRoom(wants, permits) === false
    if (mustWait && wait <= 0) return this.#refuse(id, { why: 'busy' })
    if (this.#requests.size >= this.most) return this.#refuse(id, { why: 'full' })
    const until = { granted: undefined, until: Infinity, due: now + wait }
    const data = { id, ticket: ++this.counter, wants, owner, client, lease, delay, asked: now, ...until }
    const request = this.#enter(data, name, permits)
    if (!mustWait) return this.#grant(request, now)
    const path = deadlockOf(request, this.#byOwner)
    if (path === undefined) return this.#due.set(request, request.due)
    this.#end(request, now)
    this.#refuse(id, { why: 'cycle', path })
  }
  #acquireRepeated(request: Request, { id, wait, lease }: Asked, now: number): void {
    if (request.granted === undefined) return this.#due.set(request, now + wait)
    if (now >= request.until) return this.#refuse(id, { why: 'given-up' })
    this.#prolong(request, lease, now)
    this.#emitGrant(request)
  }

  #lockOf(name: string, permits: number): Lock {
    let lock = this.#locks.get(name)
    if (lock === undefined) this.#locks.set(name, (lock = new Lock(name, permits)))
    return lock
  }
  #enter(data: RequestData, name: string, permits: number): Request {
    const lock = this.#lockOf(name, permits)
    const request: Request = {
      ...data,
      lock,
      permits,
      number: ++this.#numbers,
      place: -1,
      before: undefined,
      behind: undefined,
    }
    this.#requests.set(request.id, request)
    lock.waiters.push(request)
    const { owner, client } = request
    if (owner !== undefined) this.#byOwner.add(owner, request)
    if (client !== undefined && this.#byClient.add(client, request)) this.#effects.push({ do: 'watch', client })
    return request
  }
  #holder(name: string, token: bigint): Request | undefined {
    const request = this.#granted.get(token)
    return request?.lock.name === name ? request : undefined
  }

  #grant(request: Request, now: number): void {
    request.lock.grant(request)
    this.#granted.set(request.ticket, request)
    request.granted = now
    request.until = now
    this.#prolong(request, request.lease, now)
    this.#emitGrant(request)
  }
  #prolong(request: Request, lease: number, now: number): void {
    request.lease = lease
    request.until = Math.max(request.until, now + lease)
    this.#due.set(request, request.until + request.delay)
  }
  #emitGrant({ id, ticket, lock }: Request): void {
    this.#effects.push({ do: 'grant', id, token: ticket, oldest: lock.holders.first!.ticket })
  }
  #refuse(id: string, because: RefusedBecause): void {
    this.#effects.push({ do: 'refuse', id, because })
  }

  /** Ends a withdrawn request, and refuses it if it was still waiting. */
  #drop(request: Request, now: number): void {
    if (request.granted === undefined) this.#refuse(request.id, { why: 'given-up' })
    this.#end(request, now)
  }
  /** Removes a request, and grants the waiting requests that then fit. */
  #end(request: Request, now: number): void {
    const { id, lock, owner, client } = request
    this.#requests.delete(id)
    this.#granted.delete(request.ticket)
    this.#due.remove(request)
    lock.end(request)
    if (owner !== undefined) this.#byOwner.delete(owner, request)
    if (client !== undefined && this.#byClient.delete(client, request)) this.#effects.push({ do: 'unwatch', client })
    this.#grantWaiters(lock, now)
    if (lock.idle) this.#locks.delete(lock.name)
  }
  #grantWaiters(lock: Lock, now: number): void {
    if (now < this.#quietUntil) return
    for (let next = lock.next; next !== undefined; next = lock.next) this.#grant(next, now)
  }
  #rememberWithdrawn(id: string, now: number): void {
    const known = this.#givenUp.get(id) ?? { givenUp: id, number: ++this.#numbers, due: 0, place: -1 }
    this.#givenUp.set(id, known)
    this.#due.set(known, now + WITHDRAWAL_RETENTION_MS)
  }

  #expire(now: number): void {
    if (now >= this.#quietUntil && this.#quietUntil > 0) {
      this.#quietUntil = 0
      for (const lock of this.locksInOrder()) this.#grantWaiters(lock, now)
    }
    for (let first = this.#due.first; first !== undefined && first.due <= now; first = this.#due.first) {
      if ('givenUp' in first) {
        this.#due.remove(first)
        this.#givenUp.delete(first.givenUp)
        continue
      }
      if (first.granted === undefined) this.#refuse(first.id, { why: 'timeout' })
      this.#end(first, now)
    }
  }
  #takeEffects(): readonly Effect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }
}

// ── as plain data ──────────────────────────────────────────────────────────────────────────────────────────────
/** A `LockTable` as plain data. */
export interface TableSnapshot {
  readonly counter: bigint
  readonly most: number
  readonly quietUntil: number
  /** All requests in order of arrival (by ticket number), which is also the order of every lock's queue. */
  readonly requests: readonly (RequestData & { readonly name: string; readonly permits: number })[]
  readonly givenUp: readonly { readonly id: string; readonly due: number }[]
}

/** Converts a `LockTable` to plain data. */
export function snapshotOf(table: LockTable): TableSnapshot {
  const { counter, most, quietUntil } = table
  const requests = [...table.requests.values()].toSorted((a, b) => (a.ticket < b.ticket ? -1 : 1))
  const givenUp = [...table.givenUp.values()].map(({ givenUp: id, due }) => ({ id, due }))
  return { counter, most, quietUntil, requests: requests.map(dataOf), givenUp }
}

function dataOf(request: Request): TableSnapshot['requests'][number] {
  const { lock, permits, number: _number, place: _place, before: _before, behind: _behind, ...data } = request
  return { ...data, name: lock.name, permits }
}

/** Rebuilds a `LockTable` from the result of `snapshotOf`. */
export function tableOf({ counter, most, quietUntil, requests, givenUp }: TableSnapshot): LockTable {
  const table = new LockTable({ counter, most, quietUntil })
  for (const { name, permits, ...data } of requests) table.restore(data, name, permits)
  for (const { id, due } of givenUp) table.restoreGivenUp(id, due)
  return table
}
