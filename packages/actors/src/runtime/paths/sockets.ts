// Unix sockets for paths: each thread has one of its own, beside that of its node, once another node's thread asks for
// it.
//
// Invariants: whoever connects says a key that only members are told, so a stranger who comes is nobody; and the folder
// is the one in which the node itself listens (runtime/net/unix.ts), or would. Two nodes of that name may run here, in
// clusters that know nothing of each other: neither takes the other's sockets away. Nothing here keeps a process alive.
// Where a socket cannot be made there are no paths to this thread by one.
import { hash, randomBytes } from 'node:crypto'
import { chmodSync, lstatSync, mkdirSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { dirname, join } from 'node:path'
import type { Connection, ConnectionEvents } from '../net/transport.ts'
import { NO_EVENTS, SOCKET_ROOM, SocketConnection } from '../net/socket.ts'
import { fitsSocket } from '../net/socket-path.ts'
import { someone, UnixTransport } from '../net/unix.ts'

const SCHEME = 'unix:'
const USER = { by: 'user', names: [] } as const

export class PathSockets {
  readonly #node: string
  readonly #thread: number
  readonly #unix = new UnixTransport()
  #server: Server | undefined

  /** `node`: the path of the node's own socket. */
  constructor(node: string, thread: number) {
    this.#node = node
    this.#thread = thread
  }

  async listen(accept: (connection: Connection) => void): Promise<string | undefined> {
    let path = beside(this.#node, `~${this.#thread}`) // no node's name has a ~
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
      if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
        // of an earlier process that was killed
        if (await someone(path)) path = beside(path, `~${randomBytes(4).toString('hex')}`)
        else rmSync(path)
      }
    } catch {
      return undefined // no folder can be made there, or it is no socket
    }
    const server = createServer({ highWaterMark: SOCKET_ROOM }, socket => {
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
          // its folder was deleted meanwhile
          server.close()
          done(undefined)
        }
      })
    })
  }
  connect(address: string, events: ConnectionEvents): Connection {
    return this.#unix.connect(address, events).unref()
  }
  /** Its name goes with it. */
  close(): void {
    this.#server?.close()
  }
}

/** `socket` with a suffix. If only the suffix makes it too long, a hash of both, for which a node's folder has room. */
function beside(socket: string, suffix: string): string {
  const path = socket + suffix
  if (fitsSocket(path) || !fitsSocket(socket)) return path
  return join(dirname(socket), `~${hash('sha256', path).slice(0, 10)}`)
}
