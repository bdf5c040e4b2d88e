// A caller waits for the result of a run that another process ends and deletes.
import { workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { beforeEach, describe, expect, test } from 'vitest'
import { type Ctx, deployed, job, reset } from '../workflows/scripted.ts'
import { type Processes, withProcesses } from './simulated.ts'

const brief = workflow(import.meta, {
  name: 'brief',
  keep: 0,
  run: (ctx: Ctx, input: unknown) => deployed.job(ctx, input),
})

beforeEach(() => {
  reset()
  deployed.job = ctx => ctx.receive('go')
})

describe.each([
  ['keep', brief],
  ['delete()', job],
])('a run that is deleted by %s', (_, flow) => {
  async function start(processes: Processes) {
    const system = processes.start()
    const { ask } = (await system.spawn(sharded(flow, { shards: 1 }))).at('a').with({ deadline: 100_000 })
    const finish = async (value: number): Promise<void> => {
      await Promise.all([ask.run(), ask.signal('go', value)])
      await (flow === job ? ask.delete() : processes.sleep(20))
    }
    return { system, ask, finish }
  }

  describe.each(['not started', 'waiting', 'in a step'])('and is %s when the caller comes', phase => {
    test.each(['stays', 'closes', 'starts the key again'])('gives its result if the other process %s', then =>
      withProcesses(async processes => {
        if (phase === 'in a step')
          deployed.job = ctx => ctx.step('work', () => processes.sleep(3_000)).then(() => ctx.receive('go'))
        const [owner, caller] = [await start(processes), await start(processes)]
        if (phase !== 'not started') await owner.ask.start()
        const result = caller.ask.result()
        await processes.sleep(1_000)
        await owner.finish(7)
        if (then === 'closes') await owner.system.close()
        if (then === 'starts the key again') await owner.ask.start()
        expect(await processes.time(() => result)).toBeLessThan(3_000)
        expect([await result, processes.problems]).toEqual([7, []])
      }),
    )
  })

  test('is unknown to a caller that comes later', () =>
    withProcesses(async processes => {
      const [owner, caller] = [await start(processes), await start(processes)]
      await owner.finish(1)
      const result = caller.ask.result()
      await processes.sleep(1_000)
      await owner.ask.status()
      await processes.sleep(2_000)
      await owner.finish(2)
      expect(await result).toBe(2)
    }))

  test('refuses a caller that was frozen for too long', () =>
    withProcesses(async processes => {
      const [owner, caller] = [await start(processes), await start(processes)]
      await owner.ask.start()
      const result = caller.ask.result()
      await processes.sleep(1_000)
      const thaw = processes.freeze(caller.system)
      await owner.finish(1)
      await processes.sleep(61_000).then(thaw)
      await expect(result).rejects.toMatchObject({ code: 'run-deleted' })
    }))
})
