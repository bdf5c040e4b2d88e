// That a run of `pnpm chaos` ends, and does not wait for ever, when one of its processes cannot start.
import { expect, onTestFinished, test } from 'vitest'
import { Processes } from './processes.ts'

test('the start of a process that ends before it is a member fails, and is a fault', async () => {
  // a module that does nothing, and so ends at once
  const processes = new Processes('chance.ts')
  onTestFinished(() => processes.end())
  await expect(processes.start('one', [])).rejects.toThrow('one has ended before it was a member')
  expect(processes.faults[0]).toBe('one has ended (exit code 0), before it was ready')
})
