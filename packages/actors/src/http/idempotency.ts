// Calls that come again under their Idempotency-Key: they do not run again, and get the first answer.
//
//   running ─▶ answered ─ 5 minutes ─▶ forgotten
//                 └─ too many answers, or too large: the answer is dropped, and only the key stays known
//
// Invariants: a key belongs to one caller, one handler and one body. A call that has not run is forgotten, so that it
// can be made again. No key is forgotten early: when no more keys fit, new ones are refused. A repeat that is not known
// here may have run at another gateway, or before a restart, so it is in doubt. Only replicated actors know more
// (keys.ts).
import { RecentKeys } from '../hosting/recent-keys.ts'
import { type Answer, isStream } from './answer.ts'
import type { Input } from './arguments.ts'
import { Denied } from './problem.ts'

const KEY_TTL_MS = 300_000
const MAX_ANSWERS = 10_000
/** A Map finds its first entry slowly after many were deleted, so entries are removed in batches. */
const TRIM_BATCH = 500
const EXPIRE_INTERVAL_MS = 100
const MAX_ANSWER_BYTES = 32 * 2 ** 20
/** When the bytes run out, answers above this size are dropped first. All the small ones always fit. */
const SMALL_ANSWER_BYTES = 2_048

/** A UUID, 128 bits in hex, or what the client makes. */
const RANDOM_KEY = /^"?([\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}|(?=.{24})\d{1,10}(-\d{1,10}){3})"?$/i
/**
 * Nobody can guess a random key, so it stands for its anonymous caller, whose address may change between two tries.
 * Any other key of an anonymous caller counts only together with the address.
 */
export const isRandomKey = (key: string): boolean => RANDOM_KEY.test(key)

/** A call with an Idempotency-Key. */
export interface KeyedCall {
  /** A hash of the caller, the handler and the key. */
  readonly id: string
  readonly input: Input
  /** The caller says that it has sent the call before. */
  readonly isRepeat: boolean
  /** `run` does no harm if the call may have run before. */
  readonly isSafe: boolean
  /** Does not reject: a failure is an answer, too. */
  run(mayHaveRun: boolean): Promise<Outcome>
}
export interface Outcome {
  readonly answer: Answer
  /** If not, a repeat tries again. */
  readonly isFinal: boolean
}

interface Entry {
  readonly at: number
  /** Of the body. Undefined while a file arrives, and if it has not arrived completely. */
  readonly digest: { readonly value: string | undefined }
  readonly outcome: Promise<Outcome>
  bytes: number
}

export class Idempotency {
  readonly #maxKeys: number
  readonly #now: () => number
  /** The oldest first. */
  readonly #entries = new Map<string, Entry>()
  /** The ids of the entries with large answers. */
  readonly #large = new Set<string>()
  /** The ids of the entries that were dropped before their time. */
  readonly #dropped = new RecentKeys(KEY_TTL_MS)
  #bytes = 0
  #expiredAt = -Infinity

  constructor(maxKeys: number, now: () => number) {
    this.#maxKeys = maxKeys
    this.#now = now
  }

  /** Rejects with Denied. */
  async once(call: KeyedCall): Promise<Answer> {
    const now = this.#now()
    this.#expire(now)
    const known = this.#entries.get(call.id)
    if (known !== undefined) return await this.#replay(call, known)
    const wasDropped = this.#dropped.has(call.id)
    if ((wasDropped || call.isRepeat) && !call.isSafe) throw inDoubt()
    if (!wasDropped && this.#entries.size + this.#dropped.size >= this.#maxKeys) {
      const detail = `${this.#maxKeys} calls with an Idempotency-Key in 5 minutes are the limit`
      throw new Denied(503, 'too-many-calls', detail, { retryAfter: 5 })
    }
    return await this.#run(call, wasDropped, now)
  }

  async #replay(call: KeyedCall, known: Entry): Promise<Answer> {
    const { digest } = call.input
    const checkBody = (): void => {
      const first = known.digest.value
      if (first !== undefined && digest.value !== undefined && first !== digest.value) throw keyReused()
    }
    checkBody()
    const { answer } = await known.outcome
    if (isStream(answer.body)) {
      if (!call.isSafe) throw alreadyStreamed()
      return (await call.run(true)).answer
    }
    await call.input.skip()
    checkBody()
    return copyOf(answer)
  }

  async #run(call: KeyedCall, mayHaveRun: boolean, now: number): Promise<Answer> {
    const { id } = call
    const entry: Entry = { at: now, digest: call.input.digest, outcome: call.run(mayHaveRun), bytes: 0 }
    this.#entries.set(id, entry)
    this.#trim()
    const { answer, isFinal } = await entry.outcome
    if (this.#entries.get(id) === entry) {
      if (isFinal) this.#weigh(id, entry, answer)
      else this.#remove(id)
    }
    return copyOf(answer)
  }
  #weigh(id: string, entry: Entry, { body }: Answer): void {
    if (body === undefined || isStream(body)) return
    entry.bytes = body.length
    this.#bytes += entry.bytes
    if (entry.bytes > SMALL_ANSWER_BYTES) this.#large.add(id)
    this.#trim()
  }

  #expire(now: number): void {
    if (now - this.#expiredAt < EXPIRE_INTERVAL_MS) return
    this.#expiredAt = now
    this.#dropped.expire(now)
    for (const [id, { at }] of this.#entries) {
      if (now - at < KEY_TTL_MS) return
      this.#remove(id)
    }
  }
  #trim(): void {
    while (this.#bytes > MAX_ANSWER_BYTES) this.#drop(this.#large.values().next().value!)
    if (this.#entries.size < MAX_ANSWERS + TRIM_BATCH) return
    for (const id of this.#entries.keys()) {
      if (this.#entries.size <= MAX_ANSWERS) return
      this.#drop(id)
    }
  }
  #drop(id: string): void {
    this.#dropped.add(id, this.#entries.get(id)!.at)
    this.#remove(id)
  }
  #remove(id: string): void {
    this.#bytes -= this.#entries.get(id)!.bytes
    this.#entries.delete(id)
    this.#large.delete(id)
  }
}

/** The gateway adds the headers of each request to its answer. */
const copyOf = (answer: Answer): Answer => ({ ...answer, headers: { ...answer.headers } })

export const inDoubt = (): Denied =>
  new Denied(503, 'in-doubt', 'this call is a repeat, and it is not known here what became of the first one', {
    ran: 'unknown',
  })
const alreadyStreamed = (): Denied =>
  new Denied(409, 'already-streamed', 'this call has run, and its reply was a stream, which can be read only once', {
    ran: 'yes',
  })
export const KEY_REUSED = 'idempotency-key-reused'
export const keyReused = (): Denied =>
  new Denied(422, KEY_REUSED, 'this Idempotency-Key was used for a call with other arguments')
