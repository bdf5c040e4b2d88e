// Whether this node is cut off from a member that the others still hear. Such a node should not keep the cluster's names:
// that member could neither claim a name nor look one up, and so could not even start its replicas.
//
// Invariant: a member that has ended is declared down before its missing link counts.

/** Twice the time in which a silent node is declared down. */
const CUT_AFTER_MS = 4_000

export class CutDetector {
  #unlinkedSince: ReadonlyMap<string, number> = new Map()

  /** `unlinked`: the members without a connection to this node now. */
  check(unlinked: readonly string[], now: number): boolean {
    this.#unlinkedSince = new Map(unlinked.map(id => [id, this.#unlinkedSince.get(id) ?? now]))
    return [...this.#unlinkedSince.values()].some(since => now - since >= CUT_AFTER_MS)
  }
}
