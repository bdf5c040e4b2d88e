// What the numbers in another process's frames mean: its threads, and the threads, protocols and methods that it has
// told of in TABLE records, each as this process numbers them. A record is JSON: ["places", first, [text, …]].
//
// Invariants: both sides' tables only grow, and no number is told of twice; so it means one text for ever. Of methods and
// protocols a peer is told all, in order. Of threads it is told when a frame for it mentions them: otherwise each node
// would tell each other one of all others, also of those that were gone before that one came. Only a peer of an earlier
// release is told of all, as it takes no gaps. All that a peer names, here and in arguments, is checked, counted against
// its share, and put into this process's own tables by the one thread that reads from it, methods of protocols too: no
// other thread comes to a table without room by a peer's doing.
import { HUB, MOST_FAR, type Places } from '../../core/peers/places.ts'
import { FIRST_FAR, type Symbols } from '../../core/platform.ts'
import { protocolIn } from '../../core/behaviors/protocol.ts'
import { BadFrame } from './wire-bytes.ts'
import type { Admission } from './wire-scan.ts'
import { eachThread } from '../../core/frames/threads-in.ts'
import type { WireNames } from '../../core/values/wire-form.ts'

/** Texts of a kind that one peer may bring, or be told of. Of places that is all that a process has room for. */
export const MOST = { places: MOST_FAR, protocols: 16_384, methods: 16_384 } as const
/** Bytes of a record. */
const LONGEST_RECORD = 1024 * 1024
/** UTF-16 units after which a record is full, and another one begun. */
const FULL_RECORD = 64 * 1024
const LONGEST = { places: 128, protocols: 64 * 1024, methods: 4096 } as const
const PLACE = /^[^~/\s\p{C}]{1,64}~[0-9a-z]{1,16}\/(0|[1-9][0-9]{0,3})$/u
const KINDS = ['places', 'protocols', 'methods'] as const
type Kind = (typeof KINDS)[number]

/** This process's own tables. */
export interface OwnTables {
  readonly places: Places
  readonly protocols: Symbols
  readonly methods: Symbols
  /** How many threads this process has had. */
  lives(): number
}

/** All that a peer has brought: text → own number. */
export type Brought = Readonly<Record<Kind, Map<string, number>>>
export const nothingBrought = (): Brought => ({ places: new Map(), protocols: new Map(), methods: new Map() })

export class PeerTables implements Admission {
  readonly #own: OwnTables
  /** `name~incarnation` */
  readonly #peer: string
  readonly #lives: number[] = []
  /** Peer's number → own number. */
  readonly #places: number[] = []
  readonly #protocols: number[] = []
  readonly #methods: number[] = []
  readonly #brought: Brought

  /** `brought`: what the same peer has brought by other ways, which counts. */
  constructor(own: OwnTables, peer: string, brought = nothingBrought()) {
    this.#own = own
    this.#peer = peer
    this.#brought = brought
  }

  /** A thread's number here; -1 where the peer has none of that number. */
  thread(number: number): number {
    if (number >= FIRST_FAR) return this.#places[number - FIRST_FAR] ?? -1
    return this.#lives[number] ?? this.#meet(number)
  }
  #meet(life: number): number {
    const number = life >= HUB ? undefined : this.#bring('places', `${this.#peer}/${life}`)
    return number === undefined ? -1 : (this.#lives[life] = number)
  }
  protocolNumber(number: number): number {
    return this.#protocols[number] ?? -1
  }
  method(number: number): number {
    return this.#methods[number] ?? -1
  }

  /** Of names that stand in arguments. */
  place(text: string): boolean {
    return this.#bring('places', text) !== undefined
  }
  protocol(text: string): boolean {
    return this.#bring('protocols', text) !== undefined
  }

  /** A TABLE record. Throws BadFrame. */
  take(record: Uint8Array): void {
    const [kind, first, texts] = parsed(record)
    const into = kind === 'places' ? this.#places : kind === 'protocols' ? this.#protocols : this.#methods
    const isNext = kind === 'places' ? first >= 0 : first === into.length
    if (!isNext) throw new BadFrame(`${kind} from number ${first} on, after ${into.length} of them`, 0)
    if (first + texts.length > MOST[kind]) throw new BadFrame(`more than ${MOST[kind]} ${kind}`, 0)
    for (const [at, text] of texts.entries()) {
      const number = this.#bring(kind, text)
      if (number === undefined) throw new BadFrame(`${kind} with ${JSON.stringify(text.slice(0, 80))} among them`, 0)
      if ((into[first + at] ?? number) !== number) throw new BadFrame(`two ${kind} of number ${first + at}`, 0)
      into[first + at] = number
    }
  }

  /** The number here of a text; undefined where it is none of its kind, or one too many. */
  #bring(kind: Kind, text: string): number | undefined {
    const brought = this.#brought[kind]
    const known = brought.get(text)
    if (known !== undefined) return known
    if (brought.size >= MOST[kind] || text.length > LONGEST[kind] || !this.#isRight(kind, text)) return undefined
    try {
      const { places, [kind]: table } = this.#own
      const number = kind === 'places' ? places.number(text) : (table as Symbols).intern(text)
      brought.set(text, number)
      return number
    } catch {
      return undefined // there is no room
    }
  }
  #isRight(kind: Kind, text: string): boolean {
    switch (kind) {
      case 'methods':
        return true
      case 'places':
        return this.#isPlace(text)
      case 'protocols':
        return protocolIn(text)?.methods.every(method => this.#bring('methods', method) !== undefined) ?? false
    }
  }
  #isPlace(text: string): boolean {
    if (!PLACE.test(text)) return false
    const at = text.lastIndexOf('/')
    const life = Number(text.slice(at + 1))
    return life < (text.slice(0, at) === this.#own.places.self ? this.#own.lives() : HUB)
  }
}

function parsed(record: Uint8Array): [kind: Kind, first: number, texts: string[]] {
  let data: unknown
  try {
    if (record.length <= LONGEST_RECORD) data = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(record))
  } catch {
    // said below
  }
  const [kind, first, texts] = Array.isArray(data) ? (data as unknown[]) : []
  const right = KINDS.includes(kind as Kind) && Number.isInteger(first) && Array.isArray(texts)
  if (!right || !texts.every(text => typeof text === 'string')) throw new BadFrame('an invalid TABLE record', 0)
  return data as [Kind, number, string[]]
}

/** What a peer has been told of this process's tables. */
export class ToldTables {
  readonly #tables: Readonly<Record<Kind, Symbols>>
  readonly #told = { places: 0, protocols: 0, methods: 0 }
  /** Of which threads it has been told, where it need not know of all. */
  #used: Set<number> | undefined
  /** Those that the frame mentions which is about to be sent. */
  readonly #new: number[] = []

  constructor(places: Symbols, protocols: Symbols, methods: Symbols) {
    this.#tables = { places, protocols, methods }
  }

  /** The peer's release takes gaps. To be called before it is told anything. */
  tellUsedOnly(): void {
    this.#used ??= new Set()
  }
  /** Records to be sent ahead of the frame at word `base`; mostly none. */
  newsFor(words: Int32Array, base: number): readonly Uint8Array[] {
    const news = this.news()
    if (this.#used === undefined) return news
    eachThread(words, base, this.#see)
    return this.#new.length === 0 ? news : [...news, ...this.#new.splice(0).map(at => this.#record('places', at, 1))]
  }
  readonly #see = (thread: number): void => {
    if (thread < FIRST_FAR || this.#used!.has(thread)) return
    this.#used!.add(thread)
    this.#new.push(thread - FIRST_FAR)
  }

  /** Whether there are more than a peer takes: what has later numbers it does not know. */
  get full(): boolean {
    return KINDS.some(kind => this.#tables[kind].length > MOST[kind])
  }

  /** Records to be sent ahead of whatever is sent next; mostly none. */
  news(): readonly Uint8Array[] {
    const { places, protocols, methods } = this.#tables
    const told = this.#told
    const knowsPlaces = this.#used !== undefined || places.length === told.places
    if (knowsPlaces && protocols.length === told.protocols && methods.length === told.methods) return NONE
    return KINDS.flatMap(kind => (kind === 'places' && knowsPlaces ? [] : this.#newsOf(kind)))
  }
  #newsOf(kind: Kind): Uint8Array[] {
    const table = this.#tables[kind]
    const length = Math.min(table.length, MOST[kind])
    const records: Uint8Array[] = []
    while (this.#told[kind] < length) {
      const first = this.#told[kind]
      let count = 0
      for (let units = 0; first + count < length && units < FULL_RECORD; count++)
        units += table.text(first + count).length
      this.#told[kind] += count
      records.push(this.#record(kind, first, count))
    }
    return records
  }
  #record(kind: Kind, first: number, count: number): Uint8Array {
    const texts = Array.from({ length: count }, (_, at) => this.#tables[kind].text(first + at))
    return new TextEncoder().encode(JSON.stringify([kind, first, texts]))
  }
}
const NONE: readonly Uint8Array[] = []

// ── numbers in arguments ─────────────────────────────────────────────────────────────────────────────────────
// How this process's numbers are called in arguments that leave it: threads by their places, protocols by their texts.
//
// Invariant: what is asked of the tables is in them, or may be added: names from another process have been admitted
// before (wire-tables.ts).
export function wireNames(places: Places, protocols: Symbols, now: () => number): WireNames {
  return {
    place: thread => places.text(thread),
    thread: place => places.number(place),
    protocol: number => protocols.text(number),
    protocolNumber: text => protocols.intern(text),
    now,
  }
}
