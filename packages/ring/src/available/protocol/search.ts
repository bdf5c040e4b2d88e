// Finds out whether changes that a session has seen, and this replica lacks, may still arrive.
//
// Invariant: changes count as lost only if every node that may have a replica is reachable, and all of them lack the
// changes in two successive rounds. The second round finds what was handed from one node to another during the first.
import type { VersionVector } from '../../mergeable/version-vector.ts'
import type { Replica } from './replica.ts'

export class MissingChangeSearch {
  readonly #replica: Replica<object>
  readonly #seen: VersionVector
  #asked: number
  #isSecond = false

  constructor(replica: Replica<object>, seen: VersionVector) {
    this.#replica = replica
    this.#seen = seen
    this.#asked = replica.requestStatuses()
  }
  poll(): 'here' | 'awaited' | 'lost' {
    if (this.#replica.has(this.#seen)) return 'here'
    if (!this.#replica.isMissingEverywhere(this.#seen, this.#asked)) return 'awaited'
    if (this.#isSecond) return 'lost'
    this.#isSecond = true
    this.#asked = this.#replica.requestStatuses()
    return 'awaited'
  }
}
