// Brings the events of a stream to one reader (reader.ts), in order, and goes on where that says that it is.
//
//     ask where it is ──▶ read from there ──▶ ~read ── handled ──▶ the next ones
//                                               └── failed ──▶ again, a few times ──▶ put aside, and on
//
// Invariants: the reader alone knows its place, and changes it in the turn that handles an event. So several feeders
// may serve one reader, and each may end at any moment. A feeder holds a few MiB of events, however slow its reader is.
import { setTimeout as sleep } from 'node:timers/promises'
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { ActorStopped, InvalidCall, SystemClosed, UnknownMethod, words } from '../core/errors.ts'
import { type Onward, onward, type Place, type Reached } from './place.ts'
import { diagnose } from './refusals.ts'
import { FailureLog, Retries } from './retries.ts'
import type { Losses, Omitted, Source } from './source.ts'
import { senderOf, type Stored, type StreamName, type Streams } from './streams.ts'

/** The methods of a reader. */
export const [READ, RETRY] = ['~read', '~retry'] as const

/**
 * Whom to feed, by which handler, with the events of which cluster; undefined: of its own. `by`: in which life of it;
 * undefined: it has but one.
 */
export interface Wanted {
  readonly reader: AnyRef
  /** With that cluster behind it: `bill@berlin`. */
  readonly handler: string
  readonly from?: string | undefined
  readonly by: number | undefined
}
export const handlerOf = ({ handler, from }: Pick<Wanted, 'handler' | 'from'>): string =>
  from === undefined ? handler : handler.slice(0, -`@${from}`.length)

/** How far a reader has come with what it was given. */
export interface Progress extends Reached {
  /** So many messages are done, and of all events so many have just been handled. */
  readonly messages: number
  readonly handled: number
  readonly failed?: Failure
  /** Somebody else serves it now. */
  readonly isOver?: true
}
export interface Failure {
  /** Of the event: `17.1` is the first one in message 17. */
  readonly number: string
  readonly error: string
  readonly event: Uint8Array
  /** It would fail again. */
  readonly isFinal: boolean
}
/** What is kept of an event that was put aside. */
export interface Aside extends Failure {
  readonly reader: AnyRef
  readonly handler: string
  readonly from?: string | undefined
  /** ms since 1970 */
  readonly time: number
  /** Set if `event` is empty, and has to be read from its stream. */
  readonly reference?: Reference
}
/** What finds an event in its stream, with its number. */
export interface Reference {
  /** When its message was stored, in ms since 1970. */
  readonly storedAt: number
  /** The feeder could not get that message. Otherwise the event is only too large to be stored a second time. */
  readonly wasOmitted: boolean
  /** Nobody knew how many events the message has, so this entry stands for all of them. */
  readonly isWholeMessage: boolean
}

/** Of the error of an event that is put aside as a reference. */
const MAX_ERROR_CHARS = 500
/** How often an event is tried, and ms before the second time; then twice as long each time. */
const [TRIES, AGAIN] = [5, 100]
/** ms to rest while another feeder serves the reader. */
const STANDBY = 1_000
/** For how long answers may be missing before the log says so. The line to another cluster fails more often. */
const GRACE_MS = { own: 5_000, other: 10_000 } as const

export class Feeder {
  readonly by: number | undefined
  readonly #wanted: Wanted
  readonly #reader: ActorRef
  readonly #stream: StreamName
  readonly #unhandled: StreamName
  readonly #open: () => Promise<Streams>
  readonly #pack: (value: unknown) => Uint8Array
  readonly #log: (text: string) => void
  readonly #retries: Retries
  readonly #losses: Losses = { seq: 0, count: 0 }
  readonly #ending = new AbortController()
  #isOver = false
  /** Where the reader was last; what the stream is known by that this is a place in, and was when this one began. */
  #at: Place = [0, 0]
  #made = 0
  #before = 0
  #failing = ''
  #tries = 0

  constructor(
    wanted: Wanted,
    [stream, unhandled]: readonly [StreamName, StreamName],
    open: () => Promise<Streams>,
    pack: (value: unknown) => Uint8Array,
    log: (text: string) => void,
  ) {
    this.#wanted = wanted
    this.by = wanted.by
    this.#reader = (wanted.reader as unknown as ActorRef).bound(undefined, { deadline: Infinity })
    this.#stream = stream
    this.#unhandled = unhandled
    this.#open = open
    this.#pack = pack
    this.#log = log
    this.#retries = new Retries(new FailureLog(log), wanted.from === undefined ? GRACE_MS.own : GRACE_MS.other)
  }
  end(): void {
    this.#isOver = true
    this.#ending.abort()
  }

  /** Until the reader has ended, or another feeder is to serve it. Does not reject. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      try {
        const streams = await this.#open()
        const source = await streams.source(this.#stream)
        this.#made = 0 // so it says where it is, and no more
        const reached = await this.#read([])
        if (this.#isOver) return
        this.#at = reached.at
        this.#before = reached.made ?? 0
        await this.#feed(streams, source, await onward(source, reached))
      } catch (error) {
        if (this.#isOver) return
        await this.#backOff(error)
      }
    }
  }
  async #backOff(error: unknown): Promise<void> {
    const { kind, reason } = diagnose(error)
    const { from } = this.#wanted
    const state = kind === 'unanswered' && from !== undefined ? `waits for cluster '${from}'` : 'reads nothing'
    await sleep(this.#retries.failed(kind, `${this.#reader.id} ${state}: ${reason}`), undefined, { ref: false })
  }

  async #feed(streams: Streams, source: Source, { from, made, warning }: Onward): Promise<void> {
    if (warning !== undefined) this.#log(`${this.#reader.id} ${warning}`)
    this.#made = made
    for await (const messages of source.read(from, this.#losses, this.#ending.signal)) {
      if (this.#isOver) return
      if (messages.length === 0) this.#retries.succeeded()
      else await this.#give(streams, messages)
    }
  }
  /** Until all of them are done. */
  async #give(streams: Streams, given: readonly (Stored | Omitted)[]): Promise<void> {
    const messages = given.map(message => ('bytes' in message ? message : this.#placeholder(message)))
    let aside: string | undefined
    while (messages.length > 0 && !this.#isOver) {
      const progress = await this.#read(messages, aside)
      const { at, failed, handled, made = this.#made } = progress
      if (made !== this.#made) throw new Error('another feeder has found that the stream is another one')
      const hasMoved = at[0] !== this.#at[0] || at[1] !== this.#at[1]
      if (hasMoved) this.#retries.succeeded()
      this.#at = at
      aside = undefined
      messages.splice(0, progress.messages)
      if (failed !== undefined) aside = await this.#failed(streams, failed, given[given.length - messages.length]!)
      else if (hasMoved && handled === 0) await sleep(STANDBY, undefined, { ref: false })
    }
  }
  /** Has empty events, which no reader can open. The reader fails on each, and so notes in its own state that they are aside. */
  #placeholder({ seq, time, events = 1 }: Omitted): Stored {
    return { seq, time, bytes: this.#pack(Array.from({ length: events }, () => new Uint8Array(0))) }
  }
  /** Gives its number if it was put aside. */
  async #failed(streams: Streams, failed: Failure, message: Stored | Omitted): Promise<string | undefined> {
    const { number, isFinal } = failed
    const wasOmitted = 'reason' in message
    this.#tries = number === this.#failing ? this.#tries + 1 : 1
    this.#failing = number
    if (this.#tries < TRIES && !isFinal && !wasOmitted) {
      await sleep(AGAIN * 2 ** (this.#tries - 1), undefined, { ref: false })
      return undefined
    }
    const { reader, handler, from } = this.#wanted
    const error = wasOmitted ? message.reason : failed.error
    const aside: Aside = { ...failed, error, reader, handler, from, time: Date.now() }
    const limit = await streams.make(this.#unhandled)
    let bytes = this.#pack(aside)
    if (wasOmitted || bytes.length > limit.bytes) bytes = this.#pack(asReference(aside, message))
    await streams.add(this.#unhandled, senderOf(`${reader.id} ${handler} ${this.#made} ${number}`), bytes)
    this.#log(`${this.#reader.id}.${handler} could not handle event ${number}, which is put aside: ${error}`)
    return number
  }

  async #read(messages: readonly Stored[], aside?: string): Promise<Progress> {
    const { handler, by } = this.#wanted
    const args = [handler, by, this.#made, messages, aside, this.#before]
    for (;;) {
      try {
        const progress = (await this.#reader.askUnknown(READ, args)) as Progress
        if (progress.isOver) this.end()
        return progress
      } catch (error) {
        const isGone = [ActorStopped, SystemClosed, UnknownMethod, InvalidCall].some(Class => error instanceof Class)
        if (error instanceof UnknownMethod || error instanceof InvalidCall)
          this.#log(`${this.#reader.id} reads nothing: ${words(error)}`)
        if (isGone) this.end()
        if (this.#isOver) throw error
        await this.#backOff(error)
      }
    }
  }
}

function asReference(aside: Aside, message: Stored | Omitted): Aside {
  const wasOmitted = 'reason' in message
  const reference = { storedAt: message.time!, wasOmitted, isWholeMessage: wasOmitted && message.events === undefined }
  return { ...aside, error: aside.error.slice(0, MAX_ERROR_CHARS), event: new Uint8Array(0), reference }
}
