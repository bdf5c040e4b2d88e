// How a host reports a tell that it gives up.
//
// Invariant: the report is counted together with alike ones, as all dead letters are.
import type { DeadReason, GivenUp } from '../core/actors/dead-letters.ts'
import type { ActorId } from '../core/errors.ts'
import { receiver, type Sends } from './host.ts'

/**
 * Reports a tell to the actor `to` that will not be delivered. `givenUp` says why, and whether it may be applied. `key` is
 * by default that in `GROUP/KEY`.
 */
export function deadLetter(
  by: Sends,
  to: string,
  method: string,
  reason: DeadReason,
  givenUp?: GivenUp,
  key?: string,
): void {
  const { deadLetters, groups } = receiver(by).core
  deadLetters.add(to as ActorId, method, reason, givenUp, key ?? groups.keyIn(to))
}
