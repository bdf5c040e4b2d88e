// How a broadcast reaches each shard of a group, whose router then passes it on to its keys (fan-out.ts).
import { slotOf } from '../../core/groups/key-slot.ts'

/** The argument that turns a `FLUSH` request into a broadcast to a shard's keys. Release 0.8.0 answers undefined. */
export const BROADCAST_TO_KEYS = 'each key'
/** The argument that requests a broadcast to all shards, if their number is unknown. `BROADCAST_TO_KEYS` and the call follow. */
export const BROADCAST_TO_SHARDS = 'each shard'

/** For each number of shards: a list with one key of each shard. */
const sampleKeysByShardCount = new Map<number, readonly string[]>()

/** Returns one sample key for each of `count` shards, so a broadcast takes the same route as ordinary messages. */
export function oneKeyPerShard(count: number): readonly string[] {
  if (sampleKeysByShardCount.has(count)) return sampleKeysByShardCount.get(count)!
  const keys = new Map<number, string>()
  for (let n = 0; keys.size < count; n++) keys.set(slotOf(String(n), count), String(n))
  const bySlot = Array.from({ length: count }, (_, slot) => keys.get(slot)!)
  return sampleKeysByShardCount.set(count, bySlot).get(count)!
}
