// Delivers the events of a stream to one reader (reader.ts), in order. The feeder asks the reader for its position, and
// sends the messages from there with `~read`. An event that fails is retried, and holds up the later ones. One that no
// retry can mend goes to the stream of unhandled events.
//
// Invariants:
// - Only the reader stores its position, and advances it in the turn that handles an event. So several feeders may
//   serve one reader, and each may end at any moment.
// - A feeder buffers a few MiB of events, however slow its reader is.
import { setTimeout as sleep } from 'node:timers/promises'
import { displayActor } from '../core/actors/display-names.ts'
import type { InspectedReader } from '../hosting/inspectable.ts'
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { ActorStopped, InvalidCall, SystemClosed, UnknownMethod, messageOf } from '../core/errors.ts'
import { within } from '../runtime/offload/time-limit.ts'
import { type StreamResumePoint, findResumePoint, type StreamPosition, type ReaderPositionWire } from './position.ts'
import { diagnose } from './refusals.ts'
import { FailureLog, Retries } from './retries.ts'
import type { ReadInterruptions, OmittedMessage, EventSource } from './source.ts'
import { senderOf, type StoredMessageWire, type StreamName, type Streams } from './streams.ts'
import { backoffMs } from '../client/backoff.ts'

/** The name of the hidden handler through which a subscribing actor receives a batch of durable events. */
export const READ = '~read'
/** The name of the hidden handler that makes a subscribing actor retry or discard an event that it failed to handle. */
export const RETRY = '~retry'

/**
 * A request to start delivering durable events to a handler of a subscribing actor (reader). It is sent between nodes,
 * so the names are fixed. `from` is the source cluster, or undefined for this one. `by` identifies the reader's
 * incarnation, and is undefined for a replicated reader.
 */
export interface FeedRequestWire {
  readonly reader: AnyRef
  /** The handler's name, with the source cluster as a suffix if there is one: `bill@berlin`. */
  readonly handler: string
  readonly from?: string | undefined
  readonly by: number | undefined
}
export const handlerOf = ({ handler, from }: Pick<FeedRequestWire, 'handler' | 'from'>): string =>
  from === undefined ? handler : handler.slice(0, -`@${from}`.length)

/**
 * A subscribing actor's reply to a batch of events: how far it got. It is sent between nodes, so the names are fixed.
 */
export interface ReadProgressWire extends ReaderPositionWire {
  /** The number of finished messages in this batch. `handled` is the number of events handled in this turn. */
  readonly messages: number
  readonly handled: number
  readonly failed?: EventFailureWire
  /** Set if the task that delivered this batch was started for an earlier incarnation of the actor, and must stop. */
  readonly isOver?: true
}
export interface EventFailureWire {
  /** The number of the failed event: `17.1` is the first one in message 17. */
  readonly number: string
  readonly error: string
  readonly event: Uint8Array
  /** True if the event must not be retried: its handler has refused it, is replicated, or cannot be rolled back. */
  readonly isFinal: boolean
}
/** The record of an event in the stream of unhandled events. It is stored, so the names are fixed. */
export interface UnhandledRecordWire extends EventFailureWire {
  readonly reader: AnyRef
  readonly handler: string
  readonly from?: string | undefined
  /** When the event was recorded as unhandled, in ms since 1970. */
  readonly time: number
  /** Set if `event` is empty, and the event has to be read from its stream. */
  readonly reference?: EventReferenceWire
}
/** The data that, with an event's number, locates the event in its stream. It is stored, so the names are fixed. */
export interface EventReferenceWire {
  /** When the event's message was stored, in ms since 1970. */
  readonly storedAt: number
  /**
   * True if the event's message was too large to fetch from JetStream. If false, it was fetched, but the event is too
   * large to be copied into its dead-letter record.
   */
  readonly wasOmitted: boolean
  /** True if the number of events in the message was unknown, so one unhandled record stands for all of them. */
  readonly isWholeMessage: boolean
}

/** The maximum length of the error text in a record that holds only a reference to its event. */
const MAX_ERROR_CHARS = 500
/** How long a report of a reader's lag waits for JetStream. */
const REPORT_TIMEOUT_MS = 500
/** The delay before the second attempt. It doubles with each further one. */
const RETRY_DELAY_MS = 100
const MAX_RETRY_DELAY_MS = 60_000
/** How long an event-delivery task pauses when it finds that another one serves the same subscribing actor. */
const STANDBY_DELAY_MS = 1_000
/**
 * How long JetStream may leave requests unanswered before the feeder logs it: for this cluster's stream, and for
 * another cluster's, whose link fails more often.
 */
const GRACE_MS = { own: 5_000, other: 10_000 } as const

export class Feeder {
  readonly by: number | undefined
  readonly #event: string
  readonly #request: FeedRequestWire
  readonly #reader: ActorRef
  readonly #stream: StreamName
  readonly #unhandled: StreamName
  readonly #open: () => Promise<Streams>
  readonly #pack: (value: unknown) => Uint8Array
  readonly #log: (text: string) => void
  readonly #failures: FailureLog
  readonly #retries: Retries
  readonly #losses: ReadInterruptions = { seq: 0, count: 0 }
  readonly #ending = new AbortController()
  #isStopped = false
  /**
   * The reader's last known position. `#generation` numbers the stream being read, and grows when the stream is
   * replaced or loses messages. `#previousGeneration` is the one that the reader had when this feed started.
   */
  #position: StreamPosition = [0, 0]
  #generation = 0
  #previousGeneration = 0
  #failing = ''
  #tries = 0
  /** Set while a failed event is being retried. An operator's request to skip the event aborts this controller. */
  #eventRetryAbortController: AbortController | undefined = undefined
  /** Why the last attempt to read or handle an event has failed, until one succeeds. */
  #obstacle: string | null = null

  constructor(
    event: string,
    request: FeedRequestWire,
    [stream, unhandled]: readonly [StreamName, StreamName],
    open: () => Promise<Streams>,
    pack: (value: unknown) => Uint8Array,
    log: (text: string) => void,
  ) {
    this.#event = event
    this.#request = request
    this.by = request.by
    this.#reader = (request.reader as unknown as ActorRef).bound(undefined, { deadline: Infinity })
    this.#stream = stream
    this.#unhandled = unhandled
    this.#open = open
    this.#pack = pack
    this.#log = log
    this.#failures = new FailureLog(log)
    this.#retries = new Retries(this.#failures, request.from === undefined ? GRACE_MS.own : GRACE_MS.other)
  }
  end(): void {
    this.#isStopped = true
    this.#ending.abort()
  }

  /** Reports, for operators, how many messages of the stream the reader has not finished, and what holds it up. */
  async report(): Promise<InspectedReader> {
    const [event, { from }] = [this.#event, this.#request]
    const last = this.#open().then(async streams => (await streams.source(this.#stream)).last)
    const known = await within(REPORT_TIMEOUT_MS, last).catch(() => undefined)
    const reader = displayActor(this.#reader.id)
    return {
      reader: `${reader}, ${handlerOf(this.#request)}`,
      event: from === undefined ? event : `${event}@${from}`,
      lag: known === undefined ? null : Math.max(0, known - this.#position[0]),
      error: this.#obstacle,
      ...(this.#eventRetryAbortController !== undefined && { failing: { reader, number: this.#failing } }),
    }
  }
  /** Stops retrying the event `number` and records it as unhandled, if that event is what blocks the named reader. */
  setAside(reader: string, number: string): void {
    if (reader === displayActor(this.#reader.id) && number === this.#failing) this.#eventRetryAbortController?.abort()
  }

  /** Delivers the stream's events to the subscribing actor until it stops or this task is replaced. Never rejects. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        const streams = await this.#open()
        const source = await streams.source(this.#stream)
        this.#generation = 0 // with generation 0, the reader only reports its position
        const reached = await this.#read([])
        if (this.#isStopped) return
        this.#position = reached.at
        this.#previousGeneration = reached.made
        await this.#feed(streams, source, await findResumePoint(source, reached))
      } catch (error) {
        if (this.#isStopped) return
        await this.#backOff(error)
      }
    }
  }
  async #backOff(error: unknown): Promise<void> {
    const { kind, reason } = diagnose(error)
    const { from } = this.#request
    this.#obstacle = reason
    const state = kind === 'unanswered' && from !== undefined ? `waits for cluster '${from}'` : 'reads nothing'
    await sleep(this.#retries.failed(kind, `${this.#reader.id} ${state}: ${reason}`), undefined, { ref: false })
  }

  async #feed(streams: Streams, source: EventSource, { from, generation, warning }: StreamResumePoint): Promise<void> {
    if (warning !== undefined) this.#log(`${this.#reader.id} ${warning}`)
    this.#generation = generation
    for await (const messages of source.read(from, this.#losses, this.#ending.signal)) {
      if (this.#isStopped) return
      this.#obstacle = null
      if (messages.length === 0) this.#retries.succeeded()
      else await this.#deliver(streams, messages)
    }
  }
  /** Delivers a batch of messages, and resolves when the reader has finished all of them. */
  async #deliver(streams: Streams, batch: readonly (StoredMessageWire | OmittedMessage)[]): Promise<void> {
    const messages = batch.map(message => ('bytes' in message ? message : this.#placeholder(message)))
    let unhandledNumber: string | undefined
    while (messages.length > 0 && !this.#isStopped) {
      const progress = await this.#read(messages, unhandledNumber)
      const { at, failed, handled, made } = progress
      if (made !== this.#generation) throw new Error('another feeder has found that the stream is another one')
      const hasMoved = at[0] !== this.#position[0] || at[1] !== this.#position[1]
      if (hasMoved) this.#retries.succeeded()
      this.#obstacle = failed === undefined ? null : `event ${failed.number}: ${failed.error}`
      this.#position = at
      if (failed?.number !== this.#failing) this.#eventRetryAbortController = undefined
      unhandledNumber = undefined
      messages.splice(0, progress.messages)
      if (failed !== undefined)
        unhandledNumber = await this.#handleFailure(streams, failed, batch[batch.length - messages.length]!)
      else if (hasMoved && handled === 0) await sleep(STANDBY_DELAY_MS, undefined, { ref: false })
    }
  }
  /**
   * Builds a stand-in for a message that could not be fetched. Its events are empty, so the subscribing actor fails on
   * each, and each becomes a dead letter.
   */
  #placeholder({ seq, time, events = 1 }: OmittedMessage): StoredMessageWire {
    return { seq, time, bytes: this.#pack(Array.from({ length: events }, () => new Uint8Array(0))) }
  }
  /** Waits before a retry, or stores the failed event as unhandled. Returns the event's number if it was stored. */
  async #handleFailure(
    streams: Streams,
    failed: EventFailureWire,
    message: StoredMessageWire | OmittedMessage,
  ): Promise<string | undefined> {
    const { number, isFinal } = failed
    const wasOmitted = 'reason' in message
    this.#tries = number === this.#failing ? this.#tries + 1 : 1
    this.#failing = number
    const { reader, handler, from } = this.#request
    if (!isFinal && !wasOmitted) {
      const text = `${reader.id}.${handler} has failed on event ${number}, which is tried again and holds up later ones`
      this.#failures.report(`${text}: ${failed.error}`, performance.now())
      const { signal } = (this.#eventRetryAbortController ??= new AbortController())
      const delayMs = backoffMs(RETRY_DELAY_MS, this.#tries - 1, MAX_RETRY_DELAY_MS)
      if (await sleep(delayMs, true, { ref: false, signal }).catch(() => false)) return undefined
    }
    const error = wasOmitted ? message.reason : failed.error
    const record: UnhandledRecordWire = { ...failed, error, reader, handler, from, time: Date.now() }
    const limit = await streams.ensure(this.#unhandled)
    let bytes = this.#pack(record)
    if (wasOmitted || bytes.length > limit.bytes) bytes = this.#pack(asReference(record, message))
    await streams.add(this.#unhandled, senderOf(`${reader.id} ${handler} ${this.#generation} ${number}`), bytes)
    this.#log(`${this.#reader.id}.${handler} could not handle event ${number}, which is put aside: ${error}`)
    return number
  }

  async #read(messages: readonly StoredMessageWire[], unhandledNumber?: string): Promise<ReadProgressWire> {
    const { handler, by } = this.#request
    const args = [handler, by, this.#generation, messages, unhandledNumber, this.#previousGeneration]
    for (;;) {
      try {
        const progress = (await this.#reader.askUnknown(READ, args)) as ReadProgressWire
        if (progress.isOver) this.end()
        return progress
      } catch (error) {
        const isGone = [ActorStopped, SystemClosed, UnknownMethod, InvalidCall].some(Class => error instanceof Class)
        if (error instanceof UnknownMethod || error instanceof InvalidCall)
          this.#log(`${this.#reader.id} reads nothing: ${messageOf(error)}`)
        if (isGone) this.end()
        if (this.#isStopped) throw error
        await this.#backOff(error)
      }
    }
  }
}

function asReference(record: UnhandledRecordWire, message: StoredMessageWire | OmittedMessage): UnhandledRecordWire {
  const wasOmitted = 'reason' in message
  const reference = { storedAt: message.time!, wasOmitted, isWholeMessage: wasOmitted && message.events === undefined }
  return { ...record, error: record.error.slice(0, MAX_ERROR_CHARS), event: new Uint8Array(0), reference }
}
