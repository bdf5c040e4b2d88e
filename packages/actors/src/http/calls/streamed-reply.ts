// Sends a reply that is the receiver of a channel, as server-sent events or as messages of a WebSocket.
//
// Invariants:
// - The next value is taken from the channel only when the caller has taken the last one.
// - However the reply ends, its producer is notified that the reader has left (core/channels/stream.ts).
// - An idle stream carries heartbeats.
// - A caller that stops reading loses its connection, because it would block the producer for ever.
// - A paused stream sends nothing after its `pause` message, and loses no value.
import type { Receiver } from '../../api/channel.ts'
import { End } from '../../core/channels/ends.ts'
import { StreamReader } from '../../core/channels/stream.ts'
import type { HttpAnswer } from '../answer.ts'
import { eventText, HEARTBEAT, HEARTBEAT_INTERVAL_MS, type FeedMessage } from '../feeds/event-sink.ts'
import { jsonOf } from '../values.ts'

/** `no-transform` and `x-accel-buffering` keep compression and nginx from holding events back. */
export const STREAM_HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
}

/** How long a caller may take nothing of a message. It is long, because network buffers hide a slow reader's progress. */
const READ_TIMEOUT_MS = 60_000

export const isReceiver = (reply: unknown): reply is Receiver<unknown> => reply instanceof End && 'receive' in reply

/** Builds the response for a streamed reply. `problem` turns an error into the JSON that callers may see. */
export function streamedReply(
  values: Receiver<unknown>,
  problem: (error: unknown) => string,
): HttpAnswer & { readonly body: ReplyStream } {
  return { status: 200, headers: { ...STREAM_HEADERS }, body: new ReplyStream(values, problem) }
}
/** Notifies the producer of a streamed reply that it will not be read. */
export function abandonStream(values: Receiver<unknown>): void {
  readerOf(values).leave()
}
/** Drops a reply that will not be read. If it is a stream, its producer is notified. */
export function discardReply(reply: unknown): void {
  if (isReceiver(reply)) abandonStream(reply)
}
const readerOf = (values: Receiver<unknown>): StreamReader => new StreamReader(End.chanOf(values as unknown as End))

/** The body of a streamed reply: one message for each value, then `end` or `problem`. */
export class ReplyStream implements AsyncIterable<string> {
  readonly #reader: StreamReader
  readonly #problem: (error: unknown) => string
  #hasEnded = false
  /** The timer for READ_TIMEOUT_MS. It restarts with each message, and each piece of one. */
  #readTimer: NodeJS.Timeout | undefined
  /** True if the caller has yet to take the last message. */
  #isUnread = false
  /** Set while the caller must authenticate again. `next` clears the notice when it has returned it. */
  #pause: { notice: FeedMessage | undefined } | undefined
  #isReceiving = false
  /** The message that has come from the channel, until `next` returns it. */
  #received: FeedMessage | undefined
  #wake: (() => void) | undefined
  /** An access check awaited before each value of a streamed reply. If it rejects, the reply ends with that error. */
  checkAccessBeforeEachValue: (() => Promise<void>) | undefined
  /** Called once, when the reply has ended in any way. */
  onEnd: (() => void) | undefined
  /** Called to close the connection of a caller that is cut off. The code that writes to the connection sets it. */
  onCut: (() => void) | undefined

  constructor(values: Receiver<unknown>, problem: (error: unknown) => string) {
    this.#reader = readerOf(values)
    this.#problem = problem
  }
  /** Resolves with the next message. Undefined after the last one, or once the caller has left. */
  async next(): Promise<FeedMessage | undefined> {
    this.#isUnread = false
    while (!this.#hasEnded) {
      const message = this.#take()
      if (message !== undefined) {
        this.#isUnread = true
        this.#readTimer?.refresh()
        return message
      }
      if (this.#pause === undefined && !this.#isReceiving) void this.#receive()
      await new Promise<void>(resolve => (this.#wake = resolve))
    }
    this.leave()
    return undefined
  }
  #take(): FeedMessage | undefined {
    const message = this.#pause === undefined ? this.#received : this.#pause.notice
    if (this.#pause !== undefined) this.#pause.notice = undefined
    else {
      this.#received = undefined
      if (message?.event !== undefined) this.#end()
    }
    return message
  }
  /** Holds the values back, and sends the caller the ticket with which it can ask to `resume`. */
  pause(ticket: string): void {
    if (this.#pause !== undefined) return
    this.#pause = { notice: { event: 'pause', data: JSON.stringify(ticket) } }
    this.#readTimer?.refresh()
    this.#wake?.()
  }
  resume(): void {
    this.#pause = undefined
    this.#wake?.()
  }
  /** Starts the timer that cuts off a caller who leaves a message unread, or a pause unanswered, for READ_TIMEOUT_MS. */
  watchReader(): void {
    this.#readTimer = setTimeout(
      () => (this.#isUnread || this.#pause !== undefined) && this.cut(),
      READ_TIMEOUT_MS,
    ).unref()
  }
  /** Records that the caller has taken some bytes. */
  noteProgress(): void {
    this.#readTimer?.refresh()
  }
  async #receive(): Promise<void> {
    this.#isReceiving = true
    try {
      const { done, value } = await this.#reader.receive()
      if (done !== true && this.checkAccessBeforeEachValue !== undefined) await this.checkAccessBeforeEachValue()
      this.#received = done === true ? { event: 'end', data: 'true' } : { data: jsonOf(value, 'value') }
    } catch (error) {
      this.#received = { event: 'problem', data: this.#problem(error) }
    }
    this.#isReceiving = false
    this.#wake?.()
  }
  leave(): void {
    clearTimeout(this.#readTimer)
    this.#end()
  }
  #end(): void {
    this.#hasEnded = true
    this.#reader.leave()
    this.onEnd?.()
    this.onEnd = undefined
    this.#wake?.()
  }
  /** Ends the reply without its final message, so that the caller can tell that it is incomplete. */
  cut(): void {
    this.onCut?.()
    this.leave()
  }

  /** Iterates over the messages as server-sent events, with heartbeats in between. */
  [Symbol.asyncIterator](): AsyncIterator<string, undefined> {
    let isReceiving = false
    /** A result that arrived while a heartbeat was being written. */
    let early: IteratorResult<string, undefined> | undefined
    let deliver: ((result: IteratorResult<string, undefined>) => void) | undefined
    const received = (message: FeedMessage | undefined): void => {
      const result = message === undefined ? DONE : { value: eventText(message) }
      isReceiving = false
      if (deliver === undefined) early = result
      else deliver(result)
    }
    return {
      next: () =>
        new Promise(resolve => {
          const timer = setTimeout(() => deliver!({ value: HEARTBEAT }), HEARTBEAT_INTERVAL_MS).unref()
          deliver = result => {
            clearTimeout(timer)
            deliver = early = undefined
            resolve(result)
          }
          if (early !== undefined) return deliver(early)
          if (!isReceiving) void this.next().then(received)
          isReceiving = true
        }),
      return: async () => {
        this.leave()
        return DONE
      },
    }
  }
}
const DONE = { done: true, value: undefined } as const
