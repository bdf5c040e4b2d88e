// Decides whether a channel's buffer is in a ring or at its home. Other code only reports reasons for the home, through
// `Chan.needHome`, and ring-control.ts carries the decision out.

/** To end a ring copies its values, so a backlog above this keeps the ring, unless that would be wrong. */
export const MAX_CHEAP_BACKLOG = 1_024

/**
 * An event ends a ring, and a new one may follow at once. A state also prevents the next ring while it lasts. An optional
 * reason ends only a ring with a small backlog.
 */
const REASONS = {
  /** The ring cannot take a value, or another thread has sealed it. */
  sealed: 'event',
  /** A channel operation must take effect after others that were sent to the home, or that wait on other threads. */
  order: 'event',
  /** A thread of this process has ended, and the ring may point into its memory. */
  threadEnded: 'event',
  /** No other thread has an end any more. */
  unshared: 'event',
  /** The home's thread only passes values to itself, which is faster in its own heap. */
  localUse: 'optional event',
  /** The ring has grown and is idle, so a small one should follow it. */
  oversized: 'optional event',
  /** Another node holds an end of the channel. */
  otherNode: 'state',
  /** The buffer has a value that no ring can take. */
  misfit: 'state',
  /** The buffer has a large backlog that has been in a ring and back. A thread that polls it gets one more copy. */
  copiedBacklog: 'state',
  /** Frames for the home are on their way, or a close waits for them. */
  inTransit: 'state',
  /** A stopped receiver returns a value, or a loop with `prefetch` may. */
  returnedValue: 'state',
  /** A waiter has lost its turn in a ring because its thread was late. */
  overtaken: 'optional state',
  /** The home, or a thread with an end, is about to leave. */
  leaving: 'state',
  /** The channel or its stream has failed, or the home must find out whether it has. */
  failure: 'state',
} as const
export type HomeReason = keyof typeof REASONS
type Place = 'ring' | 'home'

/** Returns where the buffer belongs. `false` stands for a reason that does not apply. */
export function chooseWay(current: Place, reasons: readonly (HomeReason | false)[], backlog: number): Place {
  for (const reason of reasons) {
    if (reason === false) continue
    const kind = REASONS[reason]
    if (current === 'home' ? kind.endsWith('state') : !kind.startsWith('optional') || backlog <= MAX_CHEAP_BACKLOG)
      return 'home'
  }
  return 'ring'
}
