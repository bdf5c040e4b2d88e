// Finds out from their receipts what has become of the calls that a step's entry lists as sent.
//
// Invariants:
// - A missing receipt counts only once its actor has stored all that had reached it.
// - The entry also lists the calls that are known to have run, because an undo may come after their receipts have expired.
import { KeyedRefs, RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { KeyedCall } from '../../core/actors/ref.ts'
import { JOIN } from '../../core/behaviors/built-in.ts'
import { describeValue, InvalidCall } from '../../core/errors.ts'
import { decodeReceipt, hadEffect, type ReceiptBody, receiptName } from '../../persistent/idempotency/receipts.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import { inTransaction } from '../../persistent/transactions/dialogue.ts'
import { awaitEarlierTurns } from '../../persistent/transactions/held-actor.ts'
import type { UndoStep } from '../context.ts'
import type { JournalEntry, SentCall } from '../journal/journal.ts'

export const callName = ({ actor, handler }: KeyedCall): string => `${actor}.${handler}`

/** Reads a call's receipt, without waiting for a call that is under way. */
export async function readReceipt({ id, thread }: KeyData, call: SentCall): Promise<ReceiptBody | undefined> {
  const { group, key, handler, idempotencyKey, digest } = call
  const name = receiptName({ key: idempotencyKey, age: undefined }, handler)
  const receipt = decodeReceipt(await thread.read({ kind: 'receipt', group, key, name }, id), thread.detachedRefs)
  // transactions with the same first actor share the name of their receipt
  return digest === undefined || digest === receipt?.digest ? receipt : undefined
}

/** Like `readReceipt`, for a call that may be under way. Rejects if its actor does not answer. */
export async function awaitReceipt(keyData: KeyData, call: SentCall): Promise<ReceiptBody | undefined> {
  const receipt = await readReceipt(keyData, call)
  if (hadEffect(receipt)) return receipt
  await awaitEarlierTurns(keyData.core, keyData.refTo(call.group, call.key))
  return await readReceipt(keyData, call)
}

/** Returns the handlers that a call or transaction has run without a refusal. */
export function callsIn(keyData: KeyData, call: SentCall, receipt: ReceiptBody | undefined): readonly KeyedCall[] {
  if (receipt === undefined || receipt.refusal !== undefined) return []
  return receipt.calls ?? [{ actor: keyData.refTo(call.group, call.key).id, handler: call.handler }]
}

/** What an undo can ask about its step. */
export type UndoQuestions = Pick<UndoStep, 'tookEffect' | 'calledKeys'>

export function undoQuestions(keyData: KeyData, entry: JournalEntry, idempotencyKey: string): UndoQuestions {
  const { calls = [], sent = [] } = entry
  async function namesOf(mayMatter: (call: SentCall) => boolean): Promise<string[]> {
    const found = sent
      .filter(call => call.handler === JOIN || mayMatter(call))
      .map(async call => callsIn(keyData, call, await awaitReceipt(keyData, call)))
    return (await Promise.all(found)).flat().map(callName)
  }
  return {
    async tookEffect(ref: unknown, handler: string): Promise<boolean> {
      if (!(ref instanceof RoutedRef && ref.protocol.isPersistent))
        throw new InvalidCall(`tookEffect: ${describeValue(ref)} is not the ref of a persistent actor`)
      const [group, key, name] = [ref.group.name, ref.key, callName({ actor: ref.id, handler })]
      if (calls.includes(name)) return true
      // an attempt may have been cut off before it has listed the call
      for (const called of [handler, inTransaction(handler)]) {
        const receipt = await readReceipt(keyData, { group, key, handler: called, idempotencyKey })
        if (receipt !== undefined && receipt.refusal === undefined) return true
      }
      const names = await namesOf(call => call.group === group && call.key === key && call.handler === handler)
      return names.includes(name)
    },
    async calledKeys(handle: unknown, handler: string): Promise<string[]> {
      if (!(handle instanceof KeyedRefs && handle.protocol.isPersistent))
        throw new InvalidCall(`calledKeys: ${describeValue(handle)} is not a group of persistent actors`)
      const group = handle.group.name
      const names = new Set([...calls, ...(await namesOf(call => call.group === group && call.handler === handler))])
      return [...names].flatMap(name => {
        const key = name.slice(group.length + 1, -handler.length - 1).toWellFormed()
        return callName({ actor: handle.at(key).id, handler }) === name ? [key] : []
      })
    },
  }
}
