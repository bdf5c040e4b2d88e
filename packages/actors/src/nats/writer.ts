// Stores the events of one sender in a stream: one message at a time, each with all turns that have queued meanwhile.
// Each message names its predecessor, and the server refuses it after any other one. After a failure, the writer reads
// the sender's last message, and resends only the turns after it (duplicates.ts).
//
// Invariants:
// - A turn is stored once and in order, however long the server is down, and even with other writers for the same
//   sender.
// - A turn whose caller waits is stored, or fails with the reason.
// - A turn of a replicated actor has been answered already, so it never fails. It is retried for ever, and stored in
//   parts if it is too large for one message.
import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { InvalidCall, SystemClosed } from '../core/errors.ts'
import { countStored, nextSpan, type SentMessage, type EmittingTurn } from './duplicates.ts'
import { isUnfinished, TIME_BYTES } from './labels.ts'
import { Blocked, callError, diagnose } from './refusals.ts'
import { type FailureLog, Retries } from './retries.ts'
import type { SizeLimit, StreamName, Streams } from './streams.ts'

const MAX_EVENTS_PER_BATCH = 1_000
/** The maximum bytes that msgpack adds for each event in a list. */
const EVENT_OVERHEAD_BYTES = 5
const MIN_PART_BYTES = 128
/**
 * A turn with more bytes of events is stored in parts even if it fits one message, because reading a message's headers
 * downloads its body, too.
 */
const MAX_WHOLE_BYTES = 8 * 2 ** 20
/** How long requests may go unanswered before that is logged. It is less than the default deadline of an ask. */
const GRACE_MS = 2_000

export interface WaitingTurn extends EmittingTurn {
  stored(): void
  /**
   * Fails the ask whose handler emitted these events, if they cannot be stored. Undefined for a replicated actor, whose
   * caller has its reply already.
   */
  readonly fail: ((why: Error) => void) | undefined
}
export interface WriterDeps {
  readonly open: () => Promise<Streams>
  readonly pack: (events: readonly Uint8Array[]) => Uint8Array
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
  #last: SentMessage | undefined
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
  /** Queues a turn. If that starts the write loop, returns a promise for the loop's end, which never rejects. */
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

  /** Stores or fails the first queued turns. May return without progress if a size limit was raised. */
  async #storeNext(streams: Streams): Promise<void> {
    const limit = await streams.ensure(this.#stream)
    const last = this.#last ?? (await streams.last(this.#stream, this.#sender))
    const first = this.#waiting[0]!
    // no duplicate check is needed for a turn that follows this writer's own last message
    if (last !== this.#last || first.number <= last.number) {
      const stored = await countStored(this.#waiting, last, seq => streams.sentFrom(this.#stream, this.#sender, seq))
      if (stored > 0) return this.#confirm(stored)
    }
    const fits = sizeOf(first) <= limit.bytes
    if (fits && sizeOf(first) <= MAX_WHOLE_BYTES) return await this.#storeBatch(streams, last, limit)
    if (fits || first.fail === undefined) return await this.#storeInParts(streams, last, limit)
    const current = await streams.refreshLimit(this.#stream) // an operator may have raised the limit
    if (sizeOf(first) <= current.bytes) return
    this.#waiting.shift()
    const text = `the events of a turn have ${sizeOf(first)} bytes, and ${describe(current)}`
    first.fail(new InvalidCall(`${text}: emit less in a turn, or raise that`))
  }

  async #storeBatch(streams: Streams, last: SentMessage, limit: SizeLimit): Promise<void> {
    const turns = batchOf(this.#waiting, Math.min(streams.batchBytes, limit.bytes))
    const events = turns.flatMap(turn => turn.events)
    const labels = { number: turns.at(-1)!.number, events: events.length, span: nextSpan(turns, last) }
    this.#last = await streams.send(this.#stream, this.#sender, last, labels, this.#deps.pack(events))
    this.#confirm(turns.length)
  }

  /** Stores the first turn in parts. Resumes after the parts that an earlier attempt or leader has stored. */
  async #storeInParts(streams: Streams, last: SentMessage, limit: SizeLimit): Promise<void> {
    const turn = this.#waiting[0]!
    const tooLarge = `a turn has emitted ${sizeOf(turn)} bytes, and ${describe(limit)}`
    if (limit.bytes < MIN_PART_BYTES) {
      if ((await streams.refreshLimit(this.#stream)).bytes > limit.bytes) return
      throw new Blocked(`${tooLarge}: raise that`)
    }
    const body = this.#deps.pack(turn.events)
    const digest = createHash('sha256').update(body).digest('base64url').slice(0, 22)
    const resumed = isUnfinished(last) && last.part!.digest === digest ? last.part! : undefined
    let firstSeq = resumed === undefined ? 0 : resumed.firstSeq || last.seq
    // all parts but the last repeat the previous turn's number, so that a half-stored turn does not count as stored;
    // the headers have room for just one timestamp
    const unchanged = { number: last.number, span: last.span && { ...last.span, times: last.span.times.slice(-1) } }
    for (let start = resumed?.end ?? 0; start < body.length;) {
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

const sizeOf = ({ events }: EmittingTurn): number =>
  events.reduce((sum, { length }) => sum + length + EVENT_OVERHEAD_BYTES, 0)
const describe = ({ bytes, setting }: SizeLimit): string =>
  `the ${setting === 'max_payload' ? 'NATS server' : 'stream'} takes ${bytes} (${setting})`

/**
 * Returns the queued turns to store as one message: the first, and the following ones that fit. A turn that a
 * re-elected leader has sent again ends the batch.
 */
function batchOf(waiting: readonly EmittingTurn[], maxBytes: number): readonly EmittingTurn[] {
  let [count, bytes, events] = [1, sizeOf(waiting[0]!), waiting[0]!.events.length]
  for (; count < waiting.length; count++) {
    const [previous, turn] = [waiting[count - 1]!, waiting[count]!]
    bytes += sizeOf(turn) + (turn.logTime === previous.logTime ? 0 : TIME_BYTES)
    events += turn.events.length
    if (bytes > maxBytes || events > MAX_EVENTS_PER_BATCH || turn.number <= previous.number) break
  }
  return waiting.slice(0, count)
}
