// Reports members and their changes to users: the member table, combined with this node's own suspicions.
//
// Invariants:
// - Every change is reported once, with the previous state. `minority` and `majority` alternate.
// - A newly admitted member has the duration of a lease to find a quorum before `minority` is reported.
import type { MembershipConsensus } from './consensus.ts'
import type { MemberStatus, MembershipEffect, MemberState } from './events.ts'
import { type MemberRecordWire, hasEnded, type Members } from './members.ts'
import type { MemberPeer } from './peer/peer.ts'
import { incarnationOf, nameOf, type NodeId } from './membership-view.ts'
import type { MembershipTimes } from './times.ts'

export class MemberReporter {
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>
  readonly #consensus: MembershipConsensus
  /** The state last reported for each member. */
  readonly #reported = new Map<NodeId, MemberState>()
  /**
   * True if this node last reported to the application that it has a quorum, false if that it has none; undefined
   * before the first report.
   */
  #majority: boolean | undefined
  /** When this node was admitted. */
  #since: number | undefined
  readonly #times: MembershipTimes

  constructor(
    members: Members,
    peers: ReadonlyMap<NodeId, MemberPeer>,
    consensus: MembershipConsensus,
    times: MembershipTimes,
  ) {
    this.#members = members
    this.#peers = peers
    this.#consensus = consensus
    this.#times = times
  }

  members(): MemberStatus[] {
    return this.#members.all().map(record => this.#member(record))
  }
  #member(record: MemberRecordWire): MemberStatus {
    const { id, why, addresses, about, version } = record
    const seniority = hasEnded(record.state) ? undefined : this.#consensus.seniority(id)
    const state = this.#stateOf(record)
    return { id, name: nameOf(id), incarnation: incarnationOf(id), state, why, addresses, seniority, about, version }
  }
  #stateOf({ id, state }: MemberRecordWire): MemberState {
    return state === 'up' && this.#peers.get(id)?.detector.suspected === true ? 'suspect' : state
  }

  /**
   * Yields the members' state changes since the last call. Only members that are flagged as changed (`touched`) are
   * checked.
   */
  *changes(now: number): Generator<MembershipEffect> {
    for (const id of this.#members.takeTouched()) {
      const record = this.#members.get(id)
      if (record === undefined) {
        this.#reported.delete(id)
        continue
      }
      const to = this.#stateOf(record)
      const from = this.#reported.get(id)
      if (from === to) continue
      this.#reported.set(id, to)
      const why =
        to === 'suspect' ? this.#suspicion(id, now) : from === 'suspect' && to === 'up' ? 'heard again' : record.why
      yield { kind: 'changed', member: this.#member(record), from, to, why }
    }
  }
  #suspicion(id: NodeId, now: number): string {
    const peer = this.#peers.get(id)!
    return peer.connected ? `not heard for ${Math.round(peer.absence(now))} ms` : 'its connection has closed'
  }

  /**
   * Yields a `majority` or `minority` event if this node has gained or lost its quorum. A quorum that is about to
   * expire (`until`) is not reported as gained.
   */
  *quorum(until: number, now: number): Generator<MembershipEffect> {
    const has = until - now > (this.#majority ? 0 : 2 * this.#times.every)
    const { view, self } = this.#consensus
    if (has === this.#majority || view === undefined || !this.#consensus.isMember(self)) return
    this.#since ??= now
    if (this.#majority === undefined && !has && now - this.#since < this.#times.lease) return
    this.#majority = has
    const of = view.voters.length
    const heard = view.voters.filter(id => this.#isInContact(id, has, now)).length
    const who = this.#consensus.isVoter(self) ? 'members that count, itself included' : 'members that vote'
    const lacksTenure = this.#consensus.quorum.side(this.#consensus.views, now) !== undefined && until <= now
    const verdict = 2 * heard > of ? 'They confirm no majority' : 'That is not a majority'
    const why = lacksTenure
      ? 'the store has not confirmed that no other node has taken over, so whatever needs a majority waits'
      : `this node is in touch with ${heard} of the ${of} ${who}. ${verdict}, so whatever needs one waits`
    yield has ? { kind: 'majority', heard, of } : { kind: 'minority', heard, of, why }
  }
  /**
   * True if this node is in contact with voter `id`. A non-voter that has a quorum relies on the voters' reports for
   * this.
   */
  #isInContact(id: NodeId, isAnswered: boolean, now: number): boolean {
    const { self, quorum } = this.#consensus
    if (this.#consensus.isVoter(self) || !isAnswered) return quorum.holds(id, now)
    return this.#peers.get(id)?.detector.suspected === false
  }
}
