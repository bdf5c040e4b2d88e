// Replaces the client of `pg` for one test, which says how the server answers. It opens no socket and runs no SQL: it is
// for what the store decides after an answer. The files postgres*.processes.*.test.ts run the SQL on real servers.
import { EventEmitter } from 'node:events'
import pg, { type ClientConfig } from 'pg'
import { onTestFinished, vi } from 'vitest'

/** Rows, an error, or no answer at all. */
export type Reply = object[] | Error | 'silence'
type Responder = Reply | ((client: ScriptedClient) => Reply)

export const sqlError = (code: string, message = `error ${code}`): Error => Object.assign(new Error(message), { code })

class ScriptedSocket extends EventEmitter {
  destroyed = false
  #timer: NodeJS.Timeout | undefined

  setTimeout(ms: number, onTimeout?: () => void): this {
    clearTimeout(this.#timer)
    if (onTimeout !== undefined) this.once('timeout', onTimeout)
    if (ms > 0) this.#timer = setTimeout(() => this.emit('timeout'), ms)
    return this
  }
  ref(): void {}
  unref(): void {}
  destroy(): void {
    this.destroyed = true
  }
}

export class ScriptedClient extends EventEmitter {
  readonly connection = Object.assign(new EventEmitter(), { stream: new ScriptedSocket() })
  readonly config: ClientConfig
  readonly ssl: unknown
  readonly #server: ScriptedPostgres

  constructor(server: ScriptedPostgres, config: ClientConfig) {
    super()
    this.#server = server
    this.config = config
    this.ssl = config.ssl
  }
  async connect(): Promise<void> {
    this.#server.clients.push(this)
    await this.#server.onLogin(this)
  }
  askForPassword(event = 'authenticationMD5Password'): Promise<string> {
    this.connection.emit(event, { mechanisms: ['SCRAM-SHA-256'] })
    return (this.config.password as () => Promise<string>)()
  }
  async query(query: string | { text: string; values: unknown[] }): Promise<object> {
    const reply = this.#server.reply(typeof query === 'string' ? query : `${query.text} ${query.values.join()}`, this)
    if (reply instanceof Error) throw reply
    return reply === 'silence' ? new Promise(() => {}) : { rows: reply, rowCount: reply.length }
  }
  async end(): Promise<void> {}
}

export class ScriptedPostgres {
  readonly clients: ScriptedClient[] = []
  /** Each statement, followed by its values. */
  readonly statements: string[] = []
  onLogin: (client: ScriptedClient) => unknown = () => {}
  readonly #rules: [part: string, replies: Responder[]][] = []

  /** Also fakes the timers, and hides the PG* variables of the environment. */
  constructor() {
    const { Client } = pg
    Object.assign(pg, { Client: ScriptedClient.bind(undefined, this) })
    for (const name of Object.keys(process.env)) if (name.startsWith('PG')) vi.stubEnv(name, undefined)
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    onTestFinished(() => {
      Object.assign(pg, { Client })
      vi.useRealTimers().unstubAllEnvs()
    })
  }

  get openConnections(): number {
    return this.clients.filter(({ connection }) => !connection.stream.destroyed).length
  }

  /** Statements that contain `part` get these replies in turn, and then the last one again. The latest rule wins. */
  on(part: string, ...replies: Responder[]): this {
    this.#rules.unshift([part, replies])
    return this
  }

  reply(statement: string, client: ScriptedClient): Reply {
    this.statements.push(statement)
    const replies = this.#rules.find(([part]) => statement.includes(part))?.[1] ?? [[]]
    const reply = replies.length > 1 ? replies.shift()! : replies[0]!
    return typeof reply === 'function' ? reply(client) : reply
  }
}
