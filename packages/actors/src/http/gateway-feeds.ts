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
import { FollowedActor, type Say } from './followed-actor.ts'
import type { Incoming } from './incoming.ts'
import type { Counts } from './limits.ts'
import type { Message, Outlet } from './outlet.ts'
import { Denied } from './problem.ts'
import { isReceiver } from './streamed-reply.ts'
import type { Receiver } from '../api/channel.ts'

/** ms between two signs of life; and for which somebody may follow before being asked again. */
const [BEAT, RENEW] = [15_000, 300_000]
/** ms within which all come again that were told to by a gateway that closes. */
const AGAIN = 1_000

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
  /** ms, when it ends. */
  readonly until: number
  say(message: Message): void
}

export class GatewayFeeds {
  readonly #feeds: Feeds
  readonly #counts: Counts
  readonly #problem: (error: unknown) => string
  readonly #actors = new Map<string, FollowedActor>()
  readonly #outlets = new Set<Outlet>()
  readonly #lines = new Map<string, Outlet>()
  readonly #open = new Set<Open>()
  #timer: NodeJS.Timeout | undefined

  constructor(feeds: Feeds, counts: Counts, problem: (error: unknown) => string) {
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
    this.#timer ??= setInterval(() => this.#beat(), BEAT).unref()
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
    to: Say,
  ): Promise<() => void> {
    const { door, ref, who, shown, event } = visit
    if (event === undefined && shown?.isRead !== true)
      throw new Denied(405, 'method-not-allowed', 'this can be called, but not followed: only the reads of a door can')
    const ends = [this.#counts.follows(visit.counted)]
    const stop = (): void => {
      for (const end of ends.splice(0)) end()
    }
    const say: Say = message => {
      const isLast = message.event === 'again' || message.event === 'problem' || message.event === 'end'
      if (isLast) stop()
      to(message)
    }
    try {
      if (door.enter !== undefined) await enter(ref, door.enter, who)
      const actor = this.#of(ref)
      if (event === undefined) {
        const ask = async (caller: Identity | undefined): Promise<string> => {
          const reply = await asked(ref, shown!, args, { caller })
          if (isReceiver(reply)) throw new Streamed(reply)
          return toJson(reply)
        }
        ends.push(await actor.live(`${shown!.name} ${toJson(args)}`, ask, who, say))
      } else ends.push(await actor.events(event, afterOf(visit, incoming), say))
      ends.push(actor.come(outlet, who, () => say({ event: 'again', data: '0' })))
    } catch (error) {
      stop()
      throw error
    }
    const open: Open = { door: visit.name, until: performance.now() + RENEW * (1 - Math.random() / 10), say }
    this.#open.add(open)
    ends.push(() => this.#open.delete(open))
    ends.push(outlet.onEnd(stop))
    if (outlet.isOver) stop() // it has gone meanwhile
    return stop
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

  /** All are told to come again, which another gateway may answer. */
  close(): void {
    for (const { say } of this.#open) say({ event: 'again', data: String(AGAIN) })
    for (const outlet of this.#outlets) outlet.end()
    for (const actor of this.#actors.values()) actor.close()
    clearInterval(this.#timer)
  }
}

async function enter(ref: ActorRef, name: string, caller: Identity | undefined): Promise<void> {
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
