// What a group has answered to calls with a key, which may come again by way of any client: they are answered as
// before, and not applied again.
//
//   add ─▶ known ─ 5 minutes of log time ─▶ forgotten
//            └─ there are too many, or they are too large: the oldest answers are `lost` sooner, and only their keys stay
//
// Invariants: the same on each replica after the same slot, as nothing but the log makes it or forgets anything. Answers
// are in the order of their time. A reply that comes later takes the place of the promise of it. No key is forgotten
// early: when no more keys fit, new ones are refused.
import { Refusal } from '@troupe/actors'
import { RecentKeys, type Sealed, type StoredRecentKeys } from '@troupe/actors/hosting'
import { GroupRefused } from './group-errors.ts'

/** ms of log time. */
const REMEMBERED = 300_000
/** How many there are at most, and how many bytes they have; the newest may have more alone. */
const [MOST, BYTES] = [10_000, 8 * 2 ** 20]
/** Keys without an answer. Each takes 8 bytes of a snapshot. */
const MAX_DROPPED_KEYS = 2_000_000

interface Known {
  readonly time: number
  readonly answer: Sealed
  /** The number of the late reply that it promises; or is, once that `isGiven`. */
  readonly late?: number | undefined
  readonly isGiven?: true
  /** A hash of the call's arguments. */
  readonly digest?: string
}
/** Plain data. */
export interface StoredAnswers {
  readonly lost: number | undefined
  readonly known: readonly (readonly [key: string, known: Known])[]
  readonly dropped?: StoredRecentKeys
}

export class KeyedAnswers {
  readonly #known = new Map<string, Known>()
  /** Keys of late replies, by their numbers. */
  readonly #late = new Map<number, string>()
  /** The keys whose answers are lost. */
  readonly #dropped = new RecentKeys(REMEMBERED)
  #bytes = 0
  /** Log time: what was answered up to then may be forgotten. */
  #lost: number | undefined = undefined

  get(key: string): Sealed | undefined {
    return this.#known.get(key)?.answer
  }
  /** Why a call with this key can neither run nor get the first answer. */
  refusalOf(key: string, digest: string | undefined): Refusal | undefined {
    const known = this.#known.get(key)
    if (known !== undefined) {
      if (digest === undefined || known.digest === undefined || known.digest === digest) return undefined
      const message = 'this key was used for a call with other arguments'
      return new Refusal('idempotency-key-reused', undefined, { message, ran: 'no' })
    }
    if (this.#dropped.has(key)) {
      const message = 'this call is a repeat, and the answer to the first one is not kept'
      return new Refusal('in-doubt', undefined, { message, ran: 'unknown' })
    }
    if (this.#dropped.size < MAX_DROPPED_KEYS) return undefined
    return new GroupRefused(`${MAX_DROPPED_KEYS} calls with a key in 5 minutes are the limit`, true)
  }
  /** Whether all is here that was answered since then, which is log time. */
  hasAllSince(time: number, now: number): boolean {
    return now - time <= REMEMBERED && (this.#lost === undefined || this.#lost < time)
  }
  add(key: string, time: number, answer: Sealed, late: number | undefined, digest?: string): void {
    this.#set(key, { time, answer, late, ...(digest !== undefined && { digest }) })
    while (this.#known.size > 1 && (this.#known.size > MOST || this.#bytes > BYTES)) {
      const oldest = this.#forgetOldest()
      this.#dropped.add(oldest.key, oldest.time)
      this.#lost = oldest.time
    }
  }
  /** A late reply is there. */
  settle(late: number, answer: () => Sealed): void {
    const key = this.#late.get(late)
    if (key !== undefined) this.#set(key, { ...this.#known.get(key)!, answer: answer(), isGiven: true })
  }
  /** A late reply, also if its client has said to have it. */
  ofLate(late: number): Sealed | undefined {
    const known = this.#known.get(this.#late.get(late) ?? '')
    return known?.isGiven === true ? known.answer : undefined
  }
  expire(now: number): void {
    this.#dropped.expire(now)
    if (this.#known.size === 0) return
    for (const { time } of this.#known.values()) {
      if (time + REMEMBERED >= now) return
      this.#forgetOldest()
    }
  }
  #set(key: string, known: Known): void {
    this.#bytes += known.answer.bytes.length - (this.get(key)?.bytes.length ?? 0)
    this.#known.set(key, known)
    if (known.late !== undefined) this.#late.set(known.late, key)
  }
  #forgetOldest(): { readonly key: string; readonly time: number } {
    const [key, { time, answer, late }] = this.#known.entries().next().value!
    this.#known.delete(key)
    if (late !== undefined) this.#late.delete(late)
    this.#bytes -= answer.bytes.length
    return { key, time }
  }

  /** Undefined where there is nothing to know. */
  stored(): StoredAnswers | undefined {
    return this.#known.size === 0 && this.#lost === undefined
      ? undefined
      : {
          lost: this.#lost,
          known: [...this.#known],
          ...(this.#dropped.size > 0 && { dropped: this.#dropped.stored() }),
        }
  }
  restore({ lost, known, dropped = [] }: StoredAnswers = { lost: undefined, known: [] }): void {
    this.#known.clear()
    this.#late.clear()
    this.#bytes = 0
    this.#lost = lost
    this.#dropped.restore(dropped)
    for (const [key, one] of known) this.#set(key, one)
  }
}
