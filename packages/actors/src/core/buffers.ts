// Allocates, copies and frees the buffers that hold large values on their way between threads.
//
// Touching new pages costs several times as much as a copy, and the garbage collector frees buffers late. So a large buffer
// is freed right after its last use, and the allocator hands out the same pages again. There is no pool.
//
// Invariants:
// - Freeing detaches a buffer. A view that is used too late is empty, and never shows the bytes of another message.
// - A temporary buffer holds one value or frame. Its creator releases it, unless somebody else has claimed it.

/** Smaller buffers are left to the garbage collector. */
export const MIN_FREED_BYTES = 32 * 1024
/** Below this many bytes, `set` is faster than a call into Node.js. */
const MIN_NATIVE_COPY_BYTES = 256
/** A buffer is claimed only if at most this share of it is unused, because queues count the size of the content. */
const MAX_UNUSED_SHARE = 1 / 64

const { transfer } = ArrayBuffer.prototype
const temporaries = new WeakSet<ArrayBufferLike>()

/** Returns a buffer of its own with arbitrary content. */
export function allocate(size: number): Uint8Array<ArrayBuffer> {
  return size < MIN_FREED_BYTES ? new Uint8Array(size) : new Uint8Array(Buffer.allocUnsafeSlow(size).buffer)
}

/** Like `set`, which V8 runs byte by byte on shared memory unless both ends are aligned alike. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start < MIN_NATIVE_COPY_BYTES) to.set(from.subarray(start, end), at)
  else if ((Buffer.prototype as Buffer).copy.call(from, to, at, start, end) !== end - start)
    throw new RangeError(`cannot copy ${end - start} bytes: a buffer is too short, or has been freed`)
}

/** Copies bytes into a buffer of their own. */
export function sliceBytes(bytes: Uint8Array, start: number, end: number): Uint8Array<ArrayBuffer> {
  if (end - start < MIN_NATIVE_COPY_BYTES) return new Uint8Array(bytes.subarray(start, end))
  const copy = allocate(end - start)
  copyBytes(bytes, start, end, copy, 0)
  return copy
}

/** Frees the whole buffer behind `bytes` at once, if it is large. The caller must be its only user. */
export function free({ buffer }: { readonly buffer: ArrayBufferLike }): void {
  if (buffer.byteLength >= MIN_FREED_BYTES) transfer.call(buffer, 0)
}

/** Marks a buffer as temporary, so that whoever would copy its content may claim it instead. */
export function temporary<T extends Uint8Array>(bytes: T): T {
  temporaries.add(bytes.buffer)
  return bytes
}

/** Makes the caller the owner of a temporary buffer, of which it needs `length` bytes. If false, it must copy them. */
export function claim({ buffer }: Uint8Array, length: number): boolean {
  return length >= buffer.byteLength * (1 - MAX_UNUSED_SHARE) && temporaries.delete(buffer)
}

/** Frees a temporary buffer that nobody has claimed. Does nothing to any other buffer. */
export function release(bytes: Uint8Array): void {
  if (temporaries.delete(bytes.buffer)) free(bytes)
}
