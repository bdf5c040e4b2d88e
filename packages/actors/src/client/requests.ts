// Sends a client's requests: over the network with `fetch`, or directly to a gateway in the same process.
//
// Invariants:
// - The `headers` option is called for each request, so that a token can be renewed.
// - A response that no gateway has sent, such as a proxy's page, is an error even if its status is 200.
// - Every response carries the hash of the gateway's current API.
// - A response from an available actor carries a session token. The next request to that actor sends it back, so that
//   no later response shows older state.
// - Responses may arrive out of order, so a new token replaces only the token that its own request sent.
import type { Deadline } from './deadline.ts'
import type { FeedState, Problem } from './door-types.ts'
import { type CallError, cutOff, failure, failureOf } from './failure.ts'
import { NOT_RUN, type OnPause, type SocketCalls } from './socket-calls.ts'
import { fromJson } from './value.ts'

/** Options of a client. */
export interface ClientOptions {
  /** Returns the headers of a request. It is called before each one, so that a token can be renewed. @default none */
  headers?: () => Record<string, string> | Promise<Record<string, string>>
  /**
   * Sends the requests: `(url, init) => fetch(url, { ...init, credentials: 'include' })`. Feeds then use it as well,
   * and no WebSocket.
   * @default `fetch`
   */
  fetch?: (url: string, init: RequestInit) => Promise<Response>
  /**
   * With `'websocket'`, `ask` and `tell` use the WebSocket of the client's feeds while one is open, which is faster. They
   * then have the cookies with which it was opened.
   * @default 'http'
   */
  calls?: 'http' | 'websocket'
  /**
   * Called when the state of the feeds changes: `'waiting'` while one is interrupted, `'open'` when all are running,
   * and `'refused'` when one will not be tried again.
   * @default none
   */
  state?: (state: FeedState) => void
  /** Called when the API that the server exposes has changed: ask the user to reload the page. @default none */
  changed?: () => void
  /** Receives the error of a failed `tell` or feed, and errors that a listener throws. @default `console.error` */
  problem?: (error: Error) => void
}

/** A gateway in the same process, which the client calls without a network. */
export interface LocalGateway {
  fetch(request: Request, more?: unknown): Promise<Response>
  /** The path at which the gateway is mounted. */
  readonly '~base': string
}

/** Request options whose headers are a plain object. */
export interface PlainRequestInit extends RequestInit {
  headers: Record<string, string>
}

/** The URL path at which all subscriptions of a client share one connection. */
export const ALL_FEEDS = '/all.feeds'
/** `fetch` needs this option to accept a stream as body. */
export const STREAMED = { duplex: 'half' } as const
/** The error code for each HTTP status with which a proxy, rather than the gateway, may refuse a request. */
const CODES: Record<number, string> = {
  401: 'unauthorized',
  403: 'forbidden',
  413: 'content-too-large',
  429: 'too-many-requests',
}
const SESSION_HEADER = 'troupe-session'
/** For how many actors the client keeps session tokens, which record the state it has seen, for monotonic reads. */
const MAX_SESSIONS = 1_000
/** The maximum length of the session tokens kept for one actor, because servers limit the size of headers. */
const MAX_SESSION_LENGTH = 4_096

/** True if a message on a WebSocket can carry these headers of the application. */
const fitsSocket = (headers: object): boolean => Object.keys(headers).every(name => name === 'authorization')

/** The HTTP layer of a client: adds headers, tracks session tokens, and turns failures into CallErrors. */
export class Requests {
  readonly url: string
  readonly #options: ClientOptions
  readonly #fetch: (url: string, init: RequestInit) => Promise<Response>
  /** True if requests use the global `fetch`, which sends the same cookies as a WebSocket. */
  readonly #usesGlobalFetch: boolean
  #apiHash: string | undefined
  /** A hash of the caller's identity, from the last response that had one. */
  #caller: string | undefined
  /**
   * The session tokens (the state versions that this client has seen, for monotonic reads), by the actor's URL path.
   */
  readonly #sessions = new Map<string, string>()
  /** True if the last request got no response, a 503, or the response of a gateway that is closing. */
  isDown = false
  /** True if this client can use a WebSocket, and no response has shown that the gateway accepts none. */
  sockets: boolean
  /** Called when a response shows that the caller's identity has changed, as after a login or a logout. */
  onCallerChange = (): void => {}
  /** Called when the caller's identity has changed and was not refused. The React hooks then retry refused feeds. */
  onLogin?: () => void
  /** Returns the calls of the open WebSocket, if the next call may use it. */
  socketCalls?: () => SocketCalls | undefined
  /** How often the caller has changed. */
  logins = 0
  /** False in a browser, until a request with a stream as its body has reached the gateway. */
  #sendsStreams = !('location' in globalThis)

  constructor(to: string | URL | LocalGateway, options: ClientOptions) {
    const local = typeof to === 'object' && 'fetch' in to ? to : undefined
    this.url = local ? `http://localhost${local['~base']}` : (to as string | URL).toString().replace(/\/$/, '')
    this.#options = options
    this.sockets = this.#usesGlobalFetch = !local && !options.fetch
    this.#fetch = local
      ? (url, init) => local.fetch(new Request(url, init), { isLocal: true })
      : (options.fetch ?? ((url, init) => fetch(url, init)))
  }

  /** The URL of the WebSocket that carries all feeds. */
  get socketUrl(): string {
    const page = (globalThis as { location?: { href: string } }).location?.href
    return new URL(this.url + ALL_FEEDS, page).href.replace(/^http/, 'ws')
  }

  /** Returns the headers from the `headers` option, with names in lower case. */
  async headers(): Promise<Record<string, string>> {
    return Object.fromEntries(new Headers(await this.#options.headers?.()))
  }

  /**
   * Sends a request, and resolves with a gateway's 2xx response. Rejects with a CallError for any other outcome, or
   * with the signal's reason once it is aborted.
   */
  async send(path: string, init: PlainRequestInit): Promise<Response> {
    const customHeaders = await this.headers()
    const [session, onSession] = this.#sessionOf(path)
    const all = { ...init.headers, ...session, ...customHeaders }
    const response = await this.#fetch(this.url + path, { ...init, headers: all }).catch(
      (error: { cause?: { code?: string } } | undefined) => {
        init.signal?.throwIfAborted()
        this.isDown = true
        // a browser does not say why a request has failed
        const wasRefused = this.#usesGlobalFetch && error?.cause?.code === 'ECONNREFUSED'
        throw failure('unreachable', `there is no answer from ${this.url}`, wasRefused ? 'no' : 'unknown')
      },
    )
    init.signal?.throwIfAborted() // `fetch` checks the signal, but a local gateway may not
    const { headers, status } = response
    const before = this.#caller
    this.#caller = headers.get('troupe-caller') ?? (status === 401 ? 'refused' : before)
    const isNewStream = path === ALL_FEEDS && init.body // a new stream already belongs to the new caller
    if (before && before !== this.#caller) {
      this.logins++
      if (!isNewStream) this.onCallerChange()
      if (status !== 401) this.onLogin?.()
    }
    const offer = headers.get('troupe-offer')
    if (offer === null) {
      const error = this.#proxyError(response)
      this.isDown = error.status === 0
      response.body?.cancel().catch(() => {})
      throw error
    }
    this.isDown = status === 503 || headers.has('troupe-closing')
    this.offered(offer)
    this.sockets = fitsSocket(customHeaders) && this.#usesGlobalFetch && headers.get('troupe-feeds') === 'websocket'
    const token = headers.get(SESSION_HEADER)
    if (token !== null) onSession(token)
    if (response.ok) return response
    const text = await response.text().catch(() => Promise.reject(cutOff()))
    // any other body is a Response with which the application's `identify` has refused the caller
    const isProblem = headers.get('content-type') === 'application/problem+json'
    throw isProblem
      ? failureOf(fromJson(text) as Problem)
      : failure(
          status === 401 ? 'unauthorized' : status < 500 ? 'forbidden' : 'service-unavailable',
          text,
          'no',
          status,
        )
  }

  /** Makes a call on the open WebSocket, and resolves with its reply or NOT_RUN. Rejects like `send`. */
  async callBySocket(
    path: string,
    args: string,
    callHeaders: object,
    signal: AbortSignal,
    deadline: Deadline,
    onPause: OnPause,
  ): Promise<unknown> {
    const customHeaders = await this.headers()
    const calls = this.socketCalls?.()
    if (!calls || !fitsSocket(customHeaders)) return NOT_RUN
    const [session, onSession] = this.#sessionOf(path)
    const headers = { ...callHeaders, ...session, ...customHeaders }
    const caller = this.#caller === 'refused' ? undefined : this.#caller
    deadline.receivedAt = () => calls.partAt
    return deadline.whileSending(() => calls.call({ path, headers, caller }, args, signal, onSession, onPause))
  }

  /** Returns the session header of a request, and the function that records the token of its response. */
  #sessionOf(path: string): [header: Record<string, string>, onSession: (token: string) => void] {
    const actor = path.slice(0, path.lastIndexOf('/')) + (/troupe-key=[^&]*/.exec(path)?.[0] ?? '')
    const sentToken = this.#sessions.get(actor) ?? ''
    const onSession = (token: string): void => {
      const all = [token, this.#sessions.get(actor)?.replace(sentToken, '')]
      this.#sessions.delete(actor) // reinsert, so that the least recently used actor is evicted first
      this.#sessions.set(actor, all.join().slice(0, MAX_SESSION_LENGTH)) // the gateway ignores a truncated token
      if (this.#sessions.size > MAX_SESSIONS) this.#sessions.delete(this.#sessions.keys().next().value!)
    }
    return [sentToken ? { [SESSION_HEADER]: sentToken } : {}, onSession]
  }

  /**
   * Sends a request without side effects. Resolves with true if a gateway has identified the caller, and with false on
   * an error status. Rejects if the server is unreachable, and with `mustBeUp` also after a 503.
   */
  async probe(signal: AbortSignal, mustBeUp = false): Promise<boolean> {
    try {
      await this.send(ALL_FEEDS, { headers: {}, signal })
      return true
    } catch (error) {
      if ((error as CallError).status && !(mustBeUp && this.isDown)) return false
      throw error
    }
  }
  /**
   * Rejects unless a request can have a stream as its body. Chromium needs HTTP/2 for that, and fails as if the network
   * were down. Firefox sends the stream's name instead. So this tries an empty list of feeds.
   */
  async checkStreams(signal: AbortSignal): Promise<void> {
    if (this.#sendsStreams) return
    const init = { method: 'POST', headers: {}, body: new Blob(['[]']).stream(), signal, ...STREAMED }
    try {
      await (await this.send(`${ALL_FEEDS}?`, init)).text()
      this.#sendsStreams = true
    } catch (error) {
      if ((error as CallError).status > 400) throw error
      await this.probe(signal)
      throw failure(
        'invalid-call',
        'this browser cannot upload a stream here, as that needs HTTP/2; pass a Blob or a File',
        'no',
      )
    }
  }

  /** The error for a response that no gateway has sent. */
  #proxyError({ status, headers }: Response): CallError {
    const detail = `${this.url} was answered with ${status}, but not by a gateway`
    // a proxy also sends 404, 405 and 408 while it has no route to the server
    const isRefusal = status >= 400 && status < 500 && ![404, 405, 408].includes(status)
    if (isRefusal) {
      const retryAfter = Number(headers.get('retry-after')) || 0
      return failureOf({ status, code: CODES[status] ?? 'bad-request', detail, ran: 'no', retryAfter })
    }
    return this.#apiHash === undefined && status < 500
      ? failure('not-troupe', detail, 'no', 404)
      : failure('unreachable', detail)
  }

  /** Records the hash of the gateway's API, and calls the `changed` option if it differs from the last one. */
  offered(offer: string): void {
    if (this.#apiHash !== undefined && this.#apiHash !== offer) this.#options.changed?.()
    this.#apiHash = offer
  }
}
