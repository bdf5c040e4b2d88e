// A replica without a disk moves away when its node leaves, and returns when that node is back.
import { node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

const kind = replicated(account, { durable: false })

test.each(['a', 'b'])('a group survives the loss of node %s after node c has left and come back', async lost => {
  await simulateNodes(1, async cluster => {
    await (await cluster.system('a').spawn(kind, 0)).ask.deposit(1)
    await cluster.leave('c')
    const c = await cluster.join('c')
    const ref = await c.spawn(kind, 0)
    await c.sleep(1_000)
    cluster.kill(lost)
    expect(await ref.with({ deadline: 10_000 }).ask.deposit(1)).toBe(2)
  })
})

test('a replica that the program has moved stays there', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(kind, 0)
    await cluster.join('d')
    for (const replica of (await replicas(ref).inspect()).replicas) await replica.ref.move(node('d'))
    const moves: unknown[] = []
    cluster.system('d').on('moved', move => moves.push(move))
    await a.sleep(10_000)
    expect(await ref.ask.deposit(1)).toBe(1)
    expect(moves).toEqual([])
  })
})
