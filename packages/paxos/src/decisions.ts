// `decisions`: a behavior that decides one value for each key. Replicated, it offers consensus as a service, such as
// for electing a leader or choosing the live version. `Decree` decides a single value without a log (decree/decree.ts).
//
// Invariant: the first value proposed for a key stays, and every later proposer receives that value.
import { behavior } from '@troupe/actors'

/**
 * A behavior that decides one value for each key, for good: `decide(key, value)` returns the first value that was
 * given. Replicate it to agree across nodes.
 */
export const decisions = behavior(import.meta, {
  name: 'decisions',
  state: () => ({ decided: new Map<string, unknown>() }),
  handlers: {
    /** Proposes a value for a key, and returns the decided value: this one or an earlier one. */
    decide(ctx, key: string, value: unknown): unknown {
      const { decided } = ctx.state
      if (!decided.has(key)) decided.set(key, value)
      return decided.get(key)
    },
    /** Returns the value decided for a key, or undefined if there is none yet. */
    decided: (ctx, key: string): unknown => ctx.state.decided.get(key),
  },
  options: { decided: { readonly: true } },
})
