// The application in which a gateway is mounted, as a function that takes a made-up request: the request listeners of a
// node:http server, or a handler of Requests.
//
// Invariant: no such request leaves the process.
import { type IncomingHttpHeaders, IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { Writable } from 'node:stream'
import { within } from '../../runtime/offload/time-limit.ts'
import { requestOf } from '../incoming.ts'
import { tagWithMiddlewareCheck } from './copies.ts'

const RESPONSE_TIMEOUT_MS = 10_000
/** The body of a synthetic POST that tests access through middleware: no arguments, as middleware may expect JSON. */
const EMPTY_CALL_BODY = '[]'
const EMPTY_CALL_HEADERS = { 'content-type': 'application/json', 'content-length': String(EMPTY_CALL_BODY.length) }
/** Matches the headers that describe a body. The synthetic request that tests access through middleware drops them. */
const BODY_HEADER_PATTERN = /^(content-(type|length|encoding)|transfer-encoding|expect)$/

interface ResponseHead {
  readonly status: number
  /** The values of the response's `set-cookie` headers. */
  readonly cookies: readonly string[]
  /** The value of the response's `retry-after` header. */
  readonly retryAfter: string | undefined
}
/**
 * Sends a copy of a real request through the application's middleware, with another method, URL and further headers.
 * Rejects if there is no response in time.
 */
export type SendCopyThroughMiddleware = (
  method: string,
  url: string,
  more: IncomingHttpHeaders,
) => Promise<ResponseHead>

/** Sends request copies through a server's middleware, on the real socket, whose address or certificate it may read. */
export function requestCopySenderForServer(
  server: Server,
  socket: Socket,
  given: IncomingHttpHeaders,
): SendCopyThroughMiddleware {
  return (method, url, more) => {
    const headers = headersOf(method, given, more)
    const request = Object.assign(new IncomingMessage(socket), {
      method,
      url,
      httpVersion: '1.1',
      httpVersionMajor: 1,
      httpVersionMinor: 1,
      headers,
      rawHeaders: Object.entries(headers).flatMap(([name, value]) => [name, String(value)]),
      complete: true,
    })
    if (method === 'POST') request.push(EMPTY_CALL_BODY)
    request.push(null)
    return dispatch(server, tagWithMiddlewareCheck(request))
  }
}

export function requestCopySenderForFetchHandler(
  handler: (request: Request) => Response | Promise<Response>,
  real: Request,
): SendCopyThroughMiddleware {
  const { origin } = new URL(real.url)
  return async (method, url, more) => {
    const headers = headersOf(method, Object.fromEntries(real.headers), more)
    const request = requestOf(origin + url, { method, body: method === 'POST' ? EMPTY_CALL_BODY : null }, headers)
    const response = await within(RESPONSE_TIMEOUT_MS, Promise.resolve(handler(tagWithMiddlewareCheck(request))))
    if (response === undefined) throw new Error('the application has not answered')
    response.body?.cancel().catch(() => {})
    const retryAfter = response.headers.get('retry-after') ?? undefined
    return { status: response.status, cookies: response.headers.getSetCookie(), retryAfter }
  }
}

/** Returns the headers that a request had before any middleware. */
export function originalHeadersOf(request: IncomingMessage): IncomingHttpHeaders {
  const { rawHeaders } = request
  const headers = new Map<string, string>()
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name, value] = [rawHeaders[at]!.toLowerCase(), rawHeaders[at + 1]!]
    if (name.startsWith(':')) continue
    const earlier = headers.get(name)
    headers.set(name, earlier === undefined ? value : `${earlier}${name === 'cookie' ? '; ' : ', '}${value}`)
  }
  const authority = request.headers[':authority']
  return { ...(authority !== undefined && { host: String(authority) }), ...Object.fromEntries(headers) }
}

function headersOf(method: string, given: IncomingHttpHeaders, more: IncomingHttpHeaders): IncomingHttpHeaders {
  const kept = Object.entries(given).filter(([name]) => !BODY_HEADER_PATTERN.test(name))
  return { ...Object.fromEntries(kept), ...more, ...(method === 'POST' && EMPTY_CALL_HEADERS) }
}

/** Runs a synthetic request through the server's listeners, and resolves with the response's head, or rejects. */
async function dispatch(server: Server, request: IncomingMessage): Promise<ResponseHead> {
  const response = new ServerResponse(request)
  const output = new Writable({ decodeStrings: false, write: (_chunk, _encoding, done) => done() }).on(
    'error',
    () => {},
  )
  const timer = setTimeout(() => output.destroy(), RESPONSE_TIMEOUT_MS).unref()
  response.assignSocket(Object.assign(output, { setTimeout() {} }) as unknown as Socket)
  response.setHeader('cache-control', 'no-store') // after a `setHeader`, `getHeader` also shows those of `writeHead`
  try {
    await new Promise((resolve, reject) => {
      response.once('finish', resolve).once('close', reject)
      server.emit('request', request, response)
    })
    const cookies = [response.getHeader('set-cookie') ?? []].flat().map(String)
    return { status: response.statusCode, cookies, retryAfter: response.getHeader('retry-after')?.toString() }
  } finally {
    clearTimeout(timer)
    request.resume()
    output.destroy()
  }
}
