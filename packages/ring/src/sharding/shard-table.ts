// The table of a group's shards: plain data, and who keeps a copy of it.
//
// A copy obeys one coordinator at a time (shard-coordinator.ts): the last one that it has joined. A coordinator acts on
// a table only once every copy has it. So any one copy tells whoever comes after a coordinator that was lost all that
// this one can have done, and two coordinators that do not know of each other cannot both go on.
import { behavior, type Ref } from '@troupe/actors'
import type { Router } from '@troupe/actors/hosting'

export interface Table {
  /** Counts its changes; 0 as long as there are no shards. */
  readonly epoch: number
  /** By shard. They stay the same while shards move. */
  readonly routers: readonly Ref<Router>[]
  /** By shard: the name of the node that it belongs to. */
  readonly owners: readonly string[]
  /** The keys' actors have a host of their own, so shards only open them: messages go to the host (host-gateway.ts). */
  readonly isHosted?: boolean | undefined
}
export const NO_TABLE: Table = { epoch: 0, routers: [], owners: [] }

/** The table, and the id of the coordinator that may change it. Plain data. */
export interface Copy {
  by: string
  table: Table
}
/** Whether it was that coordinator's to write. */
export function write(copy: Copy, by: string, table: Table): boolean {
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
  state: (): Copy => ({ by: '', table: NO_TABLE }),
  handlers: {
    /** From now on that coordinator alone writes. */
    claim(ctx, by: string): Table {
      ctx.state.by = by
      return ctx.state.table
    },
    write: (ctx, by: string, table: Table): boolean => write(ctx.state, by, table),
    read: (ctx): Table => ctx.state.table,
  },
})
