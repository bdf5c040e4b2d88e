// Applies an application's middleware, such as its login, to what the middleware has not seen at its canonical path: the
// upgrade of a WebSocket, the calls and feeds that share a connection, and a request whose path is spelled in another way.
// The gateway gives the application a copy of the request at that path (application.ts), and sees whether it arrives.
//
// Invariants:
// - A check passes only if its copy has reached this gateway at the same path, and the application has left the response
//   a success.
// - A copy never runs a call or starts a feed, and is never addressed to the application's other routes.
// - `identify` sees the headers and the async context as the middleware has left them, and no token that the
//   middleware has not seen.
// - The gateway's limits bound the copies of a connection, and a feed leaves nothing here once it is checked.
// - Another spelling that cannot be checked is redirected, once. Feeds that cannot be checked are refused.
import type { IncomingHttpHeaders, IncomingMessage, Server } from 'node:http'
import { within } from '../../runtime/offload/time-limit.ts'
import type { HttpAnswer } from '../answer.ts'
import { type Incoming, WebIncoming } from '../incoming.ts'
import { Denied, notFound } from '../problem.ts'
import {
  requestCopySenderForFetchHandler,
  requestCopySenderForServer,
  originalHeadersOf,
  type SendCopyThroughMiddleware,
} from './application.ts'
import {
  canonicalPath,
  mountPathOf,
  pathOfUrl,
  queryOfUrl,
  REDIRECTED_PARAMETER,
  segmentsOf,
  MAYBE_NON_CANONICAL_URL,
  withoutDoubleSlashes,
} from './canonical-path.ts'
import { nodeRequestOf, hasNodeRequestId, originalUrlOf } from './carriers.ts'
import type { ReplayedRequests } from './copies.ts'
import { Limiter } from './limits.ts'

/** The maximum number of calls for which one connection remembers that they have passed the middleware. */
const MAX_PASSED = 1_000
/** The maximum total length of the paths and tokens that one connection remembers as checked. */
const MAX_MIDDLEWARE_CACHE_CHARS = 2 ** 18
/** How long a request with an unusually spelled path waits for its middleware check, which may be queued behind it. */
const ODD_PATH_MIDDLEWARE_TIMEOUT_MS = 2_000
/** The Retry-After in seconds that a client gets, if the application's middleware answers 429 without one. */
const DEFAULT_RETRY_AFTER_SECONDS = 5

export interface MiddlewareDeps {
  /** The path prefix under which the gateway serves its actors: its option `base`. */
  readonly base: string
  readonly copies: ReplayedRequests
  /** The gateway's limit on the calls per second of one caller. */
  readonly rate: number
  /** Splits a request's URL into its path relative to the gateway's base, and its query. Throws Denied. */
  pathOf(target: string): [path: string, query: string | undefined]
  /** Returns true if this gateway serves the path, which is relative to the base. */
  serves(path: string): boolean
  /** Returns true if the actor exposed under the name `door` offers this handler or event. */
  exposes(door: string, name: string): boolean
  /** Returns true for an HTTP server that Troupe's `serve` has created, which has no application middleware. */
  isOwnServer(server: Server): boolean
  warn(text: string): void
}

/** A request that the middleware has let through. */
interface PassedMiddlewareCheck {
  readonly incoming: Incoming
  /** The values of `set-cookie` that the middleware has added to the response. */
  readonly cookies: readonly string[]
}
/**
 * Checks one message of a shared connection, a subscription (GET) or a call (POST), against the application's
 * middleware. Resolves with the request whose headers the message inherits. Rejects with Denied.
 */
export type MessageCheck = (method: 'GET' | 'POST', path: string, authorization?: string) => Promise<Incoming>

/** How to send copies of one real request through the application's middleware, to check access. */
interface MiddlewareReplayRoute {
  readonly send: SendCopyThroughMiddleware
  /** The path at which the application has mounted the gateway. */
  readonly mountPath: string
  /** The query of the client's original request, which may hold a token that middleware checks. */
  readonly query: string
  /** The client's address from its original request, as Bun and Deno report none for a copy of it. */
  readonly address?: string | undefined
}
/** A request copy sent through middleware to check access. `path` is canonical, and relative to the gateway's base. */
interface ReplayedRequest {
  readonly method: string
  readonly path: string
  readonly query?: string | undefined
  readonly headers?: IncomingHttpHeaders
  /** The name of the request in the log, if the application seems to have no route for it. */
  readonly subject?: string
  readonly isUpgrade?: boolean
}

export class MiddlewareChecks {
  readonly #deps: MiddlewareDeps
  /** The door and handler names for which a middleware check has passed, or for which a warning has been logged. */
  readonly #endpointsCheckedOrWarnedOf = new Set<string>()

  constructor(deps: MiddlewareDeps) {
    this.#deps = deps
  }

  /** True if middleware has seen this request at a non-canonical spelling of `path`, and so may have missed it. */
  hasNonCanonicalPath(incoming: Incoming, path: string): boolean {
    if (incoming.isMessage === true || incoming.isLocal === true) return false
    const url = urlOf(incoming)
    if (
      !MAYBE_NON_CANONICAL_URL.test(url) &&
      (url === incoming.target || !MAYBE_NON_CANONICAL_URL.test(incoming.target))
    )
      return false
    if (pathOfUrl(url) === `${mountPathOf(url, incoming.target, this.#deps.base)}/${canonicalPath(path)}`) return false
    return !isFromOtherRoute(url, path)
  }
  /**
   * Passes a request with an unusually spelled path through the middleware again, at its canonical path. If the
   * application is unreachable or does not answer, resolves with a redirect to that path. Rejects with Denied.
   */
  async checkAtCanonicalPath(
    incoming: Incoming,
    path: string,
    query: string | undefined,
  ): Promise<HttpAnswer | undefined> {
    const canonical = canonicalPath(path)
    const route = this.#routeThroughMiddlewareFor(incoming)
    if (route === 'own') return undefined
    if (route !== 'unknown') {
      const passed = await within(
        ODD_PATH_MIDDLEWARE_TIMEOUT_MS,
        this.#replayThroughMiddleware(route, { method: incoming.method, path: canonical }),
      )
      if (passed !== undefined) return void (incoming.passed = passed.incoming)
      this.#warnThatMiddlewareDidNotAnswer()
    }
    if (new URLSearchParams(query).has(REDIRECTED_PARAMETER)) {
      this.#warnOnce(
        'a redirect in vain',
        'a request was refused, as a proxy or an adapter changes its path, and the gateway cannot check it with your ' +
          'middleware. Pass paths on unchanged, or write api.fetch(request, { ...info, fetch: handler }) (reported once)',
      )
      throw new Denied(400, 'bad-request', `a proxy changes the path ${canonical}; the server's log says what to do`)
    }
    // redirect to a relative URL, as the framework may have stripped a prefix from the path
    const depth = pathOfUrl(incoming.target).slice(this.#deps.base.length).split('/').length - 2
    const location = `./${'../'.repeat(depth)}${canonical}?${query ? `${query}&` : ''}${REDIRECTED_PARAMETER}`
    const body = `write this path as ${canonical}, with its key as encodeURIComponent gives it\n`
    return { status: 308, headers: { location, 'content-type': 'text/plain' }, body }
  }

  /** Runs a WebSocket upgrade through the middleware, and returns the check for its messages. Rejects with Denied. */
  async checkWebSocketUpgrade(
    server: Server,
    upgrade: IncomingMessage,
    path: string,
  ): Promise<PassedMiddlewareCheck & { check: MessageCheck }> {
    const send = requestCopySenderForServer(server, upgrade.socket, upgrade.headers)
    const route = { send, mountPath: this.#deps.base, query: queryOfUrl(upgrade.url!) }
    const passed = await this.#replayThroughMiddleware(route, {
      method: 'GET',
      path,
      subject: 'a WebSocket',
      isUpgrade: true,
    })
    return { ...passed, check: this.#createPerMessageMiddlewareCheck(route) }
  }
  /** Returns the middleware check for the feeds of an event stream, or undefined if they need none. Throws Denied. */
  middlewareCheckForEventStream(incoming: Incoming): MessageCheck | undefined {
    const route = this.#routeThroughMiddlewareFor(incoming)
    if (typeof route !== 'string') return this.#createPerMessageMiddlewareCheck(route)
    if (route === 'own') return undefined
    // do not warn if the request was tagged with an id: then its client has merely disconnected
    if (!hasNodeRequestId(incoming))
      this.#warnOnce(
        'an unknown application',
        'feeds were refused, as the gateway cannot pass them through your middleware. Unless the server has just ' +
          'started, name its handler: api.fetch(request, { ...info, fetch: handler }) (reported once)',
      )
    throw new Denied(503, 'service-unavailable', 'the server cannot check who may follow these feeds', {
      retryAfter: 1,
    })
  }
  /**
   * Runs an admitted call through the middleware again. Resolves with undefined if there is none. Rejects with Denied.
   */
  async rerunMiddlewareForCall(incoming: Incoming): Promise<Incoming | undefined> {
    const [path, query] = this.#deps.pathOf(incoming.target)
    const route = this.#routeThroughMiddlewareFor(incoming)
    if (typeof route === 'string') return undefined
    // `route` already has the query of an HTTP request, but a WebSocket message brings its own
    const copy = { method: 'POST', path: canonicalPath(path), query: incoming.isMessage === true ? query : undefined }
    return (await this.#replayThroughMiddleware(route, copy)).incoming
  }

  /** How to send a request's copy through middleware: 'own' if there is no middleware, 'unknown' if unreachable. */
  #routeThroughMiddlewareFor(incoming: Incoming): MiddlewareReplayRoute | 'own' | 'unknown' {
    if (incoming.isLocal === true) return 'own'
    const carrier = nodeRequestOf(incoming)
    const server = (carrier?.socket as { server?: Server } | undefined)?.server
    if (server && (this.#deps.isOwnServer(server) || server.listenerCount('request') === 0)) return 'own'
    const { application } = incoming
    const send = server
      ? requestCopySenderForServer(server, carrier!.socket, originalHeadersOf(carrier!))
      : application && requestCopySenderForFetchHandler(application, incoming.request())
    if (send === undefined) return 'unknown'
    const url = urlOf(incoming)
    return {
      send,
      mountPath: mountPathOf(url, incoming.target, this.#deps.base),
      query: queryOfUrl(url),
      address: incoming.address,
    }
  }

  #createPerMessageMiddlewareCheck(route: MiddlewareReplayRoute): MessageCheck {
    const passed = new Map<string, Promise<PassedMiddlewareCheck>>()
    let passedChars = 0
    // the caller is unknown before the middleware has run, so the whole connection gets the rate limit of one caller
    const limiter = new Limiter({ rate: this.#deps.rate })
    const check: MessageCheck = async (method, target, authorization) => {
      const [path, query] = this.#deps.pathOf(this.#deps.base + target)
      if (!path.includes('/')) throw notFound()
      const headers = { ...(authorization !== undefined && { authorization }) }
      const copy: ReplayedRequest =
        method === 'POST'
          ? { method, path: canonicalPath(path), headers, subject: 'a call on a WebSocket' }
          : {
              method,
              path: canonicalPath(path),
              query,
              headers: { ...headers, accept: 'text/event-stream' },
              subject: 'a feed',
            }
      // all unknown handler names of an exposed actor are refused alike, so one middleware check serves for all
      const [door, name] = [copy.path.split('/', 1)[0]!, copy.path.slice(copy.path.lastIndexOf('/') + 1)]
      const isKnown = this.#deps.exposes(door, decodeURIComponent(name))
      const key = JSON.stringify(isKnown ? copy : [door, authorization])
      let outcome = passed.get(key)
      if (outcome === undefined || !isKnown) limiter.countCall('connection', undefined)
      if (outcome === undefined) {
        passedChars += key.length
        if (passed.size >= MAX_PASSED || passedChars > MAX_MIDDLEWARE_CACHE_CHARS) {
          passed.clear()
          passedChars = key.length
        }
        passed.set(key, (outcome = this.#replayThroughMiddleware(route, copy)))
      }
      let isKept = false
      try {
        const { incoming } = await outcome
        isKept = isKnown && method === 'POST' // only calls are repeated on a connection
        return incoming
      } finally {
        if (!isKept && passed.delete(key)) passedChars -= key.length
      }
    }
    // middleware checks run concurrently, but resolve in order, so that the connection's messages keep their order
    let previous: Promise<unknown> = Promise.resolve()
    return (...message) => {
      const result = check(...message)
      previous = Promise.allSettled([previous, result]).then(() => {})
      return previous.then(() => result)
    }
  }

  async #replayThroughMiddleware(route: MiddlewareReplayRoute, copy: ReplayedRequest): Promise<PassedMiddlewareCheck> {
    const { method, path, query, headers, subject, isUpgrade = false } = copy
    if (!this.#deps.serves(path)) throw notFound()
    const queries = [query, route.query].filter(Boolean).join('&')
    const url = `${route.mountPath}/${path}`
    const [head, incoming] = await this.#deps.copies.track(path, isUpgrade, mark =>
      route.send(method, queries === '' ? url : `${url}?${queries}`, { ...headers, ...mark }).catch(() => undefined),
    )
    if (head === undefined) {
      this.#warnThatMiddlewareDidNotAnswer()
      throw refusalOf(503)
    }
    const { status, cookies, retryAfter } = head
    if (status < 300 && incoming !== undefined) {
      if (subject !== undefined) this.#endpointsCheckedOrWarnedOf.add(subject)
      if (incoming instanceof WebIncoming) incoming.address ??= route.address
      return { incoming, cookies }
    }
    // Next.js redirects a path with `//` before any middleware runs, which would change the key. So escape the slashes
    const escaped = status === 308 && path.includes('//') ? withoutDoubleSlashes(path) : path
    if (escaped !== path) return await this.#replayThroughMiddleware(route, { ...copy, path: escaped })
    if (subject !== undefined && !isLoginRefusal(status))
      this.#warnOnce(
        subject,
        `${subject} was refused, as the server's request handlers answered ${method} ${url} with ${status}. ` +
          'Unless that is your login, let them pass this request to api.node or api.fetch (reported once)',
      )
    throw refusalOf(status, retryAfterSeconds(retryAfter))
  }
  #warnThatMiddlewareDidNotAnswer(): void {
    this.#warnOnce(
      'no answer',
      'your middleware has not answered the copy of a request. If it lets requests wait for each other, as a session ' +
        'lock does, let it skip those for which api.isCheck(request) is true (reported once)',
    )
  }
  #warnOnce(subject: string, text: string): void {
    if (!this.#endpointsCheckedOrWarnedOf.has(subject)) this.#deps.warn(text)
    this.#endpointsCheckedOrWarnedOf.add(subject)
  }
}

/** Returns the URL at which the application's middleware has seen a request. */
function urlOf(incoming: Incoming): string {
  const carrier = nodeRequestOf(incoming)
  return carrier === undefined ? incoming.target : originalUrlOf(carrier)
}
/** True if an application route has forwarded the request: the client's `url` names no door and handler. */
function isFromOtherRoute(url: string, path: string): boolean {
  const [door = '', ...rest] = path.split('/')
  const named = segmentsOf(url)
  return !door.includes('%') && !segmentsOf(`${door}/${rest.at(-1) ?? door}`).every(part => named.includes(part))
}

/** True for the statuses with which a login or a rate limit usually answers. Others may mean a missing route. */
const isLoginRefusal = (status: number): boolean => (status >= 300 && status < 400) || [401, 403, 429].includes(status)

/** Parses the header `retry-after`, which has seconds or a date. Returns undefined unless it names a later time. */
function retryAfterSeconds(retryAfter = ''): number | undefined {
  const seconds = /^[\d.]+$/.test(retryAfter) ? Number(retryAfter) : (Date.parse(retryAfter) - Date.now()) / 1_000
  return seconds > 0 ? Math.ceil(seconds) : undefined
}

/** Returns the error for a status of the login. It has `retryAfter` if the status says nothing about the caller. */
export function refusalOf(status: number, retryAfter?: number): Denied {
  const detail = `the server has answered this request with ${status}`
  if (status === 429)
    return new Denied(status, 'too-many-requests', detail, { retryAfter: retryAfter ?? DEFAULT_RETRY_AFTER_SECONDS })
  if (status >= 500) return new Denied(503, 'service-unavailable', detail, { retryAfter: retryAfter ?? 1 })
  // a login page, or a redirect to one, is a refusal too
  return status <= 401 ? new Denied(401, 'unauthorized', detail) : new Denied(status, 'forbidden', detail)
}
