// The `checkpoint` of a key works as a plain actor's does: whether the key is awake, passivated or following its shard.
import { behavior } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { sharded, singleton } from '@troupe/ring'
import { expect, test } from 'vitest'

const seeds = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 25) / 3) }, (_, at) => at + 1)

const account = behavior(import.meta, {
  name: 'account',
  checkpoint: 'turn',
  state: () => ({ count: 0, starts: [] as string[] }),
  started: (ctx, why) => void ctx.state.starts.push(why),
  handlers: {
    add: (ctx, by: number) => (ctx.state.count += by),
    addLater: ctx => void ctx.after(5_000, 'add', 10),
    read: ({ state, key }) => ({ ...state, key }),
  },
})

test('state, timers and the key come back after each loss, and a stopped key does not', () =>
  simulate(
    1,
    async sim => {
      const group = await sim.spawn(sharded(account, { shards: 1 }))
      const refs = [await sim.spawn(account), await sim.spawn(singleton(account, { name: 'one' })), group.at('ann')]
      for (const { ask } of [...refs, group.at('bob')]) await Promise.all([ask.add(1), ask.addLater()])
      await group.at('bob').stop()
      for (let loss = 0; loss < 2; loss++) {
        sim.loseThread(1)
        await sim.sleep(3_000)
      }
      const state = { count: 11, starts: ['spawned', 'revived', 'revived'] }
      expect(await Promise.all(refs.map(({ ask }) => ask.read()))).toMatchObject([
        state,
        state,
        { ...state, key: 'ann' },
      ])
      expect(await group.at('bob').ask.add(0)).toBe(0)
    },
    { threads: 1 },
  ))

test.each(seeds)('no answered change is lost with a thread, while keys idle out and shards move: seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const kind = sharded(account, { shards: 4, idle: 100 })
      const group = await a.spawn(kind)
      const use = async (key: string): Promise<void> => {
        let [least, most] = [0, 0]
        while (a.now() < 6_000) {
          const count = await group
            .at(key)
            .ask.add(1)
            .catch(() => {})
          most++
          expect(
            count === undefined || (count > least && count <= most),
            `${key}: ${String(count)} after ${least}`,
          ).toBe(true)
          // `most` stays, as an ask that has failed with its thread may still run after a later one.
          if (count !== undefined) least = count
          await a.sleep(a.random() * 300)
        }
        expect(await group.at(key).ask.add(0)).toBeGreaterThanOrEqual(least)
      }
      const disturb = async (): Promise<void> => {
        await a.sleep(500)
        const b = await cluster.join('b')
        // The first loss comes while shards and their keys are on their way.
        let moves = 1 + (seed % 2)
        const [source, target] = await new Promise<[number, number]>(moved =>
          a.on('moved', ({ from, to }) => --moves === 0 && moved([from.thread, to.thread])),
        )
        if (seed % 3 === 0) a.loseThread(source)
        else b.loseThread(target)
        for (const [system, thread] of [
          [a, 1],
          [a, 2],
          [b, 1],
        ] as const) {
          await a.sleep(a.random() * 600)
          system.loseThread(thread)
        }
      }
      await Promise.all([disturb(), ...['p', 'q', 'r', 's', 't', 'u', 'v', 'w'].map(use)])
    },
    { nodes: 1, threads: 2 },
  ),
)
