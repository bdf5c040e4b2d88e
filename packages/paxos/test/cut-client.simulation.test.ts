// A client that cannot reach the replica that leads, but others: they pass on what it says, and the answers.
import type { Ref } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { NoQuorum, replicas, replicated, stale } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

const kind = replicated(account, { nodes: ['a', 'b', 'c'], durable: false })

interface Client {
  readonly ref: Ref<typeof account>
  readonly leader: string
  /** Both ways, between it and these nodes. */
  way(what: 'cut' | 'mend', ...nodes: readonly string[]): void
}
/** Three nodes with the replicas, and a client on 'd'. */
async function begin(cluster: SimulatedNodes): Promise<Client> {
  const ref = await cluster.system('d').spawn(kind, 0)
  expect(await ref.ask.deposit(1)).toBe(1)
  const { leader } = await replicas(ref).inspect()
  const way: Client['way'] = (what, ...nodes) => {
    for (const node of nodes) {
      cluster[what]('d', node)
      cluster[what](node, 'd')
    }
  }
  return { ref, leader: leader!.split('!')[0]!, way }
}

test('each call is made once and in order, while the way to the leader is cut, mended, and another one leads', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    await simulateNodes(
      seed,
      async cluster => {
        const d = cluster.system('d')
        const { ref, leader, way } = await begin(cluster)
        const asked: Promise<number>[] = []
        const go = async (count: number, every: number): Promise<void> => {
          for (let n = 0; n < count; n++) {
            asked.push(ref.with({ deadline: 5_000 }).ask.deposit(1))
            await d.sleep(every)
          }
        }
        const isPrompt = async (): Promise<void> => {
          const since = d.now()
          await ref.ask.deposit(0)
          expect(d.now() - since).toBeLessThan(300)
          expect(await ref.ask.balance()).toBe(asked.length + 1)
        }
        way('cut', leader)
        await go(20, 10)
        await Promise.all(asked)
        await isPrompt()
        way('mend', leader)
        await go(6, 1_000)
        // it has gone back, and needs nobody else
        way('cut', ...['a', 'b', 'c'].filter(name => name !== leader))
        await isPrompt()
        way('mend', 'a', 'b', 'c')
        way('cut', leader)
        await go(5, 200)
        cluster.kill(leader)
        await go(20, 10)
        expect(await Promise.all(asked)).toEqual(asked.map((_, at) => at + 2))
      },
      { nodes: 4 },
    )
  }
})

test('a client whose group has lost its majority is told where to read on', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const { ref, leader } = await begin(cluster)
      cluster.kill(leader)
      cluster.kill(leader === 'a' ? 'b' : 'a')
      await expect(ref.with({ deadline: 20_000 }).ask.deposit(1)).rejects.toThrow(
        'docs/operate/backups.md#disaster-recovery',
      )
    },
    { nodes: 4 },
  )
})

test('a client that reaches one replica alone reads what that has, and is told why it cannot write', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const { ref, way } = await begin(cluster)
      way('cut', 'a', 'b')
      // what 'c' would pass on does not arrive either
      cluster.cut('c', 'a')
      cluster.cut('c', 'b')
      const failed: unknown = await ref
        .with({ deadline: 3_000 })
        .ask.deposit(1)
        .catch((error: unknown) => error)
      expect(NoQuorum.is(failed)).toBe(true)
      expect((failed as Error).message).toContain('3 of them run, and none that leads can be reached')
      expect(await stale(ref).balance()).toMatchObject({ value: 1 })
    },
    { nodes: 4 },
  )
})
