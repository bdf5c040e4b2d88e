// Sharded keys that have their state only in memory, for any release.
import { behavior, type System } from '@troupe/actors'
import { sharded } from '@troupe/ring'

export const visits = behavior(import.meta, {
  name: 'mixed.visits',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

/** Adds 1 to each key, and returns the distinct counts. */
export async function visitKeys(system: System): Promise<number[]> {
  const group = await system.spawn(sharded(visits, { shards: 8 }))
  const counts = Array.from({ length: 200 }, (_, key) => group.at(`${key}`).with({ deadline: 50_000 }).ask.add())
  return [...new Set(await Promise.all(counts))]
}
