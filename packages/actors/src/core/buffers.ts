// Allocates, copies and frees the buffers that hold large values on their way between threads.
//
// Touching new pages costs several times as much as a copy, and the garbage collector frees buffers late. So a large buffer
// is freed right after its last use, and holds a later value of that thread.
//
// Invariants:
// - Only huge buffers are detached. After the first one, V8 checks each access to a typed array on that thread, which slows
//   down users' loops.
// - No view of a buffer is used after it has been freed.
// - A temporary buffer holds one value or frame. Its creator releases it, unless somebody else has claimed it.

/** Smaller buffers are left to the garbage collector. */
export const MIN_FREED_BYTES = 32 * 1024
/** Below this many bytes, `set` is faster than a call into Node.js. */
const MIN_NATIVE_COPY_BYTES = 256
/** At most this share of a claimed or reused buffer is unused, because queues count the size of the content. */
const MAX_UNUSED_SHARE = 1 / 8
const MAX_SPARES = 8
/** A larger buffer is detached, which frees it at once. Waiting for the garbage collector would double the peak memory. */
const MAX_SPARE_BYTES = 32 * 2 ** 20

/** The creator's view of each temporary buffer. The view tells one use of the buffer from the next. */
const temporaries = new WeakMap<ArrayBufferLike, Uint8Array>()
/** The freed buffers, oldest first. The list is weak, so a full garbage collection takes them like any other garbage. */
let spares = new WeakRef<ArrayBuffer[]>([])

/** Returns `size` bytes with arbitrary content, at the start of a buffer of their own with at most `maxSize` bytes. */
export function allocate(size: number, maxSize: number = size / (1 - MAX_UNUSED_SHARE)): Uint8Array<ArrayBuffer> {
  if (size < MIN_FREED_BYTES) return new Uint8Array(size)
  return new Uint8Array(takeSpare(size, maxSize) ?? Buffer.allocUnsafeSlow(size).buffer, 0, size)
}
function takeSpare(minSize: number, maxSize: number): ArrayBuffer | undefined {
  const list = spares.deref() ?? []
  const at = list.findLastIndex(({ byteLength }) => byteLength >= minSize && byteLength <= maxSize)
  return at < 0 ? undefined : list.splice(at, 1)[0]
}

/** Like `set`, which V8 runs byte by byte on shared memory unless both ends are aligned alike. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start < MIN_NATIVE_COPY_BYTES) to.set(from.subarray(start, end), at)
  else if ((Buffer.prototype as Buffer).copy.call(from, to, at, start, end) !== end - start)
    throw new RangeError(`cannot copy ${end - start} bytes: a buffer is too short`)
}

/** Copies bytes into a buffer of their own, which they fill. */
export function sliceBytes(bytes: Uint8Array, start: number, end: number): Uint8Array<ArrayBuffer> {
  if (end - start < MIN_NATIVE_COPY_BYTES) return new Uint8Array(bytes.subarray(start, end))
  const copy = allocate(end - start, end - start)
  copyBytes(bytes, start, end, copy, 0)
  return copy
}

/** Frees the whole buffer behind `bytes`, if it is large. The caller must be its only user. */
export function free(bytes: { readonly buffer: ArrayBufferLike }): void {
  const buffer = bytes.buffer as ArrayBuffer
  if (buffer.byteLength < MIN_FREED_BYTES) return
  if (buffer.byteLength > MAX_SPARE_BYTES) return void buffer.transfer(0)
  let list = spares.deref()
  if (list === undefined) spares = new WeakRef((list = []))
  if (!list.includes(buffer) && list.push(buffer) > MAX_SPARES) list.shift()
}

/** Marks a buffer as temporary, so that whoever would copy its content may claim it instead. */
export function temporary<T extends Uint8Array>(bytes: T): T {
  temporaries.set(bytes.buffer, bytes)
  return bytes
}

/** Makes the caller the owner of a temporary buffer, of which it needs `length` bytes. If false, it must copy them. */
export function claim({ buffer }: Uint8Array, length: number): boolean {
  return length >= buffer.byteLength * (1 - MAX_UNUSED_SHARE) && temporaries.delete(buffer)
}

/** Frees the bytes that were passed to `temporary`, unless somebody has claimed them. Does nothing to other bytes. */
export function release(bytes: Uint8Array): void {
  if (temporaries.get(bytes.buffer) !== bytes) return
  temporaries.delete(bytes.buffer)
  free(bytes)
}
