// The byte format of a path. The sender writes a key that identifies it, then frames as they lie in its ring, with
// table records between them. The receiver replies with acknowledgements: one word each, the count of frames consumed.
//
// frame: length > 0 in bytes | … | sequence number | flags as on a link, whose thread id is ignored
// table: −(total bytes) | bytes of the text | a TABLE record (runtime/codec/wire-tables.ts)
//
// Invariant: each frame and each table starts 8-aligned.
export const KEY_BYTES = 32
export const TABLE_HEADER = 8
/** The size in bytes of the smallest frame: a header and the two trailer words. */
export const MIN_FRAME_BYTES = 32

export function tableMessage(record: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(TABLE_HEADER + ((record.length + 7) & ~7))
  new Int32Array(bytes.buffer, 0, 2).set([-bytes.length, record.length])
  bytes.set(record, TABLE_HEADER)
  return bytes
}
export function countMessage(count: number): Uint8Array {
  return new Uint8Array(Int32Array.of(count).buffer)
}
