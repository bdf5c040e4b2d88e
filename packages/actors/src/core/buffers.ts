// Allocates, copies and frees the buffers that hold large values on their way between threads.
//
// Touching new pages costs several times as much as a copy, and the garbage collector frees buffers late. So a large buffer
// is freed right after its last use, and holds a later value of that thread.
//
// Invariants:
// - A buffer is detached only if it is large and cannot be reused. After the first one, V8 checks each access to a typed array
//   on that thread, which slows down users' loops.
// - No view of a buffer is used after it has been freed.
// - A temporary buffer holds one value or frame. Its creator releases it, unless somebody else has claimed it.

/** Smaller buffers are left to the garbage collector. */
export const MIN_FREED_BYTES = 32 * 1024
/** Up to this many bytes, a loop copies faster than `Uint8Array.prototype.set`. */
export const MAX_LOOP_COPY_BYTES = 64
/** Below this many bytes, `set` is faster than a call into Node.js. */
const MIN_NATIVE_COPY_BYTES = 256
/** At most this share of a claimed or reused buffer is unused, because queues count the size of the content. */
const MAX_UNUSED_SHARE = 1 / 8
const MAX_SPARES = 8
/** A larger buffer is detached, which frees it at once. Waiting for the garbage collector would double the peak memory. */
const MAX_SPARE_BYTES = 32 * 2 ** 20
/** Dropped spare buffers above this size are left to the garbage collector, up to MAX_SPARE_BYTES in all, and then detached. */
const LARGE_BYTES = 4 * 2 ** 20
/** A value of this size or more goes into a slab: a buffer that is reused for all values that fit, however loosely. */
const MIN_SLAB_VALUE_BYTES = 2 ** 20
/** A thread has few slabs, because the limits of queues count only the used part of each. */
const MAX_SLABS = 2

/** The creator's view of each temporary buffer. The view tells one use of the buffer from the next. */
const temporaries = new WeakMap<ArrayBufferLike, Uint8Array>()
/** The freed buffers, oldest first. The list is weak, so a full garbage collection takes them like any other garbage. */
let spares = new WeakRef<ArrayBuffer[]>([])
/** The buffers of values above LARGE_BYTES. The size alone does not tell, as the encoder reserves much room for text. */
const largeBuffers = new WeakSet<ArrayBuffer>()
/** The total size of the large buffers that were dropped since the garbage collector last took the spares. */
let droppedBytes = 0
/** This thread's slabs, which are weak like the spares. */
let slabs: WeakRef<ArrayBuffer>[] = []
const isSlabFree = new WeakMap<ArrayBufferLike, boolean>()

/** Returns `size` bytes with arbitrary content, at the start of a buffer of their own, which may be larger. */
export function allocate(size: number): Uint8Array<ArrayBuffer> {
  if (size < MIN_FREED_BYTES) return new Uint8Array(size)
  return new Uint8Array(takeSlab(size) ?? takeBuffer(size, size / (1 - MAX_UNUSED_SHARE)), 0, size)
}
function takeSlab(size: number): ArrayBuffer | undefined {
  if (size < MIN_SLAB_VALUE_BYTES || size > MAX_SPARE_BYTES) return undefined
  const live = slabs.flatMap(slab => slab.deref() ?? [])
  let slab = live.find(one => isSlabFree.get(one) === true && one.byteLength >= size)
  if (slab === undefined) {
    const used = live.filter(one => isSlabFree.get(one) === false)
    if (used.length >= MAX_SLABS) return undefined
    // Sizes double, so all outgrown slabs together are smaller than the new one. Unused pages take no memory.
    slab = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(size))).buffer
    slabs = [...used, slab].map(one => new WeakRef(one))
  }
  isSlabFree.set(slab, false)
  return slab
}
function takeBuffer(minSize: number, maxSize: number): ArrayBuffer {
  const list = spares.deref() ?? []
  const at = list.findLastIndex(({ byteLength }) => byteLength >= minSize && byteLength <= maxSize)
  if (at >= 0) return list.splice(at, 1)[0]!
  // Drop the spare buffers: with values of mixed sizes, those that fit none would pile up beside the new ones.
  if (minSize > LARGE_BYTES) list.splice(0).forEach(drop)
  const { buffer } = Buffer.allocUnsafeSlow(minSize)
  if (minSize > LARGE_BYTES) largeBuffers.add(buffer)
  return buffer
}
function drop(spare: ArrayBuffer): void {
  if (largeBuffers.has(spare) && (droppedBytes += spare.byteLength) > MAX_SPARE_BYTES) spare.transfer(0)
}

/** Like `set`, which V8 runs byte by byte on shared memory unless both ends are aligned alike. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start < MIN_NATIVE_COPY_BYTES) to.set(from.subarray(start, end), at)
  else if ((Buffer.prototype as Buffer).copy.call(from, to, at, start, end) !== end - start)
    throw new RangeError(`cannot copy ${end - start} bytes: a buffer is too short`)
}

/** Copies bytes into a buffer of their own, which they fill. */
export function sliceBytes(bytes: Uint8Array, start: number, end: number): Uint8Array<ArrayBuffer> {
  const size = end - start
  const copy = size < MIN_FREED_BYTES ? new Uint8Array(size) : new Uint8Array(takeBuffer(size, size))
  if (size > MAX_LOOP_COPY_BYTES) copyBytes(bytes, start, end, copy, 0)
  else for (let i = 0; i < size; i++) copy[i] = bytes[start + i]!
  return copy
}

/** Frees the whole buffer behind `bytes`, if it is large. The caller must be its only user. */
export function free(bytes: { readonly buffer: ArrayBufferLike }): void {
  const buffer = bytes.buffer as ArrayBuffer
  if (buffer.byteLength < MIN_FREED_BYTES) return
  if (isSlabFree.has(buffer)) return void isSlabFree.set(buffer, true)
  if (buffer.byteLength > MAX_SPARE_BYTES) return void buffer.transfer(0)
  let list = spares.deref()
  if (list === undefined) {
    spares = new WeakRef((list = []))
    droppedBytes = 0
  }
  if (!list.includes(buffer) && list.push(buffer) > MAX_SPARES) drop(list.shift()!)
}

/** Marks a buffer as temporary, so that whoever would copy its content may claim it instead. */
export function temporary<T extends Uint8Array>(bytes: T): T {
  temporaries.set(bytes.buffer, bytes)
  return bytes
}

/** Makes the caller the owner of a temporary buffer, of which it needs `length` bytes. If false, it must copy them. */
export function claim({ buffer }: Uint8Array, length: number): boolean {
  const isWorthKeeping = isSlabFree.has(buffer) || length >= buffer.byteLength * (1 - MAX_UNUSED_SHARE)
  return isWorthKeeping && temporaries.delete(buffer)
}

/** Frees the bytes that were passed to `temporary`, unless somebody has claimed them. Does nothing to other bytes. */
export function release(bytes: Uint8Array): void {
  if (temporaries.get(bytes.buffer) !== bytes) return
  temporaries.delete(bytes.buffer)
  free(bytes)
}
