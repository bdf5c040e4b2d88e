// The hub: carries frames between the lanes of this process's threads and the links to other nodes, on a thread of its
// own that runs no code of users, so that nothing blocks it.
//
// Invariants: frames between a thread here and a thread there keep their order, class by class. Whatever comes from a
// peer is checked and translated here, before any core sees it. The hub never stops reading lanes or links, as replies
// and heartbeats must flow: who sends too much is told to wait. What comes from a node comes before the word that it,
// or a thread of it, is gone; what it may not have received goes back to whoever sent it.
import type { NodeInfo, Unconfirmed } from '../../core/peers/node-settings.ts'
import { callForms, type CallName } from '../../core/thread/actor-calls.ts'
import * as frame from '../../core/frames/frame.ts'
import { FENCE, OFFER } from '../../core/frames/move-frame.ts'
import { HUB, type Places } from '../../core/peers/places.ts'
import { FIRST_FAR, type Symbols } from '../../core/platform.ts'
import { travelKinds } from '../../core/thread/travel-kinds.ts'
import { threadNumbers } from '../../core/values/local-numbers.ts'
import { BadFrame } from '../codec/wire-bytes.ts'
import type { Codec } from '../codec/codec.ts'
import { DOUBT_BIT, isMark, NUMBER_BITS, MARK, NUMBERED_BIT, RETURNED_BIT, SYSTEM_BIT } from '../lanes/far-lanes.ts'
import { LastNumbers } from '../paths/numbers.ts'
import type { FarMarks } from '../paths/marks.ts'
import type { PathMemory } from '../paths/memory.ts'
import { Claims, NO_ASK } from './claims.ts'
import { Deputy } from './deputy.ts'
import { HubPeer } from './peer.ts'
import { FLOW, flow, FRAMES, goneThreads, type GoneThread, packRecord, TABLE, THREADS } from './records.ts'
import { StallAnswers } from './stall-answers.ts'
import { Standstill } from './standstill.ts'
import { HubVoice } from './voice.ts'
import type { Receive } from '../lanes/lane.ts'
import type { Lanes } from '../lanes/lanes.ts'
import type { Link } from '../net/link.ts'
import { FrameGate, leave } from '../codec/wire-frame.ts'
import { PeerTables, ToldTables } from '../codec/wire-tables.ts'

/** What waits for a thread here before other nodes are told to wait, and when they may go on. */
const HIGH_BYTES = 1024 * 1024
const LOW_BYTES = 256 * 1024
/**
 * ms for which a thread may take nothing before it counts as computing; and before the hub says for it what others wait
 * for.
 */
const [PATIENCE, SPEAKS] = [1_000, 100]
const SHORTEST = (frame.HEADER_WORDS + 1) * 4
/** What is kept of a frame's last word between two nodes. */
const FLAGS = SYSTEM_BIT | NUMBERED_BIT | DOUBT_BIT

/** The lanes between the hub and the threads here, as `Lanes` has them. */
export type HubLanes = Pick<
  Lanes,
  'post' | 'barrier' | 'backlog' | 'forsake' | 'onGone' | 'onHeir' | 'lives' | 'gone' | 'unread'
>
/** A link, as far as the hub needs it. */
export interface HubLink extends Pick<Link, 'send' | 'join' | 'flush' | 'full' | 'pending' | 'forsake'> {
  readonly id: string
  readonly peer: Pick<Link['peer'], 'release'>
}

export interface HubParts {
  readonly lanes: HubLanes
  readonly places: Places
  readonly tables: { readonly places: Symbols; readonly protocols: Symbols; readonly methods: Symbols }
  readonly codec: Codec
  readonly stops: SharedArrayBuffer
  readonly replaced: SharedArrayBuffer
  /** What a thread here has sent and taken in by paths. */
  readonly paths?: ((thread: number) => PathMemory | undefined) | undefined
  /** What it and the threads here tell each other about those of other nodes, where these have paths. */
  readonly marks?: FarMarks | undefined
  /** ms of this process's clock */
  now(): number
  /** ms after which a thread that takes nothing counts as computing. */
  readonly patience?: number
}

export class Hub {
  readonly #parts: HubParts
  readonly #lanes: HubLanes
  readonly #voice: HubVoice
  readonly #deputy: Deputy
  readonly #first: Standstill
  readonly #claims: Claims
  /** The same as `#first`, but noticed much sooner. */
  readonly #stall: Standstill
  readonly #stallAnswers: StallAnswers
  readonly #gate = new FrameGate(travelKinds, callForms)
  readonly #stops: Int32Array
  readonly #peers = new Map<string, HubPeer>()
  /** By number, from FIRST_FAR on: whose thread it is, and its number there. */
  readonly #ways: ({ readonly peer: HubPeer; readonly life: number } | undefined)[] = []
  readonly #touched: HubPeer[] = []
  /** Nodes that had ended before this one came, and why: the threads here hear of one when they have something for it. */
  readonly #earlier = new Map<string, string>()
  /** Threads here that are gone, and who follows them. */
  readonly #gone = new Map<number, GoneThread>()
  /** What they had taken in of frames that may come by two roads. */
  readonly #taken = new Map<number, LastNumbers>()
  /** What has come for a thread whose end the hub has yet to notice: it waits behind what that one has not read. */
  readonly #early = new Map<number, (() => void)[]>()
  /** Threads here for which others wait. */
  readonly #stopped = new Set<number>()
  #seen: ArrayBufferLike | undefined
  #seenWords: Int32Array = new Int32Array(0)

  constructor(parts: HubParts) {
    this.#parts = parts
    this.#lanes = parts.lanes
    this.#voice = new HubVoice(parts.lanes, parts.codec)
    const { lanes, places, now, patience = PATIENCE } = parts
    const say = (as: number, operation: CallName, args: unknown): void => this.#sayAs(as, operation, args)
    this.#deputy = new Deputy({ lanes, places, now, say, came: id => this.#hasCome(id) }, Math.min(patience, SPEAKS))
    this.#first = new Standstill(patience, () => lanes.unread(0))
    this.#claims = new Claims(this.#first, {
      now,
      send: (node, bytes) => {
        const words = new Int32Array(bytes.buffer)
        words[words.length - 1] = places.number(`${node}/0`) | SYSTEM_BIT
        this.receive(bytes, words, 0, bytes.length, 0)
      },
      done: node => this.#voice.tellAs(0, places.number(`${node}/0`), 'claimed', [], this.receive, NO_ASK),
    })
    this.#stall = new Standstill(Math.min(patience, SPEAKS), () => lanes.unread(0))
    this.#stallAnswers = new StallAnswers({
      stall: this.#stall,
      claims: this.#claims,
      codec: parts.codec,
      isGone: id => this.#peers.get(id)?.link === undefined || this.peer(id).over,
      poke: () => this.#voice.tell(0, 'room', []),
      vouch: (asker, ticket) => {
        const threads = Array.from({ length: lanes.lives }, (_, thread) => thread).filter(thread => !lanes.gone(thread))
        this.#voice.tellAs(0, asker, 'vouched', [ticket, threadNumbers(threads)], this.receive)
      },
    })
    this.#stops = new Int32Array(parts.stops)
    parts.lanes.onGone = (thread, how) => this.#threadGone(thread, how === 'ended')
    parts.lanes.onHeir = (lost, heir) => this.#threadFollowed(lost, heir)
  }

  /** The node of that id, whether or not there is a link to it. */
  peer(id: string): HubPeer {
    let peer = this.#peers.get(id)
    if (peer === undefined) {
      const { places, tables } = this.#parts
      const own = { ...tables, places, lives: () => this.#lanes.lives }
      const told = new ToldTables(tables.places, tables.protocols, tables.methods)
      peer = new HubPeer(id, new PeerTables(own, id), told, this.#stops)
      this.#peers.set(id, peer)
      const why = this.#earlier.get(id)
      if (why !== undefined) this.end(id, why)
      else if (this.#gone.size > 0) peer.tellGone(packRecord([...this.#gone.values()]))
    }
    return peer
  }
  peers(): Iterable<HubPeer> {
    return this.#peers.values()
  }

  // ── from this process's threads ───────────────────────────────────────────────────────────────────────────────

  readonly receive: Receive = (bytes, words, start, length, from) => {
    const at = (start + length - 4) >> 2
    const last = words[at]!
    const to = last & NUMBER_BITS
    if (to === HUB) return this.#stallAnswers.fromThread(bytes, words, start, length, from)
    const { peer, life } = this.#ways[to - FIRST_FAR] ?? this.#wayTo(to)
    // a thread has heard that the node was gone before this one came: then nobody else will say so here
    if ((last & RETURNED_BIT) !== 0 && peer.link === undefined) this.end(peer.id, 'it was gone before this node came')
    if (peer.over) {
      if ((last & NUMBERED_BIT) !== 0) this.#takeBack(bytes, words, start, length, last, from, to)
      else this.#giveBack(bytes, start, length, from, to)
      // that thread may have begun since, or have met the other one only now
      const isDue = (last & RETURNED_BIT) !== 0 || peer.reminds(from, to)
      if (isDue && !this.#lanes.gone(from)) this.#voice.tell(from, 'nodeDown', [peer.id, peer.why])
      return
    }
    if ((last & RETURNED_BIT) !== 0) return
    // what has a number was to leave by a path, and has its deadline as other nodes read it
    if ((last & NUMBERED_BIT) === 0) leave(words, start >> 2, this.#parts.now())
    words[at] = (life << 16) | from | (last & FLAGS)
    peer.send(bytes, words, start, length)
    this.#touch(peer)
  }
  #wayTo(to: number): { peer: HubPeer; life: number } {
    const { places } = this.#parts
    const peer = this.peer(places.node(to))
    peer.meet(to)
    return (this.#ways[to - FIRST_FAR] = { peer, life: places.place(to).thread })
  }
  #touch(peer: HubPeer): void {
    if (peer.touched) return
    peer.touched = true
    this.#touched.push(peer)
  }
  /** Writes what has gathered; and lets others go on for whose threads there is room again. */
  flush(): void {
    for (const peer of this.#touched.splice(0)) {
      peer.touched = false
      peer.link?.flush()
    }
    for (const thread of this.#stopped) {
      if (this.#lanes.backlog(thread).bytes > LOW_BYTES) continue
      this.#stopped.delete(thread)
      this.#sayAll(FLOW, packRecord([thread, false]))
    }
  }

  // ── from other nodes ──────────────────────────────────────────────────────────────────────────────────────────

  attached(link: HubLink): void {
    const peer = this.peer(link.id)
    if (peer.link === link) return
    for (const thread of this.#stopped) link.send(FLOW, packRecord([thread, true]))
    peer.linked(link)
    link.flush()
  }
  record({ id }: Pick<HubLink, 'id'>, kind: number, bytes: Uint8Array, start: number, end: number): void {
    const peer = this.peer(id)
    if (peer.over) return
    switch (kind) {
      case FRAMES:
        return this.#frames(peer, bytes, start, end)
      case TABLE:
        return peer.tables.take(bytes.subarray(start, end))
      case THREADS:
        return this.#threads(peer, goneThreads(bytes.subarray(start, end)))
      case FLOW: {
        const [thread, stopped] = flow(bytes.subarray(start, end))
        peer.flow(peer.tables.thread(thread), stopped)
        if (!stopped) this.tellAll('room', [])
        return
      }
      default:
        throw new BadFrame(`a record of the unknown kind ${kind}`, 0)
    }
  }
  room({ id }: Pick<HubLink, 'id'>): void {
    this.peer(id).room()
    this.tellAll('room', [])
  }

  #frames(peer: HubPeer, bytes: Uint8Array, start: number, end: number): void {
    if (bytes.buffer !== this.#seen) {
      this.#seen = bytes.buffer
      this.#seenWords = new Int32Array(bytes.buffer, 0, bytes.buffer.byteLength >> 2)
    }
    const words = this.#seenWords
    const now = this.#parts.now()
    for (let at = start; at < end;) {
      const length = words[at >> 2]!
      if (length < MARK || (length & 3) !== 0 || at + length > end) throw new BadFrame('its length is invalid', 0)
      const last = words[(at + length - 4) >> 2]!
      const own = (last & NUMBERED_BIT) === 0 ? length - 4 : length - 8
      if (own < SHORTEST - 4 && length !== MARK) throw new BadFrame('its length is invalid', 0)
      const from = last & NUMBER_BITS
      const thread = from < HUB ? peer.tables.thread(from) : -1
      const life = (last >>> 16) & (HUB | 0)
      if (thread < 0 || life >= this.#lanes.lives) throw new BadFrame('an unknown thread', length - 4)
      const isEmpty = length === MARK && (last & NUMBERED_BIT) !== 0
      words[at >> 2] = own
      const kind = isEmpty ? -1 : this.#gate.enter(bytes, words, at >> 2, own, peer.tables, now)
      if (kind === frame.HANDOFF && (words[(at >> 2) + 4]! & 0xffff) === OFFER)
        this.#deputy.offered(thread, frame.homeOf(words[(at >> 2) + 2]!))
      if (kind === frame.CALL && life === 0) this.#stallAnswers.toMainThread(bytes, words, at, own, thread)
      this.#deliver(life, thread | (last & (SYSTEM_BIT | NUMBERED_BIT)), kind, bytes, words, at, length)
      at += (length + 7) & ~7
    }
  }
  /** Hands a frame to a thread here; what is for an actor on one that is gone, thread 0 passes on. */
  #deliver(
    life: number,
    last: number,
    kind: number,
    bytes: Uint8Array,
    words: Int32Array,
    at: number,
    length: number,
  ): void {
    const isSystem = (last & SYSTEM_BIT) !== 0
    if (this.#lanes.gone(life)) {
      if (life === 0 || !isForActor(kind, words, at >> 2)) return
      if (!this.#gone.has(life)) return this.#keep(life, last, kind, bytes.slice(at, at + length))
      if (this.#hasTaken(life, last, words, at, length)) return
      if ((last & NUMBERED_BIT) !== 0) length -= 4
      last &= ~NUMBERED_BIT
      life = 0
    }
    // the flag for its class tells which number it has
    const flags = (last & NUMBERED_BIT) === 0 ? 0 : last & (NUMBERED_BIT | SYSTEM_BIT)
    this.#voice.pass(life, bytes, at, length, (last & NUMBER_BITS) | flags, isSystem)
    if (this.#stopped.has(life) || this.#lanes.backlog(life).bytes < HIGH_BYTES) return
    this.#stopped.add(life)
    this.#sayAll(FLOW, packRecord([life, true]))
  }
  #keep(life: number, last: number, kind: number, own: Uint8Array<ArrayBuffer>): void {
    const early = this.#early.get(life) ?? []
    this.#early.set(life, early)
    early.push(() => this.#deliver(life, last, kind, own, new Int32Array(own.buffer), 0, own.length))
  }
  /** Whether a thread that is gone had taken a frame in by a path. */
  #hasTaken(thread: number, last: number, words: Int32Array, at: number, length: number): boolean {
    if ((last & NUMBERED_BIT) === 0) return false
    const number = words[(at + length - 8) >> 2]!
    return this.#taken.get(thread)?.has(last & NUMBER_BITS, (last & SYSTEM_BIT) !== 0, number) === true
  }
  #threads(peer: HubPeer, gone: readonly GoneThread[]): void {
    for (const [thread, inOrder, heir] of gone) {
      const number = peer.tables.thread(thread)
      this.tellAll('farLost', [number, inOrder])
      if (heir !== 0) this.tellAll('farHeir', [number, heir < 0 ? heir : peer.tables.thread(heir)])
    }
  }

  // ── ends ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** A node is down, or has left: then others stand in for its threads. */
  end(id: string, why: string, hasLeft = false): void {
    const peer = this.peer(id)
    if (peer.over) return
    peer.end(why)
    const { marks, places } = this.#parts
    if (marks !== undefined) for (const thread of places.of(id)) marks.down(thread)
    const back = (bytes: Uint8Array, at: number, length: number, doubt: number): void => {
      const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength >> 2)
      const last = words[(at + length - 4) >> 2]!
      const to = this.#parts.places.number(`${id}/${(last >>> 16) & HUB}`)
      this.#takeBack(bytes, words, at, length, last, last & HUB, to | doubt)
    }
    peer.link?.forsake((kind, bytes, start, end, written) => {
      if (kind !== FRAMES) return
      const own = bytes.slice(start, end)
      const words = new Int32Array(own.buffer, 0, own.byteLength >> 2)
      for (let at = 0; at < own.length; at += (words[at >> 2]! + 7) & ~7)
        back(own, at, words[at >> 2]!, written ? DOUBT_BIT : 0)
    })
    peer.takeWaiting((bytes, at, length) => back(bytes, at, length, 0))
    this.tellAll('nodeDown', [id, why])
    if (!hasLeft) this.#deputy.told(id)
  }
  /** A node had ended before this one came. */
  endedBefore(id: string, why: string, hasLeft = false): void {
    if (this.#peers.has(id)) return this.end(id, why, hasLeft)
    this.#earlier.set(id, why)
    if (!hasLeft) this.#deputy.told(id) // others may be waiting for the word of all
  }
  /** This node was declared down: nothing that its threads still say may get to others by paths. */
  expelled(): void {
    const { marks, places } = this.#parts
    if (marks === undefined) return
    for (const id of this.#peers.keys()) for (const thread of places.of(id)) marks.down(thread)
  }
  /** Whether an actor of a node has come here by a path. */
  #hasCome(id: string): boolean {
    const { marks, places } = this.#parts
    return marks !== undefined && [...places.of(id)].some(thread => marks.hasCome(thread))
  }
  /** One that was to leave, or has left: its deadline is one of this clock again, and it has no number any more. */
  #takeBack(
    bytes: Uint8Array,
    words: Int32Array,
    at: number,
    length: number,
    last: number,
    from: number,
    to: number,
  ): void {
    if ((last & NUMBERED_BIT) !== 0) length -= 4
    if (isMark(length)) return
    leave(words, at >> 2, -this.#parts.now())
    this.#giveBack(bytes, at, length, from, to | (last & DOUBT_BIT))
  }
  /** A frame that cannot be delivered any more goes back to the thread that it is from. */
  #giveBack(bytes: Uint8Array, at: number, length: number, from: number, to: number): void {
    if (this.#lanes.gone(from)) return
    this.#voice.pass(from, bytes, at, length, to | RETURNED_BIT, true)
  }

  #threadGone(thread: number, inOrder: boolean): void {
    const paths = this.#parts.paths?.(thread)
    if (paths !== undefined) this.#takeOver(thread, paths)
    // only now another thread may have its place
    this.#lanes.forsake(thread, (bytes, words, start, length) => {
      const last = words[(start + length - 4) >> 2]!
      const base = start >> 2
      if ((last & RETURNED_BIT) !== 0 || length === MARK || !isForActor(frame.kindIn(words[base + 1]!), words, base))
        return
      if (this.#hasTaken(thread, last, words, start, length)) return
      const size = (last & NUMBERED_BIT) === 0 ? length : length - 4
      this.#voice.pass(0, bytes, start, size, last & NUMBER_BITS, true)
    })
    this.#stopped.delete(thread)
    const gone: GoneThread = [thread, inOrder, 0]
    this.#gone.set(thread, gone)
    this.#tellGone(gone)
    for (const deliver of this.#early.get(thread) ?? []) deliver()
    this.#early.delete(thread)
  }
  /**
   * Sends what a thread that is gone had sent by paths, and nobody has acknowledged; and keeps in mind what it had
   * taken in.
   */
  #takeOver(thread: number, paths: PathMemory): void {
    this.#taken.set(thread, new LastNumbers(paths))
    for (const ring of paths.rings) {
      for (let position = ring.head; position !== ring.tail; position = ring.after(position)) {
        const at = ring.at(position)
        const length = ring.words[at >> 2]!
        const own = ring.bytes.slice(at, at + length)
        const words = new Int32Array(own.buffer)
        words[words.length - 1]! |= DOUBT_BIT
        this.receive(own, words, 0, length, thread)
      }
    }
    paths.open = 0
  }
  #threadFollowed(lost: number, heir: number): void {
    const gone: GoneThread = [lost, this.#gone.get(lost)?.[1] ?? false, heir]
    this.#gone.set(lost, gone)
    this.#tellGone(gone)
  }
  #tellGone(gone: GoneThread): void {
    const record = packRecord([gone])
    for (const peer of this.#peers.values()) {
      if (peer.over) continue
      peer.tellGone(record)
      this.#touch(peer)
    }
  }
  /** Whether others may not have received all that was sent. */
  get pending(): boolean {
    return this.hasPaths || [...this.#peers.values()].some(({ link, over }) => !over && (link?.pending ?? 0) > 0)
  }
  /** Whether something that threads here have sent by paths was not acknowledged. */
  get hasPaths(): boolean {
    const { lanes, paths } = this.#parts
    const here = Array.from({ length: lanes.lives }, (_, thread) => thread)
    return here.some(thread => !lanes.gone(thread) && paths?.(thread)?.isEmpty === false)
  }
  get unconfirmed(): Unconfirmed[] {
    return [...this.#peers.values()].flatMap(({ id, over, unconfirmed }) => (over ? [] : [[id, unconfirmed]]))
  }
  #sayAll(kind: number, record: Uint8Array): void {
    for (const peer of this.#peers.values()) {
      if (peer.over) continue
      peer.link?.send(kind, record)
      this.#touch(peer)
    }
  }

  /** News of another node. */
  tellOf(node: NodeInfo): void {
    const { places } = this.#parts
    for (const thread of [0, ...node.threads.map(([number]) => number)]) places.number(`${node.id}/${thread}`)
    if (node.state === 'leaving') this.#deputy.leaves(node.id)
    this.tellAll('node', [node])
  }
  /** Which node keeps the names. */
  tellKeeper(id: string): void {
    const { places, replaced } = this.#parts
    const isOther = id !== places.self
    Atomics.store(new Int32Array(replaced), 0, isOther ? 1 : 0)
    this.tellAll('senior', [id])
    this.#claims.keptBy(isOther ? id : undefined)
  }
  /** To be called all the time: whether a thread here computes for which others wait. */
  look(): void {
    this.#first.look(this.#parts.now())
    this.#stall.look(this.#parts.now())
    this.#deputy.look()
    this.#claims.look()
  }
  /** Whether it has to be. */
  get isWaiting(): boolean {
    return this.#deputy.isWaiting || this.#claims.isWaiting || this.#first.hasUnread || this.#first.stands
  }
  /** Whether the first thread here computes, and answers nobody. */
  get computes(): boolean {
    return this.#first.stands
  }
  #sayAs(as: number, operation: CallName, args: unknown): void {
    const { places } = this.#parts
    const here = Array.from({ length: this.#lanes.lives }, (_, thread) => thread)
    const there = [...this.#peers.values()].flatMap(({ id, over }) => (over ? [] : [...places.of(id)]))
    for (const thread of [...here, ...there]) {
      if (thread !== as && !(thread < FIRST_FAR && this.#lanes.gone(thread)))
        this.#voice.tellAs(as, thread, operation, args, this.receive)
    }
  }

  /** What the hub itself says to the threads here. */
  tellAll(operation: CallName, args: unknown): void {
    this.#voice.tellAll(operation, args)
  }
}

/** Whether a frame is for an actor, wherever it is; not for a thread alone. */
function isForActor(kind: number, words: Int32Array, base: number): boolean {
  if (kind === frame.TELL || kind === frame.ASK) return true
  if (kind === frame.CALL) return (words[base + 1]! & (frame.ADDRESSED << 8)) !== 0
  return kind === frame.HANDOFF && (words[base + 4]! & 0xffff) === FENCE
}
