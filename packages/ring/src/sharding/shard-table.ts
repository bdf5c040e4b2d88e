// The shard table of a group, and the behavior that keeps a copy of it.
//
// A copy accepts writes only from the coordinator that it joined last (shard-coordinator.ts). A coordinator acts on a
// table only once every copy has it. So any one copy shows a new coordinator everything that the lost one may have
// done, and two coordinators that are unaware of each other cannot both proceed.
import { behavior, type Ref } from '@troupe/actors'
import { declareTraits, type Router } from '@troupe/actors/hosting'

export type Table = {
  /** The version of the table; 0 until the shards exist. */
  readonly epoch: number
  /** The ref of each shard. A ref stays valid while its shard moves. */
  readonly routers: readonly Ref<Router>[]
  /** The name of the node that each shard is allocated to. */
  readonly owners: readonly string[]
  /**
   * True if each key's actor is run by a wrapper (its host), such as the replica group in `sharded(replicated(…))`.
   * Shards then only start the hosts, and messages bypass the shards (host-proxy.ts).
   */
  readonly isHosted?: boolean | undefined
}
export const NO_TABLE: Table = { epoch: 0, routers: [], owners: [] }

/** A copy of the shard table. `by` is the id of the only coordinator that may write it. The field names are fixed. */
export type TableState = {
  by: string
  table: Table
}
/** Stores the table if `by` is the copy's coordinator, and returns whether it did. */
export function write(copy: TableState, by: string, table: Table): boolean {
  if (copy.by !== by) return false
  copy.table = table
  return true
}

/**
 * A behavior that keeps a copy of a group's table, for `sharded(…, { table })`. `table.ask.read()` says which node each
 * shard belongs to. You can replicate it.
 */
export const shardTable = behavior(import.meta, {
  name: 'shard table',
  state: (): TableState => ({ by: '', table: NO_TABLE }),
  handlers: {
    /** Makes `by` the only coordinator that may write, and returns the current table. */
    claim(ctx, by: string): Table {
      ctx.state.by = by
      return ctx.state.table
    },
    write: (ctx, by: string, table: Table): boolean => write(ctx.state, by, table),
    read: (ctx): Table => ctx.state.table,
  },
})
declareTraits(shardTable, { internal: true })
