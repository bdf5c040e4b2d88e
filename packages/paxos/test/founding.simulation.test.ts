// A group is opened while a node is lost: whoever opens it notices nothing but the wait.
import { simulateNodes } from '@troupe/actors/testing'
import { NoQuorum, replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

test.each([0, 20, 40])('a node is lost after %i ms', async ms => {
  for (let seed = 1; seed <= 3; seed++) {
    await simulateNodes(
      seed,
      async cluster => {
        const a = cluster.system('a')
        const open = async (name: string, after: number): Promise<void> => {
          await a.sleep(after)
          const ref = await a.spawn(replicated(account, { durable: false, name }), 5)
          expect(await ref.ask.deposit(1)).toBe(6)
        }
        const lose = async (): Promise<void> => {
          await a.sleep(ms)
          cluster.kill('b')
        }
        await Promise.all([open('first', 0), open('second', 20), open('third', 60), lose()])
      },
      { nodes: 4 },
    )
  }
})

test('spawn does not fail with the errors of another node that closes meanwhile', async () => {
  for (let ms = 56; ms < 110; ms += 6) {
    await simulateNodes(
      ms + 1,
      async cluster => {
        const [a, b] = [cluster.system('a'), cluster.system('b')]
        const kind = replicated(account, { durable: false })
        a.spawn(kind, 5).catch(() => {})
        const closed = b.sleep(10 + ms).then(() => a.close())
        await b.sleep(10)
        // a founding that has started only one replica waits for the closed node
        const failure = await b.spawn(kind, 5).then(
          () => undefined,
          (error: unknown) => (NoQuorum.is(error) ? undefined : error),
        )
        expect(failure).toBeUndefined()
        await closed
      },
      { nodes: 4 },
    )
  }
})
