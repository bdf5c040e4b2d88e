// A reply that is the receiver of a channel, sent as server-sent events or as messages of a WebSocket.
//
// Invariants: the channel is asked for its next value only when the caller has taken the last one. However the reply
// ends, its producer learns that nobody reads any more (core/channels/stream.ts). A quiet stream has heartbeats.
// A caller that stops reading loses its connection, as it would hold the producer for ever.
import type { Receiver } from '../api/channel.ts'
import { toJson } from '../client/value.ts'
import { End } from '../core/channels/ends.ts'
import { StreamReader } from '../core/channels/stream.ts'
import type { Answer } from './answer.ts'
import { eventText, HEARTBEAT, HEARTBEAT_INTERVAL_MS, type Message } from './outlet.ts'

/** `no-transform` and `x-accel-buffering` keep compression and nginx from holding events back. */
export const STREAM = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
}

/** Long, because the buffers of the network hide a slow reader's progress. */
const READ_TIMEOUT_MS = 60_000

export const isReceiver = (reply: unknown): reply is Receiver<unknown> => reply instanceof End && 'receive' in reply

/** `problem` turns an error into the JSON that callers may see. */
export function streamedReply(
  values: Receiver<unknown>,
  problem: (error: unknown) => string,
): Answer & { readonly body: Values } {
  return { status: 200, headers: { ...STREAM }, body: new Values(values, problem) }
}
/** For a streamed reply that nobody will read. */
export function abandonStream(values: Receiver<unknown>): void {
  readerOf(values).leave()
}
/** For any reply that nobody will read. */
export function discardReply(reply: unknown): void {
  if (isReceiver(reply)) abandonStream(reply)
}
const readerOf = (values: Receiver<unknown>): StreamReader => new StreamReader(End.chanOf(values as unknown as End))

/** Each value as a message, then `end` or `problem`. */
export class Values implements AsyncIterable<string> {
  readonly #reader: StreamReader
  readonly #problem: (error: unknown) => string
  #isOver = false
  /** Restarts with each message. */
  #readTimer: NodeJS.Timeout | undefined
  /** Whether the caller has yet to take the last message. */
  #isUnread = false
  /** Called once, when the reply has ended in any way. */
  onEnd: (() => void) | undefined
  /** Closes the connection. Set by whoever writes to it. */
  onCut: (() => void) | undefined

  constructor(values: Receiver<unknown>, problem: (error: unknown) => string) {
    this.#reader = readerOf(values)
    this.#problem = problem
  }
  /** Undefined after the last message, or once the caller has left. */
  async next(): Promise<Message | undefined> {
    this.#isUnread = false
    const message = await this.#receive()
    this.#isUnread = message !== undefined
    if (this.#isUnread) this.#readTimer?.refresh()
    else this.leave()
    return message
  }
  /** From now on, a caller that does not take a message in time is cut off. */
  watchReader(): void {
    this.#readTimer = setTimeout(() => this.#isUnread && this.cut(), READ_TIMEOUT_MS).unref()
  }
  async #receive(): Promise<Message | undefined> {
    if (this.#isOver) return undefined
    let last: Message = { event: 'end', data: 'true' }
    try {
      const { done, value } = await this.#reader.receive()
      if (done !== true) return { data: toJson(value) }
    } catch (error) {
      last = { event: 'problem', data: this.#problem(error) }
    }
    if (this.#isOver) return undefined
    this.#end()
    return last
  }
  leave(): void {
    clearTimeout(this.#readTimer)
    this.#end()
  }
  #end(): void {
    this.#isOver = true
    this.#reader.leave()
    this.onEnd?.()
    this.onEnd = undefined
  }
  /** Ends it without its last message, so that the caller sees that it is not complete. */
  cut(): void {
    this.onCut?.()
    this.leave()
  }

  /** As server-sent events. */
  [Symbol.asyncIterator](): AsyncIterator<string, undefined> {
    let isReceiving = false
    /** Has come while a heartbeat was being written. */
    let early: IteratorResult<string, undefined> | undefined
    let deliver: ((result: IteratorResult<string, undefined>) => void) | undefined
    const received = (message: Message | undefined): void => {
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
