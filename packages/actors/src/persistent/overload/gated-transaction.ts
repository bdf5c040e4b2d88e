// A transaction at the store's gate. Its joint commit leaves from the caller's thread, so the gates of its actors may
// never see the store fall behind.
//
// Invariant: a transaction waits before it holds any actor.
import type { Asker } from '../../core/actors/ask.ts'
import type { ActorId } from '../../core/errors.ts'
import type { Waiter } from '../../core/turns/overload/congestion.ts'
import type { JoinTerms } from '../transactions/held-actor.ts'
import type { StoreGate } from './store-gate.ts'

/** Resolves with true when the transaction may begin. Otherwise `outcome`, its caller's wait, fails or has ended. */
export function passGate(gate: StoreGate, { core, until, ids }: JoinTerms, outcome: Asker): Promise<boolean> {
  const waiter = { startedAt: core.platform.now(), until, sender: outcome.sender }
  const refuse = (): void => gate.refuse(outcome, ids[0] as ActorId)
  const oldest = (isTooMany: (waiter: Waiter) => boolean): Waiter | undefined => {
    const isRefused = isTooMany(waiter)
    if (outcome.settled) return undefined
    if (isRefused) refuse()
    return isRefused ? undefined : waiter
  }
  const traits = { trips: 1, isTransaction: true, isAtCaller: true, hasWaited: false }
  return new Promise(leave => gate.enter({ ...traits, oldest, leave }, until))
}
