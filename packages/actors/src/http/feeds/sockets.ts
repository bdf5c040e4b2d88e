// Serves WebSockets that carry feeds and calls: the same requests as over HTTP, each with a number (README.md). The
// package `ws` implements the protocol.
//
// Invariants:
// - A message is answered as an HTTP request would be, with the same limits.
// - A connection is closed if its client violates the protocol, or does not answer a ping.
// - The queue for a client that does not read has the same bound as that of an event stream.
// - A connection has the cookies of its upgrade. Once they stand for another caller, or none, the client must reconnect.
import type { RawData, WebSocket } from 'ws'
import { fromJson, toJson } from '../../client/value.ts'
import type { IdentifiedCaller } from '../access/admission.ts'
import type { FeedDeps, FeedRoutes } from './feed-routes.ts'
import { type Incoming, InnerIncoming } from '../incoming.ts'
import { isLast, type FeedMessage, numberedText, EventSink } from './event-sink.ts'
import type { HttpAnswer } from '../answer.ts'
import { Denied } from '../problem.ts'
import { ReplyStream } from '../calls/streamed-reply.ts'
import { type RequestMessageWire, parseRequestMessage } from './request-messages.ts'

/** The WebSocket close code for a server that is going away. */
const CLOSE_GOING_AWAY = 1001
/** The WebSocket close code for a message that violates the protocol. */
const CLOSE_POLICY_VIOLATION = 1008
const PING_INTERVAL_MS = 20_000
/** The maximum subscriptions and calls open on one WebSocket, including those that still await authentication. */
const MAX_OPEN = 1_000

export class Sockets {
  readonly #deps: FeedDeps
  readonly #routes: FeedRoutes
  /** For each connection with cookies: the token that its latest feed had, and the caller that `identify` found. */
  readonly #callers = new WeakMap<EventSink, readonly [authorization: string | undefined, tag: string | undefined]>()

  constructor(deps: FeedDeps, routes: FeedRoutes) {
    this.#deps = deps
    this.#routes = routes
  }

  /** Serves one WebSocket. `incoming` is the upgrade request, whose host and origin have been checked. */
  serve(socket: WebSocket, incoming: Incoming): void {
    const sink = new EventSink('{}')
    const open = new Map<number, () => void>()
    let isAlive = true
    const pings = setInterval(() => {
      if (!isAlive) socket.terminate()
      isAlive = false
      socket.ping()
    }, PING_INTERVAL_MS).unref()
    sink.onCut = () => socket.terminate()
    this.#deps.feeds.addSink(sink)
    socket.on('pong', () => (isAlive = true))
    socket.on('error', () => socket.terminate())
    socket.on('close', () => {
      clearInterval(pings)
      sink.cut()
      for (const end of open.values()) end()
    })
    socket.on('message', data => {
      isAlive = true
      try {
        this.#receive(incoming, sink, open, fromJson(textOf(data), 100))
      } catch (error) {
        socket.close(CLOSE_POLICY_VIOLATION, closeReason(error))
      }
    })
    sink.push(`{"offer":"${this.#deps.offer()}"}`)
    void pump(sink, socket)
  }

  #receive(outer: Incoming, sink: EventSink, open: Map<number, () => void>, message: unknown): void {
    const request = parseRequestMessage(message)
    const { of } = request
    const before = open.get(of)
    if (request.path === undefined) {
      open.delete(of)
      return before?.()
    }
    if (before !== undefined) throw new TypeError(`the number ${of} is taken`)
    if (open.size >= MAX_OPEN) {
      const detail = `${MAX_OPEN} feeds and calls on one WebSocket are the limit`
      const data = this.#deps.problemJson(new Denied(429, 'too-many-requests', detail, { retryAfter: 1 }))
      return sink.push(numberedText(of, { event: 'problem', data }))
    }
    sink.line ??= request.line
    const cancelled = new AbortController()
    open.set(of, () => cancelled.abort())
    const send = (feedMessage: FeedMessage): void => {
      if (cancelled.signal.aborted) return
      if (isLast(feedMessage)) open.delete(of)
      sink.push(numberedText(of, feedMessage))
    }
    void (request.args === undefined
      ? this.#follow(outer, request, sink, cancelled.signal, send)
      : this.#call(outer, request, sink, cancelled.signal, send).finally(sink.holdOpen()))
  }

  async #follow(
    outer: Incoming,
    request: RequestMessageWire,
    sink: EventSink,
    cancelled: AbortSignal,
    send: (feedMessage: FeedMessage) => void,
  ): Promise<void> {
    const identify = (inner: Incoming): Promise<IdentifiedCaller> =>
      this.#routes.identify(inner).finally(() => this.#checkCookies(inner, sink))
    const stop = await this.#routes.subscribe(outer, request, sink, cancelled, send, identify)
    if (stop === undefined) return
    if (cancelled.aborted) stop()
    else cancelled.addEventListener('abort', stop)
  }
  /** Ends a connection whose cookies no longer identify the same caller. The page may have renewed them meanwhile. */
  #checkCookies(inner: Incoming, sink: EventSink): void {
    if (inner.header('cookie') === undefined) return
    const [authorization, tag] = [inner.header('authorization'), inner.callerTag]
    const before = this.#callers.get(sink)
    this.#callers.set(sink, [authorization, tag])
    if (before === undefined || before[0] !== authorization || before[1] === tag) return
    sink.push('{"event":"again","data":0}')
    sink.end()
  }

  async #call(
    outer: Incoming,
    { path, headers, args }: RequestMessageWire,
    sink: EventSink,
    cancelled: AbortSignal,
    send: (feedMessage: FeedMessage) => void,
  ): Promise<void> {
    const callHeaders = { ...headers, accept: 'application/json', 'content-type': 'application/json' }
    const inner = new InnerIncoming(outer, this.#deps.base + path, callHeaders, cancelled, toJson(args))
    try {
      await sendAnswer(await this.#deps.answer(inner), sink, cancelled, send)
    } catch (error) {
      send({ event: 'problem', data: this.#deps.problemJson(error) })
    }
  }
}

async function sendAnswer(
  { status, body }: HttpAnswer,
  sink: EventSink,
  cancelled: AbortSignal,
  send: (feedMessage: FeedMessage) => void,
): Promise<void> {
  if (status >= 400) return send({ event: 'problem', data: body as string })
  if (!(body instanceof ReplyStream))
    return send({ event: 'reply', ...(body !== undefined && { data: body as string }) })
  body.onCut = () => sink.cut()
  if (cancelled.aborted) body.leave()
  cancelled.addEventListener('abort', () => body.leave())
  for (let feedMessage = await body.next(); feedMessage !== undefined; feedMessage = await body.next()) {
    send(feedMessage)
    await sink.drained()
    if (sink.hasEnded) body.leave()
  }
}

/** Writes the sink's messages to the WebSocket, as fast as the client reads them. Closes the socket at the end. */
async function pump(sink: EventSink, socket: WebSocket): Promise<void> {
  for (let all = await sink.take(); all !== undefined; all = await sink.take()) {
    for (const text of all) {
      if (socket.readyState !== socket.OPEN) return
      await new Promise<void>(sent => socket.send(text, () => sent()))
    }
  }
  socket.close(CLOSE_GOING_AWAY)
}

/** Returns a safe reason for a close frame. The text may quote the caller, and `ws` throws above 123 bytes. */
const closeReason = (error: unknown): string => (error as Error).message.slice(0, 100).replaceAll(/[^ -~]/g, '?')

const textOf = (data: RawData): string =>
  (Array.isArray(data) ? Buffer.concat(data) : Buffer.from(data as Buffer)).toString()
