// Cuts a child process off from the other nodes, as a broken network would. The parent starts it with the flags
// `ISOLATABLE`, which load this module in each of its threads. The child then calls `setIsolated`.
//
// Invariants:
// - A cut link loses nothing. Like a TCP connection, it delivers late or closes.
// - The Unix sockets of nodes are cut, whichever side has dialled. The parent and the store stay in reach.
// - In a process without these flags, the module changes nothing.
import { syncBuiltinESMExports } from 'node:module'
import { Server, Socket } from 'node:net'
import threads, { getEnvironmentData, setEnvironmentData, type WorkerOptions } from 'node:worker_threads'

/** The key under which threads inherit the flag that says whether their process is cut off. */
const FLAG_KEY = 'demo: is isolated'
/** How often a thread that holds back traffic checks whether the cut has healed. */
const POLL_INTERVAL_MS = 20

/** The flags of Node.js for a process that can be cut off. */
export const ISOLATABLE = ['--import', new URL('?preloaded', import.meta.url).href]

/** Cuts this process off, or heals the cut. */
export function setIsolated(isIsolated: boolean): void {
  Atomics.store(sharedFlag(), 0, Number(isIsolated))
}

function sharedFlag(): Int32Array {
  if (getEnvironmentData(FLAG_KEY) === undefined) setEnvironmentData(FLAG_KEY, new Int32Array(new SharedArrayBuffer(4)))
  return getEnvironmentData(FLAG_KEY) as Int32Array
}

const flag = sharedFlag()
/** The socket operations that wait for the cut to heal, in order. */
const held: (() => void)[] = []
/** Operations that come right after the cut has healed must not overtake those that still wait. */
const mustHold = (): boolean => Atomics.load(flag, 0) === 1 || held.length > 0

function hold(socket: Socket, operation: () => unknown): void {
  if (held.push(() => void (socket.destroyed || operation())) > 1) return
  const timer = setInterval(() => {
    if (Atomics.load(flag, 0) === 1) return
    clearInterval(timer)
    for (const run of held.splice(0)) run()
  }, POLL_INTERVAL_MS).unref()
}

/** Makes a socket's reads and writes wait while the process is cut off. */
function holdTrafficWhileCut(socket: Socket): void {
  const methods = socket as unknown as Record<string, (...args: unknown[]) => unknown>
  for (const name of ['push', '_write', '_writev', '_final']) {
    const original = methods[name]!
    methods[name] = (...args) => {
      if (!mustHold()) return original.apply(socket, args)
      hold(socket, () => original.apply(socket, args))
      return false // for `push`, this pauses reading
    }
  }
}

function interceptSockets(): void {
  const isOfNode = (path: unknown): boolean => typeof path === 'string' && !path.includes('.s.PGSQL.')
  const connect = Socket.prototype.connect as (this: Socket, ...args: unknown[]) => Socket
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const [target] = args.flat() as [{ path?: string }]
    if (!isOfNode(target.path)) return connect.apply(this, args)
    holdTrafficWhileCut(this)
    if (!mustHold()) return connect.apply(this, args)
    hold(this, () => connect.apply(this, args))
    return Object.assign(this, { connecting: true })
  }
  const emit = Server.prototype.emit as (this: Server, event: string | symbol, ...args: unknown[]) => boolean
  Server.prototype.emit = function (this: Server, event: string | symbol, ...args: unknown[]): boolean {
    if (event === 'connection' && isOfNode(this.address())) holdTrafficWhileCut(args[0] as Socket)
    return emit.call(this, event, ...args)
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
  syncBuiltinESMExports()
}

if (import.meta.url.endsWith('?preloaded')) {
  interceptSockets()
  preloadInWorkers()
}
