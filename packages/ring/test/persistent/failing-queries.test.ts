// Queries that fail each time, while the store answers all other calls.
import { countKeys, findKeys, keysOf, rows } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { breaks } from '../../../actors/test/fixtures/breaking.ts'
import { MemoryIndex, MemoryStore } from '../../../actors/test/fixtures/store-access.ts'
import { type Ctx, run, script, type State } from './script.ts'

const timesOut = () => () => Promise.reject(new Error('statement timeout'))
const indexed = script({ list: (ctx: Ctx) => rows(ctx, 'lines').list() }, { index: ({ count }: State) => ({ count }) })

test("a caller's query is given up within seconds, with the server's reason", () =>
  run(indexed, async ({ sim, group }) => {
    breaks(MemoryIndex.prototype, 'count', timesOut)
    breaks(MemoryIndex.prototype, 'find', timesOut)
    breaks(MemoryStore.prototype, 'keys', timesOut)
    for (const query of [() => countKeys(group), () => findKeys(group), () => keysOf(group).next()])
      await expect(Promise.race([query(), sim.sleep(6_000)])).rejects.toThrow(/keeps failing.*statement timeout/)
  }))

test("an actor's read goes on trying, and is reported although other calls succeed", () =>
  run(indexed, async ({ sim, group, a }) => {
    const changes: string[] = []
    await a.ask.add(1)
    sim.on('storeChanged', ({ to, error }) => changes.push(`${to}: ${error}`))
    let isBroken = true
    breaks(
      MemoryStore.prototype,
      'rows',
      () => async () => (isBroken ? await timesOut()() : { items: [], more: false }),
    )
    const list = a.with({ deadline: 20_000 }).ask.list()
    for (let round = 0; round < 20; round++) await Promise.all([group.at('b').ask.add(1), sim.sleep(200)])
    isBroken = false
    expect([await list, changes]).toEqual([[], ['slow: a query keeps failing: statement timeout']])
  }))
