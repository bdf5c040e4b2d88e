// The parts of a run's values that are not copied: `moved` bytes, shared memory and `progress` listeners. They may be
// anywhere in a value. The codec writes an index in their place, and they travel beside the encoded bytes.
//
// Invariants:
// - Only the codec of offloaded functions knows attachments, because only their values never leave the process.
// - No bytes are taken from their owner until the whole value has been encoded.
import { InvalidCall, NotSendable } from '../errors.ts'
import { type Serializer, serializerKey } from '../values/sendable.ts'
import { type BareBytes, MovedBytes, restoreView } from '../values/transfer.ts'

/** A SharedArrayBuffer, or a view of one. */
export type SharedBytes = SharedArrayBuffer | ArrayBufferView<SharedArrayBuffer>

/** What travels beside an encoded value. */
export interface Attached {
  readonly moved?: readonly BareBytes[]
  /** In a frame, which can hold only bytes, this is a ticket of SharedBytesPost. */
  readonly shared?: readonly SharedBytes[] | number
}

/** Carries shared memory between thread 0 and the other threads that host actors. */
export interface SharedBytesPost {
  /** Returns the ticket with which the thread `to` can take the memory, once, as soon as this call has returned. */
  send(to: number, shared: readonly SharedBytes[]): number
  take(from: number, ticket: number): readonly SharedBytes[]
}

/** The result of `progress(listener)`. The listener stays on the caller's thread. */
export class ProgressListener {
  readonly listener: (value: unknown) => unknown
  constructor(listener: (value: unknown) => unknown) {
    this.listener = listener
  }
}
function refuseListener(): never {
  throw new NotSendable('', 'progress(…) (only the arguments of run can hold it)')
}
Object.defineProperty(ProgressListener.prototype, serializerKey, {
  value: { tag: '', copy: refuseListener, pack: refuseListener, unpack: refuseListener } satisfies Serializer<never>,
})

export function isShared(value: unknown): value is SharedBytes {
  const buffer = ArrayBuffer.isView(value) ? value.buffer : value
  return Object.prototype.toString.call(buffer) === '[object SharedArrayBuffer]'
}

/** The collector of the value that is being encoded. */
let collecting: AttachmentCollector | undefined

export class AttachmentCollector {
  readonly moved: MovedBytes[] = []
  readonly shared: SharedBytes[] = []
  /** Undefined if the value may hold no listeners. */
  readonly listeners: ProgressListener[] | undefined

  constructor(listeners?: ProgressListener[]) {
    this.listeners = listeners
  }

  /** Takes the moved bytes from their owner. Throws InvalidCall first if they, or the `others`, cannot all be taken. */
  take(name: string, others: readonly MovedBytes[] = []): Attached {
    const { moved, shared } = this
    if (moved.length + shared.length + others.length === 0) return {}
    const buffers = new Set<ArrayBuffer>()
    for (const bytes of [...moved, ...others]) {
      bytes.check()
      const { buffer, fillsBuffer } = bytes
      if (buffers.has(buffer)) throw new InvalidCall(`${name}: two of its values hand over the same buffer`)
      if (fillsBuffer) buffers.add(buffer)
    }
    return {
      ...(moved.length > 0 && { moved: moved.map(bytes => bytes.takeBare()) }),
      ...(shared.length > 0 && { shared }),
    }
  }
}

/** Calls `encode`, and gives its attachments to the collector. Without one, they are treated as in a message. */
export function collect<T>(collector: AttachmentCollector | undefined, encode: () => T): T {
  const outer = collecting // a getter may start another run
  collecting = collector
  try {
    return encode()
  } finally {
    collecting = outer
  }
}

/** The receiver that the codec needs to decode a value with attachments. */
export interface AttachmentSource {
  readonly attached: Attached
  readonly report?: ((listener: number, value: unknown) => void) | undefined
}

/** A port turns a Buffer into a Uint8Array, so a shared Buffer has its own kind. */
type Placeholder = [kind: 'moved' | 'shared' | 'sharedBuffer' | 'listener', index: number]

export const attachmentSerializer: Serializer<unknown> = {
  tag: 'attachment',
  matches: value =>
    collecting !== undefined && (value instanceof MovedBytes || value instanceof ProgressListener || isShared(value)),
  pack(value): Placeholder {
    const { moved, shared, listeners } = collecting!
    if (value instanceof MovedBytes) return ['moved', moved.push(value) - 1]
    if (value instanceof ProgressListener) return ['listener', (listeners ?? refuseListener()).push(value) - 1]
    return [Buffer.isBuffer(value) ? 'sharedBuffer' : 'shared', shared.push(value as SharedBytes) - 1]
  },
  unpack(plain, to) {
    const [kind, index] = plain as Placeholder
    const { attached, report } = to as AttachmentSource
    if (kind === 'moved') return restoreView(attached.moved![index]!)
    if (kind === 'listener') return (value: unknown): void => report!(index, value)
    const shared = (attached.shared as readonly SharedBytes[])[index]!
    if (kind === 'shared') return shared
    const { buffer, byteOffset, byteLength } = shared as Uint8Array
    return Buffer.from(buffer, byteOffset, byteLength)
  },
}
