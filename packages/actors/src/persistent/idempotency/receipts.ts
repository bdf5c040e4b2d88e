// Receipts, the stored outcomes of calls under an idempotency key: their form, and what a key knows of its own.
//
// Invariants:
// - A receipt commits with the turn of its call, so a call has run if and only if its receipt is stored.
// - Memory holds only hashes of the receipts' names. While they are complete, a new call needs no read.
// - A call starts only when `lookUp` knows whether it has a receipt. Calls that wait together share a round trip.
import type { Log } from '../../api/behavior.ts'
import type { CallKey } from '../../core/actors/call.ts'
import type { KeyedCall } from '../../core/actors/ref.ts'
import { decideRepeat, type KeyHistory } from '../../core/actors/repeat.ts'
import { fromRefusal } from '../../core/values/declared-refusals.ts'
import { Refusal } from '../../core/errors.ts'
import { slotOf } from '../../core/groups/key-slot.ts'
import { type Claimed, type JsonText, type Receipt, RECEIPT_RETENTION_MS } from '../../store/contract.ts'
import { decode, type RefHooks } from '../../store/values.ts'
import type { Outcome } from '../turn.ts'

/** The maximum number of hashes in memory, some 5 MB. A key with more receipts reads the store for new calls. */
const MAX_HASHES = 200_000
/** Hashes are small integers, which a Map holds without allocation. */
const HASH_VALUES = 2 ** 30

/** A receipt's value. It has neither `value` nor `refusal` if the reply is deferred, or cannot be stored. */
export interface ReceiptBody {
  readonly value?: unknown
  readonly refusal?: { readonly code: string; readonly data: unknown; readonly message: string }
  /** The hash of the arguments. */
  readonly digest?: string
  /** Beside a refusal: those of its call's key. */
  readonly renewals?: number
  /** For a transaction in a step: the handlers that have run without refusing. */
  readonly calls?: KeyedCall[]
  /** For a call or transaction in a step: true if it is known to have changed nothing. */
  readonly isUnchanged?: true
}

export const hadEffect = (body: ReceiptBody | undefined): boolean =>
  body !== undefined && body.refusal === undefined && !body.isUnchanged

/** Adds `isUnchanged` to a receipt whose body has other fields. */
export const asUnchanged = (receipt: Receipt): Receipt => ({
  ...receipt,
  value: `${receipt.value.slice(0, -1)},"isUnchanged":true}`,
})

/** Answers a repeated call: returns or throws as the first one has, or refuses it. It warns of other arguments in `log`. */
export type Replay = (log?: Log) => unknown

export const receiptName = ({ key }: CallKey, handler: string): string => `${handler}/${key}`

export function newReceipt(key: CallKey, handler: string, value: JsonText, now: number): Receipt {
  return { name: receiptName(key, handler), value, expires: now + (key.keepMs ?? RECEIPT_RETENTION_MS) }
}

/** `outcome` is a value or a refusal. Leave it out if the reply is not at hand. */
export function receiptBody(key: CallKey, outcome?: Outcome): ReceiptBody {
  const { digest = key.softDigest, isTell, renewals } = key
  const bare: ReceiptBody = digest === undefined ? {} : { digest }
  if (isTell === true) return { ...bare, value: undefined }
  if (outcome === undefined) return bare
  if ('value' in outcome) return { ...bare, value: outcome.value }
  const { code, data, message } = outcome.error as Refusal
  return { ...bare, refusal: { code, data, message }, ...(renewals && { renewals }) }
}

export const decodeReceipt = (text: JsonText | null, refs: RefHooks): ReceiptBody | undefined =>
  text === null ? undefined : (decode(text, refs) as ReceiptBody)

/** Decides on a call by its receipt, or the lack of one. Returns undefined if the call must run. */
export function replayOf(key: CallKey, body: ReceiptBody | undefined, isIdempotent = false): Replay | undefined {
  const decision = decideRepeat(key, { ...historyOf(key, body), isIdempotent })
  if (decision.action === 'run') return undefined
  return log => {
    if (decision.action === 'refuse') throw decision.error
    if (decision.warning !== undefined) log?.warn(decision.warning)
    return outcomeIn(body!)
  }
}

/** Returns a receipt's value, or throws its refusal. */
export function outcomeIn({ value, refusal }: ReceiptBody): unknown {
  if (refusal === undefined) return value
  throw fromRefusal(new Refusal(refusal.code, refusal.data, { message: refusal.message }))
}

/** Returns what a receipt, or the lack of one, says about the earlier calls under this key. */
function historyOf(key: CallKey, body: ReceiptBody | undefined): KeyHistory {
  if (body === undefined) return { first: undefined, remembersMs: key.keepMs ?? RECEIPT_RETENTION_MS }
  const isRenewed = 'refusal' in body && (key.renewals ?? 0) > (body.renewals ?? 0)
  const first = { digest: body.digest, hasReply: 'value' in body || 'refusal' in body }
  return { first: isRenewed ? undefined : first, remembersMs: Infinity }
}

export interface ReceiptSource {
  /** Reads a receipt from the store. With `isOwn`, it waits until all ended transactions are stored. */
  read(name: string, isOwn: boolean, done: (value: JsonText | null) => void): void
  /** Returns the receipt's name for each call that starts soon. */
  upcoming(): string[]
  now(): number
}

interface Lookup {
  /** Undefined until the store has answered. */
  value: JsonText | null | undefined
  /** How many waiting calls need it. */
  calls: number
}

export class Receipts {
  readonly #source: ReceiptSource
  /** The expiry of each receipt by the hash of its name, oldest first, in minutes so that it is a small integer. */
  readonly #hashes = new Map<number, number>()
  #isComplete: boolean
  /** The lookups for the calls that start soon, by the receipt's name. */
  #ahead = new Map<string, Lookup>()

  constructor(source: ReceiptSource, { receipts, moreReceipts }: Pick<Claimed, 'receipts' | 'moreReceipts'>) {
    this.#source = source
    this.#isComplete = !moreReceipts
    for (const receipt of receipts) this.add(receipt)
  }

  /** Returns a receipt's value, or null if there is none. Returns undefined if a read must end first, and starts it. */
  lookUp(name: string): JsonText | null | undefined {
    if (!this.#ahead.has(name)) {
      if (this.#isComplete && !this.#hashes.has(slotOf(name, HASH_VALUES))) return null
      this.#readAhead(name)
    }
    return this.#ahead.get(name)!.value
  }
  /** Like `lookUp`, for a call that starts. */
  take(name: string): JsonText | null {
    const value = this.lookUp(name)!
    const lookup = this.#ahead.get(name)
    if (lookup !== undefined && --lookup.calls === 0) this.#ahead.delete(name)
    return value
  }
  /** Looks up the receipts of all calls that start soon, and drops those of asks that have expired. */
  #readAhead(first: string): void {
    const earlier = this.#ahead
    const names = this.#source.upcoming()
    if (!names.includes(first)) names.push(first)
    this.#ahead = new Map()
    for (const [name, { length: calls }] of Map.groupBy(names, each => each))
      this.#ahead.set(name, Object.assign(earlier.get(name) ?? this.#read(name), { calls }))
  }
  #read(name: string): Lookup {
    const isOwn = this.#hashes.has(slotOf(name, HASH_VALUES))
    const lookup: Lookup = { value: undefined, calls: 0 }
    if (!isOwn && this.#isComplete) lookup.value = null
    // A receipt that is added meanwhile is newer than the store's answer.
    else this.#source.read(name, isOwn, value => (lookup.value ??= value))
    return lookup
  }

  /** Notes a receipt of an ended transaction. */
  add({ name, value, expires }: Receipt): void {
    const hashes = this.#hashes
    const hash = slotOf(name, HASH_VALUES)
    const minute = Math.max(Math.ceil(expires / 60_000), hashes.get(hash) ?? 0)
    const lookup = this.#ahead.get(name)
    if (lookup !== undefined) lookup.value = value
    hashes.delete(hash)
    hashes.set(hash, minute)
    if (hashes.size > MAX_HASHES) this.#trim()
  }
  /** Drops the expired hashes, and then the oldest ones, until a quarter of the room is free. */
  #trim(): void {
    const hashes = this.#hashes
    const minute = this.#source.now() / 60_000
    for (const [hash, expires] of hashes) if (expires < minute) hashes.delete(hash)
    for (const hash of hashes.keys()) {
      if (hashes.size <= MAX_HASHES * 0.75) return
      hashes.delete(hash)
      this.#isComplete = false
    }
  }
}
