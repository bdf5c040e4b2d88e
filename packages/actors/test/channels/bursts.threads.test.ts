// The values of a burst share wake-ups, which only real threads have.
import { shared, thread } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { showLatest } from './programs/latest.ts'

test('a burst of sends arrives while its sender blocks its thread', async () => {
  const system = await createTestSystem({ threads: 1 })
  onTestFinished(() => system.close())
  const latest = new Int32Array(new SharedArrayBuffer(4))
  const numbers = system.channel<number>({ capacity: 1 })
  system.go(showLatest(numbers, shared(latest)), { on: thread(1) })
  await numbers.send(0)
  await numbers.send(0) // from now on, the loop waits at the channel
  for (let n = 1; n <= 100; n++) {
    expect(numbers.trySend(n)).toBe(true)
    expect(Atomics.wait(latest, 0, n - 1, 20_000)).not.toBe('timed-out')
  }
})
