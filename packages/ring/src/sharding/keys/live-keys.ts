// A shard's records of its keys' actors as plain data, for a move.
import { isCarried, isPackedForBatches, refExpander, refShortener } from '@troupe/actors/internal'
import type { KeyedActor, UntypedRef } from './keyed-actor.ts'

type FullRecord = KeyedActor & { key: string }
/**
 * The records of all running children, for another node. Flat lists are much cheaper to encode. A carried
 * child is null, as it has no ref until it has arrived.
 */
type Columns = [keys: string[], children: unknown[], used: number[]]
export type LiveKeysWire = (FullRecord | Columns)[]

export function packLiveKeys(live: ReadonlyMap<string, KeyedActor>): LiveKeysWire {
  const shorten = refShortener()
  const records: LiveKeysWire = []
  const [keys, children, times]: Columns = [[], [], []]
  let mayShorten: boolean | undefined
  for (const [key, { child, isHosted, resting, used, ending }] of live) {
    // A replicated actor that is still starting is left out. The messages for it move too, and start it again.
    if (isHosted && ending) continue
    if (isHosted || ending || !(mayShorten ??= isPackedForBatches(child))) {
      records.push({ key, child, isHosted, resting, used, ending })
      continue
    }
    keys.push(key)
    children.push(isCarried(child) ? null : shorten(child as never))
    times.push(used)
  }
  return keys.length === 0 ? records : [[keys, children, times], ...records]
}

export function unpackLiveKeys(records: LiveKeysWire): Map<string, KeyedActor> {
  const expand = refExpander()
  const live = new Map<string, KeyedActor>()
  for (const record of records) {
    if (!Array.isArray(record)) {
      live.set(record.key, record)
      continue
    }
    const [keys, children, times] = record
    keys.forEach((key, at) => {
      const child = (children[at] === null ? undefined : expand(children[at] as never)) as unknown as UntypedRef
      live.set(key, { child, isHosted: false, used: times[at]!, ending: false })
    })
  }
  return live
}
