// Paces a node's check-ins, and tracks for how long the store has not answered them.
//
// Invariant: one check-in is under way at a time. An urgent one is sent early and delays the next, so the rate is fixed.
import type { MembershipEffect } from './events.ts'
import { REFEREE_TIMES } from './times.ts'

/** How far urgent check-ins may run ahead of their schedule. A founder needs three in a row. */
const MAX_ADVANCE_MS = 2 * REFEREE_TIMES.every

export class StoreContact {
  /** Why the last check-in has failed, if it has. */
  failure: string | undefined
  #dueAt: number
  #answeredAt: number
  #isUrgent = false
  #isReported = false
  #polledAt: number | undefined = undefined
  /** For how long this node has lacked the store while another member had it; and when that was last checked. */
  #leftOutMs = 0
  #checkedAt = 0

  constructor(now: number) {
    this.#dueAt = this.#answeredAt = now
  }

  hurry(): void {
    this.#isUrgent = true
  }
  /** Returns true if a check-in is to be sent now, and counts it. */
  takeTurn(now: number): boolean {
    if (now < this.#dueAt - (this.#isUrgent ? MAX_ADVANCE_MS : 0)) return false
    this.#dueAt = Math.max(this.#dueAt, now) + REFEREE_TIMES.every
    this.#isUrgent = false
    return true
  }
  answered(now: number): void {
    this.#answeredAt = now
    this.failure = undefined
  }
  isCurrent(now: number): boolean {
    return this.failure === undefined && now - this.#answeredAt < REFEREE_TIMES.lease
  }
  get why(): string {
    return this.failure ?? 'the store does not answer'
  }

  /** Reports when the store has been silent for long, and when it answers again. */
  *report(now: number): Generator<MembershipEffect> {
    const isSilent = now - this.#answeredAt >= REFEREE_TIMES.unconfirmed
    const wasPaused = now - (this.#polledAt ?? now) >= REFEREE_TIMES.lease
    const why = wasPaused ? 'this process was paused' : this.why
    this.#polledAt = now
    if (isSilent !== this.#isReported)
      yield isSilent ? { kind: 'unconfirmedByStore', why } : { kind: 'confirmedByStore' }
    this.#isReported = isSilent
  }
  /** True if this node has lacked the store for too long while others had it. Its keys can be served elsewhere. */
  isLeftOut(othersHaveStore: boolean, now: number): boolean {
    const elapsed = Math.min(now - this.#checkedAt, REFEREE_TIMES.every) // a pause of this process does not count
    this.#checkedAt = now
    this.#leftOutMs = othersHaveStore && !this.isCurrent(now) ? this.#leftOutMs + elapsed : 0
    return this.#leftOutMs >= REFEREE_TIMES.storeless
  }
}
