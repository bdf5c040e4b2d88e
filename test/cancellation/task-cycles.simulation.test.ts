// A handler that waits for a goroutine, while that goroutine asks the handler's actor.
import { behavior, goroutine, type Ref, type Task, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

let sim: Simulation
let events: string[]

const saver = goroutine(import.meta, 'saver', async (_ctx, owner: Ref<{ save(): void }>) => {
  await sim.sleep(200)
  await owner
    .with({ deadline: 4_000 })
    .ask.save()
    .catch((error: Error) => events.push(error.name))
})

const OPTIONS = { plain: {}, remote: { on: thread(0) }, supervised: { localName: 'saver', kind: 'job' } } as const
const WAITS = {
  'returns stop()': task => task.stop(),
  'awaits stop()': async task => await task.stop(),
  'awaits stop().catch()': async task => await task.stop().catch(() => {}),
  'awaits Promise.all of stop()': task => Promise.all([task.stop(), sim.sleep(1)]),
  'awaits done': async task => await task.done,
  'polls done': task => Promise.race([task.done, sim.sleep(3_000)]),
  'gives stop() a short timeout': task => Promise.race([task.stop(), sim.sleep(900)]),
  'does not await stop()': task => (void task.stop().finally(() => {}), sim.sleep(3_000)),
  'only catches done': task => (task.done.catch(() => {}), sim.sleep(3_000)),
} satisfies Record<string, (task: Task<void>) => Promise<unknown>>
type Wait = keyof typeof WAITS

const feed = behavior(import.meta, {
  name: 'feed',
  state: () => ({}),
  handlers: {
    save: () => void events.push('saved'),
    start: (ctx, kind: keyof typeof OPTIONS): Task<void> => ctx.go(saver(ctx.self as never), OPTIONS[kind]),
    waitForCopy: (_ctx, task: Task<void>, wait: Wait) => WAITS[wait](task),
    async wait(ctx, kind: keyof typeof OPTIONS, wait: Wait): Promise<unknown> {
      const task = ctx.go(saver(ctx.self as never), OPTIONS[kind])
      await sim.sleep(100)
      return WAITS[wait](task)
    },
    group: (ctx): Promise<unknown> => ctx.goAll([saver(ctx.self as never)]),
  },
})

const eventsOf = (run: (ref: Ref<typeof feed>) => Promise<unknown>): Promise<string[]> =>
  simulate(1, async simulation => {
    ;[sim, events] = [simulation, []]
    sim.on('log', ({ text }) =>
      events.push(/cycle.* awaits (\S+), while the goroutine 'saver'/.exec(text)?.[1] ?? text),
    )
    await run(await sim.spawn(feed, undefined, { on: thread(1) }))
    await sim.sleep(5_000)
    return events.toSorted()
  })

const REJECTED = ['AskCycle', 'task.stop()']
test.for<[Wait, string[]]>([
  ['returns stop()', REJECTED],
  ['awaits stop()', REJECTED],
  ['awaits stop().catch()', REJECTED],
  ['awaits Promise.all of stop()', REJECTED],
  ['awaits done', ['Expired', 'task.done']],
  ['polls done', ['saved', 'task.done']],
  ['gives stop() a short timeout', ['saved']],
  ['does not await stop()', ['saved']],
  ['only catches done', ['saved']],
])('a handler that %s of a task that asks its actor leads to %j', async ([wait, expected]) => {
  for (const kind of ['plain', 'remote', 'supervised'] as const) {
    expect(await eventsOf(ref => ref.ask.wait(kind, wait)), kind).toEqual(expected)
    const ofCopy = await eventsOf(async ref => ref.ask.waitForCopy(await ref.ask.start(kind), wait))
    expect(ofCopy, `a copy, ${kind}`).toEqual(expected)
  }
})

test('a handler that awaits goAll gets a warning if a member asks its actor', async () => {
  expect(await eventsOf(ref => ref.ask.group())).toEqual(['Expired', 'goAll'])
})

test('task.stop() in a persistent key rejects the ask of its goroutine with AskCycle', async () => {
  const wait = async () =>
    (await sim.spawn(sharded(persistent(feed)))).at('key').ask.wait('supervised', 'awaits stop()')
  expect(await eventsOf(wait)).toEqual(REJECTED)
})
