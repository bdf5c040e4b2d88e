// What the nodes of a mixed cluster host. Each release loads this file, so it uses only what the first one had.
import { behavior } from '@troupe/actors'

/**
 * Counts for each that asks by itself, so that anybody can tell by the reply whether something was lost or done twice.
 */
export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => new Map<string, number>(),
  handlers: {
    add(ctx, whose: string) {
      const count = (ctx.state.get(whose) ?? 0) + 1
      ctx.state.set(whose, count)
      return count
    },
    read: (ctx, whose: string) => ctx.state.get(whose) ?? 0,
    /** Its own key, as its handlers see it. */
    key: ctx => ctx.key,
  },
  options: { read: { readonly: true } },
  supervision: { max: 5 }, // restarts, unless it is persistent
})
