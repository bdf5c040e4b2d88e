// Translates the thread, protocol and method ids in a peer's frames to local ids. The peer announces its ids in TABLE
// records, which are JSON: ["places", first, [text, …]]. On the wire, "places" means remote threads.
//
// Invariants:
// - The id of a method or protocol always means the same string. Both sides reuse their ids for threads of third nodes,
//   so those are kept by name, and a peer may define them again.
// - A peer is sent all methods and protocols, in order. After `sendUsedOnly`, it is sent a thread only when a frame
//   mentions it. Otherwise each node would list all nodes, even long-dead ones, to every other.
// - Each name from a peer, in a table or in arguments, is validated, counted against the peer's quota, and interned by
//   the one thread that reads from that peer. This includes a protocol's methods. So a peer cannot make another thread
//   hit a full table.
import { HUB, MAX_REMOTE_THREADS, type ThreadIds } from '../../core/peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD, type Symbols } from '../../core/platform.ts'
import { parseProtocol } from '../../core/behaviors/protocol-text.ts'
import { BadFrame } from './wire-bytes.ts'
import type { WireAdmission } from './wire-scan.ts'
import { eachThread } from '../../core/frames/threads-in.ts'
import { MAX_THREAD_NAME_LENGTH } from '../../core/remote-threads.ts'
import { WireCodec, type WireDialect } from './wire-codec.ts'

/** How many names of each kind a peer may register or be sent. For threads, that is a process's whole capacity. */
export const MAX_NAMES = { places: MAX_REMOTE_THREADS, protocols: 16_384, methods: 16_384 } as const
/** The maximum size in bytes of a TABLE record, which tells a peer the names behind this process's numeric ids. */
const MAX_RECORD_BYTES = 1024 * 1024
/** A TABLE record, which sends a peer the names behind numeric ids, is split after this many UTF-16 units of names. */
const RECORD_SPLIT_UNITS = 64 * 1024
const MAX_NAME_LENGTH = { places: MAX_THREAD_NAME_LENGTH, protocols: 64 * 1024, methods: 4096 } as const
const THREAD_NAME = /^[^~/\s\p{C}]{1,64}~[0-9a-z]{1,16}\/(0|[1-9][0-9]{0,3})$/u
const KINDS = ['places', 'protocols', 'methods'] as const
type Kind = (typeof KINDS)[number]

/** This process's tables that map the names of threads, protocols and methods to numeric ids. */
export interface LocalTables {
  readonly places: ThreadIds
  readonly protocols: Symbols
  readonly methods: Symbols
  /** Returns the number of thread ids that this process has assigned. */
  lives(): number
}

/** The names that a peer has registered, each mapped to its local id. */
export type RegisteredNames = Readonly<Record<Kind, Map<string, number>>>
export const noRegisteredNames = (): RegisteredNames => ({
  places: new Map(),
  protocols: new Map(),
  methods: new Map(),
})

export class PeerTables implements WireAdmission {
  readonly #local: LocalTables
  /** The peer's node id, in the form `name~incarnation`. */
  readonly #peer: string
  readonly #peerThreads: number[] = []
  /** By the peer's id for a remote thread: the local id, or the name if it is of a third node. */
  readonly #places: (number | string)[] = []
  /** These two map the peer's ids to local ids. */
  readonly #protocols: number[] = []
  readonly #methods: number[] = []
  readonly #registered: RegisteredNames

  /** `registered` holds the names that this peer has registered on other connections, which count against its quota. */
  constructor(local: LocalTables, peer: string, registered = noRegisteredNames()) {
    this.#local = local
    this.#peer = peer
    this.#registered = registered
  }

  /** Translates a peer's thread id to the local id. Returns -1 if the peer has no such id. */
  thread(number: number): number {
    if (number < FIRST_REMOTE_THREAD) return this.#peerThreads[number] ?? this.#registerPeerThread(number)
    const place = this.#places[number - FIRST_REMOTE_THREAD] ?? -1
    return typeof place === 'number' ? place : (this.#intern('places', place) ?? -1)
  }
  #registerPeerThread(incarnation: number): number {
    const number = incarnation >= HUB ? undefined : this.#register('places', `${this.#peer}/${incarnation}`)
    return number === undefined ? -1 : (this.#peerThreads[incarnation] = number)
  }
  protocolNumber(number: number): number {
    return this.#protocols[number] ?? -1
  }
  method(number: number): number {
    return this.#methods[number] ?? -1
  }

  /** Registers a thread name found in a peer's arguments. Returns false if it is invalid or over the peer's quota. */
  place(text: string): boolean {
    return this.#register('places', text) !== undefined
  }
  protocol(text: string): boolean {
    return this.#register('protocols', text) !== undefined
  }

  /** Learns the names behind the peer's numeric ids from its TABLE record. Throws BadFrame. */
  take(record: Uint8Array): void {
    const [kind, first, texts] = parseRecord(record)
    const into: (number | string)[] =
      kind === 'places' ? this.#places : kind === 'protocols' ? this.#protocols : this.#methods
    const isNext = kind === 'places' ? first >= 0 : first === into.length
    if (!isNext) throw new BadFrame(`${kind} from number ${first} on, after ${into.length} of them`, 0)
    if (first + texts.length > MAX_NAMES[kind]) throw new BadFrame(`more than ${MAX_NAMES[kind]} ${kind}`, 0)
    for (const [at, text] of texts.entries()) {
      const number = this.#register(kind, text)
      if (number === undefined) throw new BadFrame(`${kind} with ${JSON.stringify(text.slice(0, 80))} among them`, 0)
      const before = into[first + at]
      if (typeof before === 'number' && before !== number) throw new BadFrame(`two ${kind} of number ${first + at}`, 0)
      into[first + at] = kind === 'places' && number >= FIRST_REMOTE_THREAD ? text : number
    }
  }

  /** Interns a name from the peer and returns its local id. Returns undefined if it is invalid or over the quota. */
  #register(kind: Kind, text: string): number | undefined {
    const registered = this.#registered[kind]
    const known = registered.get(text)
    if (known !== undefined) return known
    if (registered.size >= MAX_NAMES[kind] || text.length > MAX_NAME_LENGTH[kind] || !this.#isValid(kind, text))
      return undefined
    const number = this.#intern(kind, text)
    if (number === undefined) return undefined
    if (kind !== 'places' || number < FIRST_REMOTE_THREAD || text.startsWith(`${this.#peer}/`))
      registered.set(text, number)
    return number
  }
  #intern(kind: Kind, text: string): number | undefined {
    try {
      const { places, [kind]: table } = this.#local
      return kind === 'places' ? places.number(text) : (table as Symbols).intern(text)
    } catch {
      return undefined // The local table is full.
    }
  }
  #isValid(kind: Kind, text: string): boolean {
    switch (kind) {
      case 'methods':
        return true
      case 'places':
        return this.#isThreadName(text)
      case 'protocols':
        return parseProtocol(text)?.methods.every(method => this.#register('methods', method) !== undefined) ?? false
    }
  }
  #isThreadName(text: string): boolean {
    if (!THREAD_NAME.test(text)) return false
    const at = text.lastIndexOf('/')
    const incarnation = Number(text.slice(at + 1))
    return incarnation < (text.slice(0, at) === this.#local.places.self ? this.#local.lives() : HUB)
  }
}

function parseRecord(record: Uint8Array): [kind: Kind, first: number, texts: string[]] {
  let data: unknown
  try {
    if (record.length <= MAX_RECORD_BYTES) data = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(record))
  } catch {
    // Invalid JSON leaves `data` undefined, which the next check rejects.
  }
  const [kind, first, texts] = Array.isArray(data) ? (data as unknown[]) : []
  const isValid = KINDS.includes(kind as Kind) && Number.isInteger(first) && Array.isArray(texts)
  if (!isValid || !texts.every(text => typeof text === 'string')) throw new BadFrame('an invalid TABLE record', 0)
  return data as [Kind, number, string[]]
}

/** Tracks which entries of this process's tables a peer has been sent, and builds TABLE records for the rest. */
export class SentTables {
  readonly #tables: Readonly<Record<Kind, Symbols>>
  readonly #sent = { places: 0, protocols: 0, methods: 0 }
  /** The remote threads whose names the peer has been sent on demand. Undefined if it is sent all names up front. */
  #used: Set<number> | undefined
  /** The threads that the next frame mentions and that the peer has not been sent yet. */
  readonly #new: number[] = []

  constructor(places: Symbols, protocols: Symbols, methods: Symbols) {
    this.#tables = { places, protocols, methods }
  }

  /** From now on, sends a thread's name only when a frame mentions that thread. Call this before any record is sent. */
  sendUsedOnly(): void {
    this.#used ??= new Set()
  }
  /** Returns the TABLE records that define new ids, to send before the frame at word `base`. Usually there are none. */
  recordsFor(words: Int32Array, base: number): readonly Uint8Array[] {
    const records = this.newRecords()
    if (this.#used === undefined) return records
    eachThread(words, base, this.#see)
    return this.#new.length === 0
      ? records
      : [...records, ...this.#new.splice(0).map(at => this.#record('places', at, 1))]
  }
  readonly #see = (thread: number): void => {
    if (thread < FIRST_REMOTE_THREAD || this.#used!.has(thread)) return
    this.#used!.add(thread)
    this.#new.push(thread - FIRST_REMOTE_THREAD)
  }

  /**
   * True if this process has more thread, protocol or method names than a peer accepts. It never learns the later ones.
   */
  get full(): boolean {
    return KINDS.some(kind => this.#tables[kind].length > MAX_NAMES[kind])
  }

  /**
   * Returns the records that tell the peer the names behind new numeric ids, to send before any frame. Usually none.
   */
  newRecords(): readonly Uint8Array[] {
    const { places, protocols, methods } = this.#tables
    const sent = this.#sent
    const knowsPlaces = this.#used !== undefined || places.length === sent.places
    if (knowsPlaces && protocols.length === sent.protocols && methods.length === sent.methods) return NONE
    return KINDS.flatMap(kind => (kind === 'places' && knowsPlaces ? [] : this.#newRecordsOf(kind)))
  }
  #newRecordsOf(kind: Kind): Uint8Array[] {
    const table = this.#tables[kind]
    const length = Math.min(table.length, MAX_NAMES[kind])
    const records: Uint8Array[] = []
    while (this.#sent[kind] < length) {
      const first = this.#sent[kind]
      let count = 0
      for (let units = 0; first + count < length && units < RECORD_SPLIT_UNITS; count++)
        units += table.text(first + count).length
      this.#sent[kind] += count
      records.push(this.#record(kind, first, count))
    }
    return records
  }
  #record(kind: Kind, first: number, count: number): Uint8Array {
    const texts = Array.from({ length: count }, (_, at) => this.#tables[kind].text(first + at))
    return new TextEncoder().encode(JSON.stringify([kind, first, texts]))
  }

  /** Sends the names of these threads again when a frame mentions them, as the ids may mean other threads by then. */
  forgetThreads(threads: ReadonlySet<number>): void {
    for (const thread of threads) this.#used?.delete(thread)
  }
}
const NONE: readonly Uint8Array[] = []

// ── ids in arguments ─────────────────────────────────────────────────────────────────────────────────────────
// Converts between local thread and protocol ids and the strings that stand for them in the wire dialect.
//
// Invariant: every lookup succeeds, because names from another process have already been admitted (`PeerTables`).
export function wireNames(places: ThreadIds, protocols: Symbols, now: () => number): WireDialect {
  return {
    Encoder: WireCodec,
    place: thread => places.text(thread),
    thread: place => places.number(place),
    protocol: number => protocols.text(number),
    protocolNumber: text => protocols.intern(text),
    now,
  }
}
