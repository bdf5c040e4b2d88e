// A stop, a close and a leave first handle the tells that their caller has sent to available keys, on whichever node.
import { after, behavior, select } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { beforeEach, expect, test } from 'vitest'

const KEYS = ['k0', 'k1', 'k2', 'k3', 'k4', 'k5']
/** What the keys' actors have done, in order. */
let done: Record<string, unknown[]> = {}
beforeEach(() => void (done = Object.fromEntries(KEYS.map(key => [key, []]))))

const job = behavior(import.meta, {
  name: 'job',
  state: () => mergeable({ count: counter() }),
  stopping: ctx => void done[ctx.key!]!.push('stopped'),
  handlers: {
    async work(ctx, n: number, ms: number): Promise<void> {
      if (ms > 0) await select({ late: after(ms) })
      ctx.state.count.add(1)
      done[ctx.key!]!.push(n)
    },
    count: ctx => ctx.state.count.value,
  },
})
const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n)
const open = (cluster: SimulatedNodes, name: string) =>
  cluster.system(name).spawn(sharded(available(job, { durable: false }), { shards: 6 }))
async function withBacklog(cluster: SimulatedNodes, tells: number, ms: number, keys = KEYS) {
  const groups = await Promise.all(cluster.names.map(name => open(cluster, name)))
  await cluster.system('a').sleep(2_000)
  for (const n of upTo(tells)) for (const key of keys) groups[0]!.at(key).tell.work(n, ms)
  return groups
}
const simulated = { nodes: 3, threads: 1, steps: 3_000_000 }

test.for([1, 2])(
  'stopping an available key takes effect after the earlier tells, on the node that serves the key (seed %i)',
  seed =>
    simulateNodes(
      seed,
      async cluster => {
        const [group] = await withBacklog(cluster, 20, 100)
        const atStop = await Promise.all(
          KEYS.map(key =>
            group!
              .at(key)
              .stop()
              .then(() => [...done[key]!]),
          ),
        )
        expect(atStop).toEqual(KEYS.map(() => [...upTo(20), 'stopped']))
      },
      simulated,
    ),
)
test('stopping a key of an available() group waits for its queued messages on the node that had it before a join', () =>
  simulateNodes(
    3,
    async cluster => {
      const [group] = await withBacklog(cluster, 8, 1_000)
      await cluster.join('d')
      await open(cluster, 'd')
      await cluster.system('a').sleep(2_000)
      const atStop = await Promise.all(
        KEYS.map(key =>
          group!
            .at(key)
            .stop()
            .then(() => done[key]!.slice(0, 9)),
        ),
      )
      expect(atStop).toEqual(KEYS.map(() => [...upTo(8), 'stopped']))
    },
    simulated,
  ))
test('a second stop() of a key of an available() group waits for all earlier tells, even 1,500 of them', () =>
  simulateNodes(
    4,
    async cluster => {
      const key = (await withBacklog(cluster, 1, 100, ['k0']))[0]!.at('k0')
      const first = key.stop()
      for (const n of upTo(1_500)) key.tell.work(n + 1, 0)
      await Promise.all([first, key.stop()])
      expect(done['k0']!.filter(one => one !== 'stopped')).toEqual(upTo(1_501))
      expect(done['k0']!.at(-1)).toBe('stopped')
    },
    simulated,
  ))

test.for([
  ['close', 'a'],
  ['leave', 'a'],
  ['close', 'b'],
  ['leave', 'b'],
] as const)("a %s of node %s loses none of node a's tells", ([end, name]) =>
  simulateNodes(
    5,
    async cluster => {
      const groups = await withBacklog(cluster, 70, 100)
      if (name !== 'a') await cluster.system('a').sleep(100)
      await cluster.system(name)[end]()
      await cluster.system('c').sleep(10_000)
      expect(await Promise.all(KEYS.map(key => groups[2]!.at(key).ask.count()))).toEqual(KEYS.map(() => 70))
    },
    simulated,
  ),
)
