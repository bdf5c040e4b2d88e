// Parses and validates the request messages on a connection that several feeds or calls share (README.md).
//
// Invariant: a message can claim no more about its sender than an HTTP request could behind the same proxies. It may
// carry its own token, but no header that proxies set or check.
import { Denied } from '../problem.ts'

export interface RequestMessageWire {
  /** The id that the client has chosen for this subscription or call. The names in this type are fixed on the wire. */
  readonly of: number
  /** The path relative to the gateway's base, with its query. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  /** The arguments of a call. Absent for a feed. */
  readonly args?: readonly unknown[]
  /** On a WebSocket: what an event stream has as the header `troupe-line`. */
  readonly line?: string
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
const MAX_FEEDS_PER_STREAM = 1_000

/** Parses one message of a WebSocket. One without a path cancels the feed or call of its number. Throws Denied. */
export function parseRequestMessage(
  message: unknown,
): RequestMessageWire | { readonly of: number; readonly path?: undefined } {
  const { of, path, headers = {}, args, line } = Object(message) as Partial<Record<keyof RequestMessageWire, unknown>>
  if (!Number.isSafeInteger(of)) throw badRequest('a message needs a number, `of`')
  if (path === undefined) return { of: of as number }
  if (typeof path !== 'string' || !path.startsWith('/')) throw badRequest('path must begin with a slash')
  if (typeof headers !== 'object' || headers === null) throw badRequest('headers must be an object of strings')
  for (const [name, value] of Object.entries(headers)) {
    if (!HEADERS.has(name))
      throw badRequest(`a message cannot have the header '${name}'; there are ${[...HEADERS].join(', ')}`)
    if (typeof value !== 'string') throw badRequest('headers must be an object of strings')
    if (/[^\t\x20-\x7e\x80-\xff]/.test(value))
      throw badRequest(`the header '${name}' has a character that HTTP does not allow`)
  }
  if (args !== undefined && !Array.isArray(args)) throw badRequest('args must be a list')
  const optional = { ...(args !== undefined && { args }), ...(typeof line === 'string' && { line }) }
  return { of: of as number, path, headers: headers as Record<string, string>, ...optional }
}
/** Parses the list of feeds that a client requests on one event stream. Throws Denied. */
export function parseSubscriptions(list: unknown): readonly RequestMessageWire[] {
  if (!Array.isArray(list) || list.length > MAX_FEEDS_PER_STREAM)
    throw badRequest(`this is a list of at most ${MAX_FEEDS_PER_STREAM} feeds`)
  return list.map(item => {
    const request = parseRequestMessage(item)
    if (request.path === undefined || request.args !== undefined)
      throw badRequest('each feed needs a number and a path, and no arguments')
    return request
  })
}
const badRequest = (detail: string): Denied => new Denied(400, 'bad-request', detail)
