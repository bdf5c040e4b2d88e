// The serialized form of a run: a Job goes to the pool thread, and a JobOutcome comes back.
//
// Invariants:
// - Objects are packed at their source and unpacked at their destination, by a codec without refs. Threads in between
//   never decode them. Primitives are sent as they are.
// - Byte arguments travel in separate buffers if they are transferred, or are large and share nothing with another
//   argument.
// - `perform` never throws: an error from the user's function becomes an outcome.
// - Once the function has been called, no error says `ran: 'no'`.
import {
  ActorFault,
  NotSendable,
  type Ran,
  Refusal,
  TroupeError,
  messageOf,
  withRan,
  tracedRefusals,
} from '../errors.ts'
import { type BareBytes, copiedBytes, restoreView, MovedBytes } from '../values/transfer.ts'
import {
  type Attached,
  AttachmentCollector,
  type AttachmentSource,
  collect,
  isShared,
  type ProgressListener,
} from './attachments.ts'
import type { OffloadValue, Work } from './offload.ts'
import { assertNever, type FrameCodec } from '../platform.ts'
import { toRefusal } from '../values/declared-refusals.ts'

const MIN_TRANSFER_BYTES = 16 * 1024
/** Fewer bytes are packed like any other value, so that they fit into the memory that the pool's threads share. */
const MIN_BESIDE_BYTES = 4000
/** Up to this many bytes, a loop copies faster than a typed array's methods. */
export const MAX_LOOP_COPY_BYTES = 64
export const NO_BYTES: readonly ByteArgument[] = []
/** The way out for the unsendable arguments that `run` takes in another form. */
const ARGUMENT_ADVICE: ReadonlyMap<string, string> = new Map([
  ['a function', 'wrap a callback in progress(…)'],
  ['an instance of AbortSignal', 'to cancel the call, write run(work.with({ signal }), …)'],
])

export type PackedBytes = Uint8Array<ArrayBuffer>

/** A byte argument that travels in its own buffer, with its index in the argument list. */
type ByteArgument = BareBytes & { readonly at: number }
type TransferredArgument = { readonly at: number; readonly bytes: MovedBytes }

export interface Job extends Attached {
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
  /** True if the arguments hold a `progress` listener. */
  readonly hasListeners: boolean
}

export type JobOutcome = Attached &
  (
    | { readonly kind: 'value'; readonly value: unknown }
    | { readonly kind: 'packed' | 'error'; readonly packed: PackedBytes }
    | { readonly kind: 'bytes'; readonly bytes: BareBytes }
  )

/** Receives a value for the job's `progress` listener with this index. A promise delays later values, if they are many. */
export type OnProgress = (listener: number, value: JobOutcome) => Promise<unknown> | undefined

/**
 * Builds a job by copying or transferring the caller's arguments. Throws NotSendable or InvalidCall before transferring
 * any, except for a non-transferable buffer, which is detected only on transfer. Adds the arguments'
 * `progress` listeners to `listeners`.
 */
export function jobOf(
  { url, name }: Pick<OffloadValue, 'url' | 'name'>,
  callerArgs: readonly unknown[],
  codec: FrameCodec,
  listeners: ProgressListener[] = [],
): Job {
  const single = callerArgs.length === 1
  if (callerArgs.every(isPrimitive)) {
    const bytes = textLengthOf(callerArgs)
    return { url, name, args: callerArgs, single, beside: NO_BYTES, bytes, hasListeners: false }
  }
  const args = [...callerArgs]
  const moved = extractMoved(args)
  const beside = extractSoleBytes(args)
  const collector = new AttachmentCollector(listeners)
  const root = `${name}: ${single ? 'argument' : 'arguments'}`
  const packed = args.every(isPrimitive) ? undefined : pack(codec, single ? args[0] : args, root, collector)
  const bytes = (packed?.length ?? textLengthOf(args)) + (beside[0]?.buffer.byteLength ?? 0)
  const attached = collector.take(
    name,
    moved.map(argument => argument.bytes),
  )
  for (const { at, bytes: transferred } of moved) beside.push({ at, ...transferred.takeBare() })
  return { url, name, args: packed ?? args, single, beside, bytes, hasListeners: listeners.length > 0, ...attached }
}
function textLengthOf(args: readonly unknown[]): number {
  let length = 0
  for (const argument of args) if (typeof argument === 'string') length += argument.length
  return length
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
  const bytes = copiedIfLarge(args[at])
  if (bytes === undefined) return []
  args[at] = undefined
  return [{ at, ...bytes }]
}

function copiedIfLarge(value: unknown): BareBytes | undefined {
  const isSmall = ArrayBuffer.isView(value) && value.byteLength < MIN_BESIDE_BYTES
  return isSmall || isShared(value) ? undefined : copiedBytes(value)
}

/** True if the value can be sent to any thread without the codec. */
export function isPrimitive(value: unknown): boolean {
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

/**
 * Runs the function on the pool thread. Returns a promise only if the function does, and that never rejects. Progress
 * that is reported after the function's end is ignored.
 */
export function perform(
  work: Work,
  job: Job,
  codec: FrameCodec,
  onProgress?: OnProgress,
): JobOutcome | Promise<JobOutcome> {
  let isRunning = false
  const report = (listener: number, value: unknown): void => {
    if (isRunning) void onProgress?.(listener, outcomeOf(value, job.name, 'its progress', codec))
  }
  const onResult = (result: unknown): JobOutcome => {
    try {
      const outcome = outcomeOf(result, job.name, 'the result', codec)
      isRunning = false
      return outcome
    } catch (error) {
      return onError(error)
    }
  }
  const onError = (error: unknown): JobOutcome => {
    const thrown = isRunning ? withRan(error, 'yes') : error
    isRunning = false
    return failed(thrown, codec)
  }
  try {
    const args = argumentsOf(job, codec, { attached: job, report })
    isRunning = true
    const result = work(...args)
    return isThenable(result) ? Promise.resolve(result).then(onResult, onError) : onResult(result)
  } catch (error) {
    return onError(error)
  }
}
const isThenable = (value: unknown): boolean =>
  !isPrimitive(value) && typeof (value as PromiseLike<unknown>).then === 'function'

function outcomeOf(value: unknown, name: string, what: string, codec: FrameCodec): JobOutcome {
  if (isPrimitive(value)) return { kind: 'value', value }
  if (value instanceof MovedBytes) return { kind: 'bytes', bytes: value.takeBare() }
  const bytes = copiedIfLarge(value)
  if (bytes !== undefined) return { kind: 'bytes', bytes }
  const collector = new AttachmentCollector()
  return { kind: 'packed', packed: pack(codec, value, `${name}: ${what}`, collector), ...collector.take(name) }
}

/** Converts an error to an outcome for the caller. An error that cannot be serialized is replaced by its message. */
export function failed(thrown: unknown, codec: FrameCodec): JobOutcome {
  const error = toRefusal(thrown)
  if (error instanceof Refusal) tracedRefusals.add(error)
  return { kind: 'error', packed: packedError(error, codec) }
}
export function packedError(error: unknown, codec: FrameCodec): PackedBytes {
  try {
    return pack(codec, error, error instanceof Refusal ? `Refusal('${error.code}')` : 'what it threw')
  } catch (refused) {
    return pack(codec, error instanceof Refusal ? withRan(refused, 'yes') : new Error(messageOf(error)), '')
  }
}

/** Decodes what a pool thread sent back: returns the offloaded function's result, or throws its error. */
export function resultOf(outcome: JobOutcome, name: string, codec: FrameCodec): unknown {
  switch (outcome.kind) {
    case 'value':
      return outcome.value
    case 'packed':
      return unpack(codec, outcome.packed, `${name}: the result`, { attached: outcome }, 'yes')
    case 'bytes':
      return restoreView(outcome.bytes)
    case 'error':
      throw unpack(codec, outcome.packed, `${name}: what it threw`, undefined, 'yes')
    default:
      return assertNever(outcome)
  }
}

/** Returns the transfer list for posting a message to or from a pool thread. Small buffers are cheaper to copy. */
export function buffersOf(message: Job | JobOutcome): ArrayBuffer[] {
  const parts: { readonly buffer: ArrayBuffer }[] = [...(message.moved ?? [])]
  if ('args' in message) parts.push(...message.beside, ...(message.args instanceof Uint8Array ? [message.args] : []))
  else if (message.kind !== 'value') parts.push(message.kind === 'bytes' ? message.bytes : message.packed)
  return parts.map(({ buffer }) => buffer).filter(({ byteLength }) => byteLength >= MIN_TRANSFER_BYTES)
}

function argumentsOf(
  { name, args, single, beside }: Job,
  codec: FrameCodec,
  source: AttachmentSource,
): readonly unknown[] {
  if (!(args instanceof Uint8Array) && beside.length === 0) return args
  let list: unknown[]
  if (!(args instanceof Uint8Array)) list = [...args]
  else if (single) list = [unpack(codec, args, `${name}: argument`, source, 'no')]
  else list = unpack(codec, args, `${name}: arguments`, source, 'no') as unknown[]
  for (const bytes of beside) list[bytes.at] = restoreView(bytes)
  return list
}

function pack(codec: FrameCodec, value: unknown, root: string, collector?: AttachmentCollector): PackedBytes {
  try {
    const { bytes, start, end } = collect(collector, () => codec.pack(value))
    return copyOfRange(bytes, start, end)
  } catch (error) {
    if (error instanceof NotSendable) {
      const advice = collector?.listeners && ARGUMENT_ADVICE.get(error.what)
      throw new NotSendable(error.path, error.what, { root, advice })
    }
    if (error instanceof TroupeError) throw error
    // A getter or a user's codec threw.
    throw new ActorFault(`${root}: ${messageOf(error)}`, { cause: error })
  }
}

export function copyOfRange(bytes: Uint8Array, start: number, end: number): PackedBytes {
  if (end - start > MAX_LOOP_COPY_BYTES) return new Uint8Array(bytes.subarray(start, end))
  const copy = new Uint8Array(end - start)
  for (let at = start; at < end; at++) copy[at - start] = bytes[at]!
  return copy
}

function unpack(
  codec: FrameCodec,
  packed: PackedBytes,
  root: string,
  source: AttachmentSource | undefined,
  ran: Ran,
): unknown {
  try {
    return codec.decode(packed, 0, packed.length, source)
  } catch (cause) {
    if (cause instanceof TroupeError) throw withRan(cause, ran)
    throw new NotSendable('', 'something that its codec cannot decode there', { root, cause, ran })
  }
}
