// Decides whether a persistent actor may start the turn of a waiting message. Messages wait in their queues, so the
// time that the store takes counts against no turn's limit, and an ask that expires meanwhile does not run.
//
// Invariants:
// - No handler starts before the key is claimed and its `started` hook has ended.
// - A handler that may await starts only when all earlier turns are stored, as it may tell the world about them.
// - A key that is not stored has no owner, so each message needs a claim that was sent after it had arrived.
import type { CallKey } from '../core/actors/keyed-ref.ts'
import { handlerIn, ONCE, WAKE } from '../core/behaviors/built-in.ts'
import type { Handler } from '../core/behaviors/definition.ts'
import type { Parcel } from '../core/frames/frame.ts'
import { METHOD_SHIFT, PARCEL, TIMED } from '../core/frames/message.ts'
import type { Mailbox } from '../core/turns/mailbox.ts'
import { isName } from '../store/names.ts'
import type { Activation } from './activation.ts'
import { Delivery } from './inbox.ts'
import { receiptName } from './receipts.ts'

export class Admission {
  /** For a key that is not stored: how many messages of the mailbox the latest claim covers. */
  covered = 0
  readonly #activation: Activation
  /** True while a handler waits for all turns to be stored. No other turn starts meanwhile, or it would starve. */
  #isDraining = false

  constructor(activation: Activation) {
    this.#activation = activation
  }

  admits(queue: Mailbox): boolean {
    const activation = this.#activation
    const { cell, commits, inbox } = activation
    const head = queue.peek()
    const name = cell.loaded!.methods[head >> METHOD_SHIFT]?.name
    if (name === WAKE) return true
    if (!activation.isReady) return false
    const isMail = queue === cell.mailbox
    if (isMail && inbox.overtakes <= 0) return false
    if ((head & TIMED) !== 0 && (queue.peekArgument() as Delivery).cancelled) return true
    const call = name === ONCE ? this.#keyedCall(queue) : undefined
    const handler = activation.handlerNamed(call === undefined ? name : handlerIn(call[1]))
    // The built-in handlers of feeds touch no state, and the core reports unknown methods.
    if (handler === undefined) return true
    if (activation.renewIfOverridden() || activation.renewIfForgotten()) return false
    if (commits.isStored) {
      this.#isDraining = false
      if (isMail && commits.epoch === 0 && this.covered <= 0) return activation.claimAgain()
    } else if (commits.isFull || (this.#isDraining ||= this.#mayAwait(handler))) return false
    if (call === undefined || call[0].keepMs === 0) return true
    const receipt = receiptName(...call)
    return !isName(receipt) || activation.receipts.lookUp(receipt) !== undefined
  }

  /** Notes that a message of the mailbox has started. */
  started(): void {
    const { cell, inbox } = this.#activation
    this.covered = Math.min(this.covered - 1, cell.mailbox?.count ?? 0)
    inbox.overtakes--
  }

  /** A handler counts as awaiting until it has returned a value on this thread, and for good once it has awaited. */
  #mayAwait(handler: Handler): boolean {
    return this.#activation.thread.awaits.get(handler) !== false
  }

  /** Returns the key and the method of the `~once` call at the head of the queue, unless it is malformed. */
  #keyedCall(queue: Mailbox): [CallKey, string] | undefined {
    if ((queue.peek() & PARCEL) !== 0 && !this.#decodeOldest(queue)) return undefined
    const argument = queue.peekArgument()
    const args = argument instanceof Delivery ? argument.args : argument
    if (!Array.isArray(args)) return undefined
    const [key, method] = args as [CallKey | undefined, unknown]
    return typeof key?.key === 'string' && typeof method === 'string' ? [key, method] : undefined
  }
  #decodeOldest(queue: Mailbox): boolean {
    const { cell, core } = this.#activation
    const { bytes, start, end } = queue.peekArgument() as Parcel
    try {
      queue.replaceOldest(queue.peek() & ~PARCEL, core.platform.codec.decode(bytes, start, end, cell))
      return true
    } catch {
      return false // The core reports the message as unreadable when it takes it.
    }
  }
}
