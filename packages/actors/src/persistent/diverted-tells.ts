// Makes a tell part of the turn that makes it, also through a ref that is not its actor's, as from a module variable.
//
// Invariant: Troupe's own notices, and the tells of a ref that a plain actor holds, are never diverted.
import { argumentList } from '../core/actors/caller.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { isRetriedMethod } from '../core/behaviors/built-in.ts'
import { MANY_ARGUMENTS } from '../core/frames/message.ts'
import type { Activation } from './activation.ts'
import { type Origin, runningOrigin } from './origin.ts'

/** Returns false if the ref must send the tell itself. */
export function divertsTell(ref: ActorRef, method: number | string, shape: number, argument: unknown): boolean {
  const { owner, limits } = ref
  const holder = owner?.extra?.transactions as Activation | undefined
  if (limits?.lasting === true) return holder !== undefined && tell(ref.bound(undefined), method, shape, argument)
  if (owner !== undefined && holder === undefined) return false
  const origin = runningOrigin(ref.address.protocol.core.platform)
  if (origin?.activation.cell === owner) return false
  if (isRetriedMethod(typeof method === 'string' ? method : ref.nameOf(method))) return false
  if (origin === undefined || !(origin.status === 'open' || (owner === undefined && holdsTells(origin)))) {
    holder?.transactions.foreign?.origin.cannotUndo('unknownSender')
    return false
  }
  const { cell, outbox } = origin.activation
  const { core } = ref.address
  origin.hasBorrowedRef = true
  if (core === cell.core) return tell(ref.bound(cell), method, shape, argument)
  // The actor cannot own a ref of another system or simulated thread, so such a tell waits without being stored.
  const args = core.copyFor(argumentList(shape, argument), core)
  outbox.add(0, () => core.platform.asyncContext!.run(undefined, () => tell(ref, method, MANY_ARGUMENTS, args)))
  return true
}

function tell(ref: ActorRef, method: number | string, shape: number, argument: unknown): true {
  if (typeof method === 'string') ref.tellUnknown(method, argument as unknown[])
  else ref.sendTell(method, shape, argument)
  return true
}

/** For an ended turn: true if its further tells must be dropped, or must wait behind those that it has made. */
function holdsTells({ status, hasBorrowedRef, activation }: Origin): boolean {
  return status === 'takenBack' || (hasBorrowedRef && activation.commits.isBusy)
}
