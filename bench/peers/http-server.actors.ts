// What http-server.ts serves: a counter, and one that passes calls on to two, each on a thread of its own.
import { behavior, type Ref, takes } from '@troupe/actors'
import { z } from 'zod'
import { crunch } from '../harness/measure.ts'

export const count = z.number().int()
/** 1 ms of work, by the clock: a count of steps took one server longer than the other. Gives one more. */
export function computed(n: number): number {
  for (const until = performance.now() + 1; performance.now() < until;) crunch(1_000)
  return n + 1
}

export const counter = behavior(import.meta, {
  name: 'http counter',
  state: () => ({}),
  handlers: {
    add: takes(count, (_ctx, n) => n + 1),
    compute: takes(count, (_ctx, n) => computed(n)),
  },
})

export const counters = behavior(import.meta, {
  name: 'http counters',
  state: (all: Ref<typeof counter>[]) => ({ all, next: 0 }),
  handlers: {
    add: takes(count, (_ctx, n) => n + 1),
    compute: takes(count, (ctx, n): number => {
      const { all } = ctx.state
      ctx.forward(all[ctx.state.next++ % all.length]!, 'compute', n)
      return 0
    }),
  },
})
