// Named pipes for paths on Windows, the counterpart of the Unix sockets in sockets.ts.
//
// Invariants:
// - Only processes of the same user can connect (runtime/net/pipe.ts).
// - Two nodes of the same name in different clusters do not take each other's pipes.
// - No pipe keeps the process alive.
// - If no pipe can be created, messages to this thread go through the hubs.
import { randomBytes } from 'node:crypto'
import type { PipeTransport } from '../net/pipe.ts'
import type { Connection, ConnectionEvents, Listener, ListenLimits } from '../net/transport.ts'

const LIMITS: ListenLimits = { connections: 1_024, unknown: 1_024, handshake: 5_000 }

export class PathPipes {
  readonly #transport: PipeTransport
  readonly #address: string
  #listener: Listener | undefined
  #isClosed = false

  /** `node`: the path of the node's own socket. The transport must have the option `unref`. */
  constructor(transport: PipeTransport, node: string, thread: number) {
    this.#transport = transport
    // `~` separates the thread id safely, because a node's name cannot contain it.
    this.#address = `unix:${node}~${thread}`
  }

  async listen(accept: (connection: Connection) => void): Promise<string | undefined> {
    const listen = (address: string): Promise<Listener> => this.#transport.listen(address, accept, LIMITS)
    this.#listener = await listen(this.#address)
      .catch(() => listen(`${this.#address}~${randomBytes(4).toString('hex')}`))
      .catch(() => undefined)
    if (this.#isClosed) this.close()
    return this.#listener?.address
  }
  connect(address: string, events: ConnectionEvents): Connection {
    return this.#transport.connect(address, events).unref()
  }
  close(): void {
    this.#isClosed = true
    void this.#listener?.close()
    this.#listener = undefined
  }
}
