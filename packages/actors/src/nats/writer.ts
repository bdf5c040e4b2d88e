// Stores the events of one sender in a stream: one message at a time, each with all turns that have waited meanwhile.
//
// Nobody knows what has become of a message whose confirmation is lost. So the writer asks for the last one that the
// stream has of this sender, and sends again what is behind that (duplicates.ts). Each message says which one it follows,
// and the server refuses it behind another one.
//
// Invariants: a turn is stored once and in order, however long the server is away, and whoever writes for the same sender
// meanwhile. A turn whose caller waits is stored, or fails with the reason. A turn of a replicated actor has been
// answered already, so it never fails: it is retried for ever, and stored in parts if it is too large for one message.
import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { InvalidCall, SystemClosed } from '../core/errors.ts'
import { countStored, nextSpan, type Sent, type Turn } from './duplicates.ts'
import { isUnfinished, TIME_BYTES } from './labels.ts'
import { Blocked, callError, diagnose } from './refusals.ts'
import { type FailureLog, Retries } from './retries.ts'
import type { SizeLimit, StreamName, Streams } from './streams.ts'

const MAX_EVENTS_PER_BATCH = 1_000
/** What msgpack needs to list one event, at most. */
const EVENT_OVERHEAD_BYTES = 5
const MIN_PART_BYTES = 128
/** A larger turn is stored in parts even if it fits: a request for a message's headers returns its body, too. */
const MAX_WHOLE_BYTES = 8 * 2 ** 20
/** For how long answers may be missing before the log says so. It is less than the default deadline of an ask. */
const GRACE_MS = 2_000

export interface WaitingTurn extends Turn {
  stored(): void
  /** Fails the turn's call. Undefined for a replicated actor. */
  readonly fail: ((why: Error) => void) | undefined
}
export interface WriterDeps {
  readonly open: () => Promise<Streams>
  readonly pack: (events: readonly Uint8Array[]) => Uint8Array
  /** Whether each node of the cluster can read a message that is stored in parts. */
  readonly canReadParts: () => boolean
  readonly log: FailureLog
}

export class Writer {
  readonly #deps: WriterDeps
  readonly #event: string
  readonly #stream: StreamName
  readonly #sender: string
  readonly #retries: Retries
  #waiting: WaitingTurn[] = []
  /** The sender's last message, if this writer has sent it and nothing has failed since. */
  #last: Sent | undefined
  #isRunning = false

  constructor(deps: WriterDeps, event: string, stream: StreamName, sender: string) {
    this.#deps = deps
    this.#event = event
    this.#stream = stream
    this.#sender = sender
    this.#retries = new Retries(deps.log, GRACE_MS)
  }

  get isIdle(): boolean {
    return !this.#isRunning
  }
  /** Gives a promise where it begins to write: until all is stored, or refused. It does not reject. */
  take(turn: WaitingTurn): Promise<void> | undefined {
    this.#waiting.push(turn)
    if (this.#isRunning) return undefined
    this.#isRunning = true
    return this.#run()
  }
  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      try {
        await this.#storeNext(await this.#deps.open())
        this.#retries.succeeded()
      } catch (error) {
        this.#last = undefined
        if (error instanceof SystemClosed) return this.#failCalls(error)
        const { kind, reason } = diagnose(error)
        if (kind === 'permanent') this.#failCalls(callError(error))
        if (this.#waiting.length === 0) break
        const delay = this.#retries.failed(kind, `event '${this.#event}': events wait to be stored: ${reason}`)
        await sleep(delay, undefined, { ref: false })
      }
    }
    this.#isRunning = false
  }
  #failCalls(why: Error): void {
    const all = this.#waiting
    this.#waiting = all.filter(({ fail }) => fail === undefined)
    for (const { fail } of all) fail?.(why)
  }
  #confirm(count: number): void {
    for (const turn of this.#waiting.splice(0, count)) turn.stored()
  }

  /** Settles the first turns that wait, or finds that a limit was raised, or rejects. */
  async #storeNext(streams: Streams): Promise<void> {
    const limit = await streams.make(this.#stream)
    const last = this.#last ?? (await streams.last(this.#stream, this.#sender))
    const first = this.#waiting[0]!
    // a turn behind a new one is new as well
    if (last !== this.#last || first.number <= last.number) {
      const stored = await countStored(this.#waiting, last, seq => streams.sentFrom(this.#stream, this.#sender, seq))
      if (stored > 0) return this.#confirm(stored)
    }
    const fits = sizeOf(first) <= limit.bytes
    if (fits && (sizeOf(first) <= MAX_WHOLE_BYTES || !this.#deps.canReadParts()))
      return await this.#storeBatch(streams, last, limit)
    if (fits || first.fail === undefined) return await this.#storeInParts(streams, last, limit)
    const current = await streams.refreshLimit(this.#stream) // somebody may have followed the advice below
    if (sizeOf(first) <= current.bytes) return
    this.#waiting.shift()
    const text = `the events of a turn have ${sizeOf(first)} bytes, and ${describe(current)}`
    first.fail(new InvalidCall(`${text}: emit less in a turn, or raise that`))
  }

  async #storeBatch(streams: Streams, last: Sent, limit: SizeLimit): Promise<void> {
    const turns = batchOf(this.#waiting, Math.min(streams.batchBytes, limit.bytes))
    const events = turns.flatMap(turn => turn.events)
    const labels = { number: turns.at(-1)!.number, events: events.length, span: nextSpan(turns, last) }
    this.#last = await streams.send(this.#stream, this.#sender, last, labels, this.#deps.pack(events))
    this.#confirm(turns.length)
  }

  /** Continues behind the parts that an earlier attempt, or an earlier leader, has stored of the same body. */
  async #storeInParts(streams: Streams, last: Sent, limit: SizeLimit): Promise<void> {
    const turn = this.#waiting[0]!
    const tooLarge = `a turn has emitted ${sizeOf(turn)} bytes, and ${describe(limit)}`
    if (limit.bytes < MIN_PART_BYTES || !this.#deps.canReadParts()) {
      if ((await streams.refreshLimit(this.#stream)).bytes > limit.bytes) return
      const advice = limit.bytes < MIN_PART_BYTES ? '' : ', or update all nodes so that it can be stored in parts'
      throw new Blocked(`${tooLarge}: raise that${advice}`)
    }
    const body = this.#deps.pack(turn.events)
    const digest = createHash('sha256').update(body).digest('base64url').slice(0, 22)
    const begun = isUnfinished(last) && last.part!.digest === digest ? last.part! : undefined
    let firstSeq = begun === undefined ? 0 : begun.firstSeq || last.seq
    // until its last part is stored, the turn does not count; one time is all that the headers have room for
    const unchanged = { number: last.number, span: last.span && { ...last.span, times: last.span.times.slice(-1) } }
    for (let start = begun?.end ?? 0; start < body.length;) {
      const end = Math.min(start + Math.min(streams.batchBytes, limit.bytes), body.length)
      const { number, span } = end < body.length ? unchanged : { number: turn.number, span: nextSpan([turn], last) }
      const labels = { number, span, events: turn.events.length, part: { digest, end, total: body.length, firstSeq } }
      last = this.#last = await streams.send(this.#stream, this.#sender, last, labels, body.subarray(start, end))
      firstSeq ||= last.seq
      start = end
    }
    this.#confirm(1)
  }
}

const sizeOf = ({ events }: Turn): number => events.reduce((sum, { length }) => sum + length + EVENT_OVERHEAD_BYTES, 0)
const describe = ({ bytes, setting }: SizeLimit): string =>
  `the ${setting === 'max_payload' ? 'NATS server' : 'stream'} takes ${bytes} (${setting})`

/** The first turn, and those behind it that fit. A leader that is elected again repeats turns, which ends the batch. */
function batchOf(waiting: readonly Turn[], maxBytes: number): readonly Turn[] {
  let [count, bytes, events] = [1, sizeOf(waiting[0]!), waiting[0]!.events.length]
  for (; count < waiting.length; count++) {
    const [previous, turn] = [waiting[count - 1]!, waiting[count]!]
    bytes += sizeOf(turn) + (turn.logTime === previous.logTime ? 0 : TIME_BYTES)
    events += turn.events.length
    if (bytes > maxBytes || events > MAX_EVENTS_PER_BATCH || turn.number <= previous.number) break
  }
  return waiting.slice(0, count)
}
