// Decides whether a channel's buffer is in a ring or at its home. Other code only reports reasons for the home, through
// `Chan.requestBufferMoveToHeap`, and ring-control.ts carries the decision out.

/** A channel that buffers more values than this stays in shared memory unless it must leave, as leaving copies them. */
export const MAX_VALUES_TO_MOVE_TO_HEAP = 1_024

/**
 * The reasons to move a channel's buffer from shared memory to the heap. After an `event` it may move back at once; a
 * `state` keeps it on the heap while it lasts. An `optional` reason moves only a buffer with few values.
 */
const REASONS_TO_MOVE_BUFFER_TO_HEAP = {
  /** A value does not fit into the channel's shared-memory ring, or another thread has sealed the ring. */
  sealed: 'event',
  /** A channel operation must take effect after others that went to the owning thread, or wait on other threads. */
  order: 'event',
  /** A thread of this process has ended, and the channel's shared buffer may point into that thread's memory. */
  threadEnded: 'event',
  /** No other thread holds an end of the channel any more, so it needs no shared memory. */
  unshared: 'event',
  /** Only the owning thread sends and receives, which is faster in its own heap than in shared memory. */
  localUse: 'optional event',
  /** The channel's shared-memory buffer has grown and is now idle, so a small one should replace it. */
  oversized: 'optional event',
  /** Another node holds an end of the channel. */
  otherNode: 'state',
  /** The channel's buffer holds a value that cannot be put into shared memory. */
  misfit: 'state',
  /** The buffer's many values have been copied to shared memory and back. A polling thread gets one more copy. */
  copiedBacklog: 'state',
  /** Operations of other threads are on their way to the channel's owner, or a close waits for them. */
  inTransit: 'state',
  /** A stopped receiver is returning a value to the channel, or a loop with `prefetch` may do so. */
  returnedValue: 'state',
  /** A blocked send or receive was overtaken in shared memory, because its thread was slow to wake up. */
  overtaken: 'optional state',
  /** The thread that owns the channel, or one that holds an end of it, is about to exit or leave the cluster. */
  leaving: 'state',
  /** The channel or its stream has failed, or its owning thread must find out whether it has. */
  failure: 'state',
} as const
export type ReasonToMoveBufferToHeap = keyof typeof REASONS_TO_MOVE_BUFFER_TO_HEAP
type BufferLocation = 'ring' | 'home'

/** Decides whether a channel's buffer belongs in shared memory or in its owner's heap. `false` reasons are ignored. */
export function chooseBufferLocation(
  current: BufferLocation,
  reasons: readonly (ReasonToMoveBufferToHeap | false)[],
  backlog: number,
): BufferLocation {
  for (const reason of reasons) {
    if (reason === false) continue
    const kind = REASONS_TO_MOVE_BUFFER_TO_HEAP[reason]
    if (
      current === 'home'
        ? kind.endsWith('state')
        : !kind.startsWith('optional') || backlog <= MAX_VALUES_TO_MOVE_TO_HEAP
    )
      return 'home'
  }
  return 'ring'
}
