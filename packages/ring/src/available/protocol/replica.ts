// One replica of one shard: its states, its version vector, and its side of the protocol. It does no I/O of its own.
//
//   a turn ends ── saved to disk ── change ──▶ other replicas ── has ──▶ on `write` disks: the caller gets its reply
//   periodically ── has ──▶ a replica that lacks changes ── want ──▶ ── news ──▶ it has caught up
//
// The invariants stand above the class.
import { fullStateOf, type DeltaWire, mergeInto } from '../../mergeable/mergeable.ts'
import {
  common,
  copyOf,
  covers,
  type Event,
  hasSeen,
  see,
  seeAll,
  type VersionVector,
  without,
} from '../../mergeable/version-vector.ts'
import type { Refused } from '../../mergeable/values.ts'
import { reassemble } from './answer-parts.ts'
import { CatchUp } from './catch-up.ts'
import { ChangeLog } from './change-log.ts'
import type { Entry, Saved, Snapshot } from './journal.ts'
import { IncomingHandoffs } from './incoming-handoffs.ts'
import {
  type AnswerHeaderWire,
  type AnswerPart,
  inParts,
  type HandoffWire,
  type Message,
  type KeyStateWire,
  type CatchUpAnswerWire,
  type ReplicaStatusWire,
} from './messages.ts'
import { Milestones } from './milestones.ts'
import { type PeerReplica, updatePeer } from './peers.ts'
import type { ReplicaDeps } from './replica-deps.ts'
import { type OnDurable, type Change, type Reach, Replicator, Turn } from './replicator.ts'
import { States } from './states.ts'
import { ReplicaWriter } from './writer.ts'

/** How long a catch-up answer may stall before a node is asked again, as a multiple of the message delay. */
const ANSWER_TIMEOUT_TRIPS = 8

/**
 * One replica of one shard.
 *
 * Invariants:
 * - Every change that a replica reports as seen is on its disk, with its effects.
 * - Every change of a state is stored and sent, whether a turn or other code made it.
 * - A replica on a non-owner is dropped once every owner has all its changes. So stand-ins and removed nodes hand off.
 * - A tombstone is dropped only after its writer has dropped it.
 * - A change carries only its own effects. A replica that misses a change has no part of it, and requests it.
 */
export class Replica<S extends object> {
  readonly #deps: ReplicaDeps<S>
  readonly #writer: ReplicaWriter
  readonly #states: States<S>
  /**
   * The version vectors of all changes merged here, and of changes not yet received but known to be overwritten. Both
   * objects are shared with the writer.
   */
  readonly #seen: VersionVector
  readonly #superseded: VersionVector
  /** The version vector of the changes that are on disk. */
  #durable: VersionVector
  /**
   * The garbage collection horizon. All owners have seen these changes, and keys that were empty by then are forgotten.
   * A replica that is behind the horizon receives every key when it catches up.
   */
  readonly #gcHorizon: VersionVector = new Map()
  readonly #log: ChangeLog
  readonly #replicator: Replicator
  readonly #peers = new Map<string, PeerReplica>()
  readonly #catchUp: CatchUp
  readonly #milestones = new Milestones()
  /** The version vector up to which this replica has dropped its tombstones, as all owners saw the deletions. */
  #tidied: VersionVector | undefined
  #owners: readonly string[]
  #reach: ReadonlySet<string>
  /** The reachable nodes that may hold this shard, including non-owners that have reached their storage limit. */
  #reportedReach: Reach

  // ── work that waits for the next save ──
  #entries: Entry[] = []
  #replies = new Set<string>()
  /** Catch-up requests to answer after the next save, since an answer may contain only what is on disk. */
  #catchUpRequests: { readonly to: string; readonly round: string; readonly seen: VersionVector }[] = []
  #saving:
    | { readonly seen: VersionVector; readonly replies: ReadonlySet<string>; readonly answers: (() => void)[] }
    | undefined
  /** The nodes that `#resumeWriterName` has asked since the last announcement. */
  readonly #askedToResume = new Set<string>()
  #saves = 0
  #rounds = 0
  readonly #incomingHandoffs = new IncomingHandoffs()

  constructor(deps: ReplicaDeps<S>) {
    const { node, life, owners, reach, write, effects, saved } = deps
    this.#deps = deps
    this.#writer = new ReplicaWriter(life, deps.time, name => this.#entries.push({ is: 'over', name }))
    this.#seen = this.#writer.seen
    this.#superseded = this.#writer.over
    this.#states = new States(deps, this.#writer, (key, part) => this.#record(key, part))
    this.#catchUp = new CatchUp(ANSWER_TIMEOUT_TRIPS * deps.messageDelayMs, deps.transferAt)
    this.#owners = owners
    this.#reach = new Set([...reach.nodes, ...(reach.resigning ?? [])])
    this.#reportedReach = reach
    this.#log = new ChangeLog(saved?.snapshot?.log)
    this.#replicator = new Replicator(node, write, reach, (to, message) => effects.send(to, message))
    if (saved !== undefined) this.#load(saved)
    this.#durable = copyOf(this.#seen)
    if (owners.includes(node)) this.#resumeWriterName()
  }
  #load({ snapshot, entries }: Saved): void {
    for (const [name, last] of snapshot?.names ?? []) this.#writer.restore(name, last)
    if (snapshot !== undefined) {
      for (const [key, part] of snapshot.states) mergeInto(this.state(key), part, true)
      // only after the states are loaded: a merge treats a value that counts as seen, but is absent, as deleted
      seeAll(this.#seen, snapshot.seen)
      seeAll(this.#superseded, snapshot.over ?? new Map())
      seeAll(this.#gcHorizon, snapshot.gone)
    }
    for (const entry of entries) {
      if (entry.is === 'over') this.#writer.forget(entry.name)
      else if (entry.is === 'news') this.#mergeAnswer(entry)
      else {
        this.#mergeChange(entry)
        if (entry.isOwn) this.#writer.restore(...entry.event)
      }
    }
  }

  // ── turns ──────────────────────────────────────────────────────────────────────────────────────────────────────

  get keys(): Iterable<string> {
    return this.#states.all.keys()
  }
  /** The version vector of all changes merged into this replica. */
  get seen(): VersionVector {
    return this.#seen
  }
  /** The version vector of the changes on disk. It covers everything that callers have seen in replies. */
  get kept(): VersionVector {
    return this.#durable
  }
  has(seen: VersionVector): boolean {
    return covers(this.#seen, seen)
  }
  state(key: string): S {
    return this.#states.at(key)
  }
  /**
   * Registers a turn of `key` that awaits something and will continue. Pass the result to `finish` when the turn ends.
   */
  suspendTurn(key: string): Turn {
    const turn = this.#states.open(key, new Turn())
    this.#states.commit(key)
    return turn
  }
  /**
   * Starts tracking the changes that a deferred reply must wait to have replicated: those of its handler (`earlier`),
   * of the code now resolving it, and unreplicated ones in between. End the returned turn after that code.
   */
  resumeTurn(key: string, earlier: Turn | undefined): Turn {
    const turn = earlier?.fork() ?? new Turn()
    for (const change of this.#replicator.unsafeOf(key)) turn.add(change)
    return this.#states.open(key, turn)
  }
  /** Ends a turn of `key`. Returns the error if one of its changes could not be stored. */
  finish(key: string, turn: Turn): Refused | undefined {
    const refused = this.#states.close(key, turn)
    this.#sync()
    return refused
  }
  /** Calls `answer` once the turn's changes are on enough disks, and everything that it read is on this node's disk. */
  whenSafe(turn: Turn, answer: OnDurable): void {
    this.#replicator.wait(this.#nextSave, turn, answer)
    this.#sync()
    if (this.#saving === undefined) this.#replicator.saved(this.#saves)
  }
  /** Ends a turn, and calls `answer` once it is durable. `waited` is from `suspendTurn` or `resumeTurn`, if any. */
  ended(key: string, waited: Turn | undefined, answer: OnDurable): void {
    const turn = waited ?? new Turn()
    this.finish(key, turn)
    this.whenSafe(turn, answer)
  }
  /** Stores and sends what has changed since the last turn. */
  flush(): void {
    this.#states.commitAll()
    this.#sync()
  }
  /** Closes the replica. Code that still holds one of its states and changes it gets the error from `refusal`. */
  close(refusal: (key: string) => Error): void {
    this.#states.refuse(refusal)
  }
  #record(key: string, part: DeltaWire): Change {
    // take the number from the delta, since the writer's latest number may belong to another key
    const event: Event = [this.#writer.id, part.seen.get(this.#writer.id)!.at(-1)!]
    this.#entries.push({ is: 'change', key, parts: [part], event, isOwn: true })
    this.#logChange(key, ...event)
    return this.#replicator.add(key, part, event, this.#nextSave)
  }
  #logChange(key: string, writer: string, number: number): void {
    this.#log.note(key, writer, number, this.#states.all.size)
    this.#states.untidy.add(key)
  }

  // ── sessions ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** The content of a session token: a few change ids such that a replica with them has all that is on this disk. */
  get sessionEvents(): VersionVector {
    return this.#milestones.standingFor(this.#durable, event => this.#isOn(this.#otherOwners, event))
  }
  /**
   * If session tokens have grown long, creates a milestone (one event that stands for all seen so far), and returns
   * true. `key` is any key of the shard.
   */
  shortenTokens(key: string): boolean {
    if (!this.#milestones.isDue(this.#seen)) return false
    this.#states.commitAll()
    const event: Event = [this.#writer.id, this.#writer.next()]
    see(this.#seen, ...event)
    this.#milestones.add(event, this.#seen)
    const part: DeltaWire = { seen: new Map([[event[0], [event[1], event[1]]]]), whole: false, fields: {} }
    this.#entries.push({ is: 'change', key, parts: [part], event, isOwn: true })
    this.whenSafe(new Turn(), () => this.#ownersInReach.forEach(owner => this.#sendStatus(owner, { urgent: true })))
    return true
  }
  get isMilestoneSpread(): boolean {
    return this.#isOn(this.#ownersInReach, this.#milestones.latest!)
  }
  #isOn(nodes: readonly string[], event: Event): boolean {
    return nodes.every(node => hasSeen(this.#peers.get(node)?.seen ?? new Map(), ...event))
  }

  // ── messages from other replicas ───────────────────────────────────────────────────────────────────────────────

  receive(from: string, message: Message): void {
    this.#states.commitAll()
    switch (message.is) {
      case 'change':
        // A non-owner at its storage limit declines the change and reports that, so the sender tries the next node. A
        // sender whose incarnation is unknown might keep waiting for this node, so its change is accepted.
        if (this.#isFull && this.#peers.get(from)?.life !== undefined) return this.#sendStatus(from)
        this.#mergeChange(message)
        this.#deps.effects.merged?.([message.key])
        this.#entries.push({ ...message, isOwn: false })
        this.#replies.add(from)
        break
      case 'has':
        this.#receiveStatus(from, message)
        break
      case 'want':
        this.#catchUpRequests.push({ to: from, round: message.round, seen: message.seen })
        break
      case 'news':
        this.#receiveAnswerPart(from, message)
        break
      default:
        return message satisfies never
    }
    this.#sync()
  }
  #mergeChange({ key, parts, event }: Pick<Extract<Entry, { is: 'change' }>, 'key' | 'parts' | 'event'>): void {
    for (const part of parts) mergeInto(this.state(key), part)
    this.#logChange(key, ...event)
  }
  #receiveStatus(from: string, has: Extract<Message, { is: 'has' }>): void {
    if (has.asks === true) this.#replies.add(from)
    const before = this.#peers.get(from)
    const peer = updatePeer(before, has, { life: this.#deps.life, seen: this.#seen, now: this.#deps.now() })
    if (peer === undefined) return
    this.#peers.set(from, peer)
    if (peer.life !== before?.life) this.#catchUp.resetBackoff(from)
    if (peer.isFull !== (before?.isFull ?? false)) this.#replicator.reaches(this.#acceptingNodes)
    this.#replicator.heard(from, peer.seen)
    this.#resumeWriterName()
    this.#requestMissing()
  }
  get #ownersInReach(): string[] {
    return this.#otherOwners.filter(owner => this.#reach.has(owner))
  }
  get #otherOwners(): string[] {
    return this.#owners.filter(owner => owner !== this.#deps.node)
  }
  /**
   * Requests missing changes from one peer at a time, since other peers may have the same changes. The peer then goes
   * to the end of the order, as it may have dropped its replica.
   */
  #requestMissing(): void {
    const { node, messageDelayMs, now, effects, life } = this.#deps
    const at = now()
    if (!this.#owners.includes(node) || this.#catchUp.isWaiting(at, this.#reach)) return
    for (const [to, peer] of this.#peers) {
      const { lack } = peer
      if (lack === undefined || at - lack.since < messageDelayMs || !this.#reach.has(to)) continue
      if (covers(this.#seen, lack.seen) || !this.#catchUp.mayAsk(to, at)) continue
      // the id includes the incarnation, because an answer to an earlier incarnation does not fit this one
      const round = `${life} ${++this.#rounds}`
      this.#catchUp.asked(round, to, at)
      this.#peers.delete(to)
      this.#peers.set(to, peer)
      effects.send(to, { is: 'want', round, seen: copyOf(this.#seen) })
      return
    }
  }
  /** Builds the catch-up answer for a replica with the version vector `theirs`. Returns a function that sends it. */
  #prepareAnswer(to: string, round: string, theirs: VersionVector): () => void {
    const { effects, chunk, life } = this.#deps
    const [answer, remains] = [`${life} ${++this.#rounds}`, this.#changesSince(theirs)]
    return () => {
      if (effects.stream?.(to, round, answer, remains) === true) return
      for (const part of inParts(answer, remains, chunk)) effects.send(to, { is: 'news', round, ...part })
    }
  }
  #changesSince(theirs: VersionVector): CatchUpAnswerWire {
    const whole = !covers(theirs, this.#gcHorizon)
    const keys = whole ? this.#log.whole() : this.#log.since(this.#seen, theirs)
    if (whole) for (const key of this.keys) if (!keys.has(key)) keys.set(key, new Map())
    const news = [...keys].map(([key, last]): KeyStateWire => ({
      key,
      last,
      fields: fullStateOf(this.state(key)).fields,
    }))
    const [seen, over, gone] = [this.#seen, this.#superseded, this.#gcHorizon].map(copyOf) as [
      VersionVector,
      VersionVector,
      VersionVector,
    ]
    return { seen, over, gone, whole, news }
  }
  #receiveAnswerPart(from: string, message: Extract<Message, { is: 'news' }>): void {
    const answer = this.#catchUp.receive(from, message.round, message, this.#deps.now())
    if (answer === undefined) return
    this.#mergeAndJournal(message, reassemble(answer.news))
    this.#replies.add(from)
    const peer = this.#peers.get(from)
    if (peer !== undefined) peer.asOf = Math.max(peer.asOf, answer.askedAt)
    this.#requestMissing()
  }
  #mergeAndJournal({ seen, over, gone, whole }: AnswerHeaderWire, news: readonly KeyStateWire[]): void {
    const all = { seen, over, gone, whole, news }
    this.#mergeAnswer(all)
    this.#deps.effects.merged?.(
      news.map(({ key }) => key),
      whole,
    )
    this.#entries.push({ is: 'news', ...all })
  }
  #mergeAnswer({
    seen,
    over = new Map(),
    gone,
    whole,
    news,
  }: AnswerHeaderWire & { readonly news: readonly KeyStateWire[] }): void {
    const listedKeys = new Set<string>()
    for (const { key, fields, last } of news) {
      listedKeys.add(key)
      mergeInto(this.state(key), { seen, over, whole: true, fields }, true)
      for (const [writer, number] of last) this.#logChange(key, writer, number)
    }
    const nothing: DeltaWire = { seen, over, whole: true, fields: {} }
    if (whole)
      for (const [key, state] of this.#states.all) {
        if (listedKeys.has(key)) continue
        mergeInto(state, nothing, true)
        this.#states.untidy.add(key)
      }
    seeAll(this.#seen, seen)
    if (!covers(this.#seen, over)) seeAll(this.#superseded, over)
    seeAll(this.#gcHorizon, gone)
  }

  // ── handoff ────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Returns the handoff data for a replica with the version vector `theirs`, or undefined if that replica lacks
   * nothing.
   */
  handoffFor(theirs: VersionVector): HandoffWire | undefined {
    this.#states.commitAll()
    return covers(theirs, this.#seen) ? undefined : { since: copyOf(theirs), ...this.#changesSince(theirs) }
  }
  /**
   * Merges one part of a stopping replica's handoff data, then calls `kept` with the version vector of what is on disk.
   * Data that builds on changes missing here is ignored, and the sender learns that from the version vector.
   */
  inherit(from: string, part: HandoffWire & AnswerPart, kept: (seen: VersionVector) => void): void {
    this.#states.commitAll()
    const news = this.#incomingHandoffs.take(from, part, this.#deps.now())
    if (news !== undefined && covers(this.#seen, part.since)) this.#mergeAndJournal(part, news)
    this.whenSafe(new Turn(), () => kept(copyOf(this.#durable)))
  }

  // ── writer names ───────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Continues to number changes under an earlier incarnation's writer name, so that version vectors do not grow with
   * each restart. Waits until every node has reported its version vector: the disk may be an old backup, and a stand-in
   * the only one with the later changes.
   */
  #resumeWriterName(): void {
    if (!this.#writer.mayResume || !this.#reportedReach.isWhole) return
    const silent = [...this.#otherOwners, ...this.#reach].filter(
      node => node !== this.#deps.node && !this.#peers.has(node),
    )
    // A node without a replica reports only when it is asked.
    for (const node of silent.filter(other => !this.#owners.includes(other) && !this.#askedToResume.has(other))) {
      this.#askedToResume.add(node)
      this.#sendStatus(node, { asks: true })
    }
    if (silent.length > 0) return
    this.#states.commitAll()
    const others = [...this.#peers.values()].map(({ seen }) => seen)
    if (!this.#writer.resume(others)) return
    const gaps = this.#writer.oldGaps(others)
    if (gaps.size > 0) this.#mergeAndJournal({ seen: gaps, gone: new Map(), whole: false }, [])
    this.tidy() // tombstones dropped before the restart may still be on disk
  }

  // ── peers ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Updates the shard's owners and the set of reachable nodes. */
  reaches(owners: readonly string[], reach: Reach): void {
    this.#states.commitAll()
    const members = [...reach.nodes, ...(reach.absent ?? [])]
    const removed = [
      ...this.#otherOwners.filter(owner => !owners.includes(owner)),
      ...(this.#reportedReach.absent ?? []).filter(node => !members.includes(node)),
    ]
    // a removed node that never reported may return with later changes under our former writer ids
    if (removed.some(node => !this.#peers.has(node))) this.#writer.retireSpareNames()
    this.#owners = owners
    const before = this.#reach
    this.#reach = new Set([...reach.nodes, ...(reach.resigning ?? [])])
    this.#reportedReach = reach
    // a peer that returns has changes that it will not push, so they are requested without delay
    for (const [node, peer] of this.#peers) {
      if (before.has(node) || !this.#reach.has(node)) continue
      peer.isBack = true
      this.#catchUp.resetBackoff(node)
    }
    if (owners.includes(this.#deps.node)) this.#resumeWriterName()
    this.#replicator.reaches(this.#acceptingNodes)
    this.#requestMissing()
  }
  /**
   * Sends this replica's status (its version vector) to the given nodes. Called periodically. The caller omits the
   * nodes that get all shards' statuses in one message instead (summary.ts).
   */
  announce(to: Iterable<string>): void {
    this.#askedToResume.clear()
    if (this.isOwner) this.#resumeWriterName()
    this.flush()
    for (const node of to) if (node !== this.#deps.node) this.#sendStatus(node)
    this.#requestMissing()
  }
  #sendStatus(to: string, flags?: { readonly asks: true } | { readonly urgent: true }): void {
    const { effects, now } = this.#deps
    const { at: echo, life: of } = this.#peers.get(to) ?? {}
    effects.send(to, { is: 'has', ...this.status, at: now(), echo, of, ...flags })
  }
  /** The status that this replica reports to all peers. */
  get status(): ReplicaStatusWire {
    return {
      names: [...this.#writer.names.keys()],
      seen: copyOf(this.#durable),
      tidied: this.#tidied,
      life: this.#deps.life,
      isFull: this.#isFull || undefined,
    }
  }
  get isOwner(): boolean {
    return this.#owners.includes(this.#deps.node)
  }
  get life(): string {
    return this.#deps.life
  }
  get #isFull(): boolean {
    return !this.#owners.includes(this.#deps.node) && this.#deps.isFull?.() === true
  }
  /** The reachable nodes that accept changes, which excludes non-owners that have reached their storage limit. */
  get #acceptingNodes(): Reach {
    return {
      ...this.#reportedReach,
      nodes: this.#reportedReach.nodes.filter(node => this.#peers.get(node)?.isFull !== true),
    }
  }
  /** Asks all reachable peers to report their status at once, for a waiting call. Returns the time of the request. */
  requestStatuses(): number {
    const at = this.#deps.now()
    for (const peer of this.#peers.values()) peer.isBack = true
    for (const node of this.#reach) if (node !== this.#deps.node) this.#sendStatus(node, { asks: true })
    return at
  }
  /** Returns the version vector that a peer last reported for its disk, and when the report arrived. */
  peerStatus(node: string): { readonly seen: VersionVector; readonly heardAt: number } | undefined {
    return this.#peers.get(node)
  }
  /**
   * True if this replica has everything that `copies` owners, itself included, had on disk at the time `asked`.
   * Unreachable owners do not count.
   */
  isUpTo(asked: number, copies: number): boolean {
    const others = this.#ownersInReach
    const heard = others.filter(owner => (this.#peers.get(owner)?.asOf ?? -Infinity) >= asked)
    return heard.length >= Math.min(copies - 1, others.length)
  }
  /**
   * True if every node that may have a replica has reported since the time `asked`, and some change in `seen` is on
   * none of them.
   */
  isMissingEverywhere(seen: VersionVector, asked: number): boolean {
    if (!this.#reportedReach.isWhole) return false
    const all = copyOf(this.#seen)
    for (const node of this.#reach) {
      if (node === this.#deps.node) continue
      const peer = this.#peers.get(node)
      if (peer === undefined || peer.answered < asked) return false
      seeAll(all, peer.seen)
    }
    return !covers(all, seen)
  }
  /** The staleness bound: this replica has everything that any owner had on disk this many ms ago. */
  get age(): number {
    const now = this.#deps.now()
    return now - Math.min(now, ...this.#otherOwners.map(owner => this.#peers.get(owner)?.asOf ?? -Infinity))
  }

  // ── the disk ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** The sequence number of the disk write that will contain the current state. A reply waits for that write. */
  get #nextSave(): number {
    return this.#saves + (this.#entries.length > 0 ? 1 : 0) + (this.#saving === undefined ? 0 : 1)
  }
  #sync(): void {
    if (this.#saving !== undefined) return
    if (this.#entries.length === 0 && this.#replies.size === 0 && this.#catchUpRequests.length === 0) return
    this.#states.commitAll()
    const entries = this.#entries
    const answers = this.#catchUpRequests.splice(0).map(({ to, round, seen }) => this.#prepareAnswer(to, round, seen))
    this.#saving = { seen: copyOf(this.#seen), replies: this.#replies, answers }
    this.#entries = []
    this.#replies = new Set()
    if (entries.length === 0) this.onSaved(0)
    else this.#deps.effects.keep(entries, () => this.snapshot())
  }
  /** Called when the journal entries that this replica passed to `keep` are on disk. */
  onSaved(saves = 1): void {
    const { seen, replies, answers } = this.#saving!
    this.#saving = undefined
    this.#durable = seen
    this.#saves += saves
    this.#replicator.saved(this.#saves)
    for (const node of replies) this.#sendStatus(node)
    for (const answer of answers) answer()
    this.#sync()
  }
  /** True if no reply waits for a disk. */
  get isQuiet(): boolean {
    return this.#replicator.isOver
  }
  snapshot(): Snapshot {
    const states = [...this.#states.all].map(([key, state]): [string, DeltaWire] => {
      return [key, { seen: new Map(), whole: true, fields: fullStateOf(state).fields }]
    })
    return {
      names: this.#writer.names,
      seen: copyOf(this.#seen),
      over: copyOf(this.#superseded),
      gone: copyOf(this.#gcHorizon),
      log: this.#log.copy(),
      states: new Map(states),
    }
  }

  // ── garbage collection ─────────────────────────────────────────────────────────────────────────────────────────

  /** True if this replica can be dropped: its node is not an owner, it is idle, and every owner has all its changes. */
  get isOver(): boolean {
    if (this.#owners.includes(this.#deps.node) || !this.#replicator.isOver || this.#states.isInUse()) return false
    return this.#owners.every(owner => covers(this.#peers.get(owner)?.seen ?? new Map(), this.#seen))
  }
  /** Drops tombstones, empty keys and abandoned transfers. Called periodically. */
  tidy(): void {
    this.#states.commitAll()
    this.#incomingHandoffs.tidy(this.#deps.now())
    this.#catchUp.prune(this.#deps.now())
    const over = without(this.#superseded, this.#seen)
    this.#superseded.clear()
    seeAll(this.#superseded, over)
    const all = this.#seenByAllOwners
    const dropped = new Map([...this.#writer.names.keys()].map(name => [name, all]))
    for (const { names, seen, tidied } of this.#peers.values())
      if (covers(this.#seen, seen)) for (const name of names) dropped.set(name, tidied)
    const isDropped = (writer: string, event: Event): boolean => hasSeen(dropped.get(writer) ?? new Map(), ...event)
    const empty = this.#states.sweep(isDropped)
    this.#tidied = all
    if (all !== undefined && this.#owners.includes(this.#deps.node)) this.#forget(empty, all)
  }
  /**
   * The changes that all owners and this replica have on disk, or undefined until every owner has reported. This
   * replica counts even if it is no owner, as it may lack deletions.
   */
  get #seenByAllOwners(): VersionVector | undefined {
    const heard = [this.#durable, ...this.#otherOwners.map(owner => this.#peers.get(owner)?.seen)]
    return heard.includes(undefined) ? undefined : common(heard as VersionVector[])
  }
  /** Forgets the empty keys and their log entries, if every owner has seen all their changes. */
  #forget(empty: Set<string>, all: VersionVector): void {
    for (const key of empty) if (this.#replicator.isBusy(key) || this.#states.isInUse(key)) empty.delete(key)
    if (empty.size === 0) return
    // check all changes of a key: an earlier one than the last may have emptied it
    for (const key of this.#log.since(this.#seen, all).keys()) empty.delete(key)
    if (empty.size === 0) return
    for (const key of empty) this.#states.forget(key)
    this.#log.forget(empty)
    seeAll(this.#gcHorizon, all)
  }
}
