// `inspect` says on which nodes a lock is held and waited for.
import { simulateNodes } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { expect, test } from 'vitest'

test('holders and waiters outside of actors have a node', async () => {
  await simulateNodes(1, async cluster => {
    const locks = await cluster.system('a').spawn(lockServer, undefined, { name: 'locks' })
    const lockOn = async (name: string) => mutex((await cluster.system(name).lookup(lockServer, 'locks'))!, 'invoices')
    const held = await (await lockOn('b')).acquire()
    const waiting = (await lockOn('c')).acquire()
    await cluster.system('a').sleep(200)
    const [report] = (await locks.ask.inspect('invoices')).listed
    expect(report).toMatchObject({ holders: [{ node: 'b' }], waiters: [{ node: 'c' }] })
    await held.release()
    await (await waiting).release()
  })
})
