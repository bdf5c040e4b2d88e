// Counts the actors of a sharded group. The HTTP gateway uses the count to limit how many actors its callers create.
import type { Context, Later, Ref } from '@troupe/actors'
import { deferReply } from './deferred-reply.ts'
import type { Shard } from './shard-coordinator.ts'
import type { Table } from './shard-table.ts'

/**
 * How long to wait for one shard to report its number of actors. Shorter than the HTTP gateway's timeout for the total.
 */
const REPORT_TIMEOUT_MS = 1_000

/** Sums the live actors of all shards. A shard that does not reply in time counts as empty. */
export function countActors(ctx: Pick<Context, 'later'>, { routers }: Table): Later<number> {
  const counts = routers.map(router =>
    (router as Ref<Shard>)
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
