// A request as the gateway sees it, whoever has taken it: Node.js' own server, a framework that has a Request, or a
// WebSocket.
//
// Invariants: nothing is made that nobody asks for: a Request is, only for `identify`, and has no body. The body is
// read by the gateway alone, piece by piece, so that its limit holds whatever the length says.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Http2ServerRequest } from 'node:http2'
import { Readable } from 'node:stream'
import { consumed, gathered, parsedBodyOf, tooLarge, wholeOf } from './body.ts'
import { Denied } from './problem.ts'

export interface Incoming {
  readonly method: string
  /** Path and query. */
  readonly target: string
  /** Of the caller, where it is known: it may be a proxy's. */
  readonly address: string | undefined
  /** Whether the client of this process calls, without a network. */
  readonly isLocal?: boolean | undefined
  /** It has come by a WebSocket or NATS, where JSON is always the arguments, and never a file. */
  readonly isMessage?: boolean
  /** Set once `identify` has returned: a hash of who calls, by which a client notices a login. */
  callerTag?: string
  /** In pieces. Throws if other code has read it. */
  readonly body: AsyncIterable<Uint8Array> | undefined
  /** The whole body. Rejects with Denied where it has more than `most` bytes, breaks off, or does not go on. */
  read(most: number): Promise<Buffer>
  /** By its name in lower case. */
  header(name: string): string | undefined
  /** Aborted when the caller has gone. */
  signal(): AbortSignal
  /** For `identify`. Throws Denied if no Request can have this host, method or header. */
  request(): Request
}

/** Where requests are sent to that do not say it. */
const NOWHERE = 'localhost'

/** A request line may name the whole URL (RFC 9112). */
const ABSOLUTE_FORM = /^https?:\/\/[^/?#]*\/?/i
/** With one of these, a `Host` header would change the path of the URL. */
const NOT_IN_HOST = /[/\\?#@]|^$/

/** Without it, a Request takes no stream as body. */
const STREAMED = { duplex: 'half' } as const

export class NodeIncoming implements Incoming {
  readonly #from: IncomingMessage
  readonly #to: ServerResponse | undefined
  readonly method: string
  readonly target: string

  constructor(from: IncomingMessage, to?: ServerResponse) {
    this.#from = from
    this.#to = to
    this.method = from.method ?? 'GET'
    // Express takes away the path that it is mounted at, and keeps it there
    const url = (from as { originalUrl?: string }).originalUrl ?? from.url ?? '/'
    this.target = url.startsWith('/') ? url : `/${url.replace(ABSOLUTE_FORM, '')}`
  }
  get address(): string | undefined {
    return this.#from.socket.remoteAddress
  }
  /** Whoever leaves it early leaves the rest to be thrown away, and the connection as it is. */
  get body(): AsyncIterable<Uint8Array> {
    if (this.#wasRead) return once(parsedBodyOf(this.#from))
    return { [Symbol.asyncIterator]: () => this.#from.iterator({ destroyOnReturn: false }) }
  }
  read(most: number): Promise<Buffer> {
    return this.#wasRead ? this.#readParsed(most) : wholeOf(this.#from, most)
  }
  get #wasRead(): boolean {
    return this.#from.readableDidRead || this.#from.readableEnded
  }
  async #readParsed(maxBytes: number): Promise<Buffer> {
    const body = parsedBodyOf(this.#from)
    if (body.length > maxBytes) throw tooLarge(maxBytes)
    return body
  }
  header(name: string): string | undefined {
    const value = this.#from.headers[name]
    if (name === 'host') return (value as string | undefined) ?? (this.#from as unknown as Http2ServerRequest).authority
    return Array.isArray(value) ? value.join(', ') : value
  }
  signal(): AbortSignal {
    const gone = new AbortController()
    const to = this.#to
    if (to?.destroyed === true) gone.abort()
    else to?.once('close', () => to.writableFinished || gone.abort())
    return gone.signal
  }
  request(): Request {
    return this.#made({})
  }
  /** With its body, for whoever takes the request from here on. */
  whole(): Request {
    const has = this.method !== 'GET' && this.method !== 'HEAD'
    return this.#made(has ? { body: Readable.toWeb(this.#from) as ReadableStream, ...STREAMED } : {})
  }
  #made(more: RequestInit): Request {
    const scheme = 'encrypted' in this.#from.socket ? 'https' : 'http'
    const host = this.header('host') ?? NOWHERE
    if (NOT_IN_HOST.test(host)) throw new Denied(400, 'bad-request', 'the Host header is not valid')
    const headers = Object.entries(this.#from.headers).flatMap(([name, value = []]) =>
      name.startsWith(':') ? [] : [value].flat().map((one): [string, string] => [name, one]),
    )
    const init = { method: this.method, headers, signal: this.signal(), ...more }
    return requestOf(`${scheme}://${host}${this.target}`, init)
  }
}

/** Throws Denied. */
export function requestOf(url: string, init: RequestInit): Request {
  try {
    return new Request(url, init)
  } catch {
    throw new Denied(400, 'bad-request', 'the host, the method or a header of this request is not valid')
  }
}

export class WebIncoming implements Incoming {
  readonly #request: Request
  readonly method: string
  readonly target: string
  readonly address: string | undefined
  readonly isLocal: boolean
  /** Whether the gateway has begun to read the body, and has not reached its end. */
  isPartlyRead = false

  /** `context` is what the framework passes beside the request. */
  constructor(request: Request, context: unknown) {
    this.#request = request
    this.method = request.method
    const { url } = request
    this.target = url.slice(url.indexOf('/', url.indexOf('//') + 2))
    this.address = peerAddress(request, context)
    this.isLocal = (context as FrameworkContext | undefined)?.isLocal === true
  }
  get body(): AsyncIterable<Uint8Array> | undefined {
    if (this.#request.bodyUsed) throw consumed()
    const { body } = this.#request
    return body === null ? undefined : this.#tracked(body as AsyncIterable<Uint8Array>)
  }
  async *#tracked(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    this.isPartlyRead = true
    yield* body
    this.isPartlyRead = false
  }
  read(most: number): Promise<Buffer> {
    return gathered(this.body, most)
  }
  header(name: string): string | undefined {
    if (name === 'host') return this.#request.headers.get('host') ?? new URL(this.#request.url).host
    return this.#request.headers.get(name) ?? undefined
  }
  signal(): AbortSignal {
    return this.#request.signal
  }
  /** Without its body, which whoever looks at it must not take away. */
  request(): Request {
    const { url, method, headers } = this.#request
    return new Request(url, { method, headers })
  }
}

interface BunServer {
  requestIP?(request: Request): { readonly address: string } | null
}
/** Hono on Node.js passes the connection, Deno the address, and Bun its server. */
interface FrameworkContext extends BunServer {
  readonly incoming?: IncomingMessage
  readonly remoteAddr?: { readonly hostname?: string }
  readonly server?: BunServer
  readonly isLocal?: boolean
}
/** The request of Node.js behind a Request, if the framework passes it on. */
export const nodeRequestIn = (context: unknown): IncomingMessage | undefined =>
  (context as FrameworkContext | undefined)?.incoming
function peerAddress(request: Request, context: unknown): string | undefined {
  const given = Object(context) as FrameworkContext
  const { incoming, remoteAddr, server = given } = given
  return incoming?.socket?.remoteAddress ?? remoteAddr?.hostname ?? server.requestIP?.(request)?.address
}

/** One of several that a request, or a WebSocket, carries: with the headers of that, and some of its own. */
export class InnerIncoming implements Incoming {
  readonly isMessage = true
  readonly #outer: Incoming
  readonly #headers: Readonly<Record<string, string>>
  readonly #signal: AbortSignal
  readonly method: string
  readonly target: string
  readonly body: AsyncIterable<Uint8Array> | undefined

  constructor(
    outer: Incoming,
    target: string,
    headers: Readonly<Record<string, string>>,
    signal: AbortSignal,
    body?: string,
  ) {
    this.#outer = outer
    this.#headers = headers
    this.#signal = signal
    this.method = body === undefined ? 'GET' : 'POST'
    this.target = target
    this.body = body === undefined ? undefined : once(Buffer.from(body))
  }
  get address(): string | undefined {
    return this.#outer.address
  }
  get isLocal(): boolean | undefined {
    return this.#outer.isLocal
  }
  read(most: number): Promise<Buffer> {
    return gathered(this.body, most)
  }
  header(name: string): string | undefined {
    return this.#headers[name] ?? this.#outer.header(name)
  }
  signal(): AbortSignal {
    return this.#signal
  }
  request(): Request {
    const { url, headers } = this.#outer.request()
    const all = { ...Object.fromEntries(headers), ...this.#headers }
    return requestOf(`${new URL(url).origin}${this.target}`, { method: this.method, headers: all })
  }
}
async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}
