// The asks that a step with an undo sends to persistent actors through `ref.with(step)`. An ask that is aborted, expires
// or is lost may have run. So the actor is asked for the call's receipt, and the function gets the true outcome.
//
// Invariants:
// - The question follows the call on its route, and a new owner of the key fences the old one. So its answer is final.
// - The journal entry lists the calls that have taken effect, because an undo may come after their receipts have expired.
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { KeyedAsk } from '../../core/actors/ref.ts'
import { toRefusal } from '../../core/declared-refusals.ts'
import { Aborted, describeValue, InvalidCall, Refusal, type TroupeError } from '../../core/errors.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import { inTransaction } from '../../persistent/transactions/dialogue.ts'
import { isAnswer } from '../../persistent/errors.ts'
import { type ReceiptBody, receiptName } from '../../persistent/idempotency/receipts.ts'
import type { JournalEntry } from '../journal/journal.ts'

const RETRY_DELAY_MS = 1_000

const callName = (actor: string, handler: string): string => `${actor}.${handler}`
/** True for an actor's answer that it has no receipt (`ran: 'unknown'`), or one without the reply (`'yes'`). */
const isInDoubt = (error: unknown): error is Refusal => error instanceof Refusal && error.code === 'in-doubt'
/** True for a refusal that is an answer, and says that nothing needs to be undone. */
export const isRefusal = (error: unknown): boolean => isAnswer(toRefusal(error)) && !isInDoubt(error)

export class StepCalls {
  /** The calls whose outcomes are not known yet. */
  readonly open = new Set<Promise<unknown>>()
  /** Set when the attempt is given up, so that nobody needs the outcomes. */
  isAbandoned = false
  /** The refusals of the handlers. */
  readonly #refusals = new Set<unknown>()
  readonly #keyData: KeyData
  readonly #entry: JournalEntry
  readonly #onSilence: (why: string, error: unknown) => void

  constructor(keyData: KeyData, entry: JournalEntry, onSilence: (why: string, error: unknown) => void) {
    this.#keyData = keyData
    this.#entry = entry
    this.#onSilence = onSilence
  }

  /** True if the error is the refusal of a handler, and no other call of the step has taken effect. */
  isOnlyRefused(error: unknown): boolean {
    return this.#refusals.has(error) && this.#entry.calls === undefined
  }

  async follow(ask: KeyedAsk): Promise<unknown> {
    const isSent = ask.signal?.aborted !== true
    const reply = ask.reply.catch((error: TroupeError) => this.#resolve(ask, error, isSent))
    this.open.add(reply)
    try {
      const value = await reply
      this.#record(ask)
      return value
    } catch (error) {
      if (isRefusal(error)) this.#refusals.add(error)
      throw error
    } finally {
      this.open.delete(reply)
    }
  }

  /** Returns or throws the outcome of a call whose ask has failed. Throws that failure if there is no reply. */
  async #resolve(ask: KeyedAsk, failure: TroupeError, isSent: boolean): Promise<unknown> {
    const isAborted = failure instanceof Aborted
    if (!isAborted && failure.ran !== 'unknown') throw failure
    // any repeat runs an idempotent handler, which may wait without end, as `result` does
    if (ask.isIdempotent) return await (isSent ? ask.repeat(true) : Promise.reject(failure))
    // an abort takes back no call that is under way, so that it does not matter how far the call has come
    for (let mayRun = isAborted && isSent; !this.isAbandoned; mayRun = false) {
      try {
        return await ask.repeat(mayRun)
      } catch (error) {
        if (isRefusal(error)) throw error
        if (isInDoubt(error)) {
          if (error.ran === 'yes') this.#record(ask)
          break
        }
        this.#onSilence(`waits to hear whether ${callName(ask.actor, ask.handler)} has run`, error)
      }
      await this.#keyData.core.sleep(RETRY_DELAY_MS)
    }
    throw failure
  }

  #record(ask: KeyedAsk): void {
    for (const { actor, handler } of ask.calls?.() ?? [ask]) (this.#entry.calls ??= []).push(callName(actor, handler))
  }
}

/** The idempotency key of a step that is undone, and the calls that its entry lists. */
export interface UndoneStep {
  readonly key: string
  readonly calls: readonly string[] | undefined
}

/** Implements `UndoStep.tookEffect`. */
export async function tookEffect(
  keyData: KeyData,
  { key, calls }: UndoneStep,
  ref: unknown,
  handler: string,
): Promise<boolean> {
  if (!(ref instanceof RoutedRef && ref.protocol.isPersistent))
    throw new InvalidCall(`tookEffect: ${describeValue(ref)} is not the ref of a persistent actor`)
  if (calls?.includes(callName(ref.id, handler)) === true) return true
  const { id, thread } = keyData
  // an attempt that a crash has cut off has listed nothing
  for (const called of [handler, inTransaction(handler)]) {
    const name = receiptName({ key, age: undefined }, called)
    const text = await thread.read({ kind: 'receipt', group: ref.group.name, key: ref.key, name }, id)
    if (text !== null && (JSON.parse(text) as ReceiptBody).refusal === undefined) return true
  }
  return false
}
