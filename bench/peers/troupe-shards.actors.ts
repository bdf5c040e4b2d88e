// What the keys of troupe-shards.ts are: counters, each with about 1 kB of state, that say on which node they are.
//
// Every process of the cluster loads this file; nothing in it starts anything.
import { behavior } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'

export const keyedCounter = behavior(import.meta, {
  name: 'keyed counter',
  state: () => ({ count: 0, notes: Array.from({ length: 100 }, (_, n) => `note ${n}`) }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.count += by),
    where: ctx => environmentOf(ctx).node!,
  },
})
