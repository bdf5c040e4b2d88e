// The calls on one WebSocket, for a client with `calls: 'websocket'`. http/FEEDS.md has the messages.
//
// Invariants:
// - Each call ends: with its reply, a problem, NOT_RUN, its signal, or the end of the socket.
// - The gateway sends at most STREAM_CREDIT values of a streamed reply ahead of its reader. A page cannot pause a WebSocket.
import type { Problem } from './door-types.ts'
import { cutOff, failure, failureOf } from './failure.ts'

/** The result of a call that the WebSocket has not run, and that an HTTP request must make. */
export const NOT_RUN: unique symbol = Symbol()
/** The reason with which a gateway closes a WebSocket on which it has answered every call that it ran. */
export const ALL_ANSWERED = 'all answered'

/** Takes the ticket of a streamed reply that the gateway has paused, and resolves with whether the reply goes on. */
export type OnPause = (ticket: unknown) => Promise<boolean>

const STREAM_CREDIT = 64
/** Further calls use HTTP. A gateway allows 1,000 feeds and calls on a WebSocket. */
const MAX_CALLS = 500
const MAX_BYTES_PER_CHAR = 3

/** A message from the gateway about a call. One without `event` is a value of a streamed reply. */
interface CallMessage {
  readonly event?: string
  readonly data?: unknown
  readonly session?: string
}
const CUT: CallMessage = { event: 'cut' }

export class SocketCalls {
  /**
   * When the socket last received a part of a long message, by `performance.now()`. A reply may be in or behind that
   * message.
   */
  partAt: number = -Infinity
  /** Returns false if the socket is closing. */
  readonly #send: (text: string) => boolean
  readonly #onStale: () => void
  /** The receiver of each open call's messages. Calls have negative numbers, and feeds positive ones. */
  readonly #open = new Map<number, (message: CallMessage) => void>()
  #lastNumber = 0
  /** The largest message that the gateway accepts. It is 0 until the gateway's first message, and after the last call. */
  #maxBytes = 0
  /** True from an abandoned call to the next message. The call may have timed out because the socket is dead. */
  #isSuspect = false
  #onIdle: (() => void) | undefined

  /** `onStale` is called when the gateway takes no more calls on this socket. */
  constructor(send: (text: string) => boolean, onStale: () => void) {
    this.#send = send
    this.#onStale = onStale
  }

  /** Resolves with the reply or NOT_RUN. `args` is JSON, and `onSession` gets the reply's session token. */
  async call(
    fields: object,
    args: string,
    signal: AbortSignal,
    onSession: (token: string) => void,
    onPause: OnPause,
  ): Promise<unknown> {
    const of = --this.#lastNumber
    const text = `{"args":${args},${JSON.stringify({ of, credit: STREAM_CREDIT, ...fields }).slice(1)}`
    const fits = text.length * MAX_BYTES_PER_CHAR <= this.#maxBytes && this.#open.size < MAX_CALLS
    if (!fits || this.#isSuspect || signal.aborted || !this.#send(text)) return NOT_RUN
    const next = this.#listen(of, signal, onPause)
    const { event, data, session } = await next()
    signal.throwIfAborted()
    if (session !== undefined) onSession(session)
    if (event === 'reply') return data
    if (event === 'again') return NOT_RUN
    if (event !== 'stream') throw event === 'problem' ? failureOf(data as Problem) : cutOff()
    const values = this.#values(of, next, signal)
    await values.next() // start the generator, or an early `return` would skip its `finally`
    return values
  }

  /** Opens a call, and returns the function that takes its next message. */
  #listen(of: number, signal: AbortSignal, onPause: OnPause): () => Promise<CallMessage> {
    const queue: CallMessage[] = []
    let wake: (() => void) | undefined
    const abort = (): void => {
      this.#isSuspect = true
      this.#cancel(of)
    }
    signal.addEventListener('abort', abort)
    this.#open.set(of, message => {
      // a pause overtakes the queue, as the gateway does not wait for a slow reader to get there
      if (message.event === 'pause') return void onPause(message.data).then(goesOn => goesOn || this.#cancel(of))
      queue.push(message)
      wake?.()
      if (message.event === undefined || message.event === 'stream') return
      signal.removeEventListener('abort', abort)
      this.#open.delete(of)
      if (this.#open.size === 0) this.#onIdle?.()
    })
    return async () => {
      if (queue.length === 0) await new Promise<void>(resolve => (wake = resolve))
      return queue.shift()!
    }
  }
  #cancel(of: number): void {
    this.#send(`{"of":${of}}`)
    this.#open.get(of)?.(CUT)
  }

  /** Yields one placeholder, then the values of a streamed reply. */
  async *#values(of: number, next: () => Promise<CallMessage>, signal: AbortSignal): AsyncGenerator {
    try {
      yield
      for (;;) {
        const { event, data } = await next()
        if (signal.aborted) throw failure('aborted', 'the reply was aborted', 'yes')
        if (event === 'end') return
        if (event !== undefined) throw event === 'problem' ? failureOf(data as Problem) : cutOff()
        this.#send(`{"of":${of},"credit":1}`)
        yield data
      }
    } finally {
      this.#cancel(of)
    }
  }

  /** Takes each message of the socket. */
  receive(message: CallMessage & { readonly of?: number; readonly maxBytes?: number }): void {
    this.#isSuspect = false
    this.#maxBytes = message.maxBytes ?? this.#maxBytes
    const receiver = this.#open.get(message.of!)
    receiver?.(message)
    if (receiver && message.event === 'again') this.#onStale()
  }
  /** Takes no more calls, and calls `close` once the open ones have ended. */
  drain(close: () => void): void {
    this.#maxBytes = 0
    if (this.#open.size === 0) close()
    else this.#onIdle = close
  }
  /** Ends the open calls, because the socket has closed. */
  end(reason: string | undefined): void {
    this.#maxBytes = 0
    this.#onIdle = undefined
    for (const receiver of this.#open.values()) receiver(reason === ALL_ANSWERED ? { event: 'again' } : CUT)
  }
}
