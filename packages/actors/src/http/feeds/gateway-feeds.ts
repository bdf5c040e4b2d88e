// Tracks all feeds of a gateway: their callers, their actors and their connections.
//
// Invariants:
// - A feed starts before its response is sent, so a refusal gets its own HTTP status.
// - Each feed has a limited lifetime, so that its caller is authenticated and authorized again.
// - When the gateway closes, all clients are asked to reconnect.
// - One timer sends the heartbeats of all connections.
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Identity } from '../../core/actors/caller.ts'
import type { ThreadFeeds } from '../../core/feeds/feeds.ts'
import type { ResumePoint } from '../../core/feeds/history.ts'
import { askHandler } from '../calls/call.ts'
import type { AuthorizedRequest } from '../access/access-control.ts'
import type { CallerPredicate } from '../access/dismissals.ts'
import { enter } from '../access/enter.ts'
import { FollowedActor } from './followed-actor.ts'
import type { Incoming } from '../incoming.ts'
import type { Limiter } from '../access/limits.ts'
import { REFRESH_DEADLINE_MS, type SendMessage, type StartFeed } from './live-answers.ts'
import { HEARTBEAT_INTERVAL_MS, isLast, type EventSink } from './event-sink.ts'
import { Denied } from '../problem.ts'
import { CLOSE_TIMEOUT_MS } from '../calls/open-replies.ts'
import { abandonStream, isReceiver } from '../calls/streamed-reply.ts'
import type { Receiver } from '../../api/channel.ts'
import { jsonOf, keyOf } from '../values.ts'

const DEFAULT_FEED_LIFETIME_MS = 300_000
/** The clients of a closing gateway reconnect at a random time within this window. */
const RECONNECT_WINDOW_MS = 1_000

/**
 * Thrown when a caller subscribes to a read handler whose reply is a stream, which cannot be refreshed as a live
 * answer. It carries the stream, so that the route can send or abandon it.
 */
export class ReplyIsStream extends Error {
  readonly values: Receiver<unknown>
  constructor(values: Receiver<unknown>) {
    super('the reply of this handler is a stream')
    this.values = values
  }
}

interface OpenFeed {
  readonly door: string
  readonly who: Identity | undefined
  /**
   * When this subscription expires, so that its client must reconnect and authenticate again, by `performance.now()`.
   */
  readonly until: number
  readonly send: SendMessage
}

export class GatewayFeeds {
  readonly #feeds: ThreadFeeds
  readonly #limiter: Limiter
  readonly #problem: (error: unknown) => string
  readonly #actors = new Map<string, FollowedActor>()
  readonly #sinks = new Set<EventSink>()
  readonly #sinksById = new Map<string, EventSink>()
  readonly #open = new Set<OpenFeed>()
  readonly #lifetimeMs: number
  #timer: NodeJS.Timeout | undefined

  constructor(
    feeds: ThreadFeeds,
    limiter: Limiter,
    problem: (error: unknown) => string,
    lifetimeMs: number = DEFAULT_FEED_LIFETIME_MS,
  ) {
    this.#lifetimeMs = lifetimeMs
    this.#feeds = feeds
    this.#limiter = limiter
    this.#problem = problem
  }

  /**
   * Sends heartbeats on a connection until it ends. `connectionId` is the client's id for it. A newer connection with
   * the same id replaces the older one, so that the client's feeds are not counted twice.
   */
  addSink(sink: EventSink, connectionId?: string): void {
    this.#sinks.add(sink)
    sink.line = connectionId
    sink.onEnd(() => this.#sinks.delete(sink))
    if (connectionId !== undefined) {
      this.#sinksById.get(connectionId)?.cut()
      this.#sinksById.set(connectionId, sink)
      sink.onEnd(() => this.#sinksById.get(connectionId) === sink && this.#sinksById.delete(connectionId))
    }
    this.#timer ??= setInterval(() => this.#sendHeartbeats(), this.#beatIntervalMs).unref()
  }
  get #beatIntervalMs(): number {
    return Math.min(HEARTBEAT_INTERVAL_MS, this.#lifetimeMs / 10)
  }
  /** Returns the lifetime of a new feed. It has jitter, so that feeds do not reconnect together. */
  nextLifetimeMs(): number {
    return this.#lifetimeMs * (1 - Math.random() / 10)
  }
  /** Tells the feeds of the callers that pass `test` to reconnect. */
  dismiss(test: CallerPredicate): void {
    for (const { who, send } of [...this.#open]) if (who !== undefined && test(who)) send({ event: 'again', data: '0' })
  }
  #sendHeartbeats(): void {
    const now = performance.now()
    for (const sink of this.#sinks) sink.sendHeartbeat()
    for (const open of this.#open) if (open.until < now) open.send({ event: 'again', data: '0' })
    if (this.#sinks.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  /** For each open subscription, the name of the exposed endpoint (door) that it follows. The metrics count these. */
  get followed(): readonly string[] {
    return Array.from(this.#open, ({ door }) => door)
  }

  /**
   * Starts a feed that passes its messages to `to`, until a final message or a call of the returned function. Rejects
   * with Denied, with ReplyIsStream, or with the error with which the actor refuses the caller.
   */
  async follow(
    request: AuthorizedRequest,
    incoming: Incoming,
    args: readonly unknown[],
    sink: EventSink,
    to: SendMessage,
  ): Promise<() => void> {
    const { ref, who, handler, event } = request
    if (event === undefined && handler?.isRead !== true)
      throw new Denied(405, 'method-not-allowed', 'this can be called, but not followed: only the reads of a door can')
    const cleanups = [this.#limiter.countFeed(request.limitKey)]
    let isStopped = false
    let onInterrupt: (() => void) | undefined
    const stop = (): void => {
      if (sink.isEnding && !isStopped) onInterrupt?.()
      isStopped = true
      for (const end of cleanups.splice(0).reverse()) end()
    }
    const send: SendMessage = message => {
      if (isStopped) return
      if (message.event === 'again') onInterrupt?.()
      if (isLast(message)) stop()
      to(message)
    }
    try {
      const actor = this.#followedActorOf(ref)
      const lifetimeMs = this.nextLifetimeMs() - this.#beatIntervalMs // the expiry is noticed at a heartbeat
      const open: OpenFeed = { door: request.name, who, until: performance.now() + lifetimeMs, send }
      this.#open.add(open)
      cleanups.push(actor.hold(send), () => this.#open.delete(open))
      cleanups.push(sink.onEnd(stop))
      if (request.dismissals.names(who)) send({ event: 'again', data: '0' })
      if (request.door.enter !== undefined) actor.isGuarded = true
      await actor.ready
      const { dismissals } = actor
      const start = isStopped ? undefined : await this.#prepare(actor, request, incoming, args)
      if (!isStopped && who !== undefined) {
        cleanups.push(actor.pages.add(sink.line ?? sink, who, () => send({ event: 'again', data: '0' })))
        // the actor evicted subscribers while this one was not yet registered, so repeat its admission check (`enter`)
        if (actor.dismissals !== dismissals) await enter(request, { ref: actor.refFor(ref) })
      }
      if (!isStopped) cleanups.push(start!(send))
      if (event !== undefined) onInterrupt = () => actor.expectResume()
    } catch (error) {
      const hasEnded = isStopped
      stop()
      if (!hasEnded || error instanceof ReplyIsStream) throw error
    }
    if (isStopped) stop() // release what was registered after the first stop
    return stop
  }
  /**
   * Prepares a subscription: calls the actor's admission handler (`enter`), and fetches the first result of a live
   * query. Returns the function that starts sending.
   */
  async #prepare(
    actor: FollowedActor,
    request: AuthorizedRequest,
    incoming: Incoming,
    args: readonly unknown[],
  ): Promise<StartFeed> {
    const { ref, who, handler, event } = request
    await enter(request, { ref: actor.refFor(ref) })
    if (event !== undefined) {
      const after = startPositionOf(request, incoming)
      return send => actor.events(event, after, send)
    }
    let isFirst = true
    const ask = async (caller: Identity | undefined): Promise<string> => {
      const limits = isFirst ? { caller } : { caller, deadline: REFRESH_DEADLINE_MS }
      const reply = await askHandler(actor.refFor(ref), handler!, args, limits)
      if (!isReceiver(reply)) return jsonOf(reply, 'reply')
      if (!isFirst) abandonStream(reply)
      throw new ReplyIsStream(reply)
    }
    const start = await actor.live.prepare(`${handler!.name} ${keyOf(args)}`, ask, who)
    isFirst = false
    return start
  }

  #followedActorOf(ref: ActorRef): FollowedActor {
    const { id } = ref
    let actor = this.#actors.get(id)
    if (actor === undefined) {
      const onClose = (): void => {
        if (this.#actors.get(id) === actor) this.#actors.delete(id)
      }
      actor = new FollowedActor(this.#feeds, ref, this.#problem, onClose)
      this.#actors.set(id, actor)
    }
    return actor
  }

  /** Asks all clients to reconnect, possibly to another gateway. New feeds are still accepted afterwards. */
  close(): void {
    for (const { send } of [...this.#open]) send({ event: 'again', data: String(RECONNECT_WINDOW_MS) })
    for (const sink of this.#sinks) sink.end()
    for (const actor of this.#actors.values()) actor.close()
    const sinks = [...this.#sinks]
    if (sinks.length > 0) setTimeout(() => sinks.forEach(sink => sink.hasEnded || sink.cut()), CLOSE_TIMEOUT_MS).unref()
  }
}

function startPositionOf({ query }: AuthorizedRequest, incoming: Incoming): ResumePoint {
  const last = incoming.header('last-event-id')
  if (last !== undefined && last !== '') return last
  const past = Math.min(Number(query?.get('past') ?? 0), Number.MAX_SAFE_INTEGER)
  if (Number.isInteger(past) && past >= 0) return past
  throw new Denied(400, 'bad-request', 'past must be a whole number: how many events to begin with')
}
