// Simulates a network partition for `pnpm demo cap`. Each child process preloads this module as
// `cut-links.ts?cuts=FILE`. The parent writes the names of the unreachable nodes to FILE, as a JSON array.
//
// Invariants:
// - A cut link loses nothing. Like a TCP connection, it delivers late or closes.
// - The side that dials holds back the traffic of both directions.
// - Without `?cuts=FILE`, the module changes nothing.
import { readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { basename } from 'node:path'
import threads, { type WorkerOptions } from 'node:worker_threads'

/** The interval between two reads of the file that lists the unreachable nodes. */
const POLL_INTERVAL_MS = 20

let unreachable: readonly string[] = []
/** The socket operations that wait until the link to their peer is restored. */
let held: { readonly peer: string; readonly run: () => void }[] = []

const cutsFile = new URL(import.meta.url).searchParams.get('cuts')
if (cutsFile !== null) {
  readCuts(cutsFile)
  setInterval(readCuts, POLL_INTERVAL_MS, cutsFile).unref()
  interceptConnections()
  preloadInWorkers()
  syncBuiltinESMExports()
}

/** Reads which nodes are unreachable, and runs the held operations of restored links. */
function readCuts(file: string): void {
  unreachable = JSON.parse(readFileSync(file, 'utf8')) as string[]
  const released = held.filter(({ peer }) => !unreachable.includes(peer))
  held = held.filter(({ peer }) => unreachable.includes(peer))
  for (const { run } of released) run()
}

/** Intercepts outgoing Unix socket connections. The peer's name is that of its socket file. */
function interceptConnections(): void {
  const connect = Socket.prototype.connect as (this: Socket, ...args: unknown[]) => Socket
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const [target] = args.flat() as [{ path?: string }]
    if (target.path === undefined) return connect.apply(this, args)
    const peer = basename(target.path, '.sock')
    holdTrafficWhileCut(this, peer)
    if (!unreachable.includes(peer)) return connect.apply(this, args)
    Object.assign(this, { connecting: true })
    held.push({ peer, run: () => void (this.destroyed || connect.apply(this, args)) })
    return this
  }
}

/** Makes a socket's reads and writes wait while the link to `peer` is cut. */
function holdTrafficWhileCut(socket: Socket, peer: string): void {
  const methods = socket as unknown as Record<string, (...args: unknown[]) => unknown>
  for (const name of ['push', '_write', '_writev', '_final']) {
    const original = methods[name]!
    methods[name] = (...args) => {
      if (!unreachable.includes(peer)) return original.apply(socket, args)
      held.push({ peer, run: () => void (socket.destroyed || original.apply(socket, args)) })
      return false // for `push`, this pauses reading
    }
  }
}

/** Preloads this module in workers that are started with their own flags, and so do not inherit `--import`. */
function preloadInWorkers(): void {
  const { Worker } = threads
  threads.Worker = class extends Worker {
    constructor(url: string | URL, options: WorkerOptions = {}) {
      const { execArgv } = options
      super(
        url,
        execArgv === undefined ? options : { ...options, execArgv: [...execArgv, '--import', import.meta.url] },
      )
    }
  }
}
