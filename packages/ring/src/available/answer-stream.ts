// Streams catch-up answers to one node, with flow control.
//
//   answers, one for each shard ─▶ parts of a limited size ─▶ a window of unacknowledged parts
//
// Invariants:
// - At most one window is in flight, because a full link refuses messages and changes queue behind the parts.
// - A shard has at most one answer in the queue, although its request may be repeated while the answer waits.
import { after, MailboxFull, select } from '@troupe/actors'
import { inSizedParts, type SizeOf } from './protocol/answer-parts.ts'
import type { AnswerPart, Message, CatchUpAnswerWire } from './protocol/messages.ts'

/** The connection to the replica host on the other node. */
export interface AnswerLink {
  /** Resolves when the other host has handled the message. */
  send(shard: number, message: Message): Promise<unknown>
  readonly sizeOf: SizeOf
  /**
   * Called when sending a catch-up answer is abandoned. The other node requests the changes again, if it still runs.
   */
  failed(shard: number, error: unknown): void
}
interface QueuedAnswer {
  readonly shard: number
  readonly round: string
  readonly parts: Iterator<AnswerPart, void>
  hasStarted: boolean
  /** The number of parts that are sent and not yet acknowledged. */
  inFlight: number
}

const PART_BYTES = 128 * 1024
const WINDOW_BYTES = 1024 * 1024
/**
 * A catch-up answer with at most this many keys jumps the queue, since a session call or a quorum read may be waiting
 * for it.
 */
const SHORT_ANSWER_KEYS = 2
const RETRY_DELAY_MS = 100

export class AnswerStream {
  readonly #link: AnswerLink
  /**
   * The catch-up answer (changes that the other node lacks) being sent for each shard, until its last part is
   * acknowledged.
   */
  readonly #answers = new Map<number, QueuedAnswer>()
  /** The catch-up answers (changes that the other node lacks) that have parts left to send. */
  #queue: QueuedAnswer[] = []
  #bytesInFlight = 0
  #isClosed = false

  constructor(link: AnswerLink) {
    this.#link = link
  }
  add(shard: number, round: string, id: string, content: CatchUpAnswerWire): void {
    const known = this.#answers.get(shard)
    if (known?.hasStarted === true) return
    const parts = inSizedParts(id, content, PART_BYTES, this.#link.sizeOf)
    const answer: QueuedAnswer = { shard, round, parts, hasStarted: false, inFlight: 0 }
    this.#answers.set(shard, answer)
    if (known !== undefined) this.#queue[this.#queue.indexOf(known)] = answer
    else if (content.news.length <= SHORT_ANSWER_KEYS) this.#queue.unshift(answer)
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
  async #send(answer: QueuedAnswer, message: Message, bytes: number): Promise<void> {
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
  /** Sends one part, and retries while other traffic keeps the link full. */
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
  #giveUp(answer: QueuedAnswer, error: unknown): void {
    this.#queue = this.#queue.filter(other => other !== answer)
    if (this.#remove(answer)) this.#link.failed(answer.shard, error)
  }
  #remove(answer: QueuedAnswer): boolean {
    return this.#answers.get(answer.shard) === answer && this.#answers.delete(answer.shard)
  }
}
