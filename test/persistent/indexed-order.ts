// A behavior whose index uses imports, a helper, a class and a schema, which threads must load to the same definition.
import { randomUUID } from 'node:crypto'
import { behavior, type Keyed } from '@troupe/actors'
import { countKeys } from '@troupe/actors/persistent'
import { z } from 'zod'
import { generator } from '../chaos/chance.ts'

const INSTANCE = { id: randomUUID(), loadedAt: Date.now() }

class Limits {
  readonly large: number = 50
  static tierOf(total: number): string | undefined {
    return total >= new Limits().large ? `large` : undefined
  }
}

export const order = behavior(import.meta, {
  name: 'indexed order',
  state: () => ({ id: randomUUID() as string, total: 0, createdBy: INSTANCE }),
  schema: z.object({ id: z.uuid(), total: z.number().default(0).transform(Math.round) }),
  index: ({ total }) => ({ tier: Limits.tierOf(total), lot: generator(total)() }),
  handlers: {
    set: (ctx, total: number) => void (ctx.state.total = total),
    count: (_ctx, orders: Keyed<unknown>) => countKeys(orders, { where: { tier: 'large' }, partial: true }),
  },
})
