// The paths of one thread: connections of its own to threads of other nodes, beside the road by the hubs.
//
//   many frames soon ─▶ by the hubs: where do you listen? ─▶ an address, a key ─▶ connect, say the key ─▶ 0: open
// Invariants:
// - Who connects has a key that a member was given, for one time. What comes is checked as what comes by a link.
// - A path may end at any moment. It is left when nothing is acknowledged for SILENT ms, or it is not used any more.
//   Then all goes by the hubs again.
// - Nothing is asked, written or taken in but between turns (`flush`, `poll`): whoever posts a frame is in its midst.
import { FIRST_FAR, type PathAnswer, type Symbols } from '../../core/platform.ts'
import * as frame from '../../core/frames/frame.ts'
import { HUB, type Places } from '../../core/peers/places.ts'
import { NO_HISTORY, PATHS } from '../../core/peers/release.ts'
import { callNames } from '../../core/thread/actor-calls.ts'
import { type Brought, nothingBrought, PeerTables, ToldTables } from '../codec/wire-tables.ts'
import type { FarPaths } from '../lanes/far-lanes.ts'
import type { Connection, ConnectionEvents } from '../net/transport.ts'
import type { PathMemory } from './memory.ts'
import { Numbers } from './numbers.ts'
import { PathReader, type ReaderParts } from './reader.ts'
import type { PathRing } from './ring.ts'
import { countMessage, KEY } from './stream.ts'
import { type GivenBack, type HubRoad, PathWriter } from './writer.ts'

/** What carries paths. */
export interface PathTransport {
  /** Where others can connect to this thread, the shortest way first; empty where they cannot. */
  listen(accept: (connection: Connection) => void): Promise<readonly string[]>
  /** Throws where the address makes no sense. */
  connect(address: string, events: ConnectionEvents): Connection
  close(): void
}
export interface PathsParts extends Pick<ReaderParts, 'enter' | 'receive' | 'after'> {
  readonly memory: PathMemory
  readonly transport: PathTransport
  readonly hubs: HubRoad
  readonly tables: { readonly protocols: Symbols; readonly methods: Symbols; readonly places: Symbols }
  readonly places: Places
  lives(): number
  now(): number
  /** Whether nothing may be written to that thread any more, or taken in while it runs on. */
  fenced(to: number): boolean
  /** Runs something when all that has come to this thread's sockets by now has been read. */
  afterSockets(run: () => void): void
  /** Takes in a frame that the hub has brought. */
  byHub(bytes: Uint8Array, words: Int32Array, start: number, length: number): void
  /** `flush` and `poll` are to be called soon. */
  wake(): void
  /** What the release of a thread's node can do; 0 where that is not known. */
  releaseOf(thread: number): number
  /** Asks a thread, by the hubs, where it listens: `listen` there. */
  ask(thread: number): Promise<unknown>
  /** 32 bytes that nobody can guess, as hexadecimal digits. */
  key(): string
  /** Paths that the whole process has. */
  open(): number
  /** Frames after which a path is worth it; ms without an acknowledgement after which it is left. */
  readonly often?: number
  readonly silent?: number
}

/** So many frames within so many ms. */
const OFTEN = 8
const SOON = 500
/** ms until it is tried again, where it was in vain; at first, and at most. */
const AGAIN = 1_000
const LONGEST = 60_000
/** ms between two looks; without an acknowledgement of what was sent; without a frame. */
const LOOK = 500
const SILENT = 1_000
const UNUSED = 10_000
/** ms that a key is good for, and that who connects has to say it. */
const KEY_WITHIN = 5_000
/** So often a thread looks whether the connections of a node that is down have ended. */
const LOOKS = 3
/** Paths of the whole process, and to one thread. */
const MOST_OPEN = 64
const MOST_READERS = 64
/** Frames taken of one path before others have their turn. */
const BUDGET = 512
/** Addresses of one thread that are tried. */
const MOST_ADDRESSES = 4

const NODE_DOWN = callNames.indexOf('nodeDown')

/** The way to one thread. */
class Way {
  readonly writer: PathWriter
  count = 0
  since: number
  /** When a path may be asked for, and how long it is to take after the next failure. */
  from = 0
  patience = AGAIN
  isAsked = false
  /** What the address began with that led there: `unix`. */
  scheme = ''
  /** At the last look that something had changed. */
  acknowledged = 0
  heardAt = 0
  usedAt = 0
  used = 0
  /** Its node is down. */
  isOver = false
  constructor(writer: PathWriter, now: number) {
    this.writer = writer
    this.since = now
  }
}

export class Paths implements FarPaths {
  readonly #parts: PathsParts
  readonly #numbers: Numbers
  readonly #ways: (Way | undefined)[] = []
  readonly #open = new Set<Way>()
  readonly #free: PathRing[]
  #wanted: Way[] = []
  #touched: PathWriter[] = []
  readonly #readers = new Set<PathReader>()
  /** By key: who may connect. */
  readonly #expected = new Map<string, number>()
  readonly #strangers = new Set<Connection>()
  /** By node: the names that it has brought, over all its paths to this thread. */
  readonly #brought = new Map<string, Brought>()
  #listening: Promise<readonly string[]> | undefined
  #stopClock: (() => void) | undefined
  /** The word that a node is down, and all that the hub has brought behind it; whether the sockets have been read. */
  #held: Uint8Array[] | undefined
  #isRead = false
  #isClosed = false

  constructor(parts: PathsParts) {
    this.#parts = parts
    this.#numbers = new Numbers(parts.memory)
    this.#free = [...parts.memory.rings]
  }

  // ── what this thread sends ────────────────────────────────────────────────────────────────────────────────────

  /** The path for a frame to that thread; undefined: it goes by the hubs. */
  of(to: number): PathWriter | undefined {
    if (to < FIRST_FAR) return undefined // the hub itself
    const way = this.#ways[to - FIRST_FAR] ?? this.#meet(to)
    way.count++
    if (way.writer.isOpen) return way.writer
    if (way.count >= (this.#parts.often ?? OFTEN)) this.#sendsOften(way)
    return undefined
  }
  /** The same, where nothing is sent yet. */
  at(to: number): PathWriter | undefined {
    const writer = this.#ways[to - FIRST_FAR]?.writer
    return writer?.isOpen === true ? writer : undefined
  }
  #meet(to: number): Way {
    const { hubs, now, fenced, wake } = this.#parts
    const touched = (writer: PathWriter): void => {
      writer.touched = true
      this.#touched.push(writer)
      wake()
    }
    return (this.#ways[to - FIRST_FAR] = new Way(new PathWriter(to, { hubs, now, fenced, touched }), now()))
  }
  #sendsOften(way: Way): void {
    const now = this.#parts.now()
    const isSoon = now - way.since <= SOON
    way.count = 0
    way.since = now
    if (!isSoon || now < way.from || way.isAsked || this.#isClosed) return
    way.isAsked = true
    this.#wanted.push(way)
    this.#parts.wake()
  }

  /** After turns: what they have sent leaves. */
  flush(): void {
    if (this.#wanted.length > 0) for (const way of this.#wanted.splice(0)) void this.#ask(way)
    if (this.#touched.length === 0) return
    const touched = this.#touched
    this.#touched = []
    for (const writer of touched) {
      writer.touched = false
      if (writer.flush() || writer.touched) continue
      writer.touched = true
      this.#touched.push(writer)
    }
  }
  /** Something is behind for want of room. */
  get stalled(): boolean {
    for (const { writer } of this.#open) if (writer.stalled) return true
    return false
  }
  /**
   * This thread knows of the end of another one of its process, or who follows it: whatever it sends from now on comes
   * behind that word.
   */
  mark(): void {
    for (const { writer } of this.#open) writer.mark()
  }

  async #ask(way: Way): Promise<void> {
    const { releaseOf, ask, open } = this.#parts
    const { to } = way.writer
    if (releaseOf(to) < PATHS || open() >= MOST_OPEN || !this.#hasRing()) return this.#failed(way)
    const answer = await ask(to).catch(() => undefined)
    const [first, key, ...others] = Array.isArray(answer) ? (answer as unknown[]) : []
    const addresses = [first, ...others].filter(one => typeof one === 'string').slice(0, MOST_ADDRESSES)
    if (typeof key !== 'string' || key.length !== 2 * KEY || this.#isClosed) return this.#failed(way)
    const said = Uint8Array.from({ length: KEY }, (_, at) => Number.parseInt(key.slice(2 * at, 2 * at + 2), 16))
    this.#connect(way, said, addresses)
  }
  /**
   * Tries one address after the other. A Unix socket may be another machine's: then nobody is there, or somebody who
   * does not know the key.
   */
  #connect(way: Way, key: Uint8Array, addresses: string[]): void {
    let connection: Connection | undefined
    const stop = this.#parts.after(KEY_WITHIN, () => {
      connection?.destroy()
      this.#failed(way)
    })
    const next = (): void => {
      const address = this.#isClosed ? undefined : addresses.shift()
      if (address === undefined) {
        stop()
        return this.#failed(way)
      }
      way.scheme = address.slice(0, address.indexOf(':'))
      const events: ConnectionEvents = {
        opened: () => void connection!.write(key),
        data: bytes => {
          if (!way.writer.isOpen) stop()
          this.#hears(way, connection!, bytes)
        },
        drained() {},
        ended: () => (way.writer.isOpen ? this.#ended(way) : next()),
      }
      try {
        connection = this.#parts.transport.connect(address, events)
      } catch {
        next()
      }
    }
    next()
  }
  #failed(way: Way): void {
    way.isAsked = false
    way.from = this.#parts.now() + way.patience
    way.patience = Math.min(2 * way.patience, LONGEST)
  }
  #hasRing(): boolean {
    if (this.#free.length > 0) return true
    const now = this.#parts.now()
    const [least] = [...this.#open].toSorted((a, b) => a.usedAt - b.usedAt)
    if (least === undefined || now - least.usedAt < SILENT) return false
    this.#leave(least)
    return true
  }

  /** What the other side says: counts of four bytes. */
  #hears(way: Way, connection: Connection, bytes: Uint8Array): void {
    const { writer } = way
    // a count that came in pieces is followed by another one
    if (bytes.length % 4 !== 0) return this.#ended(way, connection)
    const count = new Int32Array(Uint8Array.from(bytes.subarray(-4)).buffer)[0]! // a Buffer's slice is no copy
    if (!writer.isOpen) return this.#opens(way, connection)
    if (!writer.acknowledge(count)) this.#ended(way)
  }
  #opens(way: Way, connection: Connection): void {
    // other threads may have opened theirs meanwhile
    const isFull = this.#parts.open() >= MOST_OPEN
    const ring = this.#isClosed || way.isOver || isFull ? undefined : this.#free.pop()
    if (ring === undefined) return this.#ended(way, connection)
    const { tables, memory, now, silent = SILENT } = this.#parts
    way.isAsked = false
    way.patience = AGAIN
    way.heardAt = way.usedAt = now()
    way.used = way.count
    this.#open.add(way)
    memory.open = this.#open.size
    const told = new ToldTables(tables.places, tables.protocols, tables.methods)
    if (this.#parts.releaseOf(way.writer.to) >= NO_HISTORY) told.tellUsedOnly()
    way.writer.open(ring, connection, told)
    this.#stopClock ??= this.#lookLater(silent)
  }
  #ended(way: Way, connection?: Connection): void {
    connection?.destroy()
    if (way.writer.isOpen) this.#leave(way)
    this.#failed(way)
  }
  #leave(way: Way, report?: GivenBack): void {
    this.#open.delete(way)
    this.#parts.memory.open = this.#open.size
    const ring = report === undefined ? way.writer.leave() : way.writer.giveUp(report)
    if (ring !== undefined) this.#free.push(ring)
    way.count = 0
    this.#parts.wake() // what has waited for room here may go by the hubs
  }
  /** Behind what has come while this thread computed: others may have acknowledged all. */
  #lookLater(silent: number): () => void {
    const { after, afterSockets } = this.#parts
    return after(Math.min(LOOK, silent), () => afterSockets(() => this.#look()))
  }
  #look(): void {
    this.#stopClock = undefined
    if (this.#isClosed) return
    const { now: clock, silent = SILENT } = this.#parts
    const now = clock()
    for (const way of [...this.#open]) {
      const { writer } = way
      if (way.count !== way.used) {
        way.used = way.count
        way.usedAt = now
      }
      if (!writer.pending || writer.acknowledged !== way.acknowledged) way.heardAt = now
      way.acknowledged = writer.acknowledged
      if (now - way.heardAt >= silent) this.#ended(way)
      else if (now - way.usedAt >= UNUSED && !writer.pending) this.#leave(way)
    }
    if (this.#open.size > 0) this.#stopClock = this.#lookLater(silent)
  }

  // ── what comes to this thread ─────────────────────────────────────────────────────────────────────────────────

  /**
   * A thread of another node wants to send by a path: where it can connect to, and its key; undefined: by the hubs.
   * Earlier releases know of the first address alone.
   */
  async listen(from: number): Promise<PathAnswer | undefined> {
    if (this.#isClosed || this.#readers.size >= MOST_READERS || !this.#numbers.meet(from)) return undefined
    const { transport, key, after } = this.#parts
    const listening = (this.#listening ??= transport.listen(connection => this.#accept(connection)))
    const [address, ...others] = await listening
    if (address === undefined || this.#isClosed) return undefined
    const own = key()
    this.#expected.set(own, from)
    after(KEY_WITHIN, () => this.#expected.delete(own))
    return [address, own, ...others]
  }
  #accept(connection: Connection): void {
    if (this.#isClosed || this.#strangers.size >= MOST_READERS) return connection.destroy()
    this.#strangers.add(connection)
    const over = (): void => {
      this.#strangers.delete(connection)
      stop()
    }
    const refuse = (): void => {
      over()
      connection.destroy()
    }
    const stop = this.#parts.after(KEY_WITHIN, refuse)
    const said: number[] = []
    connection.events = {
      opened() {},
      drained() {},
      ended: over,
      data: bytes => {
        said.push(...bytes.subarray(0, KEY + 1))
        if (said.length < KEY) return
        const key = said.map(byte => byte.toString(16).padStart(2, '0')).join('')
        const from = this.#expected.get(key)
        this.#expected.delete(key)
        // nothing is said behind the key before it has been answered; and its node may be down by now
        if (from === undefined || !this.#numbers.knows(from)) return refuse()
        over()
        this.#begin(from, connection)
      },
    }
  }
  #begin(from: number, connection: Connection): void {
    const { tables, places, lives, enter, receive, after, now, wake, fenced } = this.#parts
    const node = places.node(from)
    const brought = this.#brought.get(node) ?? nothingBrought()
    this.#brought.set(node, brought)
    const peer = new PeerTables({ ...tables, places, lives }, node, brought)
    const reader = new PathReader(from, connection, peer, {
      numbers: this.#numbers,
      enter,
      receive,
      after,
      now,
      fenced,
    })
    this.#readers.add(reader)
    connection.events = {
      opened() {},
      drained() {},
      data: bytes => {
        reader.push(bytes)
        wake()
      },
      ended: () => {
        reader.ended = true
        wake()
      },
    }
    connection.write(countMessage(0))
  }

  /** Takes in what has come; true when there is more. To be called when the lanes have been read. */
  poll(): boolean {
    let more = false
    for (const reader of this.#readers) {
      // of a node that is down only what it had sent before: it has ended, or else it runs on, and may not speak
      if (!reader.ended && !reader.isEmpty && this.#parts.fenced(reader.from)) continue
      if (!reader.isEmpty && reader.read(BUDGET)) more = true
      if (reader.over || (reader.ended && reader.isEmpty)) this.#readers.delete(reader)
    }
    if (!more && this.#isRead) this.#goOn()
    return more
  }
  /**
   * Takes in a frame of the hub's. The word that a node is down waits, with all behind it, until this thread has read
   * its sockets: what the node had sent before may still be there.
   */
  hear(bytes: Uint8Array, words: Int32Array, start: number, length: number): void {
    if (this.#held === undefined) {
      if (this.#readers.size === 0 || !isLastWord(words, start, length))
        return this.#parts.byHub(bytes, words, start, length)
      this.#held = []
      this.#readSockets(LOOKS)
    }
    this.#held.push(bytes.slice(start, start + length))
  }
  /** A node that has ended has closed its connections: where one is still open it may run on, or its end comes next. */
  #readSockets(looks: number): void {
    const { afterSockets, fenced, wake } = this.#parts
    afterSockets(() => {
      if (this.#isClosed) return
      const isOpen = [...this.#readers].some(({ from, ended }) => !ended && fenced(from))
      if (isOpen && looks > 1) return this.#readSockets(looks - 1)
      this.#isRead = true
      wake()
    })
  }
  #goOn(): void {
    const [word, ...behind] = this.#held!
    this.#held = undefined
    this.#isRead = false
    this.#parts.byHub(word!, new Int32Array(word!.buffer), 0, word!.length)
    for (const frame of behind) this.hear(frame, new Int32Array(frame.buffer), 0, frame.length)
  }
  /** Whether a frame that the hubs have brought is to be taken in: it may have come by a path. */
  admits(from: number, system: boolean, number: number): boolean {
    if (this.#numbers.ahead(from, system, number) < 1) return false
    this.#numbers.take(from, system, number)
    return true
  }

  /** Threads that this one sends to by paths, and what the addresses of these begin with. */
  *inUse(): Iterable<readonly [thread: number, scheme: string]> {
    for (const { writer, scheme } of this.#open) yield [writer.to, scheme]
  }

  // ── ends ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * A thread is lost for this one. `isDown`: with its node, so that nothing of it comes any more, and what was sent to
   * it comes back.
   */
  forsake(thread: number, isDown: boolean, report: GivenBack): void {
    const way = this.#ways[thread - FIRST_FAR]
    if (way?.writer.isOpen === true) this.#leave(way, isDown ? report : undefined)
    if (!isDown) return
    if (way !== undefined) way.isOver = true
    this.#ways[thread - FIRST_FAR] = undefined
    for (const reader of this.#readers) {
      if (reader.from !== thread) continue
      reader.drop()
      this.#readers.delete(reader)
    }
    this.#numbers.forget(thread)
    this.#brought.delete(this.#parts.places.node(thread))
  }
  /**
   * This thread ends, and then its hub sends what others have not acknowledged; or that ends first, and is given it
   * now.
   */
  close(isHubFirst: boolean): void {
    if (this.#isClosed) return
    this.#isClosed = true
    while (this.#held !== undefined) this.#goOn()
    this.#stopClock?.()
    this.#stopClock = undefined
    this.flush()
    for (const way of [...this.#open]) {
      if (isHubFirst || way.writer.stalled) this.#leave(way)
      else way.writer.part()
    }
    for (const reader of this.#readers) reader.close()
    for (const stranger of this.#strangers) stranger.destroy()
    this.#readers.clear()
    this.#parts.transport.close()
  }
}

/** Whether the hub says with a frame that a node is down. */
function isLastWord(words: Int32Array, start: number, length: number): boolean {
  const base = start >> 2
  const isOwn = words[base + (length >> 2) - 1] === HUB
  return isOwn && frame.kindIn(words[base + 1]!) === frame.CALL && (words[base + 4]! & 0xffff) === NODE_DOWN
}
