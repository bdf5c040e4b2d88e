// Remembers the calls of `api.dismiss` for the requests that are still starting, whose caller may not be known yet.
//
// Invariants:
// - A request is dismissed only by a call that names its caller, and that came after its `identify` began.
// - The dismissals form a list from older to newer. So one is garbage once no request that began before it is left.
import type { Identity } from '../../api/identity.ts'
import { Denied } from '../problem.ts'

export type CallerTest = (who: Identity) => boolean

interface Link {
  next?: Link & { readonly test: CallerTest }
}

export class Dismissals {
  #latest: Link = {}

  add(test: CallerTest): void {
    this.#latest.next = { test }
    this.#latest = this.#latest.next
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
