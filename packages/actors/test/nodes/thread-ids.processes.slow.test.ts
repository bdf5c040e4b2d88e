// A node warns before it runs out of ids for the threads of other nodes.
import { expect, onTestFinished, test, vi } from 'vitest'
import { MAX_REMOTE_THREADS } from '../../src/core/peers/thread-ids.ts'
import { receiver } from '../../src/hosting/host.ts'
import { createSystem } from '../../src/index.ts'

test('a node that has used nine tenths of its thread ids warns, with the way out', { timeout: 60_000 }, async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  await using system = await createSystem({ threads: 0, node: { name: 'a', cluster: `thread-ids-${process.pid}` } })
  const { threadIds } = receiver(system).core
  for (let run = 0; run < MAX_REMOTE_THREADS * 0.9; run++) threadIds.number(`script~${run}/0`)
  const printed = (): string => write.mock.calls.map(([text]) => String(text)).join('')
  await expect.poll(printed, { timeout: 20_000 }).toMatch(/restart it soon.*use a reminder/)
})
