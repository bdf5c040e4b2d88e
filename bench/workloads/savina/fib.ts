// The 25th Fibonacci number, with an actor for each call: 150,049 actors that are made, answer once and end.
// A deep tree of short-lived actors.
//
// Checked: the result is the known number.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const N = size(25, 10)
const FIB_OF_N = size(75_025, 55)

interface Parent {
  part(value: number): void
}
const fib = behavior(import.meta, {
  name: 'fib',
  state: (parent: Ref<Parent>) => ({ parent, sum: 0, received: 0 }),
  handlers: {
    of(ctx, n: number): void {
      if (n <= 2) {
        ctx.state.parent.tell.part(1)
        return ctx.stop()
      }
      ctx.spawn(fib, ctx.self).tell.of(n - 1)
      ctx.spawn(fib, ctx.self).tell.of(n - 2)
    },
    part(ctx, value: number): void {
      const { state } = ctx
      state.sum += value
      if (++state.received < 2) return
      state.parent.tell.part(state.sum)
      ctx.stop()
    },
  },
})
const top = behavior(import.meta, {
  name: 'top',
  state: () => ({ done: undefined as Later<number> | undefined }),
  handlers: {
    of(ctx, n: number) {
      ctx.spawn(fib, ctx.self).tell.of(n)
      return (ctx.state.done = ctx.later<number>())
    },
    part: (ctx, value: number) => ctx.state.done!.resolve(value),
  },
})

export async function run(system: System): Promise<void> {
  const root = await system.spawn(top)
  check(`fib(${N})`, await root.with(PATIENT).ask.of(N), FIB_OF_N)
  await root.stop()
}
