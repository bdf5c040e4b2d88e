// WebSockets that carry feeds and calls: the same requests as by HTTP, each with a number (README.md). The package `ws`
// speaks the protocol.
//
// Invariants: what a message asks for is answered as a request would be, with the same limits. Who breaks the rules is
// cut off. A connection whose other end does not answer a ping is dead, and ends; one that takes nothing has no more
// waiting than an event stream has.
import type { RawData, WebSocket } from 'ws'
import { fromJson, toJson } from '../client/value.ts'
import type { FeedDeps, FeedRoutes } from './feed-routes.ts'
import type { GatewayFeeds } from './gateway-feeds.ts'
import { type Incoming, InnerIncoming } from './incoming.ts'
import { isLast, type Message, numberedText, Outlet } from './outlet.ts'
import type { Answer } from './answer.ts'
import { Denied } from './problem.ts'
import { Values } from './streamed-reply.ts'
import { type Wish, wishIn } from './wishes.ts'

/** Codes of the WebSocket protocol. */
const [AWAY, BROKEN] = [1001, 1008]
const PING = 20_000
/** Feeds and calls that may be open on one WebSocket, including those that still wait for `identify`. */
const MAX_OPEN = 1_000

export class Sockets {
  readonly #deps: FeedDeps
  readonly #routes: FeedRoutes
  readonly #feeds: GatewayFeeds

  constructor(deps: FeedDeps, routes: FeedRoutes, feeds: GatewayFeeds) {
    this.#deps = deps
    this.#routes = routes
    this.#feeds = feeds
  }

  /** `incoming` is the upgrade request, whose host and origin have been checked. */
  serve(link: WebSocket, incoming: Incoming): void {
    const outlet = new Outlet('{}')
    const open = new Map<number, () => void>()
    let isAlive = true
    const pings = setInterval(() => {
      if (!isAlive) link.terminate()
      isAlive = false
      link.ping()
    }, PING).unref()
    outlet.onCut = () => link.terminate()
    this.#feeds.keep(outlet)
    link.on('pong', () => (isAlive = true))
    link.on('error', () => link.terminate())
    link.on('close', () => {
      clearInterval(pings)
      outlet.cut()
      for (const end of open.values()) end()
    })
    link.on('message', data => {
      isAlive = true
      try {
        this.#take(incoming, outlet, open, fromJson(textOf(data), 100))
      } catch (error) {
        link.close(BROKEN, closeReason(error))
      }
    })
    outlet.push(`{"offer":"${this.#deps.offer()}"}`)
    void pump(outlet, link)
  }

  #take(outer: Incoming, outlet: Outlet, open: Map<number, () => void>, message: unknown): void {
    const wish = wishIn(message)
    const { of } = wish
    const before = open.get(of)
    if (wish.path === undefined) {
      open.delete(of)
      return before?.()
    }
    if (before !== undefined) throw new TypeError(`the number ${of} is taken`)
    if (open.size >= MAX_OPEN) {
      const detail = `${MAX_OPEN} feeds and calls on one WebSocket are the limit`
      const problem = this.#deps.problem(new Denied(429, 'too-many-requests', detail, { retryAfter: 1 }))
      return outlet.push(numberedText(of, { event: 'problem', data: toJson(problem) }))
    }
    const gone = new AbortController()
    open.set(of, () => gone.abort())
    const say = (said: Message): void => {
      if (gone.signal.aborted) return
      if (isLast(said)) open.delete(of)
      outlet.push(numberedText(of, said))
    }
    void (wish.args === undefined
      ? this.#follow(outer, wish, outlet, gone.signal, say)
      : this.#call(outer, wish, outlet, gone.signal, say).finally(outlet.runs()))
  }

  async #follow(
    outer: Incoming,
    wish: Wish,
    outlet: Outlet,
    gone: AbortSignal,
    say: (said: Message) => void,
  ): Promise<void> {
    const stop = await this.#routes.subscribe(outer, wish, outlet, gone, say)
    if (stop === undefined) return
    if (gone.aborted) stop()
    else gone.addEventListener('abort', stop)
  }

  async #call(
    outer: Incoming,
    { path, headers, args }: Wish,
    outlet: Outlet,
    gone: AbortSignal,
    say: (said: Message) => void,
  ): Promise<void> {
    const own = { ...headers, accept: 'application/json', 'content-type': 'application/json' }
    const inner = new InnerIncoming(outer, this.#deps.base + path, own, gone, toJson(args))
    try {
      await tell(await this.#deps.answer(inner), outlet, gone, say)
    } catch (error) {
      say({ event: 'problem', data: toJson(this.#deps.problem(error)) })
    }
  }
}

async function tell(
  { status, body }: Answer,
  outlet: Outlet,
  gone: AbortSignal,
  say: (said: Message) => void,
): Promise<void> {
  if (status >= 400) return say({ event: 'problem', data: body as string })
  if (!(body instanceof Values)) return say({ event: 'reply', ...(body !== undefined && { data: body as string }) })
  body.onCut = () => outlet.cut()
  if (gone.aborted) body.leave()
  gone.addEventListener('abort', () => body.leave())
  for (let said = await body.next(); said !== undefined; said = await body.next()) {
    say(said)
    await outlet.room()
    if (outlet.isOver) body.leave()
  }
}

/** As fast as the other end takes it. */
async function pump(outlet: Outlet, link: WebSocket): Promise<void> {
  for (let all = await outlet.take(); all !== undefined; all = await outlet.take()) {
    for (const text of all) {
      if (link.readyState !== link.OPEN) return
      await new Promise<void>(sent => link.send(text, () => sent()))
    }
  }
  link.close(AWAY)
}

/** The reason of a close frame has at most 123 bytes, and `ws` throws for a longer one. The text may quote the caller. */
const closeReason = (error: unknown): string => (error as Error).message.slice(0, 100).replaceAll(/[^ -~]/g, '?')

const textOf = (data: RawData): string =>
  (Array.isArray(data) ? Buffer.concat(data) : Buffer.from(data as Buffer)).toString()
