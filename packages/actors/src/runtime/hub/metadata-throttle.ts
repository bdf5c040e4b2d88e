// Decides when this node publishes its metadata to the other nodes.
//
// Invariants:
// - Structural changes, such as threads and behaviors, are published at once.
// - Actor counts change constantly, so their interval grows with the cluster. A node thus receives a bounded number of
//   updates per second.
import type { NodeMetadataWire } from './members.ts'

/** The membership ticks between two broadcasts of this node's actor counts, per `MEMBERS_PER_GROUP` cluster members. */
const TICKS_PER_GROUP = 10
/** For every this many cluster members, the interval between two updates of actor counts grows by one step. */
const MEMBERS_PER_GROUP = 10

export class MetadataThrottle {
  /** The metadata as last published: with the actor counts, and without them. */
  #all = ''
  #structure = ''
  /** The tick at which the actor counts may be published again. */
  #next = 0

  /** True if `about` should be published now; it then counts as published. `members`: the size of the cluster. */
  isDue(about: NodeMetadataWire, tick: number, members: number): boolean {
    const all = JSON.stringify(about)
    const structure = JSON.stringify({ ...about, threads: about.threads.map(([thread]) => thread) })
    if (all === this.#all || (structure === this.#structure && tick < this.#next)) return false
    this.#all = all
    this.#structure = structure
    this.#next = tick + TICKS_PER_GROUP * Math.ceil(members / MEMBERS_PER_GROUP)
    return true
  }
}
