// A `snapshot` or `restore` that reads the clock gives one state many texts. That is no change outside a turn.
import { behavior } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

/** The clock of a slow machine, which has moved on at each reading. */
let time = 0

const counter = (name: string, hooks: object) =>
  behavior(import.meta, {
    name,
    state: () => ({ count: 0 }),
    ...hooks,
    handlers: { add: ctx => ++ctx.state.count, read: ctx => ctx.state.count },
    options: { read: { readonly: true } },
  })
const COUNTERS = [
  counter('snapshot', {
    snapshot: (state: object) => ({ state, savedAt: ++time }),
    restore: (saved: { state: object }) => saved.state,
  }),
  counter('restore', {
    snapshot: (state: object) => state,
    restore: (saved: object) => ({ ...saved, loadedAt: ++time }),
  }),
]

test.for(COUNTERS)('a $name that reads the clock is no late change, so a read writes nothing', kind =>
  simulate(1, async sim => {
    const logs: string[] = []
    sim.on('log', ({ text }) => void logs.push(text))
    const one = (await sim.spawn(sharded(persistent(kind), { shards: 1, idle: 1_000 }))).at('one')
    await one.ask.add()
    const { commits } = sim.store
    for (const pause of [100, 5_000, 100]) {
      await sim.sleep(pause)
      expect(await one.ask.read()).toBe(1)
    }
    expect([logs.filter(text => text.includes('outside a turn')), sim.store.commits]).toEqual([[], commits])
  }),
)
