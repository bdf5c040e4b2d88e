// The serialized form of a run: a Job goes to the pool thread, and a JobOutcome comes back.
//
// Invariants:
// - Objects are packed at their source and unpacked at their destination, by a codec without refs. Threads in between
//   never decode them. Primitives are sent as they are.
// - Byte arguments travel in separate buffers if they are transferred, or share nothing with another argument.
// - `perform` never throws: an error from the user's function becomes an outcome.
import { ActorFault, InvalidCall, NotSendable, Refusal, TroupeError, messageOf } from '../errors.ts'
import { type BareBytes, copiedBytes, restoreView, MovedBytes } from '../values/transfer.ts'
import type { OffloadValue, Work } from './offload.ts'
import { assertNever, type FrameCodec } from '../platform.ts'

export type PackedBytes = Uint8Array<ArrayBuffer>

/** A byte argument that travels in its own buffer, with its index in the argument list. */
type ByteArgument = BareBytes & { readonly at: number }
type TransferredArgument = { readonly at: number; readonly bytes: MovedBytes }

export interface Job {
  readonly url: string
  readonly name: string
  /**
   * The offloaded call's arguments: a plain list if all are primitives, otherwise serialized. Byte arguments that are
   * sent separately in `beside` appear here as undefined.
   */
  readonly args: readonly unknown[] | PackedBytes
  /** True if the serialized `args` hold the call's only argument itself, rather than a list of arguments. */
  readonly single: boolean
  readonly beside: readonly ByteArgument[]
  /** The number of bytes copied for the job's arguments, which counts against the limit of the pool's queue. */
  readonly bytes: number
}

export type JobOutcome =
  | { readonly kind: 'value'; readonly value: unknown }
  | { readonly kind: 'packed' | 'error'; readonly packed: PackedBytes }
  | { readonly kind: 'bytes'; readonly bytes: BareBytes }

/** A pool thread's report of an unhandled rejection from an offloaded function. */
export interface StrayRejection {
  readonly kind: 'troupe:stray'
  readonly packed: PackedBytes
}

/**
 * Builds a job by copying or transferring the caller's arguments. Throws NotSendable or InvalidCall before transferring
 * any, except for a non-transferable buffer, which is detected only on transfer.
 */
export function jobOf({ url, name }: OffloadValue, callerArgs: readonly unknown[], codec: FrameCodec): Job {
  const args = [...callerArgs]
  const moved = extractMoved(args)
  checkMoved(name, moved)
  const beside = extractSoleBytes(args)
  let bytes = beside.reduce((sum, { buffer }) => sum + buffer.byteLength, 0)
  const single = args.length === 1
  let packed: PackedBytes | undefined
  if (args.every(isPrimitive)) {
    for (const argument of args) if (typeof argument === 'string') bytes += argument.length
  } else {
    packed = pack(codec, single ? args[0] : args, `${name}: ${single ? 'argument' : 'arguments'}`)
    bytes += packed.length
  }
  for (const { at, bytes: transferred } of moved) beside.push({ at, ...transferred.takeBare() })
  return { url, name, args: packed ?? args, single, beside, bytes }
}

/**
 * Returns the arguments that the caller marked with `moved()` for zero-copy transfer, with their indices, and sets them
 * to undefined in `args`.
 */
function extractMoved(args: unknown[]): TransferredArgument[] {
  const found: TransferredArgument[] = []
  for (let at = 0; at < args.length; at++) {
    const argument = args[at]
    if (!(argument instanceof MovedBytes)) continue
    found.push({ at, bytes: argument })
    args[at] = undefined
  }
  return found
}

/** Copies a byte argument into its own buffer, bypassing the codec, if no other argument could share its memory. */
function extractSoleBytes(args: unknown[]): ByteArgument[] {
  const at = args.findIndex(argument => !isPrimitive(argument))
  if (at < 0 || !args.every((argument, other) => other === at || isPrimitive(argument))) return []
  const bytes = copiedBytes(args[at])
  if (bytes === undefined) return []
  args[at] = undefined
  return [{ at, ...bytes }]
}

function checkMoved(name: string, moved: readonly TransferredArgument[]): void {
  const buffers = new Set<ArrayBuffer>()
  for (const { bytes } of moved) {
    bytes.check()
    if (!bytes.fillsBuffer) continue
    if (buffers.has(bytes.buffer)) throw new InvalidCall(`${name}: two of its arguments hand over the same buffer`)
    buffers.add(bytes.buffer)
  }
}

/** True if the value can be sent to any thread without the codec. */
function isPrimitive(value: unknown): boolean {
  switch (typeof value) {
    case 'object':
      return value === null
    case 'function':
    case 'symbol':
      return false
    default:
      return true
  }
}

/** Runs the function on the pool thread. Never rejects. */
export async function perform(work: Work, job: Job, codec: FrameCodec): Promise<JobOutcome> {
  try {
    const result = await work(...argumentsOf(job, codec))
    if (isPrimitive(result)) return { kind: 'value', value: result }
    const bytes = result instanceof MovedBytes ? result.takeBare() : copiedBytes(result)
    if (bytes !== undefined) return { kind: 'bytes', bytes }
    return { kind: 'packed', packed: pack(codec, result, `${job.name}: the result`) }
  } catch (error) {
    return failed(error, codec)
  }
}

/** Converts an error to an outcome for the caller. An error that cannot be serialized is replaced by its message. */
export function failed(error: unknown, codec: FrameCodec): JobOutcome {
  return { kind: 'error', packed: packedError(error, codec) }
}
export function packedError(error: unknown, codec: FrameCodec): PackedBytes {
  try {
    return pack(codec, error, error instanceof Refusal ? `Refusal('${error.code}')` : 'what it threw')
  } catch (refused) {
    return pack(codec, error instanceof Refusal ? refused : new Error(messageOf(error)), '')
  }
}

/** Decodes what a pool thread sent back: returns the offloaded function's result, or throws its error. */
export function resultOf(outcome: JobOutcome, name: string, codec: FrameCodec): unknown {
  switch (outcome.kind) {
    case 'value':
      return outcome.value
    case 'packed':
      return unpack(codec, outcome.packed, `${name}: the result`)
    case 'bytes':
      return restoreView(outcome.bytes)
    case 'error':
      throw unpack(codec, outcome.packed, `${name}: what it threw`)
    default:
      return assertNever(outcome)
  }
}

/** Returns the ArrayBuffers in a message to or from a pool thread, as the transfer list for `postMessage`. */
export function buffersOf(message: Job | JobOutcome): ArrayBuffer[] {
  if ('args' in message) {
    const beside = message.beside.map(({ buffer }) => buffer)
    return message.args instanceof Uint8Array ? [message.args.buffer, ...beside] : beside
  }
  if (message.kind === 'value') return []
  return [message.kind === 'bytes' ? message.bytes.buffer : message.packed.buffer]
}

function argumentsOf({ name, args, single, beside }: Job, codec: FrameCodec): unknown[] {
  const list = args instanceof Uint8Array ? unpackedList(name, args, single, codec) : [...args]
  for (const bytes of beside) list[bytes.at] = restoreView(bytes)
  return list
}
function unpackedList(name: string, packed: PackedBytes, single: boolean, codec: FrameCodec): unknown[] {
  const value = unpack(codec, packed, `${name}: ${single ? 'argument' : 'arguments'}`)
  return single ? [value] : (value as unknown[])
}

function pack(codec: FrameCodec, value: unknown, root: string): PackedBytes {
  try {
    const { bytes, start, end } = codec.pack(value)
    return new Uint8Array(bytes.subarray(start, end))
  } catch (error) {
    if (error instanceof NotSendable) throw new NotSendable(error.path, error.what, { root })
    if (error instanceof TroupeError) throw error
    // A getter or a user's codec threw.
    throw new ActorFault(`${root}: ${messageOf(error)}`, { cause: error })
  }
}

function unpack(codec: FrameCodec, packed: PackedBytes, root: string): unknown {
  try {
    return codec.decode(packed, 0, packed.length, undefined)
  } catch (cause) {
    if (cause instanceof TroupeError) throw cause
    throw new NotSendable('', 'something that its codec cannot decode there', { root, cause })
  }
}
