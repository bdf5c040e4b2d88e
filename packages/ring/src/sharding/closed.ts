// What a call hears whose group has stopped, as the system closes: from a `stopping` hook, say, or from a timer.
//
// Invariant: it is a Refusal, so that no gateway on its way takes it for a fault of its own.
import { Refusal } from '@troupe/actors'

export function closed(group: string): Refusal {
  return new Refusal('closing', undefined, { message: `${group}: it has stopped, as the system closes`, ran: 'no' })
}
