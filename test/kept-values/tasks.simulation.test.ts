// Copies of a task, while the actor that has started it and its goroutine go different ways.
import { behavior, type GoContext, goroutine, node, type Place, type Task } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { problemsOf } from '../disturbed/play.ts'

let starts = 0
const relay = goroutine(import.meta, 'relay', async (ctx: GoContext<string>) => {
  starts++
  return (await ctx.mailbox.receive()).value
})
type RelayTask = Task<string | undefined, string>

export const starter = behavior(import.meta, {
  name: 'starter',
  state: () => ({ task: undefined as RelayTask | undefined }),
  handlers: {
    begin: (ctx, on: Place) => void (ctx.state.task = ctx.go(relay(), { on })),
    beginAndCopy: (ctx, on: Place) => ctx.go(relay(), { on }),
    task: ctx => ctx.state.task!,
  },
})
export const restarter = behavior(import.meta, {
  name: 'restarter',
  checkpoint: 'turn',
  state: () => ({ task: undefined as RelayTask | undefined }),
  started: ctx => void (ctx.state.task = ctx.go(relay(), { localName: 'relay', kind: 'job' })),
  handlers: { task: ctx => ctx.state.task! },
})

const SEEDS = [1, 2, 3, 4]
const outcomeOf = (task: RelayTask): Promise<unknown> => task.done.catch((error: { code: string }) => error.code)
const greet = (task: RelayTask): Promise<unknown> => task.mailbox.send('hello').then(() => task.done)

/** By name: where the goroutine runs, what happens to the starter on b/1 and to it, and how the task ends. */
const FATES: Record<
  string,
  [Place, (cluster: SimulatedNodes, task: () => Promise<RelayTask>) => Promise<unknown>, unknown]
> = {
  'its node leaves with its actor': [
    node('b', 1),
    (cluster, task) => cluster.leave('b').then(task).then(outcomeOf),
    'stopped',
  ],
  "its actor's node leaves": [node('c', 1), (cluster, task) => cluster.leave('b').then(task).then(greet), 'hello'],
  "its actor's node leaves, and then its own": [
    node('c', 1),
    async (cluster, task) => {
      for (const name of ['b', 'c']) await cluster.leave(name)
      return await outcomeOf(await task())
    },
    'stopped',
  ],
  "it ends after its actor's node has left, and then its own leaves": [
    node('c', 1),
    async (cluster, task) => {
      await cluster.leave('b')
      await (await task()).mailbox.send('hello')
      await cluster.leave('c')
      return await outcomeOf(await task())
    },
    'hello',
  ],
  "its actor's node leaves, and its own is lost": [
    node('c', 1),
    async (cluster, task) => {
      const copy = await task()
      await cluster.leave('b')
      await cluster.join('d')
      cluster.kill('c')
      return await outcomeOf(copy)
    },
    'node-lost',
  ],
}

test.each(Object.keys(FATES))('a copy gets the outcome of a goroutine if %s', async name => {
  const [place, disturb, expected] = FATES[name]!
  for (const seed of SEEDS) {
    const outcome = simulateNodes(seed, async cluster => {
      const ref = await cluster.system('a').spawn(starter, undefined, { on: node('b', 1) })
      await ref.ask.begin(place)
      return await disturb(cluster, () => ref.ask.task())
    })
    expect(await outcome).toBe(expected)
  }
})

test("a copy that is made before the goroutine has arrived outlives its actor's node", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const outcome = simulateNodes(seed, async cluster => {
      const ref = await cluster.system('a').spawn(starter, undefined, { on: node('b', 1) })
      const copy = await ref.ask.beginAndCopy(node('c', 1))
      await cluster.leave('b')
      await cluster.system('a').sleep(1_000)
      return await greet(copy)
    })
    expect(await outcome).toBe('hello')
  }
})

test('the threads of a task and of its goroutine both close its mailbox, without a report', async () => {
  for (const seed of SEEDS) {
    const run = async (cluster: SimulatedNodes): Promise<string[]> => {
      const problems: string[] = []
      for (const name of cluster.names) problemsOf(cluster.system(name), problems)
      const ref = await cluster.system('a').spawn(starter, undefined, { on: node('b', 1) })
      await ref.ask.begin(node('c', 1))
      await greet(await ref.ask.task())
      await cluster.system('a').sleep(100)
      return [...problems]
    }
    expect(await simulateNodes(seed, run)).toEqual([])
  }
})

test.each([0, 1, 2])(
  'a job goroutine of the started hook runs once, and a task obtained after %i moves still gives its result',
  async before => {
    for (const seed of SEEDS) {
      starts = 0
      const run = async (cluster: SimulatedNodes): Promise<void> => {
        const problems: string[] = []
        for (const name of cluster.names) problemsOf(cluster.system(name), problems)
        const ref = await cluster.system('a').spawn(restarter, undefined, { on: node('b', 1) })
        const places = [node('b', 2), node('c', 1), node('a', 1), node('c', 2)]
        for (const place of places.slice(0, before)) await ref.move(place)
        const copy = await ref.ask.task()
        for (const place of places.slice(before)) await ref.move(place)
        await cluster.system('a').sleep(15_000)
        expect([await greet(copy), await outcomeOf(await ref.ask.task()), starts, problems]).toEqual([
          'hello',
          'hello',
          1,
          [],
        ])
      }
      await simulateNodes(seed, run, { threads: 2 })
    }
  },
)
