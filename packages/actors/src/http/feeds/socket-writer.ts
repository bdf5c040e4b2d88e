// Writes a connection's messages to its WebSocket, no faster than the link carries them.
//
// What the kernel or a proxy has buffered can be neither replaced nor overtaken. So the writer asks for receipts: after
// each piece it sends a ping with its position, which every client echoes when it has read that far.
//
// Invariants:
// - At most MIN_WINDOW_CHARS, one piece, and what the client has read in about the last second are unconfirmed.
// - A long message goes in pieces. A client that takes parts sees each of them, and gets replies in between.
import type { Writable } from 'node:stream'
import type { WebSocket } from 'ws'
import { ALL_ANSWERED } from '../../client/socket-calls.ts'
import { type EventSink, PIECE_CHARS, piecesOf } from './event-sink.ts'
import { CAN_WRITE_FRAMES, type TextFrames } from './text-frames.ts'

/** The WebSocket close code for a server that is going away. */
const CLOSE_GOING_AWAY = 1001
const MIN_WINDOW_CHARS = 2 * PIECE_CHARS
/** The window grows by what the client reads in this time, so a fast link is not slowed down by its round trips. */
const WINDOW_MS = 1_000

export class SocketWriter {
  /** True once the client has said that it joins the parts of a long message. */
  takesParts = false
  readonly #socket: WebSocket
  readonly #sink: EventSink
  /** Positions in the characters that were sent: the end, the last ping, and the last ping that was echoed. */
  #sent = 0
  #pinged = 0
  #confirmed = 0
  /** The characters that were confirmed recently. Older ones fade with the time constant WINDOW_MS. */
  #recentChars = 0
  #confirmedAt = 0
  #wake: (() => void) | undefined

  /** `stream` is the connection under `socket`. */
  constructor(socket: WebSocket, stream: Writable, sink: EventSink, frames: TextFrames) {
    this.#socket = socket
    this.#sink = sink
    sink.tryWrite = text => {
      const isSent = text.length <= PIECE_CHARS && !this.#isFull() && frames.trySend(socket, stream, text)
      if (isSent) this.#count(text)
      return isSent
    }
    socket.on('pong', position => this.#confirm(Number(position)))
    socket.on('close', () => this.#wake?.())
  }

  /** Writes the sink's messages, and closes the socket at their end. */
  async run(): Promise<void> {
    for (let all = await this.#sink.take(); all !== undefined; all = await this.#sink.take())
      for (const text of all) await (text.length > PIECE_CHARS ? this.#sendLong(text) : this.#send(text))
    this.#socket.close(CLOSE_GOING_AWAY, ALL_ANSWERED)
  }
  /** Sends a ping, whose pong shows that the client is alive. */
  ping(): void {
    this.#socket.ping(String((this.#pinged = this.#sent)))
  }

  async #sendLong(text: string): Promise<void> {
    const { takesParts } = this
    if (!takesParts && !CAN_WRITE_FRAMES) return await this.#send(text)
    for (const [piece, isLast] of piecesOf(text)) {
      await (takesParts ? this.#send((isLast ? '.' : '+') + piece) : this.#send(piece, isLast))
      if (takesParts) for (const reply of this.#sink.takeReplies()) await this.#send(reply)
    }
  }
  /** Sends a message, or with `fin` a fragment of one. Resolves when there is room for more. */
  async #send(text: string, fin: boolean = true): Promise<void> {
    const socket = this.#socket
    if (socket.readyState !== socket.OPEN) return
    await new Promise<void>(sent => socket.send(text, { fin }, () => sent()))
    this.#count(text)
    while (this.#isFull() && socket.readyState === socket.OPEN) await new Promise<void>(wake => (this.#wake = wake))
  }
  #count(text: string): void {
    this.#sent += text.length
    if (this.#sent - this.#pinged >= PIECE_CHARS) this.ping()
  }
  #isFull(): boolean {
    return this.#sent - this.#confirmed > MIN_WINDOW_CHARS + this.#recentChars
  }
  #confirm(position: number): void {
    if (!(position > this.#confirmed && position <= this.#sent)) return // a client may send pongs of its own
    const now = performance.now()
    this.#recentChars = this.#recentChars * Math.exp((this.#confirmedAt - now) / WINDOW_MS) + position - this.#confirmed
    this.#confirmed = position
    this.#confirmedAt = now
    this.#sink.noteProgress()
    this.#wake?.()
  }
}
