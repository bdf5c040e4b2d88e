// A holder in a process of its own, stopped by the operating system past its lease: it is the token that keeps it out.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { lockServer, mutex } from '@troupe/lock'
import { expect, inject, test } from 'vitest'
import { fencedLedger } from './fixtures/holders.ts'

test.skipIf(process.platform === 'win32')(
  'a process that is stopped past its lease writes nothing',
  async () => {
    const cluster = `lock-test-${process.pid}`
    const servers = inject('nats') // none: over Unix sockets
    const way = servers === undefined ? { join: ['keeper'] } : { over: nats({ servers }) }
    const keeper = { name: 'keeper', cluster, ...(servers !== undefined && way) }
    await using system = await createSystem({ threads: 0, node: keeper })
    const locks = await system.spawn(lockServer, undefined, { name: 'locks' })
    const to = await system.spawn(fencedLedger, 0, { name: 'ledger' })
    const holder = JSON.stringify({ name: 'holder', cluster, ...way })
    const child = fork(new URL('./fixtures/paused-holder.ts', import.meta.url), [holder, '300'], { execArgv: [] })
    const ended = once(child, 'exit').then(([code]) => Promise.reject(new Error(`the holder has ended: ${code}`)))
    ended.catch(() => {})
    const heard = async <T>() => ((await Promise.race([once(child, 'message'), ended])) as [T])[0]
    try {
      const { token } = await heard<{ token: string }>()
      expect(await to.ask.peek()).toBe(1)
      child.kill('SIGSTOP')
      await using lock = await mutex(locks, 'ledger').acquire()
      expect(lock.token).toBeGreaterThan(BigInt(token))
      expect(await lock.guard(to).ask.write(2)).toBe(2)
      child.send('write')
      child.kill('SIGCONT')
      // stopped for more than a second, which a busy machine can bring about, its node is out of the cluster besides
      expect(await heard()).toEqual({
        outcome: expect.stringMatching(/^stale-token$|the system was closed/),
        aborted: true,
      })
      expect(await to.ask.peek()).toBe(2)
    } finally {
      child.kill('SIGKILL')
    }
  },
  30_000,
)
