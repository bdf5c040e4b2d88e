// Deduplicates the numbered tells that a shard forwards. An actor drops duplicates itself, but forgets the numbers when
// it stops, and a replicated sender resends its last tells after a restart, however long that takes.
//
// Invariant: the table is bounded, and evicts the least recently used pair of sender and key.

/**
 * The highest tell number seen for each pair of key and sender, to drop duplicates. Plain data, as it moves with its
 * shard.
 */
export type SeenTells = Map<string, number>

const MAX_PAIRS = 1_024

const prefixOf = (key: string): string => `${key.length} ${key}`

/** Records a numbered tell, and returns true if it is a duplicate. */
export function isRepeat(seen: SeenTells, key: string, from: string, number: number): boolean {
  const pair = prefixOf(key) + from
  if (number <= (seen.get(pair) ?? 0)) return true
  seen.delete(pair)
  seen.set(pair, number)
  if (seen.size > MAX_PAIRS) seen.delete(seen.keys().next().value!)
  return false
}

/** Returns the part of the table that concerns one key. */
export function seenBy(seen: SeenTells, key: string): SeenTells {
  const [prefix, part]: [string, SeenTells] = [prefixOf(key), new Map()]
  for (const pair of seen.keys()) if (pair.startsWith(prefix)) part.set(pair, seen.get(pair)!)
  return part
}
