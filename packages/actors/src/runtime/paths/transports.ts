// The transports for one thread's paths: a Unix socket (a named pipe on Windows) within a machine, and TCP between
// machines if the node has the option `listen`.
//
// Invariant: the Unix socket is advertised first, because it is faster. Nodes need not know whether they share a
// machine or file system: a client that finds no listener, or one that does not know the key, tries the next address.
import { InvalidCall } from '../../core/errors.ts'
import type { Reach } from '../../core/peers/node-settings.ts'
import { windowsPipes } from '../net/local.ts'
import type { Connection, ConnectionEvents } from '../net/transport.ts'
import type { PathTransport } from './paths.ts'
import { PathPipes } from './pipes.ts'
import { PathSockets } from './sockets.ts'
import { TcpPaths } from './tcp.ts'

export class PathTransports implements PathTransport {
  readonly #sockets: PathSockets | PathPipes
  readonly #tcp: TcpPaths

  /** `slot` is the thread's index among the concurrent threads, which is added to the configured TCP port. */
  constructor({ socket, tcp }: Reach, thread: number, slot: number) {
    this.#sockets =
      process.platform === 'win32'
        ? new PathPipes(windowsPipes({ unref: true }), socket, thread)
        : new PathSockets(socket, thread)
    this.#tcp = new TcpPaths(tcp, slot)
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
