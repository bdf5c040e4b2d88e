// What `progress` returns. Only the codec of offloaded functions takes it (attachments.ts); all others refuse it.
import { NotSendable } from '../errors.ts'
import { type Serializer, serializerKey } from '../values/sendable.ts'

/** The result of `progress(listener)`. The listener stays on the caller's thread. */
export class ProgressListener {
  readonly listener: (value: unknown) => unknown
  constructor(listener: (value: unknown) => unknown) {
    this.listener = listener
  }
}
export function refuseListener(): never {
  throw new NotSendable('', 'progress(…) (only the arguments of run can hold it)')
}
Object.defineProperty(ProgressListener.prototype, serializerKey, {
  value: { tag: '', copy: refuseListener, pack: refuseListener, unpack: refuseListener } satisfies Serializer<never>,
})
