// When a node without a quorum gives up, so that it is restarted and a new cluster can be founded.
//
// Such a node admits nobody, and no node that reaches it founds a cluster. That is right during a partition. It is a
// deadlock if the other voters have been replaced by processes that cannot prove their votes (vote-records.ts).
//
// Invariant: a member gives up only while other nodes wait for it, or run a cluster that works. Silence alone, however
// long, ends no member. The more its situation looks like a partition, the longer it waits.
import type { Council } from './council.ts'
import type { Members } from './members.ts'
import type { Peer } from './peer.ts'
import { isQuorum, nameOf, type NodeId } from './roster.ts'
import type { MembershipTimes } from './times.ts'

/** What speaks for giving up. `MembershipTimes.stranded` has a time limit for each. */
type Grounds = keyof MembershipTimes['stranded']
export interface Finding {
  readonly grounds: Grounds
  readonly why: string
  /** Members of an earlier release, which would wait for ever: this node expels them, too. */
  readonly stuck?: readonly NodeId[]
}

const CANNOT_RECOVER =
  'this node has lost its majority, and the nodes that wait to join cannot restore it from their dataDir: restart this node, so that it forms a cluster with them'

export class Stranding {
  readonly #council: Council
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, Peer>
  readonly #times: MembershipTimes
  readonly #expect: number
  #checkedAt = 0
  /** For how long each has held since the last quorum, in ms. The times add up, as waiting nodes give up and return. */
  readonly #heldMs = new Map<Grounds, number>()

  constructor(
    council: Council,
    members: Members,
    peers: ReadonlyMap<NodeId, Peer>,
    times: MembershipTimes,
    expect = 1,
  ) {
    this.#council = council
    this.#members = members
    this.#peers = peers
    this.#times = times
    this.#expect = expect
  }

  /** Why this node gives up now; undefined if it goes on. `isStalled`: it knows a roster, and has no quorum. */
  check(isStalled: boolean, now: number): Finding | undefined {
    // a pause of this process does not count
    const elapsed = Math.min(now - this.#checkedAt, this.#times.every)
    this.#checkedAt = now
    if (!isStalled) this.#heldMs.clear()
    const finding = isStalled ? this.#find() : undefined
    if (finding === undefined) return undefined
    const heldMs = (this.#heldMs.get(finding.grounds) ?? 0) + elapsed
    this.#heldMs.set(finding.grounds, heldMs)
    return heldMs >= this.#times.stranded[finding.grounds] ? finding : undefined
  }

  #find(): Finding | undefined {
    const { cluster, members } = this.#council.roster!
    const heard = members.filter(id => this.#isHeard(id))
    if (heard.length === 0) {
      const grounds = members.every(id => this.#members.ended(id)) ? 'hopeless' : 'replaced'
      return { grounds, why: 'the cluster that this node was joining has gone' }
    }
    const outsiders = [...this.#peers.values()].filter(({ id }) => !this.#council.isMember(id) && this.#isHeard(id))
    const isWaiting = (peer: Peer): boolean => peer.cluster === '' || peer.cluster === cluster
    const rival = outsiders.find(peer => !isWaiting(peer) && !peer.isStalled)
    if (rival !== undefined) {
      const why = `this node has no majority, and node ${nameOf(rival.id)} is in another cluster of this name that has one: restart this node, so that it joins there`
      return { grounds: 'replaced', why }
    }
    if (!this.#council.isMember(this.#council.self)) return this.#findStuck(heard)
    const waiting = new Set(outsiders.filter(isWaiting).map(({ id }) => nameOf(id)))
    if (waiting.size === 0) return undefined
    const grounds = this.#canRecover(waiting) ? this.#weigh(waiting, heard.length) : 'hopeless'
    return grounds && { grounds, why: CANNOT_RECOVER }
  }
  /** Voters of an earlier release never give up. They show by having no quorum without saying that they are stalled. */
  #findStuck(heard: readonly NodeId[]): Finding | undefined {
    const peers = heard.filter(id => this.#council.isVoter(id)).map(id => this.#peers.get(id)!)
    const stuck = peers.filter(({ isStalled }) => !isStalled).map(({ id }) => id)
    if (stuck.length === 0 || peers.some(({ quorum }) => quorum > 0)) return undefined
    const mayRecover = isQuorum(this.#council.roster!.voters, id => !this.#members.ended(id))
    return mayRecover ? undefined : { grounds: 'hopeless', why: CANNOT_RECOVER, stuck }
  }
  #isHeard(id: NodeId): boolean {
    if (id === this.#council.self) return true
    const peer = this.#peers.get(id)
    return peer !== undefined && peer.connected && peer.at >= 0 && !peer.detector.suspected && !this.#members.ended(id)
  }
  /** Whether a quorum is possible at best: each silent voter answers again, and each ended one returns with its record. */
  #canRecover(waiting: ReadonlySet<string>): boolean {
    const { roster, quorum } = this.#council
    const isReplaced = (id: NodeId): boolean => waiting.has(nameOf(id)) && !this.#isHeard(id)
    return isQuorum(
      roster!.voters,
      id => !isReplaced(id),
      id => quorum.isExcluded(id) || (this.#members.ended(id) && !isReplaced(id)),
    )
  }
  /** How well the nodes that wait stand in for the missing voters. `heardCount`: the members that are still here. */
  #weigh(waiting: ReadonlySet<string>, heardCount: number): Grounds | undefined {
    const { voters } = this.#council.roster!
    const missing = voters.filter(id => !this.#isHeard(id))
    const present = heardCount + waiting.size
    if (missing.length === 0 || present < this.#expect || 2 * present <= voters.length) return undefined
    const absent = missing.filter(id => !waiting.has(nameOf(id)))
    const haveReturned = absent.length < missing.length && 2 * absent.length < voters.length
    return haveReturned || waiting.size >= missing.length ? 'replaced' : 'outnumbered'
  }
}
