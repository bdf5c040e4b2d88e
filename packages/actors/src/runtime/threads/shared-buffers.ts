// One thread's table of the buffers of `shared` (core/values/shared-bytes.ts). A frame cannot hold a SharedArrayBuffer, so it holds
// an id. The buffer goes by port to thread 0, which passes it on to all threads, including those that start later.
//
// Users get an alias: a second SharedArrayBuffer object for the same memory. When the garbage collector frees the alias,
// its thread no longer uses the buffer. When no thread does, thread 0 removes the buffer from all tables.
//
// Invariants:
// - A buffer is in use while a thread holds it, or a frame with its id is between `post` and its receiver.
// - A lost thread holds its buffers until its replacement has read its vault.
// - POSTED rises before a new holder is recorded, and ARRIVED afterwards. So `#isUnused` cannot miss a handover.
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads'
import { PACKED, unusedIn, wordsOf } from '../../core/frames/frame.ts'
import { type Pins, SHARES, type Sharing } from '../../core/platform.ts'
import { markShared } from '../../core/values/shared-bytes.ts'
import { sharedIds } from '../codec/format.ts'
import { bodyAt } from '../../core/frames/body.ts'
import type { WakePorts } from '../lanes/wake-ports.ts'
import { beforeCollection, noteDropped } from '../lanes/shared-garbage.ts'

/** The words of a buffer's `usage`: two counters of frames, then for each slot its thread's id + 1 while that holds it. */
const POSTED = 0
const ARRIVED = 1
const HOLDERS = 2
const SWEEP_INTERVAL_MS = 250
/** How long a thread waits for thread 0 to pass on a buffer. */
const MAX_WAIT_MS = 600_000

interface Entry {
  readonly id: number
  readonly memory: SharedArrayBuffer
  readonly usage: Int32Array
  alias?: WeakRef<SharedArrayBuffer>
}
type Notice = { added: Entry } | { removed: number }

interface SharedBuffersDeps {
  readonly thread: number
  readonly slot: number
  readonly slots: number
  readonly lastId: SharedArrayBuffer
  readonly ports: WakePorts
  /** True if a thread is running, or has left records in its vault. */
  mayHold(thread: number): boolean
  /** Shows the watchdog that this thread is not stuck. */
  noteProgress(): void
  /** Drops what may still refer to the state of a stopped actor. */
  dropCaches(): void
}

export class SharedBufferTable implements Sharing {
  readonly lastId: Int32Array
  readonly #deps: SharedBuffersDeps
  readonly #entries = new Map<number, Entry>()
  readonly #ids = new WeakMap<SharedArrayBuffer, number>()
  readonly #framePins = new WeakMap<Uint8Array, SharedArrayBuffer[]>()
  readonly #aliases = new FinalizationRegistry<number>(id => this.#onCollected(id))
  #sweeper: NodeJS.Timeout | undefined
  #isClosed = false
  /** The buffer of the last posted frame and its words, cached so that posting allocates no view. */
  #scratch: Uint8Array | undefined
  #scratchWords: Int32Array = new Int32Array(0)

  constructor(deps: SharedBuffersDeps) {
    this.#deps = deps
    this.lastId = new Int32Array(deps.lastId)
    deps.ports.onNotice = (notice, from) => this.#apply(notice as Notice, from)
    deps.ports.firstNotices = () =>
      Array.from(this.#entries.values(), ({ id, memory, usage }) => ({ added: { id, memory, usage } }))
  }

  idOf(buffer: SharedArrayBuffer): number {
    const known = this.#ids.get(buffer)
    if (known !== undefined) return known
    const id = Atomics.add(this.lastId, 0, 1) + 1
    const usage = new Int32Array(new SharedArrayBuffer(4 * (HOLDERS + this.#deps.slots)))
    const entry: Entry = { id, memory: aliasOf(buffer), usage }
    usage[HOLDERS + this.#deps.slot] = this.#deps.thread + 1
    this.#apply({ added: entry })
    this.#hold(entry, buffer)
    return id
  }
  bufferOf(id: number): SharedArrayBuffer {
    const entry = this.#entryOf(id)
    return entry.alias?.deref() ?? this.#hold(entry, aliasOf(entry.memory))
  }
  pinsOf(bytes: Uint8Array, end: number): Pins {
    return sharedIds(bytes, end).map(id => new Uint8Array(this.bufferOf(id), 0, 0))
  }
  pinFrame(frame: Uint8Array): void {
    const buffers = idsIn(frame, wordsOf(frame), 0)?.map(id => this.bufferOf(id))
    if (buffers !== undefined) this.#framePins.set(frame, buffers)
  }

  /** Counts a frame that is about to be posted. If it is refused, call `arrived`. */
  posting(frame: Uint8Array): void {
    if (frame !== this.#scratch) this.#scratchWords = wordsOf((this.#scratch = frame))
    const ids = idsIn(frame, this.#scratchWords, 0)
    if (ids !== undefined) for (const id of ids) Atomics.add(this.#entryOf(id).usage, POSTED, 1)
  }
  /** Counts a frame that has arrived or come back, and holds its buffers at least until the end of this task. */
  arrived(bytes: Uint8Array, words: Int32Array = wordsOf(bytes), start = 0): void {
    const ids = idsIn(bytes, words, start)
    if (ids === undefined) return
    for (const id of ids) {
      this.bufferOf(id)
      Atomics.add(this.#entryOf(id).usage, ARRIVED, 1)
    }
  }

  close(): void {
    clearInterval(this.#sweeper)
    beforeCollection.delete(this.#dropReferences)
    this.#isClosed = true
    // A channel may still have values that refer to the others.
    for (const { id, alias } of this.#entries.values()) if (alias?.deref() === undefined) this.#entries.delete(id)
  }

  /** A frame between two host threads may overtake its buffer. The receiver then waits for thread 0. */
  #entryOf(id: number): Entry {
    for (let waitedMs = 0; !this.#entries.has(id); waitedMs++) {
      this.#deps.ports.drain()
      if (this.#entries.has(id)) break
      if (this.#deps.thread === 0 || waitedMs > MAX_WAIT_MS) throw new Error(`shared buffer ${id} has not arrived`)
      this.#deps.noteProgress()
      Atomics.wait(this.lastId, 0, this.lastId[0]!, 1)
    }
    return this.#entries.get(id)!
  }

  #hold(entry: Entry, alias: SharedArrayBuffer): SharedArrayBuffer {
    Atomics.add(entry.usage, POSTED, 1)
    Atomics.store(entry.usage, HOLDERS + this.#deps.slot, this.#deps.thread + 1)
    Atomics.add(entry.usage, ARRIVED, 1)
    markShared(alias)
    entry.alias = new WeakRef(alias)
    this.#ids.set(alias, entry.id)
    this.#aliases.register(alias, entry.id)
    return alias
  }
  #onCollected(id: number): void {
    const entry = this.#entries.get(id)
    if (entry === undefined || entry.alias!.deref() !== undefined) return // a later frame has made a new alias
    if (this.#isClosed) return void this.#entries.delete(id)
    Atomics.store(entry.usage, HOLDERS + this.#deps.slot, 0)
  }

  /** Applies a notice of this thread or of the thread `from`, and passes it on. */
  #apply(notice: Notice, from?: number): void {
    this.#deps.ports.notify(notice, from)
    if ('removed' in notice) {
      const entry = this.#entries.get(notice.removed)
      if (entry !== undefined) noteDropped(entry.memory)
      return void this.#entries.delete(notice.removed)
    }
    this.#entries.set(notice.added.id, notice.added)
    if (this.#isClosed) return
    beforeCollection.add(this.#dropReferences)
    if (this.#deps.thread === 0) this.#sweeper ??= setInterval(() => this.#sweep(), SWEEP_INTERVAL_MS).unref()
  }
  readonly #dropReferences = (): void => {
    if (this.#deps.thread === 0) this.#sweep()
    this.#deps.dropCaches()
  }

  #sweep(): void {
    for (const { id, usage } of this.#entries.values()) if (this.#isUnused(usage)) this.#apply({ removed: id })
  }
  #isUnused(usage: Int32Array): boolean {
    const arrived = Atomics.load(usage, ARRIVED)
    for (let at = HOLDERS; at < usage.length; at++) {
      const holder = Atomics.load(usage, at) - 1
      if (holder >= 0 && this.#deps.mayHold(holder)) return false
    }
    return Atomics.load(usage, POSTED) === arrived
  }
}

/** Returns the ids of the shared buffers in the frame at byte `start`, if it has any. */
function idsIn(bytes: Uint8Array, words: Int32Array, start: number): number[] | undefined {
  const base = start >> 2
  const head = words[base + 1]!
  const { state, body } = bodyAt(words, base)
  const inState = state < body && bytes[state] === SHARES ? sharedIds(bytes, body) : undefined
  if ((head & 3) !== PACKED || bytes[body] !== SHARES) return inState
  return sharedIds(bytes, start + words[base]! - unusedIn(head)).concat(inState ?? [])
}

function aliasOf(buffer: SharedArrayBuffer): SharedArrayBuffer {
  const { port1, port2 } = new MessageChannel()
  port1.postMessage(buffer)
  const alias = receiveMessageOnPort(port2)!.message as SharedArrayBuffer
  port1.close()
  return alias
}
