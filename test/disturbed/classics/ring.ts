// A ring as an actor: it routes keys to caches, and moves their entries when a cache comes or goes.
import { behavior, forwarded, type Ref, type System } from '@troupe/actors'
import { ring } from '@troupe/ring'

const cache = behavior(import.meta, {
  name: 'cache',
  state: () => new Map<string, number>(),
  handlers: {
    get: (ctx, key: string) => ctx.state.get(key),
    set: (ctx, key: string, value: number) => void ctx.state.set(key, value),
    keys: ctx => [...ctx.state.keys()],
    take(ctx, key: string) {
      const value = ctx.state.get(key)!
      ctx.state.delete(key)
      return value
    },
  },
})

const router = behavior(import.meta, {
  name: 'router',
  state: () => ({ ring: ring(['a']), caches: new Map<string, Ref<typeof cache>>() }),
  handlers: {
    get: (ctx, key: string) => forwarded(ctx, ctx.state.caches.get(ctx.state.ring.owner(key))!, 'get', key),
    set: (ctx, key: string, value: number) =>
      forwarded(ctx, ctx.state.caches.get(ctx.state.ring.owner(key))!, 'set', key, value),
    async resize(ctx, names: string[]) {
      const { state } = ctx
      const { caches } = state
      for (const name of names) if (!caches.has(name)) caches.set(name, ctx.spawn(cache))
      const keys = (await Promise.all([...caches.values()].map(one => one.ask.keys()))).flat()
      const next = ring(names)
      for (const { key, from, to } of state.ring.plan(next).of(keys))
        await caches.get(to)!.ask.set(key, await caches.get(from)!.ask.take(key))
      state.ring = next
    },
  },
})

export async function ringAsActor(system: System): Promise<(number | undefined)[]> {
  const keys = ['ann', 'bob', 'cyd', 'dan', 'eve', 'fay']
  const front = await system.spawn(router)
  await front.ask.resize(['a', 'b'])
  for (const [value, key] of keys.entries()) await front.ask.set(key, value)
  await front.ask.resize(['a', 'b', 'c'])
  await front.ask.resize(['b', 'c'])
  return await Promise.all(keys.map(key => front.ask.get(key)))
}
