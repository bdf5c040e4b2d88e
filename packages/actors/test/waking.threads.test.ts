// No wake-up is lost between real threads, also after a thread has been replaced. The watchdog is off: its nudges would
// make up for a lost one. So a lost wake-up ends an ask by its deadline.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { createSystem, thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { pingPong, sleeper } from './fixtures/sleeper.ts'

/** The third replacement of a thread has the slot of one that was there before. */
const REPLACEMENTS = 3

test('the first thread and each successor of a host thread wake each other', async () => {
  await using system = await createSystem({ threads: 1, blockedAfter: Infinity, endBlockedAfter: Infinity })
  for (let replaced = 0; ; replaced++) {
    const ref = await system.spawn(sleeper, undefined, { on: thread(1) })
    for (let n = 0; n < 60; n++) {
      if (n % 3 === 0) await setTimeout(1)
      expect(await ref.ask.echo(n, n % 2)).toBe(n)
    }
    if (replaced === REPLACEMENTS) return
    const successor = new Promise(done => system.on('threadReplaced', done))
    system.on('threadLost', () => {})
    ref.tell.endThread()
    await successor
  }
})

test.each([1, 100])('both threads serve timers and sockets while %i asks keep them busy', async callers => {
  await using system = await createSystem({ threads: 1, askDeadline: 60_000 })
  await using server = createServer(socket => socket.pipe(socket)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const ref = await system.spawn(sleeper, undefined, { on: thread(1) })
  const load = { asks: 0, isDone: false }
  const keepAsking = async (): Promise<void> => {
    while (!load.isDone) await ref.ask.echo(1, 0).then(() => load.asks++)
  }
  const asking = Array.from({ length: callers }, keepAsking)
  expect(await Promise.all([ref.ask.pingPong(port, 20), pingPong(port, 20)])).toEqual([20, 20])
  expect(load.asks).toBeGreaterThan(20)
  load.isDone = true
  await Promise.all(asking)
})
