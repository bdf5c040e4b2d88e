// Decides whether a channel's buffer is in a ring or at its home. Other code only reports reasons for the home, through
// `Chan.requestHeapBuffer`, and ring-control.ts carries the decision out.

/** Leaving a ring copies its values to the heap, so a larger backlog stays there unless it must move. */
export const MAX_VALUES_TO_COPY_FROM_RING = 1_024

/**
 * An event ends a ring, and a new one may follow at once. A state also prevents the next ring while it lasts. An optional
 * reason ends only a ring with a small backlog.
 */
const HEAP_BUFFER_REASONS = {
  /** A value does not fit into the channel's shared-memory ring, or another thread has sealed the ring. */
  sealed: 'event',
  /** A channel operation must take effect after others that were sent to the home, or that wait on other threads. */
  order: 'event',
  /** A thread of this process has ended, and the ring may point into its memory. */
  threadEnded: 'event',
  /** No other thread holds an end of the channel any more, so it needs no shared memory. */
  unshared: 'event',
  /** Only the owning thread sends and receives, which is faster in its own heap than in shared memory. */
  localUse: 'optional event',
  /** The channel's ring has grown and is now idle, so a small one should replace it. */
  oversized: 'optional event',
  /** Another node holds an end of the channel. */
  otherNode: 'state',
  /** The channel's buffer holds a value that cannot be put into shared memory. */
  misfit: 'state',
  /** The buffer has a large backlog that has been in a ring and back. A thread that polls it gets one more copy. */
  copiedBacklog: 'state',
  /** Operations of other threads are on their way to the channel's owner, or a close waits for them. */
  inTransit: 'state',
  /** A stopped receiver is returning a value to the channel, or a loop with `prefetch` may do so. */
  returnedValue: 'state',
  /** A waiter has lost its turn in a ring because its thread was late. */
  overtaken: 'optional state',
  /** The thread that owns the channel, or one that holds an end of it, is about to exit or leave the cluster. */
  leaving: 'state',
  /** The channel or its stream has failed, or its owning thread must find out whether it has. */
  failure: 'state',
} as const
export type HeapBufferReason = keyof typeof HEAP_BUFFER_REASONS
type BufferLocation = 'ring' | 'home'

/** Decides whether a channel's buffer belongs in shared memory or in its owner's heap. `false` reasons are ignored. */
export function chooseBufferLocation(
  current: BufferLocation,
  reasons: readonly (HeapBufferReason | false)[],
  backlog: number,
): BufferLocation {
  for (const reason of reasons) {
    if (reason === false) continue
    const kind = HEAP_BUFFER_REASONS[reason]
    if (
      current === 'home'
        ? kind.endsWith('state')
        : !kind.startsWith('optional') || backlog <= MAX_VALUES_TO_COPY_FROM_RING
    )
      return 'home'
  }
  return 'ring'
}
