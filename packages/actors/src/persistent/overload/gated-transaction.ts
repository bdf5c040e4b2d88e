// A transaction at the store's gate. Its joint commit leaves from the caller's thread, so the gates of its actors may
// never see the store fall behind.
//
// Invariant: a transaction waits before it holds any actor.
import type { Asker } from '../../core/actors/ask.ts'
import type { ActorId } from '../../core/errors.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { type Waiter, waiterFor } from '../../core/turns/overload/congestion.ts'
import type { JoinTerms } from '../transactions/held-actor.ts'
import type { StoreGate } from './store-gate.ts'

/** Resolves with true when the transaction may begin. Otherwise `outcome`, its caller's wait, fails or has ended. */
export function passGate(gate: StoreGate, { core, cell, until, ids }: JoinTerms, outcome: Asker): Promise<boolean> {
  const asker = cell?.current?.asker
  const asksBehind = (): number => (cell as Cell | undefined)?.mailbox?.asks ?? 0
  // The line at the gate goes on in the mailbox of an actor that waits there, so the time in that mailbox counts.
  const startedAt = asker?.until === until && asksBehind() > 0 ? asker.startedAt : core.platform.now()
  const waiter = waiterFor(outcome, startedAt, until, (asker ?? outcome).sender)
  const furtherPasses = (): number => 1 + 2 * asksBehind() // Each takes one pass here, and one to join.
  const refuse = (): void => gate.refuse(outcome, ids[0] as ActorId)
  const oldest = (isTooMany: (waiter: Waiter) => boolean): Waiter | undefined => {
    const isRefused = isTooMany(waiter)
    if (outcome.settled) return undefined
    if (isRefused) refuse()
    return isRefused ? undefined : waiter
  }
  return new Promise(leave => {
    if (gate.enter({ kind: 'transaction', trips: 1, furtherPasses, oldest, leave })) leave(true)
  })
}
