// What carries the paths of one thread: its Unix socket (a named pipe on Windows) on one machine, and TCP between
// machines where its node says `listen`.
//
// Invariant: the Unix socket is told first, as it is the shorter way. Nobody has to know whether two nodes share a
// machine, or a file system: whoever finds no one at that path, or somebody who does not know the key, tries the next
// address.
import { InvalidCall } from '../../core/errors.ts'
import type { Reach } from '../../core/peers/node-settings.ts'
import { windowsPipes } from '../net/local.ts'
import type { Connection, ConnectionEvents } from '../net/transport.ts'
import type { PathTransport } from './paths.ts'
import { PathPipes } from './pipes.ts'
import { PathSockets } from './sockets.ts'
import { TcpPaths } from './tcp.ts'

export class PathRoads implements PathTransport {
  readonly #sockets: PathSockets | PathPipes
  readonly #tcp: TcpPaths

  /** `seat`: which of the node's ports is the thread's. */
  constructor({ socket, tcp }: Reach, thread: number, seat: number) {
    this.#sockets =
      process.platform === 'win32'
        ? new PathPipes(windowsPipes({ unref: true }), socket, thread)
        : new PathSockets(socket, thread)
    this.#tcp = new TcpPaths(tcp, seat)
  }

  async listen(accept: (connection: Connection) => void): Promise<readonly string[]> {
    const found = await Promise.all([this.#sockets.listen(accept), this.#tcp.listen(accept)])
    return found.filter(address => address !== undefined)
  }
  connect(address: string, events: ConnectionEvents): Connection {
    if (address.startsWith('unix:')) return this.#sockets.connect(address, events)
    if (address.startsWith('tcp:')) return this.#tcp.connect(address, events)
    throw new InvalidCall(`"${address}" is no address of a thread: a later release may know it`)
  }
  close(): void {
    this.#sockets.close()
    this.#tcp.close()
  }
}
