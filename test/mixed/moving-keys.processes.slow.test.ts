// Keys move singly to and from 0.6.0, and in batches between newer nodes of the same cluster.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_6_0 } from './releases.ts'

test('sharded keys keep their state through joins and leaves next to a node of 0.6.0', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { a: programs, b: await checkOut(join(cluster.folder, 'old'), V0_6_0), c: programs }
  let count = 0
  for (const [name, release] of Object.entries(releases))
    expect(await (await cluster.start(name, release)).do('visitKeys')).toEqual([++count])
  for (const name of ['a', 'b']) {
    await cluster.member(name).do('leave')
    expect(await cluster.member('c').do('visitKeys')).toEqual([++count])
  }
})
