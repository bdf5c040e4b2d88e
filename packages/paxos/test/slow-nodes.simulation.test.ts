// Troupe's own asks can expire on a slow node. The program sees neither their errors nor their dead letters.
import { simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

test.each([
  { nodes: 3, stalled: ['b'] },
  { nodes: 4, stalled: ['b', 'c'] },
])('a spawn outlasts a stall of $stalled at any of its steps', async ({ nodes, stalled }) => {
  for (let ms = 0; ms < 60; ms += 3) {
    await simulateNodes(
      1,
      async cluster => {
        const a = cluster.system('a')
        const stall = async (): Promise<void> => {
          await a.sleep(ms)
          const blocks = stalled.map(node => cluster.block(node))
          await a.sleep(7_000)
          for (const resume of blocks) resume()
        }
        const [ref] = await Promise.all([a.spawn(replicated(account, { durable: false, replicas: nodes }), 5), stall()])
        expect(await ref.ask.deposit(1)).toBe(6)
      },
      { nodes, threads: 0, latency: 2 },
    )
  }
})

test('status queries that expire on a stalled node are no dead letters', () =>
  simulateNodes(1, async cluster => {
    const letters: unknown[] = []
    const ref = await cluster.system('a').spawn(replicated(account, { durable: false }), 5)
    cluster.system('c').on('deadLetter', letter => letters.push(letter))
    const blocks = [0, 1].map(thread => cluster.block('c', thread))
    await replicas(ref).inspect()
    for (const resume of blocks) resume()
    await cluster.system('a').sleep(1_000)
    expect(letters).toEqual([])
  }))

test.each([16, 17])(
  'a lost replica is replaced although most status queries to its group take over a second (seed %i)',
  seed =>
    simulateNodes(
      seed,
      async cluster => {
        const a = cluster.system('a')
        const options = { durable: false, nodes: ['c', 'b', 'a'], electionTimeout: 2_000 }
        const ref = await a.spawn(replicated(account, options), 5)
        const { voters } = await replicas(ref).inspect()
        cluster.system('c').on('threadLost', () => {})
        cluster.system('c').loseThread(1)
        await a.sleep(60_000)
        const report = await replicas(ref).inspect()
        expect(report.replicas.map(({ member }) => member).toSorted()).toEqual(report.voters.toSorted())
        expect(report.voters.filter(voter => !voters.includes(voter))).toHaveLength(1)
      },
      { latency: 400 },
    ),
)
