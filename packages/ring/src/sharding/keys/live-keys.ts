// A shard's records of its keys' actors as plain data, for a move. No message is held at that point.
import { isPackedForBatches, refExpander, refShortener } from '@troupe/actors/internal'
import type { KeyedActor, UntypedRef } from './keyed-actor.ts'

/** `isNamed` tells a node of protocol 9 that a replicated actor has its key already. */
type FullRecord = Omit<KeyedActor, 'waiting' | 'gone'> & { isNamed: true; key: string }
/** The record of a running child, for a node that knows batches. */
type ShortRecord = [key: string, child: unknown, used: number]
export type LiveKeysWire = (FullRecord | ShortRecord)[]

export function packLiveKeys(live: ReadonlyMap<string, KeyedActor>): LiveKeysWire {
  const shorten = refShortener()
  let mayShorten: boolean | undefined
  return Array.from(live, ([key, { child, isHosted, resting, used, ending }]) => {
    if (!isHosted && !ending && (mayShorten ??= isPackedForBatches(child))) return [key, shorten(child as never), used]
    return { key, child, isHosted, isNamed: true, resting, used, ending }
  })
}

export function unpackLiveKeys(records: LiveKeysWire): Map<string, KeyedActor> {
  const expand = refExpander()
  const entryOf = (record: FullRecord | ShortRecord): [string, KeyedActor] => {
    if (!Array.isArray(record)) return [record.key, { ...record, waiting: 0, gone: undefined }]
    const child = expand(record[1] as never) as unknown as UntypedRef
    return [record[0], { child, isHosted: false, used: record[2], ending: false, waiting: 0, gone: undefined }]
  }
  return new Map(records.map(entryOf))
}
