// The messages of a router that find no room to be parked (key-gate.ts). They wait in a mailbox of their own, which is
// packed and counts towards the budget of the process, while the router goes on with the messages of other keys.
//
// Invariant: the messages of one key keep their order. All that follow a spilled one are spilled, too, and messages return
// to the front of the router's queues only when no older ones are there.
import type { From } from '../../core/actors/ask.ts'
import type { Parcel } from '../../core/frames/frame.ts'
import { ASKED, PARCEL } from '../../core/frames/message.ts'
import { slotOf } from '../../core/groups/key-slot.ts'
import { OffHeapQueue } from '../../core/packed-queue.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { Mailbox, TakenMessage } from '../../core/turns/queues/mailbox.ts'

/** Overflow messages are counted by the hash of their key, as a set of keys would fill the heap. Keys may collide. */
const KEY_HASH_BUCKETS = 16_384

type SizedMessage = TakenMessage & { readonly bytes: number }

export class SpillQueue {
  readonly messages: Mailbox
  readonly #cell: Cell
  readonly #queueFor: (head: number) => Mailbox
  readonly #countByKeyBucket = new Uint32Array(KEY_HASH_BUCKETS)
  /** For each message in the overflow queue: the hash bucket of its key. */
  readonly #keyBucketPerMessage: OffHeapQueue<never>
  /** The messages that have gone back to the router, and so are older than all that are still in the overflow queue. */
  readonly #messagesRequeuedAtRouter = new WeakSet<object>()

  /** Creates the overflow queue of a router. `queueFor` returns the router's own queue for a message's header. */
  constructor(cell: Cell, queueFor: (head: number) => Mailbox) {
    this.#cell = cell
    this.#queueFor = queueFor
    this.messages = cell.core.newMailbox()
    this.#keyBucketPerMessage = new OffHeapQueue(cell.core.platform.budget)
  }

  /** True if the overflow queue may hold an older message for this key, which `message` must not overtake. */
  hasOlderMessageFor(key: string, message: TakenMessage): boolean {
    return this.#countByKeyBucket[slotOf(key, KEY_HASH_BUCKETS)]! > 0 && !this.hasReturned(message)
  }
  hasReturned(message: TakenMessage): boolean {
    return this.#messagesRequeuedAtRouter.has(identityOf(message))
  }
  markRequeuedAtRouter(message: TakenMessage): void {
    this.#messagesRequeuedAtRouter.add(identityOf(message))
  }
  add(key: string, { head, from, argument, bytes }: SizedMessage): void {
    const slot = slotOf(key, KEY_HASH_BUCKETS)
    this.#countByKeyBucket[slot]!++
    this.#keyBucketPerMessage.push(undefined, undefined, slot)
    this.messages.push(head & ~PARCEL, from, argument, bytes)
  }

  /** Moves a batch of the oldest overflow messages back to the router, unless it still has the previous batch. */
  returnBatchToRouter(maxCount: number, maxBytes: number): void {
    if (this.#routerQueues.some(queue => this.#startsWithRequeuedMessage(queue))) return
    const { messages } = this
    const keptBytes = messages.bytes - maxBytes
    const batch: SizedMessage[] = []
    while (messages.count > 0 && batch.length < maxCount && messages.bytes >= keptBytes)
      batch.push(this.#withDecodedArguments(this.#shift()))
    for (const message of batch) this.markRequeuedAtRouter(message)
    this.#unshift(batch)
  }
  /** Moves all messages of the overflow queue back into the router's own queues, in order and still serialized. */
  returnAllToRouter(): void {
    const older: SizedMessage[] = []
    for (const queue of this.#routerQueues)
      while (this.#startsWithRequeuedMessage(queue)) older.push(takeSizedMessage(queue))
    const newer = this.#routerQueues.map(queue => ({ queue, count: queue.count }))
    while (this.messages.count > 0) {
      const message = this.#shift()
      pushSizedMessage(this.#queueFor(message.head), message)
    }
    for (const { queue, count } of newer)
      for (let left = count; left > 0; left--) pushSizedMessage(queue, takeSizedMessage(queue))
    this.#unshift(older)
  }

  get #routerQueues(): Mailbox[] {
    return [this.#cell.mailbox, this.#cell.extra!.interleavedQueue].filter(queue => queue !== undefined)
  }
  #startsWithRequeuedMessage(queue: Mailbox): boolean {
    if (queue.count === 0) return false
    return this.hasReturned({ head: queue.peek(), from: queue.peekFrom(), argument: queue.argumentAt(0) })
  }
  #shift(): SizedMessage {
    this.#countByKeyBucket[this.#keyBucketPerMessage.shift().tag]!--
    return takeSizedMessage(this.messages)
  }
  #unshift(messages: readonly SizedMessage[]): void {
    for (const message of messages.toReversed()) this.#queueFor(message.head).unshift(message, message.bytes, undefined)
  }
  /** Decodes a message's arguments early, as a tell that leaves the overflow queue is recognized by that very array. */
  #withDecodedArguments(message: SizedMessage): SizedMessage {
    if ((message.head & PARCEL) === 0) return message
    const { bytes, start, end } = message.argument as Parcel
    const argument = this.#cell.core.platform.codec.decode(bytes, start, end, this.#cell)
    return { ...message, head: message.head & ~PARCEL, argument }
  }
}

/** An object that identifies a message. A routed tell always has an argument list, as its key is an argument. */
const identityOf = ({ head, from, argument }: TakenMessage): object =>
  ((head & ASKED) === 0 ? argument : from) as object

function takeSizedMessage(queue: Mailbox): SizedMessage {
  const message = { head: 0, from: undefined as From, argument: undefined, bytes: queue.bytes }
  queue.take(message)
  message.bytes -= queue.bytes
  return message
}
function pushSizedMessage(queue: Mailbox, { head, from, argument, bytes }: SizedMessage): void {
  queue.push(head, from, argument, bytes)
}
