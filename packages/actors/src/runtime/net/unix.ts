// Unix sockets, `unix:/path/to/socket`. Only processes of the same user can connect, in both directions. Invariants:
// - The folder of a socket belongs to this user or to the system. So no other user can put a socket in its place.
// - A socket gets its name only after it is closed to others. It is bound in a new folder of mode 0700 and gets the
//   mode 0600. Then it is linked to its name, which fails if that is taken. (Only the first thread could set the
//   umask.)
// - If its name is removed, as cleaners of /tmp do with old files, the socket gets it again. Open connections continue.
// - Only the socket of a process that has ended is replaced, never that of a running one, nor a file that is no socket.
//   One process at a time removes it, and looks again before. So nobody takes another one's new socket for the old one.
import { randomBytes } from 'node:crypto'
import { lstatSync, statSync } from 'node:fs'
import { chmod, link, lstat, mkdir, rm, utimes } from 'node:fs/promises'
import { connect, createServer, Socket, type Server } from 'node:net'
import { dirname, join, resolve } from 'node:path'
import { InvalidCall } from '../../core/errors.ts'
import type { Accept, ConnectionEvents, Listener, ListenLimits, Transport } from './transport.ts'
import { NO_EVENTS, SOCKET_ROOM, SocketConnection } from './socket.ts'
import { fitsSocket, GUARD_SUFFIX, MAX_SOCKET_PATH_BYTES, pathsBoundFor } from './socket-path.ts'

/** Tries to get the guard of a socket, 10 ms apart. */
const GUARD_ATTEMPTS = 200
/** ms between two looks whether a socket has its name yet; and after which it is made to look used. */
const LOOK = 1_000
const OLD = 3_600_000
const USER = { by: 'user', names: [] } as const

/** Makes it if it is not there. Throws where it is another user's. */
async function makeFolder(folder: string): Promise<void> {
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 })
  } catch (cause) {
    const why = (cause as NodeJS.ErrnoException).code
    throw new InvalidCall(
      `the folder of its socket, ${folder}, cannot be made (${why}): set XDG_RUNTIME_DIR to one that this process may write to, or give node: { listen } another path`,
      { cause },
    )
  }
  if (isStrangeFolder(folder))
    throw new InvalidCall(`${folder} belongs to another user, who could stand in for this node: give it another path`)
}

export class UnixTransport implements Transport {
  readonly scheme = 'unix'

  async listen(address: string, accept: Accept, limits: ListenLimits): Promise<Listener> {
    const path = pathOf(address)
    const folder = dirname(path)
    await makeFolder(folder)
    for (const bound of pathsBoundFor(path)) assertShort(bound, address)
    const listener = new UnixListener(path, () => {
      const server = createServer({ highWaterMark: SOCKET_ROOM }, socket => {
        accept(new SocketConnection(socket, NO_EVENTS, USER))
      })
      server.maxConnections = limits.connections
      return server
    })
    await listener.open()
    return listener
  }

  connect(address: string, events: ConnectionEvents): SocketConnection {
    const path = pathOf(address)
    const to = { path, highWaterMark: SOCKET_ROOM }
    const socket = isStrangeFolder(dirname(path)) || isStrange(path) ? new Socket() : connect(to)
    if (!socket.connecting)
      socket.destroy(new Error(`${path} belongs to another user: whoever listens there is not trusted`))
    const connection = new SocketConnection(socket, events, USER)
    socket.once('connect', () => connection.events.opened())
    return connection
  }
}

class UnixListener implements Listener {
  readonly address: string
  readonly #path: string
  readonly #create: () => Server
  #server: Server | undefined
  #ino = 0
  #timer: NodeJS.Timeout | undefined
  #looking: Promise<void> | undefined
  #hasFailed = false

  constructor(path: string, create: () => Server) {
    this.address = `unix:${path}`
    this.#path = path
    this.#create = create
  }

  async open(): Promise<void> {
    await this.#bind()
    this.#timer = setInterval(() => {
      this.#looking ??= this.#look()
        .catch((error: Error) => this.#fail(error))
        .finally(() => (this.#looking = undefined))
    }, LOOK).unref()
  }
  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#looking
    // the name goes with the socket, unless it is another's by now
    const stat = await lstat(this.#path).catch(() => undefined)
    if (stat?.ino === this.#ino) await rm(this.#path, { force: true })
    this.#server?.close()
  }

  async #bind(): Promise<void> {
    const folder = dirname(this.#path)
    const within = join(folder, `.${randomBytes(4).toString('hex')}`)
    await mkdir(within, { mode: 0o700 })
    const server = this.#create()
    try {
      await listening(server, join(within, 's'))
      await chmod(join(within, 's'), 0o600)
      await named(join(within, 's'), this.#path)
    } catch (error) {
      server.close()
      throw error
    } finally {
      await rm(within, { recursive: true, force: true })
    }
    this.#ino = (await lstat(this.#path)).ino
    this.#server?.close()
    this.#server = server
  }
  /** It is tried again. */
  #fail({ message }: Error): void {
    if (!this.#hasFailed) {
      process.emitWarning(`${this.#path} is gone, and cannot be made again: ${message}`, 'TroupeWarning')
    }
    this.#hasFailed = true
  }
  async #look(): Promise<void> {
    const stat = await lstat(this.#path).catch(() => undefined)
    if (stat === undefined) {
      await makeFolder(dirname(this.#path))
      return this.#bind()
    }
    const now = new Date()
    if (stat.ino === this.#ino && now.getTime() - stat.mtimeMs > OLD) await utimes(this.#path, now, now)
  }
}

function pathOf(address: string): string {
  const path = address.slice('unix:'.length)
  if (path === '' || path.includes('\0'))
    throw new InvalidCall(`"${address}" names no socket: write unix:/path/to/socket`)
  assertShort(resolve(path), address)
  return resolve(path)
}

/** Whether another user has made what is there, who could stand in for a node. */
function isStrange(path: string): boolean {
  const stat = lstatSync(path, { throwIfNoEntry: false })
  return stat !== undefined && stat.uid !== (process.getuid?.() ?? stat.uid)
}
/** The same of a folder. One of the system is no stranger's. */
function isStrangeFolder(path: string): boolean {
  const stat = statSync(path, { throwIfNoEntry: false })
  return stat !== undefined && stat.uid !== 0 && stat.uid !== (process.getuid?.() ?? stat.uid)
}

function assertShort(path: string, address: string): void {
  if (fitsSocket(path)) return
  throw new InvalidCall(
    `"${address}" is too long for a Unix socket: ${path} has ${Buffer.byteLength(path)} bytes, and the system takes ${MAX_SOCKET_PATH_BYTES}; use a shorter folder`,
  )
}

/** Gives a socket its name, unless somebody who lives has it. */
async function named(socket: string, path: string): Promise<void> {
  if (await linked(socket, path)) return
  if (!(await someone(path))) {
    const taken = await guarded(path, async () => {
      // somebody may have done the same just before
      if (!(await someone(path))) await rm(path, { force: true })
      return linked(socket, path)
    })
    if (taken) return
  }
  throw new InvalidCall(`${path} is in use: another process listens there; close it, or give this node another path`)
}

/** False where there is something of that name. */
async function linked(socket: string, path: string): Promise<boolean> {
  try {
    await link(socket, path)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    return false
  }
}

/**
 * Does it while no other process does the same for this path. The guard is a socket too, so it ends with its process.
 */
async function guarded<T>(path: string, action: () => Promise<T>): Promise<T> {
  const guard = `${path}${GUARD_SUFFIX}`
  for (let attempt = 0; attempt < GUARD_ATTEMPTS; attempt++) {
    const server = createServer(socket => socket.destroy())
    try {
      await listening(server, guard)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error
      if (await someone(guard)) await new Promise(done => setTimeout(done, 10))
      else await rm(guard, { force: true })
      continue
    }
    try {
      return await action()
    } finally {
      server.close()
    }
  }
  throw new InvalidCall(
    `${path} is being taken over by another process, at ${guard}: wait until it is done, or remove that file`,
  )
}

/** Whether a process listens at a socket. Throws where it is no socket. */
export async function someone(path: string): Promise<boolean> {
  const stat = await lstat(path).catch(() => undefined)
  if (stat === undefined) return false
  if (!stat.isSocket())
    throw new InvalidCall(`${path} exists and is not a socket: remove it, or give this node another path`)
  return new Promise(done => {
    const socket = connect({ path })
    socket.once('connect', () => {
      socket.destroy()
      done(true)
    })
    socket.once('error', (error: NodeJS.ErrnoException) =>
      done(error.code !== 'ECONNREFUSED' && error.code !== 'ENOENT'),
    )
  })
}

function listening(server: Server, path: string): Promise<void> {
  return new Promise((done, fail) => {
    server.once('error', fail)
    server.listen({ path }, () => {
      server.off('error', fail)
      done()
    })
  })
}
