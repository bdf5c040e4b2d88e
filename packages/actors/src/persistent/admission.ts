// Decides whether a persistent actor may start the turn of a waiting message. Messages wait in their queues, so the
// time that the store takes counts against no turn's limit, and an ask that expires meanwhile does not run.
//
// Invariants:
// - No handler starts before the key is claimed and its `started` hook has ended.
// - A handler that may await starts only when all earlier turns are stored, as it may tell the world about them.
// - A key that is not stored has no owner, so each message needs a claim that was sent after it had arrived.
import type { Asker } from '../core/actors/ask.ts'
import { JOIN, ONCE, WAKE } from '../core/behaviors/built-in.ts'
import type { Handler } from '../core/behaviors/definition.ts'
import { ASKED, METHOD_SHIFT, TIMED } from '../core/frames/message.ts'
import type { Mailbox } from '../core/turns/queues/mailbox.ts'
import type { Activation } from './activation.ts'
import type { Delivery } from './messages/inbox.ts'
import { GatedKey } from './overload/gated-key.ts'
import { keyedCallAt } from './idempotency/waiting-calls.ts'
import { ReadonlyOwnershipCheck } from './read-check.ts'

/** Stands in for the turn of a transaction's participant, which is admitted like a handler that awaits. */
const AWAITING: Handler = async () => {}

export class Admission {
  /** For a key that is not stored: how many messages of the mailbox the latest claim covers. */
  covered = 0
  /**
   * The transactions among so many messages of the mailbox must queue again. One has let this actor go for a suspected
   * deadlock, and each of them could hold up the ask that ends it for as long.
   */
  yielding = 0
  /** How long each of the last two transactions has needed, from its first call. An estimate if it did not commit. */
  transactionMs: readonly [number, number] | undefined = undefined
  /** How many transactions in a row were refused as too late, and how many have proved to be so. */
  refusedJoins = 0
  provenRefusals = 0
  /** The callers whose replies were deferred by turns that are not stored yet. */
  unstoredReplies: Set<Asker> | undefined = undefined
  /** The deadline of the latest ask that has come to the front of a queue. */
  askedUntil = 0
  readonly #activation: Activation
  /** True while a handler waits for all turns to be stored. No other turn starts meanwhile, or it would starve. */
  #isDraining = false
  #gated: GatedKey | undefined = undefined
  #readonlyOwnershipCheck: ReadonlyOwnershipCheck | undefined = undefined

  constructor(activation: Activation) {
    this.#activation = activation
  }

  get gated(): GatedKey {
    return (this.#gated ??= new GatedKey(this.#activation))
  }

  /** Calls `submit` when the store has room for an operation of the key. */
  admitOperation(submit: () => void): void {
    if (this.#activation.thread.gate.isOpen()) submit()
    else this.gated.admit(submit)
  }

  admits(queue: Mailbox): boolean {
    const activation = this.#activation
    const { cell, commits, inbox } = activation
    const head = queue.peek()
    const name = cell.loaded!.methods[head >> METHOD_SHIFT]?.name
    if ((head & ASKED) !== 0 && name !== WAKE) this.askedUntil = (queue.peekFrom() as Asker).until
    this.#gated?.hurry()
    if (!activation.isReady) {
      if (activation.ownership.phase === 'putOff') activation.lifecycle.resumeClaim()
      return name === WAKE
    }
    const isNested = queue === cell.extra!.interleavedQueue && name !== WAKE
    if (!activation.thread.sharing.permits(activation, isNested) && !this.#canAnswerNextReadFromMemory(queue))
      return false
    if (name === WAKE || activation.visit !== undefined) return true
    const isMail = queue === cell.mailbox
    if (isMail && inbox.overtakes <= 0 && !inbox.isHeld && !inbox.isOvertaken) return false
    if ((head & TIMED) !== 0 && (queue.argumentAt(0) as Delivery).cancelled) return true
    const call = name === ONCE ? keyedCallAt(cell, queue, 0, head) : undefined
    const handler = call?.handler === JOIN ? AWAITING : activation.handlerNamed(call?.handler ?? name)
    // The built-in handlers of feeds touch no state, and the core reports unknown methods.
    if (handler === undefined) return true
    if (activation.lifecycle.renewIfOutdated()) return false
    const { writes } = activation.thread.memory
    if (writes.isSpent && !cell.loaded!.methods[head >> METHOD_SHIFT]!.readonly) return writes.wait(activation)
    if (commits.isStored) {
      this.#isDraining = false
      if (isMail && activation.ownership.epoch === 0 && this.covered <= 0) return activation.lifecycle.recheck()
    } else if (commits.isFull || (this.#isDraining ||= this.#waitsForStore(handler, isMail))) return false
    if (isMail && activation.thread.gate.isActive && !this.gated.tryPass()) return false
    return call?.receipt === undefined || activation.receipts.lookUp(call.receipt) !== undefined
  }

  /** Notes that a message of the mailbox has started. */
  started(): void {
    const { cell, inbox } = this.#activation
    this.covered = Math.min(this.covered - 1, cell.mailbox?.count ?? 0)
    this.yielding = Math.min(this.yielding - 1, cell.mailbox?.count ?? 0)
    if (this.#gated !== undefined) this.#gated.passes = Math.min(this.#gated.passes - 1, cell.mailbox?.count ?? 0)
    const check = this.#readonlyOwnershipCheck
    if (check !== undefined) check.covered = Math.min(check.covered - 1, cell.mailbox?.count ?? 0)
    inbox.overtakes--
  }

  #canAnswerNextReadFromMemory(queue: Mailbox): boolean {
    const { cell, commits, thread, visit } = this.#activation
    if (thread.sharing.hasView || queue !== cell.mailbox || !commits.isStored || visit !== undefined) return false
    if (!cell.loaded!.methods[queue.peek() >> METHOD_SHIFT]?.readonly) return false
    return (this.#readonlyOwnershipCheck ??= new ReadonlyOwnershipCheck(this.#activation)).permitReadOrVerifyKeyOwner()
  }

  /** The record of a failed message does not hold up the next stored one, or each would cost a round trip. */
  #waitsForStore(handler: Handler, isMail: boolean): boolean {
    // A timer or a pipe may bring a deferred reply, which its handler may pass on in any way.
    if (!isMail && this.unstoredReplies?.size) return true
    return this.#mayAwait(handler) && (isMail || !this.#activation.commits.areTurnsStored)
  }
  /** A handler counts as awaiting until it has returned a value on this thread, and for good once it has awaited. */
  #mayAwait(handler: Handler): boolean {
    return this.#activation.thread.awaits.get(handler) !== false
  }
}
