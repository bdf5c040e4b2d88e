// This node's state for one other node: its link, leases and last heartbeat, and the times of contact by which it is
// judged. A "distant" peer is monitored only through the voters' reports.
//
// Invariants:
// - A peer that does not receive this node's heartbeats counts as silent, since nothing can be decided with it.
// - After a pause, this node reads the pending messages before it counts any peer as silent.
import { FailureDetector } from '../failure-detector.ts'
import type { MembershipTimes } from '../times.ts'
import type { HeartbeatWire } from '../messages.ts'
import { compareIds, type NodeId } from '../membership-view.ts'
import { type LastHeartbeat, NO_HEARTBEAT, readHeartbeat } from './last-heartbeat.ts'
import { PeerLeases } from './leases.ts'
import { PeerLink } from './link.ts'

export class MemberPeer {
  readonly id: NodeId
  readonly #times: MembershipTimes
  readonly detector: FailureDetector
  readonly link: PeerLink
  readonly leases: PeerLeases
  last: LastHeartbeat = NO_HEARTBEAT
  /** When this node sent the newest heartbeat that the peer has received. */
  reached: number
  /** Since when the peer's heartbeats have arrived without a gap. */
  #steadySince: number
  /** The sequence number of the last change of the peer's member table that this node has merged. */
  mergedVersion = 0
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

  constructor(id: NodeId, self: NodeId, times: MembershipTimes, now: number) {
    this.id = id
    this.#times = times
    this.detector = new FailureDetector(times, now)
    this.reached = now
    this.#steadySince = now
    this.directContact = this.reportedContact = this.#lastKnownContact = now
    this.link = new PeerLink(times, compareIds(self, id) > 0, now) // the younger node dials first
    this.leases = new PeerLeases(times)
  }

  get connected(): boolean {
    return this.link.isConnected
  }
  connect(now: number): void {
    if (!this.link.wasConnected) this.#resetSilence(now)
    this.link.connect()
  }
  #resetSilence(now: number): void {
    this.detector.heard(now)
    this.reached = Math.max(this.reached, now)
  }
  close(now: number): void {
    if (this.connected) this.detector.cut()
    this.link.close(now)
  }

  /** Records a heartbeat from the peer, which must be newer than the last one. */
  onHeartbeat(beat: HeartbeatWire, now: number): void {
    this.last = readHeartbeat(this.last, beat, now)
    if (this.detector.silence(now) >= this.detector.limit) this.#steadySince = now
    this.detector.heard(now)
    this.reached = Math.max(this.reached, Math.min(beat.heard, now))
    if (beat.heard >= (this.#unconfirmedSince ?? 0)) this.#unconfirmedSince = undefined
    this.directContact = Math.max(this.directContact, now - Math.max(0, this.#unreached(now)))
    this.#lastKnownContact = Math.max(this.#lastKnownContact, this.directContact)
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
  /** Grants a lease for the peer's newest heartbeat, provided that the peer receives this node's. */
  grant(now: number): void {
    const unheard = this.isDistant ? now - (this.#unconfirmedSince ?? now) : now - this.reached
    if (unheard < this.#times.lease) this.leases.grant(this.last)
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
      this.isDistant && this.#neededSince !== undefined ? now - Math.max(this.last.receivedAt, this.#neededSince) : 0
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
    return (this.last.ages.get(id) ?? 0) + this.detector.silence(now)
  }
}

/** The known peers among these nodes. */
export function* peersOf(peers: ReadonlyMap<NodeId, MemberPeer>, ids: ReadonlySet<NodeId>): Iterable<MemberPeer> {
  for (const id of ids) {
    const peer = peers.get(id)
    if (peer !== undefined) yield peer
  }
}
