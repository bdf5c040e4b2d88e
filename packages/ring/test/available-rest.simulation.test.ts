// What nodes of an available() group send each other while nothing changes.
import { serialize } from 'node:v8'
import { simulateNodes } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { ReplicaGroup } from '../src/available/replica-group.ts'
import { post } from './fixtures/posts.ts'

test('at rest a node says in 100 bytes a second what all its 64 copies have, and then only what is new', async () => {
  const [hear, hearAll] = [vi.spyOn(ReplicaGroup.prototype, 'hear'), vi.spyOn(ReplicaGroup.prototype, 'hearAll')]
  const options = { nodes: 3, threads: 1, latency: 4, steps: 2_000_000 }
  await simulateNodes(
    1,
    async cluster => {
      const open = (name: string) => cluster.system(name).spawn(sharded(available(post, { durable: false })))
      const [posts] = await Promise.all(cluster.names.map(open))
      const time = cluster.system('a')
      /** What was said in so many seconds, in bytes. */
      const said = async (seconds: number): Promise<number[]> => {
        for (const spy of [hear, hearAll]) spy.mockClear()
        await time.sleep(seconds * 1_000)
        return hearAll.mock.calls.map(([, summary]) => serialize(summary).length)
      }
      for (let n = 0; n < 10; n++) await posts!.at(`p${n}`).ask.view()
      await said(11) // until each has tidied up
      const rest = await said(2)
      expect(rest.length).toBe(2 * 3 * 2)
      expect(Math.max(...rest)).toBeLessThan(100)
      expect(hear.mock.calls.length).toBe(64 * rest.length)
      await posts!.at('p1').ask.view()
      const bytes = await said(2)
      expect(Math.max(...bytes)).toBeGreaterThan(100)
      expect(Math.max(...bytes)).toBeLessThan(400)
    },
    options,
  )
})
