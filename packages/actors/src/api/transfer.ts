// `moved(bytes)` transfers bytes to their receiver instead of copying them.
//
// Invariant: a Moved is valid only in the arguments, progress and result of `run`, or as a whole value sent over a
// channel. Anywhere else it is refused with NotSendable.
import { MovedObject, passingOf } from '../core/offload/platform-objects.ts'
import { MovedBytes } from '../core/values/transfer.ts'

/** A port, file handle or server; a web stream or socket; or a signal. It is structural, so it needs no type library. */
type TransferableObject = { close(): unknown } | { locked: boolean } | { readable: unknown } | { aborted: boolean }

/** Bytes marked with `moved()`: their ownership is transferred to the receiver, instead of their being copied. */
export type Moved<T> = T & {
  readonly '~moved': T
}

/**
 * Hands bytes over instead of copying them, to `run` or over a channel: `ctx.run(resize, moved(image), 128)`. After
 * that, the sender's view, and each other view of the same buffer, has the length 0. A view of only a part of its
 * buffer is copied, and stays as it was; small Buffers of Node.js are such views. Throws InvalidCall for shared memory,
 * resizable buffers, and bytes that were handed over before. For `run`, it may be inside an object or an array.
 *
 * For `run`, it also takes the other objects that Node.js can transfer, such as a port, a web stream or a socket.
 */
export function moved<T extends ArrayBuffer | ArrayBufferView | TransferableObject>(bytes: T): Moved<T> {
  if (Object(bytes) === bytes && passingOf(bytes)?.startsWith('transfer')) return new MovedObject(bytes) as never
  return new MovedBytes(bytes) as unknown as Moved<T>
}
