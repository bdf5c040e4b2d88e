// The offers of permits that a run has taken, and not answered yet. Short work gives its permit back with that answer,
// which saves storing, reading and deleting a release.
//
// Invariants:
// - An answer leaves after the run's commits so far.
// - A limiter that misses an answer grants the permit again. The run then stores its release.
import type { Later } from '../../api/behavior.ts'
import type { StoringThread } from '../../persistent/thread.ts'
import type { OfferReply } from './limiter-protocol.ts'

/** How long an offer stays open. It ends before a run that waits leaves memory. */
const ANSWER_WITHIN_MS = 800

export class OpenOffers {
  readonly #core: StoringThread
  readonly #byTicket = new Map<string, { readonly reply: Later<OfferReply>; readonly cancelTimer: () => void }>()

  constructor(core: StoringThread) {
    this.#core = core
  }

  add(ticket: string, reply: Later<OfferReply>): void {
    this.answer(ticket, 'taken')
    const cancelTimer = this.#core.later(ANSWER_WITHIN_MS, () => this.answer(ticket, 'taken'))
    this.#byTicket.set(ticket, { reply, cancelTimer })
  }

  /** Returns false if the ticket has no open offer. */
  answer(ticket: string, answer: OfferReply): boolean {
    const offer = this.#byTicket.get(ticket)
    offer?.cancelTimer()
    offer?.reply.resolve(answer)
    return this.#byTicket.delete(ticket)
  }

  answerAll(): void {
    for (const ticket of this.#byTicket.keys()) this.answer(ticket, 'taken')
  }
}
