// The transport for `unix:` addresses on Windows, where Node.js has named pipes instead of Unix sockets.
//
// Invariants:
// - Only processes of the same user can connect, in either direction. Any user can open or create a pipe of any name,
//   and Node.js cannot restrict that. So both sides prove by TLS that they have the user's key (user-key.ts).
// - The pipe's name and TLS key derive from the user's key and the path. Windows gives a name to one process at a time,
//   and frees it when that process ends.
// - A marker file at the path holds the pipe's name while a node listens, and remains if the process is killed. As with
//   a Unix socket, only that file proves that a node has ended. Without it, the node may be on another machine.
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { connect, type Server, type Socket } from 'node:net'
import { dirname, resolve } from 'node:path'
import { InvalidCall, messageOf } from '../../core/errors.ts'
import { connectWithKey, serverWithKey } from './shared-key.ts'
import { NO_EVENTS, SocketConnection } from './socket.ts'
import type { Accept, ConnectionEvents, Listener, ListenLimits, Transport } from './transport.ts'
import { userKey } from './user-key.ts'

const USER = { by: 'user', names: [] } as const
/** Matches the content of a marker file: the pipe's name, or nothing if the process was killed while writing it. */
const MARKER = /^(troupe-[\da-f]{64})?$/
const MAX_MARKER_BYTES = 71

export interface PipeOptions {
  /** The file with the user's key. */
  readonly keyFile: string
  /** The prefix of pipe names. Tests on Linux use abstract sockets, which are equally open to all users. */
  readonly namespace: string
  /** True if listeners and their accepted connections must not keep the process alive. */
  readonly unref?: boolean
}

interface Pipe {
  /** The path of the marker file, which stands in for a Unix socket file and holds the pipe's name. */
  readonly path: string
  readonly name: string
  /** The pipe's full name, including the namespace prefix, as passed to `listen` and `connect`. */
  readonly endpoint: string
  readonly key: Buffer
}

export class PipeTransport implements Transport {
  readonly scheme = 'unix'
  readonly #options: PipeOptions
  #userKey: Buffer | undefined

  constructor(options: PipeOptions) {
    this.#options = options
  }

  async listen(address: string, accept: Accept, limits: ListenLimits): Promise<Listener> {
    const pipe = this.#pipeOf(address)
    // Probe for a listener first: Windows refuses a pipe name that is taken, but Wine does not.
    if (await isListening(pipe)) throw inUse(pipe.path)
    const server = this.#createServer(pipe, accept, limits)
    try {
      await once(server.listen({ path: pipe.endpoint }), 'listening')
      writeMarker(pipe)
    } catch (error) {
      server.close()
      throw listenError(pipe.path, error)
    }
    return {
      address: `unix:${pipe.path}`,
      async close(): Promise<void> {
        try {
          // Remove the marker before freeing the pipe, or this could remove the marker of the next process.
          if (server.listening && markerAt(pipe.path) === pipe.name) rmSync(pipe.path, { force: true })
        } catch {
          // a virus scanner may have the file open; the next listener replaces it
        }
        server.close()
      },
    }
  }

  connect(address: string, events: ConnectionEvents): SocketConnection {
    const pipe = this.#pipeOf(address)
    const socket = connectWithKey(pipe.key, { path: pipe.endpoint })
    // Translate the error to what a Unix socket would report. This listener runs before the connection's own.
    socket.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT' && error.code !== 'ECONNREFUSED') return
      error.code = markerAt(pipe.path) === pipe.name ? 'ECONNREFUSED' : 'ENOENT'
      error.message = `connect ${error.code} ${pipe.path}`
    })
    const connection = new SocketConnection(socket, events, USER)
    socket.once('secureConnect', () => connection.events.opened())
    return connection
  }

  #createServer({ key }: Pipe, accept: Accept, limits: ListenLimits): Server {
    const server = serverWithKey(key, { handshakeTimeout: limits.handshake }, socket => {
      accept(new SocketConnection(socket, NO_EVENTS, USER))
    })
    server.maxConnections = limits.connections
    server.on('error', () => {}) // a failed accept costs one connection, which its dialer retries
    if (this.#options.unref === true) server.unref().on('connection', (socket: Socket) => socket.unref())
    return server
  }

  #pipeOf(address: string): Pipe {
    const rawPath = address.slice('unix:'.length)
    if (rawPath === '' || rawPath.includes('\0'))
      throw new InvalidCall(`"${address}" names no socket: write unix:/path/to/socket`)
    const path = resolve(rawPath)
    const secret = (this.#userKey ??= userKey(this.#options.keyFile))
    // Windows ignores case in paths
    const derive = (use: string): Buffer => createHmac('sha256', secret).update(`${use}:${path.toLowerCase()}`).digest()
    const name = `troupe-${derive('name').toString('hex')}`
    return { path, name, endpoint: this.#options.namespace + name, key: derive('key') }
  }
}

function isListening({ endpoint }: Pipe): Promise<boolean> {
  const probe = connect({ path: endpoint })
  return once(probe, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => probe.destroy())
}

/** Returns the pipe name in the marker file at `path`; undefined if the file is missing or is not a marker. */
function markerAt(path: string): string | undefined {
  try {
    const stat = statSync(path)
    return stat.isFile() && stat.size <= MAX_MARKER_BYTES ? MARKER.exec(readFileSync(path, 'latin1'))?.[0] : undefined
  } catch {
    return undefined
  }
}

function writeMarker({ path, name }: Pipe): void {
  const folder = dirname(path)
  // Windows refuses to create the root of a drive, even if it exists
  if (statSync(folder, { throwIfNoEntry: false }) === undefined) mkdirSync(folder, { recursive: true })
  if (statSync(path, { throwIfNoEntry: false }) !== undefined && markerAt(path) === undefined)
    throw new InvalidCall(`${path} exists and is not a socket: remove it, or give this node another path`)
  writeFileSync(path, name)
}

function listenError(path: string, cause: unknown): InvalidCall {
  if (cause instanceof InvalidCall) return cause
  if ((cause as NodeJS.ErrnoException).code === 'EADDRINUSE') return inUse(path)
  return new InvalidCall(`${path} cannot be created (${messageOf(cause)}): give node: { listen } another path`, {
    cause,
  })
}
function inUse(path: string): InvalidCall {
  return new InvalidCall(`${path} is in use: another process listens there; close it, or give this node another path`)
}
