// What a lock server sees to beside its table: who is answered, and with what; and how long its clients trust it, by
// the machine's clocks.
import { createSystem } from '@troupe/actors'
import { LockLost, lockServer, mutex } from '@troupe/lock'
import { expect, test, vi } from 'vitest'
import { thrown } from './ways-of-hosting.ts'

/** Seconds that this machine has slept. What is published takes its functions out of Node's modules when it is loaded. */
const slept = vi.hoisted(() => {
  const os = process.getBuiltinModule('node:os')
  const { uptime } = os
  const time = { seconds: 0 }
  os.uptime = () => uptime() + time.seconds
  process.getBuiltinModule('node:module').syncBuiltinESMExports()
  return time
})

test('a request that comes again when its wait was over, and nobody had looked yet, waits anew and is answered', async () => {
  await using system = await createSystem({ threads: 0 })
  const locks = await system.spawn(lockServer)
  const { token } = await locks.ask.acquire('m', 0, 10_000)
  const ask = (wait: number) => locks.ask.acquire('m', wait, 10_000, { id: 'x' })
  const first = thrown(ask(20))
  await locks.ask.inspect() // it waits now
  for (const until = performance.now() + 30; performance.now() < until;); // no timer comes meanwhile
  const second = ask(10_000)
  expect(await first).toMatchObject({ code: 'lock-wait-timeout' })
  await locks.ask.release('m', token)
  expect((await second).token).toBeGreaterThan(token)
})

test.runIf(process.platform === 'linux')(
  'a lease that ends while the machine sleeps is not trusted after it',
  async () => {
    await using system = await createSystem({ threads: 0 })
    const locks = await system.spawn(lockServer)
    const [short, long] = [await mutex(locks, 'a').acquire(), await mutex(locks, 'b').acquire({ lease: 60_000 })]
    const { now } = Date
    // as Linux shows it: all clocks go on but the monotonic one
    Date.now = () => now() + 20_000
    slept.seconds = 20
    try {
      expect(short.remaining()).toBe(0)
      expect(LockLost.is(short.signal.reason)).toBe(true)
      expect(long.remaining()).toBeLessThan(37_100)
      expect(long.signal.aborted).toBe(false)
    } finally {
      Date.now = now
      slept.seconds = 0
    }
  },
)
