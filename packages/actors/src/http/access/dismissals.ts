// Remembers the calls of `api.dismiss` for the requests that are still starting, whose caller may not be known yet.
//
// Invariants:
// - A request is dismissed only by a call that names its caller, and that came after its `identify` began.
// - The dismissals form a list from older to newer. So one is garbage once no request that began before it is left.
import type { Identity } from '../../api/identity.ts'
import type { CallerPredicate, HttpCallerWithKey } from '../../core/cluster/dismissals.ts'
import { Denied } from '../problem.ts'
import { keyOf } from '../values.ts'
import { shortKey } from './limits.ts'

export type { CallerPredicate }

/** Returns the short string by which nodes identify an authenticated caller to each other. */
export const callerKeyOf = (who: Identity): string => shortKey(keyOf(who))

interface Link {
  next?: Link & { readonly test: CallerPredicate }
}

export class Dismissals {
  #latest: Link = {}
  #callerListingCount = 0
  /** For each caller last listed for `api.dismiss`: the number of the listing since which it has been in every one. */
  #firstListingByCaller = new Map<string, number>()

  add(test: CallerPredicate): void {
    this.#latest.next = { test }
    this.#latest = this.#latest.next
  }
  /**
   * Lists the callers of these identity kinds for another node's `api.dismiss`. `visit` passes each known caller to its
   * argument. A request that began earlier, but whose caller is identified only later, counts as dismissed.
   */
  async list(kinds: readonly string[], visit: (note: CallerPredicate) => Promise<void>): Promise<HttpCallerWithKey[]> {
    const callers = new Map<string, Identity>()
    const isOfKind: CallerPredicate = who => kinds.includes(who['~identity'])
    let test: CallerPredicate = who => {
      callers.set(callerKeyOf(who), who)
      return false
    }
    this.add(who => test(who))
    await visit(test)
    const listing = ++this.#callerListingCount
    test = who => isOfKind(who) && (this.#firstListingByCaller.get(callerKeyOf(who)) ?? Infinity) > listing
    this.#firstListingByCaller = new Map(
      Array.from(callers.keys(), key => [key, this.#firstListingByCaller.get(key) ?? listing]),
    )
    const listed = [...callers].filter(([, who]) => isOfKind(who))
    callers.clear() // the test keeps this scope for as long as an earlier WebSocket lives
    return listed
  }
  /** Returns a watch for the dismissals from now on. */
  watch(): DismissalWatch {
    return new DismissalWatch(this.#latest)
  }
}

export class DismissalWatch {
  /** The last dismissal that is known not to name the caller. */
  #passed: Link

  constructor(passed: Link) {
    this.#passed = passed
  }
  /** Returns true if a dismissal has named the caller, who must be the same each time. */
  names(who: Identity | undefined): boolean {
    for (let link = this.#passed.next; link !== undefined; link = link.next) {
      if (who !== undefined && link.test(who)) return true
      this.#passed = link
    }
    return false
  }
  copy(): DismissalWatch {
    return new DismissalWatch(this.#passed)
  }
  /** Ends the watch, so that a long feed or stream does not keep all later dismissals in memory. */
  close(): void {
    this.#passed = {}
  }
}

/** The error of a dismissed call. Clients repeat one that has not run, and `identify` then decides again. */
export const dismissed = (hasRun: boolean): Denied =>
  new Denied(hasRun ? 403 : 401, 'dismissed', 'the server has ended this session', { ran: hasRun ? 'yes' : 'no' })
