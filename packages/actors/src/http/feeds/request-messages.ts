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
  readonly args?: readonly unknown[] | undefined
  /** On a WebSocket: what an event stream has as the header `troupe-line`. */
  readonly line?: string | undefined
  /** On a WebSocket: true if the client joins the parts of long messages. */
  readonly parts?: boolean
  /** For a call: how many values of a streamed reply the gateway may send, until the client adds more credit. */
  readonly credit?: number | undefined
  /** For a call: the `troupe-caller` that the client has last seen. The call does not run as any other caller. */
  readonly caller?: string | undefined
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
  'troupe-session',
])

/** Parses one message of a WebSocket. One without a path adds credit to its request, or else cancels it. Throws Denied. */
export function parseRequestMessage(
  message: unknown,
): RequestMessageWire | { readonly of: number; readonly path?: undefined; readonly credit: number | undefined } {
  const fields = Object(message) as Partial<Record<keyof RequestMessageWire, unknown>>
  const { of, path, headers = {}, args, line, credit, caller, parts } = fields
  if (!Number.isSafeInteger(of)) throw badRequest('a message needs a number, `of`')
  if (credit !== undefined && !isCount(credit)) throw badRequest('credit must be a positive integer')
  if (path === undefined) return { of: of as number, credit }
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
  const optional = { args, credit, line: stringOrNone(line), caller: stringOrNone(caller), parts: parts === true }
  return { of: of as number, path, headers: headers as Record<string, string>, ...optional }
}
/** Parses the list of feeds that a client requests on one event stream. Throws Denied. */
export function parseSubscriptions(list: unknown, maxFeeds: number): readonly RequestMessageWire[] {
  if (!Array.isArray(list) || list.length > maxFeeds) throw badRequest(`this is a list of at most ${maxFeeds} feeds`)
  return list.map(item => {
    const request = parseRequestMessage(item)
    if (request.path === undefined || request.args !== undefined)
      throw badRequest('each feed needs a number and a path, and no arguments')
    return request
  })
}
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) > 0
const stringOrNone = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined)
const badRequest = (detail: string): Denied => new Denied(400, 'bad-request', detail)
