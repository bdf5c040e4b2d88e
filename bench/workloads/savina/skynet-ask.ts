// The same as skynet.ts, with asks: each actor asks its ten children, and awaits them all.
// The cost of short-lived actors that wait in their turns.
//
// Checked: the sum is that of all numbers.
import { behavior, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const LEAVES = size(1_000_000, 1_000)

const branch = behavior(import.meta, {
  name: 'branch',
  state: () => ({}),
  handlers: {
    async sum(ctx, first: number, leaves: number): Promise<number> {
      ctx.stop() // after this turn
      if (leaves === 1) return first
      const parts: Promise<number>[] = []
      for (let i = 0; i < 10; i++) parts.push(ctx.spawn(branch).ask.sum(first + (i * leaves) / 10, leaves / 10))
      return (await Promise.all(parts)).reduce((sum, part) => sum + part)
    },
  },
})

export async function run(system: System): Promise<void> {
  const root = await system.spawn(branch)
  check('sum', await root.with(PATIENT).ask.sum(0, LEAVES), (LEAVES * (LEAVES - 1)) / 2)
}
