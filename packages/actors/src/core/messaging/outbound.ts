// Writes a thread's frames in its scratch buffer, the arguments first, then what stands before them, and hands them to
// the platform.
//
// Invariants: nothing of a frame is posted before all of it could be encoded; a user frame that the way refuses is
// given back to the caller (false), who fails the ask or makes the dead letter. One buffer is reused for every frame;
// one that a large frame made larger is not kept. Encoding the arguments may run users' code (getters, codecs), and
// that may send: so all of them are read before the first byte of the frame is written.
import type { Address } from '../actors/address.ts'
import type { Ask, Asker, Chain, From } from '../actors/ask.ts'
import {
  CHANNEL_WORDS,
  type ChannelFrame,
  CLAIM,
  CLAIM_WORDS,
  birthOf,
  ENDS,
  serialHigh,
  serialOf,
} from '../frames/channel-frame.ts'
import { NotSendable, packError, type TroupeError } from '../errors.ts'
import * as frame from '../frames/frame.ts'
import { type Snapshot, type FenceAnswer, FENCE_KINDS, HANDOFF_WORDS, OFFER } from '../frames/move-frame.ts'
import { EndsParcel, type HeldFrame, Parcel, wordsOf } from '../frames/frame.ts'
import type { Holder } from '../actors/live-actor.ts'
import { PRIMITIVE_BYTES, writePrimitive } from '../values/primitives.ts'
import { FIRST_FAR, type Packed } from '../platform.ts'
import { failPassedOn } from './remote-ask.ts'
import type { MessagingThread } from './thread.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT, ONE_ARGUMENT, PARCEL } from '../frames/message.ts'

/** Room for the longest chain, and behind it for as many hot primitives as there may be. */
const SCRATCH = 64 * 1024
/** One that a large frame made larger than this is not kept for the small ones. */
const KEPT = 1024 * 1024
const MOST_PRIMITIVES = 24 // the keys of a flat record

export class Outbound {
  protected readonly core: MessagingThread
  protected bytes = new Uint8Array(SCRATCH)
  protected words = new Int32Array(this.bytes.buffer)
  /** Where the arguments end, in bytes. */
  protected at = 0
  protected count = 0
  protected encoding = frame.PRIMITIVES
  /** The high bits of the target's serial. */
  protected high = 0
  /**
   * Whether the arguments are for another node, as far as is known: any thread reads them, but what is not in its
   * dialect is written twice.
   */
  protected far = false
  /** By thread: 1 if a frame for an actor has gone there since `takeAddressed`. */
  readonly #addressed = new Uint8Array(65_536)
  /** The channel that was written about last. */
  #key = -1
  #keyBirth = 0
  #keyLow = 0
  #keyHigh = 0
  /** Whether there are channel ends in its value. */
  #ends = false
  /** Arguments that several get, and what they were packed to for the first one. */
  #common: { readonly args: unknown; readonly far: boolean; readonly packed: Packed | undefined } | undefined =
    undefined

  constructor(core: MessagingThread) {
    this.core = core
  }

  /** `holder`: takes the frame, where it must not be sent yet. */
  tell(
    to: Address,
    sender: Address | undefined,
    method: number,
    shape: number,
    argument: unknown,
    holder?: Holder,
  ): boolean {
    let flags = this.#isRouted(to, holder) ? frame.ROUTED : 0
    if (sender !== undefined) flags |= frame.SENDER
    this.argumentsFor(to, (frame.HEADER_WORDS + sectionWords(flags, undefined)) * 4, shape, argument)
    const at = this.#routed(flags, this.core.platform.thread)
    if (sender !== undefined) this.#writeSender(at, sender)
    this.#target(to, method, -1)
    return this.#send(to, frame.TELL, flags, holder)
  }

  /** These very arguments are packed once for all that `tell` tells them. They must not change meanwhile. */
  alike(args: readonly unknown[], tell: () => void): void {
    const before = this.#common
    this.#common = { args, far: false, packed: undefined }
    try {
      tell()
    } finally {
      this.#common = before
    }
  }

  ask(ask: Ask, method: number, shape: number, argument: unknown, holder?: Holder): boolean {
    const { target, sender, chain } = ask
    let flags = this.#isRouted(target, holder) ? frame.ROUTED : 0
    if (sender !== undefined) flags |= frame.SENDER
    if (ask.until - ask.begun <= frame.LONGEST_DEADLINE) flags |= frame.DEADLINE
    if (chain !== undefined) flags |= frame.CHAIN
    this.argumentsFor(target, (frame.HEADER_WORDS + sectionWords(flags, chain)) * 4, shape, argument)
    const { thread, number } = ask.handle()
    this.#sections(flags, thread, sender, ask)
    this.#target(target, method, number)
    return this.#send(target, frame.ASK, flags, holder)
  }
  #sections(flags: number, first: number, sender: Address | undefined, asker: Asker | undefined): void {
    let at = this.#routed(flags, first)
    if (sender !== undefined) at = this.#writeSender(at, sender)
    if ((flags & frame.DEADLINE) !== 0) this.words[at++] = Math.ceil(asker!.until)
    if (asker?.chain !== undefined) this.#writeChain(at, asker.chain)
  }
  /** Whether a frame may have to wait, or take another way than to where the actor was spawned. */
  #isRouted({ route, home }: Address, holder?: Holder): boolean {
    return route !== undefined || holder !== undefined || this.core.retirements.concern(home)
  }
  #routed(flags: number, from: number): number {
    if ((flags & frame.ROUTED) === 0) return frame.HEADER_WORDS
    this.words[frame.STAMP] = from === this.core.platform.thread ? frame.OWN : 0
    this.words[frame.FIRST_SENDER] = from
    return frame.HEADER_WORDS + frame.ROUTED_WORDS
  }

  /**
   * A message as a frame that lasts: out of the mailbox of an actor that has moved, or `own`, as this thread has sent
   * it itself.
   */
  mail(to: Address, head: number, from: From, argument: unknown, own = false): HeldFrame {
    const asker = (head & ASKED) === 0 ? undefined : (from as Asker)
    const sender = asker === undefined ? (from as Address | undefined) : asker.sender
    let flags = frame.ROUTED
    if (sender !== undefined) flags |= frame.SENDER
    if (asker !== undefined && asker.until - this.core.platform.now() <= frame.LONGEST_DEADLINE) flags |= frame.DEADLINE
    if (asker?.chain !== undefined) flags |= frame.CHAIN
    const body = (frame.HEADER_WORDS + sectionWords(flags, asker?.chain)) * 4
    if ((head & PARCEL) !== 0) this.parcel(body, argument as Parcel, (head & MANY_ARGUMENTS) !== 0 ? 2 : 1)
    else this.arguments(body, head & (ONE_ARGUMENT | MANY_ARGUMENTS), argument)
    const handle = asker?.handle()
    this.#sections(flags, handle?.thread ?? this.core.platform.thread, sender, asker)
    this.#target(to, head >> METHOD_SHIFT, handle?.number ?? -1)
    if (own) this.words[frame.STAMP] = frame.OWN
    this.finish(asker === undefined ? frame.TELL : frame.ASK, flags)
    return this.copy()
  }

  /** `inOrder`: it stays behind the user frames before it, and is still never refused. */
  reply(thread: number, number: number, value: unknown, inOrder = false): void {
    this.argumentsTo(thread, frame.HEADER_WORDS * 4, 1, value)
    this.#answer(thread, number, frame.REPLY, inOrder)
  }

  fail(thread: number, number: number, error: TroupeError, inOrder = false): void {
    this.packed(frame.HEADER_WORDS * 4, packError(error))
    this.#answer(thread, number, frame.FAILURE, inOrder)
  }

  /** A call of another thread's core. Ordered ones stay behind the user frames before them, and may be refused. */
  call(
    thread: number,
    operation: number,
    number: number,
    args: unknown,
    ordered: boolean,
    mustDeliver = false,
  ): boolean {
    this.packed(frame.HEADER_WORDS * 4, args)
    const words = this.words
    words[2] = words[3] = 0
    words[4] = operation
    words[5] = number
    return this.#post(thread, frame.CALL, 0, !ordered, false, mustDeliver)
  }

  /** A call for an actor, wherever it is: it goes the way of messages. */
  callActor(to: Address, operation: number, number: number, args: unknown, ordered: boolean, holder?: Holder): boolean {
    const flags = frame.ADDRESSED | (this.#isRouted(to, holder) ? frame.ROUTED : 0)
    this.packed((frame.HEADER_WORDS + sectionWords(flags, undefined)) * 4, args)
    this.#routed(flags, this.core.platform.thread)
    this.#target(to, operation, number)
    return this.#send(to, frame.CALL, flags, holder, !ordered)
  }

  /** What threads say about an actor that moves, or about themselves: `of` undefined. */
  handoff(
    thread: number,
    of: Address | undefined,
    op: number,
    ticket: number,
    epoch: number,
    about: number,
    more?: { kind?: FenceAnswer; value?: unknown; ordered?: boolean },
  ): void {
    const value = more?.value
    const shape = value === undefined ? 0 : Array.isArray(value) ? MANY_ARGUMENTS : ONE_ARGUMENT
    this.arguments(HANDOFF_WORDS * 4, shape, value)
    this.#handoff(of, op, ticket, epoch, about, FENCE_KINDS.indexOf(more?.kind ?? 'way'))
    this.#say(thread, more?.ordered !== true)
  }
  /** An actor that is to go to a thread. */
  offer(thread: number, of: Address, ticket: number, epoch: number, { rest, sealed, state }: Snapshot): void {
    const size = state.end - state.start
    const at = HANDOFF_WORDS * 4
    this.reserve(at + size + (sealed?.length ?? rest.length * PRIMITIVE_BYTES))
    this.bytes.set(state.bytes.subarray(state.start, state.end), at)
    if (sealed === undefined) this.arguments(at + size, MANY_ARGUMENTS, rest)
    else this.parcel(at + size, new Parcel(sealed, 0, sealed.length), 2)
    this.#handoff(of, OFFER, ticket, epoch, this.core.platform.thread, size)
    this.#say(thread, true)
  }
  #handoff(of: Address | undefined, op: number, ticket: number, epoch: number, about: number, last: number): void {
    const words = this.words
    if (of === undefined) {
      words[2] = words[3] = 0
      words[4] = op
      words[5] = ticket
    } else this.#target(of, op, ticket)
    words[frame.STAMP] = epoch
    words[frame.FIRST_SENDER] = about
    words[8] = last
  }
  #say(thread: number, system: boolean): void {
    this.finish(frame.HANDOFF, frame.ROUTED)
    this.core.platform.post(thread, this.bytes, this.words[0]!, system, false, true)
    this.shrink()
  }

  /** Encodes the value of a channel's frame, if it has one; `channel` then posts it. Throws NotSendable. */
  value(has: boolean, claims: boolean, value: unknown): void {
    const at = (CHANNEL_WORDS + (claims ? CLAIM_WORDS : 0)) * 4
    this.#ends = value instanceof EndsParcel
    if (!(value instanceof Parcel)) {
      this.arguments(at, has ? ONE_ARGUMENT : 0, value)
      this.#ends = this.encoding === frame.PACKED && this.core.channels.entries.gave
      return
    }
    this.parcel(at, value, 1)
  }
  channel(thread: number, message: ChannelFrame, system: boolean, alone: boolean): boolean {
    const words = this.words
    if (message.key !== this.#key) {
      this.#key = message.key
      this.#keyBirth = birthOf(message.key) << 16
      this.#keyLow = serialOf(message.key) | 0
      this.#keyHigh = serialHigh(message.key) << 16
    }
    words[2] = this.#keyBirth | message.origin
    words[3] = this.#keyLow
    words[4] = (message.op << 24) | this.#keyHigh
    words[5] = message.seq
    words[6] = message.life
    words[7] = message.ticket
    let flags = this.#ends ? ENDS : 0
    if (message.claimAt >= 0) {
      flags |= CLAIM
      words[8] = message.claimAt
      words[9] = message.claimWord
    }
    return this.#post(thread, frame.CHANNEL, flags, system, alone)
  }
  /** What stands in the scratch buffer goes to an actor; false where it is refused. `system`: ahead of messages. */
  #send(to: Address, kind: number, flags: number, holder?: Holder, system = false): boolean {
    if ((flags & frame.ROUTED) === 0) {
      const home = this.core.peers.standIn(to.home)
      this.#addressed[home] = 1
      return this.#post(home, kind, flags, system)
    }
    this.finish(kind, flags)
    const { route } = to
    if (holder !== undefined) {
      holder.hold(to, this.copy())
      return true
    }
    if (route === undefined) {
      this.core.routes.toHome(to, this.copy())
      return true
    }
    const way = route.send()
    if (way < 0 || way === route.self) return this.#kept(this.core.routes.waits(route, way, this.copy(), system))
    this.words[frame.STAMP] = route.stamp
    this.#addressed[way] = 1
    const sent = this.core.platform.post(way, this.bytes, this.words[0]!, system)
    this.shrink()
    return this.#kept(sent)
  }
  #kept(sent: boolean): boolean {
    if (this.encoding !== frame.PACKED) return sent
    const { entries } = this.core.channels
    if (sent) entries.begin()
    else entries.undo()
    return sent
  }
  #answer(thread: number, number: number, kind: number, inOrder: boolean): void {
    const words = this.words
    words[2] = words[3] = words[4] = 0
    words[5] = number
    this.#post(thread, kind, 0, !inOrder, false, inOrder)
  }

  #post(thread: number, kind: number, flags: number, system: boolean, alone = false, mustDeliver = false): boolean {
    this.finish(kind, flags)
    const posted = this.core.platform.post(thread, this.bytes, this.words[0]!, system, alone, mustDeliver)
    this.shrink()
    return this.#kept(posted)
  }

  #target(to: Address, method: number, number: number): void {
    const words = this.words
    words[2] = frame.placeWord(to)
    words[3] = to.serial
    this.high = frame.serialHigh(to.serial)
    words[4] = frame.methodWord(to.protocol.number, method)
    words[5] = number
  }

  #writeSender(at: number, sender: Address): number {
    const words = this.words
    words[at] = frame.placeWord(sender)
    words[at + 1] = sender.serial
    words[at + 2] = frame.protocolWord(sender)
    return at + frame.SENDER_WORDS
  }

  #writeChain(at: number, chain: Chain): void {
    const count = entriesOf(chain)
    const words = this.words
    words[at++] = count
    let entry: Chain | undefined = chain
    for (let left = count; left > 0; left--) {
      const { actor, turn, method, outer }: Chain = entry!
      words[at] = frame.placeWord(actor)
      words[at + 1] = actor.serial
      words[at + 2] = frame.protocolWord(actor)
      words[at + 3] = turn
      words[at + 4] = this.core.platform.methods.intern(method)
      at += frame.CHAIN_WORDS
      entry = outer
    }
  }

  // ── the scratch buffer ─────────────────────────────────────────────────────────────────────────────────────

  protected finish(kind: number, flags: number): void {
    const length = (this.at + 3) & ~3
    this.words[0] = length
    this.words[1] = frame.headWord(length - this.at, kind, this.high, flags, this.count, this.encoding)
    this.high = 0
  }
  protected copy(): HeldFrame {
    const copy = this.bytes.slice(0, this.words[0])
    this.shrink()
    return copy
  }
  protected shrink(): void {
    if (this.bytes.length > KEPT) this.resize(SCRATCH)
  }

  /** Writes arguments that came in a frame, as they are. */
  protected parcel(at: number, { bytes, start, end }: Parcel, count: number): void {
    this.core.channels.entries.begin() // none of this thread's ends is in it
    this.reserve(at + end - start)
    this.bytes.set(bytes.subarray(start, end), at)
    this.at = at + end - start
    this.encoding = frame.PACKED
    this.count = count
  }
  /** Writes the arguments at byte `at`: by hand where all are small primitives, else through the codec. */
  protected arguments(at: number, shape: number, argument: unknown): void {
    this.encoding = frame.PRIMITIVES
    this.count = 0
    this.at = at
    if (shape === 0) return
    if (shape !== MANY_ARGUMENTS) return this.argument(at, argument)
    const list = argument as unknown[]
    for (const one of list) {
      const end = list.length > MOST_PRIMITIVES ? -1 : writePrimitive(one, this.bytes, this.at)
      if (end < 0) return this.packed(at, list, 2)
      this.at = end
    }
    this.count = list.length
  }

  /** In the dialect of where the actor was last known to be. */
  protected argumentsFor({ route, home }: Address, at: number, shape: number, argument: unknown): void {
    this.argumentsTo(route?.place ?? home, at, shape, argument)
  }
  /** The same for a thread: another node's gets them in the dialect that it reads. */
  protected argumentsTo(thread: number, at: number, shape: number, argument: unknown): void {
    const before = this.far
    this.far = thread >= FIRST_FAR
    try {
      this.arguments(at, shape, argument)
    } finally {
      this.far = before
    }
  }

  protected argument(at: number, value: unknown): void {
    if (typeof value === 'object' && value !== null && !this.far) return this.#object(at, value)
    const end = writePrimitive(value, this.bytes, at)
    if (end < 0) return this.packed(at, value)
    this.at = end
    this.count = 1
    this.encoding = frame.PRIMITIVES
  }

  /** One object for a thread of this process: as a flat record, if it is one. */
  #object(at: number, value: object): void {
    const { platform, channels } = this.core
    if (this.#common?.args === value) return this.packed(at, value)
    const { bytes } = this
    let result: number | Packed
    channels.entries.begin()
    try {
      result = platform.codec.packInto(value, bytes, at)
    } catch (error) {
      channels.entries.undo()
      throw error
    }
    if (typeof result !== 'number') return this.#copyIn(at, result, 1)
    // A getter has sent something so large that the buffer was replaced.
    if (bytes !== this.bytes) this.bytes.set(bytes.subarray(at, result), at)
    this.at = result
    this.count = 1
    this.encoding = frame.FLAT
  }

  protected packed(at: number, value: unknown, count = 1): void {
    this.#copyIn(at, this.pack(value), count)
  }
  #copyIn(at: number, { bytes, start, end }: Packed, count: number): void {
    const length = end - start
    this.reserve(at + length)
    const to = this.bytes
    // a short body is copied faster by hand
    if (length < 64) for (let i = 0; i < length; i++) to[at + i] = bytes[start + i]!
    else to.set(bytes.subarray(start, end), at)
    this.at = at + length
    this.encoding = frame.PACKED
    this.count = count
  }

  /** Channel ends in a value that cannot be packed are not given away. */
  protected pack(value: unknown): Packed {
    const { platform, channels } = this.core
    const common = this.#common
    const isCommon = common !== undefined && common.args === value
    channels.entries.begin()
    if (isCommon && common.packed !== undefined && common.far === this.far) return common.packed
    try {
      const packed = this.far ? platform.codec.packWire(value) : platform.codec.pack(value)
      if (isCommon && !channels.entries.gave) this.#common = { args: value, far: this.far, packed: lasting(packed) }
      return packed
    } catch (error) {
      channels.entries.undo()
      throw error
    }
  }

  /** Sends a frame that lasts; `system`: nobody refuses it. False where it is refused, as it is not `kept`. */
  send(to: number, own: HeldFrame, stamp: number, system: boolean, kept = true): boolean {
    wordsOf(own)[frame.STAMP] = stamp
    return this.#postOwn(to, own, own, system, kept)
  }
  /** Whether it can be said to another node shows only here, when its sender has long gone on. */
  #postOwn(to: number, own: HeldFrame, bytes: Uint8Array, system: boolean, kept: boolean): boolean {
    this.#addressed[to] = 1
    try {
      return this.core.platform.post(to, bytes, own.length, system, false, kept)
    } catch (error) {
      if (!(error instanceof NotSendable)) throw error
      failPassedOn(this.core, own, error)
      return true
    }
  }
  /** Sends a frame that was held, by way of the scratch buffer: a view of each one would cost more than the copy. */
  resend(thread: number, own: HeldFrame, stamp: number): void {
    this.reserve(own.length)
    this.bytes.set(own)
    const words = this.words
    words[frame.STAMP] = stamp
    // others' frames are passed on as system frames; a fence, in whose name it may be, must stay behind this thread's
    // own
    const fence = frame.kindIn(words[1]!) === frame.HANDOFF
    const passedOn = !fence && wordsOf(own)[frame.STAMP] !== frame.OWN
    this.#postOwn(thread, own, this.bytes, passedOn, true)
    this.shrink()
  }
  /** Sends a frame on as it is. */
  pass(thread: number, bytes: Uint8Array, start: number, length: number): void {
    this.reserve(length)
    this.bytes.set(bytes.subarray(start, start + length))
    this.#addressed[thread] = 1
    this.core.platform.post(thread, this.bytes, length, true)
    this.shrink()
  }
  /** Counts as a frame for an actor on that thread. */
  markAddressed(thread: number): void {
    this.#addressed[thread] = 1
  }
  /** Whether a frame for an actor has gone to that thread since this was last asked. */
  takeAddressed(thread: number): boolean {
    const was = this.#addressed[thread] === 1
    this.#addressed[thread] = 0
    return was
  }

  protected reserve(bytes: number): void {
    if (bytes + 4 > this.bytes.length) this.resize(2 ** Math.ceil(Math.log2(bytes + 4)))
  }
  protected resize(bytes: number): void {
    const old = this.bytes
    this.bytes = new Uint8Array(bytes)
    this.words = new Int32Array(this.bytes.buffer)
    this.bytes.set(old.subarray(0, Math.min(old.length, bytes)))
  }
}

/** The codec writes over what it has packed. */
function lasting({ bytes, start, end }: Packed): Packed {
  return { bytes: new Uint8Array(bytes.subarray(start, end)), start: 0, end: end - start }
}
/** How many words stand between the header and the arguments of an ask. */
function sectionWords(flags: number, chain: Chain | undefined): number {
  const routed = (flags & frame.ROUTED) === 0 ? 0 : frame.ROUTED_WORDS
  const sender = (flags & frame.SENDER) === 0 ? 0 : frame.SENDER_WORDS
  const deadline = (flags & frame.DEADLINE) === 0 ? 0 : 1
  return routed + sender + deadline + (chain === undefined ? 0 : 1 + entriesOf(chain) * frame.CHAIN_WORDS)
}
function entriesOf(chain: Chain): number {
  return Math.min(chain.length, frame.LONGEST_CHAIN)
}
