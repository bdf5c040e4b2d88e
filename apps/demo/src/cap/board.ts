// What `pnpm demo cap` asks on both sides of a split network: one behavior, hosted in two ways.
import { behavior } from '@troupe/actors'
import { mergeable, set } from '@troupe/ring/mergeable'

export const board = behavior(import.meta, {
  name: 'board',
  state: () => mergeable({ ids: set<string>() }),
  handlers: {
    like: (ctx, id: string) => ctx.state.ids.add(id),
    show: ctx => [...ctx.state.ids],
  },
  options: { like: { idempotent: true }, show: { readonly: true } },
})
