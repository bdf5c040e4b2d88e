// What a caller asks for in a message, where several feeds or calls share a connection (README.md): checked before
// anything of it counts.
//
// Invariant: a message can say no more of who sends it than a request could behind the same proxies: it may have its
// own token, and nothing else that they look at.
import { Denied } from './problem.ts'

export interface Wish {
  /** The caller's own number for it. */
  readonly of: number
  /** Below the gateway, with its query. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  /** Of a call. */
  readonly args?: readonly unknown[]
}

const HEADERS = new Set([
  'authorization',
  'idempotency-key',
  'last-event-id',
  'prefer',
  'traceparent',
  'tracestate',
  'baggage',
  'troupe-again',
])
const MOST = 1_000

/** One message of a WebSocket; without a path it ends what has that number. Throws Denied. */
export function wishIn(message: unknown): Wish | { readonly of: number; readonly path?: undefined } {
  const { of, path, headers = {}, args } = Object(message) as Partial<Record<keyof Wish, unknown>>
  if (!Number.isSafeInteger(of)) throw bad('a message needs a number, `of`')
  if (path === undefined) return { of: of as number }
  if (typeof path !== 'string' || !path.startsWith('/')) throw bad('path must begin with a slash')
  if (typeof headers !== 'object' || headers === null) throw bad('headers must be an object of strings')
  for (const [name, value] of Object.entries(headers)) {
    if (!HEADERS.has(name))
      throw bad(`a message cannot have the header '${name}'; there are ${[...HEADERS].join(', ')}`)
    if (typeof value !== 'string') throw bad('headers must be an object of strings')
    if (/[^\t\x20-\x7e\x80-\xff]/.test(value))
      throw bad(`the header '${name}' has a character that HTTP does not allow`)
  }
  if (args !== undefined && !Array.isArray(args)) throw bad('args must be a list')
  return { of: of as number, path, headers: headers as Record<string, string>, ...(args !== undefined && { args }) }
}
/** Those of a stream. Throws Denied. */
export function wishesIn(list: unknown): readonly Wish[] {
  if (!Array.isArray(list) || list.length > MOST) throw bad(`this is a list of at most ${MOST} feeds`)
  return list.map(one => {
    const wish = wishIn(one)
    if (wish.path === undefined || wish.args !== undefined)
      throw bad('each feed needs a number and a path, and no arguments')
    return wish
  })
}
const bad = (detail: string): Denied => new Denied(400, 'bad-request', detail)
