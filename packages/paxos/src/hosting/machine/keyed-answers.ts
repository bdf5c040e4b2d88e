// A group's answers to calls with an idempotency key. A repeat through any client gets the first answer, and is not
// applied again. A key is forgotten after 5 minutes of log time, but one that its caller has chosen moves to an archive
// for 7 days. If the answers are too many or too large, the oldest are evicted sooner, and only their keys stay.
//
// Invariants:
// - The table is the same on each replica after the same slot, because only the log changes it.
// - Answers are ordered by time. A deferred reply replaces its placeholder.
// - No key is forgotten within 5 minutes: when no more keys fit, new ones are refused. A full archive forgets its oldest.
// - Only a leader's decisions read the archive, so a replica of 0.8.0, which has none, applies the log alike.
import {
  type CallKey,
  decideRepeat,
  RecentKeys,
  type RepeatDecision,
  type Sealed,
  type StoredRecentKeys,
} from '@troupe/actors/hosting'
import { GroupRefused } from '../group-errors.ts'

/** How long an idempotency key is remembered after its call was applied, measured by the timestamps of log entries. */
export const KEY_RETENTION_MS = 300_000
const ARCHIVED_ANSWER_RETENTION_MS = 7 * 86_400_000
/** The most answers kept for repeats of calls with an idempotency key. The oldest is evicted first. */
const MAX_ANSWERS = 10_000
/** The limit on the total size of the answers. The newest is kept even if it alone is larger. */
const MAX_ANSWER_BYTES = 8 * 2 ** 20
/**
 * The limit on remembered idempotency keys whose answers were evicted; at the limit, new keys are refused. Each takes 8
 * bytes of a snapshot.
 */
const MAX_DROPPED_KEYS = 2_000_000

interface KeyedAnswerWire {
  readonly time: number
  readonly answer: Sealed
  /** The number of the call's deferred reply. `answer` is a placeholder for that reply until `isGiven` is set. */
  readonly late?: number | undefined
  readonly isGiven?: true
  /** A hash of the call's arguments, to detect an idempotency key that is reused for other arguments. */
  readonly digest?: string
  readonly isChosen?: true
}
/**
 * The answers to calls with idempotency keys, as plain data in a snapshot, so the names are fixed. `lost` is the log
 * timestamp of the last evicted answer.
 */
export interface StoredAnswers {
  readonly lost: number | undefined
  readonly known: readonly (readonly [key: string, known: KeyedAnswerWire])[]
  readonly dropped?: StoredRecentKeys
  readonly archive?: StoredAnswers
}

export class KeyedAnswers {
  readonly #known = new Map<string, KeyedAnswerWire>()
  /** Maps the number of a deferred reply to its call's key. */
  readonly #keysByReplyNumber = new Map<number, string>()
  /** The idempotency keys whose answers were evicted. A repeat with such a key is refused instead of running again. */
  readonly #dropped: RecentKeys
  readonly #retentionMs: number
  /** The replies to calls with caller-chosen idempotency keys, kept for days after their eviction from this table. */
  #archive: KeyedAnswers | undefined = undefined
  #bytes = 0
  /**
   * The log timestamp of the last answer evicted for lack of room. Repeats of calls up to that time may find no answer.
   */
  #evictedUpTo: number | undefined = undefined

  constructor(retentionMs = KEY_RETENTION_MS) {
    this.#retentionMs = retentionMs
    this.#dropped = new RecentKeys(retentionMs)
  }

  get(key: string): Sealed | undefined {
    return this.#known.get(key)?.answer
  }
  /** Like `get`, but includes the archive. */
  find(key: string): Sealed | undefined {
    return this.get(key) ?? this.#archive?.get(key)
  }
  #has(key: string): boolean {
    return this.#known.has(key) || this.#dropped.has(key)
  }
  /** Decides about a call before it enters the log. Only the leader does, so releases may differ here. */
  decide(call: CallKey, now: number): RepeatDecision {
    const known = this.#known.get(call.key)
    const archive = this.#archive
    if (known === undefined && archive !== undefined && archive.#has(call.key)) return archive.decide(call, now)
    const first = known && { digest: known.digest, hasReply: true }
    const remembersMs = Math.min(KEY_RETENTION_MS, now - (this.#evictedUpTo ?? -Infinity) - 1)
    const decision = decideRepeat(this.#dropped.has(call.key) ? { ...call, age: Infinity } : call, {
      first,
      remembersMs,
    })
    if (decision.action !== 'run' || this.#dropped.size < MAX_DROPPED_KEYS) return decision
    const error = new GroupRefused(`${MAX_DROPPED_KEYS} calls with a key in 5 minutes are the limit`, true)
    return { action: 'refuse', error }
  }
  add(
    key: string,
    time: number,
    answer: Sealed,
    replyNumber: number | undefined,
    digest?: string,
    isChosen = false,
  ): void {
    this.#add(key, {
      time,
      answer,
      late: replyNumber,
      ...(digest !== undefined && { digest }),
      ...(isChosen && { isChosen }),
    })
  }
  #add(key: string, known: KeyedAnswerWire): void {
    this.#set(key, known)
    while (this.#known.size > 1 && (this.#known.size > MAX_ANSWERS || this.#bytes > MAX_ANSWER_BYTES)) {
      const oldest = this.#forgetOldest()
      this.#dropped.add(oldest.key, oldest.time)
      this.#evictedUpTo = oldest.time
    }
  }
  /** Stores a deferred reply in place of its placeholder, if its call had a key. */
  settle(replyNumber: number, answer: () => Sealed): void {
    const key = this.#keysByReplyNumber.get(replyNumber)
    if (key !== undefined) this.#set(key, { ...this.#known.get(key)!, answer: answer(), isGiven: true })
    else this.#archive?.settle(replyNumber, answer)
  }
  /** Returns the deferred reply with this number, even if its client has already acknowledged it. */
  deferredReply(replyNumber: number): Sealed | undefined {
    const known = this.#known.get(this.#keysByReplyNumber.get(replyNumber) ?? '')
    return known?.isGiven === true ? known.answer : this.#archive?.deferredReply(replyNumber)
  }
  expire(now: number): void {
    this.#archive?.expire(now)
    this.#dropped.expire(now)
    if (this.#known.size === 0) return
    for (const { time } of this.#known.values()) {
      if (time + this.#retentionMs >= now) return
      this.#forgetOldest()
    }
  }
  /** Keeps the keys as old as they are when log time is set forward by `ms`. */
  shiftTime(ms: number): void {
    for (const [key, known] of this.#known) this.#known.set(key, { ...known, time: known.time + ms })
    if (this.#evictedUpTo !== undefined) this.#evictedUpTo += ms
    this.#dropped.shiftTime(ms)
    this.#archive?.shiftTime(ms)
  }
  #set(key: string, known: KeyedAnswerWire): void {
    this.#bytes += known.answer.bytes.length - (this.get(key)?.bytes.length ?? 0)
    this.#known.set(key, known)
    if (known.late !== undefined) this.#keysByReplyNumber.set(known.late, key)
  }
  #forgetOldest(): { readonly key: string; readonly time: number } {
    const [key, { isChosen, ...known }] = this.#known.entries().next().value!
    const { time, answer, late } = known
    if (isChosen) this.#addToArchive(key, known)
    this.#known.delete(key)
    if (late !== undefined) this.#keysByReplyNumber.delete(late)
    this.#bytes -= answer.bytes.length
    return { key, time }
  }
  #addToArchive(key: string, known: KeyedAnswerWire): void {
    const archive = (this.#archive ??= new KeyedAnswers(ARCHIVED_ANSWER_RETENTION_MS))
    archive.#add(key, known)
    for (let now = known.time; archive.#dropped.size > MAX_DROPPED_KEYS; now += KEY_RETENTION_MS)
      archive.#dropped.expire(now)
  }

  /** Returns the table for a snapshot, or undefined if there is nothing to store. */
  stored(): StoredAnswers | undefined {
    const archive = this.#archive?.stored()
    return this.#known.size === 0 && this.#evictedUpTo === undefined && archive === undefined
      ? undefined
      : {
          lost: this.#evictedUpTo,
          known: [...this.#known],
          ...(this.#dropped.size > 0 && { dropped: this.#dropped.stored() }),
          ...(archive && { archive }),
        }
  }
  restore({ lost, known, dropped = [], archive }: StoredAnswers = { lost: undefined, known: [] }): void {
    this.#archive = archive && new KeyedAnswers(ARCHIVED_ANSWER_RETENTION_MS)
    this.#archive?.restore(archive)
    this.#known.clear()
    this.#keysByReplyNumber.clear()
    this.#bytes = 0
    this.#evictedUpTo = lost
    this.#dropped.restore(dropped)
    for (const [key, answer] of known) this.#set(key, answer)
  }
}
