// A lone process goes on reading while it cannot reach its store.
import { behavior } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { singleton } from '@troupe/ring'
import { expect, test } from 'vitest'
import { withProcesses } from './simulated.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count, get: ctx => ctx.state.count },
})

test.each([0, 1])('it warns afterwards, once, only if a script has run meanwhile (scripts: %i)', scripts =>
  withProcesses(async processes => {
    const server = processes.start(1)
    const { ask } = await server.spawn(singleton(persistent(tally)))
    for (const _outage of [1, 2]) {
      const count = await ask.add()
      server.store.isDown = true
      await processes.sleep(5_000)
      if (scripts > 0) {
        const script = processes.start()
        await (await script.spawn(singleton(persistent(tally)))).ask.add()
        await script.close()
      }
      server.store.isDown = false
      await processes.sleep(2_000)
      expect(await ask.get()).toBe(count + scripts)
    }
    expect(processes.logs.filter(text => text.includes('may have been old'))).toHaveLength(scripts)
  }),
)
