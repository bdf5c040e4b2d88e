// The live answers of one actor at one gateway. A live answer is the reply of a read, sent again when it changes.
//
// Invariants:
// - A change notice is requested before each read, and a notice that arrives during a read causes another read. So the
//   last answer is never older than the last change.
// - Callers share an answer unless its handler has accessed the caller's identity.
// - A new answer is sent only after the dismissals that have preceded it.
// - Each answer is refreshed by itself, at most once in MIN_INTERVAL_MS, so a slow read does not delay the others.
import type { Identity } from '../../core/actors/caller.ts'
import { ANYBODY, hasReadCaller } from '../../core/behaviors/shared-ask.ts'
import type { FeedMessage } from './event-sink.ts'
import { keyOf } from '../values.ts'

const MIN_INTERVAL_MS = 50
/** How long a refresh may wait behind the actor's turns. No caller waits for it, and the last answer stays valid. */
export const REFRESH_DEADLINE_MS = 300_000

/** Sends a message of one feed to its caller. */
export type SendMessage = (message: FeedMessage) => void
/** Calls a read-only handler on behalf of a caller, and returns the reply as JSON. */
export type ReadAsCaller = (caller: Identity | undefined) => Promise<string>
/** Starts a feed that has been prepared, and returns the function that stops it. */
export type StartFeed = (send: SendMessage) => () => void

interface LiveAnswer {
  readonly key: string
  readonly ask: () => Promise<string>
  readonly subscribers: Set<SendMessage>
  answer: string
  /**
   * How many state changes the actor had reported when this cached reply was requested. If more follow, it is stale.
   */
  version: number
  askedAt: number
  /** The refresh timer. It stays set from when a read is scheduled until the read has replied. */
  timer: NodeJS.Timeout | undefined
}

export class LiveAnswers {
  /** The live queries (read-only calls whose reply is pushed again on each change) that have subscribers, by key. */
  readonly #all = new Map<string, LiveAnswer>()
  readonly #arm: () => void
  readonly #problem: (error: unknown) => string
  readonly #awaitDismissals: (() => Promise<void> | undefined) | undefined
  #version = 0

  /** `arm` asks the actor to report its next change. `problem` turns an error into the JSON that callers may see. */
  constructor(arm: () => void, problem: (error: unknown) => string, awaitDismissals?: () => Promise<void> | undefined) {
    this.#awaitDismissals = awaitDismissals
    this.#arm = arm
    this.#problem = problem
  }

  /**
   * Runs a live query for the first time, and returns the function that starts pushing its results. Rejects with the
   * handler's error.
   */
  async prepare(question: string, ask: ReadAsCaller, who: Identity | undefined): Promise<StartFeed> {
    const personal = `${question} ${who === undefined ? '' : keyOf(who)}`
    const live =
      this.#all.get(question) ??
      this.#all.get(personal) ??
      (await this.#firstAnswer(question, () => ask(ANYBODY)).catch((error: unknown) => {
        if (!hasReadCaller(error)) throw error
        return this.#firstAnswer(personal, () => ask(who))
      }))
    return send => this.#subscribe(live, send)
  }
  async #firstAnswer(key: string, ask: () => Promise<string>): Promise<LiveAnswer> {
    const version = this.#version
    const askedAt = performance.now()
    this.#arm()
    const answer = await ask()
    await this.#awaitDismissals?.()
    return { key, ask, subscribers: new Set(), answer, version, askedAt, timer: undefined }
  }
  #subscribe(prepared: LiveAnswer, send: SendMessage): () => void {
    // another caller may have subscribed to the same read meanwhile
    const live = this.#all.get(prepared.key) ?? prepared
    this.#all.set(live.key, live)
    live.subscribers.add(send)
    send({ data: live.answer, isAnswer: true })
    this.#scheduleRefresh(live)
    return () => {
      if (live.subscribers.delete(send) && live.subscribers.size === 0) this.#remove(live)
    }
  }
  #remove(live: LiveAnswer): void {
    if (this.#all.get(live.key) === live) this.#all.delete(live.key)
  }

  /** Schedules a refresh of all answers. Call it when the actor reports that its state may have changed. */
  changed(): void {
    this.#version++
    for (const live of this.#all.values()) this.#scheduleRefresh(live)
  }
  #scheduleRefresh(live: LiveAnswer): void {
    if (live.timer !== undefined || live.version === this.#version) return
    const wait = Math.max(0, live.askedAt + MIN_INTERVAL_MS - performance.now())
    live.timer = setTimeout(() => void this.#refresh(live), wait).unref()
  }
  async #refresh(live: LiveAnswer): Promise<void> {
    try {
      if (live.subscribers.size === 0) return
      const version = this.#version
      live.askedAt = performance.now()
      this.#arm()
      const answer = await live.ask()
      live.version = version
      if (answer === live.answer) return
      await this.#awaitDismissals?.()
      live.answer = answer
      for (const send of live.subscribers) send({ data: answer, isAnswer: true })
    } catch (error) {
      this.#remove(live)
      // if a query whose result clients share has now read the caller's identity, each must resubscribe for its own
      const last: FeedMessage = hasReadCaller(error)
        ? { event: 'again', data: '0' }
        : { event: 'problem', data: this.#problem(error) }
      for (const send of [...live.subscribers]) send(last)
    } finally {
      live.timer = undefined
      if (live.subscribers.size > 0) this.#scheduleRefresh(live)
    }
  }
}
