// Drives membership (core/membership/membership.ts) over the links of this process, and tells its threads and its owner
// who is there.
//
// Invariants: each effect is carried out, in order; of each connection that was asked for membership hears what became
// of it. A node that has ended has no link any more, and its threads' frames went back, before anybody here hears of
// its end.
import type { LinkRefusal } from '../../core/links/errors.ts'
import type { Peer } from '../../core/links/handshake.ts'
import { Membership } from '../../core/membership/membership.ts'
import type {
  Member,
  MembershipEffect,
  MembershipEvent,
  MembershipSettings,
  NotConnected,
} from '../../core/membership/events.ts'
import type { Fact } from '../../core/membership/members.ts'
import { forWire, membershipMessage } from '../../core/membership/messages.ts'
import { type NodeId, nodeIdOf } from '../../core/membership/roster.ts'
import type { VoteRecord } from '../../core/membership/vote-records.ts'
import { nameOf } from '../../core/peers/places.ts'
import { RELEASE_9 } from '../../core/peers/release.ts'
import type { MemberNews } from '../../core/peers/node-settings.ts'
import type { NodeInfo } from '../../core/peers/node-settings.ts'
import { assertNever } from '../../core/platform.ts'
import { travelKinds } from '../../core/thread/travel-kinds.ts'
import type { Codec } from '../codec/codec.ts'
import { CutDetector } from './cut-detector.ts'
import type { KnownNodes } from './known-nodes.ts'
import type { VoteFile } from './vote-file.ts'
import type { Hub } from './hub.ts'
import type { Lease } from '../lanes/lease.ts'
import type { Link } from '../net/link.ts'
import type { GreetingFailure } from '../net/greeting.ts'
import type { Dialed, Links } from '../net/links.ts'
import { WireScan } from '../codec/wire-scan.ts'

/** What a node tells of itself: its threads that take actors, with how many each has, and its behaviors. */
export interface About {
  readonly threads: readonly (readonly [thread: number, actors: number])[]
  readonly behaviors: readonly string[]
  readonly zone: string
  /** Its first thread computes, and answers nobody. Nodes of the first release do not say so. */
  readonly computes?: boolean
  /** It cannot reach some member (cut-detector.ts). Nodes of earlier releases leave this out. */
  readonly isCutOff?: boolean
  /** Its machine, where its addresses do not tell that. Nodes of earlier releases do not say so. */
  readonly machine?: string
}

export interface MembersParts {
  readonly hub: Hub
  readonly links: Links
  readonly codec: Codec
  readonly lease: Lease
  /** Where it notes who is there, if it has a place for that. */
  readonly known: KnownNodes | undefined
  /** Undefined: this node stores no votes. */
  readonly votes: VoteFile | undefined
  now(): number
  news(news: MemberNews): void
}

interface Told {
  readonly about: Uint8Array
  readonly state: string
  readonly release: number
  readonly text: string
}
/** ms for which frames wait for a node that nobody knows: it ended before this one came. */
const UNKNOWN = 5_000
const MOST_TOLD = 1_024

export class HubMembers {
  readonly #parts: MembersParts
  readonly #membership: Membership
  readonly #scan = new WireScan(travelKinds)
  readonly #cuts = new CutDetector()
  /** By node: what the threads here were told of it, and from what. */
  readonly #told = new Map<string, Told>()
  /** By what members tell of themselves. */
  readonly #places = new WeakMap<Uint8Array, readonly string[]>()
  /** For whom something waits. */
  #needed: ReadonlySet<NodeId> = new Set()
  #senior: string | undefined
  /** What was told of why this node is no member yet. */
  #waits: string | undefined

  constructor(settings: MembershipSettings, parts: MembersParts) {
    this.#parts = parts
    const placesOf = (member: Fact): readonly string[] => this.#placesOf(member)
    this.#membership = new Membership({ placesOf, records: parts.votes?.earlier, ...settings }, parts.now())
  }

  #placesOf(member: Fact): readonly string[] {
    let places = this.#places.get(member.about)
    if (places === undefined) this.#places.set(member.about, (places = placesOf(member)))
    return places
  }

  /** How many members there are. */
  get count(): number {
    return this.#membership.roster?.members.length ?? 1
  }
  step(event: MembershipEvent): void {
    const now = this.#parts.now()
    const effects = this.#membership.step(event, now)
    this.#parts.lease.renew(this.#membership.quorumUntil(now), now)
    for (const effect of effects) this.#do(effect)
  }
  /** Whether this node has had a quorum, but no connection to some member, for several seconds. */
  checkCutOff(): boolean {
    const now = this.#parts.now()
    const members = this.#membership.quorumUntil(now) > now ? this.#membership.members() : []
    const others = members.filter(({ id, seniority }) => seniority !== undefined && id !== this.#membership.id)
    const unlinked = others.map(({ id }) => id).filter(id => this.#parts.links.get(id as never)?.attached !== true)
    return this.#cuts.check(unlinked, now)
  }
  /** Whether this node may say that it has left. */
  get mayGo(): boolean {
    return this.#membership.mayGo(this.#parts.now())
  }
  tick(): void {
    this.#need()
    this.step({ kind: 'tick' })
    this.#tellAbout()
    const { hub, now, news } = this.#parts
    const why = this.#membership.obstacles()
    if (why !== undefined && why !== this.#waits) news({ kind: 'waits', why })
    this.#waits = why
    for (const peer of hub.peers()) {
      if (peer.over || !peer.waits) continue
      peer.since ??= now()
      if (this.#isEarlierLife(peer.id)) hub.end(peer.id, 'it was an earlier life of this node')
      else if (now() - peer.since >= UNKNOWN && !this.#membership.members().some(({ id }) => id === peer.id))
        hub.end(peer.id, 'it is not a member of this cluster')
    }
  }
  /** Nodes seldom speak where they have nothing to say: whoever has not confirmed something is to show that it is there. */
  #need(): void {
    const waiting = [...this.#parts.links.all()].filter(({ attached, pending }) => attached && pending > 0)
    const ids = new Set<NodeId>(waiting.map(({ id }) => id))
    if (ids.size === this.#needed.size && ids.isSubsetOf(this.#needed)) return
    this.#needed = ids
    this.step({ kind: 'needed', ids })
  }
  /** Of this node's name: nobody would have taken it in before that one had ended. */
  #isEarlierLife(id: string): boolean {
    const { id: self } = this.#membership
    if (id === self || nameOf(id) !== nameOf(self)) return false
    return this.#membership.members().some(one => one.id === self && one.state !== 'joining')
  }

  // ── links ─────────────────────────────────────────────────────────────────────────────────────────────────────

  admit(peer: Peer): LinkRefusal | undefined {
    const objection = this.#membership.objection(nodeIdOf(peer.name, peer.incarnation), peer.release < RELEASE_9)
    if (objection === undefined) return undefined
    return { reason: objection.kind === 'expelled' ? 'declared-down' : 'name-taken', message: objection.why }
  }
  /**
   * Whoever has dialed may say that this node is down. That is all that it hears where it knows no address of the others,
   * as in a cluster that was founded apart, and their first word of it was lost.
   */
  turnedAway({ refusal, trusted, peer }: GreetingFailure): void {
    if (refusal?.reason !== 'found-down' || trusted !== true || peer === undefined) return
    this.step({ kind: 'failed', id: nodeIdOf(peer.name, peer.incarnation), why: 'expelled', reason: refusal.message })
  }
  beat(link: Link, bytes: Uint8Array, start: number, end: number): void {
    const nobody = { place: () => false, protocol: () => false }
    this.#scan.body(bytes, start, end, nobody)
    const message = membershipMessage(this.#parts.codec.decode(bytes, start, end, undefined))
    this.step({ kind: 'received', from: link.id as unknown as NodeId, message })
  }

  #do(effect: MembershipEffect): void {
    const { links, codec, news } = this.#parts
    switch (effect.kind) {
      case 'send': {
        const link = links.get(effect.to as never)
        if (link === undefined || !link.attached) return
        const { bytes, start, end } = codec.packWire(forWire(effect.message))
        return link.beat(bytes.subarray(start, end))
      }
      case 'connect':
        return this.#connect(effect.id, effect.address, effect.addresses, [])
      case 'disconnect':
        return this.#disconnect(effect)
      case 'store':
        return void this.#store(effect.record)
      case 'changed':
        return this.#changed(effect)
      case 'majority':
        return news({ kind: 'majority', heard: effect.heard, of: effect.of })
      case 'minority':
        return news({ kind: 'minority', heard: effect.heard, of: effect.of, why: effect.why })
      case 'expelled':
        return news({ kind: 'expelled', by: effect.by, why: effect.why, others: this.#others })
      case 'refused':
        return news({ kind: 'refused', why: effect.why })
      default:
        return assertNever(effect)
    }
  }

  async #store(record: VoteRecord): Promise<void> {
    if (await this.#parts.votes!.store(record)) this.step({ kind: 'stored', record })
  }

  get #others(): string[] {
    const living = this.#membership.members().filter(({ id, state }) => id !== this.#membership.id && !hasEnded(state))
    return living.flatMap(({ addresses }) => addresses)
  }

  /** Somebody is there who may be a stranger, or in a cluster that was founded apart. The address has the node's id. */
  meet(address: string): void {
    const id = address.slice(address.indexOf(':') + 1)
    if (this.#parts.links.get(id as never)?.attached !== true) this.#connect(id, undefined, [address], [])
  }
  /** Tries one address after the other. */
  #connect(
    id: NodeId | undefined,
    address: string | undefined,
    addresses: readonly string[],
    failures: readonly GreetingFailure[],
  ): void {
    const next = addresses[failures.length]
    const asked = { ...(id !== undefined && { id }), ...(address !== undefined && { address }) }
    if (next === undefined) return this.step({ kind: 'failed', ...asked, ...whyFailed(failures) })
    const done = (dialed: Dialed): void => {
      if (dialed.kind === 'failed') return this.#connect(id, address, addresses, [...failures, this.#ownedUp(dialed)])
      this.step({
        kind: 'connected',
        id: dialed.link.id as unknown as NodeId,
        ...(address !== undefined && { address }),
      })
    }
    try {
      this.#parts.links.dial(next, done, id === undefined ? undefined : expected(id))
    } catch (error) {
      this.#connect(id, address, addresses, [...failures, { reason: 'error', message: (error as Error).message }])
    }
  }
  /** Where this node itself would not have the other one, that is nothing that the other one has said. */
  #ownedUp(failure: GreetingFailure): GreetingFailure {
    const { peer, refusal, trusted } = failure
    const own = peer !== undefined && this.#parts.hub.peer(nodeIdOf(peer.name, peer.incarnation)).over
    const doubtful = refusal?.reason === 'declared-down' && trusted !== true
    return own || doubtful ? { reason: 'error', message: failure.message } : failure
  }
  #disconnect({ id, why, mayReturn }: Extract<MembershipEffect, { kind: 'disconnect' }>): void {
    const { hub, links } = this.#parts
    const member = this.#membership.members().find(one => one.id === id)
    if (mayReturn === true || (member !== undefined && !hasEnded(member.state))) return links.get(id as never)?.cut()
    links.giveUp(expected(id))
    hub.end(id, why)
  }

  /** It has sent what makes no sense, and that is lost: nothing of it is taken or sent any more. */
  garbled(link: Link, why: string): void {
    this.#parts.links.giveUp(link.peer)
    this.#parts.hub.end(link.id, why)
  }

  // ── who is there ──────────────────────────────────────────────────────────────────────────────────────────────

  #changed({ member, from, to, why }: Extract<MembershipEffect, { kind: 'changed' }>): void {
    const { hub, links, news } = this.#parts
    const self = member.id === this.#membership.id
    if (!self && to === 'up') this.#parts.known?.isUp(member.name, member.addresses)
    if (!self && to === 'left') this.#parts.known?.hasLeft(member.name)
    if (!self && hasEnded(to)) {
      links.giveUp(expected(member.id))
      if (from === undefined) hub.endedBefore(member.id, why, to === 'left')
      else hub.end(member.id, why, to === 'left')
    }
    this.#tellAbout()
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
  #infoOf(member: Member, state: NodeInfo['state']): NodeInfo {
    return { id: member.id, state, release: this.#releaseOf(member.id), ...aboutOf(member) }
  }
  #releaseOf(id: NodeId): number {
    return this.#parts.links.get(id as never)?.peer.release ?? 0
  }
  /** Tells the threads here what is new about other nodes. */
  #tellAbout(): void {
    const { hub } = this.#parts
    const members = this.#membership.members()
    for (const member of members) {
      if (member.id === this.#membership.id || hasEnded(member.state)) continue
      const { about, state } = member
      const told = this.#told.get(member.id)
      const release = this.#releaseOf(member.id)
      if (told?.about === about && told.state === state && told.release === release) continue
      const info = this.#infoOf(member, state)
      const text = JSON.stringify(info)
      this.#told.set(member.id, { about, state, release, text })
      if (told?.text === text) continue
      hub.peer(member.id).since = -1
      hub.tellOf(info)
    }
    const senior = seniorOf(members)?.id
    if (senior === undefined || senior === this.#senior) return
    this.#senior = senior
    hub.tellKeeper(senior)
  }
  /** A thread here has just begun: it hears of all. */
  tellAgain(): void {
    this.#told.clear()
    this.#senior = undefined
    this.#tellAbout()
  }
}

/**
 * The node that has been there longest, of those whose first thread can answer; where none can, of all. One that reaches
 * all members comes first, unless a node of an earlier release is there, which would choose another one.
 */
export function seniorOf(members: readonly Member[]): Member | undefined {
  const admitted = members.filter(({ seniority }) => seniority !== undefined)
  const byAge = admitted.toSorted((one, two) => one.seniority! - two.seniority!)
  const answering = byAge.filter(member => aboutOf(member).computes !== true)
  const allReport = byAge.every(member => aboutOf(member).isCutOff !== undefined)
  return answering.find(member => allReport && aboutOf(member).isCutOff === false) ?? answering[0] ?? byAge[0]
}
const hasEnded = (state: string): boolean => state === 'down' || state === 'left'

function expected(id: NodeId): { name: string; incarnation: number } {
  const at = id.lastIndexOf('~')
  return { name: id.slice(0, at), incarnation: Number.parseInt(id.slice(at + 1), 36) }
}

function whyFailed(failures: readonly GreetingFailure[]): {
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

/** The zone of a member, and its machine as far as anything tells. */
export function placesOf(member: Pick<Member, 'about' | 'addresses'>): readonly [zone: string, machine: string] {
  const { zone, machine = '' } = aboutOf(member)
  const hosts = member.addresses.flatMap(address => /^tcp:\/\/(.*):\d+$/.exec(address)?.[1] ?? [])
  return [zone, hosts[0] ?? machine]
}

/** What a member tells of itself, as far as it makes sense. */
function aboutOf({ about }: Pick<Member, 'about'>): About {
  const known = read.get(about)
  if (known !== undefined) return known
  const found = readAbout(about)
  read.set(about, found)
  return found
}
const read = new WeakMap<Uint8Array, About>()
function readAbout(about: Uint8Array): About {
  try {
    const told = JSON.parse(new TextDecoder().decode(about)) as Partial<About>
    const { threads, behaviors, zone, computes, isCutOff, machine } = told
    const right =
      Array.isArray(threads) &&
      threads.length <= MOST_TOLD &&
      threads.every(
        one => Array.isArray(one) && one.length === 2 && one.every(n => Number.isSafeInteger(n) && n >= 0),
      ) &&
      Array.isArray(behaviors) &&
      behaviors.every(name => typeof name === 'string') &&
      typeof zone === 'string'
    if (right)
      return {
        threads: threads as About['threads'],
        behaviors,
        zone,
        computes: computes === true,
        ...(typeof isCutOff === 'boolean' && { isCutOff }),
        ...(typeof machine === 'string' && { machine }),
      }
  } catch {
    // it tells nothing
  }
  return { threads: [], behaviors: [], zone: '' }
}
export function packAbout(about: About): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(about))
}
