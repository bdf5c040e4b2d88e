// Tells an ask that has expired for overload from one whose handler was slow.
//
// A caller cannot see where its time has gone: into a queue of another thread, of a nested ask, or of the store. So a
// thread on which asks queue up tells all others. That happens long before the first of those asks expires.
//
// Invariant: a backlog counts for as long again as the ask at its head has waited.
import type { TurnThread } from '../thread.ts'

/** The shortest time for which a backlog counts. It is announced again after half of its time, so at most 4 times a second. */
const MIN_BACKLOG_MS = 500

export class Backlog {
  readonly #core: TurnThread
  #until = -Infinity
  /** Until when the other threads count this one's backlog. */
  #announcedUntil = -Infinity

  constructor(core: TurnThread) {
    this.#core = core
  }

  /** True if a queue of any thread or node is far behind. */
  get exists(): boolean {
    return this.#core.platform.now() < this.#until
  }

  /** Records that an ask has waited long in a queue of this thread, with others behind it. */
  note(waitedMs: number, now: number): void {
    const ms = Math.ceil(Math.max(waitedMs, MIN_BACKLOG_MS))
    if (now + ms / 2 <= this.#announcedUntil) return
    this.#announcedUntil = now + ms
    this.extend(ms)
    const { calls, nodes, peers } = this.#core
    for (const thread of nodes.everywhere) if (!peers.hasLost(thread)) calls.send(thread, 'backlog', [ms])
  }
  extend(ms: number): void {
    this.#until = Math.max(this.#until, this.#core.platform.now() + ms)
  }
}
