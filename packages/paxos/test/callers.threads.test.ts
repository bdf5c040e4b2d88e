// A replicated actor knows who calls, and is followed, as any other; what it has said outlives whoever leads.
import { createSystem } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { paid, purse, user } from './fixtures/visited-account.ts'

test('each replica sees the same caller, and who follows hears each event once', async () => {
  await using system = await createSystem({ threads: 3 })
  const ref = await system.spawn(replicated(purse, { durable: false }))
  const heard: unknown[] = []
  const stop = paid.on(system, ref, what => heard.push(what))
  const ann = ref.with({ caller: user('ann') })
  expect([await ann.ask.who(), await ann.ask.pay(5), await ref.ask.sum()]).toEqual(['ann', 5, 5])
  await expect(ref.ask.pay(1)).rejects.toMatchObject({ code: 'unauthorized' })
  await expect(ref.ask.fail()).rejects.toMatchObject({ code: 'fault' })
  await expect.poll(() => heard).toEqual([{ by: 'ann', sum: 5 }])
  const { leader } = await replicas(ref).inspect()
  expect(leader).toBeDefined()
  for (let n = 0; n < 50; n++) await ann.ask.pay(1)
  await expect.poll(() => heard).toHaveLength(51)
  stop()
  await ann.ask.pay(1)
  expect(await ref.ask.sum()).toBe(56)
})
