// The pages that follow one actor through one gateway. A page is one caller on one connection, with any number of
// feeds.
//
// Invariants:
// - The actor knows each page that has a feed, by a number that grows with each new page.
// - A page stays for GRACE_MS after its last feed, and the same caller reuses it if it reconnects in that time. So a
//   reconnect is neither a leave nor a join.
import type { Identity } from '../../core/actors/caller.ts'
import type { Following } from '../../core/feeds/following.ts'
import { keyOf } from '../values.ts'

const GRACE_MS = 10_000

interface Page {
  readonly number: number
  /** The caller's identity, as JSON. */
  readonly who: string
  connection: object | string
  /** The functions that end the subscriptions of this page (one caller on one connection). */
  readonly feeds: Set<() => void>
  /**
   * The grace timer that removes this page (one caller's presence at the actor). It runs while the page has no
   * subscriptions, so that a quick reconnect does not count as leaving.
   */
  grace: NodeJS.Timeout | undefined
}

export class Pages {
  readonly #following: Pick<Following, 'pageJoined' | 'pageLeft'>
  readonly #onLeave: () => void
  /** The pages that follow the actor, by their caller's identity as JSON. A page is one caller on one connection. */
  readonly #pages = new Map<string, Set<Page>>()
  #lastNumber = 0

  constructor(following: Pick<Following, 'pageJoined' | 'pageLeft'>, onLeave: () => void) {
    this.#following = following
    this.#onLeave = onLeave
  }
  get isEmpty(): boolean {
    return this.#pages.size === 0
  }

  /**
   * Registers a subscription under its page (this caller on this connection), which is created if needed. `end` is
   * called if the actor evicts the page. Returns the function that unregisters the subscription.
   */
  add(connection: object | string, identity: Identity, end: () => void): () => void {
    const who = keyOf(identity)
    const callerPages = [...(this.#pages.get(who) ?? [])]
    const page =
      callerPages.find(other => other.connection === connection) ??
      callerPages.find(other => other.feeds.size === 0) ??
      this.#create(who, identity, connection)
    clearTimeout(page.grace)
    page.connection = connection
    page.feeds.add(end)
    return () => {
      if (page.feeds.delete(end) && page.feeds.size === 0)
        page.grace = setTimeout(() => this.#remove(page), GRACE_MS).unref()
    }
  }
  #create(who: string, identity: Identity, connection: object | string): Page {
    const page: Page = { number: ++this.#lastNumber, who, connection, feeds: new Set(), grace: undefined }
    this.#pages.set(who, (this.#pages.get(who) ?? new Set<Page>()).add(page))
    this.#following.pageJoined(page.number, identity)
    return page
  }

  /** Evicts the pages (connected callers) whose serial numbers pass the test, and ends their subscriptions. */
  dismiss(test: (number: number) => boolean): void {
    for (const page of this.#all()) if (test(page.number)) this.#remove(page)
  }
  /**
   * Makes the pages (connected callers) with serial numbers above `number` reconnect and be authorized again: they
   * joined too late for the actor's eviction to test them. They stay registered, so the next eviction tests them.
   */
  interruptAbove(number: number): void {
    for (const page of this.#all()) if (page.number > number) for (const end of [...page.feeds]) end()
  }
  #all(): Page[] {
    return [...this.#pages.values()].flatMap(callerPages => [...callerPages])
  }
  #remove(page: Page): void {
    const callerPages = this.#pages.get(page.who)
    if (callerPages?.delete(page) !== true) return
    if (callerPages.size === 0) this.#pages.delete(page.who)
    clearTimeout(page.grace)
    this.#following.pageLeft(page.number)
    const feeds = [...page.feeds]
    page.feeds.clear()
    for (const end of feeds) end()
    this.#onLeave()
  }
}
