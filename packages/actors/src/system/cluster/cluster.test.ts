// What becomes of a system that is no member of its cluster any more; and what it says of its health.
import { expect, test } from 'vitest'
import { Cluster, type HubHandle, type StartHub } from './cluster.ts'
import { ThreadPhase } from '../../core/thread-phase.ts'
import type { ClusterThread } from '../../core/cluster/thread.ts'

const hub: HubHandle = { joined: async () => true, order() {}, close: async () => {} }

test.each<[string, (events: Parameters<StartHub>[0]) => void, object]>([
  ['the others have expelled', ({ news }) => news({ kind: 'expelled', by: 'b~1', why: 'silent' }), { by: 'b~1' }],
  ['has lost its hub', ({ failed }) => failed(new Error('no memory')), { why: 'its hub failed: no memory' }],
])('one that %s says so, and closes', async (_, happens, said) => {
  const heard: unknown[] = []
  const cluster = new Cluster(
    {} as ClusterThread,
    (event, data) => heard.push([event, data]),
    () => heard.push('closes'),
  )
  let events!: Parameters<StartHub>[0]
  await cluster.join(
    given => {
      events = given
      return hub
    },
    1_000,
    1_000,
  )
  happens(events)
  expect(heard).toEqual([['expelled', expect.objectContaining(said)], 'closes'])
})

test('its health says whether it is a member, has a majority, and is leaving', async () => {
  let leased = true
  const core = {
    phase: new ThreadPhase(),
    threadIds: { self: 'a~1' },
    platform: { leased: () => leased },
  } as unknown as ClusterThread
  const cluster = new Cluster(
    core,
    () => {},
    () => {},
  )
  let news!: Parameters<StartHub>[0]['news']
  await cluster.join(
    given => {
      news = given.news
      return hub
    },
    1_000,
    1_000,
  )
  const becomes = (to: string): void =>
    news({ kind: 'changed', id: 'a~1', from: 'joining', to, why: '', self: true, info: {} as never })
  const health = (): boolean[] => Object.values(cluster.health(false))
  becomes('joining')
  expect(health()).toEqual([false, false, false])
  becomes('up')
  expect(cluster.health(false)).toEqual({ member: true, majority: true, leaving: false })
  leased = false
  expect(health()).toEqual([true, false, false])
  leased = true
  core.phase.depart('drain')
  becomes('leaving')
  expect(health()).toEqual([true, true, true])
  becomes('left')
  expect(health()).toEqual([false, false, true])
  news({ kind: 'expelled', by: 'b~1', why: 'silent' })
  expect(cluster.health(true)).toEqual({ member: false, majority: false, leaving: false })
})
