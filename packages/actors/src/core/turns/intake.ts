// How many asks of one handler an actor lets into its mailbox for now, where it knows better than a fixed capacity does. An
// ask that is refused there costs least, and its sender hears of it at once.
//
// Invariants: other messages wait up to the mailbox's capacity: a tell has nobody to hear a refusal. What stays keeps its
// order.
import type { From } from '../actors/ask.ts'
import { ASKED, METHOD_SHIFT } from '../frames/message.ts'
import type { Mailbox, Taken } from './mailbox.ts'

interface Owner {
  readonly mailbox: Mailbox | undefined
  refuse(head: number, from: From): void
}

export class Intake {
  /** How many messages have found no room, by this limit or by the mailbox's own. */
  refused = 0
  #most = Infinity
  readonly #owner: Owner
  readonly #method: number

  constructor(owner: Owner, method: number) {
    this.#owner = owner
    this.#method = method
  }
  /** Whether that message may wait behind so many. */
  admits(head: number, ahead: number): boolean {
    return ahead < this.#most || (head & ASKED) === 0 || head >> METHOD_SHIFT !== this.#method
  }
  /** Refuses asks that have so many messages ahead of them: those that wait, and those that come from now on. */
  limit(most: number): void {
    this.#most = most
    const { mailbox } = this.#owner
    if (mailbox === undefined || mailbox.count <= most) return
    const one: Taken = { head: 0, from: undefined, argument: undefined }
    const refused: Taken[] = []
    let kept = 0
    for (let left = mailbox.count; left > 0; left--) {
      const { bytes } = mailbox
      mailbox.take(one)
      if (this.admits(one.head, kept)) {
        mailbox.push(one.head, one.from, one.argument, bytes - mailbox.bytes)
        kept++
      } else refused.push({ ...one })
    }
    // only now that it is in order again: who is refused may send something at once
    for (const { head, from } of refused) this.#owner.refuse(head, from)
  }
}
