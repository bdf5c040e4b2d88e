// Turns a store's description into clients of the package `pg`, which is loaded on first use.
//
// Invariants:
// - Errors contain neither the URL nor a password or key.
// - Of several hosts, only the primary is used: a standby would answer reads with old state.
import { isIP, isIPv6 } from 'node:net'
import { userInfo } from 'node:os'
import type { Client, ClientConfig, default as pg } from 'pg'
import type { PostgresDescription } from '../../description.ts'
import { reasonOf, StoreUnusable } from '../../errors.ts'
import { ConnectFailure, Login, type Password, TlsRefused } from './login.ts'
import { passwordInFile, type RotatingPassword, rotatingPasswordOf } from './password.ts'
import { type TlsMode, tlsModeOf, tlsOptionsOf } from './tls.ts'
import {
  badUrl,
  type ConnectionParameters,
  type Endpoint,
  endpointsOf,
  parseConnectionString,
  withEnvironment,
} from './url.ts'

const KEEP_ALIVE_MS = 10_000

/** A PostgreSQL server: its location for messages, and a factory of clients for it. */
export interface PostgresServer {
  /** The server's URL without user and password, so that it can be logged. */
  readonly location: string
  /** Returns a client that has logged in, or rejects with ConnectFailure. Each host may be silent for `timeoutMs`. */
  connect(timeoutMs: number, signal: AbortSignal): Promise<Client>
}

export async function serverAt(description: PostgresDescription): Promise<PostgresServer> {
  return new Connector(await loadDriver(), description)
}

/** Loads `pg`. The import is inside a `try`, so that bundlers treat the package as optional. */
async function loadDriver(): Promise<typeof pg> {
  try {
    return (await import('pg')).default
  } catch (error) {
    throw new StoreUnusable(`a store in PostgreSQL needs the package pg: run \`npm install pg\` (${reasonOf(error)})`)
  }
}

class Connector implements PostgresServer {
  readonly location: string
  readonly #driver: typeof pg
  readonly #parameters: ConnectionParameters
  readonly #config: ClientConfig
  readonly #condition: string | undefined
  readonly #tlsMode: TlsMode
  readonly #ca: string | undefined
  readonly #passwordInUrl: string | undefined
  readonly #rotating: RotatingPassword | undefined
  /** The host of the last login comes first, so a dead one costs its timeout only once. */
  #endpoints: readonly Endpoint[]

  constructor(driver: typeof pg, description: PostgresDescription) {
    const { url, ca } = description
    const given = parseConnectionString(url)
    const { host = 'localhost', port = 5432 } = driver.defaults
    this.#driver = driver
    this.#parameters = withEnvironment(given)
    this.#endpoints = endpointsOf(this.#parameters, { host, port })
    this.#config = configOf(this.#parameters, driver.defaults)
    this.#condition = conditionOf(this.#parameters, this.#endpoints.length)
    this.#tlsMode = tlsModeOf(given, this.#parameters, ca)
    this.#ca = ca
    this.#passwordInUrl = given.password
    this.#rotating = rotatingPasswordOf(description)
    this.location = `postgres://${this.#endpoints.map(nameOf).join()}/${this.#config.database}`
  }

  async connect(timeoutMs: number, signal: AbortSignal): Promise<Client> {
    const endpoints = this.#endpoints
    const kinds: ConnectFailure['kind'][] = []
    const reasons: string[] = []
    for (const endpoint of endpoints) {
      try {
        const client = await this.#connectTo(endpoint, timeoutMs, signal)
        this.#endpoints = [endpoint, ...endpoints.filter(other => other !== endpoint)]
        return client
      } catch (error) {
        // any other error is about a setting, such as a file that cannot be read
        kinds.push(error instanceof ConnectFailure ? error.kind : 'refused')
        reasons.push(endpoints.length > 1 ? `${nameOf(endpoint)}: ${reasonOf(error)}` : reasonOf(error))
      }
    }
    const { host, hostaddr, sslnegotiation } = this.#parameters
    if (!host && !hostaddr) reasons.push('for a Unix socket, name its folder, as in host=/var/run/postgresql')
    if (sslnegotiation === 'direct') reasons.push('before PostgreSQL 17, remove sslnegotiation=direct')
    const kind = (['timeout', 'unavailable'] as const).find(transient => kinds.includes(transient)) ?? 'refused'
    throw new ConnectFailure(kind, reasons.join('; '))
  }

  async #connectTo(endpoint: Endpoint, timeoutMs: number, signal: AbortSignal): Promise<Client> {
    const logIn = (mode: TlsMode): Promise<Client> => this.#logIn(endpoint, mode, timeoutMs, signal)
    if (this.#tlsMode !== 'try' || this.#driver.defaults.ssl) return await logIn(this.#tlsMode)
    // PostgreSQL has no TLS on a Unix socket
    if (endpoint.address.startsWith('/')) return await logIn('disable')
    try {
      return await logIn(this.#parameters.sslrootcert === undefined ? 'no-verify' : 'verify-full')
    } catch (error) {
      if (!(error instanceof TlsRefused)) throw error
      return await logIn('disable')
    }
  }

  async #logIn(
    { host, address, port }: Endpoint,
    mode: TlsMode,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Client> {
    if (signal.aborted) throw new ConnectFailure('unavailable', 'the connection has closed')
    const parameters = this.#parameters
    const { channel_binding = 'disable', connect_timeout } = parameters
    const ssl = this.#sslFor(host, mode)
    const enableChannelBinding = Boolean(ssl) && channel_binding !== 'disable'
    return await new Login(this.#driver.Client, {
      config: { ...this.#config, host: address, port, ssl, enableChannelBinding },
      parameters,
      condition: this.#condition,
      timeoutMs: Number(connect_timeout) > 0 ? 1_000 * Number(connect_timeout) : timeoutMs,
      password: () => this.#rotating?.get() ?? this.#storedPassword(host, port),
    }).run(signal)
  }

  #sslFor(host: string, mode: TlsMode): ClientConfig['ssl'] {
    if (mode === 'disable') return false
    if (mode === 'try') return this.#driver.defaults.ssl
    // `pg` knows only the address, and the certificate is for the name
    return { ...tlsOptionsOf(mode, this.#parameters, this.#ca), host, ...(isIP(host) === 0 && { servername: host }) }
  }

  /** Reads the variable and the file for each login, as they may have changed. */
  async #storedPassword(host: string, port: number): Promise<Password> {
    const { database, user } = this.#config
    const text =
      this.#passwordInUrl ||
      process.env['PGPASSWORD'] ||
      this.#driver.defaults.password ||
      (await passwordInFile(this.#parameters.passfile, { host, port, database, user }))
    if (text) return { text: typeof text === 'string' ? text : await text() }
    const sources = 'the URL, the option `password`, PGPASSWORD, or a ~/.pgpass with the mode 0600'
    throw new ConnectFailure('refused', `the server asks for a password; give it in ${sources}`)
  }
}

function nameOf({ host, port }: Endpoint): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`
}

/** Returns the settings of `pg` that all hosts share. */
function configOf(parameters: ConnectionParameters, defaults: ClientConfig): ClientConfig {
  const user = parameters.user ?? defaults.user ?? systemUser()
  return {
    user,
    database: parameters.dbname ?? defaults.database ?? user,
    options: parameters.options,
    application_name: parameters.application_name,
    fallback_application_name: parameters.fallback_application_name ?? 'troupe',
    sslnegotiation: parameters.sslnegotiation,
    // `pg` takes these as text too, and only then sends a 0 to the server
    statement_timeout: parameters.statement_timeout,
    lock_timeout: parameters.lock_timeout,
    idle_in_transaction_session_timeout: parameters.idle_in_transaction_session_timeout,
    query_timeout: parameters.query_timeout,
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
  } as ClientConfig
}

function systemUser(): string {
  try {
    return userInfo().username
  } catch {
    throw badUrl('name a user, as in postgres://user@host/database')
  }
}

/** Returns the SQL condition that selects a host, or undefined if there is nothing to check. */
function conditionOf(
  { target_session_attrs: target = 'any' }: ConnectionParameters,
  hosts: number,
): string | undefined {
  if (target === 'primary') return 'not pg_catalog.pg_is_in_recovery()'
  if (target !== 'read-write' && hosts === 1) return undefined
  if (target === 'read-write' || target === 'any') return `pg_catalog.current_setting('transaction_read_only') = 'off'`
  throw badUrl('of several hosts a store needs the primary; use target_session_attrs=read-write, or name one host')
}
