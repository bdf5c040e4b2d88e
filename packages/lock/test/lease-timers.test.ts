// The timers of a held lock, in virtual time.
import { simulate } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { expect, test } from 'vitest'

test.for([true, false])('lock.signal aborts before the lease ends if the server has stopped (renew: %s)', renew =>
  simulate(1, async sim => {
    const locks = await sim.spawn(lockServer)
    const start = sim.now()
    const { signal } = await mutex(locks, 'm', { renew }).acquire({ lease: 10_000 })
    await locks.stop()
    await sim.sleep(start + 9_400 - sim.now())
    expect(signal.aborted).toBe(false)
    await sim.sleep(200)
    expect(signal.reason).toMatchObject({ data: { why: 'lease' } })
  }),
)

test('acquire leaves one timer, with the same delay for grants that took different times', () =>
  simulate(1, async sim => {
    const locks = await sim.spawn(lockServer)
    const timers = new Set<{ ms: number }>()
    let now = 0
    const after = (ms: number): (() => void) => {
      const timer = { ms }
      timers.add(timer)
      return () => void timers.delete(timer)
    }
    for (const name of ['a', 'b']) {
      const acquired = mutex(locks, name, { platform: { now: () => now, id: () => name, after } }).acquire()
      now += name === 'a' ? 1 : 20
      await acquired
    }
    expect([...timers]).toEqual([{ ms: 3_300 }, { ms: 3_300 }])
  }))
