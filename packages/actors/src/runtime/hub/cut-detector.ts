// Detects that this node is cut off from a member that the others still reach. Such a node should not host the name
// registry: that member could neither claim nor look up a name, and so could not even start its replicas.
//
// Invariant: a member that has ended is declared down before its missing link counts.

/** This node counts as cut off after this long without a link to a member: twice the time to declare a node down. */
const CUT_AFTER_MS = 4_000

export class CutDetector {
  #unlinkedSince: ReadonlyMap<string, number> = new Map()

  /**
   * True if some member has had no link for `CUT_AFTER_MS`. `unlinked`: the members that have no link to this node now.
   */
  check(unlinked: readonly string[], now: number): boolean {
    this.#unlinkedSince = new Map(unlinked.map(id => [id, this.#unlinkedSince.get(id) ?? now]))
    return [...this.#unlinkedSince.values()].some(since => now - since >= CUT_AFTER_MS)
  }
}
