// The layout of a link's byte stream after the handshake: segments of an 8-byte header, a payload and padding.
//
//     word 0   length of the payload in bytes
//     word 1   class (8 bits) | kind (8) | low 16 bits of the sequence number; kind and number are 0 where unused
//
// Invariants:
// - Every segment takes a multiple of 8 bytes, so all payloads are 8-aligned in the stream.
// - Words are in the machine's byte order, which the handshake compares.
// - A long record is split into MORE … LAST segments. Acknowledgements and heartbeats may come between them.
// - Sequence numbers count the LAST and MORE segments, from 1.

export const HEADER_BYTES = 8
/** The type of a segment (a chunk of a connection's byte stream) that holds a whole record, or its last part. */
export const LAST = 0
/** The type of a segment (a chunk of a connection's byte stream) whose record continues in a later segment. */
export const MORE = 1
/** Segment class: acknowledges all segments up to a sequence number, given as two words, low and high. */
export const ACK = 2
/** Segment class: a heartbeat datagram, which is neither numbered nor resent. */
export const BEAT = 3

/** The size of the blocks in which segments are collected. The largest segment fills one block. */
export const BLOCK_BYTES = 64 * 1024
export const MAX_PAYLOAD_BYTES = BLOCK_BYTES - HEADER_BYTES

/** The size of a segment in the stream, with header and padding, in bytes. */
export function segmentSize(payload: number): number {
  return HEADER_BYTES + ((payload + 7) & ~7)
}

export function headWord(class_: number, kind: number, number: number): number {
  return class_ | (kind << 8) | (number << 16)
}

/** Below this length, a loop copies bytes faster than `set` with a subarray. */
const SHORT_COPY_BYTES = 96

export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start < SHORT_COPY_BYTES) for (let i = start; i < end; i++) to[at++] = from[i]!
  else to.set(from.subarray(start, end), at)
}
