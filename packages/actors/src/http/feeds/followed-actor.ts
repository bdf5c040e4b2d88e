// A gateway's subscription to one actor, shared by all callers that follow the actor. It passes events to each event
// feed, and change notices to live-answers.ts, which asks the actor again. pages.ts reports presence to the actor.
//
// Invariants:
// - The subscription lasts while a feed holds it, even one that is still starting, or a page is present, or a feed may resume.
// - An event is encoded as JSON once.
// - An event that a feed does not get is reported to it as `missed`.
// - If a dismissal may be lost, all pages must reconnect, and so be authorized again, before they get anything more.
import type { ActorRef } from '../../core/actors/ref.ts'
import { Expired, InvalidCall, messageOf } from '../../core/errors.ts'
import type { ThreadFeeds } from '../../core/feeds/feeds.ts'
import { type Following, type FeedUpdate, hasCopies } from '../../core/feeds/following.ts'
import { type ResumePoint, MAX_RETAINED_EVENTS, parseEventId, type FeedEvent } from '../../core/feeds/history.ts'
import type { FeedMessage } from './event-sink.ts'
import { LiveAnswers, REFRESH_DEADLINE_MS, type SendMessage } from './live-answers.ts'
import { Pages } from './pages.ts'
import { RecentEvents, RESUME_WINDOW_MS } from './recent-events.ts'
import { jsonOf } from '../values.ts'

/**
 * After the actor has emitted this many events that a subscriber did not ask for, the subscriber is sent the newest
 * event id anyway. Otherwise its resume point could drop out of the retained history before it reconnects.
 */
const MAX_SKIPPED_EVENTS = MAX_RETAINED_EVENTS / 4
/** Live answers are also read at this interval, as one may depend on other actors, a database or the time. */
const REREAD_INTERVAL_MS = 10_000

interface Listener {
  readonly name: string
  readonly send: SendMessage
  /** The number of events with other names that were skipped since this listener was last sent an event id. */
  skipped: number
}

export class FollowedActor {
  readonly live: LiveAnswers
  readonly pages: Pages
  /**
   * How often the actor has called `dismiss` to evict followers. If this changes while a feed starts, the feed's caller
   * is checked again.
   */
  dismissals = 0
  /** True once a feed has come through a door with `enter`, so that the actor decides who may follow it. */
  isGuarded = false
  readonly #id: string
  readonly #feeds: ThreadFeeds
  readonly #following: Following
  readonly #problem: (error: unknown) => string
  readonly #onClose: () => void
  /**
   * The send functions of all clients that follow this actor, also those still starting. While there is one, the
   * gateway keeps its shared subscription to the actor.
   */
  readonly #holders = new Set<SendMessage>()
  readonly #listeners = new Set<Listener>()
  /** The recent events of each name that a feed has followed. */
  readonly #recent = new Map<string, RecentEvents>()
  readonly #messages = new WeakMap<FeedEvent, FeedMessage>()
  readonly #ready = Promise.withResolvers<void>()
  readonly #rereads = setInterval(() => this.#tick(), REREAD_INTERVAL_MS).unref()
  #catchUp: Promise<unknown> = Promise.resolve()
  #nextCatchUp: Promise<void> | undefined
  /** Runs while a feed that was interrupted may come back. */
  #resumeTimer: NodeJS.Timeout | undefined
  #historyId = ''
  #isClosed = false

  /** `problem` logs an error, and turns it into the JSON that callers may see. */
  constructor(feeds: ThreadFeeds, ref: ActorRef, problem: (error: unknown) => string, onClose: () => void) {
    this.#id = ref.id
    this.#feeds = feeds
    this.#problem = problem
    this.#onClose = onClose
    this.#following = feeds.follow(
      ref,
      MAX_RETAINED_EVENTS,
      update => this.#receive(update),
      error => this.#fail(error),
    )
    this.live = new LiveAnswers(
      () => this.#following.arm(),
      problem,
      () => this.#awaitDismissals(),
    )
    this.pages = new Pages(this.#following, () => this.#closeIfUnused())
    this.#ready.promise.catch(() => {}) // feeds that await `ready` still get the error
    void this.#following.begin()
  }

  /** Resolves when the actor has confirmed the subscription. Rejects if it cannot be followed. */
  get ready(): Promise<void> {
    return this.#ready.promise
  }
  /** Returns the ref for `enter` and live reads. They must not reach a copy that lags behind the followed one. */
  refFor(ref: ActorRef): ActorRef {
    return hasCopies(ref) ? this.#following.asFollower(ref) : ref
  }
  /**
   * Resolves when the pages that the actor has dismissed so far are gone. A reply can overtake a dismissal, or come from
   * a successor that does not know the pages. All who call during one round trip share the next.
   */
  #awaitDismissals(): Promise<void> | undefined {
    if (!this.isGuarded) return undefined
    return (this.#nextCatchUp ??= this.#catchUp.then(() => {
      const caughtUp = this.#following.catchUp(REFRESH_DEADLINE_MS)
      this.#nextCatchUp = undefined
      this.#catchUp = caughtUp.catch(() => {})
      return caughtUp
    }))
  }
  /** Keeps the subscription until the returned function is called. `send` gets the problem if the actor is lost. */
  hold(send: SendMessage): () => void {
    this.#holders.add(send)
    return () => {
      this.#holders.delete(send)
      this.#closeIfUnused()
    }
  }
  /** Keeps the subscription for RESUME_WINDOW_MS, so that a feed that has to reconnect misses no event. */
  expectResume(): void {
    if (this.#isClosed) return
    clearTimeout(this.#resumeTimer)
    this.#resumeTimer = setTimeout(() => {
      this.#resumeTimer = undefined
      this.#closeIfUnused()
    }, RESUME_WINDOW_MS).unref()
  }
  #closeIfUnused(): void {
    if (this.#holders.size === 0 && this.pages.isEmpty && this.#resumeTimer === undefined) this.close()
  }
  #tick(): void {
    this.live.changed()
    for (const recent of this.#recent.values()) recent.trim()
  }
  #fail(error: Error): void {
    // A successor of the actor may be in a long turn. The next renewal subscribes again.
    if (error instanceof Expired && this.#historyId !== '') return
    this.#ready.reject(error)
    // until the actor has confirmed the subscription, clients get the error through the `ready` promise instead
    const data = this.#historyId === '' ? undefined : this.#problem(error)
    if (data !== undefined) for (const send of [...this.#holders]) send({ event: 'problem', data })
    this.close()
  }
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    clearInterval(this.#rereads)
    clearTimeout(this.#resumeTimer)
    this.#ready.resolve()
    this.#feeds.end(this.#following)
    this.pages.dismiss(() => true)
    this.#onClose()
  }

  // ── events ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Sends the events of that name from `after` on, until the returned function is called. Await `ready` first. */
  events(name: string, after: ResumePoint, send: SendMessage): () => void {
    const history = this.#following.history!
    const { number, missed } = history.since(typeof after === 'number' ? this.#distanceTo(name, after) : after)
    const id = history.idOf(number)
    const listener = { name, send, skipped: 0 }
    const resumed = missed ? this.#recentAfter(name, after as string) : undefined
    if (resumed !== undefined) for (const message of [{ id: after as string }, ...resumed]) send(message)
    else send(missed ? { event: 'missed', id, data: 'true' } : { id })
    const events = history.after(number)
    if (!this.#recent.has(name)) {
      this.#recent.set(name, new RecentEvents(number))
      this.#record(events, name)
    }
    this.#deliver(listener, events)
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
  /** Returns the events of that name after the id, or undefined if this gateway does not have them all. */
  #recentAfter(name: string, id: string): FeedMessage[] | undefined {
    const history = this.#following.history!
    const [generation, number] = parseEventId(id)
    const isKnown = generation === history.born && id === history.idOf(number) && number <= history.last
    return isKnown ? this.#recent.get(name)?.after(number) : undefined
  }
  /** Adds the newest events of the history to the recent ones: those of `only`, or of all names that are followed. */
  #record(events: readonly FeedEvent[], only?: string): void {
    const history = this.#following.history!
    let number = history.last - events.length
    for (const event of events) {
      const recent = (only ?? event[0]) === event[0] ? this.#recent.get(event[0]) : undefined
      number++
      recent?.add(number, this.#messages.get(event) ?? this.#encode(event, history.idOf(number)))
    }
  }
  /** Returns how far to go back in the history, in events of any name, to include `count` events of this name. */
  #distanceTo(name: string, count: number): number {
    const { kept } = this.#following.history!
    let at = kept.length
    for (let left = count; left > 0 && at > 0; at--) if (kept[at - 1]![0] === name) left--
    return kept.length - at
  }
  /**
   * Sends the listener its events. `events` must be the newest ones of the history, because their ids follow from that.
   */
  #deliver(listener: Listener, events: readonly FeedEvent[]): void {
    const history = this.#following.history!
    let number = history.last - events.length
    for (const event of events) {
      number++
      listener.skipped++
      if (event[0] !== listener.name) continue
      listener.skipped = 0
      listener.send(this.#messages.get(event) ?? this.#encode(event, history.idOf(number)))
    }
    if (listener.skipped < MAX_SKIPPED_EVENTS) return
    listener.skipped = 0
    listener.send({ id: history.id })
  }
  /** Makes the message that all listeners get for an event: `missed`, if it cannot be encoded. The reason is logged. */
  #encode(event: FeedEvent, id: string): FeedMessage {
    let message: FeedMessage
    try {
      message = { id, data: jsonOf(event[1], 'event') }
    } catch (error) {
      this.#problem(new InvalidCall(`${this.#id}: pages have missed an event '${event[0]}': ${messageOf(error)}`))
      message = { event: 'missed', id, data: 'true' }
    }
    this.#messages.set(event, message)
    return message
  }

  #receive({ events, missed, changed, out, testedUpTo, mayLackDismissal }: FeedUpdate): void {
    const history = this.#following.history!
    const isSuccessor = history.born !== this.#historyId
    this.#historyId = history.born
    this.#ready.resolve()
    const id = history.idOf(history.last - events.length)
    if (missed || isSuccessor)
      for (const name of this.#recent.keys()) this.#recent.set(name, new RecentEvents(history.last - events.length))
    this.#record(events)
    for (const listener of this.#listeners) {
      if (missed) listener.send({ event: 'missed', id, data: 'true' })
      else if (isSuccessor) listener.send({ id })
    }
    if (mayLackDismissal) {
      this.dismissals++
      this.pages.interruptAbove(0)
    }
    for (const listener of this.#listeners) this.#deliver(listener, events)
    if (out.length > 0 || testedUpTo !== undefined) {
      this.dismissals++
      const dismissed = new Set(out)
      this.pages.dismiss(number => dismissed.has(number))
      this.pages.interruptAbove(testedUpTo ?? Infinity)
    }
    if (changed || missed) this.live.changed()
  }
}
