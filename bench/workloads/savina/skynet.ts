// Each actor makes ten more, down to 1,000,000 leaves. These tell their numbers, which are added on the way up.
// A wide tree of short-lived actors.
//
// Checked: the sum is that of all numbers.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const LEAVES = size(1_000_000, 1_000)

interface Parent {
  part(value: number): void
}
const branch = behavior(import.meta, {
  name: 'branch',
  state: (parent: Ref<Parent>) => ({ parent, sum: 0, received: 0 }),
  handlers: {
    grow(ctx, first: number, leaves: number): void {
      if (leaves === 1) {
        ctx.state.parent.tell.part(first)
        return ctx.stop()
      }
      for (let i = 0; i < 10; i++) ctx.spawn(branch, ctx.self).tell.grow(first + (i * leaves) / 10, leaves / 10)
    },
    part(ctx, value: number): void {
      const { state } = ctx
      state.sum += value
      if (++state.received < 10) return
      state.parent.tell.part(state.sum)
      ctx.stop()
    },
  },
})
const top = behavior(import.meta, {
  name: 'top',
  state: () => ({ done: undefined as Later<number> | undefined }),
  handlers: {
    sum(ctx) {
      ctx.spawn(branch, ctx.self).tell.grow(0, LEAVES)
      return (ctx.state.done = ctx.later<number>())
    },
    part: (ctx, value: number) => ctx.state.done!.resolve(value),
  },
})

export async function run(system: System): Promise<void> {
  const root = await system.spawn(top)
  check('sum', await root.with(PATIENT).ask.sum(), (LEAVES * (LEAVES - 1)) / 2)
  await root.stop()
}
