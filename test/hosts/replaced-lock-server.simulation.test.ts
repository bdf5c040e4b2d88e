// A server that follows another under its name or key grants nothing while that one's leases can run. No other waits.
import type { Ref } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { lockServer } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const LONGEST_MS = 30_000
const init = { longest: LONGEST_MS }
const grants = (server: Ref<typeof lockServer>, lease = 1): Promise<boolean> =>
  server.ask.acquire('billing', 0, lease).then(
    () => true,
    (error: { code: string }) => (error.code === 'lock-busy' ? false : Promise.reject(error as unknown as Error)),
  )

test.for(['crashes', 'closes', 'leaves'] as const)(
  'after the node of a lock server %s, the next server waits before it grants locks',
  how =>
    simulateNodes(
      1,
      async cluster => {
        const [a, c] = [cluster.system('a'), cluster.system('c')]
        expect(await grants(await c.spawn(lockServer, init, { name: 'locks' }), LONGEST_MS)).toBe(true)
        await a.sleep(200)
        if (how === 'crashes') cluster.kill('c')
        else await (how === 'closes' ? c.close() : cluster.leave('c', { deadline: 1_000 }))
        if (how === 'leaves') await (await a.lookup(lockServer, 'locks'))!.stop() // it has moved
        while (await a.lookup(lockServer, 'locks').catch(() => true)) await a.sleep(200)
        await cluster.join('d')
        const d = cluster.system('d')
        const [successor, first] = [
          await d.spawn(lockServer, init, { name: 'locks' }),
          await d.spawn(lockServer, init, { name: 'other' }),
        ]
        expect([await grants(successor), await grants(first)]).toEqual([false, true])
        await a.sleep(LONGEST_MS)
        expect(await grants(successor)).toBe(true)
      },
      { steps: 100_000 },
    ),
)

test.for(['name', 'key'])(
  'a lock server that is stopped and started again under its %s waits only if locks were held',
  by =>
    simulate(2, async system => {
      const keys = await system.spawn(sharded(lockServer))
      const start = async () =>
        by === 'key' ? keys.at('locks') : await system.spawn(lockServer, init, { name: 'locks' })
      const idle = await start()
      await idle.ask.inspect()
      await idle.stop()
      const holding = await start()
      expect(await grants(holding, 5_000)).toBe(true)
      await holding.stop()
      const waiting = await start()
      expect(await grants(waiting)).toBe(false)
      await waiting.stop()
      const last = await start()
      expect(await grants(last)).toBe(false)
      await system.sleep(5_100)
      expect(await grants(last)).toBe(true)
    }),
)

test('lock servers that lose the race for a name neither delay the winner nor hide its leases', () =>
  simulateNodes(
    3,
    async cluster => {
      const spawn = (node: string) => cluster.system(node).spawn(lockServer, init, { name: 'locks' })
      const winner = await Promise.any(['a', 'b', 'c'].map(spawn))
      await expect(spawn('b')).rejects.toMatchObject({ code: 'name-taken' })
      expect(await grants(winner)).toBe(true)
      await cluster.system('a').sleep(2 * LONGEST_MS)
      expect(await grants(winner, 5_000)).toBe(true)
      await winner.stop()
      const next = await spawn('b')
      expect(await grants(next)).toBe(false)
      await cluster.system('a').sleep(5_500)
      expect(await grants(next)).toBe(true)
      await cluster.system('a').sleep(10)
      await next.stop()
      expect(await grants(await spawn('c'))).toBe(true)
    },
    { steps: 200_000 },
  ))
