// The limit of the queues in which messages wait on their way to a mailbox: for another thread or node, at a router,
// and for an actor that starts or moves.
//
// Invariants:
// - Each such queue has room for the contents of the largest mailbox of the process. A sender may never load its
//   receiver's behavior, so the threads share the limit.
// - The limit never shrinks. By default mailboxes have none, and so these queues have none either.

/** The limits of a mailbox. */
export interface MailboxSize {
  /** The maximum number of messages. */
  readonly capacity: number
  /** The maximum number of bytes, as estimated. */
  readonly bytes: number
}

/** The limits that apply if a program sets the option `mailbox`, but leaves out `capacity` or `bytes`. */
const DEFAULT_MAILBOX_LIMITS: MailboxSize = { capacity: 2 ** 21, bytes: 128 * 2 ** 20 }

/** Returns a mailbox's limits from its `mailbox` option. `inherited` applies if the option sets none. */
export function mailboxSizeOf(inherited: MailboxSize, rules: Partial<MailboxSize> = {}): MailboxSize {
  const isSet = Object.values<unknown>(rules).some(value => value !== undefined)
  const isUnlimited = inherited.capacity === Infinity && inherited.bytes === Infinity
  const { capacity, bytes } = isSet && isUnlimited ? DEFAULT_MAILBOX_LIMITS : inherited
  return { capacity: rules.capacity ?? capacity, bytes: rules.bytes ?? bytes }
}

/** The bytes that each message counts in a mailbox besides its arguments. */
export const MESSAGE_BYTES = 16
/** The allowance for what a message carries only in transit: the header of its frame, or its key and method. */
const ENVELOPE_BYTES = 128
const MIB = 2 ** 20
/** Many actors share one queue, so it is this large even if their mailboxes are small. */
const MIN_MIB = 16
const MAX_WORD = 2 ** 31 - 1

const CAPACITY_WORD = 0
const MIB_WORD = 1

export class TransitLimit {
  readonly memory: SharedArrayBuffer
  readonly #words: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(8)) {
    this.memory = memory
    this.#words = new Int32Array(memory)
    this.#raise(MIB_WORD, MIN_MIB)
  }

  /** The bytes that one queue may hold. */
  get bytes(): number {
    return this.#words[MIB_WORD]! * MIB
  }
  /** The number of messages that the largest mailbox holds. */
  get capacity(): number {
    return this.#words[CAPACITY_WORD]!
  }

  /** Makes room for a full mailbox of this size. */
  cover({ capacity, bytes }: MailboxSize): void {
    const messages = Math.min(capacity, bytes / MESSAGE_BYTES)
    this.#raise(CAPACITY_WORD, messages)
    this.#raise(MIB_WORD, (bytes + messages * ENVELOPE_BYTES) / MIB)
  }

  #raise(word: number, value: number): void {
    const wanted = Math.min(Math.ceil(value), MAX_WORD)
    for (let seen = 0; seen < wanted;) seen = Atomics.compareExchange(this.#words, word, seen, wanted)
  }
}
