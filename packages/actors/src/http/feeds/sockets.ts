// Serves WebSockets that carry feeds and calls: the same requests as over HTTP, each with a number (README.md). The
// package `ws` implements the protocol.
//
// Invariants:
// - A message is answered as an HTTP request would be, with the same limits.
// - A connection is closed if its client violates the protocol, or does not answer a ping.
// - The queue for a client that does not read has the same bound as that of an event stream.
// - A call does not run once its reply cannot be sent. So after an orderly close, no unanswered call has run.
// - A connection has the cookies of its upgrade. Once they stand for another caller, or none, the client must reconnect.
import type { Writable } from 'node:stream'
import type { RawData, WebSocket } from 'ws'
import { ALL_ANSWERED } from '../../client/socket-calls.ts'
import type { IdentifiedCaller } from '../access/admission.ts'
import type { FeedDeps, FeedRoutes } from './feed-routes.ts'
import { type Incoming, InnerIncoming } from '../incoming.ts'
import { numberedText, EventSink } from './event-sink.ts'
import { Denied, problemAnswer, SESSION_HEADER } from '../problem.ts'
import { ReplyStream } from '../calls/streamed-reply.ts'
import { type RequestMessageWire, parseRequestMessage } from './request-messages.ts'
import { SocketRequest } from './socket-request.ts'
import { TextFrames } from './text-frames.ts'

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
  readonly #frames = new TextFrames()
  /** For each connection with cookies: the token that its latest feed had, and the caller that `identify` found. */
  readonly #callers = new WeakMap<EventSink, readonly [authorization: string | undefined, tag: string | undefined]>()

  constructor(deps: FeedDeps, routes: FeedRoutes) {
    this.#deps = deps
    this.#routes = routes
  }

  /** Serves one WebSocket on `stream`. `incoming` is the upgrade request, whose host and origin have been checked. */
  serve(socket: WebSocket, stream: Writable, incoming: Incoming): void {
    const sink = new EventSink('{}')
    const open = new Map<number, SocketRequest>()
    let isAlive = true
    const pings = setInterval(() => {
      if (!isAlive) socket.terminate()
      isAlive = false
      socket.ping()
    }, PING_INTERVAL_MS).unref()
    sink.onCut = () => socket.terminate()
    sink.tryWrite = text => this.#frames.trySend(socket, stream, text)
    this.#deps.feeds.addSink(sink)
    socket.on('pong', () => (isAlive = true))
    socket.on('error', () => socket.terminate())
    socket.on('close', () => {
      clearInterval(pings)
      sink.cut()
      for (const request of open.values()) request.cancel()
    })
    socket.on('message', data => {
      isAlive = true
      try {
        this.#receive(incoming, sink, open, JSON.parse(textOf(data)))
      } catch (error) {
        socket.close(CLOSE_POLICY_VIOLATION, closeReason(error))
      }
    })
    sink.push(`{"offer":"${this.#deps.offer()}","maxBytes":${this.#deps.limiter.limits.body}}`)
    void pump(sink, socket)
  }

  #receive(outer: Incoming, sink: EventSink, open: Map<number, SocketRequest>, json: unknown): void {
    if (sink.hasEnded) return
    const message = parseRequestMessage(json)
    const { of, credit } = message
    const before = open.get(of)
    if (message.path === undefined) return credit === undefined ? before?.cancel() : before?.addCredit(credit)
    if (before !== undefined) throw new TypeError(`the number ${of} is taken`)
    if (open.size >= MAX_OPEN) {
      const detail = `${MAX_OPEN} feeds and calls on one WebSocket are the limit`
      const data = this.#deps.problemJson(new Denied(429, 'too-many-requests', detail, { retryAfter: 1 }))
      return sink.push(numberedText(of, { event: 'problem', data }))
    }
    sink.line ??= message.line
    const request = new SocketRequest(sink, open, of, credit)
    if (message.args === undefined) void this.#follow(outer, message, request)
    else if (sink.isEnding && credit !== undefined) request.send({ event: 'again' })
    else void this.#call(outer, message, JSON.stringify(message.args), request)
  }

  async #follow(outer: Incoming, message: RequestMessageWire, request: SocketRequest): Promise<void> {
    const identify = (inner: Incoming): Promise<IdentifiedCaller> =>
      this.#routes.identify(inner).finally(() => this.#checkCookies(inner, request.sink))
    const stop = await this.#routes.subscribe(outer, message, request.sink, request, request.send, identify)
    if (stop !== undefined) request.onCancel(stop)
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

  async #call(outer: Incoming, message: RequestMessageWire, args: string, request: SocketRequest): Promise<void> {
    const { path, caller, credit } = message
    const callHeaders = { accept: 'application/json', 'content-type': 'application/json', ...message.headers }
    const inner: Incoming = new InnerIncoming(outer, this.#deps.base + path, callHeaders, request, args)
    inner.expectedCallerTag = caller
    const release = request.sink.holdOpen()
    try {
      const answer = await this.#deps.answer(inner).catch(refusal => problemAnswer(this.#deps.problem(refusal)))
      const { status, headers, body } = answer
      if (status === 401 && caller !== undefined && caller !== inner.callerTag) return request.send({ event: 'again' })
      const head = credit === undefined ? undefined : { offer: this.#deps.offer(), session: headers[SESSION_HEADER] }
      if (!(body instanceof ReplyStream))
        return request.send({ event: status < 400 ? 'reply' : 'problem', data: body as string | undefined, ...head })
      if (head !== undefined) request.send({ event: 'stream', ...head })
      await request.sendStream(body)
    } catch (error) {
      request.send({ event: 'problem', data: this.#deps.problemJson(error) })
    } finally {
      release()
    }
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
  socket.close(CLOSE_GOING_AWAY, ALL_ANSWERED)
}

/** Returns a safe reason for a close frame. The text may quote the caller, and `ws` throws above 123 bytes. */
const closeReason = (error: unknown): string => (error as Error).message.slice(0, 100).replaceAll(/[^ -~]/g, '?')

const textOf = (data: RawData): string => (Array.isArray(data) ? Buffer.concat(data) : (data as Buffer)).toString()
