// Five nodes, three of which own a shard, with clients, under partitions, crashes, lost disks, and nodes that are given
// up and come back. One seed is one course of events.
//
// Invariants: what clients were told is true in the end (copies-told.ts), they see what they have seen and done, and
// whoever need not have a copy has none. `wrong` is what the world does to copies that they do not expect: then it must
// find something.
import { serialize } from 'node:v8'
import { inSizedParts } from '../src/available/protocol/answer-parts.ts'
import { Replica } from '../src/available/protocol/replica.ts'
import type { Saved } from '../src/available/protocol/journal.ts'
import {
  inParts,
  type HandoffWire,
  type Message,
  emptyStatus,
  type CatchUpAnswerWire,
} from '../src/available/protocol/messages.ts'
import { MissingChangeSearch } from '../src/available/protocol/search.ts'
import type { Reach } from '../src/available/protocol/replicator.ts'
import { SummaryReceiver, SummarySender, type Summary } from '../src/available/protocol/summary.ts'
import { clear } from '../src/mergeable/mergeable.ts'
import { common, copyOf, covers, seeAll, type VersionVector, without } from '../src/mergeable/version-vector.ts'
import { type Answered, KEYS, type Shop, shop, Told } from './copies-told.ts'

function random(seed: number): () => number {
  let a = seed >>> 0
  return () => {
    a = (a + 0x6d2b79f5) >>> 0
    let t = Math.imul(a ^ (a >>> 15), a | 1)
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61)
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32
  }
}

interface Node {
  readonly name: string
  isUp: boolean
  /** Counts its lives: what was meant for an earlier one is lost. */
  life: number
  /** When that was. Its clock began then. */
  began: number
  /** What it says in a steady beat, and has heard. One of an earlier release has only messages for one copy. */
  summaries: SummarySender
  heard: Map<string, SummaryReceiver>
  readonly isEarlier: boolean
  /** Names the present copy. */
  born: string
  copy: Replica<Shop> | undefined
  disk: Saved | undefined
  /** It takes no more of what it does not own. */
  isFull: boolean
  /** An older folder, which somebody may put back. */
  backup: Saved | undefined
  owners: readonly string[]
  /** What has been on its disk, and when. */
  kept: { readonly at: number; readonly seen: VersionVector }[]
}
interface Client {
  readonly at: string
  isWaiting: boolean
  readonly seen: VersionVector
  readonly ids: Set<string>
}
export type Wrong =
  | 'names come again'
  | 'the disk says yes before it has it'
  | 'half an answer looks whole'
  | 'copies are taken away'
  | 'others claim to have seen everything'
  | 'who leaves gives nothing'
  | 'nobody misses a summary that was lost'
export interface Options {
  readonly nodes?: number
  readonly write?: number
  readonly lostDisks?: number
  /** Nodes that end for good hand over what others lack. */
  readonly leaves?: boolean
  /** Answers come in parts of a limited size, and take longer than a copy waits before it asks again. */
  readonly slowAnswers?: boolean
  /** Some changes are made outside of any turn. */
  readonly strayChanges?: boolean
  /** Names are so long that tokens need milestones. */
  readonly longNames?: boolean
  readonly wrong?: Wrong
}
export interface Report {
  /** Changes that `write` disks had before their answer; that fewer had; that nobody answered. */
  changes: number
  alone: number
  unknown: number
  reads: number
  /** Answers that said how old they may be. */
  dated: number
  /** Answers that had all of what a majority of the owners had. */
  strong: number
  /** Clients that were sent away, as what they had seen was not there; or nowhere. */
  behind: number
  gone: number
  messages: number
  /** Summaries; and those that built on one that was lost. */
  summaries: number
  missed: number
  /** Words of nodes that took nothing more. */
  refused: number
  /** Copies that ended as the owners had all of them. */
  over: number
  /** Nodes that have ended, and whose disks were thrown away. */
  left: number
  /** How often a copy began, and under how many names changes were numbered. */
  lives: number
  names: number
  /** Tokens that named a milestone in place of what it stands for. */
  shortened: number
}

/** ms after which each node knows who can be reached. */
const NOTICED = 30
/** ms for which a client waits for what it has seen. */
const PATIENCE = 150
const FAULTS = 3_000
const QUIET = 4_000
const USUAL = { slowAnswers: false, strayChanges: false, longNames: false }
/** Longer than the 8 × 40 ms after which a copy asks again. */
const SLOW_ANSWER_MS = 450

export class World {
  readonly #random: () => number
  readonly #nodes: Node[]
  readonly #clients: Client[]
  readonly #options: Required<Omit<Options, 'wrong'>> & Options
  #events: { at: number; order: number; run: () => void }[] = []
  #now = 0
  #order = 0
  #births = 0
  #side = new Map<string, number>()
  #owners: readonly string[]
  #lost = 0
  /** How often nodes or the network have changed, and when that was last. */
  #troubles = 0
  #troubledAt = -Infinity
  /** They hand over what they have. */
  readonly #leaving = new Set<Node>()
  #isOver = false
  readonly report: Report = {
    changes: 0,
    alone: 0,
    unknown: 0,
    reads: 0,
    dated: 0,
    strong: 0,
    behind: 0,
    gone: 0,
    messages: 0,
    summaries: 0,
    missed: 0,
    refused: 0,
    over: 0,
    left: 0,
    lives: 0,
    names: 0,
    shortened: 0,
  }
  readonly #told = new Told()
  /** The latest short tokens, each with all that it stands for. */
  #tokens: { readonly token: VersionVector; readonly all: VersionVector }[] = []
  /** What was on each disk that was lost, or thrown away. */
  readonly #gone: VersionVector[] = []

  constructor(seed: number, options: Options = {}) {
    this.#random = random(seed)
    this.#options = { nodes: 5, write: 2, lostDisks: 1, leaves: true, ...USUAL, ...options }
    const names = ['a', 'b', 'c', 'd', 'e'].slice(0, this.#options.nodes)
    this.#owners = names.slice(0, 3)
    this.#nodes = names.map(name => ({
      name,
      isUp: true,
      life: 0,
      began: 0,
      summaries: new SummarySender(`${name} 0`),
      heard: new Map(),
      isEarlier: name === 'b' && seed % 4 === 0,
      born: '',
      copy: undefined,
      disk: undefined,
      isFull: false,
      backup: undefined,
      owners: this.#owners,
      kept: [],
    }))
    this.#clients = names.map(at => ({ at, isWaiting: false, seen: new Map(), ids: new Set() }))
  }

  run(): Report {
    for (const node of this.#nodes) this.#every(node, 20 + this.#below(10))
    for (const client of this.#clients) this.#act(client)
    this.#trouble()
    this.#until(FAULTS)
    this.#isOver = true
    this.#side = new Map()
    for (const node of this.#nodes) if (!node.isUp && !this.#leaving.has(node)) this.#start(node)
    this.#until(FAULTS + QUIET * (this.#options.slowAnswers ? 3 : 1))
    this.#check()
    return this.report
  }

  // ── time, chance, and the network ──────────────────────────────────────────────────────────────────────────────

  #below(n: number): number {
    return Math.floor(this.#random() * n)
  }
  #pick<T>(from: readonly T[]): T {
    return from[this.#below(from.length)]!
  }
  #after(ms: number, run: () => void): void {
    const event = { at: this.#now + ms, order: ++this.#order, run }
    let [low, high] = [0, this.#events.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#events[middle]!.at > event.at) low = middle + 1
      else high = middle
    }
    this.#events.splice(low, 0, event)
  }
  #until(end: number): void {
    while ((this.#events.at(-1)?.at ?? Infinity) <= end) {
      const { at, run } = this.#events.pop()!
      this.#now = at
      run()
    }
    this.#now = end
  }
  #reaches(a: string, b: string): boolean {
    return this.#node(b).isUp && (this.#side.get(a) ?? 0) === (this.#side.get(b) ?? 0)
  }
  #node(name: string): Node {
    return this.#nodes.find(node => node.name === name)!
  }
  #send(from: Node, to: string, said: Message): void {
    this.report.messages++
    if (said.is === 'has' && said.isFull === true) this.report.refused++
    const message = this.#spoilt(said)
    this.#carry(from, to, node => this.#receive(node, from, message))
  }
  #stream(from: Node, to: string, round: string, answer: string, remains: CatchUpAnswerWire): boolean {
    if (!this.#options.slowAnswers) return false
    for (const part of inSizedParts(answer, remains, 3_000, value => serialize(value).length))
      this.#after(SLOW_ANSWER_MS, () => this.#send(from, to, { is: 'news', round, ...part }))
    return true
  }
  #carry(from: Node, to: string, arrive: (at: Node) => void): void {
    const times = this.#isOver ? 1 : this.#random() < 0.03 ? 0 : this.#random() < 0.05 ? 2 : 1
    for (let n = 0; n < times; n++)
      this.#after(1 + this.#below(this.#random() < 0.1 ? 60 : 8), () => {
        if (this.#reaches(from.name, to)) arrive(this.#node(to))
      })
  }
  #receive(node: Node, from: Node, message: Message): void {
    if (node.copy !== undefined || message.is === 'change') this.#copyAt(node).receive(from.name, message)
    else if (message.is === 'has' && message.asks === true) this.#send(node, from.name, emptyStatus(message))
  }
  /** As the host of a group does it, which has many copies. */
  #announce(node: Node, to: readonly Node[]): void {
    const { copy, summaries } = node
    const byShard = to.filter(({ isEarlier }) => node.isEarlier || isEarlier).map(({ name }) => name)
    copy?.announce(byShard)
    summaries.take(new Map(copy && [[0, copy.status]]))
    for (const { name } of to) {
      if (name === node.name || byShard.includes(name)) continue
      this.report.summaries++
      const summary = summaries.next(name, this.#clockOf(node), node.heard.get(name))
      this.#carry(node, name, at => this.#hearAll(at, node, summary))
    }
  }
  #hearAll(node: Node, from: Node, summary: Summary): void {
    const heard = node.heard.get(from.name) ?? new SummaryReceiver()
    node.heard.set(from.name, heard)
    const isNotMissed = this.#options.wrong === 'nobody misses a summary that was lost'
    const words = heard.take(isNotMissed && summary.after > 1 ? { ...summary, after: 1 } : summary)
    if (words === undefined) {
      this.report.missed++
      return this.#carry(node, from.name, at => {
        at.summaries.forget(node.name)
        this.#announce(at, [node])
      })
    }
    const { at, of } = summary
    const echo = of === `${node.name} ${node.life}` ? summary.echo : undefined
    for (const word of words.values())
      this.#receive(node, from, this.#spoilt({ is: 'has', ...word, at, echo, of: node.copy?.life }))
  }
  #clockOf({ began }: Node): number {
    return Math.floor(this.#now - began)
  }
  #spoilt(message: Message): Message {
    const { wrong } = this.#options
    if (wrong === 'half an answer looks whole' && message.is === 'news' && message.of > 1)
      return { ...message, of: message.of - 1 }
    if (wrong === 'others claim to have seen everything' && message.is === 'has') {
      const seen = copyOf(message.seen)
      for (const { copy } of this.#nodes) if (copy !== undefined) seeAll(seen, copy.seen)
      return { ...message, seen }
    }
    return message
  }

  // ── nodes ──────────────────────────────────────────────────────────────────────────────────────────────────────

  #copyAt(node: Node): Replica<Shop> {
    if (node.copy !== undefined) return node.copy
    const { life } = node
    const { write, wrong } = this.#options
    const isHere = (): boolean => node.isUp && node.life === life && node.copy === copy
    node.born = `${node.name}.${++this.#births}`.padEnd(this.#options.longNames ? 150 : 0, '.')
    const skew = (node.name.charCodeAt(0) - 99) * 400
    const copy: Replica<Shop> = new Replica<Shop>({
      make: shop,
      node: node.name,
      life: wrong === 'names come again' ? node.name : node.born,
      owners: node.owners,
      reach: this.#reachOf(node),
      write,
      chunk: 2,
      messageDelayMs: 40,
      effects: {
        send: (to, message) => this.#send(node, to, message),
        stream: (...answer) => this.#stream(node, ...answer),
        keep: (entries, whole) => {
          const { snapshot, entries: before = [] } = node.disk ?? {}
          const saved: Saved =
            this.#random() < 0.05 ? { snapshot: whole(), entries: [] } : { snapshot, entries: [...before, ...entries] }
          const seen = copyOf(copy.seen)
          const write = (): void => {
            if (!isHere()) return
            node.disk = saved
            if (this.#random() < 0.02) node.backup = saved
            node.kept.push({ at: this.#now, seen })
          }
          const isEarly = wrong === 'the disk says yes before it has it'
          if (isEarly) this.#after(60, write)
          this.#after(1 + this.#below(6), () => {
            if (!isEarly) write()
            if (isHere()) copy.onSaved()
          })
        },
      },
      now: () => this.#clockOf(node),
      time: () => Math.floor(this.#now) + skew,
      saved: node.disk,
      isFull: () => node.isFull,
    })
    return (node.copy = copy)
  }
  #reachOf(node: Node): Reach {
    const isThere = (name: string): boolean => name === node.name || this.#reaches(node.name, name)
    const owners = node.owners.filter(isThere)
    const others = this.#nodes.map(({ name }) => name).filter(name => !node.owners.includes(name) && isThere(name))
    const nodes = [...owners, ...others]
    return { nodes, owners: owners.length, isWhole: nodes.length === this.#nodes.length }
  }
  #every(node: Node, ms: number): void {
    this.#after(ms, () => {
      this.#every(node, ms)
      if (!node.isUp) return
      // who sees most of the others hears who the owners are
      if (this.#nodes.filter(({ name }) => this.#reaches(node.name, name)).length * 2 > this.#nodes.length)
        node.owners = this.#owners
      // an owner has a copy, if an empty one, and so hears what it lacks
      const copy = node.owners.includes(node.name) ? this.#copyAt(node) : node.copy
      if (copy === undefined) return
      copy.reaches(node.owners, this.#reachOf(node))
      this.#announce(node, this.#nodes)
      copy.tidy()
      const isTakenAway = this.#options.wrong === 'copies are taken away' && !node.owners.includes(node.name)
      if (!copy.isOver && !isTakenAway) return
      node.copy = node.disk = undefined
      this.report.over++
      this.#announce(node, this.#nodes) // it has none
    })
  }
  #start(node: Node): void {
    this.#disturb()
    node.isUp = true
    node.life++
    node.began = this.#now
    node.summaries = new SummarySender(`${node.name} ${node.life}`)
    node.heard = new Map()
    node.copy = undefined
    if (node.disk !== undefined) this.#copyAt(node)
  }
  #trouble(): void {
    this.#after(30 + this.#below(250), () => {
      if (this.#isOver) return
      this.#trouble()
      this.#disturb()
      for (const node of this.#nodes) node.isFull = this.#random() < 0.3
      const what = this.#below(10)
      if (what < 4)
        this.#side = new Map(this.#nodes.map(({ name }) => [name, this.#below(this.#random() < 0.3 ? 3 : 2)]))
      else if (what < 6) this.#side = new Map()
      else if (what < 9) this.#crash(this.#pick(this.#nodes))
      else this.#replace()
    })
  }
  #disturb(): void {
    this.#troubles++
    this.#troubledAt = this.#now
  }
  /** All know who can be reached, and who the owners are. */
  get #isCalm(): boolean {
    return this.#now - this.#troubledAt > NOTICED && this.#nodes.every(({ owners }) => owners === this.#owners)
  }
  #crash(node: Node): void {
    if (!node.isUp) return
    const { copy } = node
    node.isUp = false
    // two that leave would wait for each other
    const mayLeave = this.#options.leaves && copy !== undefined && this.#leaving.size === 0
    if (mayLeave && this.#random() < 0.2) return this.#leave(node, copy)
    if (this.#lost < this.#options.lostDisks && this.#random() < 0.3) {
      this.#lost++
      // an older folder may be put back for a node that was not cut off
      const seen = node.kept.at(-1)?.seen ?? new Map()
      const isKnown = this.#owners.some(owner => {
        const other = this.#node(owner)
        return owner !== node.name && covers(other.kept.at(-1)?.seen ?? new Map(), seen)
      })
      node.disk = isKnown ? node.backup : undefined
      node.kept = []
      this.#gone.push(seen)
    }
    this.#after(70 + this.#below(300), () => node.isUp || this.#start(node))
  }
  /** It takes no turn any more, and is given up with its disk once all other owners have what it has. */
  #leave(node: Node, copy: Replica<Shop>): void {
    this.#leaving.add(node)
    const others = this.#owners.filter(owner => owner !== node.name)
    const heard = others.map(owner => copy.peerStatus(owner)?.seen ?? new Map())
    const left = this.#options.wrong === 'who leaves gives nothing' ? undefined : copy.handoffFor(common(heard))
    const lacking = new Map(others.map(owner => [owner, left]))
    const give = (): void => {
      for (const [owner, left] of lacking) if (left !== undefined) this.#give(node.name, copy, owner, left, lacking)
      if ([...lacking.values()].some(left => left !== undefined)) return this.#after(100, give)
      this.report.left++
      this.#leaving.delete(node)
      this.#gone.push(node.kept.at(-1)?.seen ?? new Map())
      node.disk = node.backup = undefined
      node.kept = []
      this.#after(this.#below(300), () => this.#start(node))
    }
    give()
  }
  #give(
    from: string,
    copy: Replica<Shop>,
    to: string,
    left: HandoffWire,
    lacking: Map<string, HandoffWire | undefined>,
  ): void {
    const answer = `${from} ${++this.#order}`
    for (const part of inParts(answer, left, 2))
      this.#after(1 + this.#below(8), () => {
        if (!this.#reaches(from, to)) return
        this.#copyAt(this.#node(to)).inherit(from, { ...part, since: left.since }, seen => {
          this.#after(1 + this.#below(8), () => lacking.set(to, copy.handoffFor(seen)))
        })
      })
  }
  /** An owner that most do not see is given up. It may go on all the while, and come back. */
  #replace(): void {
    const most = this.#nodes.find(
      ({ name, isUp }) =>
        isUp && this.#nodes.filter(other => this.#reaches(name, other.name)).length * 2 > this.#nodes.length,
    )
    if (most === undefined) return
    const gone = this.#owners.find(owner => !this.#reaches(most.name, owner))
    const next = this.#nodes.find(({ name }) => !this.#owners.includes(name) && this.#reaches(most.name, name))
    if (gone !== undefined && next !== undefined)
      this.#owners = this.#owners.map(owner => (owner === gone ? next.name : owner))
  }

  // ── clients ────────────────────────────────────────────────────────────────────────────────────────────────────

  #act(client: Client): void {
    this.#after(2 + this.#below(25), () => {
      if (this.#isOver) return
      this.#act(client)
      if (client.isWaiting) return
      // now and then somebody comes in at another node
      const near = this.#random() < 0.8 ? this.#node(client.at) : this.#pick(this.#nodes)
      if (!near.isUp) return
      const owner = near.owners.includes(near.name)
        ? near.name
        : near.owners.find(name => this.#reaches(near.name, name))
      this.#ask(client, this.#node(owner ?? near.name))
    })
  }
  #ask(client: Client, node: Node): void {
    const copy = this.#copyAt(node)
    const isBrief = this.#random() < 0.1
    const key = isBrief ? `brief ${this.#below(3)}` : this.#pick(KEYS)
    if (!copy.has(client.seen)) return this.#await(client, node, copy)
    if (this.#random() < 0.1 && !isBrief) this.#readStrongly(key, node, copy)
    this.#isNoOlder(node, copy)
    if (this.#options.longNames) this.#checkTokens(key, node, copy)
    if (this.#options.strayChanges && this.#random() < 0.2)
      copy.state(this.#pick(KEYS)).title.value = `stray ${++this.#order}`
    const troubles = this.#isCalm ? this.#troubles : -1
    const number = ++this.#order
    const what = this.#below(7)
    const [id, own] = [`${key}:${number}`, [...client.ids].filter(id => id.startsWith(key))]
    const shop = copy.state(key)
    const before = copyOf(copy.seen)
    let done: (copies: number) => void = () => {}
    if (isBrief) {
      const ids = [...shop.log]
      if (ids.length === 0 || what < 3) shop.log.add(id)
      else clear(shop)
      if (shop.log.size === 0) done = copies => this.#told.cleared.push({ key, ids, made, copies })
    } else if (what < 2) {
      shop.log.add(id)
      shop.likes.add(1)
      done = copies => (this.#told.kept.push({ key, id, made, copies, troubles }), client.ids.add(id))
    } else if (what === 2) shop.cart.at(id).add(2)
    else if (what === 3) {
      const sku = shop.cart.keys().find(sku => sku !== 'hot')
      if (sku !== undefined && shop.cart.delete(sku))
        done = copies => this.#told.dropped.push({ key, sku, made, copies })
    } else if (what === 4) {
      shop.cart.at('hot').add(1)
      shop.log.add(`hot ${number}`)
    } else if (what === 5 && this.#random() < 0.4 && shop.cart.delete('hot')) {
      this.#told.cuts.set(`cut ${number}`, new Set(shop.log))
      shop.log.add(`cut ${number}`)
    }
    const log = new Set(shop.log)
    const made = without(copy.seen, before)
    const isRead = made.size === 0
    let isAnswered = false
    const answer = (copies: number): void => {
      isAnswered = true
      this.report[isRead ? 'reads' : copies < this.#options.write ? 'alone' : 'changes']++
      for (const id of own)
        if (!log.has(id)) throw new Error(`a client at ${node.name} does not see ${id} any more, which it has seen`)
      if (!isBrief) for (const id of log) if (id.startsWith(key)) client.ids.add(id)
      seeAll(client.seen, copy.kept)
      done(copies)
    }
    // some turns wait for something, and change more afterwards
    if (this.#random() < 0.8) copy.ended(key, undefined, answer)
    else {
      const waited = copy.suspendTurn(key)
      const { life } = node
      this.#after(this.#below(30), () => {
        if (node.life !== life || !node.isUp || node.copy !== copy) return
        if (!isRead) copy.state(key).title.value = `${number}`
        copy.ended(key, waited, answer)
      })
    }
    this.#after(400, () => isAnswered || this.report.unknown++)
  }
  /** A copy that has what a token names has all that the token stands for. */
  #checkTokens(key: string, node: Node, copy: Replica<Shop>): void {
    for (const { token, all } of this.#tokens)
      if (copy.has(token) && !copy.has(all)) throw new Error(`${node.name} has a milestone, and lacks what came before`)
    copy.shortenTokens(key)
    const token = copy.sessionEvents
    if (covers(token, copy.kept)) return
    this.report.shortened++
    this.#tokens = [...this.#tokens.slice(-20), { token, all: copy.kept }]
  }
  /** What a client has seen is not here: it may come. */
  #await(client: Client, node: Node, copy: Replica<Shop>): void {
    const search = new MissingChangeSearch(copy, copyOf(client.seen))
    const look = (until: number): void => {
      client.isWaiting = false
      if (this.#isOver || !node.isUp || node.copy !== copy) return
      const found = search.poll()
      if (found === 'here') return this.#ask(client, node)
      if (found === 'lost') return this.#begin(client, node)
      if (this.#now >= until) return void this.report.behind++
      client.isWaiting = true
      this.#after(5, () => look(until))
    }
    look(this.#now + PATIENCE)
  }
  /** It was told that what it has seen is lost. */
  #begin(client: Client, { name }: Node): void {
    const there: VersionVector = new Map()
    for (const { kept } of this.#nodes) seeAll(there, kept.at(-1)?.seen ?? new Map())
    if (covers(there, client.seen)) throw new Error(`${name} says that something is lost which is on a disk`)
    this.report.gone++
    client.seen.clear()
    client.ids.clear()
  }
  /**
   * Asks a second owner as well: of three, one of them has whatever two had when its caller was answered. That is so
   * while nobody stands in for an owner.
   */
  #readStrongly(key: string, node: Node, copy: Replica<Shop>): void {
    const troubles = this.#troubles
    // where others may stand in, two may have it on the other side
    const least = this.#nodes.length === 3 ? 2 : 3
    if (!this.#isCalm || this.#reachOf(node).owners < least || !node.owners.includes(node.name)) return
    const before = this.#told.kept.filter(kept => kept.key === key && kept.copies > 1 && kept.troubles === troubles)
    const asked = copy.requestStatuses()
    const look = (): void => {
      if (this.#troubles !== troubles || node.copy !== copy || !node.isUp) return
      if (!copy.isUpTo(asked, 2)) return this.#after(5, look)
      this.report.strong++
      if (this.#lost > 0) return
      for (const { id } of before)
        if (!copy.state(key).log.has(id)) throw new Error(`${node.name} has asked two, and does not know of ${id}`)
    }
    look()
  }
  /** Whether an answer is as new as it would say. */
  #isNoOlder(node: Node, copy: Replica<Shop>): void {
    const { age } = copy
    if (age === Infinity) return
    this.report.dated++
    for (const owner of node.owners) {
      const had = this.#node(owner).kept.findLast(({ at }) => at <= this.#now - age)
      if (had !== undefined && !covers(copy.seen, had.seen))
        throw new Error(`${node.name} says that it is ${age} ms old, and lacks what ${owner} had then`)
    }
  }

  // ── what must be so in the end ─────────────────────────────────────────────────────────────────────────────────

  /**
   * As many disks are gone as had it. One that was thrown away in order counts, too, if others were lost: whoever takes
   * its place may not have it yet. Those that stood in drop it once the owners have it.
   */
  #mayBeLost({ made, copies }: Answered): boolean {
    const gone = this.#gone.filter(seen => covers(seen, made)).length
    return this.#lost > 0 && gone >= Math.min(copies, this.#owners.length)
  }
  #check(): void {
    const copies = this.#owners.map(owner => this.#copyAt(this.#node(owner)))
    this.#told.check(copies, answered => this.#mayBeLost(answered))
    // what somebody has seen can only be gone with a disk
    for (const { at, seen } of this.#clients)
      if (this.#lost === 0 && !copies.some(copy => copy.has(seen)))
        throw new Error(`a client at ${at} has seen what is nowhere any more`)
    this.report.lives = this.#births
    this.report.names = copies[0]!.seen.size
    const idle = this.#nodes.filter(({ name, copy }) => copy !== undefined && !this.#owners.includes(name))
    if (idle.length > 0) throw new Error(`${idle.map(({ name }) => name).join(', ')} still has a copy`)
  }
}
