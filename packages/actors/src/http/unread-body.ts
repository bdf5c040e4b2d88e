// What happens to a connection whose request is answered before its body has arrived.
//
// Invariants: such an answer says `Connection: close`, because nobody knows when the rest will have come. Otherwise the
// next request would wait behind it, and behind a proxy that is another caller's. The connection closes in stages
// (RFC 9112, section 9.6): closing it with unread data resets it, and the caller might lose the answer.
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Answer } from './answer.ts'

/** How long a caller that goes on sending has to read the answer. */
const LINGER_MS = 1_000

/** Whether the request has a body of which something is still to come. */
export function isBodyPending({ complete, headers, httpVersionMajor }: IncomingMessage): boolean {
  if (complete || httpVersionMajor !== 1) return false
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0
}

/** Call it before the answer is written. `socket` is the request's, which forgets it when its body is cancelled. */
export function closeIfBodyPending(request: IncomingMessage, socket: Socket, answer: Answer): void {
  if (!isBodyPending(request)) return
  answer.headers['connection'] = 'close'
  // Node.js calls this after the last response of a connection
  socket.destroySoon = () => {
    socket.end()
    // a handler that has replied may still read, but a failed call leaves only readers that are stuck
    if (answer.problem !== undefined) request.removeAllListeners('readable').removeAllListeners('data')
    request.on('data', () => {}).resume()
    setTimeout(() => socket.destroy(), LINGER_MS).unref()
  }
}

/** In HTTP/2 the rest of a body holds up only its own stream, which `socket` stands for. */
export function discardHttp2Body(request: IncomingMessage): void {
  request.resume()
  setTimeout(() => request.complete || request.socket.destroy(), LINGER_MS).unref()
}
