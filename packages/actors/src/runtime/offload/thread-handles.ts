// Closes a worker thread's sockets, ports and nested workers, as a termination would. A thread that is parked for its `exit`
// listeners (thread-exit.ts) is not terminated, so it would keep its addresses, and its peers would wait for it for ever.
import { subscribe } from 'node:diagnostics_channel'
import type { EventEmitter } from 'node:events'
import { setImmediate } from 'node:timers/promises'
import { MessagePort, Worker } from 'node:worker_threads'
import { activeHandles } from './private-apis.ts'
import { attempt } from './thread-loggers.ts'
import { openPorts } from './transferred-streams.ts'

const SOCKET_CHANNELS = ['udp.socket', 'net.client.socket', 'net.server.socket', 'tracing:net.server.listen:asyncEnd']

export class ThreadHandles {
  /** The ports that Troupe and Piscina still need when the thread reports its end. */
  readonly #runtimePorts = new Set(activeHandles())
  /** The open sockets, servers and workers. Node's own list lacks those that are unreferenced. */
  readonly #open = new Set<object>()

  constructor() {
    for (const name of SOCKET_CHANNELS)
      subscribe(name, message => {
        const { socket, server } = message as { socket?: EventEmitter; server?: EventEmitter }
        this.#track((socket ?? server)!, 'close')
      })
    process.on('worker', worker => this.#track(worker, 'exit'))
  }
  #track(handle: EventEmitter, endEvent: string): void {
    this.#open.add(handle)
    handle.once(endEvent, () => this.#open.delete(handle))
  }

  /** Closes all handles. The event loop must not turn afterwards, or libraries would reconnect and replace their workers. */
  async close(): Promise<void> {
    const { Server, Socket } = process.getBuiltinModule('node:net')
    const { Socket: UdpSocket } = process.getBuiltinModule('node:dgram')
    for (const port of [...openPorts, ...activeHandles()])
      if (port instanceof MessagePort && !this.#runtimePorts.has(port)) port.close()
    // Ports close between two immediates, and everything else at once.
    await setImmediate()
    await setImmediate()
    for (const handle of this.#open.union(new Set(activeHandles()))) {
      if (handle instanceof Worker) void handle.terminate()
      else if (handle instanceof Socket) handle.on('error', () => {}).destroy()
      else if (handle instanceof Server) attempt('closing a server', () => handle.close())
      else if (handle instanceof UdpSocket) closeUdp(handle)
    }
  }
}

function closeUdp(socket: { close(): unknown }): void {
  try {
    socket.close()
  } catch {
    // The socket was closed in this turn of the event loop, and has not emitted `close` yet.
  }
}
