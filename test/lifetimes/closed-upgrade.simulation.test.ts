// A node that closes during an upgrade does not leave the caller of `upgrade` waiting.
import { goroutine, thread } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const sleeper = goroutine(import.meta, 'sleeper', ctx => ctx.sleep(60_000))

test.for([0, 1, 2, 5, 10, 20, 40, 300, 301, 302, 303, 304])('an upgrade rejects if its node closes after %i ms', ms =>
  simulateNodes(ms, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    let outcome = 'pending'
    b.go(sleeper(), { on: thread(1) })
    await a.sleep(100)
    b.upgrade(import.meta.url).catch((error: Error) => (outcome = error.name))
    await a.sleep(ms)
    await b.close()
    await a.sleep(1_000)
    expect(outcome).toBe('SystemClosed')
  }),
)
