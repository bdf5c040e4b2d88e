// A caller on node a gives up on a handler of node b, beside 0.4.0. A request to end crosses to a node of 0.5.0.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_4_0, V0_5_0 } from './releases.ts'

test.for([
  { a: 'new', b: 'new', afterAbortAndDeadline: ['cancelled', 'cancelled'] },
  { a: 'old', b: 'new', afterAbortAndDeadline: ['finished', 'cancelled'] },
  { a: 'new', b: 'old', afterAbortAndDeadline: ['finished', 'finished'] },
] as const)('a cancellation goes only where it is understood: %j', async (nodes, { skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const releases = { new: programs, old: await checkOut(join(cluster.folder, 'old'), V0_4_0) }
  for (const name of ['a', 'b'] as const)
    await (await cluster.start(name, releases[nodes[name]])).do('loadCancellation')

  expect(await cluster.member('a').do('giveUp', 'b')).toEqual(nodes.afterAbortAndDeadline)
  // A frame that a node cannot read ends its link, with a warning.
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})

test('a request to end reaches a child on a node of 0.5.0', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  await (await cluster.start('a', await checkOut(join(cluster.folder, 'old'), V0_5_0))).do('loadCancellation')
  expect(await (await cluster.start('b', programs)).do('leaveWithTree')).toBe(0)
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})
