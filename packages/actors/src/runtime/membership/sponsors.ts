// Chooses the two voters (sponsors) from which a non-voting member gets its leases.
//
// The member polls them alternately, one per heartbeat, so its traffic does not depend on the cluster size. A sponsor
// that does not answer, or has no quorum, is replaced by the voter that has failed least recently.
//
// Invariant: members start at different voters, by their position in the view, so the load is spread evenly.
import type { NodeId, MembershipView } from './membership-view.ts'

const SPONSORS = 2

export class Sponsors {
  readonly #self: NodeId
  /**
   * The ms within which a voter must answer this non-voter's lease request, before another voter is polled in its
   * place.
   */
  readonly #timeout: number
  #chosen: NodeId[] = []
  /** By sponsor (a voter that this non-voter polls for leases): when the oldest unanswered request was sent. */
  readonly #asked = new Map<NodeId, number>()
  /** By voter: when it last failed to answer a poll, or answered without a quorum. Recent failures are chosen last. */
  readonly #failed = new Map<NodeId, number>()

  constructor(self: NodeId, timeout: number) {
    this.#self = self
    this.#timeout = timeout
  }

  /**
   * Returns the voters that this non-voter polls for a lease now: its two sponsors take turns, and a new one is polled
   * at once.
   */
  next({ members, voters }: MembershipView, isConnected: (id: NodeId) => boolean, now: number): NodeId[] {
    for (const times of [this.#asked, this.#failed])
      for (const id of times.keys()) if (!members.includes(id)) times.delete(id)
    const connected = voters.filter(isConnected)
    for (const id of this.#chosen) if (now - (this.#asked.get(id) ?? now) >= this.#timeout) this.fail(id, now)
    this.#chosen = this.#chosen.filter(id => connected.includes(id))
    const asks = this.#chosen.slice(0, 1)
    const first = members.indexOf(this.#self) % voters.length
    const order = [...voters.slice(first), ...voters.slice(0, first)].filter(id => connected.includes(id))
    order.sort((a, b) => (this.#failed.get(a) ?? 0) - (this.#failed.get(b) ?? 0))
    for (const id of order) {
      if (this.#chosen.length >= SPONSORS) break
      if (this.#chosen.includes(id)) continue
      this.#chosen.push(id)
      asks.push(id)
    }
    for (const id of asks) if (!this.#asked.has(id)) this.#asked.set(id, now)
    this.#chosen.reverse()
    return asks
  }
  answered(id: NodeId, hasQuorum: boolean, now: number): void {
    this.#asked.delete(id)
    if (hasQuorum) this.#failed.delete(id)
    else this.fail(id, now)
  }
  fail(id: NodeId, now: number): void {
    this.#chosen = this.#chosen.filter(one => one !== id)
    this.#asked.delete(id)
    this.#failed.set(id, now)
  }
}
