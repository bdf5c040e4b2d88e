import { expect, test } from 'vitest'
import type { InspectedReplica } from '../../hosting/inspectable.ts'
import type { Cluster } from '../questions/cluster.ts'
import { groupsView } from './group-views.ts'
import { chosenReplicas, sickGroups } from '../probe/contributions.ts'

const NODES = ['a', 'b', 'c']
const GROUPS = Array.from({ length: 2_000 }, (_, i) => `seat/${i}`)

/** Three nodes that are up, with a replica of each group unless `isMissing`. Node b leads, as far as each one knows. */
function clusterWithout(isMissing: (group: string, node: string) => boolean): Cluster {
  const voters = NODES.map(node => ({ member: node, node, lag: null }))
  const replicasOn = (node: string): InspectedReplica[] =>
    GROUPS.filter(group => !isMissing(group, node)).map(group => {
      const role = node === 'b' ? 'leader' : 'follower'
      return { group, member: node, role, knowsLeader: true, durable: true, epoch: 0, decided: 1, voters }
    })
  const askAll = async (name: string, query: never): Promise<unknown> => {
    const answer = name === 'sickGroups' ? sickGroups : chosenReplicas
    return { unanswered: [], answers: NODES.map(node => ({ node, thread: 0, value: answer(replicasOn(node), query) })) }
  }
  return { askAll, living: async () => NODES.map(node => ({ node, state: 'up', release: 9 })) } as unknown as Cluster
}

test('groups whose replicas do not run on nodes that are up come first, though no replica has noticed', async () => {
  const cluster = clusterWithout((group, node) => (group === 'seat/777' ? node !== 'a' : group + node === 'seat/1999c'))
  expect((await groupsView(cluster, { limit: 3 })).groups).toMatchObject([
    { group: 'seat/777', leader: null },
    { group: 'seat/1999', leader: 'b', replicas: [{}, {}, { role: 'silent' }] },
    { group: 'seat/0' },
  ])
})

test('a search finds no sick group of another name', async () => {
  const cluster = clusterWithout((_, node) => node === 'c')
  expect((await groupsView(cluster, { search: '/777' })).groups).toMatchObject([{ group: 'seat/777' }])
})
