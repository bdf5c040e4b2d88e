// An actor that some callers follow, as one gateway has it: it follows the actor once for all of them.
//
//   actor ── events, and notices of change ──▶ this ──▶ each feed of events
//     ▲                                         └─▶ live-answers.ts: asks again ──▶ each live answer
//     └── who is here: pages.ts
//
// Invariants: it follows for as long as a feed holds it, also one that is still starting, or a page is here. An event
// is turned into JSON once. An event that a feed does not get is reported to it as `missed`.
import { toJson } from '../client/value.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { InvalidCall, words } from '../core/errors.ts'
import type { Feeds } from '../core/feeds/feeds.ts'
import type { Following, Heard } from '../core/feeds/following.ts'
import { type After, KEPT, type Said } from '../core/feeds/history.ts'
import { LiveAnswers, type Send } from './live-answers.ts'
import { Pages } from './pages.ts'

/** A feed gets a newer id after so many events of other names, so that its id is still known when it reconnects. */
const MAX_SKIPPED_EVENTS = KEPT / 4

interface Listener {
  readonly name: string
  readonly send: Send
  /** Events of other names since the last id that it got. */
  skipped: number
}

export class FollowedActor {
  readonly live: LiveAnswers
  readonly pages: Pages
  /** How often the actor has called `dismiss`. A caller that was let in before the last time must ask again. */
  dismissals = 0
  readonly #id: string
  readonly #feeds: Feeds
  readonly #following: Following
  readonly #problem: (error: unknown) => string
  readonly #onClose: () => void
  /** All feeds, from before they start. */
  readonly #holders = new Set<Send>()
  readonly #listeners = new Set<Listener>()
  readonly #texts = new WeakMap<Said, string | undefined>()
  readonly #ready = Promise.withResolvers<void>()
  #born = ''
  #isClosed = false

  /** `problem` logs an error, and turns it into the JSON that callers may see. */
  constructor(feeds: Feeds, ref: ActorRef, problem: (error: unknown) => string, onClose: () => void) {
    this.#id = ref.id
    this.#feeds = feeds
    this.#problem = problem
    this.#onClose = onClose
    this.#following = feeds.follow(
      ref,
      KEPT,
      heard => this.#hear(heard),
      error => this.#fail(error),
    )
    this.live = new LiveAnswers(() => this.#following.arm(), problem)
    this.pages = new Pages(this.#following, () => this.#closeIfUnused())
    this.#ready.promise.catch(() => {}) // whoever waits is told
    void this.#following.begin()
  }

  /** Resolves when the actor has answered. Rejects if it cannot be followed. */
  get ready(): Promise<void> {
    return this.#ready.promise
  }
  /** Keeps it following until the returned function is called. `send` gets the problem if the actor is lost. */
  hold(send: Send): () => void {
    this.#holders.add(send)
    return () => {
      this.#holders.delete(send)
      this.#closeIfUnused()
    }
  }
  #closeIfUnused(): void {
    if (this.#holders.size === 0 && this.pages.isEmpty) this.close()
  }
  #fail(error: Error): void {
    this.#ready.reject(error)
    // before the first answer, each feed gets the error from `ready`
    const data = this.#born === '' ? undefined : this.#problem(error)
    if (data !== undefined) for (const send of [...this.#holders]) send({ event: 'problem', data })
    this.close()
  }
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#ready.resolve()
    this.#feeds.end(this.#following)
    this.pages.dismiss(() => true)
    this.#onClose()
  }

  // ── events ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Sends the events of that name from `after` on, until the returned function is called. It must be `ready`. */
  events(name: string, after: After, send: Send): () => void {
    const history = this.#following.history!
    const { number, missed } = history.since(typeof after === 'number' ? this.#reach(name, after) : after)
    const id = history.idOf(number)
    const listener = { name, send, skipped: 0 }
    send(missed ? { event: 'missed', id, data: 'true' } : { id })
    this.#deliver(listener, history.after(number))
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
  /** How many events back are so many of that name. */
  #reach(name: string, count: number): number {
    const { kept } = this.#following.history!
    let at = kept.length
    for (let left = count; left > 0 && at > 0; at--) if (kept[at - 1]![0] === name) left--
    return kept.length - at
  }
  /** `events` are the newest ones of the history. */
  #deliver(listener: Listener, events: readonly Said[]): void {
    const history = this.#following.history!
    for (const [at, said] of events.entries()) {
      listener.skipped++
      if (said[0] !== listener.name) continue
      const id = history.idOf(history.last - events.length + at + 1)
      const data = this.#textOf(said)
      listener.skipped = 0
      listener.send(data === undefined ? { event: 'missed', id, data: 'true' } : { id, data })
    }
    if (listener.skipped < MAX_SKIPPED_EVENTS) return
    listener.skipped = 0
    listener.send({ id: history.id })
  }
  /** Undefined for an event that has no form in JSON. The log has the reason, once. */
  #textOf(said: Said): string | undefined {
    if (this.#texts.has(said)) return this.#texts.get(said)
    let text: string | undefined
    try {
      text = toJson(said[1])
    } catch (error) {
      this.#problem(new InvalidCall(`${this.#id}: pages have missed an event '${said[0]}': ${words(error)}`))
    }
    this.#texts.set(said, text)
    return text
  }

  #hear({ events, missed, changed, out, testedUpTo }: Heard): void {
    const history = this.#following.history!
    const isSuccessor = history.born !== this.#born
    this.#born = history.born
    this.#ready.resolve()
    const id = history.idOf(history.last - events.length)
    for (const listener of this.#listeners) {
      if (missed) listener.send({ event: 'missed', id, data: 'true' })
      else if (isSuccessor) listener.send({ id })
      this.#deliver(listener, events)
    }
    if (out.length > 0 || testedUpTo !== undefined) {
      this.dismissals++
      const dismissed = new Set(out)
      this.pages.dismiss(number => dismissed.has(number))
      this.pages.interruptAbove(testedUpTo ?? Infinity)
    }
    if (changed || missed) this.live.changed()
  }
}
