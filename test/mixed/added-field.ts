// Two replicated actors, of which one gains a field if ADDED_FIELD is 1. Earlier releases load this file too.
import { behavior, type Ref, type System } from '@troupe/actors'
import { replicas, replicated, stale } from '@troupe/paxos'
import { sharded } from '@troupe/ring'

const hasFees = process.env['ADDED_FIELD'] === '1'

export const till = behavior(import.meta, {
  name: 'mixed.till',
  state: ({ sales }: { sales: number }): { sales: number; fees?: number } => ({ sales, ...(hasFees && { fees: 100 }) }),
  handlers: {
    sell(ctx): number {
      if (hasFees) ctx.state.fees! += 1
      return ++ctx.state.sales
    },
    // NaN would become null between processes
    read: ctx => `${ctx.state.sales} ${ctx.state.fees}`,
  },
  options: { read: { readonly: true } },
})

/** The same in all releases. */
export const tally = behavior(import.meta, {
  name: 'mixed.unchanged',
  state: () => ({ sales: 0 }),
  handlers: { sell: ctx => ++ctx.state.sales },
})

const INIT = { sales: 0 }
const logged: string[] = []
let opened: Promise<Ref<typeof till>> | undefined

function open(system: System): Promise<Ref<typeof till>> {
  if (opened === undefined) system.on('log', ({ level, text }) => level === 'error' && logged.push(text))
  return (opened ??= system.spawn(replicated(till), INIT).then(ref => ref.with({ deadline: 30_000 })))
}

export const tillDeeds = {
  async sell(system: System, count: number): Promise<number[]> {
    const { ask } = await open(system)
    const unchanged = (await system.spawn(replicated(tally))).with({ deadline: 30_000 })
    let sales: number[] = []
    for (let n = 0; n < count; n++) sales = await Promise.all([ask.sell(), unchanged.ask.sell()])
    return sales
  },
  read: async (system: System): Promise<string> => await (await open(system)).ask.read(),
  readStale: async (system: System): Promise<string> => (await stale(await open(system)).read()).value,
  async isCaughtUp(system: System): Promise<boolean> {
    const report = await replicas(await open(system)).inspect()
    return report.replicas.filter(({ decided }) => decided === report.decided).length === 3
  },
  async key(system: System, method: 'sell' | 'read', key: string): Promise<unknown> {
    const tills = await system.spawn(sharded(replicated(till), { name: 'tills', shards: 4, init: INIT }))
    return await tills.at(key).with({ deadline: 30_000 }).ask[method]()
  },
  errors: (): string[] => logged,
}
