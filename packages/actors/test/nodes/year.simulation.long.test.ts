// A year of one script a minute. `pnpm bench scale --only year` prints the figures of the same run.
import { expect, test } from 'vitest'
import { runScriptEachMinute } from '../fixtures/script-a-minute.ts'

test('a server outlives 525,600 scripts in flat memory', { timeout: 1_800_000 }, async () => {
  const { heapGrowth, threadIds, isServing } = await runScriptEachMinute(365)
  expect(heapGrowth).toBeLessThan(2 * 2 ** 20)
  expect(threadIds).toBeLessThan(512)
  expect(isServing).toBe(true)
})
