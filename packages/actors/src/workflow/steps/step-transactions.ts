// Decides whether the transaction of an earlier attempt stands in for one that names other actors.
//
// Invariants:
// - An idempotency key names one transaction, unless an attempt has used it for several, as a loop does. Those are told
//   apart by their actors.
// - A transaction that was refused, or has changed nothing, stands in for no other.
// - A read or a failure that has led an attempt to its transaction keeps its outcome, so that the next one gets there too.
import { InvalidCall } from '../../core/errors.ts'
import { hadEffect, outcomeIn, type ReceiptBody } from '../../persistent/idempotency/receipts.ts'
import type { StepTransaction } from '../../persistent/transactions/joint-transaction.ts'
import type { SentCall } from '../journal/journal.ts'
import type { AttemptEnd } from './attempt.ts'
import { awaitReceipt, readReceipt } from './sent-calls.ts'
import type { CallingStep } from './step-calls.ts'

export const CHOOSE_EARLIER = 'choose the actors in an earlier step, or in a loop give each call its own idempotencyKey'

export class StepTransactions {
  readonly #step: CallingStep
  /** The keys of this attempt's transactions that are under way, or may have changed something. */
  readonly #usedKeys = new Set<string>()
  /** The transactions that have not run, each with the receipt of the one that has stood in. */
  readonly #replaced = new Map<StepTransaction, ReceiptBody>()

  constructor(step: CallingStep) {
    this.#step = step
  }

  /** Throws if the attempt turns out to be a loop, one of whose items was taken for a repeat. */
  admit({ call }: StepTransaction): void {
    if (this.#usedKeys.has(call.idempotencyKey)) this.#step.entry.hasManyTransactions = true
    this.#usedKeys.add(call.idempotencyKey)
    if (this.#isMisled) throw new InvalidCall('transaction: this attempt of the step starts again')
  }

  ended(transaction: StepTransaction): void {
    if (!transaction.mayHaveEffect()) this.#usedKeys.delete(transaction.call.idempotencyKey)
  }

  /** Resolves with the receipt of the `earlier` transaction if no other may run under its key. */
  async effectOf(earlier: SentCall): Promise<ReceiptBody | undefined> {
    const { keyData, entry } = this.#step
    const receipt = entry.hasManyTransactions ? undefined : await awaitReceipt(keyData, earlier)
    return hadEffect(receipt) && !entry.hasManyTransactions ? receipt : undefined
  }

  /** Notes that a transaction does not run, and gets the result in another one's receipt. */
  replace(transaction: StepTransaction, receipt: ReceiptBody): void {
    this.#replaced.set(transaction, receipt)
  }

  /** Returns or throws the earlier outcome of a transaction that has changed nothing, even in a retried run. */
  async repeat(transaction: StepTransaction): Promise<unknown> {
    const receipt = await readReceipt(this.#step.keyData, transaction.call).finally(() => this.ended(transaction))
    if (receipt !== undefined) return outcomeIn(receipt)
    throw new InvalidCall(
      'transaction: it has failed in an earlier attempt, which has stored another one instead, so it does not run again; give each transaction its own step',
    )
  }

  /** Returns how an attempt ends whose function has ended so. */
  check(end: AttemptEnd): AttemptEnd {
    if (this.#isMisled) return { isVoid: true }
    if (!('value' in end)) return end
    for (const [{ refs }, { calls = [], value }] of this.#replaced) {
      const actors = [...new Set(calls.map(({ actor }) => actor))]
      const what = `has stored its transaction on ${actors.join(', ')}, so that on ${refs.map(({ id }) => id).join(', ')} has not run`
      // later steps and the undo would act on an actor that the transaction has not changed
      const wrong = refs.find(
        ({ id, key }) => !actors.includes(id) && this.#mentions(end.value, key) && !this.#mentions(value, key),
      )
      if (wrong !== undefined)
        return { error: new InvalidCall(`the step ${what}, but its result names '${wrong.key}'; ${CHOOSE_EARLIER}`) }
      this.#step.warnOfEffects(`${what}, and has got the first result; ${CHOOSE_EARLIER}`)
    }
    return end
  }

  get #isMisled(): boolean {
    return this.#replaced.size > 0 && this.#step.entry.hasManyTransactions === true
  }

  #mentions(value: unknown, key: string): boolean {
    try {
      return this.#step.keyData.encode(value).includes(JSON.stringify(key))
    } catch {
      return false // the run reports a result that it cannot store
    }
  }
}
