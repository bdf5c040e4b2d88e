// Writes the records of a vault (core/platform.ts); checkpoint-reader.ts reads them. The header has four 32-bit words.
//
//   source  {url, name} of a behavior, as msgpack; written once for all its actors
//   birth   the spawn record. Header: flags, epoch, source handle, length of the extras. Then `SpawnExtras`; the init.
//   state   Header: epoch, incarnations, encoding, length of the state. Then the state; `StateExtras`, if any.
//   key     [key, value] of a host's key, as msgpack, without a header
//
// Invariants:
// - A record holds no reference into this thread's heap.
// - A writer has one buffer, whose content is valid until its next write.
// - Writing a record does not transfer the channel ends in it, since the record may never be read.
import type { RoutedRef } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import { hasOnlyDataFields } from '../actors/state-survey.ts'
import { packState, type RefuseMove, type RuntimeStateWire, runtimeStateOf } from '../moving/snapshot.ts'
import { type Source, source } from '../behaviors/definition.ts'
import type { Cell } from '../turns/cell.ts'
import type { Checkpoint } from '../turns/checkpoint.ts'
import { FLAT, PACKED } from '../frames/frame.ts'
import { type BytesInScratchBuffer, type Pins, SHARES } from '../platform.ts'
import type { LiveRoute } from '../moving/live-route.ts'
import type { FailoverThread } from './thread.ts'
import { free, release } from '../buffers.ts'

export const HEAD_BYTES = 16
/** The flags of a spawn record. */
export const HAS_EXTRAS = 1 // the record has `SpawnExtras`
export const PINNED = 2
export const UNPINNED = 4
export const INIT = 8
export const OFFERED = 16

/**
 * The optional part of the record from which an actor is respawned after a thread loss. A wrapped behavior has its
 * source (where to load it from) here, serialized, as its options may be instances.
 */
export type SpawnExtras = [
  parent: ActorRef | undefined,
  name: string | undefined,
  source: Uint8Array | undefined,
  as: RoutedRef | undefined,
  move: PendingMove | undefined,
]
/**
 * A move whose outcome this thread does not know yet, and the thread at its other end. The target has an `offered` copy,
 * which is never revived, or one that another node has `committed`. The source has `given` the actor to another node.
 */
export type PendingMove = [stage: 'offered' | 'committed' | 'given', peer: number]
/** The runtime state (timers, watches, restarts) that follows the actor's state in a state record. */
export type StateExtras = RuntimeStateWire & { timersMade: number; restarts: readonly number[] }

/** The initial size of the buffer for checkpoint records, enough for the longest state in the flat (fast) encoding. */
const INITIAL_BUFFER_BYTES = 64 * 1024
/** A buffer that has grown beyond this size for one record is released afterwards. */
const MAX_RETAINED_BYTES = 1024 * 1024
const NOTHING = new Uint8Array(0)

export class RecordWriter {
  readonly #core: FailoverThread
  bytes = new Uint8Array(INITIAL_BUFFER_BYTES)
  #words = new Int32Array(this.bytes.buffer)
  /** Keeps the shared buffers alive that the current record refers to, until `shrink`. */
  pins: Pins | undefined = undefined

  constructor(core: FailoverThread) {
    this.#core = core
  }

  /**
   * Writes the record that says from which module a behavior is loaded. Like the other writers, it starts at offset 0
   * of `bytes` and returns the end offset.
   */
  source(from: Source): number {
    return this.#writeValue(0, from)
  }

  /**
   * Writes the record from which an actor is respawned after a thread loss. `sourceRecord`: the handle of the record
   * that names its behavior's module, or 0 to embed that.
   */
  birth(cell: Cell, sourceRecord: number, move: PendingMove | undefined): number {
    const { entries } = this.#core.channels
    entries.begin()
    try {
      return this.#writeSpawnRecord(cell, sourceRecord, move)
    } finally {
      if (entries.gave) entries.undo()
    }
  }
  #writeSpawnRecord(cell: Cell, sourceRecord: number, move: PendingMove | undefined): number {
    const { core, parent, extra, init, pinned, loaded } = cell
    let flags = pinned === undefined ? 0 : pinned ? PINNED : UNPINNED
    if (move?.[0] === 'offered') flags |= OFFERED
    let at = HEAD_BYTES
    if (parent !== undefined || extra?.name !== undefined || sourceRecord === 0 || move !== undefined) {
      flags |= HAS_EXTRAS
      // Shared buffers in the options need no pins, because the actor's behavior has them.
      const sealed = sourceRecord === 0 ? core.platform.codec.encode(loaded!.behavior[source], true) : undefined
      const extras: SpawnExtras = [parent && new ActorRef(parent, undefined), extra?.name, sealed, extra?.as, move]
      at = this.#writeValue(at, extras)
    }
    const first = at - HEAD_BYTES
    if (init !== undefined) {
      flags |= INIT
      at = this.#writeValue(at, init, true)
    }
    this.#writeHeader(flags, epochOf(cell), sourceRecord, first)
    return at
  }

  key(key: string, value: unknown): number {
    const { entries } = this.#core.channels
    entries.begin()
    try {
      return this.#writeValue(0, [key, value], true)
    } finally {
      if (entries.gave) entries.undo()
    }
  }

  /** Writes a state record. Throws the error that `refuse` creates if the state cannot be serialized. */
  state(cell: Cell, packing: Checkpoint, refuse: RefuseMove): number {
    const { entries } = this.#core.channels
    entries.begin()
    try {
      return this.#writeState(cell, packing, refuse)
    } finally {
      if (entries.gave) entries.undo()
    }
  }
  #writeState(cell: Cell, packing: Checkpoint, refuse: RefuseMove): number {
    const { extra, state, loaded, core } = cell
    const isObject = typeof state === 'object' && state !== null && loaded!.behavior.snapshot === undefined
    const flatEnd = isObject ? core.platform.codec.writeFlat(state, this.bytes, HEAD_BYTES) : -1
    const isFlat = flatEnd >= 0 && hasOnlyDataFields(state as object)
    const end = isFlat ? flatEnd : this.#copy(HEAD_BYTES, packState(cell, refuse, encodeStateIntoScratchBuffer))
    this.#repack(cell, packing)
    this.#writeHeader(epochOf(cell), extra!.endedIncarnations, isFlat ? FLAT : PACKED, end - HEAD_BYTES)
    const { runtimeState } = packing
    if (runtimeState.length === 0) return end
    this.#reserve(end + runtimeState.length)
    this.bytes.set(runtimeState, end)
    return end + runtimeState.length
  }
  /** Serializes the actor's runtime state (timers, watches, system calls, numbers of tells), but only if it may have changed. */
  #repack(cell: Cell, packing: Checkpoint): void {
    const { core } = cell
    const extra = cell.extra!
    const calls =
      (extra.systemQueue?.count ?? 0) + (extra.interleavedSystemQueue?.count ?? 0) > 0 || extra.endNotices !== undefined
    if (!packing.stale && !calls && !packing.calls) return
    packing.stale = false
    packing.calls = calls
    const { timerCount, restarts, origin } = extra
    const follows = extra.feed !== undefined || extra.subscriptions !== undefined
    const has =
      timerCount > 0 || restarts.length > 0 || origin !== undefined || follows || extra.supervisor !== undefined
    const any = calls || has || (extra.watching?.size ?? 0) > 0 || extra.lastSequences !== undefined
    const extras = (): StateExtras => ({ ...runtimeStateOf(cell), timersMade: timerCount, restarts })
    packing.runtimeState = any ? core.platform.codec.encode(extras()) : NOTHING
  }

  /**
   * Shrinks the write buffer if a large record has grown it. Call this only after the record is copied into the
   * checkpoint store.
   */
  shrink(): void {
    this.pins = undefined
    if (this.bytes.length > MAX_RETAINED_BYTES) this.#resize(INITIAL_BUFFER_BYTES)
  }

  #writeHeader(a: number, b: number, c: number, d: number): void {
    const words = this.#words
    words[0] = a
    words[1] = b
    words[2] = c
    words[3] = d
  }
  #writeValue(at: number, value: unknown, shares = false): number {
    return this.#copy(at, this.#core.platform.codec.borrow(value, shares))
  }
  #copy(at: number, { bytes, start, end }: BytesInScratchBuffer): number {
    const length = end - start
    if (bytes[start] === SHARES) this.pins = this.#core.platform.sharing!.pinsOf(bytes, end)
    this.#reserve(at + length)
    // A loop is faster than `set` for a few bytes.
    if (length < 64) for (let i = 0; i < length; i++) this.bytes[at + i] = bytes[start + i]!
    else this.bytes.set(bytes.subarray(start, end), at)
    if (length > MAX_RETAINED_BYTES) release(bytes)
    return at + length
  }
  #reserve(bytes: number): void {
    if (bytes > this.bytes.length) this.#resize(2 ** Math.ceil(Math.log2(bytes)))
  }
  #resize(bytes: number): void {
    const old = this.bytes
    this.bytes = new Uint8Array(bytes)
    this.#words = new Int32Array(this.bytes.buffer)
    this.bytes.set(old.subarray(0, Math.min(old.length, bytes)))
    if (old.length > MAX_RETAINED_BYTES) free(old)
  }
}

const encodeStateIntoScratchBuffer = (plain: unknown, { core }: Cell): BytesInScratchBuffer =>
  core.platform.codec.borrow(plain, true)

/** The actor's epoch, which grows with each move. */
function epochOf({ address, extra }: Cell): number {
  const route = address.route as LiveRoute | undefined
  if (route?.phase === 'arriving') return route.arrivingEpoch
  return route?.epoch ?? extra?.epoch ?? 0
}
