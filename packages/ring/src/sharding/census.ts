// Counts the actors of a sharded group. The HTTP gateway uses the count to limit how many actors its callers create.
import type { Context, Later, Ref } from '@troupe/actors'
import { deferReply } from './deferred-reply.ts'
import type { ShardReport } from './shard.ts'
import type { Table } from './shard-table.ts'

/**
 * How long to wait for one shard to report its number of actors. Shorter than the HTTP gateway's timeout for the total.
 */
const REPORT_TIMEOUT_MS = 1_000

/**
 * A shard's interface for counting and finding actors. Given a key as `has`, a shard from release 9 on replies whether
 * that key has an actor. A shard of release 8 replies with its location and load instead.
 */
export type ReportingShard = Ref<{ report(key?: undefined, has?: string): ShardReport }>

/** Sums the live actors of all shards. A shard that does not reply in time counts as empty. */
export function countActors(ctx: Pick<Context, 'later'>, { routers }: Table): Later<number> {
  const counts = routers.map(router =>
    (router as unknown as ReportingShard)
      .with({ deadline: REPORT_TIMEOUT_MS })
      .ask.report()
      .then(
        ({ keys }) => keys,
        () => 0,
      ),
  )
  const total = Promise.all(counts).then(all => all.reduce((a, b) => a + b, 0))
  return deferReply(ctx, total)
}
