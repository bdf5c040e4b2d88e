// A holder in a process of its own, stopped by the operating system past its lease: it is the token that keeps it out.
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { lockServer, mutex } from '@troupe/lock'
import { expect, inject, test } from 'vitest'
import { TestProcess } from '../../../test/harness/processes.ts'
import { fencedLedger } from './fixtures/holders.ts'

test.skipIf(process.platform === 'win32')(
  'a process that is stopped past its lease writes nothing',
  async () => {
    const cluster = `lock-test-${process.pid}`
    const servers = inject('nats') // none: over Unix sockets
    const way = servers === undefined ? { join: ['keeper'] } : { over: nats({ servers }), expect: 1 }
    const keeper = { name: 'keeper', cluster, ...(servers !== undefined && way) }
    await using system = await createSystem({ threads: 0, node: keeper })
    const locks = await system.spawn(lockServer, undefined, { name: 'locks' })
    const to = await system.spawn(fencedLedger, 0, { name: 'ledger' })
    const holder = JSON.stringify({ name: 'holder', cluster, ...way })
    const child = new TestProcess(new URL('./fixtures/paused-holder.ts', import.meta.url), [holder, '300'])
    try {
      const { token } = await child.next<{ token: string }>()
      expect(await to.ask.peek()).toBe(1)
      child.signal('SIGSTOP')
      await using lock = await mutex(locks, 'ledger').acquire()
      expect(lock.token).toBeGreaterThan(BigInt(token))
      expect(await lock.guard(to).ask.write(2)).toBe(2)
      child.send('write')
      child.signal('SIGCONT')
      // stopped for more than a second, which a busy machine can bring about, its node is out of the cluster besides
      expect(await child.next()).toEqual({
        outcome: expect.stringMatching(/^stale-token$|the system was closed/),
        aborted: true,
      })
      expect(await to.ask.peek()).toBe(2)
    } finally {
      await child.kill()
    }
  },
  30_000,
)
