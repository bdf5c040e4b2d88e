// Finds the password for a login, from the program's function or from a password file.
//
// Invariant: a function that fails or hangs stops no login while its last password is valid.
import { readFile, stat } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { Client } from 'pg'
import { messageOf } from '../../../core/errors.ts'
import type { PasswordFunction, PostgresDescription } from '../../description.ts'
import { ConnectFailure, type Password } from './login.ts'

/** The attempts to open one store share their password, so an answer that was too late for one serves the next. */
const byDescription = new WeakMap<PostgresDescription, RotatingPassword>()

export function rotatingPasswordOf(description: PostgresDescription): RotatingPassword | undefined {
  const { password, timeout } = description
  if (password && !byDescription.has(description))
    byDescription.set(description, new RotatingPassword(password, timeout))
  return byDescription.get(description)
}

export class RotatingPassword {
  readonly #fetch: PasswordFunction
  readonly #timeoutMs: number
  #last: string | undefined
  #pending: Promise<Password> | undefined

  constructor(fetch: PasswordFunction, timeoutMs: number) {
    this.#fetch = fetch
    this.#timeoutMs = timeoutMs
  }

  /** Calls the function. Logins at the same time share one call. */
  get(): Promise<Password> {
    return (this.#pending ??= this.#freshOrLast().finally(() => (this.#pending = undefined)))
  }

  async #freshOrLast(): Promise<Password> {
    const { promise: timedOut, reject } = Promise.withResolvers<never>()
    const giveUp = (): void => reject(new Error(`no answer within the \`timeout\` of ${this.#timeoutMs} ms`))
    const timer = setTimeout(giveUp, this.#timeoutMs).unref()
    try {
      return { text: await Promise.race([this.#call(), timedOut]) }
    } catch (error) {
      const [failed, reason] = ['the password function has failed', messageOf(error)]
      if (this.#last === undefined) throw new ConnectFailure('unavailable', `${failed}: ${reason}`)
      return { text: this.#last, whyStale: `${failed}: ${reason.replaceAll(this.#last, '***')}` }
    } finally {
      clearTimeout(timer)
    }
  }

  /** An answer after the timeout is remembered too, so a function that is always slow serves the next login. */
  async #call(): Promise<string> {
    const password: unknown = await this.#fetch()
    if (typeof password !== 'string' || password === '') throw new Error('it must return a string that is not empty')
    return (this.#last = password)
  }
}

/** Looks a login up in a file of `host:port:database:user:password` lines, by default `~/.pgpass`. */
export async function passwordInFile(
  path: string | undefined,
  { host, port, database, user }: Pick<Client, 'host' | 'port' | 'database' | 'user'>,
): Promise<string | undefined> {
  const wanted = [host.startsWith('/') ? [host, 'localhost'] : [host], [String(port)], [database], [user]]
  for (const line of (await readPasswordFile(path).catch(() => '')).split(/\r?\n/)) {
    const fields = Array.from(`${line}:`.matchAll(/((?:\\.|[^:])*):/g), ([, field]) =>
      field!.replaceAll(/\\([\\:])/g, '$1'),
    )
    if (fields.length > wanted.length && wanted.every((values, at) => ['*', ...values].includes(fields[at]))) {
      return fields.slice(wanted.length).join(':')
    }
  }
  return undefined
}

/** Like `psql`, this ignores a file that other users can access. */
async function readPasswordFile(given: string | undefined): Promise<string> {
  if (process.platform === 'win32') {
    return await readFile(given ?? join(process.env['APPDATA'] ?? '', 'postgresql', 'pgpass.conf'), 'utf8')
  }
  const path = given ?? join(homedir(), '.pgpass')
  return ((await stat(path)).mode & 0o077) === 0 ? await readFile(path, 'utf8') : ''
}
