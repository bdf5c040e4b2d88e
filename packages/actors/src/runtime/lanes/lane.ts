// The memory layout of a lane: a ring of frames with one producer thread (writer.ts) and one consumer (reader.ts).
//
// Invariants:
// - TAIL and HEAD are byte counters modulo 2^32, multiples of 8, with 0 <= TAIL - HEAD <= ring size.
// - Only the producer stores TAIL, after completing the records before it. Only the consumer stores HEAD, after it has
//   finished with the records before it.
// - TAKEN is the consumer's position, stored before a frame is delivered. A thread that clears the lane of a lost
//   consumer starts there, so it never reports a frame that may have been handled.
// - A producer without room sets WANT and then reads HEAD. A consumer stores HEAD and then reads WANT. In any
//   interleaving, at least one sees the other's write.

/**
 * Indices of the header words of a ring buffer between two threads. The producer's and the consumer's words lie 128
 * bytes apart. Word 49 is taken by CLEARED (shared-memory.ts).
 */
export const TAIL = 0
export const WANT = 16
export const HEAD = 32
export const TAKEN = 33
export const CLAIM = 48

// The ring is a sequence of contiguous, 8-aligned records. A record's first word `n` gives its type:
// - n > 0: a frame of n bytes, including this word.
// - SKIP: the rest of the ring is unused, and the next record is at its start.
// - n <= -16: a fragment of -n bytes: [n, flags, bytes of the whole frame, 0], then its part of the frame.
//   If the fourth word is a ticket, the part is in a block instead (blocks.ts), and fills it unless it is the last.
// Frames above a quarter of the ring are sent as fragments in the same ring, which keeps order and bounds memory.

export const SKIP = -1
export const FRAGMENT_HEADER = 16
/** Flags of a fragment. System frames overtake user frames, so one of each class may be incomplete at a time. */
export const FIRST = 1
export const LAST = 2
export const SYSTEM = 4

/** Returns the size in bytes of the largest frame that is sent unfragmented. */
export function maxUnfragmentedBytes(ringBytes: number): number {
  return ringBytes >> 2
}

/**
 * Receives one frame: `length` bytes at the 8-aligned offset `start` of `bytes`. `words` views the same memory, which
 * is valid only during the call. `from` is the sender's thread id.
 */
export type Receive = (bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number) => void
