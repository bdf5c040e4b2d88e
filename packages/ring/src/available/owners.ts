// The figures behind `ownersOf(group).inspect()`, as one node knows them.
import type { DepartingHost } from './closing-handoff.ts'
import { countMissing } from './protocol/writer.ts'

/** The status of one node in an available group. */
export interface Owner {
  /** The name of the node. */
  readonly node: string
  /** How many shards the node owns. */
  readonly shards: number
  /** How many changes of its shards the node lacks, as far as this node knows. */
  readonly behind: number
  /** The time in ms since the node last reported; Infinity if it never has. */
  readonly silent: number
}

export function describeOwners(host: DepartingHost, shards: number): Owner[] {
  return host.members.names.map(node => {
    const ownedShards = Array.from({ length: shards }, (_, shard) => shard).filter(shard =>
      host.members.ownersOf(shard).includes(node),
    )
    let behind = 0
    let heardAt = node === host.node ? Infinity : -Infinity
    for (const shard of ownedShards) {
      const replica = host.replicas.get(shard)
      const heard = replica?.peerStatus(node)
      heardAt = Math.max(heardAt, heard?.heardAt ?? -Infinity)
      if (replica !== undefined && node !== host.node) behind += countMissing(heard?.seen ?? new Map(), replica.seen)
    }
    return {
      node,
      shards: ownedShards.length,
      behind,
      silent: heardAt === Infinity ? 0 : Math.round(host.now() - heardAt),
    }
  })
}
