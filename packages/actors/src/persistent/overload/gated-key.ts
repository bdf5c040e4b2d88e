// A key at the store's gate. Its asks wait in its mailbox, so they keep their order, and move with it.
//
// Invariants:
// - A pass covers the claim, and the waiting messages that can share one commit.
// - Tells, stored messages, timers and Troupe's own calls need no pass. Only their operations wait.
// - An operation of the key is as urgent as the asks that wait for it.
import type { Asker } from '../../core/actors/ask.ts'
import type { RoutedCall } from '../../core/actors/call.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import { ASKED } from '../../core/frames/message.ts'
import type { TakenMessage } from '../../core/turns/queues/mailbox.ts'
import type { Waiter } from '../../core/turns/overload/congestion.ts'
import { refusableCall } from '../../core/turns/overload/shedder.ts'
import type { Activation } from '../activation.ts'
import type { Entrant, WaitingOperation } from './store-gate.ts'

export class GatedKey implements Entrant {
  /** How many messages of the mailbox have passed. */
  passes = 0
  readonly #activation: Activation
  #isWaiting = false
  #operations: WaitingOperation[] = []

  constructor(activation: Activation) {
    this.#activation = activation
  }

  /** Returns true if the key may claim, or start the oldest message of its mailbox. Otherwise it is resumed when it may. */
  tryPass(): boolean {
    if (this.#gatedCall === undefined) return true
    const { thread, cell, core } = this.#activation
    const { until } = cell.mailbox!.peekFrom() as Asker
    // An ask that has expired during the claim goes back, or its thread would take it for a sign of its own overload.
    if (this.passes > 0 && until > core.platform.now()) return true
    if (!this.#isWaiting) thread.gate.enter(this, until)
    this.#isWaiting = true
    return false
  }
  /** Calls `submit` when the store has room for an operation of the key. */
  admit(submit: () => void): void {
    const place = this.#activation.thread.gate.admit(this.#neededBy, submit)
    if (place !== undefined) this.#operations = [...this.#operations.filter(({ isRemoved }) => !isRemoved), place]
  }
  /** Call it when a message has come, which may be an ask that needs the operations sooner. */
  hurry(): void {
    if (this.#operations.length === 0) return
    const until = this.#neededBy
    this.#operations = this.#operations.flatMap(place => this.#activation.thread.gate.hurry(place, until) ?? [])
  }
  get #neededBy(): number {
    const { cell, core, admission } = this.#activation
    let until = admission.askedUntil > core.platform.now() ? admission.askedUntil : Infinity
    if (cell.mailbox?.asks)
      cell.mailbox.some((_, from) => from !== undefined && 'until' in from && (until = Math.min(until, from.until)) > 0)
    return until
  }

  /** A transaction wakes its actors one after another, with a claim and a first commit each, if its first one sleeps. */
  get trips(): number {
    const call = this.#gatedCall
    const { isReady, ownership } = this.#activation
    if (call?.handler !== JOIN) return isReady ? 1 : 2
    return ownership.epoch === 0 ? 2 * (call.args[0] as readonly string[]).length + 1 : 1
  }
  get isTransaction(): boolean {
    return this.#gatedCall?.handler === JOIN
  }
  get hasWaited(): boolean {
    return this.isTransaction && this.#gatedCall!.args[1] === true
  }
  /** True if the next turn does not await, so that those behind it need no commit of their own. */
  get #sharesCommit(): boolean {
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
    this.#isWaiting = false
    if (activation.isEnded) return
    if (hasPass) this.#takePass()
    activation.proceed()
    if (activation.ownership.phase === 'putOff') activation.evict()
  }

  #takePass(): void {
    this.passes = this.#sharesCommit ? this.#activation.cell.mailbox!.count : 1
  }
  #takeMessage(): TakenMessage {
    const { cell, admission } = this.#activation
    const [mailbox, extra] = [cell.mailbox!, cell.extra!]
    const message: TakenMessage = { head: 0, from: undefined, argument: undefined }
    mailbox.take(message)
    extra.owed?.onMessageDequeued(mailbox)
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
