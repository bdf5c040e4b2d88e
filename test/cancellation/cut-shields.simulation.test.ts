// The warning about a cut shield names the limit that has cut it.
import { behavior, goroutine } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

let pause: () => Promise<void>
const job = goroutine(import.meta, 'job', ctx => ctx.shield(pause))
const worker = behavior(import.meta, {
  name: 'worker',
  state: () => ({}),
  handlers: {
    work: ctx => ctx.shield(pause),
    fail() {
      throw new Error('a fault')
    },
  },
  options: { work: { cancellable: true, interleave: true, deadline: 1_000 }, fail: { interleave: true } },
  supervision: { onFault: 'restart' },
})
async function start(sim: Simulation) {
  const task = sim.go(job())
  task.done.catch(() => {})
  await sim.sleep(100)
  return task
}
async function work(sim: Simulation) {
  const ref = await sim.spawn(worker)
  ref.ask.work().catch(() => {})
  await sim.sleep(100)
  return ref
}

test.each<[string, (sim: Simulation) => Promise<unknown>]>([
  ['a stopped goroutine has 5 s', async sim => await (await start(sim)).stop()],
  ['give that call a longer deadline', sim => start(sim).then(() => sim.close({ deadline: 2_000 }).catch(() => {}))],
  ["raise the handler's option deadline", work],
  ['its actor has stopped or restarted', async sim => (await work(sim)).tell.fail()],
])('the warning about an interrupted ctx.shield names its cause or remedy: %s', (advice, cut) =>
  simulate(1, async sim => {
    const log: string[] = []
    sim.on('log', ({ text }) => log.push(text)).on('fault', () => {})
    pause = () => sim.sleep(60_000)
    await cut(sim)
    await sim.sleep(2_000)
    expect(log.filter(text => text.includes('ctx.shield'))).toEqual([expect.stringContaining(advice)])
  }),
)
