// Restores a lost quorum on an operator's word that the missing members have ended. README.md says what that risks.
//
// Invariants:
// - No voter stops counting until each member is heard, or has ended. Any other one may go on behind a partition.
// - A declared member's addresses are dialed until they show that it has ended. So a wrong word is found out.
import type { MembershipConsensus } from './consensus.ts'
import type { MembershipEffect, NotConnected } from './events.ts'
import { hasEnded, type MemberRecordWire, type Members } from './members.ts'
import type { NodeId } from './membership-view.ts'
import type { MemberPeer } from './peer/peer.ts'
import type { MembershipTimes } from './times.ts'

/** The `why` of a declared member's record. Other nodes recognize the declaration by it, so the text is fixed. */
export const DECLARED_DOWN = 'an operator has declared it down'

export const isDeclared = (record: MemberRecordWire | undefined): boolean =>
  record?.state === 'down' && record.why === DECLARED_DOWN

export class Declarations {
  readonly #consensus: MembershipConsensus
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>
  readonly #times: MembershipTimes
  /** The declared members that are still in the view. */
  readonly #declared = new Set<NodeId>()
  /** When to dial each address of a declared member again; Infinity while it is being dialed. */
  readonly #dialAt = new Map<string, number>()

  constructor(
    consensus: MembershipConsensus,
    members: Members,
    peers: ReadonlyMap<NodeId, MemberPeer>,
    times: MembershipTimes,
  ) {
    this.#consensus = consensus
    this.#members = members
    this.#peers = peers
    this.#times = times
  }

  /** Notes a declaration. Call it before the member's record ends, which drops its addresses. */
  add(id: NodeId, now: number): void {
    const record = this.#members.get(id)
    if (record === undefined || !this.#consensus.isMember(id)) return
    this.#declared.add(id)
    if (!hasEnded(record.state)) for (const address of record.addresses) this.#dialAt.set(address, now)
  }

  /** True if `id` is a member that has not ended, and that this node does not hear. */
  isSilent(id: NodeId): boolean {
    return this.#consensus.isMember(id) && !this.#members.ended(id) && this.#peers.get(id)?.detector.suspected === true
  }

  /** Stops counting the voters that have ended, if an operator has asked for it and no member is silent. */
  restoreQuorum(now: number): void {
    const { view, quorum } = this.#consensus
    for (const id of this.#declared) if (!this.#consensus.isMember(id)) this.#declared.delete(id)
    if (this.#declared.size === 0 || view!.members.some(id => this.isSilent(id))) return
    for (const id of view!.voters) if (this.#members.ended(id)) quorum.exclude(id, now)
  }

  *dial(now: number): Generator<MembershipEffect> {
    for (const [address, at] of this.#dialAt) {
      if (at > now) continue
      this.#dialAt.set(address, Infinity)
      yield { kind: 'connect', address, addresses: [address] }
    }
  }
  /** Takes the outcome of any dial. Unless the address was unreachable, the declared member is not there any more. */
  dialed(address: string, outcome: NotConnected | 'connected', now: number): void {
    if (outcome !== 'unreachable') this.#dialAt.delete(address)
    else if (this.#dialAt.has(address)) this.#dialAt.set(address, now + this.#times.retry[1])
  }
}
