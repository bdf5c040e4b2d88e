// One thread's record of the local and remote threads that are gone: how each ended, which thread replaces it, and
// whether its actors have been revived. A thread without a record is believed to be alive.
//
// Invariants:
// - A thread that is gone stays gone, until its node is forgotten.
// - If its replacement is gone too, the next replacement replaces both.
// - The checks made for each message cost almost nothing while no thread is gone.
import { NOBODY } from './thread-ids.ts'

interface GoneThreadRecord {
  /** `lost`: the thread ended abruptly, and its actors may be revived. `ended`: it moved its actors away first. */
  end: 'lost' | 'ended' | undefined
  /** The thread that replaces this one; NOBODY if none does; undefined while that is unknown. */
  replacement: number | undefined
  /** True once the replacement has finished reviving the thread's actors. */
  revived: boolean
  /**
   * True if the current thread has replaced the gone thread, and so is responsible for the actors that were spawned on
   * it.
   */
  mine: boolean
}

export class Peers {
  readonly #self: number
  readonly #all = new Map<number, GoneThreadRecord>()
  /**
   * Fast checks: whether any thread is gone; whether this thread replaces any; how many have no known replacement yet.
   */
  someLost = false
  #someMine = false
  #awaitingCount = 0
  /** The number of threads that have ended abruptly. While it stays the same, no actor has been lost. */
  losses = 0

  constructor(self: number) {
    this.#self = self
  }

  // ── updates ───────────────────────────────────────────────────────────────────────────────────────────────────

  #recordOf(thread: number): GoneThreadRecord {
    let peer = this.#all.get(thread)
    if (peer === undefined) {
      peer = { end: undefined, replacement: undefined, revived: false, mine: false }
      this.#all.set(thread, peer)
    }
    return peer
  }
  /** Records that a thread is gone, gracefully if `inOrder`. Returns false if that was already known. */
  lose(thread: number, inOrder: boolean): boolean {
    const peer = this.#recordOf(thread)
    if (peer.end !== undefined) return false
    peer.end = inOrder ? 'ended' : 'lost'
    this.someLost = true
    if (!inOrder) this.losses++
    if (peer.replacement === undefined) this.#awaitingCount++
    return true
  }
  /** Records the replacement of a thread. Call this once per thread. */
  setReplacement(thread: number, replacement: number): void {
    const peer = this.#recordOf(thread)
    peer.replacement = replacement
    if (peer.end !== undefined) this.#awaitingCount--
  }
  /** Makes the current thread responsible for the actors that were spawned on `threads`. */
  takeOver(threads: readonly number[]): void {
    for (const thread of threads) this.#recordOf(thread).mine = this.#someMine = true
  }
  /** Records that the revival of these threads' actors has finished. */
  revived(threads: readonly number[]): void {
    for (const thread of threads) this.#recordOf(thread).revived = true
  }

  // ── one thread ────────────────────────────────────────────────────────────────────────────────────────────────

  /** True if the thread is gone, so messages to it can no longer arrive. */
  hasLost(thread: number): boolean {
    return this.someLost && this.#all.get(thread)?.end !== undefined
  }
  /**
   * True if the thread ended gracefully, so any actor of it that is not known to have moved has stopped and was not
   * lost.
   */
  hasEnded(thread: number): boolean {
    return this.someLost && this.#all.get(thread)?.end === 'ended'
  }
  /** True if the thread is gone without having ended gracefully, so its actors were lost with it. */
  hasCrashed(thread: number): boolean {
    return this.hasLost(thread) && !this.hasEnded(thread)
  }
  /** The direct replacement of a thread, which may itself be gone; NOBODY if it has none; undefined while unknown. */
  replacementOf(thread: number): number | undefined {
    return this.#all.get(thread)?.replacement
  }
  /**
   * Follows the chain of replacements to its last known thread. Returns `thread` itself if it has no known replacement.
   */
  lastReplacement(thread: number): number {
    if (this.#all.size === 0) return thread
    if (this.answersFor(thread)) return this.#self
    let last = thread
    for (let next = this.replacementOf(last); next !== undefined && next !== NOBODY; next = this.replacementOf(last))
      last = next
    return last
  }
  /** Returns the current replacement of a thread that ended gracefully; otherwise the thread itself. */
  successor(thread: number): number {
    return this.hasEnded(thread) ? this.lastReplacement(thread) : thread
  }
  /**
   * True if the current thread has replaced thread `home`, and so is responsible for the actors that were spawned
   * there.
   */
  answersFor(home: number): boolean {
    return this.#someMine && this.#all.get(home)?.mine === true
  }
  /**
   * True if the current thread has replaced thread `home` after a crash, so an actor spawned there and not found here
   * may have been lost rather than stopped.
   */
  answersForLost(home: number): boolean {
    return this.answersFor(home) && !this.hasEnded(home)
  }
  /** True if the thread is gone, and its chain of replacements ends without a live thread. */
  hasNoReplacement(thread: number): boolean {
    return this.#all.size > 0 && this.replacementOf(this.lastReplacement(thread)) === NOBODY
  }
  /** True if the thread is gone, and its replacement is not known yet. */
  awaitsReplacement(thread: number): boolean {
    return this.#awaitingCount > 0 && this.hasLost(thread) && this.replacementOf(thread) === undefined
  }
  /** True if the thread is gone, and it is known whether it has a replacement. */
  isGone(thread: number): boolean {
    return this.hasLost(thread) && !this.awaitsReplacement(thread)
  }
  /** True if some thread in the chain of replacements has finished reviving this thread's actors. */
  isRevived(thread: number): boolean {
    for (let next: number | undefined = thread; next !== undefined; next = this.replacementOf(next)) {
      if (this.#all.get(next)?.revived === true) return true
    }
    return false
  }

  // ── all threads ───────────────────────────────────────────────────────────────────────────────────────────────

  /** The threads that are gone or have been replaced. */
  get gone(): number[] {
    return this.#filter(({ end, replacement }) => end !== undefined || replacement !== undefined)
  }
  /** The lost threads whose replacement is known to have finished reviving their actors. */
  get done(): number[] {
    return this.#filter(({ revived }) => revived)
  }
  /** The threads that `thread` replaces, directly or indirectly, as far as is known yet. */
  replacedBy(thread: number): number[] {
    // A new thread asks this for each earlier replacement, so the records are searched only once.
    const byReplacement = Map.groupBy(this.#all.keys(), other => this.replacementOf(other))
    const replaced = new Set(byReplacement.get(thread))
    for (const other of replaced) for (const earlier of byReplacement.get(other) ?? []) replaced.add(earlier)
    return [...replaced]
  }
  /** The lost threads whose actors another thread may still revive. */
  get reviving(): number[] {
    if (this.#all.size === 0) return []
    return this.gone.filter(other => !this.answersFor(other) && !this.isRevived(other) && !this.hasNoReplacement(other))
  }
  #filter(predicate: (peer: GoneThreadRecord) => boolean): number[] {
    return [...this.#all].flatMap(([thread, peer]) => (predicate(peer) ? [thread] : []))
  }

  /** Drops the records of these threads, and shortens the chains of replacements that lead through them. */
  forgetThreads(threads: ReadonlySet<number>): void {
    for (const [thread, peer] of this.#all) {
      if (threads.has(thread)) continue
      while (peer.replacement !== undefined && threads.has(peer.replacement)) {
        const skipped = this.#all.get(peer.replacement)
        peer.revived ||= skipped?.revived === true
        peer.replacement = skipped?.replacement ?? NOBODY
      }
    }
    for (const thread of threads) this.#all.delete(thread)
  }
}
