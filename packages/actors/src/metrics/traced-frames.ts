// Writes and reads the trace context in frames (frame.ts, TRACE), on threads that trace messages.
//
// Invariants:
// - The context stands right before the arguments, so all other fields keep their offsets.
// - A message without a trace produces the same frame as without tracing.
// - The context is written after the arguments are encoded, as encoding may run user code that sends other messages.
import type { Address } from '../core/actors/address.ts'
import type { Ask, From } from '../core/actors/ask.ts'
import type { Undelivered } from '../core/actors/dead-letters.ts'
import type { FrameHolder } from '../core/actors/live-actor.ts'
import * as frame from '../core/frames/frame.ts'
import { type HeldFrame, type Parcel, wordsOf } from '../core/frames/frame.ts'
import { Outbound } from '../core/messaging/outbound.ts'
import { Inbound } from '../core/thread/inbound.ts'
import type { Cell } from '../core/turns/cell.ts'
import { type MessageTrace, readTrace, tailOf, writeTrace } from './trace-context.ts'
import type { TracedCore } from './traced-core.ts'

export class TracedInbound extends Inbound {
  readonly #core: TracedCore
  constructor(core: TracedCore) {
    super(core)
    this.#core = core
  }

  override receive(bytes: Uint8Array, words: Int32Array, start: number, length: number, from: number): void {
    this.#core.carry(readTrace(words, start >> 2), () => super.receive(bytes, words, start, length, from))
  }
  override takeIn(held: HeldFrame, cell: Cell): void {
    this.#core.carry(readTrace(wordsOf(held), 0), () => super.takeIn(held, cell))
  }
  override undeliverable(held: HeldFrame, reason?: Undelivered): void {
    this.#core.carry(readTrace(wordsOf(held), 0), () => super.undeliverable(held, reason))
  }
}

export class TracedOutbound extends Outbound {
  readonly #core: TracedCore
  /** The trace context for the next frame. `#flag` is set once the frame contains it. */
  #trace: MessageTrace | undefined = undefined
  #flag = 0
  constructor(core: TracedCore) {
    super(core)
    this.#core = core
  }

  override tell(
    to: Address,
    sender: Address | undefined,
    method: number,
    shape: number,
    argument: unknown,
    holder?: FrameHolder,
  ): boolean {
    this.#trace = this.#core.carried
    return super.tell(to, sender, method, shape, argument, holder)
  }
  override ask(ask: Ask, method: number, shape: number, argument: unknown, holder?: FrameHolder): boolean {
    this.#trace = this.#core.carried
    return super.ask(ask, method, shape, argument, holder)
  }
  /** Encodes a mailbox message as a frame. A message that is withdrawn from its mailbox keeps its trace context. */
  override mail(to: Address, head: number, from: From, argument: unknown, isOwnCall = false): HeldFrame {
    this.#trace = isOwnCall ? this.#core.carried : this.#core.withdrawn
    return super.mail(to, head, from, argument, isOwnCall)
  }

  override forward(to: Address, head: number, from: From, argument: unknown, holder: FrameHolder | undefined): boolean {
    this.#trace = this.#core.carried
    return super.forward(to, head, from, argument, holder)
  }

  protected override arguments(at: number, shape: number, argument: unknown): void {
    this.#behindTrace(at, from => super.arguments(from, shape, argument))
  }
  protected override parcel(at: number, parcel: Parcel, count: number): void {
    this.#behindTrace(at, from => super.parcel(from, parcel, count))
  }
  #behindTrace(at: number, write: (at: number) => void): void {
    const trace = this.#trace
    this.#trace = undefined // cleared first, as encoding may run user code that sends messages
    if (trace === undefined) return write(at)
    const tail = tailOf(trace)
    write(at + frame.TRACE_WORDS * 4 + ((tail.length + 3) & ~3))
    writeTrace(this.words, at >> 2, trace, tail)
    this.#flag = frame.TRACE
  }
  protected override finish(kind: number, flags: number): void {
    super.finish(kind, flags | this.#flag)
    this.#flag = 0
  }
}
