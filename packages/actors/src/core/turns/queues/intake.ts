// An adjustable limit on how many asks for one handler may wait in an actor's mailbox. Refusing an ask on arrival is
// cheapest, and notifies its sender at once.
//
// Invariants:
// - Other messages are limited only by the mailbox's capacity, because the sender of a tell cannot see a refusal.
// - The messages that remain keep their order.
import type { From } from '../../actors/ask.ts'
import { ASKED, METHOD_SHIFT } from '../../frames/message.ts'
import type { Mailbox, TakenMessage } from './mailbox.ts'

interface Owner {
  readonly mailbox: Mailbox | undefined
  refuse(head: number, from: From): void
}

export class Intake {
  /** The number of messages refused by this limit or by the mailbox's capacity. */
  refused = 0
  /** While this is true, the mailbox's messages wait. Timers, pipes and interleaving handlers go on. */
  isPaused = false
  #max = Infinity
  readonly #owner: Owner
  readonly #method: number

  constructor(owner: Owner, method: number) {
    this.#owner = owner
    this.#method = method
  }
  /** True if a message may be queued behind `ahead` others. `head` packs its method number and flags. */
  admits(head: number, ahead: number): boolean {
    return ahead < this.#max || (head & ASKED) === 0 || head >> METHOD_SHIFT !== this.#method
  }
  /** Sets the limit. Refuses each ask, queued or future, that has at least `max` messages ahead of it. */
  limit(max: number): void {
    this.#max = max
    const { mailbox } = this.#owner
    if (mailbox === undefined || mailbox.count <= max || mailbox.asks === 0) return
    const message: TakenMessage = { head: 0, from: undefined, argument: undefined }
    const refused: TakenMessage[] = []
    let kept = 0
    for (let left = mailbox.count; left > 0; left--) {
      const { bytes } = mailbox
      mailbox.take(message)
      if (this.admits(message.head, kept)) {
        mailbox.push(message.head, message.from, message.argument, bytes - mailbox.bytes)
        kept++
      } else refused.push({ ...message })
    }
    // Refuse only after the mailbox is in order again, because a refused sender may send at once.
    for (const { head, from } of refused) this.#owner.refuse(head, from)
  }
}
