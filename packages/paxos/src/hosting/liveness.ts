// When this thread last received a message from the replicas of each other thread, of whichever key. A replica that is
// silent while its thread answers others is only busy, and a search or an election would add to that thread's load.
//
// Invariant: these times only delay a suspicion, for a few seconds at most. Safety does not depend on them.
import type { AnyRef, Context } from '@troupe/actors'
import { clock, perThread, threadIdOf } from '@troupe/actors/internal'

type By = Pick<Context, 'lookup'>
const lastContactsOf = perThread(() => new Map<number, number>())

export function noteContact(by: By, replica: AnyRef): void {
  lastContactsOf(by).set(threadIdOf(by, replica), clock(by))
}
/** Returns the ms since any replica on the thread of this one has sent a message here. */
export function threadSilence(by: By, replica: AnyRef | undefined): number {
  return clock(by) - ((replica && lastContactsOf(by).get(threadIdOf(by, replica))) ?? -Infinity)
}
