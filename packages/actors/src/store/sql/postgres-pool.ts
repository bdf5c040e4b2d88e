// A few connections to PostgreSQL, through the package `pg`, which is loaded on use.
//
// Invariants: a connection that has failed or gone silent is never used again, and neither are the idle ones beside it,
// which lead to the same server. No connection carries state from one statement to the next, so a pooler in transaction
// mode will do. An error that leaves this file is new, and holds neither the URL nor its password.
import type { Socket } from 'node:net'
import type { Client, ClientConfig } from 'pg'
import { reasonOf, StoreUnavailable, StoreUnusable } from '../errors.ts'
import type { Statement } from './queries.ts'

/** While calls keep running out of time, the time doubles up to this. */
const MAX_GROWN_TIMEOUT_MS = 60_000
const KEEP_ALIVE_MS = 10_000

/** By the type's id. They are given with each query, so a program's own `pg.types.setTypeParser` changes nothing here. */
const PARSERS = new Map<number, (text: string) => unknown>([
  [16, text => text === 't'], // boolean
  [20, Number], // bigint
  [23, Number], // int
  [114, JSON.parse], // json
])
const types = { getTypeParser: (id: number) => PARSERS.get(id) ?? String }

/** A call to PostgreSQL has failed. */
export class PostgresFailure extends StoreUnavailable {
  /** The server's SQLSTATE or the socket's error code; empty if there is none. */
  readonly state: string
  readonly reason: string
  constructor(location: string, error: unknown) {
    super(`the store at ${location} has failed: ${reasonOf(error)}`)
    const { code } = error as { code?: unknown }
    this.state = typeof code === 'string' ? code : ''
    this.reason = reasonOf(error)
  }

  /** Whether the server has refused the statement's data: a bad value, a broken constraint, or a size past its limits. */
  get isBadData(): boolean {
    return /^(22|23|54)...$/.test(this.state)
  }
}

/** Where connections lead. */
export interface PostgresServer {
  /** Without user and password. */
  readonly location: string
  newClient(): Client
}

/** The import stands in a `try`, so that a bundler does not ask for `pg` where a program has no need of it. */
async function loadClient(): Promise<typeof Client> {
  try {
    return (await import('pg')).default.Client
  } catch (error) {
    throw new StoreUnusable(`a store in PostgreSQL needs the package pg: run \`npm install pg\` (${reasonOf(error)})`)
  }
}

export async function serverAt(url: string): Promise<PostgresServer> {
  const PgClient = await loadClient()
  // A parser would take parts of such a password for the host or the database, and errors would show them.
  if (/^[^/]*\/\/[^/?#]*[/?#].*@/s.test(url)) {
    throw new StoreUnusable("the store's URL has an @ behind a /, ? or #; write these with encodeURIComponent")
  }
  const config: ClientConfig = {
    connectionString: url,
    fallback_application_name: 'troupe',
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
  }
  const newClient = (): Client => new PgClient(config)
  try {
    const { host, port, database = '' } = newClient()
    return { location: `postgres://${host}:${port}/${database}`, newClient }
  } catch (error) {
    throw new StoreUnusable(`the store's URL cannot be used: ${reasonOf(error)}`)
  }
}

export class PostgresConnection {
  readonly #client: Client
  readonly #location: string
  isBroken = false
  hasTimedOut = false

  constructor(server: PostgresServer) {
    this.#client = server.newClient()
    this.#location = server.location
    // without a listener, the error of an idle connection would end the process
    this.#client.on('error', () => (this.isBroken = true))
  }

  async connect(timeoutMs: number): Promise<void> {
    await this.#watched(() => this.#client.connect(), timeoutMs)
  }

  async query<T>({ text, values }: Statement, timeoutMs: number): Promise<T[]> {
    const query = { text, values: [...values], types }
    return (await this.#watched(() => this.#client.query(query), timeoutMs)).rows as T[]
  }

  /** Does not wait for the server, which may be silent. */
  close(): void {
    this.isBroken = true
    this.#client.end().catch(() => {})
    this.#socket.destroy()
  }

  /** The TLS socket, once there is one. */
  get #socket(): Socket {
    return this.#client.connection.stream as Socket
  }

  /** The time counts from the last byte in either direction, so a large batch on a slow network is not cut off. */
  #watched<T>(call: () => Promise<T>, timeoutMs: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const socket = this.#socket
      const fail = (error: unknown): void => {
        stop()
        reject(new PostgresFailure(this.#location, error))
      }
      const onTimeout = (): void => {
        this.hasTimedOut = true
        fail(new Error(`no answer within ${timeoutMs} ms`))
        this.close()
      }
      const stop = (): void => void socket.setTimeout(0).off('timeout', onTimeout)
      socket.setTimeout(timeoutMs, onTimeout)
      // `pg` leaves a connection attempt open for ever if its client is ended meanwhile
      const onClose = (): void => void setImmediate(fail, new Error('the connection has closed'))
      socket.once('close', onClose)
      call()
        .then(result => {
          stop()
          resolve(result)
        }, fail)
        .finally(() => socket.off('close', onClose))
        .catch(reject)
    })
  }
}

export class Pool {
  readonly #server: PostgresServer
  readonly #baseTimeoutMs: number
  #timeoutMs: number
  readonly #all = new Set<PostgresConnection>()
  readonly #idle: PostgresConnection[] = []
  /** How many more calls may start. Callers limit the queue: each lane and each actor's turn has one call at a time. */
  #freeSlots: number
  readonly #waiting: ((failure?: Error) => void)[] = []
  #isClosed = false

  constructor(server: PostgresServer, size: number, timeoutMs: number) {
    this.#server = server
    this.#freeSlots = size
    this.#baseTimeoutMs = this.#timeoutMs = timeoutMs
  }

  async query<T>(statement: Statement): Promise<T[]> {
    if (this.#freeSlots > 0) this.#freeSlots--
    else await new Promise<void>((start, fail) => this.#waiting.push(failure => (failure ? fail(failure) : start())))
    try {
      return await this.#run(statement)
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#freeSlots++
      else next()
    }
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#all) this.#drop(connection)
  }

  async #run<T>(statement: Statement): Promise<T[]> {
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    while (this.#idle.at(-1)?.isBroken) this.#drop(this.#idle.pop()!)
    const idle = this.#idle.pop()
    const connection = idle ?? new PostgresConnection(this.#server)
    const timeoutMs = this.#timeoutMs
    let isConnected = idle !== undefined
    try {
      if (!isConnected) {
        this.#all.add(connection)
        await connection.connect(this.#baseTimeoutMs)
        isConnected = true
      }
      const rows = await connection.query<T>(statement, timeoutMs)
      this.#timeoutMs = Math.max(this.#baseTimeoutMs, this.#timeoutMs / 2)
      this.#idle.push(connection)
      return rows
    } catch (error) {
      if (isConnected && (error as PostgresFailure).isBadData) {
        this.#idle.push(connection)
        throw error
      }
      for (const doubtful of [connection, ...this.#idle.splice(0)]) this.#drop(doubtful)
      if (connection.hasTimedOut) {
        // only a statement can be slow for a good reason; a longer wait to connect would delay the recovery
        if (isConnected) this.#timeoutMs = Math.max(timeoutMs, Math.min(2 * timeoutMs, MAX_GROWN_TIMEOUT_MS))
        // or each call in the queue would wait for its own timeout, one after the other
        for (const waiter of this.#waiting.splice(0)) waiter(error as Error)
      }
      // what the server says to a login is no verdict on the statement
      throw (error as PostgresFailure).isBadData ? new StoreUnavailable(reasonOf(error)) : error
    }
  }

  #drop(connection: PostgresConnection): void {
    this.#all.delete(connection)
    connection.close()
  }
}
