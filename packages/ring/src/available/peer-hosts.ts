// A replica host's connections to the hosts of its group on other nodes: which are in reach, what they have reported, and
// all that is sent to them. protocol/handshake.ts has the rules by which two hosts meet.
//
// Invariant: a message that cannot be sent counts as lost. It never fails a save, which all keys of a shard share.
import { NotSendable, type Ref } from '@troupe/actors'
import { detached, isGone, type Site, sites } from '@troupe/actors/hosting'
import { clock, type LastingScope, seal } from '@troupe/actors/internal'
import type { VersionVector } from '../mergeable/version-vector.ts'
import { AnswerStream } from './answer-stream.ts'
import type { HandoffReceiver } from './handoff.ts'
import { type Handshake, type HandshakeStep, onHandshake, onHostFound, type PeerState } from './protocol/handshake.ts'
import type { Members, MemberTable } from './protocol/members.ts'
import type { CatchUpAnswerWire, Message } from './protocol/messages.ts'
import type { Replica } from './protocol/replica.ts'
import type { Reach } from './protocol/replicator.ts'
import { type Summary, SummaryReceiver, SummarySender } from './protocol/summary.ts'
import type { RoutedCalls } from './router.ts'

/** The calls between the replica hosts of two nodes. The handler names are fixed. */
export interface HostCalls extends HandoffReceiver, RoutedCalls {
  /**
   * The handshake: carries the sender's node and member table. The receiver answers once, after the status of all its
   * replicas. `hearsAll` is true if the sender accepts summaries.
   */
  meet(id: string, name: string, members: MemberTable, isAnswer: boolean, hearsAll: boolean): void
  hear(from: string, shard: number, message: Message): void
  /** Delivers a summary: the status of all replicas of a node in one message. */
  hearAll(from: string, summary: Summary): void
}
interface PeerHost extends PeerState {
  readonly ref: Ref<HostCalls>
}
export interface MovedPeers {
  readonly peers: ReadonlyMap<string, PeerHost>
  /** What each peer has last reported. A new owner that has not caught up needs it to pass calls on. */
  readonly reports: ReadonlyMap<string, SummaryReceiver['statuses']>
}
/** What this node's host tells its peers about. */
interface LocalHost {
  readonly group: string
  readonly incarnation: string
  readonly members: Members
  readonly replicas: ReadonlyMap<number, Replica<object>>
}

/** The node name of a process that is in no cluster. */
const STANDALONE_NODE = '(alone)'
/** How long a node stays a member of the group after it has left the cluster. */
const MEMBER_TIMEOUT_MS = 600_000
/** How long a node that starts its replicas waits for the other nodes' handshakes before it serves calls anyway. */
const HANDSHAKE_TIMEOUT_MS = 3_000

export class PeerHosts {
  readonly self: Site
  readonly node: string
  readonly #scope: LastingScope
  readonly #local: LocalHost
  readonly #peers: Map<string, PeerHost>
  readonly #summarySender: SummarySender
  readonly #summaryReceivers = new Map<string, SummaryReceiver>()
  /** The nodes of the cluster by name, this node first. */
  #sites: ReadonlyMap<string, Site>
  /** When each member was first seen to be out of the cluster, in ms by `clock`. It is removed after a timeout. */
  readonly #absentSince = new Map<string, number>()
  /** The flow-controlled sender of catch-up answers to each node. `to` is the id of the receiving actor there. */
  readonly #streams = new Map<string, { readonly to: string; readonly stream: AnswerStream }>()
  /** When a part of a long catch-up answer last arrived from each node. Requests queued behind it do not time out. */
  readonly #transfers = new Map<string, number>()
  readonly #startedAt: number

  constructor(scope: LastingScope, local: LocalHost, all: readonly Site[], moved: MovedPeers | undefined) {
    this.#scope = scope
    this.#local = local
    this.#sites = byName(all)
    this.self = all[0]!
    this.node = nameOf(this.self.name)
    this.#summarySender = new SummarySender(local.incarnation)
    this.#startedAt = moved === undefined ? clock(scope) : -Infinity
    this.#peers = new Map(moved?.peers)
    for (const [name, statuses] of moved?.reports ?? []) this.#summaryReceivers.set(name, new SummaryReceiver(statuses))
  }
  pack(): MovedPeers {
    const reports = new Map([...this.#summaryReceivers].map(([name, { statuses }]) => [name, statuses]))
    return { peers: this.#peers, reports }
  }
  close(): void {
    for (const { stream } of this.#streams.values()) stream.close()
  }

  // ── reach ───────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Returns the host on the named node, or undefined if it is unreachable. */
  at(name: string): PeerHost | undefined {
    const peer = this.#peers.get(name)
    const site = this.#sites.get(name)
    const isReachable =
      peer !== undefined && site?.id === peer.id && site.state !== 'suspect' && !isGone(this.#scope, peer.ref)
    return isReachable ? peer : undefined
  }
  reach(shard: number): Reach {
    const isReachable = (name: string): boolean => name === this.node || this.at(name) !== undefined
    const members = this.#local.members.listOf(shard)
    const nodes = members.filter(isReachable)
    const owners = this.#local.members.ownersOf(shard).filter(isReachable).length
    const resigning = [...this.#peers.keys()].filter(name => !members.includes(name) && isReachable(name))
    const absent = members.filter(name => !isReachable(name))
    return { nodes, owners, resigning, absent, isWhole: absent.length === 0 }
  }
  isLeaving(name: string): boolean {
    return this.#sites.get(name)?.state === 'leaving'
  }
  updateSites(): { readonly hasLostSuspect: boolean } {
    const cutOff = [...this.#sites].filter(([name, { state }]) => state === 'suspect' && this.#peers.has(name))
    this.#sites = byName(sites(this.#scope))
    return { hasLostSuspect: cutOff.some(([name, { id }]) => this.#sites.get(name)?.id !== id) }
  }
  expireAbsent(remove: (name: string) => void): void {
    const now = clock(this.#scope)
    for (const name of new Set([...this.#local.members.names, ...this.#peers.keys()])) {
      if (this.#sites.has(name)) this.#absentSince.delete(name)
      else if (!this.#absentSince.has(name)) this.#absentSince.set(name, now)
      else if (now - this.#absentSince.get(name)! > MEMBER_TIMEOUT_MS) remove(name)
    }
  }
  forget(name: string): void {
    this.#absentSince.delete(name)
    this.#summaryReceivers.delete(name)
    this.#transfers.delete(name)
    this.#peers.delete(name)
    this.#streams.get(name)?.stream.close()
    this.#streams.delete(name)
  }

  // ── handshakes ──────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Looks up the actor that holds this group's replicas on each node where none is known yet, and starts the handshake.
   */
  async seek(findHost: (id: string) => Promise<Ref<HostCalls> | undefined>): Promise<void> {
    const unknown = [...this.#sites.values()].filter(
      ({ self, state, id, name }) => !self && state !== 'suspect' && this.#peers.get(nameOf(name))?.id !== id,
    )
    await Promise.all(
      unknown.map(async ({ id, name }) => {
        const ref = await findHost(id)
        const step = onHostFound(this.#peers.get(nameOf(name)), id)
        if (ref !== undefined && step !== undefined) this.#apply(nameOf(name), ref, step)
      }),
    )
  }
  /** Receives a handshake. `beforeReply` runs once the peer is in reach, so that the reply shows what it has changed. */
  meet(name: string, ref: Ref<HostCalls>, handshake: Handshake, beforeReply: () => void): void {
    this.#apply(name, ref, onHandshake(this.#peers.get(name), handshake), beforeReply)
  }
  #apply(name: string, ref: Ref<HostCalls>, { peer, send }: HandshakeStep, beforeSending?: () => void): void {
    this.#peers.set(name, { ...peer, ref })
    beforeSending?.()
    for (const message of send) {
      if (message === 'statuses') {
        this.#summarySender.forget(name)
        this.announce([name])
      } else if (message !== 'request-unless-ready' || !this.isReady) this.#sendHandshake(ref, message === 'answer')
    }
  }
  #sendHandshake(ref: Ref<HostCalls>, isAnswer: boolean): void {
    ref.tell.meet(this.self.id, this.node, this.#local.members.table, isAnswer, true)
  }
  /** Sends all peers this node's table and statuses, and asks for theirs. */
  greet(): void {
    const names = [...this.#peers.keys()]
    this.announce(names) // first, so that a node knows where the data are by the time that it owns a shard
    for (const { ref } of names.flatMap(name => this.at(name) ?? [])) this.#sendHandshake(ref, false)
    this.announce(names) // and again, for the replicas that it then creates
  }
  /** Sends all peers this node's table as an answer, which asks for nothing. */
  sendMembers(): void {
    for (const { ref } of this.#peers.values()) this.#sendHandshake(ref, true)
  }
  /** True once all reachable nodes have answered the handshake, or the wait for them has timed out. */
  get isReady(): boolean {
    if (clock(this.#scope) - this.#startedAt > HANDSHAKE_TIMEOUT_MS) return true
    return [...this.#sites].every(
      ([name, { self, state }]) => self || state === 'suspect' || this.#peers.get(name)?.hasAnswered === true,
    )
  }

  // ── statuses ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Sends these nodes the status of every replica on this node. */
  announce(names: readonly string[] = [...this.#peers.keys()]): void {
    const peers = names.flatMap(name => {
      const peer = this.at(name)
      return peer === undefined ? [] : [{ name, ...peer }]
    })
    const byShard = peers.flatMap(({ name, hearsAll }) => (hearsAll ? [] : [name]))
    for (const replica of this.#local.replicas.values()) replica.announce(byShard)
    this.#summarySender.take(new Map([...this.#local.replicas].map(([shard, replica]) => [shard, replica.status])))
    const now = clock(this.#scope)
    for (const { name, ref, hearsAll } of peers)
      if (hearsAll) ref.tell.hearAll(this.node, this.#summarySender.next(name, now, this.#summaryReceivers.get(name)))
  }
  /** Returns the status of all the sender's replicas, or none if an earlier summary was lost. */
  takeSummary(from: string, summary: Summary): SummaryReceiver['statuses'] {
    const receiver = this.#summaryReceivers.get(from) ?? new SummaryReceiver()
    this.#summaryReceivers.set(from, receiver)
    const statuses = receiver.take(summary)
    if (statuses !== undefined) return statuses
    const peer = this.at(from)
    // a summary was lost: the handshake makes the peer send a full one
    if (peer !== undefined) this.#sendHandshake(peer.ref, false)
    return new Map()
  }
  /** What a node has listed for a shard in its last summary. Unlike a replica's record, that shows a dropped replica. */
  reportOf(node: string, shard: number): VersionVector {
    return this.#summaryReceivers.get(node)?.statuses.get(shard)?.seen ?? new Map()
  }

  // ── messages of replicas ────────────────────────────────────────────────────────────────────────────────────────

  send(to: string, shard: number, message: Message): void {
    try {
      this.at(to)?.ref.tell.hear(this.node, shard, message)
    } catch (error) {
      // a change that is too large for one message reaches the other node in a catch-up answer
      if (message.is !== 'change') this.#reportUnsent(to, shard, error)
    }
  }
  stream(to: string, shard: number, round: string, answer: string, content: CatchUpAnswerWire): boolean {
    const peer = this.at(to)
    if (peer === undefined) return false
    if (this.#streams.get(to)?.to !== peer.ref.id) {
      this.#streams.get(to)?.stream.close()
      const { ask } = detached(peer.ref).with({ deadline: Infinity })
      const stream = new AnswerStream({
        send: (shard, message) => ask.hear(this.node, shard, message),
        sizeOf: value => seal(this.#scope, value).bytes.length,
        failed: (shard, error) => this.#reportUnsent(to, shard, error),
      })
      this.#streams.set(to, { to: peer.ref.id, stream })
    }
    this.#streams.get(to)!.stream.add(shard, round, answer, content)
    return true
  }
  /** Logs a message that could not be serialized. Other failures mean that the node is lost, or are reported there. */
  #reportUnsent(to: string, shard: number, error: unknown): void {
    if (error instanceof NotSendable)
      this.#scope.log.error(`${this.#local.group}: node '${to}' cannot be sent what it lacks of shard ${shard}`, error)
  }
  noteTransfer(from: string): void {
    this.#transfers.set(from, clock(this.#scope))
  }
  transferAt(from: string): number {
    return this.#transfers.get(from) ?? -Infinity
  }
}

const nameOf = (name: string): string => (name === '' ? STANDALONE_NODE : name)
/** A restarted node may be listed beside its earlier incarnation for a moment. The first of the two counts. */
function byName(all: readonly Site[]): ReadonlyMap<string, Site> {
  const found = new Map<string, Site>()
  for (const site of all) if (!found.has(nameOf(site.name))) found.set(nameOf(site.name), site)
  return found
}
