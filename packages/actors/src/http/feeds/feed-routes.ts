// The routes that serve feeds: one feed in an event stream, several in one stream, and those of a WebSocket (sockets.ts).
//
// Invariant: each feed passes the middleware of its own path, and `admission`, whichever connection carries it.
import type { Problem } from '../../client/door-types.ts'
import { fromJson } from '../../client/value.ts'
import type { Admission, IdentifiedCaller } from '../access/admission.ts'
import type { HttpAnswer } from '../answer.ts'
import { queryArguments } from '../calls/arguments.ts'
import type { AuthorizedRequest } from '../access/access-control.ts'
import { type GatewayFeeds, ReplyIsStream } from './gateway-feeds.ts'
import { type Incoming, InnerIncoming } from '../incoming.ts'
import { type Limiter, tooManyFeedsOrStreamsError } from '../access/limits.ts'
import type { MiddlewareChecks } from '../access/middleware.ts'
import { eventText, HEARTBEAT, isLast, type FeedMessage, numberedText, EventSink } from './event-sink.ts'
import { LOOPBACK } from '../access/origins.ts'
import { Denied } from '../problem.ts'
import { abandonStream, STREAM_HEADERS, streamedReply } from '../calls/streamed-reply.ts'
import { type RequestMessageWire, parseSubscriptions } from './request-messages.ts'
import { jsonOf } from '../values.ts'

/** The URL path at which one server-sent event stream, or one WebSocket, carries several subscriptions. */
export const ALL_FEEDS = 'all.feeds'
/** How often a page on localhost gets a heartbeat, and after how much silence it reconnects. */
const LOCAL_HEARTBEAT_INTERVAL_MS = 500
const LOCAL_IDLE_TIMEOUT_MS = 3_000
/** How often an event stream sends a heartbeat, until each of its feeds has sent its first message. */
const FEED_STARTUP_HEARTBEAT_MS = 1_000

/** What the HTTP routes for feeds (clients' live subscriptions) need from their gateway. */
export interface FeedDeps {
  readonly admission: Admission
  readonly middleware: MiddlewareChecks
  readonly limiter: Limiter
  readonly feeds: GatewayFeeds
  /** The path at which the gateway is mounted. */
  readonly base: string
  /** Returns the hash of the OpenAPI document, by which clients notice that the API has changed. */
  offer(): string
  /** Admits and answers a call, as if it were a request of its own. Rejects only with IdentifyRefusal. */
  answer(incoming: Incoming): Promise<HttpAnswer>
  /** Converts an error into the document that a caller may see, and logs the hidden details. */
  problem(error: unknown): Problem
  /** The same document as JSON. */
  readonly problemJson: (error: unknown) => string
  /** Reports a finished request to the metrics. `startedAt` is from `performance.now()`. */
  observe(incoming: Incoming, startedAt: number, problemCode: string | undefined): void
}

export class FeedRoutes {
  readonly #deps: FeedDeps

  constructor(deps: FeedDeps) {
    this.#deps = deps
  }

  /** Serves one subscription as server-sent events. */
  async single(incoming: Incoming, request: AuthorizedRequest): Promise<HttpAnswer> {
    const sink = new EventSink(HEARTBEAT)
    const send = (message: FeedMessage): void => {
      if (message.isAnswer === true) sink.pushAnswer(eventText(message), send)
      else sink.push(eventText(message))
      if (isLast(message)) sink.end()
    }
    try {
      await this.#follow(incoming, request, sink, send)
    } catch (error) {
      sink.cut()
      if (error instanceof ReplyIsStream) return streamedReply(error.values, this.#deps.problemJson)
      throw error
    }
    this.#deps.feeds.addSink(sink)
    return { status: 200, headers: { ...STREAM_HEADERS }, body: sink }
  }

  /** Serves several subscriptions in one response of server-sent events. */
  async multiplexed(incoming: Incoming): Promise<HttpAnswer> {
    const caller = await this.identify(incoming)
    const check = this.#deps.middleware.middlewareCheckForEventStream(incoming)
    const { maxMessageBytes, maxRequestsPerConnection } = this.#deps.limiter
    const subscriptions = parseSubscriptions(parseBody(await incoming.read(maxMessageBytes)), maxRequestsPerConnection)
    const sink = new EventSink(HEARTBEAT)
    this.#deps.feeds.addSink(sink, incoming.header('troupe-line'))
    const closed = new AbortController()
    sink.onEnd(() => closed.abort())
    // end the response with its last subscription: limits and lifetimes apply only to subscriptions, so an empty
    // response could stay open for ever
    let open = subscriptions.length
    if (open === 0) sink.end()
    // send heartbeats while feeds start slowly, or the client would take the silence for a proxy that buffers
    const starting = new Set(subscriptions)
    const beats = setInterval(() => sink.sendHeartbeat(), FEED_STARTUP_HEARTBEAT_MS).unref()
    sink.onEnd(() => clearInterval(beats))
    // the limit on a caller's feeds also bounds the middleware checks that one request can cause
    const isCounted = caller.json !== undefined || this.#deps.admission.addressOf(incoming) !== undefined
    const maxChecked = isCounted ? this.#deps.limiter.limits.feeds[0] : Infinity
    for (const [index, subscription] of subscriptions.entries()) {
      const send = (message: FeedMessage): void => {
        if (starting.delete(subscription) && starting.size === 0) clearInterval(beats)
        const text = `data: ${numberedText(subscription.of, message)}\n\n`
        if (message.isAnswer === true) sink.pushAnswer(text, send)
        else sink.push(text)
        if (isLast(message) && --open === 0) sink.end()
      }
      if (check === undefined) {
        void this.subscribe(incoming, subscription, sink, closed, send, () => caller)
        continue
      }
      if (index >= maxChecked) {
        send({ event: 'problem', data: this.#deps.problemJson(tooManyFeedsOrStreamsError('feeds', maxChecked, 'no')) })
        continue
      }
      // drop a feed's own authorization header: all feeds of a stream use the stream's token, which middleware has seen
      const { authorization: _, ...headers } = subscription.headers ?? {}
      void check('GET', subscription.path).then(
        copy => this.subscribe(copy, { ...subscription, headers }, sink, closed, send, inner => this.identify(inner)),
        error => send({ event: 'problem', data: this.#deps.problemJson(error) }),
      )
    }
    return { status: 200, headers: { ...STREAM_HEADERS, ...startLocalHeartbeat(incoming, sink) }, body: sink }
  }

  /**
   * Starts one of the feeds that share a connection, and returns the function that stops it. A failure is sent as a
   * message.
   */
  async subscribe(
    outer: Incoming,
    { path, headers }: RequestMessageWire,
    sink: EventSink,
    closed: { readonly signal: AbortSignal },
    send: (message: FeedMessage) => void,
    identify: (inner: Incoming) => IdentifiedCaller | Promise<IdentifiedCaller>,
  ): Promise<(() => void) | undefined> {
    const { admission, base } = this.#deps
    const startedAt = performance.now()
    const inner = new InnerIncoming(outer, `${base}${path}`, { ...headers, accept: 'text/event-stream' }, closed)
    try {
      const request = await admission.admit(inner, await identify(inner))
      const stop = await this.#follow(inner, request, sink, send).finally(() => request.dismissals.close())
      this.#deps.observe(inner, startedAt, undefined)
      return stop
    } catch (error) {
      if (error instanceof ReplyIsStream) abandonStream(error.values)
      const problem = this.#deps.problem(
        error instanceof ReplyIsStream ? new Denied(405, 'method-not-allowed', error.message) : error,
      )
      this.#deps.observe(inner, startedAt, problem.code)
      send({ event: 'problem', data: jsonOf(problem, 'problem') })
      return undefined
    }
  }

  /**
   * Identifies the caller of a feed. If `identify` throws, the status is 503, because clients give a feed up after a
   * 401, and the failure may be a short outage of a database. The code is that of a call, as it may also be an expired
   * token.
   */
  async identify(incoming: Incoming): Promise<IdentifiedCaller> {
    try {
      return await this.#deps.admission.identify(incoming)
    } catch (error) {
      if (!(error instanceof Denied) || error.status !== 401 || error.retryAfter === undefined) throw error
      throw new Denied(503, error.code, error.message, { retryAfter: error.retryAfter })
    }
  }

  async #follow(
    incoming: Incoming,
    request: AuthorizedRequest,
    sink: EventSink,
    send: (message: FeedMessage) => void,
  ): Promise<() => void> {
    const args = request.event === undefined ? await queryArguments(request.query, request.handler?.schemas) : []
    return await this.#deps.feeds.follow(request, incoming, args, sink, send)
  }
}

function parseBody(body: Buffer): unknown {
  try {
    return fromJson(body.toString(), 10)
  } catch {
    throw new Denied(400, 'bad-request', 'the body is not valid JSON')
  }
}

/**
 * Vite's proxy keeps a response open when the server behind it dies, so only silence shows a restart. This gives a page
 * on localhost quick heartbeats, and returns the header that tells its client.
 */
function startLocalHeartbeat(incoming: Incoming, sink: EventSink): Record<string, string> {
  const page = URL.parse(incoming.header('origin') ?? '')
  // a mobile app's origin is localhost too, but it has no port
  if (page === null || page.port === '' || !LOOPBACK.test(page.host)) return {}
  const timer = setInterval(() => sink.sendHeartbeat(), LOCAL_HEARTBEAT_INTERVAL_MS).unref()
  sink.onEnd(() => clearInterval(timer))
  return { 'troupe-idle': String(LOCAL_IDLE_TIMEOUT_MS) }
}
