// Finds deadlocks: requests that can never be granted, because their owner waits for itself, directly or through
// others.
//
// With semaphores a cycle of waits is no proof, as any of several holders may release a permit. So the search reduces
// the graph (Holt: Some Deadlock Properties of Computer Systems, 1972). Owners that wait for nothing are assumed to
// release all that they hold, then the owners that this unblocks, and so on. The remaining owners wait forever. A
// waiting owner is assumed to do nothing else meanwhile.
import type { RequestIndex } from './request-index.ts'
import type { Lock, Request } from './lock.ts'

/**
 * One step of a deadlock: `owner` waits for `lock`, which the owner of the next step holds. The last step leads back to
 * the first.
 */
export interface WaitStep {
  readonly owner: string
  readonly lock: string
}

/**
 * Returns the cycle through which a waiting request's owner waits for itself, or undefined if there is no deadlock.
 *
 * Invariants:
 * - A request waits only for earlier requests of its lock. So only a new request can create a deadlock, and only if its
 *   owner blocks another request. No other case is searched.
 * - Each queue is traversed once, as a request that can be granted stays so.
 */
export function deadlockOf({ owner }: Request, byOwner: RequestIndex): WaitStep[] | undefined {
  if (owner === undefined || !byOwner.of(owner).some(blocksOthers)) return undefined
  const reduction = new Reduction(owner, byOwner)
  return reduction.isStuck(owner) ? reduction.pathFrom(owner) : undefined
}
/** True if a later request waits for the same lock. */
const blocksOthers = ({ lock, ticket }: Request): boolean => (lock.waiters.last?.ticket ?? 0n) > ticket

/** How far the deadlock search, which simulates grants and releases, has advanced in one lock's queue. */
interface Front {
  /** The first request that cannot be granted. */
  next: Request | undefined
  /**
   * In the deadlock search: the permits that earlier requests would never release, because their owners are blocked.
   */
  kept: number
}

/** Reduces the wait-for graph that is reachable from one owner, to find the owners that are blocked forever. */
class Reduction {
  readonly #byOwner: RequestIndex
  /** By owner: how many of its requests are still blocked. */
  readonly #stuck = new Map<string, number>()
  readonly #fronts = new Map<Lock, Front>()
  /** The owners that became unblocked, in order. */
  readonly #free: string[] = []

  constructor(owner: string, byOwner: RequestIndex) {
    this.#byOwner = byOwner
    this.#reach(owner)
    for (const [lock, front] of this.#fronts) {
      for (const holder of lock.holders) if (this.isStuck(holder.owner)) front.kept += holder.wants
    }
    for (const front of this.#fronts.values()) this.#advance(front)
    for (const current of this.#free) this.#releaseAll(current)
  }

  isStuck(owner: string | undefined): boolean {
    return owner !== undefined && this.#stuck.has(owner)
  }
  pathFrom(owner: string): WaitStep[] {
    const path: WaitStep[] = []
    const at = new Map<string, number>()
    let next = owner
    while (!at.has(next)) {
      at.set(next, path.length)
      const wait = this.#byOwner.of(next).find(request => this.#waitsFor(request))!
      path.push({ owner: next, lock: wait.lock.name })
      const blocking = [...wait.lock.holders, ...wait.lock.waiters].filter(
        other => other.ticket < wait.ticket && this.isStuck(other.owner),
      )
      // prefer a request of `owner`, which closes the cycle
      next = (blocking.find(other => other.owner === owner) ?? blocking[0])!.owner!
    }
    return path.slice(at.get(next))
  }
  #waitsFor({ lock, ticket }: Request): boolean {
    const next = this.#fronts.get(lock)?.next
    return next !== undefined && next.ticket <= ticket
  }

  #reach(owner: string): void {
    const open = [owner]
    for (const current of open) {
      const waits = this.#byOwner.of(current).filter(({ granted }) => granted === undefined)
      if (waits.length === 0 || this.#stuck.has(current)) continue
      this.#stuck.set(current, waits.length)
      for (const { lock } of waits) {
        if (this.#fronts.has(lock)) continue
        this.#fronts.set(lock, { next: lock.waiters.first, kept: 0 })
        for (const other of [...lock.holders, ...lock.waiters]) if (other.owner !== undefined) open.push(other.owner)
      }
    }
  }
  /**
   * Simulates granting the requests at the front of a lock's queue while they fit, and records the owners that this
   * unblocks.
   */
  #advance(front: Front): void {
    for (
      ;
      front.next !== undefined && front.kept + front.next.wants <= front.next.permits;
      front.next = front.next.behind
    ) {
      const { owner, wants } = front.next
      if (owner === undefined) continue
      front.kept += wants
      const left = this.#stuck.get(owner)! - 1
      this.#stuck.set(owner, left)
      if (left > 0) continue
      this.#stuck.delete(owner)
      this.#free.push(owner)
    }
  }
  #releaseAll(owner: string): void {
    for (const { lock, wants } of this.#byOwner.of(owner)) {
      const front = this.#fronts.get(lock)
      if (front === undefined) continue
      front.kept -= wants
      this.#advance(front)
    }
  }
}
