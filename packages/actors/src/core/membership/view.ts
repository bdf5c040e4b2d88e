// Members as users see them: the table, together with this node's own opinion of its connections; and what changes in
// that.
//
// Invariants: every change is told once, with the state from which it came; minority and majority take turns. A member
// that has just been admitted has the time of a lease to find a quorum, before it is said to have none.
import type { Council } from './council.ts'
import type { Member, MembershipEffect, MemberState } from './events.ts'
import { type Fact, hasEnded, type Members } from './members.ts'
import type { Peer } from './peer.ts'
import { incarnationOf, nameOf, type NodeId } from './roster.ts'
import type { MembershipTimes } from './times.ts'

export class View {
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, Peer>
  readonly #council: Council
  /** What was told of each. */
  readonly #shown = new Map<NodeId, MemberState>()
  /** As it was told; undefined before. */
  #majority: boolean | undefined
  /** When it was admitted. */
  #since: number | undefined
  readonly #times: MembershipTimes

  constructor(members: Members, peers: ReadonlyMap<NodeId, Peer>, council: Council, times: MembershipTimes) {
    this.#members = members
    this.#peers = peers
    this.#council = council
    this.#times = times
  }

  members(): Member[] {
    return this.#members.all().map(fact => this.#member(fact))
  }
  #member(fact: Fact): Member {
    const { id, why, addresses, about, version } = fact
    const seniority = hasEnded(fact.state) ? undefined : this.#council.seniority(id)
    const state = this.#stateOf(fact)
    return { id, name: nameOf(id), incarnation: incarnationOf(id), state, why, addresses, seniority, about, version }
  }
  #stateOf({ id, state }: Fact): MemberState {
    return state === 'up' && this.#peers.get(id)?.detector.suspected === true ? 'suspect' : state
  }

  /** What has changed of the members since the last time; the table knows of whom something can have. */
  *changes(now: number): Generator<MembershipEffect> {
    for (const id of this.#members.takeTouched()) {
      const fact = this.#members.get(id)
      if (fact === undefined) {
        this.#shown.delete(id)
        continue
      }
      const to = this.#stateOf(fact)
      const from = this.#shown.get(id)
      if (from === to) continue
      this.#shown.set(id, to)
      const why =
        to === 'suspect' ? this.#suspicion(id, now) : from === 'suspect' && to === 'up' ? 'heard again' : fact.why
      yield { kind: 'changed', member: this.#member(fact), from, to, why }
    }
  }
  #suspicion(id: NodeId, now: number): string {
    const peer = this.#peers.get(id)!
    return peer.connected ? `not heard for ${Math.round(peer.absence(now))} ms` : 'its connection has closed'
  }

  /**
   * Whether this node is with the majority, when that has changed. A quorum that is about to end is not told of as a
   * new one.
   */
  *quorum(until: number, now: number): Generator<MembershipEffect> {
    const has = until - now > (this.#majority ? 0 : 2 * this.#times.every)
    const { roster, self } = this.#council
    if (has === this.#majority || roster === undefined || !this.#council.isMember(self)) return
    this.#since ??= now
    if (this.#majority === undefined && !has && now - this.#since < this.#times.lease) return
    this.#majority = has
    const of = roster.voters.length
    const heard = roster.voters.filter(id => this.#hears(id, has, now)).length
    const who = this.#council.isVoter(self) ? 'members that count, itself included' : 'members that vote'
    const why = `this node is in touch with ${heard} of the ${of} ${who}. That is not a majority, so whatever needs one waits`
    yield has ? { kind: 'majority', heard, of } : { kind: 'minority', heard, of, why }
  }
  /** One that does not vote is in touch with two of them: while these answer, it goes by what they say of the others. */
  #hears(id: NodeId, isAnswered: boolean, now: number): boolean {
    const { self, quorum } = this.#council
    if (this.#council.isVoter(self) || !isAnswered) return quorum.holds(id, now)
    return this.#peers.get(id)?.detector.suspected === false
  }
}
