// A small pool of PostgreSQL connections.
//
// Invariants:
// - A connection that has failed or timed out is discarded, and so are the idle ones, which lead to the same server.
//   An error that concerns only its statement keeps it.
// - A statement fails if its commit has stopped waiting for a synchronous standby, though the server reports success.
// - No connection carries state from one statement to the next, so a pooler in transaction mode works.
// - Errors of `pg` are replaced by new ones, which contain neither the URL nor its password.
import type { Socket } from 'node:net'
import type { Client } from 'pg'
import { reasonOf, StoreUnavailable } from '../../errors.ts'
import { ConnectFailure, destroyClient } from './login.ts'
import type { PostgresServer } from './server.ts'
import { isCancelledWait } from './standby.ts'
import type { SqlValue, Statement } from '../queries.ts'
import { Slots } from '../slots.ts'

/** The cap on a pool's statement timeout, which doubles each time that a statement exceeds it. */
const MAX_GROWN_TIMEOUT_MS = 60_000
/** The longest time that a timer of Node.js takes. */
export const MAX_TIMER_MS: number = 2 ** 31 - 1
/** How many statements that are expected to be slow run at once, beside the others. */
const ASIDE_CONNECTIONS = 2
/** A connection beyond a pool's size is closed when it has been idle this long. */
const SPARE_IDLE_MS = 5_000
/** How often a statement is tried that conflicts with others under a strict default isolation level. */
const MAX_CONFLICT_ATTEMPTS = 5

/**
 * The parsers of result values, by PostgreSQL type OID. Each query passes them, so an application's
 * `pg.types.setTypeParser` has no effect here.
 */
const PARSERS = new Map<number, (text: string) => unknown>([
  [16, text => text === 't'], // boolean
  [20, Number], // bigint
  [23, Number], // int
  [114, JSON.parse], // json
])
const types = { getTypeParser: (id: number) => PARSERS.get(id) ?? String }

type FailureKind =
  /** A bad value, a violated constraint, or a value that is too large. */
  | 'bad-data'
  | 'locked'
  /** A serialization failure. */
  | 'conflict'
  /** The statement was cancelled, or has run out of time or memory. A procedure may have committed before. */
  | 'over-limit'
  /** A fixed limit of PostgreSQL: on the size of a value, or on something that all writes need. */
  | 'program-limit'
  /** The statement is committed, but no standby has confirmed it. */
  | 'unconfirmed'
  /** No byte has moved within the timeout. */
  | 'silent'
  /** The connection has ended during the statement. */
  | 'broken'
  | 'other'

/** The server's functions that report 54000 when it has run out of transaction ids, multixact ids or blocks of a table. */
const EXHAUSTED_IN = /^(GetNewTransactionId|GetNewMultiXactId|md(zero)?extend|ExtendBufferedRel\w+)$/

function kindOf(state: string, reason: string, routine: string): FailureKind {
  // the store's own procedures raise this, so its text is not translated
  if (state === '54000' && reason !== 'the answer to this batch is too large')
    return EXHAUSTED_IN.test(routine) ? 'other' : 'program-limit'
  // 2200H is an exhausted sequence
  if (/^(22|23|54)...$/.test(state) && state !== '2200H') return 'bad-data'
  if (state === '55P03' || state === '40P01') return 'locked'
  if (state === '40001') return 'conflict'
  // PgBouncer has one code for all its errors
  if (/^(57014|25P04|53200|53400)$/.test(state) || /^query.timeout$/.test(reason)) return 'over-limit'
  return /^(|08...|ECONNRESET|EPIPE)$/.test(state) ? 'broken' : 'other'
}

/** A call to PostgreSQL has failed. */
export class PostgresFailure extends StoreUnavailable {
  /** The server's SQLSTATE or the socket's error code; empty if there is none. */
  readonly state: string
  readonly reason: string
  readonly kind: FailureKind
  /** True if no connection can be made until an operator acts. `reason` says what to do. */
  readonly isRefusal: boolean
  constructor(location: string, error: unknown, kind?: FailureKind) {
    super(`the store at ${location} has failed: ${reasonOf(error)}`)
    const { code, routine = '' } = error as { code?: unknown; routine?: string }
    this.state = typeof code === 'string' ? code : ''
    this.reason = reasonOf(error)
    this.kind = kind ?? kindOf(this.state, this.reason, routine)
    this.isRefusal = error instanceof ConnectFailure && error.kind === 'refused'
  }

  /** True if the failure says nothing against the connection or the server. */
  get isAboutStatement(): boolean {
    return (
      ['bad-data', 'program-limit', 'locked', 'conflict', 'unconfirmed'].includes(this.kind) || this.state === '57014'
    )
  }
}

export class PostgresConnection {
  readonly #server: PostgresServer
  readonly #closing = new AbortController()
  #client: Client | undefined
  readonly #location: string
  isBroken = false
  hasTimedOut = false
  #isWaitCancelled = false

  constructor(server: PostgresServer) {
    this.#server = server
    this.#location = server.location
  }

  async connect(timeoutMs: number): Promise<void> {
    try {
      this.#client = await this.#server.connect(timeoutMs, this.#closing.signal)
    } catch (error) {
      this.hasTimedOut = error instanceof ConnectFailure && error.kind === 'timeout'
      throw new PostgresFailure(this.#location, error, 'other')
    }
    this.#client.on('error', () => (this.isBroken = true))
    this.#client.on('notice', notice => (this.#isWaitCancelled ||= isCancelledWait(notice)))
    if (this.#closing.signal.aborted) this.close()
  }

  async query<T>({ text, values }: Statement, timeoutMs: number): Promise<T[]> {
    const query = { text, values: [...values], types }
    this.#isWaitCancelled = false
    const { rows } = await this.#watched(() => this.#client!.query(query), Math.min(timeoutMs, MAX_TIMER_MS))
    if (!this.#isWaitCancelled) return rows as T[]
    throw new PostgresFailure(this.#location, 'no synchronous standby has confirmed a commit', 'unconfirmed')
  }

  /** Destroys the connection without waiting for the server, which may not respond. */
  close(): void {
    this.isBroken = true
    this.#closing.abort()
    if (this.#client !== undefined) destroyClient(this.#client)
  }

  get #socket(): Socket {
    return this.#client!.connection.stream as Socket
  }

  /**
   * Runs a call, and closes the connection if it is idle for `timeoutMs`. The time counts from the last byte in either
   * direction, so a large batch on a slow network is not cut off.
   */
  #watched<T>(call: () => Promise<T>, timeoutMs: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const socket = this.#socket
      const fail = (error: unknown): void => {
        stop()
        reject(new PostgresFailure(this.#location, error, this.hasTimedOut ? 'silent' : undefined))
      }
      const onTimeout = (): void => {
        this.hasTimedOut = true
        fail(new Error(`no answer within ${timeoutMs} ms`))
        this.close()
      }
      // An idle connection does not keep the process alive.
      const stop = (): void => void socket.setTimeout(0).off('timeout', onTimeout).unref()
      socket.setTimeout(timeoutMs, onTimeout).ref()
      call().then(result => {
        stop()
        resolve(result)
      }, fail)
    })
  }
}

export interface QueryOptions {
  /** True for a statement that is expected to be slow. It takes none of the ordinary statements' slots. */
  readonly isAside?: boolean | undefined
  /** True for a statement that keeps a lease. It takes the next free slot. */
  readonly isUrgent?: boolean
  /** Replaces the pool's timeout. */
  readonly timeoutMs?: number
}

export class Pool {
  readonly #server: PostgresServer
  readonly #size: number
  readonly #baseTimeoutMs: number
  #timeoutMs: number
  readonly #all = new Set<PostgresConnection>()
  /** The one that was used last comes last. */
  readonly #idle: PostgresConnection[] = []
  readonly #slots: Slots
  readonly #asideSlots = new Slots(ASIDE_CONNECTIONS, 0)
  #trimTimer: NodeJS.Timeout | undefined
  #isClosed = false

  /** It opens up to `spare` more connections while as many statements are slow. */
  constructor(server: PostgresServer, size: number, timeoutMs: number, spare = 0) {
    this.#server = server
    this.#size = size
    this.#slots = new Slots(size, spare)
    this.#baseTimeoutMs = this.#timeoutMs = timeoutMs
  }

  query<T>(statement: Statement, { isAside, isUrgent, timeoutMs }: QueryOptions = {}): Promise<T[]> {
    return (isAside ? this.#asideSlots : this.#slots).run(async () => {
      for (let attempt = 1; ; attempt++) {
        try {
          return await this.#run<T>(statement, timeoutMs ?? this.#timeoutMs)
        } catch (error) {
          if ((error as PostgresFailure).kind !== 'conflict' || attempt === MAX_CONFLICT_ATTEMPTS) throw error
        }
      }
    }, isUrgent)
  }

  /** Runs a statement that returns one row, as the call of a procedure does, and returns its column `result`. */
  async result<T>(text: string, values: readonly SqlValue[], options?: QueryOptions): Promise<T> {
    const [row] = await this.query<{ result: T }>({ text, values }, options)
    return row!.result
  }

  dropIdle(): void {
    for (const connection of this.#idle.splice(0)) this.#drop(connection)
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#trimTimer)
    for (const connection of this.#all) this.#drop(connection)
  }

  async #run<T>(statement: Statement, timeoutMs: number): Promise<T[]> {
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    while (this.#idle.at(-1)?.isBroken) this.#drop(this.#idle.pop()!)
    const idle = this.#idle.pop()
    const connection = idle ?? new PostgresConnection(this.#server)
    try {
      if (idle === undefined) {
        this.#all.add(connection)
        await connection.connect(this.#baseTimeoutMs)
      }
      const rows = await connection.query<T>(statement, timeoutMs)
      this.#timeoutMs = Math.max(this.#baseTimeoutMs, this.#timeoutMs / 2)
      this.#release(connection)
      return rows
    } catch (error) {
      const { kind, isAboutStatement } = error as PostgresFailure
      if (isAboutStatement) this.#release(connection)
      else {
        this.#drop(connection)
        this.dropIdle()
      }
      // grow the timeout only for a statement, which may be legitimately slow; slower connects would delay the recovery
      if (kind === 'silent') this.#timeoutMs = Math.max(timeoutMs, Math.min(2 * timeoutMs, MAX_GROWN_TIMEOUT_MS))
      // fail the queued calls too, or each would wait for its own timeout in turn
      if (connection.hasTimedOut) this.#slots.failWaiting(new StoreUnavailable(reasonOf(error)))
      throw error
    }
  }

  #release(connection: PostgresConnection): void {
    this.#idle.push(connection)
    // all connections have been in use until now, so the spare ones stay for another while
    if (this.#idle.length === 1 && this.#all.size > this.#size) {
      clearTimeout(this.#trimTimer)
      this.#trimTimer = setTimeout(() => this.#trim(), SPARE_IDLE_MS).unref()
    }
  }

  #trim(): void {
    while (this.#all.size > this.#size && this.#idle.length > 0) this.#drop(this.#idle.shift()!)
  }

  #drop(connection: PostgresConnection): void {
    this.#all.delete(connection)
    connection.close()
  }
}
