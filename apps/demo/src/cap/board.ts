// The behavior that `pnpm demo cap` calls on both sides of a network partition, once replicated and once available.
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
