// The live answers of one actor at one gateway.
//
// Invariants:
// - The actor is armed before each question, and a change that is reported while a question is open causes another one.
//   So the last answer is never older than the last change.
// - Callers share an answer unless its handler has looked at who calls.
// - Each answer is asked for by itself, at most once in MIN_INTERVAL_MS, so a slow read does not delay the others.
import { toJson } from '../client/value.ts'
import { ANYBODY, hasLooked, type Identity } from '../core/actors/caller.ts'
import type { Message } from './outlet.ts'

const MIN_INTERVAL_MS = 50

/** Sends a message of one feed to its caller. */
export type Send = (message: Message) => void
/** Asks for a live answer in somebody's name, and returns it as JSON. */
export type Ask = (caller: Identity | undefined) => Promise<string>
/** Starts a feed that has been prepared, and returns the function that stops it. */
export type Start = (send: Send) => () => void

interface Live {
  readonly key: string
  readonly ask: () => Promise<string>
  readonly subscribers: Set<Send>
  answer: string
  /** The number of changes that had been reported when the answer was asked for. */
  version: number
  askedAt: number
  /** Set from when a question is planned until it is answered. */
  timer: NodeJS.Timeout | undefined
}

export class LiveAnswers {
  /** Only those that have subscribers. */
  readonly #all = new Map<string, Live>()
  readonly #arm: () => void
  readonly #problem: (error: unknown) => string
  #version = 0

  /** `arm` asks the actor to report its next change. `problem` turns an error into the JSON that callers may see. */
  constructor(arm: () => void, problem: (error: unknown) => string) {
    this.#arm = arm
    this.#problem = problem
  }

  /** Gets the first answer to a question. Rejects with the error of the read. */
  async prepare(question: string, ask: Ask, who: Identity | undefined): Promise<Start> {
    const personal = `${question} ${who === undefined ? '' : toJson(who)}`
    const live =
      this.#all.get(question) ??
      this.#all.get(personal) ??
      (await this.#first(question, () => ask(ANYBODY)).catch((error: unknown) => {
        if (!hasLooked(error)) throw error
        return this.#first(personal, () => ask(who))
      }))
    return send => this.#subscribe(live, send)
  }
  async #first(key: string, ask: () => Promise<string>): Promise<Live> {
    const version = this.#version
    const askedAt = performance.now()
    this.#arm()
    return { key, ask, subscribers: new Set(), answer: await ask(), version, askedAt, timer: undefined }
  }
  #subscribe(prepared: Live, send: Send): () => void {
    const live = this.#all.get(prepared.key) ?? prepared // somebody may have asked the same meanwhile
    this.#all.set(live.key, live)
    live.subscribers.add(send)
    send({ data: live.answer })
    this.#plan(live)
    return () => {
      if (live.subscribers.delete(send) && live.subscribers.size === 0) this.#remove(live)
    }
  }
  #remove(live: Live): void {
    if (this.#all.get(live.key) === live) this.#all.delete(live.key)
  }

  /** The actor has reported that something may have changed. */
  changed(): void {
    this.#version++
    for (const live of this.#all.values()) this.#plan(live)
  }
  #plan(live: Live): void {
    if (live.timer !== undefined || live.version === this.#version) return
    const wait = Math.max(0, live.askedAt + MIN_INTERVAL_MS - performance.now())
    live.timer = setTimeout(() => void this.#refresh(live), wait).unref()
  }
  async #refresh(live: Live): Promise<void> {
    try {
      if (live.subscribers.size === 0) return
      const version = this.#version
      live.askedAt = performance.now()
      this.#arm()
      const answer = await live.ask()
      live.version = version
      if (answer === live.answer) return
      live.answer = answer
      for (const send of live.subscribers) send({ data: answer })
    } catch (error) {
      this.#remove(live)
      // an answer that was shared depends on the caller by now: each one asks again for itself
      const last: Message = hasLooked(error)
        ? { event: 'again', data: '0' }
        : { event: 'problem', data: this.#problem(error) }
      for (const send of [...live.subscribers]) send(last)
    } finally {
      live.timer = undefined
      if (live.subscribers.size > 0) this.#plan(live)
    }
  }
}
