// One attempt to log in to one PostgreSQL server.
//
// Invariants:
// - The password is never used with a method that `channel_binding` or `require_auth` rules out.
// - A failed attempt leaves no socket open. Its error is a new one, as those of `pg` may hold the configuration.
import type { Socket } from 'node:net'
import type { Client, ClientConfig } from 'pg'
import { reasonOf } from '../../errors.ts'
import { adviceFor, demandsTls, isTlsRefusal } from './advice.ts'
import type { ConnectionParameters } from './url.ts'

/** No connection was made. After a failure of the kind `refused`, an operator must act, as the message says. */
export class ConnectFailure extends Error {
  readonly kind: 'refused' | 'timeout' | 'unavailable'
  constructor(kind: ConnectFailure['kind'], message: string) {
    super(message)
    this.kind = kind
  }
}

/** The server has refused a connection with TLS, and may accept one in plain text. */
export class TlsRefused extends ConnectFailure {}

/** How a server asks for the password, by the names in `require_auth`. */
type AuthMethod = 'none' | 'password' | 'md5' | 'scram-sha-256'

export interface Password {
  readonly text: string
  /** Set if this is an earlier password, because no current one could be had. */
  readonly whyStale?: string
}

export interface LoginOptions {
  readonly config: ClientConfig
  readonly parameters: ConnectionParameters
  /** An SQL condition that is true on a server which the store can use, if that needs a check. */
  readonly condition: string | undefined
  /** For how long the server may be silent. */
  readonly timeoutMs: number
  /** Is called only if the server asks for a password. */
  password(): Promise<Password>
}

/** Destroys a client's connection without waiting for the server, which may not respond. */
export function destroyClient(client: Client): void {
  client.end().catch(() => {})
  client.connection.stream.destroy()
}

export class Login {
  readonly #options: LoginOptions
  readonly #client: Client
  readonly #socket: Socket
  #method: AuthMethod = 'none'
  #offersBinding = false
  #hasFinishedScram = false
  #whyStale: string | undefined

  constructor(PgClient: typeof Client, options: LoginOptions) {
    this.#options = options
    this.#client = new PgClient({ ...options.config, password: () => this.#password() })
    this.#socket = this.#client.connection.stream as Socket
    this.#client.connection
      .on('authenticationCleartextPassword', () => this.#requested('password'))
      .on('authenticationMD5Password', () => this.#requested('md5'))
      .on('authenticationSASL', (request: { mechanisms: string[] }) =>
        this.#requested('scram-sha-256', request.mechanisms),
      )
      .on('authenticationSASLFinal', () => (this.#hasFinishedScram = true))
  }

  /** Returns the client once it has logged in. Rejects with ConnectFailure. */
  async run(signal: AbortSignal): Promise<Client> {
    const { timeoutMs } = this.#options
    const { promise: interrupted, reject } = Promise.withResolvers<never>()
    const onTimeout = (): void => reject(new ConnectFailure('timeout', `no answer within ${timeoutMs} ms`))
    const onAbort = (): void => reject(new Error('the connection has closed'))
    this.#socket.setTimeout(timeoutMs, onTimeout)
    signal.addEventListener('abort', onAbort)
    // this listener stays: without one, the error of an idle connection would end the process
    this.#client.on('error', reject)
    try {
      await Promise.race([this.#connect(), interrupted])
      return this.#client
    } catch (error) {
      destroyClient(this.#client)
      throw error instanceof ConnectFailure ? error : this.#explain(error)
    } finally {
      this.#socket.setTimeout(0).off('timeout', onTimeout)
      signal.removeEventListener('abort', onAbort)
    }
  }

  async #connect(): Promise<void> {
    await this.#client.connect()
    // a server that has skipped the end of SCRAM has proved nothing
    if (this.#method === 'scram-sha-256' && !this.#hasFinishedScram) this.#requested('none')
    this.#checkMethod()
    const { condition } = this.#options
    if (condition !== undefined && (await this.#client.query(`select where ${condition}`)).rowCount === 0) {
      throw new ConnectFailure('unavailable', 'it is a standby or read-only; one host of the URL must be the primary')
    }
  }

  #requested(method: AuthMethod, mechanisms: readonly string[] = []): void {
    // `pg` remembers the password, and would answer a second request without the check in `#password`
    if (this.#method !== 'none' && method !== 'none') this.#client.connection.stream.destroy()
    this.#method = method
    this.#offersBinding = mechanisms.includes('SCRAM-SHA-256-PLUS')
  }

  async #password(): Promise<string> {
    this.#checkMethod()
    // the wait for the password has a timeout of its own, whose error does not blame the server
    this.#socket.setTimeout(0)
    const { text, whyStale } = await this.#options.password()
    this.#socket.setTimeout(this.#options.timeoutMs)
    this.#whyStale = whyStale
    return text
  }

  #checkMethod(): void {
    const { channel_binding, require_auth } = this.#options.parameters
    const { enableChannelBinding } = this.#client as { enableChannelBinding?: boolean }
    if (channel_binding === 'require' && !(this.#offersBinding && enableChannelBinding)) {
      const needs = 'TLS, a server that asks for a SCRAM password, and pg 8.14 or later'
      throw new ConnectFailure('refused', `channel_binding=require needs ${needs}; or use channel_binding=prefer`)
    }
    if (require_auth === undefined) return
    const listed = require_auth.split(',')
    if (require_auth.startsWith('!') ? listed.includes(`!${this.#method}`) : !listed.includes(this.#method)) {
      throw new ConnectFailure('refused', `the server's login method is ${this.#method}; change that, or require_auth`)
    }
  }

  #explain(error: unknown): ConnectFailure {
    const reason = reasonOf(error)
    if (!this.#client.ssl && demandsTls(reason)) {
      const advice = 'use TLS, with sslmode=verify-full, or let the server accept this address, user and database'
      return new ConnectFailure('refused', `${reason}; ${advice}`)
    }
    if (this.#whyStale !== undefined) return new ConnectFailure('unavailable', `${reason}; ${this.#whyStale}`)
    const { code = '' } = error as { code?: string }
    const advice = adviceFor(code, reason)
    const Failure = this.#client.ssl && isTlsRefusal(code, reason) ? TlsRefused : ConnectFailure
    return advice ? new Failure('refused', `${reason}; ${advice}`) : new Failure('unavailable', reason)
  }
}
