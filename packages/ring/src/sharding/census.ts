// Counts the actors of a sharded group, for the limit on the actors that callers of a gateway create.
import type { Context, Later, Ref } from '@troupe/actors'
import type { Report } from './shard.ts'
import type { Table } from './shard-table.ts'

/** Shorter than the time for which a gateway waits for the sum. */
const REPORT_TIMEOUT_MS = 1_000

/** With `has`, a shard says whether that key has an actor. One of an earlier release sends its report instead. */
export type ReportingShard = Ref<{ report(key?: undefined, has?: string): Report }>

/** A shard that does not answer in time counts as empty. */
export function countActors(ctx: Pick<Context, 'later'>, { routers }: Table): Later<number> {
  const sum = ctx.later<number>()
  const counts = routers.map(router =>
    (router as unknown as ReportingShard)
      .with({ deadline: REPORT_TIMEOUT_MS })
      .ask.report()
      .then(
        ({ keys }) => keys,
        () => 0,
      ),
  )
  Promise.all(counts)
    .then(all => sum.resolve(all.reduce((a, b) => a + b, 0)))
    .catch(() => {}) // the asking actor has ended
  return sum
}
