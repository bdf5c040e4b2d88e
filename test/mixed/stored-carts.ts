// Behaviors whose state a release stores under `replicated`, and that today's code then imports.
import { behavior } from '@troupe/actors'

export const cart = behavior(import.meta, {
  name: 'cart',
  state: () => ({ items: new Map<string, { cents: bigint; since: Date }>(), expired: [] as string[], ticks: 0 }),
  handlers: {
    add: (ctx, item: string, cents: bigint) => ctx.state.items.set(item, { cents, since: new Date(0) }).size,
    expireIn: (ctx, ms: number, item: string) => ctx.after(ms, 'expire', item).timer,
    tickEvery: (ctx, ms: number) => ctx.every(ms, 'tick').timer,
    expire: (ctx, item: string) => void ctx.state.expired.push(item),
    tick: ctx => void ctx.state.ticks++,
    read: ctx => ctx.state,
  },
  options: { read: { readonly: true } },
})

export const visits = behavior(import.meta, {
  name: 'visits',
  state: (start: number) => start,
  handlers: { add: (ctx, by: number) => (ctx.state += by) },
})
