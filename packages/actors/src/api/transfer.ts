// `moved(bytes)` transfers bytes to their receiver instead of copying them.
import { MovedObject, passingOf } from '../core/offload/platform-objects.ts'
import { isSharedView } from '../core/values/shared-bytes.ts'
import { MovedBytes } from '../core/values/transfer.ts'

/** A port, file handle or server; a web stream or socket; or a signal. It is structural, so it needs no type library. */
type TransferableObject = { close(): unknown } | { locked: boolean } | { readable: unknown } | { aborted: boolean }

/** Bytes marked with `moved()`. The type fits wherever the bytes do, but you can only send the wrapper, not read it. */
export type Moved<T> = T & {
  readonly '~moved': T
}

/**
 * Hands bytes over instead of copying them, in a message, reply, init, channel or `run`:
 * `ref.ask.resize(moved(image))`. After that, the sender's view, and each other view of the same buffer, has the length
 * 0. A view of only a part of its buffer is copied, and stays as it was; small Buffers of Node.js are such views. Bytes
 * from `shared` stay shared. Throws InvalidCall for other shared memory, resizable buffers, and bytes that were handed
 * over before. It may be inside an object or an array.
 *
 * For `run`, it also takes the other objects that Node.js can transfer, such as a port, a web stream or a socket.
 * Troupe closes them unless the function returns. Read the other side of a `TransformStream` before you await `run`.
 *
 * It fails with NotSendable in a state that is copied, in the options of a wrapper, and in the `init` of `sharded` or
 * `singleton`. `select`, `trySend`, and a `send` with a deadline or a signal take it only around the whole value. Do
 * not send another view of the same buffer in the same message.
 */
export function moved<T extends ArrayBuffer | ArrayBufferView | TransferableObject>(bytes: T): Moved<T> {
  // A handler cannot know whether its caller has shared the bytes that it passes on.
  if (isSharedView(bytes)) return bytes as never
  if (Object(bytes) === bytes && passingOf(bytes)?.startsWith('transfer')) return new MovedObject(bytes) as never
  return new MovedBytes(bytes) as unknown as Moved<T>
}
