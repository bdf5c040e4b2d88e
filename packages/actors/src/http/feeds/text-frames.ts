// Writes short WebSocket messages as ready-made frames (RFC 6455, section 5.2). An event goes to all its clients in a
// row, mostly with the same text, so they share one frame. `ws` would encode it for each, and write it in two parts.
//
// Invariant: a frame is written only while `ws` has nothing buffered, so messages keep their order.
import type { Writable } from 'node:stream'
import type { WebSocket } from 'ws'

/** The first byte of a frame that holds a whole text message. */
const FINAL_TEXT = 0x81
/** A length from this one on follows in two more bytes. */
const EXTENDED_LENGTH = 126
/** The length of such a text in UTF-8 fits into two bytes. Longer ones are left to `ws`. */
const MAX_CHARS = 0xffff / 3
/** Bun replaces `ws` by its own WebSockets, which do not use the socket of the upgrade. */
export const CAN_WRITE_FRAMES: boolean = !('bun' in process.versions)

export class TextFrames {
  #lastText = ''
  #lastFrame: Buffer = frameOf('')

  /** Sends a message, unless `socket` is closing or has a backlog. `stream` is the connection under `socket`. */
  trySend(socket: WebSocket, stream: Writable, text: string): boolean {
    if (socket.readyState !== socket.OPEN || socket.bufferedAmount > 0) return false
    if (CAN_WRITE_FRAMES && text.length <= MAX_CHARS) stream.write(this.#sharedFrameOf(text))
    else socket.send(text)
    return true
  }
  #sharedFrameOf(text: string): Buffer {
    if (text === this.#lastText) return this.#lastFrame
    this.#lastText = text
    return (this.#lastFrame = frameOf(text))
  }
}

function frameOf(text: string): Buffer {
  const length = Buffer.byteLength(text)
  const headerBytes = length < EXTENDED_LENGTH ? 2 : 4
  const frame = Buffer.allocUnsafe(headerBytes + length)
  frame[0] = FINAL_TEXT
  frame[1] = Math.min(length, EXTENDED_LENGTH)
  if (length >= EXTENDED_LENGTH) frame.writeUInt16BE(length, 2)
  frame.write(text, headerBytes)
  return frame
}
