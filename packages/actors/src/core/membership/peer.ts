// This node's state for one other node: the connection, the times of contact, and the leases in both directions.
//
// While a lease lasts, its grantor decides nothing without its holder. For the holder it starts when the requesting
// heartbeat was sent. For the grantor it starts on receipt, and lasts a margin longer. So it expires for the holder
// first, if the clocks drift by less than the margin. A "distant" peer is monitored only through the voters' reports.
//
// Invariants:
// - Leases run in real time, even while this process is paused. Only silence is excused.
// - A peer that does not receive this node's heartbeats counts as silent, since nothing can be decided with it.
// - After a pause, this node reads the pending messages before it counts any peer as silent.
import type { NotConnected } from './events.ts'
import { FailureDetector } from './failure-detector.ts'
import type { MembershipTimes } from './times.ts'
import type { HeartbeatWire } from './messages.ts'
import { compareIds, type NodeId } from './membership-view.ts'

const NO_AGES: ReadonlyMap<NodeId, number> = new Map()

export class MemberPeer {
  readonly id: NodeId
  readonly #times: MembershipTimes
  readonly detector: FailureDetector
  connected = false
  /** True if this incarnation was ever connected. If its address then refuses a connection, it has ended. */
  wasConnected = false
  dialing = false
  /** When to dial the peer again. */
  retryAt: number
  #backoff = 0
  /** The timestamp of the peer's newest heartbeat, on its clock; and when that arrived here. */
  at = -1
  #receivedAt = 0
  /** True if this node has granted the peer a lease in answer to its newest heartbeat. */
  #grants = false
  /** When this node sent the newest heartbeat that the peer has received. */
  reached: number
  /** Since when the peer's heartbeats have arrived without a gap. */
  #steadySince: number
  /** When the lease that this node holds from the peer expires; and when the lease granted to the peer expires. */
  lease = 0
  granted = 0
  /**
   * When the majority of leases that the peer holds expires, by this node's clock; 0 if it has none. Until then, this
   * node may count the peer's quorum as its own.
   */
  quorum = 0
  /**
   * Gossip progress: the last of the peer's member table changes that this node has merged, and the last of this node's
   * that the peer has, as sequence numbers.
   */
  mergedVersion = 0
  ackedVersion = 0
  number = 0
  cluster: NodeId = ''
  founds = false
  /** True if the peer supports this node as the founder of a new cluster, and so counts toward the `expect` setting. */
  supports = false
  /** True if this node's address is one of the peer's seeds. */
  lists = false
  /** True once the peer has received a heartbeat from this node. */
  knows = false
  ages: ReadonlyMap<NodeId, number> = NO_AGES
  /** True if the peer knows a cluster's membership, but has no quorum. */
  isStalled = false
  /** When the peer last reported that it reaches the store. */
  hadStoreAt = -Infinity
  /** True once the peer has been notified that its name is taken. */
  wasRefused = false
  /** True if this node and the peer exchange no regular heartbeats, because at least one of them does not vote. */
  isDistant = false
  /** The last known contact with the peer: by this node, by a voter that reported it first-hand, and by any node. */
  directContact: number
  reportedContact: number
  #lastKnownContact: number
  /** When the oldest heartbeat was sent that the peer has not confirmed yet. */
  #unconfirmedSince: number | undefined
  /** Since when the peer has owed an acknowledgement for data sent to it. */
  #neededSince: number | undefined

  /** The younger node dials first, so that there is only one connection. The older node dials if none arrives. */
  constructor(id: NodeId, self: NodeId, times: MembershipTimes, now: number) {
    this.id = id
    this.#times = times
    this.detector = new FailureDetector(times, now)
    this.reached = now
    this.#steadySince = now
    this.directContact = this.reportedContact = this.#lastKnownContact = now
    this.retryAt = compareIds(self, id) > 0 ? now : now + times.retry[1]
  }

  connect(now: number): void {
    if (!this.wasConnected) this.#resetSilence(now)
    this.connected = true
    this.wasConnected = true
    this.dialing = false
    this.#backoff = 0
  }
  #resetSilence(now: number): void {
    this.detector.heard(now)
    this.reached = Math.max(this.reached, now)
  }
  close(now: number): void {
    if (this.connected) this.detector.cut()
    this.connected = false
    if (!this.dialing) this.retryAt = now
  }
  dial(): void {
    this.dialing = true
  }
  failed(now: number): void {
    const [first, longest] = this.#times.retry
    this.dialing = false
    this.#backoff = Math.min(longest, this.#backoff === 0 ? first : 2 * this.#backoff)
    this.retryAt = now + this.#backoff
  }

  /** Records a heartbeat from the peer. Returns false if it is older than the last one. */
  onHeartbeat(beat: HeartbeatWire, now: number): boolean {
    if (beat.at <= this.at) return false
    this.at = beat.at
    this.#receivedAt = now
    this.#grants = false
    if (this.detector.silence(now) >= this.detector.limit) this.#steadySince = now
    this.detector.heard(now)
    this.reached = Math.max(this.reached, Math.min(beat.heard, now))
    if (beat.heard >= (this.#unconfirmedSince ?? 0)) this.#unconfirmedSince = undefined
    this.directContact = Math.max(this.directContact, now - Math.max(0, this.#unreached(now)))
    this.#lastKnownContact = Math.max(this.#lastKnownContact, this.directContact)
    this.ackedVersion = beat.seen
    this.number = beat.number
    this.cluster = beat.cluster
    this.founds = beat.founds
    // a node that has a view backs no particular founder, so it counts for any
    this.supports = beat.supports ?? true
    this.lists = beat.lists
    this.knows ||= beat.heard >= 0
    this.ages = beat.ages.length === 0 ? NO_AGES : new Map(beat.ages)
    this.isStalled = beat.isStalled === true
    if (beat.hasStore) this.hadStoreAt = now
    return true
  }
  /** Records that a voter had contact with the peer at time `at`. `isFirstHand`: the reporting voter itself had it. */
  onReport(at: number, isFirstHand: boolean): void {
    if (isFirstHand) this.reportedContact = Math.max(this.reportedContact, at)
    this.#learn(Math.max(this.#lastKnownContact, at))
  }
  /**
   * On a non-voter: adopts a voter's time of last contact with the peer, even if it is earlier than the known one, but
   * never before this node's own last direct contact.
   */
  correct(at: number): void {
    this.#learn(Math.max(this.directContact, at))
  }
  #learn(known: number): void {
    this.#lastKnownContact = known
    if (this.connected && known > this.detector.last) this.detector.heard(known)
  }
  /**
   * Sets whether the peer is monitored only through voters' reports. Returns true if regular heartbeats must start now.
   */
  setDistant(isDistant: boolean, now: number): boolean {
    const begins = this.isDistant && !isDistant
    if (begins) this.reached = this.#steadySince = now
    if (isDistant && !this.isDistant) this.#unconfirmedSince = undefined
    this.isDistant = isDistant
    return begins
  }
  /**
   * Sets whether the peer has unacknowledged data. If so, it must answer heartbeats itself, as voters' reports are not
   * enough.
   */
  need(isNeeded: boolean, now: number): void {
    this.#neededSince = isNeeded ? (this.#neededSince ?? now) : undefined
  }
  get isNeeded(): boolean {
    return this.#neededSince !== undefined
  }
  /**
   * Records, from the heartbeat of a peer in this cluster, the lease that it grants this node, and how long its own
   * quorum lasts.
   */
  trust({ echo, heard, quorum }: HeartbeatWire, now: number): void {
    if (echo >= 0) this.lease = Math.max(this.lease, Math.min(echo, now) + this.#times.lease)
    this.quorum = quorum > 0 && heard >= 0 ? Math.min(heard, now) + quorum : 0
  }
  /**
   * Grants a lease for the peer's newest heartbeat, provided that the peer receives this node's. A lease is never
   * revoked.
   */
  grant(now: number): void {
    const unheard = this.isDistant ? now - (this.#unconfirmedSince ?? now) : now - this.reached
    if (this.#grants || unheard >= this.#times.lease) return
    this.#grants = true
    this.granted = this.#receivedAt + this.#times.lease + this.#times.margin
  }
  /** The timestamp to echo to the peer, which grants it a lease for its newest heartbeat; -1 if no lease is granted. */
  get echo(): number {
    return this.#grants ? this.at : -1
  }

  excuse(ms: number): void {
    this.detector.excuse(ms)
    this.reached += ms
    this.#steadySince += ms
    if (this.#unconfirmedSince !== undefined) this.#unconfirmedSince += ms
    this.directContact += ms
    this.reportedContact += ms
    this.#lastKnownContact += ms
    if (this.#neededSince !== undefined) this.#neededSince += ms
  }
  /**
   * The ms since the last two-way contact with the peer. Without regular heartbeats: since any node had contact with
   * it.
   */
  silence(now: number): number {
    if (this.isDistant) return Math.max(0, now - this.#lastKnownContact)
    return Math.max(this.detector.silence(now), this.#unreached(now))
  }
  /**
   * The ms of silence that the failure detector judges the peer by. Unlike `silence`, it includes the time in which a
   * peer with unacknowledged data has not answered this node, even if others reach it.
   */
  absence(now: number): number {
    const unanswered =
      this.isDistant && this.#neededSince !== undefined ? now - Math.max(this.#receivedAt, this.#neededSince) : 0
    return Math.max(this.silence(now), unanswered)
  }
  /**
   * Updates whether the peer is suspected, and returns true if that has changed. A peer known only from voters' reports
   * gets two more heartbeat intervals.
   */
  judge(now: number): boolean {
    return this.detector.judge(now, this.absence(now) - (this.isDistant ? 2 * this.#times.every : 0)) !== undefined
  }
  /**
   * The ms for which the peer has not confirmed this node's heartbeats, minus a round trip. Without regular heartbeats,
   * it counts from the first unconfirmed one.
   */
  #unreached(now: number): number {
    const since = this.isDistant ? (this.#unconfirmedSince ?? now) : Math.max(this.reached, this.#steadySince)
    return now - since - 2 * this.#times.every
  }
  /** Records that a heartbeat with timestamp `at` is sent to the peer. */
  onSent(at: number): void {
    this.#unconfirmedSince ??= at
  }
  /** The ms since the peer last had contact with the voter `id`, as far as this node knows. */
  age(id: NodeId, now: number): number {
    return (this.ages.get(id) ?? 0) + this.detector.silence(now)
  }
}

/** Returns the reason for which a failed `connect` proves that a peer has ended, if it does. */
export function evidenceOfEnd({ connected, wasConnected }: MemberPeer, why: NotConnected): string | undefined {
  if (connected || !(why === 'replaced' || (why === 'refused' && wasConnected))) return undefined
  return `its connection closed, and ${why === 'refused' ? 'nobody' : 'another'} answers there`
}
