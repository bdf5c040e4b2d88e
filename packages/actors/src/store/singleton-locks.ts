// Decides which of the processes that share a store starts a singleton without a call: the first in the queue of its lock.
//
// Invariants:
// - A lone process needs no lock. It takes its places before its row lets a newcomer in (presence.ts).
// - A place does not expire, so an outage changes nothing. It ends with its process, or when nobody asks about it any more.
import type { PresenceView } from './presence.ts'
import { type LockAnswer, LOCK_MS, type LockRequest, PIN_MS } from './process-tables.ts'

/** The group name under which the store's lock table holds the locks of singletons, each keyed by its name. */
const SINGLETON_LOCK_GROUP = '~singleton'

/** How long a singleton that has moved to another node may wait until its old node releases the singleton's lock. */
const SINGLETON_LOCK_RELEASE_WAIT_MS = PIN_MS + LOCK_MS

/** This process's place in the queue for a singleton's lock. `lost` is returned once, after another process took it. */
export type SingletonLockStatus = 'first' | 'behind' | 'lost'

export class SingletonLocks {
  readonly #lockRequestByName = new Map<string, { askedAt: number; standing: SingletonLockStatus; losesAt?: number }>()
  readonly #firstPresenceView = Promise.withResolvers<void>()
  #isOnlyProcess = false

  /** Returns whether this process holds a singleton's lock. It is polled each second, also while that actor runs. */
  async lockStatusOf(name: string, now: number): Promise<SingletonLockStatus> {
    const place = this.#lockRequestByName.get(name) ?? { askedAt: now, standing: 'behind' }
    this.#lockRequestByName.set(name, place)
    place.askedAt = now
    await this.#firstPresenceView.promise
    if (this.#isOnlyProcess) return (place.standing = 'first')
    const { standing } = place
    if (standing === 'lost') place.standing = 'behind'
    return standing
  }

  /** Updates the singletons' locks. Call it with each new view of the processes that share the store. */
  async update(
    mode: PresenceView['mode'],
    now: number,
    lock: (requests: LockRequest[]) => Promise<LockAnswer[]>,
  ): Promise<void> {
    this.#isOnlyProcess = mode === 'alone'
    this.#firstPresenceView.resolve()
    if (mode !== 'shared' || this.#lockRequestByName.size === 0) return
    const requests = Array.from(this.#lockRequestByName, ([key, { askedAt }]): LockRequest => ({
      group: SINGLETON_LOCK_GROUP,
      key,
      action: now - askedAt < PIN_MS ? 'lock' : 'unlock',
    }))
    for (const [at, { isHeld }] of (await lock(requests)).entries()) {
      const { key, action } = requests[at]!
      const place = this.#lockRequestByName.get(key)!
      if (action === 'unlock') this.#lockRequestByName.delete(key)
      else if (isHeld) place.standing = 'first'
      else if (place.standing === 'first' || now > (place.losesAt ??= now + SINGLETON_LOCK_RELEASE_WAIT_MS))
        Object.assign(place, { standing: 'lost', losesAt: Infinity })
    }
  }
}
