// The addresses that a node was told to join at, and whether it may found a cluster there itself.
//
// Of several that start at once from one list, the one that was created first founds the cluster. A node listens before
// it asks anybody, so of any two at least one finds the other, and then one of them lets the other go first. So there is
// one founder, as long as they reach each other.
//
// Invariants: a node founds a cluster only if its own address is in its list, or it and one of that list have each other
// in theirs. Its address may be written there in another way than the node knows it, which shows when it has called
// itself there. Until it is known whose addresses those are, each counts as one that may found, so that no node goes
// ahead that should not. With an expected size, a node founds a cluster only while that many nodes support it.
import type { MembershipEffect, MembershipSettings, NotConnected } from './events.ts'
import type { Peer } from './peer.ts'
import { compareIds, nameOf, type NodeId } from './roster.ts'
import type { MembershipTimes } from './times.ts'

interface Seed {
  id: NodeId | undefined
  dialing: boolean
  retryAt: number
  backoff: number
  /** Nobody is there, or was when it was last tried. */
  absent: boolean
  /** It is known not to be this node's own. */
  others: boolean
  /** This node has answered there itself. Behind a load balancer, another node may answer the next time. */
  isSelf: boolean
  /** Why there was no connection when it was last tried. */
  reason: string
}

export class Seeds {
  readonly #self: NodeId
  readonly #times: MembershipTimes
  readonly #seeds = new Map<string, Seed>()
  readonly #own: readonly string[]
  readonly #expect: number
  readonly #start: number
  /** When the newest address was added: it gets as much time to answer as the first ones. */
  #addedAt = -Infinity
  /** Whom this node has last supported as the founder, and when. */
  #supported: { readonly id: NodeId; readonly at: number } | undefined
  /** This node is one of those who can found a cluster. */
  mine: boolean
  /** It was told to join nobody. */
  readonly isAlone: boolean

  constructor(self: NodeId, { addresses, join, expect = 1 }: MembershipSettings, times: MembershipTimes, now: number) {
    this.#self = self
    this.#own = addresses
    this.#expect = expect
    this.#times = times
    this.#start = now
    this.isAlone = join.length === 0
    this.mine = this.isAlone
    this.update(join, now)
  }

  /** Replaces the addresses, and keeps what is known of those that stay. */
  update(join: readonly string[], now: number): void {
    this.mine ||= join.some(address => this.#own.includes(address))
    for (const address of this.#seeds.keys()) if (!join.includes(address)) this.#seeds.delete(address)
    for (const address of join) {
      if (this.#own.includes(address) || this.#seeds.has(address)) continue
      this.#addedAt = now
      this.#seeds.set(address, {
        id: undefined,
        dialing: false,
        retryAt: now,
        backoff: 0,
        absent: false,
        others: false,
        isSelf: false,
        reason: 'nobody has answered yet',
      })
    }
  }

  has(id: NodeId): boolean {
    return [...this.#seeds.values()].some(seed => seed.id === id)
  }
  /** Nobody is at any of these addresses. */
  alone(): void {
    this.mine = true
    for (const seed of this.#seeds.values()) seed.absent = true
  }
  /** That node has this one in its list. */
  listedBy(id: NodeId): void {
    this.mine ||= this.has(id)
  }
  connected(address: string, id: NodeId): void {
    const seed = this.#seeds.get(address)
    if (seed) Object.assign(seed, { id, dialing: false, absent: false, others: true, isSelf: false, backoff: 0 })
  }
  failed(address: string, why: NotConnected, reason: string, now: number): void {
    const seed = this.#seeds.get(address)
    if (seed === undefined) return
    if (why === 'self') {
      this.mine = true
      Object.assign(seed, { dialing: false, absent: true, isSelf: true, retryAt: now + this.#times.retry[1] })
      return
    }
    const absent = why === 'refused'
    const [first, longest] = this.#times.retry
    const backoff = Math.min(longest, seed.backoff === 0 ? first : 2 * seed.backoff)
    Object.assign(seed, { id: undefined, dialing: false, absent, reason, backoff, retryAt: now + backoff })
    seed.others ||= why !== 'unreachable' // where this node listens, it answers
  }

  /**
   * Asks again for all that are not linked: seldom when this node is a member, to find a cluster that was founded
   * apart.
   */
  *dial(linked: (id: NodeId) => boolean, member: boolean, now: number): Generator<MembershipEffect> {
    for (const [address, seed] of this.#seeds) {
      if (seed.isSelf && member) continue
      if (seed.id !== undefined && !linked(seed.id)) Object.assign(seed, { id: undefined, retryAt: now })
      if (seed.id !== undefined || seed.dialing || now < seed.retryAt + (member ? this.#times.found : 0)) continue
      seed.dialing = true
      yield { kind: 'connect', address, addresses: [address] }
    }
  }

  /** Whether it would found one, as far as it can know yet. */
  founds(now: number): boolean {
    if (this.mine) return true
    return now - this.#start < this.#times.found && [...this.#seeds.values()].some(({ others }) => !others)
  }
  /** Whether nobody else has founded the cluster, and all others let this node do it. */
  mayFound(peers: ReadonlyMap<NodeId, Peer>, ended: (id: NodeId) => boolean, now: number): boolean {
    if (!this.mine) return false
    for (const peer of peers.values()) {
      if (ended(peer.id)) continue
      // one that has this node in its list, and is in this node's, is about to hear that it may found one
      const founds = peer.founds || (peer.lists && this.has(peer.id))
      if (peer.cluster !== '' || (founds && compareIds(peer.id, this.#self) < 0)) return false
    }
    if (this.#expect > 1) {
      const supporters = [...peers.values()].filter(peer => peer.supports && isInTouch(peer))
      if (this.#isPledged(now) || this.#countWith(supporters) < this.#expect) return false
    }
    const late = now - this.#addedAt >= this.#times.found
    for (const seed of this.#seeds.values()) {
      if (seed.absent || (late && seed.id === undefined)) continue
      const peer = seed.id === undefined ? undefined : peers.get(seed.id)
      if (peer === undefined || !(peer.at >= 0 && peer.knows)) return false
    }
    return true
  }

  /**
   * The other node that this one supports as the founder: the oldest candidate that it hears. It supports nobody for the
   * time of a lease before it changes sides, so that two candidates that cannot reach each other do not both count it.
   */
  favorite(peers: ReadonlyMap<NodeId, Peer>, now: number): NodeId | undefined {
    let oldest = this.founds(now) ? this.#self : undefined
    for (const peer of peers.values()) {
      if (peer.founds && isInTouch(peer) && (oldest === undefined || compareIds(peer.id, oldest) < 0)) oldest = peer.id
    }
    if (oldest === undefined || oldest === this.#self) return undefined
    if (oldest !== this.#supported?.id && this.#isPledged(now)) return undefined
    this.#supported = { id: oldest, at: now }
    return oldest
  }
  #isPledged(now: number): boolean {
    return this.#supported !== undefined && now < this.#supported.at + this.#times.lease + this.#times.margin
  }
  /** How many nodes of different names these peers are, together with this node. */
  #countWith(peers: readonly Peer[]): number {
    return new Set([this.#self, ...peers.map(({ id }) => id)].map(nameOf)).size
  }

  /** Why nothing has come of each address yet, for people. */
  obstacles(peers: ReadonlyMap<NodeId, Peer>): string {
    const others = [...this.#seeds].filter(([, { isSelf }]) => !isSelf)
    const all = others.map(([address, { id, reason }]) => {
      return `${address}: ${id === undefined ? reason : obstacleAt(peers.get(id), nameOf(id))}`
    })
    const met = [...peers.values()].filter(({ at }) => at >= 0)
    const isStuck = met.length > 0 && !this.mine && !met.some(({ cluster, founds }) => cluster !== '' || founds)
    const count = this.#countWith(met.filter(isInTouch))
    if (count < this.#expect && met.every(({ cluster }) => cluster === ''))
      all.push(`only ${count} of the ${this.#expect} nodes that expect asks for are in touch, so none starts a cluster`)
    return [...all, ...(isStuck ? [NO_FOUNDER] : [])].join('; ')
  }
}

const isInTouch = (peer: Peer): boolean => peer.connected && peer.knows && !peer.detector.suspected

const NO_FOUNDER =
  'none of these nodes may start a cluster: start one node without join, or give each of them the addresses of all, including its own'

function obstacleAt(peer: Peer | undefined, name: string): string {
  if (peer === undefined || peer.at < 0) return `node ${name} has not said anything yet`
  if (peer.cluster === '') return `node ${name} is not in a cluster itself yet`
  if (peer.quorum === 0)
    return `node ${name} is not in touch with a majority of its cluster, and admits no node until it is`
  return `node ${name} has not admitted this one yet`
}
