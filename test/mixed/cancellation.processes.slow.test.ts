// A cancellation, and a request to end, cross between nodes of two releases.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

test.for([
  { a: 'old', b: 'new' },
  { a: 'new', b: 'old' },
] as const)('an abort and a deadline on node a cancel a handler on node b: %j', async (nodes, { skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { new: programs, old: await checkOut(join(cluster.folder, 'old'), PREVIOUS) }
  for (const name of ['a', 'b'] as const)
    await (await cluster.start(name, releases[nodes[name]])).do('loadCancellation')

  expect(await cluster.member('a').do('giveUp', 'b')).toEqual(['cancelled', 'cancelled'])
  // A frame that a node cannot read ends its link, with a warning.
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})

test('a request to end reaches a child on a node of the previous release', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  await (await cluster.start('a', await checkOut(join(cluster.folder, 'old'), PREVIOUS))).do('loadCancellation')
  expect(await (await cluster.start('b', programs)).do('leaveWithTree')).toBe(0)
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})
