// Tracks a node's seed addresses, and decides whether the node may found a cluster.
//
// Among nodes that start together with the same seeds, the oldest founds the cluster. Each node listens before it
// dials, so of any two at least one finds the other. So there is one founder, as long as they reach each other.
//
// Invariants:
// - A node founds a cluster only if its own address is a seed, or if it and a seed list each other.
// - Two nodes that list only a third do not dial each other. So a node that is not its own seed needs its seeds' support.
// - A node may recognize its own address only by dialing itself. Until all seeds are identified, it counts as a
//   candidate.
// - With an expected size, a node founds a cluster only while that many nodes support it.
// - A node founds no cluster while a seed runs an incompatible release, since the two clusters could never merge.
// - A remembered member is dialed like a seed until this node is admitted, but gives no right to found a cluster.
import type { MembershipEffect, MembershipSettings, NotConnected } from './events.ts'
import type { MemberPeer } from './peer/peer.ts'
import { compareIds, nameOf, type NodeId } from './membership-view.ts'
import type { MembershipTimes } from './times.ts'
import { backoffMs } from '../../client/backoff.ts'

/** A remembered member may be gone for good, so it counts as absent after this many failed dials, about 1 s. */
const MAX_REMEMBERED_FAILURES = 5

interface Seed {
  /** True if the address is not in `join`, but is that of a member from an earlier run. */
  isRemembered: boolean
  id: NodeId | undefined
  dialing: boolean
  retryAt: number
  retries: number
  /** True if no other node listened at the address on the last attempt. */
  absent: boolean
  /** True if a node of an incompatible release answered at the address on the last attempt. */
  isIncompatible: boolean
  /** True if the address is known not to be this node's own. */
  isForeign: boolean
  /**
   * True if dialing this seed address reached this node itself. Behind a load balancer, another node may answer next
   * time.
   */
  isSelf: boolean
  /** Why the last attempt to connect failed. */
  reason: string
}

export class Seeds {
  readonly #self: NodeId
  readonly #times: MembershipTimes
  readonly #seeds = new Map<string, Seed>()
  readonly #ownAddresses: readonly string[]
  readonly #remembered: readonly string[]
  readonly #expect: number
  /** False if this node takes no part in founding a cluster. */
  readonly #mayVote: boolean
  readonly #start: number
  /**
   * When the newest seed was added. The time that seeds get to answer before this node founds a cluster counts from
   * here.
   */
  #addedAt = -Infinity
  /** The node that this node last supported as the founder, and when. */
  #supported: { readonly id: NodeId; readonly at: number } | undefined
  /** True if this node may found a cluster without a seed's support. */
  #isOwnSeed: boolean
  /** True if this node and one of its seeds list each other. */
  #isListedBySeed = false
  /** True if this node was started without seeds. */
  readonly isAlone: boolean

  constructor(self: NodeId, settings: MembershipSettings, times: MembershipTimes, now: number) {
    const { addresses, join, remembered = [], expect = 1 } = settings
    this.#mayVote = settings.mayVote?.(settings) ?? true
    this.#self = self
    this.#ownAddresses = addresses
    this.#remembered = remembered
    this.#expect = expect
    this.#times = times
    this.#start = now
    this.isAlone = join.length === 0
    this.#isOwnSeed = this.isAlone
    this.update(join, now)
  }

  /** True if this node is allowed to found a cluster. */
  get isEligible(): boolean {
    return this.#isOwnSeed || this.#isListedBySeed
  }
  /** Replaces the seed addresses, and keeps the state of those that remain. */
  update(join: readonly string[], now: number): void {
    this.#isOwnSeed ||= join.some(address => this.#ownAddresses.includes(address))
    for (const [address, seed] of this.#seeds) {
      seed.isRemembered = !join.includes(address)
      if (seed.isRemembered && !this.#remembered.includes(address)) this.#seeds.delete(address)
    }
    for (const address of [...join, ...this.#remembered]) {
      if (this.#ownAddresses.includes(address) || this.#seeds.has(address)) continue
      this.#addedAt = now
      this.#seeds.set(address, {
        isRemembered: !join.includes(address),
        id: undefined,
        dialing: false,
        retryAt: now,
        retries: 0,
        absent: false,
        isIncompatible: false,
        isForeign: false,
        isSelf: false,
        reason: 'nobody has answered yet',
      })
    }
  }

  has(id: NodeId): boolean {
    return [...this.#seeds.values()].some(seed => seed.id === id && !seed.isRemembered)
  }
  /** Records that no other node exists, so this node may found a cluster. */
  alone(): void {
    this.#isOwnSeed = true
    for (const seed of this.#seeds.values()) seed.absent = true
  }
  /** Records that node `id` has this node among its seeds. */
  listedBy(id: NodeId): void {
    this.#isListedBySeed ||= this.has(id)
  }
  connected(address: string, id: NodeId): void {
    const seed = this.#seeds.get(address)
    if (seed) Object.assign(seed, { id, dialing: false, absent: false, isForeign: true, isSelf: false, retries: 0 })
  }
  failed(address: string, why: NotConnected, reason: string, now: number): void {
    const seed = this.#seeds.get(address)
    if (seed === undefined) return
    if (why === 'self') {
      this.#isOwnSeed ||= !seed.isRemembered
      Object.assign(seed, { dialing: false, absent: true, isSelf: true, retryAt: now + this.#times.retry[1] })
      return
    }
    const isIncompatible = why === 'incompatible'
    const isGivenUp = seed.isRemembered && !isIncompatible && seed.retries + 1 >= MAX_REMEMBERED_FAILURES
    const absent = why === 'refused' || isGivenUp
    const [first, longest] = this.#times.retry
    const retryAt = now + backoffMs(first, seed.retries++, longest)
    Object.assign(seed, { id: undefined, dialing: false, absent, isIncompatible, reason, retryAt })
    seed.isForeign ||= why !== 'unreachable' // a refusal shows that the seed is not this node's own address
  }

  /**
   * Dials the seeds that are not connected. An admitted member does so rarely, only to find a separately founded
   * cluster.
   */
  *dial(linked: (id: NodeId) => boolean, member: boolean, now: number): Generator<MembershipEffect> {
    for (const [address, seed] of this.#seeds) {
      if (member && (seed.isSelf || seed.isRemembered)) continue
      if (seed.id !== undefined && !linked(seed.id)) Object.assign(seed, { id: undefined, retryAt: now })
      if (seed.id !== undefined || seed.dialing || now < seed.retryAt + (member ? this.#times.found : 0)) continue
      seed.dialing = true
      yield { kind: 'connect', address, addresses: [address] }
    }
  }

  /** True if this node is a candidate for founding a cluster, as far as it knows yet. */
  founds(now: number): boolean {
    if (!this.#mayVote) return false
    if (this.isEligible) return true
    const mayBeSelf = (seed: Seed): boolean => !seed.isForeign && !seed.isRemembered
    return now - this.#start < this.#times.found && [...this.#seeds.values()].some(mayBeSelf)
  }
  /** True if this node may found a cluster now: no other node has founded one, and no older node is a candidate. */
  mayFound(
    peers: ReadonlyMap<NodeId, MemberPeer>,
    ended: (id: NodeId) => boolean,
    mayVote: (id: NodeId) => boolean,
    now: number,
  ): boolean {
    if (!this.isEligible || !this.#mayVote) return false
    for (const peer of peers.values()) {
      if (ended(peer.id)) continue
      // A peer that has this node as a seed, and is a seed of this node, is about to learn that it may found a cluster.
      const founds = peer.last.founds || (peer.last.lists && this.has(peer.id) && mayVote(peer.id))
      if (peer.last.cluster !== '' || (founds && compareIds(peer.id, this.#self) < 0)) return false
      const needsSupport = !this.#isOwnSeed && this.has(peer.id) && mayVote(peer.id)
      if (needsSupport && !peer.last.supports) return false
    }
    if (this.#expect > 1) {
      const supporters = [...peers.values()].filter(peer => peer.last.supports && isInTouch(peer))
      if (this.#isPledged(now) || this.#countWith(supporters) < this.#expect) return false
    }
    return ![...this.#seeds.values()].some(seed => this.#awaits(seed, peers, now))
  }
  /** True if the node at this seed may still report a running cluster. */
  #awaits(seed: Seed, peers: ReadonlyMap<NodeId, MemberPeer>, now: number): boolean {
    if (seed.absent) return false
    if (seed.id === undefined) return seed.isIncompatible || now - this.#addedAt < this.#times.found
    const last = peers.get(seed.id)?.last
    return last === undefined || last.at < 0 || !last.knows
  }

  /**
   * Returns the other node that this one supports as the founder: the oldest reachable candidate. Before it switches,
   * it supports no node for the duration of a lease, so that two partitioned candidates cannot both count it.
   */
  favorite(peers: ReadonlyMap<NodeId, MemberPeer>, now: number): NodeId | undefined {
    if (!this.#mayVote) return undefined
    // The candidate may have stopped earlier than this node, and not remember the same members.
    if ([...this.#seeds.values()].some(seed => seed.isRemembered && this.#awaits(seed, peers, now))) return undefined
    let oldest = this.founds(now) ? this.#self : undefined
    for (const peer of peers.values()) {
      if (peer.last.founds && isInTouch(peer) && (oldest === undefined || compareIds(peer.id, oldest) < 0))
        oldest = peer.id
    }
    if (oldest === undefined || oldest === this.#self) return undefined
    if (oldest !== this.#supported?.id && this.#isPledged(now)) return undefined
    this.#supported = { id: oldest, at: now }
    return oldest
  }
  #isPledged(now: number): boolean {
    return this.#supported !== undefined && now < this.#supported.at + this.#times.lease + this.#times.margin
  }
  /** Counts the distinct node names among these peers and this node. */
  #countWith(peers: readonly MemberPeer[]): number {
    return new Set([this.#self, ...peers.map(({ id }) => id)].map(nameOf)).size
  }

  /** Explains for each seed, in human-readable form, why it has not led to admission yet. */
  obstacles(peers: ReadonlyMap<NodeId, MemberPeer>): string {
    const others = [...this.#seeds].filter(([, { isSelf }]) => !isSelf)
    const all = others.map(([address, { id, reason }]) => {
      return `${address}: ${id === undefined ? reason : obstacleAt(peers.get(id), nameOf(id))}`
    })
    if (!this.#mayVote) return [...all, ONLY_JOINS].join('; ')
    const met = [...peers.values()].filter(({ last: { at } }) => at >= 0)
    const isStuck = met.length > 0 && !this.isEligible && !met.some(({ last }) => last.cluster !== '' || last.founds)
    const count = this.#countWith(met.filter(isInTouch))
    if (count < this.#expect && met.every(({ last }) => last.cluster === ''))
      all.push(`only ${count} of the ${this.#expect} nodes that expect asks for are in touch, so none starts a cluster`)
    return [...all, ...(isStuck ? [NO_FOUNDER] : [])].join('; ')
  }
}

const isInTouch = (peer: MemberPeer): boolean => peer.connected && peer.last.knows && !peer.detector.suspected

const ONLY_JOINS = 'this node has hosts: false, so it needs a running node that hosts actors'
const NO_FOUNDER =
  'none of these nodes may start a cluster: start one node without join, or give each of them the addresses of all, including its own'

function obstacleAt(peer: MemberPeer | undefined, name: string): string {
  if (peer === undefined || peer.last.at < 0) return `node ${name} has not said anything yet`
  if (peer.last.cluster === '') return `node ${name} is not in a cluster itself yet`
  if (peer.leases.quorumUntil === 0)
    return `node ${name} is not in touch with a majority of its cluster, and admits no node until it is`
  return `node ${name} has not admitted this one yet`
}
