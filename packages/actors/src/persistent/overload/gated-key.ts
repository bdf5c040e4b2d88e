// A key at the store's gate. Its asks wait in its mailbox, so they keep their order, and move with it.
//
// Invariants:
// - A pass covers the claim, and the waiting messages that can share one commit.
// - Stored messages, timers and Troupe's own calls need no pass, and tells wait only behind an ask.
import type { Asker } from '../../core/actors/ask.ts'
import type { RoutedCall } from '../../core/actors/call.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import { ASKED } from '../../core/frames/message.ts'
import type { TakenMessage } from '../../core/turns/mailbox.ts'
import type { Waiter } from '../../core/turns/overload/congestion.ts'
import { refusableCall } from '../../core/turns/overload/shedder.ts'
import type { Activation } from '../activation.ts'
import type { Entrant } from './store-gate.ts'

/** The claim, and the commit of the first state. */
const TRIPS_TO_WAKE = 2

export class GatedKey implements Entrant {
  /** How many messages of the mailbox have passed. */
  passes = 0
  readonly #activation: Activation

  constructor(activation: Activation) {
    this.#activation = activation
  }

  /** True if the key may claim, or start the oldest message of its mailbox. Otherwise it is resumed when it may. */
  mayGoOn(): boolean {
    if (this.passes > 0 || this.#gatedCall === undefined) return true
    if (this.#activation.thread.gate.enter(this)) this.#takePass()
    return this.passes > 0
  }

  get kind(): Entrant['kind'] {
    return this.#gatedCall?.handler === JOIN ? 'join' : 'ask'
  }
  /** A transaction wakes its actors one after another. If the first one sleeps, the others probably do. */
  get trips(): number {
    const call = this.#gatedCall
    if (call?.handler !== JOIN || this.#activation.ownership.epoch !== 0) return 1
    return TRIPS_TO_WAKE * (call.args[0] as readonly string[]).length + 1
  }
  furtherPasses(): number {
    const asks = this.#activation.cell.mailbox?.asks ?? 0
    return asks <= 1 || this.sharesCommit ? 0 : asks - 1
  }
  /** True if the next turn does not await, so that those behind it need no commit of their own. */
  get sharesCommit(): boolean {
    const handler = this.#activation.handlerNamed(this.#gatedCall?.handler)
    return handler !== undefined && this.#activation.thread.awaits.get(handler) === false
  }

  oldest(isTooMany: (waiter: Waiter) => boolean): Waiter | undefined {
    const { cell, core, thread, id } = this.#activation
    while (this.#gatedCall !== undefined) {
      const asker = cell.mailbox!.peekFrom() as Asker
      const hasLeft = asker.settled || asker.until <= core.platform.now()
      if (!isTooMany(asker) && !hasLeft) return asker
      const { head, argument } = this.#takeMessage()
      if (hasLeft) core.undeliverable(cell.address, head, asker, 'expired', argument)
      else thread.gate.refuse(asker, id)
    }
    return undefined
  }
  /** A key that has lost all its callers leaves memory without a claim. */
  leave(hasPass: boolean): void {
    const activation = this.#activation
    if (activation.isEnded) return
    if (hasPass) this.#takePass()
    activation.proceed()
    if (activation.lifecycle.isClaimPutOff) activation.evict()
  }

  #takePass(): void {
    this.passes = this.sharesCommit ? this.#activation.cell.mailbox!.count : 1
  }
  #takeMessage(): TakenMessage {
    const { cell, admission } = this.#activation
    const [mailbox, extra] = [cell.mailbox!, cell.extra!]
    const message: TakenMessage = { head: 0, from: undefined, argument: undefined }
    mailbox.take(message)
    if (extra.owed > 0) extra.owed--
    extra.endNotices?.taken(mailbox)
    admission.started()
    return message
  }
  /** The oldest message of the mailbox, if that is an ask which would add to the store's work. */
  get #gatedCall(): RoutedCall | undefined {
    const { cell, core, isEnded } = this.#activation
    const { mailbox } = cell
    if (isEnded || cell.status !== 'running' || core.phase.isStopping) return undefined
    if (!mailbox?.count || (mailbox.peek() & ASKED) === 0) return undefined
    const call = refusableCall(cell, mailbox.peek(), mailbox.peekFrom() as Asker, mailbox.argumentAt(0))
    return call !== undefined && needsStore(this.#activation, call) ? call : undefined
  }
}

/** False for a read of a stored key, and for a turn that joins a commit which is queued already. */
function needsStore({ behavior, ownership, commits }: Activation, { handler }: RoutedCall): boolean {
  return commits.pending === undefined && (ownership.epoch === 0 || behavior.options?.[handler]?.readonly !== true)
}
