// The routes that serve feeds: one feed in an event stream, several in one stream, and feeds over a WebSocket.
//
// Invariant: each feed passes `admission`, whichever connection carries it.
import type { WebSocket } from 'ws'
import type { Problem } from '../client/door-types.ts'
import { fromJson, toJson } from '../client/value.ts'
import type { Identity } from '../core/actors/caller.ts'
import type { Feeds } from '../core/feeds/feeds.ts'
import type { Admission, IdentifiedCaller } from './admission.ts'
import type { Answer } from './answer.ts'
import { queryArguments } from './arguments.ts'
import type { Visit } from './entrance.ts'
import { GatewayFeeds, Streamed } from './gateway-feeds.ts'
import { type Incoming, InnerIncoming } from './incoming.ts'
import type { Counts } from './limits.ts'
import { eventText, HEARTBEAT, isLast, type Message, numberedText, Outlet } from './outlet.ts'
import { Denied } from './problem.ts'
import { Sockets } from './sockets.ts'
import { abandonStream, STREAM, streamedReply, Values } from './streamed-reply.ts'
import { type Wish, wishesIn } from './wishes.ts'

/** The path of the stream, or the WebSocket, that carries several feeds. */
export const ALL_FEEDS = 'all.feeds'

/** What feeds need from their gateway. */
export interface FeedDeps {
  readonly admission: Admission
  readonly counts: Counts
  readonly feeds: Feeds
  /** The path at which the gateway is mounted. */
  readonly base: string
  readonly feedLifetimeMs: number | undefined
  /** The hash of the OpenAPI document. */
  offer(): string
  /** Admits and answers a call, as if it were a request of its own. Rejects only with Turned. */
  answer(incoming: Incoming): Promise<Answer>
  /** What a caller may see of an error. Logs the rest. */
  problem(error: unknown): Problem
  /** Reports a finished request to the metrics. `startedAt` is from `performance.now()`. */
  observe(incoming: Incoming, startedAt: number, problemCode: string | undefined): void
}

export class FeedRoutes {
  readonly #deps: FeedDeps
  readonly #feeds: GatewayFeeds
  readonly #sockets: Sockets
  readonly #problemJson = (error: unknown): string => toJson(this.#deps.problem(error))

  constructor(deps: FeedDeps) {
    this.#deps = deps
    this.#feeds = new GatewayFeeds(deps.feeds, deps.counts, this.#problemJson, deps.feedLifetimeMs)
    this.#sockets = new Sockets(deps, this, this.#feeds)
  }

  /** One feed in an event stream. */
  async single(incoming: Incoming, visit: Visit): Promise<Answer> {
    const outlet = new Outlet(HEARTBEAT)
    const send = (message: Message): void => {
      outlet.push(eventText(message))
      if (isLast(message)) outlet.end()
    }
    try {
      await this.#follow(incoming, visit, outlet, send)
    } catch (error) {
      outlet.cut()
      if (error instanceof Streamed) return streamedReply(error.values, this.#problemJson)
      throw error
    }
    this.#feeds.keep(outlet)
    return { status: 200, headers: { ...STREAM }, body: outlet }
  }

  /** Several feeds in one event stream. */
  async multiplexed(incoming: Incoming): Promise<Answer> {
    const caller = await this.#identify(incoming)
    const wishes = wishesIn(parseBody(await incoming.read(this.#deps.counts.limits.body)))
    const outlet = new Outlet(HEARTBEAT)
    this.#feeds.keep(outlet, incoming.header('troupe-line'))
    const closed = new AbortController()
    outlet.onEnd(() => closed.abort())
    // a stream without feeds is counted by no limit and renewed by nothing, so it must not stay open
    let open = wishes.length
    if (open === 0) outlet.end()
    for (const wish of wishes) {
      const send = (message: Message): void => {
        outlet.push(`data: ${numberedText(wish.of, message)}\n\n`)
        if (isLast(message) && --open === 0) outlet.end()
      }
      void this.subscribe(incoming, wish, outlet, closed.signal, send, caller)
    }
    return { status: 200, headers: { ...STREAM }, body: outlet }
  }

  /** Feeds and calls over a WebSocket. `incoming` is its upgrade request. */
  socket(link: WebSocket, incoming: Incoming): void {
    this.#sockets.serve(link, incoming)
  }

  /**
   * Starts one of the feeds that share a connection, and returns the function that stops it. A failure is sent as a
   * message. Without `caller`, the feed is identified by itself.
   */
  async subscribe(
    outer: Incoming,
    { path, headers }: Wish,
    outlet: Outlet,
    closed: AbortSignal,
    send: (message: Message) => void,
    caller?: IdentifiedCaller,
  ): Promise<(() => void) | undefined> {
    const { admission, base } = this.#deps
    const startedAt = performance.now()
    const inner = new InnerIncoming(outer, `${base}${path}`, { ...headers, accept: 'text/event-stream' }, closed)
    try {
      const visit = await admission.admit(inner, caller ?? (await this.#identify(inner)))
      const stop = await this.#follow(inner, visit, outlet, send)
      this.#deps.observe(inner, startedAt, undefined)
      return stop
    } catch (error) {
      if (error instanceof Streamed) abandonStream(error.values)
      const problem = this.#deps.problem(
        error instanceof Streamed ? new Denied(405, 'method-not-allowed', error.message) : error,
      )
      this.#deps.observe(inner, startedAt, problem.code)
      send({ event: 'problem', data: toJson(problem) })
      return undefined
    }
  }

  /** Clients give a feed up after a 401. If `identify` has thrown, its database may be back in a moment. */
  async #identify(incoming: Incoming): Promise<IdentifiedCaller> {
    try {
      return await this.#deps.admission.identify(incoming)
    } catch (error) {
      if (!(error instanceof Denied) || error.status !== 401 || error.retryAfter === undefined) throw error
      throw new Denied(503, 'service-unavailable', error.message, { retryAfter: error.retryAfter })
    }
  }

  async #follow(
    incoming: Incoming,
    visit: Visit,
    outlet: Outlet,
    send: (message: Message) => void,
  ): Promise<() => void> {
    const args = visit.event === undefined ? await queryArguments(visit.query, visit.shown?.schemas) : []
    return await this.#feeds.follow(visit, incoming, args, outlet, send)
  }

  /** If the answer is a streamed reply, counts it and watches its reader. Throws Denied. */
  track({ body }: Answer, incoming: Incoming, visit: Visit): void {
    if (body instanceof Values) this.#feeds.keepReply(body, visit, incoming.isLocal === true)
  }
  /** Ends the feeds and streamed replies of these callers. */
  dismiss(test: (who: Identity) => boolean): void {
    this.#feeds.dismiss(test)
  }
  /** The door of each open feed. */
  get followed(): readonly string[] {
    return this.#feeds.followed
  }
  /** Tells all followers to reconnect. */
  close(): void {
    this.#feeds.close()
  }
}

function parseBody(body: Buffer): unknown {
  try {
    return fromJson(body.toString(), 10)
  } catch {
    throw new Denied(400, 'bad-request', 'the body is not valid JSON')
  }
}
