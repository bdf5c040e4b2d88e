// An actor's goroutines may start others until its stop reaches them. The end of its incarnation waits for those too.
import { behavior, goroutine, node, thread } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

/** Simulated threads share this module. */
const events: string[] = []

const worker = goroutine(import.meta, 'worker', async ctx => {
  await ctx.shield(async () => {
    events.push('shield opens')
    await ctx.sleep(300)
    events.push('shield closes')
  })
  await ctx.sleep(60_000)
  events.push('worker has survived')
})
const starter = goroutine(import.meta, 'starter', async (ctx, on: number, waits: boolean) => {
  const task = ctx.go(worker(), { on: thread(on) })
  if (waits) await task.done
})
const link = goroutine(import.meta, 'link', async (ctx): Promise<void> => {
  await ctx.sleep(2)
  ctx.go(link())
})
const owner = behavior(import.meta, {
  name: 'owner',
  state: () => ({}),
  stopping: () => void events.push('incarnation ends'),
  handlers: {
    startChain: ctx => void ctx.go(link(), { on: node('b') }),
    fail() {
      throw new Error('thrown on purpose')
    },
    ping() {},
    end(ctx, how: string, on: number, waits: boolean) {
      ctx.go(starter(on, waits), { on: thread(0) })
      if (how === 'restart') throw new Error('thrown on purpose')
      ctx.stop()
    },
  },
  supervision: { onFault: 'restart' },
})

const CASES = ['restart', 'stop'].flatMap(how =>
  [0, 1, 2].flatMap(on => [true, false].map(waits => ({ how, on, waits }))),
)
test.for(CASES)('a $how outlasts a goroutine that starts late on thread $on (awaited: $waits)', async one => {
  const histories = new Set<string>()
  for (let seed = 1; seed <= 12; seed++) {
    events.length = 0
    await simulate(
      seed,
      async system => {
        system.on('fault', () => {})
        const ref = await system.spawn(owner, undefined, { on: thread(1) })
        await Promise.allSettled([ref.ask.end(one.how, one.on, one.waits)])
        await system.sleep(70_000)
        histories.add(events.join(', '))
      },
      { threads: 2 },
    )
  }
  histories.delete('incarnation ends') // the stop has come before the worker's start
  const isAlwaysTooLate = one.how === 'stop' && one.on === 1 // the owner's own thread knows of the stop
  expect([...histories]).toEqual(isAlwaysTooLate ? [] : ['shield opens, shield closes, incarnation ends'])
})

test.for(['restart', 'stop'])(
  'a %s ends although goroutines start successors faster than its stops arrive',
  async how => {
    events.length = 0
    await simulateNodes(
      1,
      async cluster => {
        const system = cluster.system('a')
        system.on('fault', () => {})
        const ref = await system.spawn(owner, undefined, { on: node('a') })
        await ref.ask.startChain()
        await system.sleep(250)
        if (how === 'restart') ref.tell.fail()
        const ended = (how === 'restart' ? ref.ask.ping() : ref.stop()).then(() => true)
        expect(await Promise.race([ended, system.sleep(1_000)])).toBe(true)
        expect(events).toEqual(['incarnation ends'])
        cluster.kill('b')
      },
      { latency: 30 },
    )
  },
)
