// What `pnpm chaos overload` asks too much of. Host threads load this file by themselves.
import { behavior } from '@troupe/actors'

export const mill = behavior(import.meta, {
  name: 'mill',
  state: () => ({ calls: 0 }),
  handlers: {
    /** Keeps the processor busy for so many steps. */
    grind(ctx, steps: number): number {
      let hash = ++ctx.state.calls
      for (let n = 0; n < steps; n++) hash = (Math.imul(hash, 31) + n) | 0
      return hash
    },
    calls: ctx => ctx.state.calls,
  },
  options: { calls: { readonly: true } },
})
