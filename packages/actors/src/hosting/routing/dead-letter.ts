// Lets a host report a tell that it has given up delivering.
//
// Invariant: like all dead letters, reports with the same actor, method and reason are counted together.
import type { DeadReason, GiveUpDetails } from '../../core/actors/dead-letters.ts'
import type { ActorId } from '../../core/errors.ts'
import { receiver, type Sends } from '../host.ts'

/**
 * Reports a tell to the actor `to` as a dead letter. `givenUp` gives the cause, and whether the tell may have been
 * applied. `key` defaults to the key in an id of the form `GROUP/KEY`.
 */
export function deadLetter(
  by: Sends,
  to: string,
  method: string,
  reason: DeadReason,
  givenUp?: GiveUpDetails,
  key?: string,
): void {
  const { closeStages, deadLetters, groups } = receiver(by).core
  if (reason === 'stopped') closeStages.dropped.onTell(to, method)
  deadLetters.add(to as ActorId, method, reason, givenUp, key ?? groups.keyIn(to))
}
