// Keys move in batches between nodes of two releases.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

test('sharded keys keep their state through joins and leaves next to a node of the previous release', async ({
  skip,
}) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { a: programs, b: await checkOut(join(cluster.folder, 'old'), PREVIOUS), c: programs }
  let count = 0
  for (const [name, release] of Object.entries(releases))
    expect(await (await cluster.start(name, release)).do('visitKeys')).toEqual([++count])
  for (const name of ['a', 'b']) {
    await cluster.member(name).do('leave')
    expect(await cluster.member('c').do('visitKeys')).toEqual([++count])
  }
})
