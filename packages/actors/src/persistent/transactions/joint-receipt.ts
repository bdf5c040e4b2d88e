// The outcome of a transaction under an idempotency key. It is a receipt of the first actor in key order.
//
// Invariant: in a step, the receipts also say which handlers have run, for `tookEffect`. Later code may add the undo.
import type { CallKey } from '../../core/actors/call.ts'
import type { AskLimits, KeyedCall } from '../../core/actors/ref.ts'
import { ValueHasher } from '../../core/actors/value-hash.ts'
import { JOIN, handlerIn } from '../../core/behaviors/built-in.ts'
import type { Commit, JsonText, Receipt } from '../../store/contract.ts'
import { checkName } from '../../store/names.ts'
import { encode, type RefHooks } from '../../store/values.ts'
import { inTransaction } from './dialogue.ts'
import type { JoinTerms } from './held-actor.ts'
import {
  asUnchanged,
  decodeReceipt,
  hadEffect,
  newReceipt,
  receiptBody,
  receiptName,
  type Replay,
  replayOf,
} from '../idempotency/receipts.ts'
import { PersistentThread } from '../thread.ts'
import type { Outcome } from '../turn.ts'

type Terms = Omit<JoinTerms, 'until'>

export class JointReceipt {
  key: CallKey
  /** In a step: the handlers that have run without refusing. */
  calls: KeyedCall[] | undefined
  /** In a step: true once the transaction has changed something, or has sent a commit that would. */
  mayHaveEffect = false
  readonly #terms: Terms
  readonly #refs: RefHooks

  /** Throws InvalidCall if the key is too long, or if its step has used it for the same first actor already. */
  constructor(terms: Terms, limits: AskLimits) {
    const { core, cell, ids } = terms
    const key = limits.idempotencyKey!
    const digest = new ValueHasher(core).hash(ids).toString(36)
    this.key = { key, age: undefined, ...limits['~keyTerms']?.(), digest }
    this.calls = limits['~keyTerms'] && []
    this.#terms = terms
    this.#refs = PersistentThread.of(core).refs.hooks(cell)
    checkName('the idempotency key of a transaction', receiptName(this.key, JOIN))
    limits['~admitsKey']?.(key, ids[0]!, 'transaction()', false)
  }

  /** For a step that only asks what its key has stored, even if an earlier attempt has named other actors. */
  acceptAnyActors(): void {
    this.key = { ...this.key, digest: undefined }
  }

  noteCall(actor: string, method: string): void {
    this.calls?.push({ actor, handler: handlerIn(method) })
  }

  /** Returns the receipts for each actor. Throws NotStorable. */
  toStore(outcome: Outcome): Receipt[][] {
    const { core, ids } = this.#terms
    const now = Math.floor(core.platform.wall())
    const receiptOf = (handler: string, value: JsonText): Receipt => newReceipt(this.key, handler, value, now)
    const calls = 'error' in outcome ? [] : (this.calls ?? [])
    const receipts = ids.map(id =>
      calls.filter(({ actor }) => actor === id).map(({ handler }) => receiptOf(inTransaction(handler), '{}')),
    )
    receipts[0]!.push(receiptOf(JOIN, encode({ ...receiptBody(this.key, outcome), calls }, this.#refs, 'its outcome')))
    return receipts
  }

  /** In a step: lets the outcome's receipt say so if the actors' commits change nothing. */
  complete(commits: readonly Commit[]): readonly Commit[] {
    if (this.calls === undefined) return commits
    this.mayHaveEffect = commits.some(
      ({ forget, state, rows, messages, tells, events }) =>
        (forget ?? state ?? rows ?? messages ?? tells ?? events) !== undefined,
    )
    if (this.mayHaveEffect) return commits
    const name = receiptName(this.key, JOIN)
    const receipts = commits[0]!.receipts!.map(receipt => (receipt.name === name ? asUnchanged(receipt) : receipt))
    return commits.with(0, { ...commits[0]!, receipts })
  }

  /** Returns undefined if the transaction must run. */
  replayOf(receipt: JsonText | null = null): Replay | undefined {
    const body = decodeReceipt(receipt, this.#refs)
    this.mayHaveEffect = hadEffect(body)
    // A step may try other actors after an attempt that has changed nothing.
    const isOfOthers = body !== undefined && body.digest !== (this.key.digest ?? body.digest)
    if (isOfOthers && this.calls !== undefined && !this.mayHaveEffect) return undefined
    const replay = replayOf(this.key, body)
    if (replay !== undefined) this.calls = body?.calls ?? this.calls
    return replay
  }
}
