// A node that has just become an owner of a shard has none of its data. Until it has caught up, it passes calls on to a
// node that has them, so that no handler sees an empty state after a join or a leave.
import type { VersionVector } from '../mergeable/version-vector.ts'
import { countMissing } from './protocol/writer.ts'

/** By then, each reachable node has reported what it has of a new shard. */
const REPORTS_WITHIN_MS = 3_000

export class FirstCatchUp {
  /** Since when this node owns each shard that it may not have caught up with. */
  readonly #ownedSince = new Map<number, number>()

  begin(shard: number, now: number): void {
    this.#ownedSince.set(shard, now)
  }
  has(shard: number): boolean {
    return this.#ownedSince.has(shard)
  }
  /** Ends the first catch-up of the shards for which no node is ahead. Called periodically. */
  review(now: number, isBehind: (shard: number) => boolean): void {
    for (const [shard, since] of this.#ownedSince)
      if (now > since + REPORTS_WITHIN_MS && !isBehind(shard)) this.#ownedSince.delete(shard)
  }
}

/** Returns the node that has reported the most changes beyond `seen`, if any has. */
export function furthestAhead(
  seen: VersionVector,
  reports: Iterable<readonly [node: string, seen: VersionVector]>,
): string | undefined {
  let best: { node: string; lead: number } | undefined
  for (const [node, theirs] of reports) {
    const lead = countMissing(seen, theirs)
    if (lead > (best?.lead ?? 0)) best = { node, lead }
  }
  return best?.node
}
