// A reply that is the receiver of a channel, sent as server-sent events or as messages of a WebSocket.
//
// Invariant: the channel is asked for its next value only when the caller has taken the last one.
import type { Receiver } from '../api/channel.ts'
import { toJson } from '../client/value.ts'
import type { Answer } from './answer.ts'
import { eventText, type Message } from './outlet.ts'

export const STREAM = { 'content-type': 'text/event-stream', 'cache-control': 'no-store', 'x-accel-buffering': 'no' }

export const isReceiver = (reply: unknown): reply is Receiver<unknown> =>
  typeof reply === 'object' && reply !== null && Symbol.asyncIterator in reply && 'receive' in reply

/** `problem` turns an error into the JSON that callers may see. */
export function streamedReply(values: Receiver<unknown>, problem: (error: unknown) => string): Answer {
  return { status: 200, headers: { ...STREAM }, body: new Values(values, problem) }
}

/** Each value as a message, then `end`. Leaving it does not wait for the next value. */
export class Values implements AsyncIterable<string> {
  readonly #values: Receiver<unknown>
  readonly #problem: (error: unknown) => string
  #isOver = false
  constructor(values: Receiver<unknown>, problem: (error: unknown) => string) {
    this.#values = values
    this.#problem = problem
  }
  async next(): Promise<Message | undefined> {
    if (this.#isOver) return undefined
    const message = await nextOf(this.#values, this.#problem)
    this.#isOver ||= message.event !== undefined
    return message
  }
  leave(): void {
    this.#isOver = true
  }
  /** As server-sent events. */
  [Symbol.asyncIterator](): AsyncIterator<string, undefined> {
    return {
      next: async () => {
        const message = await this.next()
        return message === undefined ? { done: true, value: undefined } : { value: eventText(message) }
      },
      return: async () => {
        this.leave()
        return { done: true, value: undefined }
      },
    }
  }
}
async function nextOf(values: Receiver<unknown>, problem: (error: unknown) => string): Promise<Message> {
  try {
    const { done, value } = await values.receive()
    return done === true ? { event: 'end', data: 'true' } : { data: toJson(value) }
  } catch (error) {
    return { event: 'problem', data: problem(error) }
  }
}
