// Drives the membership protocol (runtime/membership) over this process's links, and reports the members to
// its threads and to the application.
//
// Invariants:
// - Every effect is executed, in order, and the outcome of every `connect` is reported back.
// - Before the end of a node is reported, its link is closed and its undelivered frames are returned.
import type { LinkRefusal } from '../links/errors.ts'
import type { LinkPeer } from '../links/handshake.ts'
import { Membership } from '../membership/membership.ts'
import type {
  MemberStatus,
  MembershipEffect,
  MembershipEvent,
  MembershipSettings,
  NotConnected,
} from '../membership/events.ts'
import { hasEnded, type MemberRecordWire } from '../membership/members.ts'
import { forWire, membershipMessage } from '../membership/messages.ts'
import { type NodeId, nodeIdOf } from '../membership/membership-view.ts'
import type { VoteRecord } from '../membership/vote-records.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { RELEASE } from '../../core/peers/release.ts'
import { AFTER_LAST_HANDOFF, type MemberNotification, type NodeInfo } from '../../core/peers/node-settings.ts'
import { DECLARED_DOWN } from '../membership/declarations.ts'
import { assertNever } from '../../core/platform.ts'
import { systemSerializers } from '../../core/thread/serializers.ts'
import type { Codec } from '../codec/codec.ts'
import { CutDetector } from './cut-detector.ts'
import { ForgottenJoiners } from './forgotten-joiners.ts'
import type { MembersWire } from './inspection.ts'
import type { KnownNodes } from './known-nodes.ts'
import type { PeerClocks } from './peer-clocks.ts'
import type { RegistryClient } from './registry-client.ts'
import type { VoteFile } from './vote-file.ts'
import type { Hub } from './hub.ts'
import type { Lease } from '../lanes/lease.ts'
import type { Link } from '../net/link.ts'
import type { HandshakeFailure } from '../net/pending-connection.ts'
import type { Dialed, Links } from '../net/links.ts'
import { WireScan } from '../codec/wire-scan.ts'

/**
 * The metadata that a node publishes to the cluster, such as its threads with their actor counts, and its behaviors.
 * The field names are part of the wire format and must not change.
 */
export interface NodeMetadataWire {
  readonly threads: readonly (readonly [thread: number, actors: number])[]
  readonly behaviors: readonly string[]
  readonly zone: string
  /** True if the node's main thread is blocked. */
  readonly computes?: boolean
  /** True if the node cannot reach some member (cut-detector.ts). */
  readonly isCutOff?: boolean
  /** Set if the node only calls actors. */
  readonly hosts?: false
  /** The node's host name, if its addresses do not show it. */
  readonly machine?: string
}

export interface HubMembersDeps {
  readonly hub: Hub
  readonly links: Links
  readonly codec: Codec
  readonly lease: Lease
  readonly clocks: PeerClocks
  /** The file that remembers the other nodes; undefined if this node keeps none. */
  readonly known: KnownNodes | undefined
  /** The file that keeps this node's votes on membership changes across restarts; undefined if it stores none. */
  readonly votes: VoteFile | undefined
  /** The way to the store's table of nodes; undefined without `auto`. */
  readonly nodeRegistry: RegistryClient | undefined
  now(): number
  news(news: MemberNotification): void
}

interface ReportedNode {
  readonly about: Uint8Array
  readonly state: string
  readonly release: number
  readonly text: string
}
/** How long frames wait for a node that is not a member, before it is assumed to have ended before this one joined. */
const UNKNOWN_NODE_TIMEOUT_MS = 5_000
/** The same for a node that this process may have forgotten. An ask to an actor from there must not expire meanwhile. */
const FORGOTTEN_NODE_TIMEOUT_MS = 1_000
const MAX_REPORTED_THREADS = 1_024

export class HubMembers {
  readonly #deps: HubMembersDeps
  readonly #membership: Membership
  readonly #scan = new WireScan(systemSerializers)
  readonly #cuts = new CutDetector()
  readonly #joiners = new ForgottenJoiners()
  /** By node id: the info that was last sent to the local threads, and the inputs from which it was built. */
  readonly #reported = new Map<string, ReportedNode>()
  /** Caches the failure domains of members, by their metadata. */
  readonly #domains = new WeakMap<Uint8Array, readonly string[]>()
  /** The nodes that have not acknowledged all data sent to them, as last reported to the membership protocol. */
  #needed: ReadonlySet<NodeId> = new Set()
  #senior: string | undefined
  /** Why this node was expelled. Its hub runs on for as long as the main thread is blocked. */
  #expelled: string | null = null
  /** The last reported reason why this node is still joining. */
  #waits: string | undefined
  readonly #warnedOfVersion = new Set<'member' | 'newcomer'>()

  constructor(settings: MembershipSettings, deps: HubMembersDeps) {
    this.#deps = deps
    const placesOf = (member: MemberRecordWire): readonly string[] => this.#domainsOf(member)
    this.#membership = new Membership({ placesOf, mayVote, records: deps.votes?.earlier, ...settings }, deps.now())
  }

  #domainsOf(member: MemberRecordWire): readonly string[] {
    let places = this.#domains.get(member.about)
    if (places === undefined) this.#domains.set(member.about, (places = placesOf(member)))
    return places
  }

  /** The number of members. */
  get count(): number {
    return this.#membership.roster?.members.length ?? 1
  }
  step(event: MembershipEvent): void {
    const now = this.#deps.now()
    const effects = this.#membership.step(event, now)
    const { lease } = this.#deps
    // Before the renewal, so that no thread sees the new lease without the override.
    if ((event.kind === 'declared' || effects.some(isDeclaration)) && !lease.isValid(now)) lease.noteOverride()
    if (effects.some(({ kind }) => kind === 'tookOver')) lease.noteOverride()
    lease.renew(this.#membership.quorumUntil(now), now)
    for (const effect of effects) this.#execute(effect)
  }
  /** True if this node has a quorum, but has had no link to some member for several seconds. */
  checkCutOff(): boolean {
    const now = this.#deps.now()
    const members = this.#membership.quorumUntil(now) > now ? this.#membership.members() : []
    const others = members.filter(({ id, seniority }) => seniority !== undefined && id !== this.#membership.id)
    const unlinked = others.map(({ id }) => id).filter(id => this.#deps.links.get(id as never)?.attached !== true)
    return this.#cuts.check(unlinked, now)
  }
  /** True if the membership protocol allows this leaving node to announce that it has left. */
  get mayGo(): boolean {
    return this.#membership.mayGo(this.#deps.now())
  }
  tick(): void {
    this.#reportUnacknowledged()
    this.step({ kind: 'tick' })
    this.#reportChanges()
    this.#endForgottenJoiners()
    const { hub, now, news } = this.#deps
    const why = this.#membership.obstacles()
    if (why !== undefined && why !== this.#waits) news({ kind: 'waits', why })
    this.#waits = why
    for (const peer of hub.peers()) {
      if (peer.isEnded || !peer.waits) continue
      peer.since ??= now()
      if (this.#isEarlierIncarnation(peer.id)) hub.end(peer.id, 'it was an earlier life of this node')
      else if (this.#isNoMember(peer.id, now() - peer.since)) hub.end(peer.id, 'it is not a member of this cluster')
    }
  }
  /** True if a node for which frames have waited for so long must have ended. */
  #isNoMember(id: string, waitedMs: number): boolean {
    const { hub, now } = this.#deps
    const membership = this.#membership
    if (membership.knows(id)) return membership.members().some(one => one.id === id && hasEnded(one.state))
    const isOld = hub.endedNodes.mayBeForgotten(id) && membership.quorumUntil(now()) > now()
    return waitedMs >= (isOld ? FORGOTTEN_NODE_TIMEOUT_MS : UNKNOWN_NODE_TIMEOUT_MS)
  }
  /** Reports silent joiners as down. One that comes back is refused, and tries again as a new incarnation. */
  #endForgottenJoiners(): void {
    const now = this.#deps.now()
    const hasQuorum = this.#membership.quorumUntil(now) > now
    const isKnown = (id: string): boolean => this.#membership.knows(id)
    const detached = [...this.#deps.links.all()].flatMap(({ id, attached }) => (attached ? [] : [id]))
    const { reported, unreported } = this.#joiners.check({ isKnown, detached, hasQuorum }, now)
    const why = 'it never finished joining'
    for (const id of unreported) this.#disconnect({ kind: 'disconnect', id, why })
    for (const joiner of reported)
      this.#changed({ kind: 'changed', member: { ...joiner, state: 'down', why }, from: 'joining', to: 'down', why })
  }
  /**
   * Tells membership which nodes have not acknowledged all data sent to them. Membership then monitors them with
   * heartbeats, even if this node would not normally do so.
   */
  #reportUnacknowledged(): void {
    const waiting = [...this.#deps.links.all()].filter(({ attached, pending }) => attached && pending > 0)
    const ids = new Set<NodeId>(waiting.map(({ id }) => id))
    if (ids.size === this.#needed.size && ids.isSubsetOf(this.#needed)) return
    this.#needed = ids
    this.step({ kind: 'needed', ids })
  }
  /**
   * True if `id` is an earlier incarnation of this node. It must have ended, or this node would not have been admitted.
   */
  #isEarlierIncarnation(id: string): boolean {
    const { id: self } = this.#membership
    if (id === self || nameOf(id) !== nameOf(self)) return false
    return this.#membership.members().some(one => one.id === self && one.state !== 'joining')
  }

  // ── for inspectors ────────────────────────────────────────────────────────────────────────────────────────────

  describe(): MembersWire {
    const membership = this.#membership
    const now = this.#deps.now()
    const majority = membership.quorumUntil(now) > now
    const members = membership.members().map(member => {
      const { id, name: node, why } = member
      // The orderly leave after a last handoff must not hide that the node has failed.
      const known = why === AFTER_LAST_HANDOFF ? 'down' : member.state
      const state = membership.isSilent(id) ? 'suspect' : known // also if it was leaving
      const release = id === membership.id ? RELEASE.number : this.#releaseOf(id)
      // Without a majority, a voter that has ended still counts.
      const votes = !(majority && hasEnded(state)) && membership.roster?.voters.includes(id) === true
      return { id, node, state, why, zone: metadataOf(member).zone, release, votes }
    })
    return { majority, members, expelled: this.#expelled }
  }

  // ── links ─────────────────────────────────────────────────────────────────────────────────────────────────────

  admit(peer: LinkPeer): LinkRefusal | undefined {
    const id = nodeIdOf(peer.name, peer.incarnation)
    const objection = this.#membership.objection(id)
    const refusal =
      objection?.kind === 'expelled' ? undefined : this.#membership.refusal(id, peer.by === 'key', this.#deps.now())
    if (refusal !== undefined) return { reason: 'not-admitted', message: refusal }
    if (objection === undefined) return undefined
    return { reason: objection.kind === 'expelled' ? 'declared-down' : 'name-taken', message: objection.why }
  }
  /**
   * Handles a handshake in which a connecting node declares this node down. If this node knows no address of the
   * others, as in a separately founded cluster, and their first message was lost, it gets no other notice.
   */
  turnedAway(failure: HandshakeFailure): void {
    const { refusal, trusted, peer } = failure
    this.#warnOfVersion(peer && nodeIdOf(peer.name, peer.incarnation), failure)
    if (refusal?.reason !== 'found-down' || trusted !== true || peer === undefined) return
    this.step({ kind: 'failed', id: nodeIdOf(peer.name, peer.incarnation), why: 'expelled', reason: refusal.message })
  }
  /**
   * Warns once of a newcomer whose release does not fit, and once of such a member: voters of a release between the two
   * admit both nodes. A node that is still joining gets NodeRefused instead.
   */
  #warnOfVersion(id: NodeId | undefined, { refusal }: HandshakeFailure): void {
    const members = this.#membership.roster?.members
    if (refusal?.reason !== 'version' || id === undefined || members === undefined) return
    const role = members.includes(id) ? 'member' : 'newcomer'
    if (this.#warnedOfVersion.has(role)) return
    this.#warnedOfVersion.add(role)
    const problem =
      role === 'member'
        ? `no message can pass between this node and ${nameOf(id)}, a member of its cluster`
        : `node ${nameOf(id)} cannot join`
    process.emitWarning(`${problem}: ${refusal.message}`, 'TroupeWarning')
  }
  beat(link: Link, bytes: Uint8Array, start: number, end: number): void {
    const nobody = { place: () => false, protocol: () => false }
    this.#scan.body(bytes, start, end, nobody)
    const message = membershipMessage(this.#deps.codec.decode(bytes, start, end, undefined))
    if (message.kind === 'beat') this.#deps.clocks.receive(link.id, message)
    this.step({ kind: 'received', from: link.id as unknown as NodeId, message })
  }

  #execute(effect: MembershipEffect): void {
    const { links, codec, clocks, news } = this.#deps
    switch (effect.kind) {
      case 'send': {
        const link = links.get(effect.to as never)
        if (link === undefined || !link.attached) return
        const times = effect.message.kind === 'beat' && clocks.read()
        const { bytes, start, end } = codec.packWire({ ...forWire(effect.message), ...times })
        return link.beat(bytes.subarray(start, end))
      }
      case 'connect':
        return this.#connect(effect.id, effect.address, effect.addresses, [])
      case 'disconnect':
        return this.#disconnect(effect)
      case 'store':
        return void this.#store(effect.record)
      case 'checkIn':
        return void this.#deps.nodeRegistry!.checkIn(effect.checkIn).then(event => this.step(event))
      case 'unconfirmedByStore':
      case 'confirmedByStore':
        return news(effect)
      case 'tookOver':
        return // `step` has counted it in the lease
      case 'changed':
        return this.#changed(effect)
      case 'majority':
        return news({ kind: 'majority', heard: effect.heard, of: effect.of })
      case 'minority':
        return news({ kind: 'minority', heard: effect.heard, of: effect.of, why: effect.why })
      case 'expelled':
        this.#expelled = effect.why
        return news({ kind: 'expelled', by: effect.by, why: effect.why, others: this.#others })
      case 'refused':
        return news({ kind: 'refused', why: effect.why })
      default:
        return assertNever(effect)
    }
  }

  async #store(record: VoteRecord): Promise<void> {
    if (await this.#deps.votes!.store(record)) this.step({ kind: 'stored', record })
  }

  get #others(): string[] {
    const living = this.#membership.members().filter(({ id, state }) => id !== this.#membership.id && !hasEnded(state))
    return living.flatMap(({ addresses }) => addresses)
  }

  /**
   * Dials a node that the message broker has discovered, unless it is already linked. The node may be new or in a
   * separately founded cluster. `address` contains its id.
   */
  meet(address: string): void {
    const id = address.slice(address.indexOf(':') + 1)
    if (this.#deps.links.get(id as never)?.attached !== true) this.#connect(id, undefined, [address], [])
  }
  /** Dials the addresses one after the other, until one succeeds. */
  #connect(
    id: NodeId | undefined,
    address: string | undefined,
    addresses: readonly string[],
    failures: readonly HandshakeFailure[],
  ): void {
    const next = addresses[failures.length]
    const asked = { ...(id !== undefined && { id }), ...(address !== undefined && { address }) }
    if (next === undefined) return this.step({ kind: 'failed', ...asked, ...whyFailed(failures) })
    const done = (dialed: Dialed): void => {
      if (dialed.kind === 'failed') {
        this.#warnOfVersion(id, dialed)
        return this.#connect(id, address, addresses, [...failures, this.#classifyFailure(dialed)])
      }
      this.step({
        kind: 'connected',
        id: dialed.link.id as unknown as NodeId,
        ...(address !== undefined && { address }),
      })
    }
    try {
      this.#deps.links.dial(next, done, id === undefined ? undefined : expected(id))
    } catch (error) {
      this.#connect(id, address, addresses, [...failures, { reason: 'error', message: (error as Error).message }])
    }
  }
  /**
   * Downgrades a refused handshake to a plain connection error, so that membership does not act on it, if this node has
   * itself ended the session with the peer, or an unauthenticated peer claims that this node is down. The exception is
   * a peer that an operator has wrongly declared down: if neither gave way, both sides would go on for ever.
   */
  #classifyFailure(failure: HandshakeFailure): HandshakeFailure {
    const { peer, refusal, trusted } = failure
    const id = peer && nodeIdOf(peer.name, peer.incarnation)
    const isExpulsion = refusal?.reason === 'declared-down'
    const isEnded = id !== undefined && this.#deps.hub.hasEnded(id)
    const isOwnRefusal = isEnded && !(isExpulsion && this.#membership.isDeclared(id))
    return isOwnRefusal || (isExpulsion && trusted !== true) ? { reason: 'error', message: failure.message } : failure
  }
  #disconnect({ id, why, mayReturn }: Extract<MembershipEffect, { kind: 'disconnect' }>): void {
    const { hub, links } = this.#deps
    const member = this.#membership.members().find(one => one.id === id)
    if (mayReturn === true || (member !== undefined && !hasEnded(member.state))) return links.get(id as never)?.cut()
    links.giveUp(expected(id))
    hub.end(id, why)
  }

  /** Ends the session with a peer that has sent invalid data. Nothing is sent to it or accepted from it any more. */
  garbled(link: Link, why: string): void {
    this.#deps.links.giveUp(link.peer)
    this.#deps.hub.end(link.id, why)
  }

  // ── reporting members ─────────────────────────────────────────────────────────────────────────────────────────

  #changed({ member, from, to, why }: Extract<MembershipEffect, { kind: 'changed' }>): void {
    const { hub, links, news } = this.#deps
    const self = member.id === this.#membership.id
    this.#joiners.changed(member)
    if (!self && to === 'up') this.#deps.known?.isUp(member.name, member.addresses)
    if (!self && to === 'left') this.#deps.known?.hasLeft(member.name)
    if (!self && hasEnded(to)) {
      this.#reported.delete(member.id)
      links.giveUp(expected(member.id))
      if (from === undefined) hub.endedBefore(member.id, why, to === 'left')
      else hub.end(member.id, why, to === 'left')
    }
    this.#reportChanges()
    news({
      kind: 'changed',
      id: member.id,
      from,
      to,
      why,
      self,
      info: this.#infoOf(member, to),
    })
  }
  #infoOf(member: MemberStatus, state: NodeInfo['state']): NodeInfo {
    return { id: member.id, state, release: this.#releaseOf(member.id), ...metadataOf(member) }
  }
  #releaseOf(id: NodeId): number {
    return this.#deps.links.get(id as never)?.peer.release ?? 0
  }
  /** Sends the local threads the cluster's time, what has changed about other nodes, and who hosts the name registry. */
  #reportChanges(): void {
    const { hub, clocks } = this.#deps
    const members = this.#membership.members()
    clocks.vote(members)
    const senior = seniorOf(members)?.id
    const isNewSenior = senior !== undefined && senior !== this.#senior
    // A thread that has just started takes the notice of the registry for the end of the list of members.
    if (isNewSenior) this.#reported.clear()
    for (const member of members) {
      if (member.id === this.#membership.id || hasEnded(member.state)) continue
      const { about, state } = member
      const reported = this.#reported.get(member.id)
      const release = this.#releaseOf(member.id)
      if (reported?.about === about && reported.state === state && reported.release === release) continue
      const info = this.#infoOf(member, state)
      const text = JSON.stringify(info)
      this.#reported.set(member.id, { about, state, release, text })
      if (reported?.text === text) continue
      hub.peer(member.id).since = -1
      hub.announceNode(info)
    }
    if (!isNewSenior) return
    this.#senior = senior
    hub.announceRegistry(senior)
  }
  /** Resends the state of all other nodes to the local threads, because a newly started thread does not know it. */
  reportAll(): void {
    this.#reported.clear()
    this.#senior = undefined
    this.#reportChanges()
  }
}

/**
 * Picks the node for the name registry: the oldest whose main thread is not blocked, or else the oldest. A node that
 * reaches all members is preferred, once all members have reported whether they do.
 */
export function seniorOf(members: readonly MemberStatus[]): MemberStatus | undefined {
  const admitted = members.filter(({ seniority }) => seniority !== undefined)
  const byAge = admitted.toSorted((one, two) => one.seniority! - two.seniority!)
  const answering = byAge.filter(member => metadataOf(member).computes !== true)
  const allReport = byAge.every(member => metadataOf(member).isCutOff !== undefined)
  return answering.find(member => allReport && metadataOf(member).isCutOff === false) ?? answering[0] ?? byAge[0]
}
const mayVote = (member: Pick<MemberStatus, 'about'>): boolean => metadataOf(member).hosts !== false
const isDeclaration = (effect: MembershipEffect): boolean => effect.kind === 'changed' && effect.why === DECLARED_DOWN

function expected(id: NodeId): { name: string; incarnation: number } {
  const at = id.lastIndexOf('~')
  return { name: id.slice(0, at), incarnation: Number.parseInt(id.slice(at + 1), 36) }
}

function whyFailed(failures: readonly HandshakeFailure[]): {
  why: NotConnected
  reason?: string
} {
  const last = failures.findLast(({ reason }) => reason === 'turned-away') ?? failures.at(-1)
  const reason = last?.refusal?.message ?? last?.message ?? 'it has no address'
  switch (last?.refusal?.reason) {
    case 'declared-down':
      return { why: 'expelled', reason }
    case 'other-node':
      return { why: 'replaced', reason }
    case 'self':
      return { why: 'self' }
    case 'version':
      return { why: 'incompatible', reason }
    case 'busy':
    case 'late':
    case 'duplicate':
      return { why: 'unreachable', reason }
    case undefined:
      break
    default:
      return { why: 'rejected', reason }
  }
  const refused = failures.length > 0 && failures.every(({ reason }) => reason === 'refused')
  return { why: refused ? 'refused' : 'unreachable', reason }
}

/** Returns a member's failure domains: its zone, and its machine as far as that is known. */
export function placesOf(member: Pick<MemberStatus, 'about' | 'addresses'>): readonly [zone: string, machine: string] {
  const { zone, machine = '' } = metadataOf(member)
  const hosts = member.addresses.flatMap(address => /^(?:tcp|psk):\/\/(.*):\d+$/.exec(address)?.[1] ?? [])
  return [zone, hosts[0] ?? machine]
}

/** Returns a member's decoded metadata, or an empty one if it is invalid. */
function metadataOf({ about }: Pick<MemberStatus, 'about'>): NodeMetadataWire {
  const known = metadataCache.get(about)
  if (known !== undefined) return known
  const found = decodeMetadata(about)
  metadataCache.set(about, found)
  return found
}
const metadataCache = new WeakMap<Uint8Array, NodeMetadataWire>()
function decodeMetadata(about: Uint8Array): NodeMetadataWire {
  try {
    const reported = JSON.parse(new TextDecoder().decode(about)) as Partial<NodeMetadataWire>
    const { threads, behaviors, zone, computes, isCutOff, hosts, machine } = reported
    const isValid =
      Array.isArray(threads) &&
      threads.length <= MAX_REPORTED_THREADS &&
      threads.every(
        one => Array.isArray(one) && one.length === 2 && one.every(n => Number.isSafeInteger(n) && n >= 0),
      ) &&
      Array.isArray(behaviors) &&
      behaviors.every(name => typeof name === 'string') &&
      typeof zone === 'string'
    if (isValid)
      return {
        threads: threads as NodeMetadataWire['threads'],
        behaviors,
        zone,
        computes: computes === true,
        ...(typeof isCutOff === 'boolean' && { isCutOff }),
        ...(hosts === false && { hosts }),
        ...(typeof machine === 'string' && { machine }),
      }
  } catch {
    // Invalid metadata counts as empty.
  }
  return { threads: [], behaviors: [], zone: '' }
}
export function encodeMetadata(about: NodeMetadataWire): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(about))
}
