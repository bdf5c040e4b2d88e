// All feeds of a gateway: who follows what, by which connection.
//
// Invariants: a feed begins with an answer, so a refusal has its status. Each ends after a while, so that whoever
// follows is asked again who it is, and whether it may. When the gateway closes, all are told to come again. Nobody is
// beaten for by a timer of his own.
import { toJson } from '../client/value.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import type { Identity } from '../core/actors/caller.ts'
import type { Feeds } from '../core/feeds/feeds.ts'
import type { After } from '../core/feeds/history.ts'
import { asked } from './call.ts'
import type { Visit } from './entrance.ts'
import { FollowedActor } from './followed-actor.ts'
import type { Incoming } from './incoming.ts'
import type { Counts } from './limits.ts'
import type { Send, Start } from './live-answers.ts'
import { HEARTBEAT_INTERVAL_MS, isLast, type Outlet } from './outlet.ts'
import { Denied } from './problem.ts'
import { abandonStream, isReceiver, type Values } from './streamed-reply.ts'
import type { Receiver } from '../api/channel.ts'

const DEFAULT_FEED_LIFETIME_MS = 300_000
/** ms within which all come again that were told to by a gateway that closes. */
const AGAIN = 1_000
/** How long streamed replies and calls over WebSockets may go on after the gateway has closed. */
const CLOSE_TIMEOUT_MS = 10_000

/** A read whose reply is a stream: it is no live answer, and goes out as it is. */
export class Streamed extends Error {
  readonly values: Receiver<unknown>
  constructor(values: Receiver<unknown>) {
    super('the reply of this handler is a stream')
    this.values = values
  }
}

interface Open {
  readonly door: string
  readonly who: Identity | undefined
  /** ms, when it ends. */
  readonly until: number
  readonly say: Send
}

export class GatewayFeeds {
  readonly #feeds: Feeds
  readonly #counts: Counts
  readonly #problem: (error: unknown) => string
  readonly #actors = new Map<string, FollowedActor>()
  readonly #outlets = new Set<Outlet>()
  /** Streamed replies, with their callers. */
  readonly #replies = new Map<Values, Identity | undefined>()
  readonly #lines = new Map<string, Outlet>()
  readonly #open = new Set<Open>()
  readonly #lifetimeMs: number
  #dismissedAt = -Infinity
  #timer: NodeJS.Timeout | undefined

  constructor(
    feeds: Feeds,
    counts: Counts,
    problem: (error: unknown) => string,
    lifetimeMs: number = DEFAULT_FEED_LIFETIME_MS,
  ) {
    this.#lifetimeMs = lifetimeMs
    this.#feeds = feeds
    this.#counts = counts
    this.#problem = problem
  }

  /**
   * Sees to the signs of life of a connection, as long as it lasts. `line` is what the client calls it: a newer one of
   * that name takes its place, so that nobody is counted twice.
   */
  keep(outlet: Outlet, line?: string): void {
    this.#outlets.add(outlet)
    outlet.onEnd(() => this.#outlets.delete(outlet))
    if (line !== undefined) {
      this.#lines.get(line)?.cut()
      this.#lines.set(line, outlet)
      outlet.onEnd(() => this.#lines.get(line) === outlet && this.#lines.delete(line))
    }
    this.#timer ??= setInterval(() => this.#beat(), this.#beatIntervalMs).unref()
  }
  get #beatIntervalMs(): number {
    return Math.min(HEARTBEAT_INTERVAL_MS, this.#lifetimeMs / 10)
  }
  /** Counts a streamed reply, and lets `close` and `dismiss` end it. Over a limit, it ends the reply and throws Denied. */
  keepReply(reply: Values, { who, counted }: Visit, isLocal: boolean): void {
    try {
      const release = isLocal ? undefined : this.#counts.streams(counted)
      reply.onEnd = () => {
        release?.()
        this.#replies.delete(reply)
      }
    } catch (error) {
      reply.leave()
      throw error
    }
    this.#replies.set(reply, who)
    if (!isLocal) reply.watchReader()
  }
  /** Tells the feeds of these callers to reconnect, and cuts off their streamed replies. */
  dismiss(test: (who: Identity) => boolean): void {
    this.#dismissedAt = performance.now()
    for (const { who, say } of [...this.#open]) if (who !== undefined && test(who)) say({ event: 'again', data: '0' })
    for (const [reply, who] of [...this.#replies]) if (who !== undefined && test(who)) reply.cut()
  }
  #beat(): void {
    const now = performance.now()
    for (const outlet of this.#outlets) outlet.beat()
    for (const open of this.#open) if (open.until < now) open.say({ event: 'again', data: '0' })
    if (this.#outlets.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  /** The door of each feed. */
  get followed(): readonly string[] {
    return Array.from(this.#open, ({ door }) => door)
  }

  /**
   * Says what is followed to `say`, until that is ended by a message or by what this gives. Rejects with Denied,
   * Streamed, or why the actor does not let the caller follow.
   */
  async follow(
    visit: Visit,
    incoming: Incoming,
    args: readonly unknown[],
    outlet: Outlet,
    to: Send,
  ): Promise<() => void> {
    const { ref, who, shown, event } = visit
    if (event === undefined && shown?.isRead !== true)
      throw new Denied(405, 'method-not-allowed', 'this can be called, but not followed: only the reads of a door can')
    const ends = [this.#counts.follows(visit.counted)]
    let isStopped = false
    const stop = (): void => {
      isStopped = true
      for (const end of ends.splice(0).reverse()) end()
    }
    const say: Send = message => {
      if (isStopped) return
      if (isLast(message)) stop()
      to(message)
    }
    try {
      const actor = this.#of(ref)
      // spread, so that feeds that began together do not reconnect together; and ended by the last beat before their time
      const lifetimeMs = this.#lifetimeMs * (1 - Math.random() / 10) - this.#beatIntervalMs
      const open: Open = { door: visit.name, who, until: performance.now() + lifetimeMs, say }
      this.#open.add(open)
      ends.push(actor.hold(say), () => this.#open.delete(open))
      ends.push(outlet.onEnd(stop))
      // `identify` may have read a session that has been revoked since
      if (who !== undefined && visit.identifiedAt < this.#dismissedAt) say({ event: 'again', data: '0' })
      await actor.ready
      const { dismissals } = actor
      const start = isStopped ? undefined : await this.#prepare(actor, visit, incoming, args)
      if (!isStopped && who !== undefined) {
        ends.push(actor.pages.add(outlet, who, () => say({ event: 'again', data: '0' })))
        // the actor did not know this page yet, so a dismissal since `enter` has not tested it
        if (actor.dismissals !== dismissals) await enter(visit)
      }
      if (!isStopped) ends.push(start!(say))
    } catch (error) {
      const hasEnded = isStopped
      stop()
      if (!hasEnded || error instanceof Streamed) throw error
    }
    if (isStopped) stop() // what it has begun since then
    return stop
  }
  /** Asks the door's `enter`, and gets the first answer of a read. */
  async #prepare(actor: FollowedActor, visit: Visit, incoming: Incoming, args: readonly unknown[]): Promise<Start> {
    const { ref, who, shown, event } = visit
    await enter(visit)
    if (event !== undefined) {
      const after = afterOf(visit, incoming)
      return send => actor.events(event, after, send)
    }
    let isFirst = true
    const ask = async (caller: Identity | undefined): Promise<string> => {
      const reply = await asked(ref, shown!, args, { caller })
      if (!isReceiver(reply)) return toJson(reply)
      if (!isFirst) abandonStream(reply)
      throw new Streamed(reply)
    }
    const start = await actor.live.prepare(`${shown!.name} ${toJson(args)}`, ask, who)
    isFirst = false
    return start
  }

  #of(ref: ActorRef): FollowedActor {
    const { id } = ref
    let actor = this.#actors.get(id)
    if (actor === undefined) {
      const over = (): void => {
        if (this.#actors.get(id) === actor) this.#actors.delete(id)
      }
      actor = new FollowedActor(this.#feeds, ref, this.#problem, over)
      this.#actors.set(id, actor)
    }
    return actor
  }

  /** All are told to come again, which another gateway may answer. It takes new feeds afterwards. */
  close(): void {
    for (const { say } of [...this.#open]) say({ event: 'again', data: String(AGAIN) })
    for (const outlet of this.#outlets) outlet.end()
    for (const actor of this.#actors.values()) actor.close()
    const [outlets, replies] = [[...this.#outlets], [...this.#replies.keys()]]
    const cutOff = (): void => {
      for (const outlet of outlets) if (!outlet.isOver) outlet.cut()
      for (const reply of replies) if (this.#replies.has(reply)) reply.cut()
    }
    if (outlets.length + replies.length > 0) setTimeout(cutOff, CLOSE_TIMEOUT_MS).unref()
  }
}

async function enter({ door: { enter: name }, ref, who: caller }: Visit): Promise<void> {
  if (name === undefined) return
  const shown = { name, isRead: false, schemas: [], gives: undefined, limit: undefined }
  await asked(ref, shown, [], { caller })
}
function afterOf({ query }: Visit, incoming: Incoming): After {
  const last = incoming.header('last-event-id')
  if (last !== undefined && last !== '') return last
  const past = Number(query?.get('past') ?? 0)
  if (Number.isInteger(past) && past >= 0) return past
  throw new Denied(400, 'bad-request', 'past must be a whole number: how many events to begin with')
}
