// A `Connection` over a Node.js socket, plain or TLS.
//
// Invariants:
// - `ended` is emitted after the socket has closed, with the operating system's reason.
// - A failed write does not close the socket. The peer's remaining data is read first, and then its close.
// - After `finish`, the socket keeps reading until the peer closes too, because closing while the peer writes would
//   discard the peer's unread data. After FINISH_TIMEOUT_MS it is destroyed anyway.
import type { ListenOptions, Server, Socket } from 'node:net'
import type { Credentials } from '../links/handshake.ts'
import type { Connection, ConnectionEnd, ConnectionEvents } from './transport.ts'

/** A socket's high-water mark in bytes. It holds several blocks, so that a single write does not fill it. */
export const SOCKET_BUFFER_BYTES = 256 * 1024
/** The time in ms that a socket gets to close gracefully. */
const FINISH_TIMEOUT_MS = 3_000

type Explain = (error: NodeJS.ErrnoException | undefined, hasReceived: boolean) => string | undefined

export class SocketConnection implements Connection {
  events: ConnectionEvents
  credentials: Credentials
  readonly #socket: Socket
  #error: NodeJS.ErrnoException | undefined
  #silent = false
  #hasReceived = false

  /** `explain` may replace the system's message for a close. Its second argument is true if the peer has sent data. */
  constructor(socket: Socket, events: ConnectionEvents, credentials: Credentials, explain: Explain = () => undefined) {
    this.#socket = socket
    this.events = events
    this.credentials = credentials
    keepReading(socket, error => (this.#error ??= error))
    socket.on('data', bytes => {
      this.#hasReceived = true
      if (!this.#silent) this.events.data(bytes as Uint8Array)
    })
    socket.on('drain', () => {
      if (!this.#silent) this.events.drained()
    })
    socket.on('error', error => {
      this.#error = error
    })
    socket.on('close', () => {
      if (this.#silent) return
      const { reason, message } = endOf(this.#error)
      this.events.ended({ reason, message: explain(this.#error, this.#hasReceived) ?? message })
    })
  }

  write(bytes: Uint8Array): boolean {
    return this.#silent || !this.#socket.writable || this.#socket.write(bytes)
  }
  cork(): void {
    this.#socket.cork()
  }
  uncork(): void {
    this.#socket.uncork()
  }
  /** Lets the process exit while this connection is open. */
  unref(): this {
    this.#socket.unref()
    return this
  }
  destroy(): void {
    this.#silent = true
    this.#socket.destroy()
  }
  part(): void {
    // The caller may now overwrite bytes that are still queued, so they must not be sent.
    if (this.#socket.writableLength > 0) this.destroy()
    else this.finish()
  }
  finish(): void {
    this.#silent = true
    const timeout = setTimeout(() => this.#socket.destroy(), FINISH_TIMEOUT_MS).unref()
    this.#socket
      .once('close', () => clearTimeout(timeout))
      .resume()
      .unref()
      .end()
  }
}

/** Passes write errors to `failed`. By default, Node.js closes the socket on one, and so discards unread data. */
function keepReading(socket: Socket, failed: (error: Error) => void): void {
  const { _write: write, _writev: writeAll } = socket
  const noted =
    (done: () => void) =>
    (error?: Error | null): void => {
      if (error) failed(error)
      done()
    }
  socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, noted(done))
  socket._writev = (chunks, done) => writeAll!.call(socket, chunks, noted(done))
}

/** Ignores the events of a connection that has no owner yet. */
export const NO_EVENTS: ConnectionEvents = { opened() {}, data() {}, drained() {}, ended() {} }

function endOf(error: NodeJS.ErrnoException | undefined): ConnectionEnd {
  if (error === undefined) return { reason: 'closed', message: 'the other side closed the connection' }
  switch (error.code) {
    case 'ECONNREFUSED':
      return { reason: 'refused', message: `nobody listens there (${error.message})` }
    case 'ENOENT':
      return { reason: 'absent', message: `there is no such socket (${error.message})` }
    case 'ECONNRESET':
    case 'EPIPE':
      return { reason: 'closed', message: `the other side's end is gone (${error.message})` }
    default:
      return { reason: 'error', message: error.message }
  }
}

export function startListening(server: Server, at: ListenOptions): Promise<void> {
  // The listener stays after startup, so that a failed accept loses one connection and does not throw.
  return new Promise((done, fail) => server.on('error', fail).listen(at, done))
}
