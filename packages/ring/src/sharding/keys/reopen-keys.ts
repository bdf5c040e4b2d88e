// A shard opens a replicated key once, and remembers that. After a deletion or an accepted loss the key's replicas may be
// gone, so the shards and each thread's proxies forget it, and the key's next call creates it again.
import { behavior, type Context, node } from '@troupe/actors'
import { declareTraits, type Sends, sites } from '@troupe/actors/hosting'
import { perThread, spawnRoot } from '@troupe/actors/internal'
import type { KeyedActor } from './keyed-actor.ts'

type LiveKeys = Map<string, KeyedActor>

/** The records of the thread's shards of replicated keys, each with the name of its group. */
const recordsOf = perThread(() => new Map<LiveKeys, string>())

/** How often the thread's host proxies have been told to ask their shards again. */
export const reopeningsOf: (by: Sends) => { count: number } = perThread(() => ({ count: 0 }))

/** Call this in each `started` of such a shard. */
export function registerHostedKeys(ctx: Context<{ readonly live: LiveKeys }>, group: string): void {
  const [records, { live }] = [recordsOf(ctx), ctx.state]
  records.set(live, group)
  ctx.signal.addEventListener('abort', () => records.delete(live))
}
export function forgetHostedKeys(live: LiveKeys): void {
  for (const [key, actor] of live) if (actor.isHosted && !actor.ending) live.delete(key)
}

const keyReopener = behavior(import.meta, {
  name: 'reopener of keys',
  state: (name: string | undefined) => ({ name }),
  started(ctx) {
    const { name } = ctx.state
    // the name of a deleted group may include the beginning of its keys
    for (const [live, group] of recordsOf(ctx))
      if (name === undefined || `${name}/`.startsWith(`${group}/`)) forgetHostedKeys(live)
    reopeningsOf(ctx).count++
    ctx.stop()
  },
  handlers: {},
})
declareTraits(keyReopener, { label: 'key reopener', internal: true })

/** Reaches the shards of one group, or of all. A node that fails is being lost, or has no shards. */
export async function reopenKeys(by: Sends, group?: string): Promise<void> {
  // skip nodes whose protocol release is 0, which means that there is no connection to them yet
  const nodes = sites(by).filter(({ state, release }) => state === 'up' && release > 0)
  const places = nodes.flatMap(({ name, threads }) => [...new Set([0, ...threads])].map(thread => node(name, thread)))
  await Promise.allSettled(places.map(on => spawnRoot(by, keyReopener, group, { on })))
}
