// One copy of one shard: its states, what it has seen, and what it says to the other copies. Pure: no clock, disk, network.
//
//   a turn has ended ── kept on disk ── change ──▶ the others ── has ──▶ on `write` disks: its caller is answered
//   in a steady beat ── has ─────▶ whoever lacks something of that ── want ──▶ ── news ──▶ it has that, too
//
// Invariants: 1. What a copy says that it has seen is on its disk, with its effects. 2. Every change of a state is
// stored and sent, whether a turn has made it or other code. 3. A copy that is no owner ends once every owner has all
// of it: so stand-ins, and nodes that were given up, hand over what they took. 4. What is left of a deletion goes only
// once its writer has dropped it. 5. A change has its own effects and no others: whoever lacks one has nothing of it,
// and asks.
import { allOf, type Part, take } from '../../mergeable/mergeable.ts'
import { common, copyOf, covers, type Event, hasSeen, see, seeAll, type Seen, without } from '../../mergeable/seen.ts'
import type { Refused } from '../../mergeable/values.ts'
import { reassembled } from './answer-parts.ts'
import { CatchUp } from './catch-up.ts'
import { ChangeLog } from './change-log.ts'
import type { Entry, Saved, Snapshot } from './journal.ts'
import { Legacies } from './legacies.ts'
import {
  type Answer,
  type AnswerPart,
  inParts,
  type Legacy,
  type Message,
  type News,
  type Remains,
  type Word,
} from './messages.ts'
import { Milestones } from './milestones.ts'
import { type Peer, updated } from './peers.ts'
import type { Place } from './place.ts'
import { type Answered, type Change, type Reach, Spread, Turn } from './spread.ts'
import { States } from './states.ts'
import { ReplicaWriter } from './writer.ts'

/** How long an answer may be silent before somebody is asked again, in times that a message takes. */
const ANSWER_TIMEOUT_TRIPS = 8

export class Copy<S extends object> {
  readonly #place: Place<S>
  readonly #writer: ReplicaWriter
  readonly #states: States<S>
  /** Those of the writer. */
  readonly #seen: Seen
  readonly #over: Seen
  /** What is on the disk. */
  #kept: Seen
  /**
   * All owners have seen this much, and keys that were empty by then are forgotten. Who has not seen all of it is told
   * of every key.
   */
  readonly #gone: Seen = new Map()
  readonly #log: ChangeLog
  readonly #spread: Spread
  readonly #others = new Map<string, Peer>()
  readonly #catchUp: CatchUp
  readonly #milestones = new Milestones()
  /** Deletions up to there have been dropped here, as all owners had seen them. */
  #tidied: Seen | undefined
  #owners: readonly string[]
  #reach: ReadonlySet<string>
  /** Who can be reached, as it was told. */
  #given: Reach

  // ── what is on its way to the disk ──
  #entries: Entry[] = []
  #replies = new Set<string>()
  /** Who wants to know what is here: they are told of what is on the disk. */
  #asked: { readonly to: string; readonly round: string; readonly seen: Seen }[] = []
  #saving: { readonly seen: Seen; readonly replies: ReadonlySet<string>; readonly answers: (() => void)[] } | undefined
  #saves = 0
  #rounds = 0
  readonly #legacies = new Legacies()

  constructor(place: Place<S>) {
    const { node, life, owners, reach, write, hands, saved } = place
    this.#place = place
    this.#writer = new ReplicaWriter(life, place.time, name => this.#entries.push({ is: 'over', name }))
    this.#seen = this.#writer.seen
    this.#over = this.#writer.over
    this.#states = new States(place, this.#writer, (key, part) => this.#record(key, part))
    this.#catchUp = new CatchUp(ANSWER_TIMEOUT_TRIPS * place.patience, place.transferAt)
    this.#owners = owners
    this.#reach = new Set(reach.nodes)
    this.#given = reach
    this.#log = new ChangeLog(saved?.snapshot?.log)
    this.#spread = new Spread(node, write, reach, (to, message) => hands.send(to, message))
    if (saved !== undefined) this.#load(saved)
    this.#kept = copyOf(this.#seen)
    if (owners.includes(node)) this.#takeUp()
  }
  #load({ snapshot, entries }: Saved): void {
    for (const [name, last] of snapshot?.names ?? []) this.#writer.restore(name, last)
    if (snapshot !== undefined) {
      for (const [key, part] of snapshot.states) take(this.state(key), part, true)
      // only now: what has been seen and is not there was deleted
      seeAll(this.#seen, snapshot.seen)
      seeAll(this.#over, snapshot.over ?? new Map())
      seeAll(this.#gone, snapshot.gone)
    }
    for (const entry of entries) {
      if (entry.is === 'over') this.#writer.forget(entry.name)
      else if (entry.is === 'news') this.#takeNews(entry)
      else {
        this.#takeChange(entry)
        if (entry.isOwn) this.#writer.restore(...entry.event)
      }
    }
  }

  // ── turns ──────────────────────────────────────────────────────────────────────────────────────────────────────

  get keys(): Iterable<string> {
    return this.#states.all.keys()
  }
  /** What has been seen here. */
  get seen(): Seen {
    return this.#seen
  }
  /** What is on its disk: all that callers have been told. */
  get kept(): Seen {
    return this.#kept
  }
  has(seen: Seen): boolean {
    return covers(this.#seen, seen)
  }
  state(key: string): S {
    return this.#states.at(key)
  }
  /** A turn of this key waits for something, and will go on: say which one when it has ended. */
  waits(key: string): Turn {
    const turn = this.#states.open(key, new Turn())
    this.#states.commit(key)
    return turn
  }
  /**
   * The reply of a turn is given later, by code that may be changing the key just now. Returns a turn to end once that
   * code has ended. It stands for both, and for the changes between them that are not safe yet.
   */
  resumes(key: string, earlier: Turn | undefined): Turn {
    const turn = earlier?.fork() ?? new Turn()
    for (const change of this.#spread.unsafeOf(key)) turn.add(change)
    return this.#states.open(key, turn)
  }
  /** A turn of this key has ended. Returns why one of its changes could not be stored, if one could not. */
  finish(key: string, turn: Turn): Refused | undefined {
    const refused = this.#states.close(key, turn)
    this.#sync()
    return refused
  }
  /** Calls `answer` once all that a turn has changed is on as many disks as it is to be, and what it has seen on this one. */
  whenSafe(turn: Turn, answer: Answered): void {
    this.#spread.wait(this.#nextSave, turn, answer)
    this.#sync()
    if (this.#saving === undefined) this.#spread.saved(this.#saves)
  }
  /** Both of these. `waited`: what `waits` or `resumes` gave. */
  ended(key: string, waited: Turn | undefined, answer: Answered): void {
    const turn = waited ?? new Turn()
    this.finish(key, turn)
    this.whenSafe(turn, answer)
  }
  /** Stores and sends what has changed since the last turn. */
  flush(): void {
    this.#states.commitAll()
    this.#sync()
  }
  /** Nobody stores its changes any more: whoever still holds one of its states is refused, with this error. */
  close(refusal: (key: string) => Error): void {
    this.#states.refuse(refusal)
  }
  #record(key: string, part: Part): Change {
    // another key may have been changed since
    const event: Event = [this.#writer.id, part.seen.get(this.#writer.id)!.at(-1)!]
    this.#entries.push({ is: 'change', key, parts: [part], event, isOwn: true })
    this.#note(key, ...event)
    return this.#spread.add(key, part, event, this.#nextSave)
  }
  #note(key: string, writer: string, number: number): void {
    this.#log.note(key, writer, number, this.#states.all.size)
    this.#states.untidy.add(key)
  }

  // ── sessions ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** What another copy must have seen to have all that is on this disk, in few events (milestones.ts). */
  get sessionEvents(): Seen {
    return this.#milestones.standingFor(this.#kept, event => this.#isOn(this.#otherOwners, event))
  }
  /** Sets a milestone if tokens have grown long, and returns whether it has. `key`: any key of the shard. */
  shortenTokens(key: string): boolean {
    if (!this.#milestones.isDue(this.#seen)) return false
    this.#states.commitAll()
    const event: Event = [this.#writer.id, this.#writer.next()]
    see(this.#seen, ...event)
    this.#milestones.add(event, this.#seen)
    const part: Part = { seen: new Map([[event[0], [event[1], event[1]]]]), whole: false, fields: {} }
    this.#entries.push({ is: 'change', key, parts: [part], event, isOwn: true })
    this.whenSafe(new Turn(), () => this.#ownersInReach.forEach(owner => this.#say(owner, { urgent: true })))
    return true
  }
  get isMilestoneSpread(): boolean {
    return this.#isOn(this.#ownersInReach, this.#milestones.latest!)
  }
  #isOn(nodes: readonly string[], event: Event): boolean {
    return nodes.every(node => hasSeen(this.#others.get(node)?.seen ?? new Map(), ...event))
  }

  // ── what other copies say ──────────────────────────────────────────────────────────────────────────────────────

  receive(from: string, message: Message): void {
    this.#states.commitAll()
    switch (message.is) {
      case 'change':
        // whoever sends it then asks the next node; earlier releases, which name no life, would wait for this one
        if (this.#isFull && this.#others.get(from)?.life !== undefined) return this.#say(from)
        this.#takeChange(message)
        this.#place.hands.merged?.([message.key])
        this.#entries.push({ ...message, isOwn: false })
        this.#replies.add(from)
        break
      case 'has':
        this.#hear(from, message)
        break
      case 'want':
        this.#asked.push({ to: from, round: message.round, seen: message.seen })
        break
      case 'news':
        this.#gather(from, message)
        break
      default:
        return message satisfies never
    }
    this.#sync()
  }
  #takeChange({ key, parts, event }: Pick<Extract<Entry, { is: 'change' }>, 'key' | 'parts' | 'event'>): void {
    for (const part of parts) take(this.state(key), part)
    this.#note(key, ...event)
  }
  #hear(from: string, has: Extract<Message, { is: 'has' }>): void {
    if (has.asks === true) this.#replies.add(from)
    const before = this.#others.get(from)
    const other = updated(before, has, { life: this.#place.life, seen: this.#seen, now: this.#place.now() })
    if (other === undefined) return
    this.#others.set(from, other)
    if (other.life !== before?.life) this.#catchUp.resetBackoff(from)
    if (other.isFull !== (before?.isFull ?? false)) this.#spread.reaches(this.#able)
    this.#spread.heard(from, other.seen)
    this.#takeUp()
    this.#ask()
  }
  get #ownersInReach(): string[] {
    return this.#otherOwners.filter(owner => this.#reach.has(owner))
  }
  get #otherOwners(): string[] {
    return this.#owners.filter(owner => owner !== this.#place.node)
  }
  /**
   * Asks one at a time for what it lacks: the next one may have the same. Who was asked comes last from then on, as it
   * may have no copy any more.
   */
  #ask(): void {
    const { node, patience, now, hands, life } = this.#place
    const at = now()
    if (!this.#owners.includes(node) || this.#catchUp.isWaiting(at, this.#reach)) return
    for (const [to, other] of this.#others) {
      const { lack } = other
      if (lack === undefined || at - lack.since < patience || !this.#reach.has(to)) continue
      if (covers(this.#seen, lack.seen) || !this.#catchUp.mayAsk(to, at)) continue
      // what an earlier life has asked for is not what this one lacks
      const round = `${life} ${++this.#rounds}`
      this.#catchUp.asked(round, to, at)
      this.#others.delete(to)
      this.#others.set(to, other)
      hands.send(to, { is: 'want', round, seen: copyOf(this.#seen) })
      return
    }
  }
  /** All that somebody lacks of what is here now; gives how to send it. */
  #news(to: string, round: string, theirs: Seen): () => void {
    const { hands, chunk, life } = this.#place
    const [answer, remains] = [`${life} ${++this.#rounds}`, this.#since(theirs)]
    return () => {
      if (hands.stream?.(to, round, answer, remains) === true) return
      for (const part of inParts(answer, remains, chunk)) hands.send(to, { is: 'news', round, ...part })
    }
  }
  #since(theirs: Seen): Remains {
    const whole = !covers(theirs, this.#gone)
    const keys = whole ? this.#log.whole() : this.#log.since(this.#seen, theirs)
    if (whole) for (const key of this.keys) if (!keys.has(key)) keys.set(key, new Map())
    const news = [...keys].map(([key, last]): News => ({ key, last, fields: allOf(this.state(key)).fields }))
    const [seen, over, gone] = [this.#seen, this.#over, this.#gone].map(copyOf) as [Seen, Seen, Seen]
    return { seen, over, gone, whole, news }
  }
  #gather(from: string, message: Extract<Message, { is: 'news' }>): void {
    const answer = this.#catchUp.receive(from, message.round, message, this.#place.now())
    if (answer === undefined) return
    this.#takeAll(message, reassembled(answer.news))
    this.#replies.add(from)
    const other = this.#others.get(from)
    if (other !== undefined) other.asOf = Math.max(other.asOf, answer.askedAt)
    this.#ask()
  }
  #takeAll({ seen, over, gone, whole }: Answer, news: readonly News[]): void {
    const all = { seen, over, gone, whole, news }
    this.#takeNews(all)
    this.#place.hands.merged?.(news.map(({ key }) => key))
    this.#entries.push({ is: 'news', ...all })
  }
  #takeNews({ seen, over = new Map(), gone, whole, news }: Answer & { readonly news: readonly News[] }): void {
    const there = new Set<string>()
    for (const { key, fields, last } of news) {
      there.add(key)
      take(this.state(key), { seen, over, whole: true, fields }, true)
      for (const [writer, number] of last) this.#note(key, writer, number)
    }
    const nothing: Part = { seen, over, whole: true, fields: {} }
    if (whole)
      for (const [key, state] of this.#states.all) {
        if (there.has(key)) continue
        take(state, nothing, true)
        this.#states.untidy.add(key)
      }
    seeAll(this.#seen, seen)
    if (!covers(this.#seen, over)) seeAll(this.#over, over)
    seeAll(this.#gone, gone)
  }

  // ── who ends ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** What somebody lacks who has seen that much, for when this copy ends; undefined where that is nothing. */
  legacy(theirs: Seen): Legacy | undefined {
    this.#states.commitAll()
    return covers(theirs, this.#seen) ? undefined : { since: copyOf(theirs), ...this.#since(theirs) }
  }
  /**
   * Takes in what somebody leaves who ends. `kept` is called when that is on the disk, with all that is there. If it
   * builds on what is not here, it is no use: whoever leaves it hears what is.
   */
  inherit(from: string, part: Legacy & AnswerPart, kept: (seen: Seen) => void): void {
    this.#states.commitAll()
    const news = this.#legacies.take(from, part, this.#place.now())
    if (news !== undefined && covers(this.#seen, part.since)) this.#takeAll(part, news)
    this.whenSafe(new Turn(), () => kept(copyOf(this.#kept)))
  }

  // ── names ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Goes on under the name of an earlier life, once every owner has said what it knows of that. */
  #takeUp(): void {
    if (!this.#writer.mayResume || !this.#otherOwners.every(owner => this.#others.has(owner))) return
    this.#states.commitAll()
    const others = [...this.#others.values()].map(({ seen }) => seen)
    if (!this.#writer.resume(others)) return
    const gaps = this.#writer.oldGaps(others)
    if (gaps.size > 0) this.#takeAll({ seen: gaps, gone: new Map(), whole: false }, [])
    this.tidy() // that life may have dropped what is on its disk
  }

  // ── who is there ───────────────────────────────────────────────────────────────────────────────────────────────

  /** Who are the owners, and who can be reached. */
  reaches(owners: readonly string[], reach: Reach): void {
    this.#states.commitAll()
    // an owner that was given up unheard may know more of earlier names than this disk, and come back
    if (this.#otherOwners.some(owner => !owners.includes(owner) && !this.#others.has(owner)))
      this.#writer.retireSpareNames()
    this.#owners = owners
    const before = this.#reach
    this.#reach = new Set(reach.nodes)
    this.#given = reach
    // whoever comes back has things that will not come by themselves
    for (const [node, other] of this.#others) {
      if (before.has(node) || !this.#reach.has(node)) continue
      other.isBack = true
      this.#catchUp.resetBackoff(node)
    }
    if (owners.includes(this.#place.node)) this.#takeUp()
    this.#spread.reaches(this.#able)
    this.#ask()
  }
  /**
   * In a steady beat, to whoever else may have a copy. Those that hear of all copies of this node at a time (summary.ts)
   * are left out.
   */
  announce(to: Iterable<string>): void {
    this.flush()
    for (const node of to) if (node !== this.#place.node) this.#say(node)
    this.#ask()
  }
  #say(to: string, flags?: { readonly asks: true } | { readonly urgent: true }): void {
    const { hands, now } = this.#place
    const { at: echo, life: of } = this.#others.get(to) ?? {}
    hands.send(to, { is: 'has', ...this.word, at: now(), echo, of, ...flags })
  }
  /** What it says to all. */
  get word(): Word {
    return {
      names: [...this.#writer.names.keys()],
      seen: copyOf(this.#kept),
      tidied: this.#tidied,
      life: this.#place.life,
      isFull: this.#isFull || undefined,
    }
  }
  get life(): string {
    return this.#place.life
  }
  get #isFull(): boolean {
    return !this.#owners.includes(this.#place.node) && this.#place.isFull?.() === true
  }
  /** Those that take what changes. */
  get #able(): Reach {
    return { ...this.#given, nodes: this.#given.nodes.filter(node => this.#others.get(node)?.isFull !== true) }
  }
  /** Somebody waits for what others may have: all say at once what that is. Gives when they were asked. */
  inquire(): number {
    const at = this.#place.now()
    for (const other of this.#others.values()) other.isBack = true
    for (const node of this.#reach) if (node !== this.#place.node) this.#say(node, { asks: true })
    return at
  }
  /** What another one has on its disk, as far as it has said, and when that was. */
  heardOf(node: string): { readonly seen: Seen; readonly heardAt: number } | undefined {
    return this.#others.get(node)
  }
  /**
   * Whether this copy has all that so many owners, itself among them, had on their disks when they were asked. Those
   * that cannot be reached do not count.
   */
  isUpTo(asked: number, copies: number): boolean {
    const others = this.#ownersInReach
    const heard = others.filter(owner => (this.#others.get(owner)?.asOf ?? -Infinity) >= asked)
    return heard.length >= Math.min(copies - 1, others.length)
  }
  /** Whether all who may have a copy have said what they have since they were asked, and some of that is nowhere. */
  isNowhere(seen: Seen, asked: number): boolean {
    if (!this.#given.isWhole) return false
    const all = copyOf(this.#seen)
    for (const node of this.#reach) {
      if (node === this.#place.node) continue
      const other = this.#others.get(node)
      if (other === undefined || other.answered < asked) return false
      seeAll(all, other.seen)
    }
    return !covers(all, seen)
  }
  /** All that any owner had on its disk so many ms ago is here. */
  get age(): number {
    const now = this.#place.now()
    return now - Math.min(now, ...this.#otherOwners.map(owner => this.#others.get(owner)?.asOf ?? -Infinity))
  }

  // ── the disk ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** The one that will have what is here now. */
  get #nextSave(): number {
    return this.#saves + (this.#entries.length > 0 ? 1 : 0) + (this.#saving === undefined ? 0 : 1)
  }
  #sync(): void {
    if (this.#saving !== undefined) return
    if (this.#entries.length === 0 && this.#replies.size === 0 && this.#asked.length === 0) return
    this.#states.commitAll()
    const entries = this.#entries
    const answers = this.#asked.splice(0).map(({ to, round, seen }) => this.#news(to, round, seen))
    this.#saving = { seen: copyOf(this.#seen), replies: this.#replies, answers }
    this.#entries = []
    this.#replies = new Set()
    if (entries.length === 0) this.keptAll(0)
    else this.#place.hands.keep(entries, () => this.#whole())
  }
  /** What it was told to keep is on the disk. */
  keptAll(saves = 1): void {
    const { seen, replies, answers } = this.#saving!
    this.#saving = undefined
    this.#kept = seen
    this.#saves += saves
    this.#spread.saved(this.#saves)
    for (const node of replies) this.#say(node)
    for (const answer of answers) answer()
    this.#sync()
  }
  #whole(): Snapshot {
    const states = [...this.#states.all].map(([key, state]): [string, Part] => {
      return [key, { seen: new Map(), whole: true, fields: allOf(state).fields }]
    })
    return {
      names: this.#writer.names,
      seen: copyOf(this.#seen),
      over: copyOf(this.#over),
      gone: copyOf(this.#gone),
      log: this.#log.copy(),
      states: new Map(states),
    }
  }

  // ── what is not needed any more ────────────────────────────────────────────────────────────────────────────────

  /** Whether this copy, which belongs to no owner, has nothing that one of them lacks. */
  get isOver(): boolean {
    if (this.#owners.includes(this.#place.node) || !this.#spread.isOver || this.#states.isInUse()) return false
    return this.#owners.every(owner => covers(this.#others.get(owner)?.seen ?? new Map(), this.#seen))
  }
  /** From time to time. */
  tidy(): void {
    this.#states.commitAll()
    this.#legacies.tidy(this.#place.now())
    this.#catchUp.prune(this.#place.now())
    const over = without(this.#over, this.#seen)
    this.#over.clear()
    seeAll(this.#over, over)
    const all = this.#onAll
    const dropped = new Map([...this.#writer.names.keys()].map(name => [name, all]))
    for (const { names, seen, tidied } of this.#others.values())
      if (covers(this.#seen, seen)) for (const name of names) dropped.set(name, tidied)
    const told = (writer: string, event: Event): boolean => hasSeen(dropped.get(writer) ?? new Map(), ...event)
    const empty = this.#states.sweep(told)
    this.#tidied = all
    if (all !== undefined && this.#owners.includes(this.#place.node)) this.#forget(empty, all)
  }
  /** What all owners have seen, as far as they have said; and this copy, which may own nothing, and lack deletions. */
  get #onAll(): Seen | undefined {
    const heard = [this.#kept, ...this.#otherOwners.map(owner => this.#others.get(owner)?.seen)]
    return heard.includes(undefined) ? undefined : common(heard as Seen[])
  }
  /** A key of which nothing is left goes, with all that was known of it, once every owner has seen that. */
  #forget(empty: Set<string>, all: Seen): void {
    for (const key of empty) if (this.#spread.isBusy(key) || this.#states.isInUse(key)) empty.delete(key)
    if (empty.size === 0) return
    // not only its last change: one in front of that may be what has emptied it
    for (const key of this.#log.since(this.#seen, all).keys()) empty.delete(key)
    if (empty.size === 0) return
    for (const key of empty) this.#states.forget(key)
    this.#log.forget(empty)
    seeAll(this.#gone, all)
  }
}
