// The node of an actor with a channel of its own leaves, beside 0.4.0 ('old') or 0.5.0. Node a has made the
// channel, the program of node b sends to it, and the actor goes to b or c.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { checkOut, missing, programs, V0_4_0, V0_5_0, V0_6_0 } from './releases.ts'

const CASES = [
  { a: 'new', b: 'new', to: 'b' },
  { a: 'new', b: 'old', to: 'b' },
  { a: 'old', b: 'new', to: 'b' },
  { a: 'new', b: 'old', c: 'new', to: 'c' },
  { a: 'new', b: 'new', c: 'old', to: 'c' },
  { a: 'new', b: '0.5.0', to: 'b' },
  { a: '0.5.0', b: 'new', to: 'b' },
] as const

test.for(CASES)('a channel outlives the leave, or its loss is reported: %j', async ({ to, ...nodes }, { skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const earlier = await checkOut(
    join(cluster.folder, 'old'),
    Object.values<string>(nodes).includes('0.5.0') ? V0_5_0 : V0_4_0,
  )
  for (const [name, release] of Object.entries(nodes))
    await (await cluster.start(name, release === 'new' ? programs : earlier)).do('loadChannels')
  const [a, b] = [cluster.member('a'), cluster.member('b')]
  // Only between updated nodes does a try know of the room. Otherwise it needs credit, which comes and goes.
  const sent = (...ends: string[]): unknown => (ends.includes('old') ? expect.stringMatching(/tried|waited/) : 'tried')

  await a.do('makeInbox')
  await b.do('takeInbox')
  expect(await b.do('offer', [1, 2])).toEqual([sent(nodes.a, nodes.b), sent(nodes.a, nodes.b)])
  await a.do('moveInbox', to)
  await a.do('leave', 6_000) // beside an old node, it waits half of that for the buffer to be read
  await cluster.kill('a')

  const hasHeir = Object.values(nodes)
    .slice(1)
    .some(release => release !== 'old')
  if (nodes.a !== 'old' && hasHeir) {
    expect(await b.do('offer', [3])).toEqual([sent(nodes.b)])
    expect(await b.do('offerByActor', [4, 5])).toEqual([sent(nodes[to as 'b']), 'full'])
    expect(await b.do('readInbox')).toEqual([1, 2, 3, 4])
  } else {
    expect(await b.do('offer', [3])).toEqual(['node-lost'])
    expect(await b.do('offerByActor', [4])).toEqual(['node-lost'])
    expect(await b.do('readInbox')).toBe('node-lost')
  }
  expect(a.stderr.includes('a channel that other nodes use ends with this node')).toBe(nodes.a === 'new' && !hasHeir)
  // A frame that a node cannot read ends its link, with a warning. An old node may only warn of its own tries.
  for (const { stderr } of cluster.members)
    expect(stderr.replace(/.*trySelect cannot reach a channel.*\n/g, '')).toBe('')
})

test('a loop with prefetch reads on when the home moves to a node of 0.6.0', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  const earlier = await checkOut(join(cluster.folder, 'old'), V0_6_0)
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
