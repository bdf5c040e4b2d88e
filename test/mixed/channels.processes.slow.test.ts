// The node of an actor with a channel of its own leaves, beside the previous release ('old'). Node a has made the
// channel, the program of node b sends to it, and the actor goes to b or c.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, PREVIOUS } from './releases.ts'

const CASES = [
  { a: 'new', b: 'old', to: 'b' },
  { a: 'old', b: 'new', to: 'b' },
  { a: 'new', b: 'old', c: 'new', to: 'c' },
  { a: 'new', b: 'new', c: 'old', to: 'c' },
] as const

test.for(CASES)('a channel outlives the leave: %j', async ({ to, ...nodes }, { skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const earlier = await checkOut(join(cluster.folder, 'old'), PREVIOUS)
  for (const [name, release] of Object.entries(nodes))
    await (await cluster.start(name, release === 'new' ? programs : earlier)).do('loadChannels')
  const [a, b] = [cluster.member('a'), cluster.member('b')]

  await a.do('makeInbox')
  await b.do('takeInbox')
  expect(await b.do('offer', [1, 2])).toEqual(['tried', 'tried'])
  await a.do('moveInbox', to)
  await a.do('leave', 6_000)
  await cluster.kill('a')

  expect(await b.do('offer', [3])).toEqual(['tried'])
  expect(await b.do('offerByActor', [4, 5])).toEqual(['tried', 'full'])
  expect(await b.do('readInbox')).toEqual([1, 2, 3, 4])
  // A frame that a node cannot read ends its link, with a warning.
  for (const { stderr } of [a, ...cluster.members]) expect(stderr).toBe('')
})

test('a loop with prefetch reads on when the home moves to a node of the previous release', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const earlier = await checkOut(join(cluster.folder, 'old'), PREVIOUS)
  for (const name of ['a', 'b', 'c'])
    await (await cluster.start(name, name === 'b' ? earlier : programs)).do('loadChannels')
  const [a, b, c] = [cluster.member('a'), cluster.member('b'), cluster.member('c')]
  await a.do('makeInbox')
  await a.do('moveInbox', 'b')
  await b.do('readInbox') // the home goes to its first receiver
  await b.do('offerByActor', [1, 2, 3, 4])
  expect(await c.do('readAhead')).toBe(1)
  await a.do('leave', 6_000)
  for (const value of [2, 3, 4]) expect(await c.do('readAhead')).toBe(value)
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})

test('a channel of produce() is recognized as such by its receiver, whichever release has created or forwarded it', async ({
  skip,
}) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const earlier = await checkOut(join(cluster.folder, 'old'), PREVIOUS)
  for (const [name, release] of Object.entries({ new: programs, old: earlier, new2: programs, old2: earlier }))
    await (await cluster.start(name, release, undefined, 0)).do('loadChannels')
  for (const journey of ['new old', 'new old new2', 'new old old2', 'old new', 'old new old2', 'old new new2']) {
    const [maker, ...route] = journey.split(' ')
    expect(await cluster.member(maker!).do('cancelAlong', route), journey).toBe('stopped')
  }
  for (const { stderr } of cluster.members) expect(stderr).toBe('')
})
