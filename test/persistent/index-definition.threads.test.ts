// The test runner compiles the main thread's modules, and Troupe's loader those of the other threads.
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'
import { createTestSystem } from '../harness/system.ts'
import { SqliteDatabase } from './databases.ts'
import { order } from './indexed-order.ts'

test('another thread writes and queries by the definition of the main thread', async () => {
  const database = new SqliteDatabase()
  onTestFinished(() => database.remove())
  await using system = await createTestSystem({ threads: 1, store: database.store })
  const orders = await system.spawn(sharded(persistent(order), { shards: 1 }))
  await orders.at('a').ask.set(70)
  expect(await orders.at('a').ask.count(orders)).toEqual({ count: 1 })
})
