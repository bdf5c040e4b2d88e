// What is misspelt is said, rather than taken for nothing: a wait without an end would look like a lock that nobody
// gives back.
import { createSystem, InvalidCall } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { expect, test } from 'vitest'

test('options that are not there are refused, with those that are', async () => {
  await using system = await createSystem({ threads: 0 })
  const locks = await system.spawn(lockServer)
  const wrong = (value: object | number): never => value as never
  const m = mutex(locks, 'm')
  await expect(m.acquire(wrong({ timeout: 50 }))).rejects.toThrow(
    "lock 'm': there is no option 'timeout'; there are wait, lease, signal, permits",
  )
  await expect(m.acquire(wrong(5_000))).rejects.toThrow(
    "lock 'm': pass an object with wait, lease, signal, permits, and not 5000",
  )
  expect(() => mutex(locks, 'm', wrong({ lease: 50 }))).toThrow(InvalidCall)
  await expect(system.spawn(lockServer, wrong({ leases: 5 }))).rejects.toThrow("there is no option 'leases'")
  expect((await locks.ask.inspect()).locks).toBe(0)
})
