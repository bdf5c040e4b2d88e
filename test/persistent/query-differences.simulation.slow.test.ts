// Queries under steady writes, in processes whose code differs in values that change no indexed field.
import { behavior, type Context } from '@troupe/actors'
import { countKeys, importActors, persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { type Processes, withProcesses } from '../processes/simulated.ts'

interface Order {
  total: number
  by?: unknown
}
/** The options of a behavior in the process with this number. */
type Program = (id: number) => object

const isLarge = ({ total }: Order, config: { large: number }): boolean => total >= config.large

const SAME_DEFINITION: Record<string, Program> = {
  'a time in state': id => ({ state: () => ({ total: 0, by: new Date(id) }) }),
  'a port in the init': () => ({ state: (init: { total: number; port: number }) => ({ ...init }) }),
  'an id in upgrade': id => ({ upgrade: (_from: number, old: Order) => ({ ...old, by: `node ${id}` }) }),
  'an id in restore': id => ({
    snapshot: ({ total }: Order) => ({ total }),
    restore: (old: Order) => ({ ...old, by: id }),
  }),
  'an id beside a schema': id => ({ state: () => ({ total: 0, by: id }), schema: z.object({ total: z.number() }) }),
  'a config that is passed whole': port => {
    const config = { port, large: 5 }
    return { index: (order: Order) => ({ isLarge: isLarge(order, config) }) }
  },
  'a logger': pid => {
    const log = { pid, debug: (text: string): string => `${log.pid} ${text}` }
    return {
      index({ total }: Order) {
        log.debug(`${pid} indexes ${total}`)
        return { isLarge: total >= 5 }
      },
    }
  },
}
const OTHER_DEFINITION: Record<string, Program> = {
  'a condition on an id': id => ({ index: ({ total }: Order) => ({ isLarge: id > 0 && total >= 5 }) }),
  'a default in a schema': id => ({ schema: z.object({ total: z.number(), by: z.number().default(id) }) }),
  'another compiler': id => (id % 2 === 0 ? {} : { index: (order: Order) => ({ isLarge: !(order.total < 5) }) }),
}

async function start(processes: Processes, program: Program, id: number) {
  const order = persistent(
    behavior(import.meta, {
      name: 'order',
      version: 2,
      state: (): Order => ({ total: 0 }),
      upgrade: (_from, old) => old as Order,
      index: ({ total }) => ({ isLarge: total >= 5 }),
      ...program(id),
      handlers: { set: (ctx: Context<Order>, total: number) => void (ctx.state.total = total) },
    }),
  )
  const system = processes.start()
  const orders = await system.spawn(sharded(order, { shards: 1, init: { total: 0, port: id } as never }))
  return { system, order, orders, count: () => countKeys(orders, { where: { isLarge: true }, partial: true }) }
}

test.each(Object.entries({ ...SAME_DEFINITION, ...OTHER_DEFINITION }))(
  'all answers are complete with %s',
  (name, program) =>
    withProcesses(async processes => {
      const first = await start(processes, program, 1)
      await importActors(first.system, first.order, [{ key: 'old', state: { total: 9 }, version: 1, timers: [] }])
      const reset = vi.spyOn(processes.cluster.database.index, 'reset')
      await first.count()
      const running = [first, await start(processes, program, 2), await start(processes, program, 3)]
      for (const [at, { orders }] of running.entries()) await orders.at(`k${at}`).ask.set(5)
      const answers: unknown[] = []
      await Promise.all([
        ...running.map(async ({ orders }, at) => {
          for (let total = 6; answers.length < 30; total++) await orders.at(`k${at}`).ask.set(total)
        }),
        ...running.map(async ({ count }) => {
          while (answers.length < 30) answers.push(await count())
        }),
      ])
      expect(answers).toEqual(answers.map(() => ({ count: 4 })))
      expect([reset.mock.calls.length === 0, processes.problems]).toEqual([name in SAME_DEFINITION, []])
    }),
)

test('definitions that agree get no warning, and are not trusted with a later state', () =>
  withProcesses(async processes => {
    const program: Program = large => ({
      index: ({ total }: Order) => (total >= large ? { isLarge: true } : undefined),
    })
    const [older, newer] = [await start(processes, program, 3), await start(processes, program, 7)]
    await older.orders.at('a').ask.set(9)
    for (let seconds = 0; seconds < 660; seconds += 20) {
      expect([await newer.count(), await older.count()]).toEqual([{ count: 1 }, { count: 1 }])
      await processes.sleep(20_000)
    }
    await newer.orders.at('b').ask.set(5)
    expect((await older.count()).incomplete?.why).toContain('another node')
    await newer.orders.at('b').ask.set(8)
    await processes.sleep(5_000)
    expect([await older.count(), processes.problems]).toEqual([{ count: 2 }, []])
  }))

test.each<[string, Program]>([
  [
    'a schema',
    by => ({
      state: () => ({ total: 0, by }),
      schema: z.object({ by: z.number() }).transform(old => ({ ...old, total: old.by })),
    }),
  ],
  [
    'restore',
    by => ({
      state: () => ({ total: 0, by }),
      snapshot: (order: Order) => order,
      restore: (old: Order) => ({ ...old, total: old.by }),
    }),
  ],
  [
    'snapshot',
    by => ({
      upgrade: () => ({ total: 0, by }),
      snapshot: (order: Order) => ({ total: order.by }),
      restore: (old: Order) => old,
    }),
  ],
])('a field counts if %s derives an indexed one from it', (_name, program) =>
  withProcesses(async processes => {
    const reset = vi.spyOn(processes.cluster.database.index, 'reset')
    for (const by of [1, 1, 9]) await (await start(processes, program, by)).count()
    expect(reset).toHaveBeenCalledTimes(2)
  }),
)
