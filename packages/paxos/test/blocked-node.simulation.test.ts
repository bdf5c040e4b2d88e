// A node whose only thread is blocked cannot say whether it has a group.
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

test('a founding is refused with the name of that node, and does not wait for ever', async () => {
  await simulateNodes(1, async cluster => {
    await cluster.join('stuck', { threads: 0 })
    cluster.block('stuck')
    const spawned = cluster.system('a').spawn(replicated(account, { durable: false }), 0)
    await expect(spawned).rejects.toThrow('stuck may have this group')
  })
})
