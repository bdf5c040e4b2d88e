// Applies an application's middleware, such as its login, to WebSockets. Node.js gives an upgrade only to the server's
// `upgrade` listeners. So the gateway passes a copy of the request to the `request` listeners, and sees whether it arrives.
//
// Invariants:
// - A check passes only if its copy has reached this gateway, and the application has left the response a success.
// - A copy never runs a call or starts a feed.
// - `identify` sees the headers and the async context as the middleware has left them, and no token that the
//   middleware has not seen.
import { AsyncResource } from 'node:async_hooks'
import { randomUUID } from 'node:crypto'
import { type IncomingHttpHeaders, IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import type { HttpAnswer } from '../answer.ts'
import type { Incoming } from '../incoming.ts'
import { Denied } from '../problem.ts'

/** The header that marks a copy, with a random id. Unlike an object's identity, it survives every framework. */
const CHECK_HEADER = 'troupe-check'
const CHECK_TIMEOUT_MS = 10_000
/** The maximum number of paths and tokens for which one WebSocket remembers that they have passed. */
const MAX_PASSED = 1_000
/** The body of a call's copy: no arguments. Middleware may expect that a call has a JSON body. */
const CALL_BODY = '[]'
const CALL_HEADERS = { 'content-type': 'application/json', 'content-length': String(CALL_BODY.length) }

/** A request that the middleware has let through. */
export interface Passed {
  readonly incoming: Incoming
  /** The values of `set-cookie` that the middleware has added to the response. */
  readonly cookies: readonly string[]
}
/**
 * Checks a message of a WebSocket: a feed, or a call of the URL path `callTarget`. Resolves with the request whose
 * headers the message inherits. Rejects with Denied.
 */
export type MessageCheck = (authorization: string | undefined, callTarget?: string) => Promise<Incoming>

export class MiddlewareChecks {
  /** The running checks by id, each with its copy once that has arrived. */
  readonly #running = new Map<string, Incoming | undefined>()
  /** The methods for which a check has passed, or the log has said that none does. */
  readonly #knownMethods = new Set<string>()
  readonly #warn: (text: string) => void

  constructor(warn: (text: string) => void) {
    this.#warn = warn
  }

  /** Answers the copy of a check. Returns undefined for any other request. */
  answer(incoming: Incoming): HttpAnswer | undefined {
    const id = incoming.isMessage === true ? undefined : incoming.header(CHECK_HEADER)
    if (id === undefined) return undefined
    incoming.context = new AsyncResource('TroupeRequest')
    if (this.#running.has(id)) this.#running.set(id, incoming)
    return { status: 204, headers: { 'cache-control': 'no-store' } }
  }

  /** Passes a copy of `upgrade` to the server's request listeners, as a POST if `callTarget` is given. Rejects with Denied. */
  async pass(
    server: Server,
    upgrade: IncomingMessage,
    more?: IncomingHttpHeaders,
    callTarget?: string,
  ): Promise<Passed> {
    const method = callTarget === undefined ? 'GET' : 'POST'
    const outcome = await this.#send(server, upgrade, { ...upgrade.headers, ...more }, callTarget)
    if (typeof outcome === 'number' && isLoginRefusal(outcome)) throw refusalOf(outcome)
    const isFirst = !this.#knownMethods.has(method)
    this.#knownMethods.add(method)
    if (typeof outcome !== 'number') return outcome
    if (isFirst) {
      const refused = callTarget === undefined ? 'a WebSocket' : 'a call on a WebSocket'
      this.#warn(
        `${refused} was refused, as the server's request handlers answered ${method} ${callTarget ?? upgrade.url} with ` +
          `${outcome}. Unless that is your login, let them pass this request to api.node or api.fetch (reported once)`,
      )
    }
    throw refusalOf(outcome)
  }
  /** Passes a call of `target` once more, with the headers that `carrier` had before any middleware. Rejects with Denied. */
  async passAgain(server: Server, carrier: IncomingMessage, target: string): Promise<Incoming> {
    const { rawHeaders } = carrier
    const headers = new Headers()
    for (let at = 0; at < rawHeaders.length; at += 2)
      if (!rawHeaders[at]!.startsWith(':')) headers.append(rawHeaders[at]!, rawHeaders[at + 1]!)
    headers.set('host', headers.get('host') ?? String(carrier.headers[':authority']))
    const outcome = await this.#send(server, carrier, Object.fromEntries(headers), target)
    if (typeof outcome === 'number') throw refusalOf(outcome)
    return outcome.incoming
  }
  /** Resolves with the copy if it has passed, and otherwise with the status of its response. */
  async #send(
    server: Server,
    original: IncomingMessage,
    headers: IncomingHttpHeaders,
    callTarget: string | undefined,
  ): Promise<Passed | number> {
    const id = randomUUID()
    this.#running.set(id, undefined)
    const copy = copyOf(original, { ...headers, [CHECK_HEADER]: id }, callTarget)
    const response = await dispatch(server, copy).catch(() => undefined)
    const incoming = this.#running.get(id)
    this.#running.delete(id)
    if (response === undefined || incoming === undefined || response.statusCode >= 300)
      return response?.statusCode ?? 503
    return { incoming, cookies: [response.getHeader('set-cookie') ?? []].flat().map(String) }
  }

  /** Returns the check for the messages of a WebSocket whose `upgrade` has passed as `opened`. */
  forMessages(server: Server, upgrade: IncomingMessage, opened: Incoming): MessageCheck {
    const passed = new Map<string, Incoming>()
    const check: MessageCheck = async (authorization, callTarget) => {
      if (authorization === undefined && callTarget === undefined) return opened
      const key = JSON.stringify([authorization, callTarget])
      if (passed.has(key)) return passed.get(key)!
      const { incoming } = await this.pass(
        server,
        upgrade,
        authorization === undefined ? {} : { authorization },
        callTarget,
      )
      if (passed.size >= MAX_PASSED) passed.clear()
      passed.set(key, incoming)
      return incoming
    }
    // one check at a time, so that messages keep their order
    let previous: Promise<unknown> = Promise.resolve()
    return (...message) => {
      const result = previous.then(() => check(...message))
      previous = result.catch(() => {})
      return result
    }
  }
}

/** Builds a request on the real socket, from which middleware may read an address or a certificate. */
function copyOf(upgrade: IncomingMessage, given: IncomingHttpHeaders, callTarget: string | undefined): IncomingMessage {
  const headers = { ...given, ...(callTarget !== undefined && CALL_HEADERS) }
  const request = Object.assign(new IncomingMessage(upgrade.socket), {
    method: callTarget === undefined ? 'GET' : 'POST',
    url: callTarget ?? upgrade.url,
    httpVersion: '1.1',
    httpVersionMajor: 1,
    httpVersionMinor: 1,
    headers,
    rawHeaders: Object.entries(headers).flatMap(([name, value]) => [name, String(value)]),
    complete: true,
  })
  if (callTarget !== undefined) request.push(CALL_BODY)
  request.push(null)
  return request
}

/** Resolves with the response of the server's listeners, whose bytes are discarded. Rejects if they give none. */
async function dispatch(server: Server, request: IncomingMessage): Promise<ServerResponse> {
  const response = new ServerResponse(request)
  const output = new PassThrough().resume().on('error', () => {})
  const timer = setTimeout(() => output.destroy(), CHECK_TIMEOUT_MS).unref()
  response.assignSocket(Object.assign(output, { setTimeout() {} }) as unknown as Socket)
  response.setHeader('cache-control', 'no-store') // after a `setHeader`, `getHeader` also shows those of `writeHead`
  try {
    return await new Promise((resolve, reject) => {
      response.once('finish', () => resolve(response)).once('close', reject)
      server.emit('request', request, response)
    })
  } finally {
    clearTimeout(timer)
    request.resume()
    output.destroy()
  }
}

/** True for the statuses with which a login or a rate limit usually answers. Others may mean a missing route. */
const isLoginRefusal = (status: number): boolean => (status >= 300 && status < 400) || [401, 403, 429].includes(status)

/** Returns the error for a status of the login. It has `retryAfter` if the status says nothing about the caller. */
export function refusalOf(status: number): Denied {
  const detail = `the server has answered this request with ${status}`
  if (status === 429) return new Denied(status, 'too-many-requests', detail, { retryAfter: 1 })
  if (status >= 500) return new Denied(503, 'service-unavailable', detail, { retryAfter: 1 })
  // a login page, or a redirect to one, is a refusal too
  return status <= 401 ? new Denied(401, 'unauthorized', detail) : new Denied(status, 'forbidden', detail)
}
