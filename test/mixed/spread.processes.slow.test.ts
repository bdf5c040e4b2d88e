// A node of 0.5.0 leaves its replicas to any node, so they must separate afterwards.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_5_0 } from './releases.ts'

test('a replica that comes from a node of 0.5.0 moves on to a free node', { timeout: 120_000 }, async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const start = async (name: string, release = programs) => (await cluster.start(name, release)).do('loadSpread')
  await start('a', await checkOut(join(cluster.folder, 'old'), V0_5_0))
  for (const name of 'bc') await start(name)
  const count = () => cluster.member('b').do('countInMemory')
  expect(await count()).toEqual([1, 'abc'])

  await cluster.member('a').do('leave')
  await cluster.kill('a')
  expect(await count()).toEqual([2, expect.stringMatching(/bbc|bcc/)])
  await start('d')
  await expect.poll(async () => (await count())[1], { timeout: 30_000 }).toBe('bcd')
})
