// Makes a tell part of the turn that makes it, also through a ref that is not its actor's, as from a module variable.
//
// Invariant: Troupe's own notices, and the tells of a plain actor's own hooks, are never diverted.
import { argumentList } from '../core/actors/caller.ts'
import type { LiveActor } from '../core/actors/live-actor.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import type { ActorThread } from '../core/actors/thread.ts'
import { isRetriedMethod } from '../core/behaviors/built-in.ts'
import { traitsOf } from '../core/behaviors/traits.ts'
import { MANY_ARGUMENTS } from '../core/frames/message.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { Activation } from './activation.ts'
import { type Origin, OriginTracker, runningOrigin } from './origin.ts'
import { runAs } from '../core/actors/running-code.ts'

/** Makes a thread attribute tells, stops and the use of channels to the turns of persistent actors. */
export function followTurns(core: ActorThread): void {
  core.divertsTell = divertsTell
  core.turnTracker ??= new OriginTracker(core.platform)
}

/** Returns false if the ref must send the tell itself. */
function divertsTell(ref: ActorRef, method: number | string, shape: number, argument: unknown): boolean {
  const { owner, limits } = ref
  const holder = owner?.extra?.transactions as Activation | undefined
  if (limits?.lasting === true) return holder !== undefined && tell(ref.bound(undefined), method, shape, argument)
  const core = ref.address.protocol.core as ActorThread
  const tracker = core.turnTracker as OriginTracker
  const origin = runningOrigin(core.platform)
  const isOwn = origin?.activation.cell === owner
  if (isOwn && (origin === undefined ? !tracker.hasAwaited : origin.status !== 'committed')) return false
  if (owner !== undefined && holder === undefined && (origin === undefined || !isLent(owner))) return false
  if (isRetriedMethod(typeof method === 'string' ? method : ref.nameOf(method))) return false
  if (origin === undefined || !(origin.status === 'open' || (owner === undefined && holdsTells(origin)))) {
    if (origin?.status === 'takenBack') origin.cannotUndo('lentRef')
    else if (!isOwn) holder?.transactions.foreign?.origin.cannotUndo('unknownSender')
    if (tracker.hasAwaited) tracker.onStrayTell()
    return false
  }
  const { cell, outbox } = origin.activation
  origin.hasBorrowedRef = true
  if (core === cell.core) return tell(ref.bound(cell), method, shape, argument)
  // The actor cannot own a ref of another system or simulated thread, so such a tell waits without being stored.
  const args = core.copyFor(argumentList(shape, argument), core)
  outbox.add(0, () => runAs(core.platform, {}, () => tell(ref, method, MANY_ARGUMENTS, args)))
  return true
}

/** For a plain actor whose ref tells within the work of a turn: false if that work has only set off its own code. */
function isLent(owner: LiveActor): boolean {
  const { status, extra, address } = owner as Cell
  if (status === 'starting' || status === 'stopping' || extra?.recorded !== undefined) return false
  return traitsOf(address.protocol)?.internal !== true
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
