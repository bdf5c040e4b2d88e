// Finds the nodes that began to join and then fell silent. Membership forgets these, and reports no end.
//
// The threads need that end: they wait for every node that they know to acknowledge a loss, and acknowledge a loss only
// when their own hub has reported it (core/cluster/node-down.ts). Without it, no later loss would ever become final.
//
// Invariant: a node is given up only after this one has had a quorum for a while. Without one, it may be a member that
// this node has not learned of yet.
import type { MemberStatus } from '../membership/events.ts'
import { JOINER_TIMEOUT_MS } from '../membership/membership.ts'

/** The time in which a node that has gained a quorum learns the members and joiners that the others know. */
const CATCH_UP_MS = 5_000

export interface JoinerCheck {
  /** True if membership has a record of that node. */
  isKnown(id: string): boolean
  /** The nodes whose link has no connection now. */
  readonly detached: readonly string[]
  readonly hasQuorum: boolean
}

export class ForgottenJoiners {
  readonly #joining = new Map<string, MemberStatus>()
  /** Nodes that had a link but never a record, as when their name was taken: since when they have been detached. */
  #detachedSince: ReadonlyMap<string, number> = new Map()
  #quorumSince: number | undefined

  /** Records a change that membership has reported. */
  changed(member: MemberStatus): void {
    if (member.state === 'joining') this.#joining.set(member.id, member)
    else this.#joining.delete(member.id)
  }
  /** Returns the nodes to give up now: those that were `reported` as joining, and the ids of the `unreported` ones. */
  check(
    { isKnown, detached, hasQuorum }: JoinerCheck,
    now: number,
  ): { reported: MemberStatus[]; unreported: string[] } {
    const unknown = detached.filter(id => !isKnown(id) && !this.#joining.has(id))
    this.#detachedSince = new Map(unknown.map(id => [id, this.#detachedSince.get(id) ?? now]))
    this.#quorumSince = hasQuorum ? (this.#quorumSince ?? now) : undefined
    if (now - (this.#quorumSince ?? now) < CATCH_UP_MS) return { reported: [], unreported: [] }
    return {
      reported: [...this.#joining.values()].filter(({ id }) => !isKnown(id)),
      unreported: unknown.filter(id => now - this.#detachedSince.get(id)! >= JOINER_TIMEOUT_MS),
    }
  }
}
