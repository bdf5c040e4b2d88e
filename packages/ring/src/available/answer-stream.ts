// Sends one node the answers with which it catches up, as fast as the link takes them.
//
//   answers, one for each shard ─▶ parts of a limited size ─▶ a window of parts that the other host has not confirmed
//
// Invariants: a link refuses messages when too many wait, and changes wait behind all that is on it. So no more than the
// window is ever on its way. A shard has one answer in the queue: its question may be repeated while it waits.
import { after, MailboxFull, select } from '@troupe/actors'
import { inSizedParts, type SizeOf } from './protocol/answer-parts.ts'
import type { AnswerPart, Message, Remains } from './protocol/messages.ts'

/** The way to the other host. */
export interface AnswerLink {
  /** Resolves when the other host has handled the message. */
  send(shard: number, message: Message): Promise<unknown>
  readonly sizeOf: SizeOf
  /** An answer was given up. The other node asks again, if it still runs. */
  failed(shard: number, error: unknown): void
}
interface Answer {
  readonly shard: number
  readonly round: string
  readonly parts: Iterator<AnswerPart, void>
  hasStarted: boolean
  /** Parts that are not confirmed. */
  inFlight: number
}

const PART_BYTES = 128 * 1024
const WINDOW_BYTES = 1024 * 1024
/** An answer with so few keys goes first: a session or a `read` may wait for it. */
const SHORT_ANSWER_KEYS = 2
const RETRY_DELAY_MS = 100

export class AnswerStream {
  readonly #link: AnswerLink
  /** By shard, until their last part is confirmed. */
  readonly #answers = new Map<number, Answer>()
  /** Those that have parts left to send. */
  #queue: Answer[] = []
  #bytesInFlight = 0
  #isClosed = false

  constructor(link: AnswerLink) {
    this.#link = link
  }
  add(shard: number, round: string, id: string, remains: Remains): void {
    const known = this.#answers.get(shard)
    if (known?.hasStarted === true) return
    const parts = inSizedParts(id, remains, PART_BYTES, this.#link.sizeOf)
    const answer: Answer = { shard, round, parts, hasStarted: false, inFlight: 0 }
    this.#answers.set(shard, answer)
    if (known !== undefined) this.#queue[this.#queue.indexOf(known)] = answer
    else if (remains.news.length <= SHORT_ANSWER_KEYS) this.#queue.unshift(answer)
    else this.#queue.push(answer)
    this.#pump()
  }
  close(): void {
    this.#isClosed = true
    this.#queue = []
    this.#answers.clear()
  }

  #pump(): void {
    while (this.#bytesInFlight < WINDOW_BYTES && this.#queue.length > 0) {
      const answer = this.#queue[0]!
      answer.hasStarted = true
      try {
        const part = answer.parts.next().value!
        if (part.of !== Infinity) this.#queue.shift()
        void this.#send(answer, { is: 'news', round: answer.round, ...part }, this.#link.sizeOf(part))
      } catch (error) {
        this.#giveUp(answer, error)
      }
    }
  }
  async #send(answer: Answer, message: Message, bytes: number): Promise<void> {
    this.#bytesInFlight += bytes
    answer.inFlight++
    try {
      await this.#deliver(answer.shard, message)
    } catch (error) {
      this.#giveUp(answer, error)
    }
    this.#bytesInFlight -= bytes
    if (--answer.inFlight === 0 && !this.#queue.includes(answer)) this.#remove(answer)
    this.#pump()
  }
  /** Other traffic may have filled the link. */
  async #deliver(shard: number, message: Message): Promise<void> {
    while (!this.#isClosed) {
      try {
        return void (await this.#link.send(shard, message))
      } catch (error) {
        if (!(error instanceof MailboxFull)) throw error
        await select({ later: after(RETRY_DELAY_MS) })
      }
    }
  }
  #giveUp(answer: Answer, error: unknown): void {
    this.#queue = this.#queue.filter(other => other !== answer)
    if (this.#remove(answer)) this.#link.failed(answer.shard, error)
  }
  #remove(answer: Answer): boolean {
    return this.#answers.get(answer.shard) === answer && this.#answers.delete(answer.shard)
  }
}
