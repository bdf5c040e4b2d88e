// Implements `shared(bytes)`: views of read-only memory that the threads of a process pass by reference.
//
// A shared view is an ordinary typed array whose SharedArrayBuffer is marked. Code that does not look for the mark, such as
// the wire dialect and the store, copies it like any other. An encoded value that refers to shared buffers has the form
// `SHARES, value, id…, number of ids`, so that the buffers can be found without decoding it.
//
// Invariant: an id does not keep its buffer alive. Whoever keeps such encoded bytes beyond the current task must also keep
// the result of `Sharing.pinsOf`. The platform does that for posted frames.
import { copyBytes } from '../buffers.ts'
import { InvalidCall } from '../errors.ts'
import { bytesOf, type FlatNative, nativeOf } from './natives.ts'

const marked = new WeakSet<ArrayBufferLike>()

/** The runtime sets `watch`, so that the memory of unused buffers is released. */
export const sharedBytesHooks: { watch?: (buffer: SharedArrayBuffer) => void } = {}

export function markShared(buffer: SharedArrayBuffer): void {
  marked.add(buffer)
  sharedBytesHooks.watch?.(buffer)
}
export function isSharedView(value: object): value is ArrayBufferView<SharedArrayBuffer> {
  return ArrayBuffer.isView(value) && marked.has(value.buffer)
}

/** Returns a shared view with the type and content of `view`. Throws InvalidCall. */
export function toShared(view: unknown): object {
  const native = ArrayBuffer.isView(view) && nativeOf(view, Object.getPrototypeOf(view) as object | null)
  if (!native)
    throw new InvalidCall('shared: pass a typed array, a DataView or a Buffer, such as new Uint8Array(buffer)')
  let bytes = bytesOf(view)
  // An ArrayBuffer of any realm has `detached`, but a SharedArrayBuffer does not.
  if ('detached' in bytes.buffer) {
    const copy = new Uint8Array(new SharedArrayBuffer(bytes.length))
    copyBytes(bytes, 0, bytes.length, copy, 0)
    bytes = copy
  }
  markShared(bytes.buffer as SharedArrayBuffer)
  return (native as FlatNative).view!(bytes)
}
