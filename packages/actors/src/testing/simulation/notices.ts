// The pending notifications of a simulated thread or hub: which other threads are gone, and which replace them.
//
// Invariants:
// - Each notification is delivered once, at a time that the seed chooses.
// - A thread's end is delivered only after all its frames have been read, and its replacement only after its end.
export interface ReplacementNotice {
  readonly lost: number
  readonly replacement: number
}

export class SimNotices {
  /** For each thread that has ended: the virtual time at which the owner of these notices will learn of that. */
  readonly #gone = new Map<number, number>()
  /** The replacement of each ended thread, and the time at which it will be noticed. */
  readonly #replacements = new Map<number, { readonly replacement: number; readonly at: number }>()
  /** Returns true if all frames from a thread have been read. */
  readonly #isRead: (thread: number) => boolean

  constructor(isRead: (thread: number) => boolean) {
    this.#isRead = isRead
  }

  goneAt(thread: number, at: number): void {
    this.#gone.set(thread, at)
  }
  replacedAt(lost: number, replacement: number, at: number): void {
    this.#replacements.set(lost, { replacement, at })
  }
  /** True if the thread has ended, and that has not been noticed yet. */
  awaits(thread: number): boolean {
    return this.#gone.has(thread)
  }
  noticed(thread: number): void {
    this.#gone.delete(thread)
  }
  replacementNoticed(lost: number): void {
    this.#replacements.delete(lost)
  }

  get next(): number {
    let next = Infinity
    for (const [thread, at] of this.#gone) if (this.#isRead(thread)) next = Math.min(next, at)
    for (const [thread, { at }] of this.#replacements) if (!this.#gone.has(thread)) next = Math.min(next, at)
    return next
  }
  /** Returns the threads whose end can be noticed at the time `now`. */
  gone(now: number): number[] {
    const due: number[] = []
    for (const [thread, at] of this.#gone) if (at <= now && this.#isRead(thread)) due.push(thread)
    return due
  }
  replacements(now: number): ReplacementNotice[] {
    const due: ReplacementNotice[] = []
    for (const [lost, { replacement, at }] of this.#replacements)
      if (at <= now && !this.#gone.has(lost)) due.push({ lost, replacement })
    return due
  }
}
