// The error for a call to a group that has stopped because the system is closing, such as a call from a `stopping` hook
// or a timer.
//
// Invariant: the error is a Refusal, so no proxy that forwards the call treats it as its own fault.
import { Refusal } from '@troupe/actors'

export function closingError(group: string): Refusal {
  return new Refusal('closing', undefined, { message: `${group}: it has stopped, as the system closes`, ran: 'no' })
}
