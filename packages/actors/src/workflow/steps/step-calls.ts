// The calls that one attempt of a step makes through `ref.with(step)` and `transaction(step, …)`. They are listed in the
// step's entry, so that a later attempt and the undo know them, whichever actors those name.
//
// Invariants:
// - A transaction starts when it is listed in the store. Any other call leaves at once, to keep the order of messages,
//   and its reply waits instead.
// - In a step with an undo, an ask that is aborted, expires or is lost gets its true outcome from the call's receipt.
//   That question follows the call on its route, and a new owner of the key fences the old one, so its answer is final.
// - An attempt that has ended changes its entry no more.
import { Ask } from '../../core/actors/ask.ts'
import type { KeyedAsk, KeyedCall } from '../../core/actors/ref.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import { toRefusal } from '../../core/values/declared-refusals.ts'
import { Aborted, Refusal, type TroupeError } from '../../core/errors.ts'
import { isAnswer } from '../../persistent/errors.ts'
import { hadEffect, type ReceiptBody } from '../../persistent/idempotency/receipts.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import type { StepTransaction, TransactionFollower } from '../../persistent/transactions/joint-transaction.ts'
import { entryRow, type JournalEntry, type SentCall } from '../journal/journal.ts'
import type { AttemptEnd } from './attempt.ts'
import { NeededGroups } from './missing-groups.ts'
import { awaitReceipt, callName, callsIn, readReceipt } from './sent-calls.ts'
import { CHOOSE_EARLIER, StepTransactions } from './step-transactions.ts'

const RETRY_DELAY_MS = 1_000
/** Each listed call writes the whole entry again. */
const MAX_SENT_CALLS = 100

/** True for an actor's answer that it has no receipt (`ran: 'unknown'`), or one without the reply (`'yes'`). */
const isInDoubt = (error: unknown): error is Refusal => error instanceof Refusal && error.code === 'in-doubt'
/** True for a refusal that is an answer, and says that its call needs no undo. */
export const isRefusal = (error: unknown): boolean => isAnswer(toRefusal(error)) && !isInDoubt(error)

/** True if two calls differ in nothing but their actors. */
const isAlike = (a: SentCall, b: SentCall): boolean =>
  a.idempotencyKey === b.idempotencyKey && a.handler === b.handler && (a.handler === JOIN || a.group === b.group)
const isSame = (a: SentCall, b: SentCall): boolean => isAlike(a, b) && a.key === b.key && a.digest === b.digest

export interface CallingStep {
  readonly keyData: KeyData
  readonly entry: JournalEntry
  readonly hasUndo: boolean
  /** Reports a wait, until the step ends. */
  warnOfWait(what: string, error: unknown): void
  /** Reports effects that the step's code may not expect, for good. */
  warnOfEffects(what: string): void
}

export class StepCalls implements TransactionFollower {
  /** In a step with an undo: the asks whose outcomes are not known yet. */
  readonly open = new Map<Promise<unknown>, KeyedAsk>()
  /** Set when the attempt has ended or is given up, so that nobody needs the outcomes. */
  isClosed = false
  readonly groups: NeededGroups
  readonly #step: CallingStep
  /** The calls that earlier attempts have sent. */
  readonly #earlier: readonly SentCall[]
  /** The listed calls that this attempt has made. */
  readonly #made = new Set<SentCall>()
  /** The refusals of the handlers. */
  readonly #refusals = new Set<unknown>()
  /** Resolves when the store has the list, or with the reason why it never will. */
  #listed: Promise<TroupeError | undefined> | undefined
  /** `entry.calls` as a set. */
  #recorded: Set<string> | undefined
  #transactions: StepTransactions | undefined

  constructor(step: CallingStep) {
    this.#step = step
    this.groups = new NeededGroups(step.keyData)
    this.#earlier = step.entry.sent ?? []
  }

  /** True if the error is the refusal of a handler, and no other call of the step has run. */
  isOnlyRefused(error: unknown): boolean {
    const { calls, hasActed } = this.#step.entry
    return this.#refusals.has(error) && calls === undefined && !hasActed
  }

  sending(call: SentCall): void {
    const { keyData, entry } = this.#step
    const { sent = [] } = entry
    this.groups.add(call.group)
    const known = sent.find(other => isSame(other, call))
    if (known !== undefined) return void this.#made.add(known)
    if (this.isClosed) return
    // asks must leave room for a transaction
    const peers = sent.filter(({ handler }) => (handler === JOIN) === (call.handler === JOIN))
    if (peers.length === MAX_SENT_CALLS) return void (entry.hasActed = true)
    this.#made.add(call)
    entry.sent = [...sent, call]
    const { promise, resolve } = Promise.withResolvers<TroupeError | undefined>()
    this.#listed = promise
    keyData.transact(() => {
      keyData.setRow(entryRow(entry.index), JSON.stringify(entry))
      keyData.afterCommit(resolve)
    })
  }

  async follow(ask: KeyedAsk): Promise<unknown> {
    const listed = this.#listed
    ask.reply.catch((error: unknown) => this.groups.check(error))
    const value = await (this.#step.hasUndo ? this.#trueOutcome(ask) : ask.reply)
    await listed
    return value
  }

  async transact(transaction: StepTransaction): Promise<unknown> {
    const transactions = (this.#transactions ??= new StepTransactions(this.#step))
    const { call } = transaction
    for (const { group } of transaction.refs) this.groups.add(group.name)
    transactions.admit(transaction)
    for (const earlier of this.#earlier.filter(other => isAlike(other, call) && !isSame(other, call))) {
      const receipt = await transactions.effectOf(earlier)
      if (receipt === undefined) continue
      const isFollowed = this.#earlier.some(other => isSame(other, call) && other.isFollowed)
      if (isFollowed) return await transactions.repeat(transaction)
      transactions.replace(transaction, receipt)
      this.#made.add(earlier)
      this.#learn(earlier, receipt)
      return receipt.value
    }
    for (const made of this.#made) if (isAlike(made, call)) made.isFollowed = true
    this.sending(call)
    const notListed = await this.#listed
    if (notListed !== undefined) throw notListed
    return await this.follow(transaction.start()).finally(() => transactions.ended(transaction))
  }

  /** Completes the entry's knowledge of the calls, once the function has ended. Returns how the attempt ends. */
  conclude(end: AttemptEnd): Promise<AttemptEnd> | AttemptEnd {
    if ('error' in end) this.groups.check(end.error)
    if (this.groups.missing !== undefined) return { isVoid: true, missingGroup: this.groups.missing }
    const checked = this.#transactions?.check(end) ?? end
    if ('value' in checked) return this.#earlier.length === 0 ? checked : this.#compareAttempts().then(() => checked)
    const isUndoable = 'error' in checked && this.#step.hasUndo && (this.#step.entry.sent?.length ?? this.open.size) > 0
    return isUndoable ? this.#awaitEffects(checked.error).then(() => checked) : checked
  }

  /** Waits for the calls beside one that has failed. After a refusal, it finds out whether any has changed something. */
  async #awaitEffects(error: unknown): Promise<void> {
    const { keyData, entry } = this.#step
    // an idempotent handler may wait without end, as `result` does
    await Promise.allSettled([...this.open].flatMap(([reply, { isIdempotent }]) => (isIdempotent ? [] : [reply])))
    if (!isRefusal(error)) return
    const lookUp = async (call: SentCall): Promise<void> => this.#learn(call, await awaitReceipt(keyData, call))
    await Promise.all((entry.sent ?? []).map(lookUp)).catch(() => this.#noteEffect())
  }

  /** Reports a call of an earlier attempt that this one has made to another actor, so that both have taken effect. */
  async #compareAttempts(): Promise<void> {
    const { keyData } = this.#step
    for (const call of this.#earlier.filter(earlier => !this.#made.has(earlier))) {
      const receipt = await readReceipt(keyData, call).catch(() => undefined)
      this.#learn(call, receipt)
      const other = this.#made.values().find(one => isAlike(one, call))
      if (other === undefined || !hadEffect(receipt) || this.isClosed) continue
      const [first, second] = [callsIn(keyData, call, receipt).map(callName), keyData.refTo(other.group, other.key).id]
      return this.#step.warnOfEffects(
        `may have taken effect twice: one attempt has called ${first.join(', ')}, and the next ${second} instead; ${CHOOSE_EARLIER}`,
      )
    }
  }

  async #trueOutcome(ask: KeyedAsk): Promise<unknown> {
    const isSent = ask.signal?.aborted !== true
    const reply = ask.reply.catch((error: TroupeError) => this.#resolve(ask, error, isSent))
    this.open.set(reply, ask)
    try {
      const value = await reply
      if (ask.isPersistent) this.#record(ask.calls?.() ?? [ask])
      else if (!ask.isIdempotent) this.#noteEffect()
      return value
    } catch (error) {
      if (ask.isPersistent && isRefusal(error)) this.#refusals.add(error)
      throw error
    } finally {
      this.open.delete(reply)
    }
  }

  /** Returns or throws the outcome of a call whose ask has failed. Throws that failure if there is no reply. */
  async #resolve(ask: KeyedAsk, failure: TroupeError, isSent: boolean): Promise<unknown> {
    void Ask.lateFailureOf(failure) // the attempt needs it, and it arrives before the receipt's answer
    const isAborted = failure instanceof Aborted
    if (!ask.isPersistent || (!isAborted && failure.ran !== 'unknown')) throw failure
    // any repeat runs an idempotent handler, which may wait without end, as `result` does
    if (ask.isIdempotent) return await (isSent ? ask.repeat(true) : Promise.reject(failure))
    // an abort takes back no call that is under way, so that it does not matter how far the call has come
    for (let mayRun = isAborted && isSent; !this.isClosed; mayRun = false) {
      try {
        return await ask.repeat(mayRun)
      } catch (error) {
        if (isRefusal(error)) throw error
        if (isInDoubt(error)) {
          if (error.ran === 'yes') this.#record(ask.calls?.() ?? [ask])
          break
        }
        if (!this.isClosed) this.#step.warnOfWait(`waits to hear whether ${callName(ask)} has run`, error)
      }
      await this.#step.keyData.core.sleep(RETRY_DELAY_MS)
    }
    throw failure
  }

  #learn(call: SentCall, receipt: ReceiptBody | undefined): void {
    if (!this.#step.hasUndo) return
    this.#record(callsIn(this.#step.keyData, call, receipt))
    if (hadEffect(receipt)) this.#noteEffect()
  }

  #noteEffect(): void {
    if (!this.isClosed) this.#step.entry.hasActed = true
  }

  #record(calls: readonly KeyedCall[]): void {
    const { entry } = this.#step
    const recorded = (this.#recorded ??= new Set(entry.calls))
    for (const name of calls.map(callName)) {
      if (!this.isClosed && !recorded.has(name)) (entry.calls ??= []).push(name)
      recorded.add(name)
    }
  }
}
