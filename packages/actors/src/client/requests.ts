// What a client sends, and to whom: over the network by fetch, or straight to a gateway of the same process.
//
// Invariants: each request asks for its headers again, so that a token can be a fresh one. What no gateway has answered
// is an error, also where its status is 200: a page of a proxy, say. Every answer tells what the gateway offers by now.
// Of an actor with several copies it also tells what has been seen, and the next request to that actor says so: then no
// answer shows less. Answers may overtake each other, so one takes the place only of what its own request had said.
import type { FeedState, Problem } from './door-types.ts'
import { type CallError, failure, failureOf } from './failure.ts'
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
   * Called when the state of the feeds changes: `'waiting'` while one is interrupted, `'open'` when all go on, and
   * `'refused'` when one will not be tried again.
   * @default nobody is told
   */
  state?: (state: FeedState) => void
  /** Called when the doors of the server have changed: ask the user to reload the page. @default nobody is told */
  changed?: () => void
  /** Gets the error of a `tell` or a feed that has failed, and what a listener has thrown. @default `console.error` */
  problem?: (error: Error) => void
}

/** A gateway, as a program has it that needs no network to reach it. */
export interface Local {
  fetch(request: Request, more?: unknown): Promise<Response>
  /** Where it is mounted. */
  readonly '~base': string
}

/** A request whose headers are plain. */
export interface Sent extends RequestInit {
  headers: Record<string, string>
}

/** The path at which all feeds of a client share one connection. */
export const ALL_FEEDS = '/all.feeds'
/** The codes of refusals that come without a problem document, by status. */
const CODES: Record<number, string> = {
  401: 'unauthorized',
  403: 'forbidden',
  413: 'content-too-large',
  429: 'too-many-requests',
}
const SESSION = 'troupe-session'
/** Of so many actors it is remembered what was seen; and in so many characters, as servers take no endless headers. */
const [ACTORS, LONGEST] = [1_000, 4_096]

/** How a client asks a gateway. */
export class Requests {
  readonly url: string
  readonly #options: ClientOptions
  readonly #fetch: (url: string, init: RequestInit) => Promise<Response>
  /** Whether requests go by the global `fetch`, whose cookies a WebSocket has as well. */
  readonly #usesGlobalFetch: boolean
  #offer: string | undefined
  /** A hash of who calls, from the last response that had one. */
  #caller: string | undefined
  /** What was seen, as answers have told it; by the path of an actor. */
  readonly #seen = new Map<string, string>()
  /** Whether nobody has answered of late, or only to say that it cannot be done now. */
  isDown = false
  /** Whether this client can use a WebSocket, and the gateway has not shown that it takes none. */
  sockets: boolean
  /** Called when a response shows another caller than the one before: after a login or a logout. */
  onCallerChange = (): void => {}
  /** Called in the same case. The React hooks then try refused feeds again. */
  onLogin?: () => void

  constructor(to: string | URL | Local, options: ClientOptions) {
    const local = typeof to === 'object' && 'fetch' in to ? to : undefined
    this.url = local ? `http://localhost${local['~base']}` : (to as string | URL).toString().replace(/\/$/, '')
    this.#options = options
    this.sockets = this.#usesGlobalFetch = !local && !options.fetch
    this.#fetch = local
      ? (url, init) => local.fetch(new Request(url, init), { isLocal: true })
      : (options.fetch ?? ((url, init) => fetch(url, init)))
  }

  /** Of the WebSocket for all feeds. */
  get socketUrl(): string {
    const page = (globalThis as { location?: { href: string } }).location?.href
    return new URL(this.url + ALL_FEEDS, page).href.replace(/^http/, 'ws')
  }

  /** The program's own headers, by names in lower case. */
  async headers(): Promise<Record<string, string>> {
    return Object.fromEntries(new Headers(await this.#options.headers?.()))
  }

  /**
   * Gives what a gateway answers with 2xx. Rejects with a CallError for anything else; once the signal is aborted, with
   * its reason.
   */
  async send(path: string, init: Sent): Promise<Response> {
    const own = await this.headers()
    const actor = path.slice(0, path.lastIndexOf('/'))
    const known = this.#seen.get(actor) ?? ''
    const all = { ...init.headers, ...(known && { [SESSION]: known }), ...own }
    const response = await this.#fetch(this.url + path, { ...init, headers: all }).catch(() => {
      init.signal?.throwIfAborted()
      this.isDown = true
      throw failure('unreachable', `there is no answer from ${this.url}`)
    })
    init.signal?.throwIfAborted() // fetch sees to that, a gateway of this process may not
    const { headers, status } = response
    const before = this.#caller
    this.#caller = headers.get('troupe-caller') ?? (status === 401 ? 'refused' : before)
    const isNewStream = path === ALL_FEEDS && init.body // it belongs to the new caller already
    if (before && before !== this.#caller) {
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
    this.isDown = status === 503
    this.offered(offer)
    const isPlain = Object.keys(own).every(name => name === 'authorization')
    this.sockets = isPlain && this.#usesGlobalFetch && headers.get('troupe-feeds') === 'websocket'
    const seen = headers.get(SESSION)
    if (seen !== null) {
      const all = [seen, this.#seen.get(actor)?.replace(known, '')]
      this.#seen.delete(actor) // who was not called for longest is forgotten first
      this.#seen.set(actor, all.join().slice(0, LONGEST)) // half of one is none
      if (this.#seen.size > ACTORS) this.#seen.delete(this.#seen.keys().next().value!)
    }
    if (response.ok) return response
    const text = await response.text()
    // anything else is what `identify` of the program refuses with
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

  /**
   * Sends a request that changes nothing. Resolves when anybody answers, with whether a gateway has checked who
   * calls. Rejects when nobody answers.
   */
  async probe(signal: AbortSignal): Promise<boolean> {
    try {
      await this.send(ALL_FEEDS, { headers: {}, signal })
      return true
    } catch (error) {
      if ((error as CallError).status) return false
      throw error
    }
  }

  /** The error for a response that no gateway has sent. */
  #proxyError({ status, headers }: Response): CallError {
    const detail = `${this.url} was answered with ${status}, but not by a gateway`
    // a proxy answers these, too, while it has no route to the server
    const isRefusal = status >= 400 && status < 500 && ![404, 405, 408].includes(status)
    if (isRefusal) {
      const retryAfter = Number(headers.get('retry-after')) || 0
      return failureOf({ status, code: CODES[status] ?? 'bad-request', detail, ran: 'no', retryAfter })
    }
    return this.#offer === undefined && status < 500
      ? failure('not-troupe', detail, 'no', 404)
      : failure('unreachable', detail)
  }

  /** The gateway says what it offers, as one text. */
  offered(offer: string): void {
    if (this.#offer !== undefined && this.#offer !== offer) this.#options.changed?.()
    this.#offer = offer
  }
}
