// The end of a long mailbox, whose arguments are encoded as for another thread.
//
// Invariant: of class instances, only refs are encoded. To encode any other, such as a channel's end, would run a user's
// codec again, or count as handing it to another thread. Such a message keeps its argument on the heap.
import { Address } from '../../actors/address.ts'
import type { From } from '../../actors/ask.ts'
import { KeyedRefs } from '../../actors/keyed-ref.ts'
import { ActorRef } from '../../actors/ref.ts'
import { free, MIN_FREED_BYTES, release } from '../../buffers.ts'
import { Parcel } from '../../frames/frame.ts'
import { MANY_ARGUMENTS, ONE_ARGUMENT, PARCEL, TIMED, UNBOUND } from '../../frames/message.ts'
import type { MessageBudget } from '../../message-budget.ts'
import { OffHeapQueue, type OffHeapQueueRecord } from '../../packed-queue.ts'
import { type BytesInScratchBuffer, type FrameCodec, type Packed, SHARES } from '../../platform.ts'
import { objectsIn } from '../../values/objects-in.ts'
import { serializerKey } from '../../values/sendable.ts'

/** Gives a mailbox the codec for serializing messages. The codec exists only once the thread has started. */
export interface MailboxCodecProvider {
  readonly codec: Pick<FrameCodec, 'borrow' | 'borrowShort' | 'writeFlat' | 'readFlat'>
}

const MAX_SERIALIZED_MESSAGE_BYTES = 2 ** 28
const ARGUMENT_FLAGS_MASK = ONE_ARGUMENT | MANY_ARGUMENTS

/** A scratch buffer for encoding an object of primitives, which is the commonest argument and the fastest to encode. */
const flatRecordScratch: Packed = { bytes: new Uint8Array(64 * 1024), start: 0, end: 0 }

class OnHeapMessage {
  readonly head: number
  readonly from: From
  readonly argument: unknown
  readonly bytes: number
  constructor(head: number, from: From, argument: unknown, bytes: number) {
    this.head = head
    this.from = from
    this.argument = argument
    this.bytes = bytes
  }
}

export class SerializedMessageQueue {
  /**
   * The queued messages. Each record's object is the sender, or the whole message if it is not serialized. Its tag is
   * the message's header, which lacks the PARCEL flag if the argument is an object of primitives.
   */
  readonly #queue: OffHeapQueue<From | OnHeapMessage>
  readonly #budget: MessageBudget
  readonly #packer: MailboxCodecProvider

  constructor(budget: MessageBudget, packer: MailboxCodecProvider) {
    this.#queue = new OffHeapQueue(budget)
    this.#budget = budget
    this.#packer = packer
  }

  get count(): number {
    return this.#queue.count
  }
  push(head: number, from: From, argument: unknown, bytes: number): void {
    const queue = this.#queue
    const { lastObject } = queue
    // Each remote message has its own Address object for its sender. Reuse the previous one, so that it is stored once.
    if (from instanceof Address && lastObject instanceof Address && from.equals(lastObject)) from = lastObject
    if ((head & ARGUMENT_FLAGS_MASK) === 0) return queue.push(undefined, from, head, bytes)
    if ((head & (ONE_ARGUMENT | PARCEL | TIMED)) === ONE_ARGUMENT && isPlainObject(argument)) {
      flatRecordScratch.end = this.#packer.codec.writeFlat(argument, flatRecordScratch.bytes, 0)
      if (flatRecordScratch.end >= 0) return queue.push(flatRecordScratch, from, head | UNBOUND, bytes)
    }
    const body = bytes < MAX_SERIALIZED_MESSAGE_BYTES ? this.#encode(head, argument) : undefined
    // A message that refers to `shared` bytes stays unserialized, as only its argument keeps those bytes alive.
    if (body === undefined || body.bytes[body.start] === SHARES) {
      this.#budget.addHeapBytes(bytes)
      return queue.push(undefined, new OnHeapMessage(head, from, argument, bytes))
    }
    queue.push(body, from, (head | PARCEL) & ~UNBOUND, bytes)
    if (body instanceof Parcel && body.ownsBytes) free(body.bytes)
    else if (body !== argument && body.end - body.start >= MIN_FREED_BYTES) release(body.bytes)
  }
  #encode(head: number, argument: unknown): BytesInScratchBuffer | undefined {
    if ((head & PARCEL) !== 0) return argument as Parcel
    if ((head & TIMED) !== 0) return undefined
    const { codec } = this.#packer
    try {
      const short = (head & MANY_ARGUMENTS) === 0 ? undefined : codec.borrowShort?.(argument as unknown[])
      if (short !== undefined) return short
      return (head & UNBOUND) === 0 && hasClassInstances(argument) ? undefined : codec.borrow(argument, true)
    } catch {
      return undefined // The message has been accepted, so it stays as it is.
    }
  }

  /** Removes and returns the oldest serialized message. The queue must not be empty. */
  shift(): OnHeapMessage {
    const record = this.#queue.shift()
    if (record.object instanceof OnHeapMessage) this.#budget.addHeapBytes(-record.object.bytes)
    return this.#messageOf(record)
  }
  *[Symbol.iterator](): Generator<OnHeapMessage> {
    for (const record of this.#queue) yield this.#messageOf(record)
  }
  #messageOf({ tag: head, size, object, bytes, start, end }: OffHeapQueueRecord<From | OnHeapMessage>): OnHeapMessage {
    if (object instanceof OnHeapMessage) return object
    if ((head & PARCEL) !== 0) return new OnHeapMessage(head, object, new Parcel(bytes, start, end), size)
    return new OnHeapMessage(head, object, end === start ? undefined : this.#packer.codec.readFlat(bytes, start), size)
  }
}

const isPlainObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype

/** True if a value holds an instance of a class other than a ref. An error may hold one in its `cause`. */
function hasClassInstances(value: unknown): boolean {
  if (typeof value !== 'object') return false
  for (const object of objectsIn(value)) {
    if (object === null || object instanceof ActorRef || object instanceof KeyedRefs) continue
    if (serializerKey in (object as object) || object instanceof Error) return true
  }
  return false
}
