// The numbered tells that a shard has passed on. An actor drops repeats itself, but forgets the numbers when it ends;
// and a replicated sender repeats its last tells after a restart, however long that takes.
//
// Invariant: the table is bounded, and forgets the pair of sender and key that was used longest ago.

/** By key and sender: the highest number. Plain data, as it moves with its shard. */
export type SeenTells = Map<string, number>

const MAX_PAIRS = 1_024

/** Notes a tell, and gives whether it is a repeat. */
export function isRepeat(seen: SeenTells, key: string, from: string, number: number): boolean {
  const pair = `${key.length} ${key}${from}`
  if (number <= (seen.get(pair) ?? 0)) return true
  seen.delete(pair)
  seen.set(pair, number)
  if (seen.size > MAX_PAIRS) seen.delete(seen.keys().next().value!)
  return false
}
