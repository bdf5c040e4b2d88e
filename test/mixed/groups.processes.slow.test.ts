// `perNode` and broadcasts to groups, beside a node of the previous release.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_8_0 } from './releases.ts'

test('a broadcast reports a node of 0.8.0 and its shards as not reached, and a node takes part once it imports the behavior', async ({
  skip,
}) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const a = await cluster.start('a', programs)
  const b = await cluster.start('b', await checkOut(join(cluster.folder, 'old'), V0_8_0))
  const c = await cluster.start('c', programs)
  expect(await a.do('askNodes')).toEqual(['a'])
  for (const node of [a, b, c]) await node.do('visitKeys')
  const refused = expect.stringMatching(/^b \(ran: no\).* a version of Troupe without perNode/)
  await expect.poll(() => a.do('askNodes'), { timeout: 20_000 }).toEqual(['a', refused, 'c'])
  const oldShard = expect.stringMatching(/^shard \d \(ran: no\).* a version of Troupe without broadcasts/)
  await expect.poll(() => a.do('callKeys', 'ask'), { timeout: 20_000 }).toContainEqual(oldShard)
  await expect(a.do('callKeys', 'tell')).rejects.toThrow('node b runs an older version')
  await b.do('leave')
  expect((await a.do('callKeys', 'tell')).toSorted()).toEqual(
    Array.from({ length: 200 }, (_, key) => `${key}`).toSorted(),
  )
})
