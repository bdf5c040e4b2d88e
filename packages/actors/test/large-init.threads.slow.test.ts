// It reads the peak memory of its process, so it has a file of its own.
import { pool } from '@troupe/actors'
import { expect, test } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { reader } from './fixtures/large-values.ts'

test('a pool needs two copies of its init for each member, and one for itself', { timeout: 120_000 }, async () => {
  await using system = await createTestSystem({ threads: 2 })
  await system.spawn(pool(reader), new Uint8Array(1)) // loads all code
  const table = new Uint8Array(64 * 2 ** 20).fill(7)
  const before = process.resourceUsage().maxRSS
  const members = await system.spawn(pool(reader), table)
  expect(await members.ask.last()).toBe(7)
  expect((1024 * (process.resourceUsage().maxRSS - before)) / table.length).toBeLessThan(8)
})
