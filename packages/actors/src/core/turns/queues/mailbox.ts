// An actor's message queue: a growing ring buffer with four slots per message (head, from, argument, bytes), so that a
// message needs no object. Idle actors return their mailboxes to the thread's pool.
//
// Invariants:
// - Unused slots hold no references, so the mailbox keeps nothing alive.
// - `bytes` is the sum of the queued messages' sizes.
// - The mailbox enforces no limit. The cell checks the limits before `push`.
import type { From } from '../../actors/ask.ts'
import { ASKED } from '../../frames/message.ts'

/** The caller-supplied object into which `take` writes a message. */
export interface TakenMessage {
  head: number
  from: From
  argument: unknown
}

/** The messages that a router has taken and set aside, as their keys cannot wake yet (hosting/overload/key-gate.ts). */
export interface ParkedMessages {
  readonly count: number
  /** True if senders that can wait should. */
  readonly isCrowded: boolean
  hasMessageFrom(isSender: (from: From) => boolean): boolean
  /** Returns them to the front of their queues. */
  putBackAll(): void
}

const STRIDE = 4
const MIN_SLOTS = 4 * STRIDE
/** An empty mailbox keeps at most this many slots, so that the memory of a burst is freed. */
const MAX_KEPT_SLOTS = 65_536 * STRIDE

/** The empty slots of this thread's last burst. The next burst reuses them, unless they have been collected. */
let released: WeakRef<unknown[]> | undefined

function takeReleased(): unknown[] | undefined {
  const slots = released?.deref()
  released = undefined
  return slots
}

export class Mailbox {
  #slots: unknown[] = new Array<unknown>(MIN_SLOTS).fill(undefined)
  #first = 0
  #mask = MIN_SLOTS - 1
  count = 0
  bytes = 0
  /** How many of the messages are asks. */
  asks = 0

  push(head: number, from: From, argument: unknown, bytes: number): void {
    if (this.count * STRIDE > this.#mask) this.#grow()
    const slots = this.#slots
    const at = (this.#first + this.count * STRIDE) & this.#mask
    slots[at] = head
    slots[at + 1] = from
    slots[at + 2] = argument
    slots[at + 3] = bytes
    this.count++
    if ((head & ASKED) !== 0) this.asks++
    this.bytes += bytes
  }

  /** Moves the oldest message into `into`. The mailbox must not be empty. */
  take(into: TakenMessage): void {
    const slots = this.#slots
    const at = this.#first
    into.head = slots[at] as number
    if ((into.head & ASKED) !== 0) this.asks--
    into.from = slots[at + 1] as From
    into.argument = slots[at + 2]
    this.bytes -= slots[at + 3] as number
    slots[at + 1] = undefined
    slots[at + 2] = undefined
    if (--this.count === 0) this.#startOver()
    else this.#first = (at + STRIDE) & this.#mask
  }

  /** With tracing: the trace of the message that was taken last. */
  get takenTrace(): unknown {
    return undefined
  }
  /** Puts a taken message back, ahead of all others. */
  unshift({ head, from, argument }: TakenMessage, bytes: number, _trace: unknown): void {
    if (this.count * STRIDE > this.#mask) this.#grow()
    const slots = this.#slots
    const at = (this.#first = (this.#first - STRIDE) & this.#mask)
    slots[at] = head
    slots[at + 1] = from
    slots[at + 2] = argument
    slots[at + 3] = bytes
    this.count++
    if ((head & ASKED) !== 0) this.asks++
    this.bytes += bytes
  }

  /** Returns the head (method number and flags) of the oldest message. The mailbox must not be empty. */
  peek(): number {
    return this.#slots[this.#first] as number
  }
  /** Returns the sender of the oldest message. The mailbox must not be empty. */
  peekFrom(): From {
    return this.#slots[this.#first + 1] as From
  }
  /** Returns the argument of the message at `index`, where 0 is the oldest. */
  argumentAt(index: number): unknown {
    return this.#slots[((this.#first + index * STRIDE) & this.#mask) + 2]
  }
  /** Replaces the head and the argument of a message, as when it has been decoded ahead of its turn. */
  replaceAt(index: number, head: number, argument: unknown): void {
    const at = (this.#first + index * STRIDE) & this.#mask
    this.#slots[at] = head
    this.#slots[at + 2] = argument
  }
  /** Yields the heads of all queued messages, the oldest first. */
  *heads(): Iterable<number> {
    for (let index = 0; index < this.count; index++)
      yield this.#slots[(this.#first + index * STRIDE) & this.#mask] as number
  }

  /** True if `test` holds for any queued message. `index` is the message's position, and 0 is the oldest. */
  some(test: (argument: unknown, from: From, index: number) => boolean): boolean {
    for (let index = 0; index < this.count; index++) {
      const at = (this.#first + index * STRIDE) & this.#mask
      if (test(this.#slots[at + 2], this.#slots[at + 1] as From, index)) return true
    }
    return false
  }

  /** True if the ring buffer has not grown too large to be reused in the thread's pool of ordinary mailboxes. */
  get small(): boolean {
    return this.#mask < 64 * MIN_SLOTS
  }

  /** An empty ring starts over, so that short bursts stay in the same cache lines of a large pooled mailbox. */
  #startOver(): void {
    this.#first = 0
    if (this.#mask <= MAX_KEPT_SLOTS) return
    released = new WeakRef(this.#slots)
    this.#slots = new Array<unknown>(MIN_SLOTS).fill(undefined)
    this.#mask = MIN_SLOTS - 1
  }

  #grow(): void {
    const old = this.#slots
    const size = old.length
    const first = this.#first
    const reused = size === MAX_KEPT_SLOTS ? takeReleased() : undefined
    const grown = reused ?? new Array<unknown>(size * 2).fill(undefined)
    for (let i = 0; i < size; i++) grown[i] = old[(first + i) & (size - 1)]
    this.#slots = grown
    this.#first = 0
    this.#mask = grown.length - 1
  }
}
