// The demo as the README starts it.
import { expect, test } from 'vitest'
import { run } from './fixtures/demo-process.ts'

test('the demo replays the real flights, and verifies its figures', async () => {
  const { code, stdout, stderr } = await run()
  expect([code, stderr]).toEqual([0, ''])
  expect(stdout).toMatch(/20,000 flights[^]*^Verified/m)
})
