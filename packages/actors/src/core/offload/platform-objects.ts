// Recognizes the objects that no codec can encode, but a MessagePort can clone or transfer, such as keys and streams.
//
// A class name only makes an object a candidate, so that no module has to be loaded for `instanceof`. The runtime has the
// last word: it clones an instance of a user's class `Blob` as a plain object.
import { Aborted } from '../errors.ts'
import { serializerOf } from '../values/sendable.ts'

/** `transferIfMoved`: errors and options often hold such an object, so it is taken only if it is wrapped in `moved`. */
type Passing = 'clone' | 'transfer' | 'transferIfMoved'

const CLASSES: Record<Passing, RegExp> = {
  clone:
    /^(Module|Memory|KeyObject|CryptoKey|X509Certificate|Blob|Histogram|BlockList|SocketAddress|Number|String|Boolean|BigInt)$/,
  transfer: /^(MessagePort|ReadableStream|WritableStream|TransformStream|FileHandle)$/,
  transferIfMoved: /^(AbortSignal|Socket|Server)$/,
}

const byPrototype = new WeakMap<object, Passing | null>()

/** The result of `moved(port)`, or of `moved` with any other transferable object that is not bytes. */
export class MovedObject {
  readonly object: object
  constructor(object: object) {
    this.object = object
  }
}

/** Returns how a port passes the object on, or null if it is no platform object. A user's codec takes precedence. */
export function passingOf(value: object): Passing | null {
  const passing = passingByName(value)
  if (passing === null || serializerOf(value) !== undefined) return null
  try {
    if (passingByName(structuredClone(value)) === 'clone') return 'clone'
    // The class is a user's. Of the other kinds, only some instances may be transferable.
    if (passing === 'clone') byPrototype.set(Object.getPrototypeOf(value) as object, null)
    return null
  } catch {
    // Some instances cannot be cloned, such as a WebAssembly.Memory that is not shared.
    return passing === 'clone' ? null : passing
  }
}

/** Like `passingOf`, but says only what the class may allow. */
export function passingByName(value: object): Passing | null {
  const prototype = Object.getPrototypeOf(value) as { constructor?: { name?: unknown } } | null
  if (prototype === null) return null
  let passing = byPrototype.get(prototype)
  if (passing === undefined) {
    const name = String(prototype.constructor?.name)
    passing = (Object.keys(CLASSES) as Passing[]).find(key => CLASSES[key].test(name)) ?? passingByName(prototype)
    byPrototype.set(prototype, passing)
  }
  return passing
}

/** The reason with which the streams among a function's arguments end if it throws or is cancelled. */
export const failedRunError = (): Error =>
  new Aborted('run: the call that had this stream has failed or was cancelled', { ran: 'unknown' })

/**
 * Closes transferable objects that nobody will receive. Otherwise their other ends would wait for ever, and Node.js would
 * throw when it collects a file handle. It has no effect on an object that a port has taken.
 */
export function closeTransfers(objects: readonly object[] | undefined, reason?: unknown): void {
  if (objects === undefined) return
  const error = reason ?? new Aborted('run: the call has ended before this stream was received', { ran: 'unknown' })
  // The microtask keeps the callbacks of a user's stream from running inside the pool's code.
  void Promise.resolve().then(() => Promise.allSettled(objects.map(object => close(object, error))))
}
async function close(object: { destroy?(): unknown; close?(): unknown }, reason: unknown): Promise<unknown> {
  if (object instanceof ReadableStream) return await object.cancel(reason)
  if (object instanceof WritableStream) return await object.abort(reason)
  if (object instanceof TransformStream) return closeTransfers([object.readable, object.writable], reason)
  return await (object.destroy ?? object.close)?.call(object)
}
