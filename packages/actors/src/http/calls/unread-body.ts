// Handles a connection whose request is answered before its body has arrived.
//
// Invariants:
// - Such a response has `Connection: close`. Otherwise the next request would wait behind the rest of the body, and
//   behind a proxy that request may be another caller's.
// - The connection closes in stages (RFC 9112, section 9.6). Closing it with unread data would reset it, and the caller
//   might lose the response.
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { HttpAnswer } from '../answer.ts'

/** How long the connection stays open after an early response, so that a caller who is still sending can read it. */
const LINGER_MS = 1_000

/** Returns true if a part of an HTTP/1 request's body has not arrived yet. */
export function isBodyPending({ complete, headers, httpVersionMajor }: IncomingMessage): boolean {
  if (complete || httpVersionMajor !== 1) return false
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0
}

/**
 * Arranges to close the connection if the body is pending. Call it before the response is written. `socket` is passed
 * separately, because the request drops its socket when its body is cancelled.
 */
export function closeIfBodyPending(request: IncomingMessage, socket: Socket, answer: HttpAnswer): void {
  if (!isBodyPending(request)) return
  answer.headers['connection'] = 'close'
  // Node.js calls this after the last response of a connection
  socket.destroySoon = () => {
    socket.end()
    // after a failure, detach the body's stalled readers so that it drains; after a success the handler may still read
    if (answer.problem !== undefined) request.removeAllListeners('readable').removeAllListeners('data')
    request.on('data', () => {}).resume()
    setTimeout(() => socket.destroy(), LINGER_MS).unref()
  }
}

/** Discards the rest of an HTTP/2 body. It blocks only its own stream, which `request.socket` stands for. */
export function discardHttp2Body(request: IncomingMessage): void {
  request.resume()
  setTimeout(() => request.complete || request.socket.destroy(), LINGER_MS).unref()
}
