// Unix sockets for paths. A thread creates its socket next to its node's socket when a remote thread first asks for it.
//
// Invariants:
// - A client must present a key that only cluster members receive.
// - The socket lies in the folder in which the node itself listens or would listen (runtime/net/unix.ts).
// - Two nodes of the same name in unrelated clusters do not remove each other's sockets.
// - No socket keeps the process alive.
// - If the socket cannot be created, no path reaches this thread by Unix socket.
import { hash, randomBytes } from 'node:crypto'
import { chmodSync, lstatSync, mkdirSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { dirname, join } from 'node:path'
import type { Connection, ConnectionEvents } from '../net/transport.ts'
import { NO_EVENTS, SOCKET_BUFFER_BYTES, SocketConnection } from '../net/socket.ts'
import { fitsSocket } from '../net/socket-path.ts'
import { hasListener, UnixTransport } from '../net/unix.ts'

const SCHEME = 'unix:'
const USER = { by: 'user', names: [] } as const

export class PathSockets {
  readonly #node: string
  readonly #thread: number
  readonly #unix = new UnixTransport()
  #server: Server | undefined

  /** `node`: the file path of the node's Unix socket, next to which this thread creates its own. */
  constructor(node: string, thread: number) {
    this.#node = node
    this.#thread = thread
  }

  async listen(accept: (connection: Connection) => void): Promise<string | undefined> {
    // `~` separates the thread id safely, because a node's name cannot contain it.
    let path = withSuffix(this.#node, `~${this.#thread}`)
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
      if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
        // A live socket belongs to another node. A dead one was left by a killed process.
        if (await hasListener(path)) path = withSuffix(path, `~${randomBytes(4).toString('hex')}`)
        else rmSync(path)
      }
    } catch {
      return undefined // The folder cannot be created, or the file is not a socket.
    }
    const server = createServer({ highWaterMark: SOCKET_BUFFER_BYTES }, socket => {
      accept(new SocketConnection(socket, NO_EVENTS, USER).unref())
    }).unref()
    this.#server = server
    return new Promise(done => {
      server.on('error', () => done(undefined))
      server.listen({ path }, () => {
        try {
          chmodSync(path, 0o600)
          done(`${SCHEME}${path}`)
        } catch {
          // The socket's folder was deleted meanwhile.
          server.close()
          done(undefined)
        }
      })
    })
  }
  connect(address: string, events: ConnectionEvents): Connection {
    return this.#unix.connect(address, events).unref()
  }
  /** Stops listening, which also removes the socket file. */
  close(): void {
    this.#server?.close()
  }
}

/** Appends a suffix to a socket path. If only the suffix makes it too long, uses a short hash in the same folder. */
function withSuffix(socket: string, suffix: string): string {
  const path = socket + suffix
  if (fitsSocket(path) || !fitsSocket(socket)) return path
  return join(dirname(socket), `~${hash('sha256', path).slice(0, 10)}`)
}
