import { expect, test } from 'vitest'
import { minReplicasOf, NO_DATA_NODES, unionOf, withNode, withoutNode } from './data-nodes.ts'

const OF_OLDER_RELEASE = { ...NO_DATA_NODES, nodes: ['a', 'b', 'c'], majorities: [['a', 'b']] }

test('unionOf keeps the latest addition or removal of a node, in either order', () => {
  const removed = withoutNode(OF_OLDER_RELEASE, 'a')
  const added = withNode(removed, 'a', 3)
  for (const order of ['slice', 'toReversed'] as const) {
    expect(unionOf([OF_OLDER_RELEASE, removed][order]())).toMatchObject({ nodes: ['b', 'c'], majorities: [] })
    expect(unionOf([removed, added][order]()).nodes).toEqual(['a', 'b', 'c'])
  }
})

test("minReplicasOf returns a node's smallest group, or that of the others if it is unknown", () => {
  const list = withNode(withNode(withNode(OF_OLDER_RELEASE, 'a', 3), 'a', 5), 'b', 5)
  expect(['a', 'b', 'c'].map(node => minReplicasOf(list, node))).toEqual([3, 5, 3])
})
