// Computes until when no other member can be running the cluster after a takeover. A quorum counts only until then.
//
// A takeover needs the store and one member. So either the store rules it out, with a lease, or all members do.
//
// Invariant: a member remains a rival until it has left, or the store shows its row gone. A view that removes it is not
// enough, as it may still reach the store.
import type { MembershipConsensus } from './consensus.ts'
import type { Members } from './members.ts'
import type { NodeId } from './membership-view.ts'
import { isMemberRow, type NodeRow } from './node-table.ts'
import type { MemberPeer } from './peer/peer.ts'
import { type MembershipTimes, REFEREE_TIMES } from './times.ts'

/** The state of the membership protocol, which the referee only reads. */
export interface MembershipState {
  readonly consensus: MembershipConsensus
  readonly members: Members
  readonly peers: ReadonlyMap<NodeId, MemberPeer>
  readonly times: MembershipTimes
}

export class Tenure {
  until = -Infinity
  readonly #state: MembershipState
  #rivals = new Set<NodeId>()
  #callers: ReadonlySet<NodeId> = new Set()

  constructor(state: MembershipState) {
    this.#state = state
  }

  /** Takes the store lease of a renewal that was sent at `sentAt`. */
  renewed(sentAt: number): void {
    this.until = Math.max(this.until, sentAt + REFEREE_TIMES.lease)
  }
  read(rows: readonly NodeRow[]): void {
    this.#rivals = new Set(rows.filter(row => isMemberRow(row) || this.#rivals.has(row.id)).map(({ id }) => id))
    this.#callers = new Set(rows.filter(({ role }) => role === 'caller').map(({ id }) => id))
  }
  /** Extends the tenure as far as all rivals vouch for it. */
  extend(now: number): void {
    const { consensus, times } = this.#state
    for (const id of consensus.view?.members ?? []) this.#rivals.add(id)
    // After a long lapse, as when all members were frozen, a newcomer may have founded a cluster.
    if (now >= this.until + REFEREE_TIMES.lapse) return
    let until = now + times.lease
    for (const id of this.#rivals) until = Math.min(until, this.#vouchedUntil(id, now))
    this.until = Math.max(this.until, until)
  }

  #vouchedUntil(id: NodeId, now: number): number {
    const { consensus, members, peers } = this.#state
    if (id === consensus.self || this.#callers.has(id) || members.get(id)?.state === 'left') return Infinity
    const peer = peers.get(id)
    if (peer === undefined) return -Infinity
    // A non-voter grants no leases. But its wait for a takeover starts only when it has lost touch with the voters.
    return consensus.isVoter(id) ? peer.leases.heldUntil : now - peer.silence(now) + REFEREE_TIMES.lease
  }
}
