// Bounds the actors that callers create in a group by naming keys.
//
// Invariants:
// - No actor is stopped to make room. A full group refuses new keys, and serves its existing actors.
// - The group counts its actors itself, so stopped actors make room, and those of other gateways count.
// - A group that cannot count is bounded by the keys that this gateway has seen in the last hour.
import type { KeyedGroup, RoutedRef } from '../../core/actors/keyed-ref.ts'
import { countActors, hasActor, hasCensus } from '../../hosting/keys/census.ts'
import { shortKey } from './limits.ts'
import { Denied } from '../problem.ts'

/** How long a count of a group's actors is reused, and (below) how long the group may take to count them. */
const COUNT_MAX_AGE_MS = 1_000
const CENSUS_TIMEOUT_MS = 2_000
/** The share of the actor limit up to which a gateway admits new keys without asking the group for its count. */
const UNCHECKED_SHARE = 0.1
const UNCOUNTED_KEY_TTL_MS = 3_600_000
/** A key counts against the limit as one actor per this many characters, because long keys take memory. */
const KEY_LENGTH_PER_ACTOR = 1_024

interface Count {
  readonly at: number
  readonly actors: Promise<number>
  /** The new actor keys admitted since the group was asked for its actor count. They are added to that count. */
  added: number
}
interface Tally {
  /** The admitted keys with their times, the oldest first. Calls to these keys skip the quota check. */
  readonly admitted: Map<string, number>
  count: Count | undefined
}

export class ActorQuota {
  readonly #max: number
  readonly #groups = new Map<KeyedGroup, Tally>()

  constructor(max: number) {
    this.#max = max
  }

  knows(ref: RoutedRef): boolean {
    const admitted = this.#groups.get(ref.group)?.admitted
    const key = shortKey(ref.key)
    if (admitted?.has(key) !== true) return false
    // if the group cannot count its actors, the quota counts recently used keys instead, so refresh this key's time
    if (!hasCensus(ref) && admitted.delete(key)) admitted.set(key, ref.group.core.platform.now())
    return true
  }

  /**
   * Checks an actor key that was not admitted before against the group's actor limit. Rejects with Denied if the key
   * has no actor and the group is full.
   */
  async admit(ref: RoutedRef): Promise<void> {
    if (this.#max === Infinity) return
    let tally = this.#groups.get(ref.group)
    if (tally === undefined) this.#groups.set(ref.group, (tally = { admitted: new Map(), count: undefined }))
    const { admitted } = tally
    const now = ref.group.core.platform.now()
    const max = this.#max / Math.ceil(Math.max(1, ref.key.length) / KEY_LENGTH_PER_ACTOR)
    if (!hasCensus(ref)) {
      for (const [key, at] of admitted) {
        if (now - at < UNCOUNTED_KEY_TTL_MS) break
        admitted.delete(key)
      }
      if (admitted.size >= max) throw this.#full()
    } else if (admitted.size >= max * UNCHECKED_SHARE && !(await this.#hasRoom(ref, tally, max, now))) {
      if (!(await hasActor(ref, CENSUS_TIMEOUT_MS))) throw this.#full()
    }
    if (admitted.size >= this.#max) admitted.delete(admitted.keys().next().value!)
    admitted.set(shortKey(ref.key), now)
  }

  /** Reserves room for one actor if there is any, so that concurrent keys do not all get the last slot. */
  async #hasRoom(ref: RoutedRef, tally: Tally, max: number, now: number): Promise<boolean> {
    if (tally.count === undefined || now - tally.count.at > COUNT_MAX_AGE_MS) {
      // the actors of keys that were just admitted may not have started yet
      let starting = 0
      if (tally.count === undefined)
        for (const at of tally.admitted.values()) if (now - at < COUNT_MAX_AGE_MS) starting++
      const actors = countActors(ref, CENSUS_TIMEOUT_MS).then(
        counted => Math.max(counted, starting),
        () => tally.admitted.size,
      )
      tally.count = { at: now, actors, added: 0 }
    }
    const { count } = tally
    if ((await count.actors) + count.added >= max) return false
    count.added++
    return true
  }

  #full(): Denied {
    const detail = `this key has no actor, and ${this.#max} actors are the limit of its group`
    return new Denied(503, 'too-many-actors', detail, { retryAfter: 5 })
  }
}
