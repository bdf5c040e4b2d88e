import { expect, test } from 'vitest'
import type { GroupSafety } from './group-safety.ts'
import { homesOf, planDecommission, planRebalance, type Topology } from './move-plan.ts'

const NODES = 'abcdef'.split('')
function groupOn(nodes: readonly string[], capable = NODES): GroupSafety {
  const voters = nodes.map(node => ({ member: `${node}!1`, node, state: 'current' }))
  return { voters, capable, latest: { isDurable: true } } as unknown as GroupSafety
}
/** `zones` has one letter for each node. */
function topology(zones: string, changes: Partial<Topology> = {}): Topology {
  const targets = NODES.map(name => ({ name, hasStore: true }))
  return { targets, zoneOf: node => zones[NODES.indexOf(node)], allowedNodes: () => undefined, ...changes }
}
const onFirstThree = (count: number): GroupSafety[] => Array.from({ length: count }, () => groupOn(['a', 'b', 'c']))

test('planDecommission prefers a free zone, and then the node with the fewest replicas', () => {
  const targets = (zones: string): string =>
    planDecommission(onFirstThree(4), topology(zones), 'b')
      .moves.map(({ to }) => to)
      .join('')
  expect(['xxxxxx', 'xyzxyz', 'xyzxyw'].map(targets)).toEqual(['defd', 'eeee', 'efef'])
})

test('planDecommission skips nodes that lack the behavior or a store, or are not allowed', () => {
  const group = groupOn(['a', 'b', 'c'], ['e', 'f'])
  const targets = NODES.map(name => ({ name, hasStore: name !== 'e' }))
  expect(planDecommission([group], topology('', { targets }), 'a').moves).toEqual([{ group, from: 'a', to: 'f' }])
  expect(planDecommission([group], topology('', { targets, allowedNodes: () => ['d', 'e'] }), 'a').stranded).toEqual([
    group,
  ])
})

test.for([
  { zones: 'xxxxxx', loads: [300, 300, 300, 300, 300, 300] },
  { zones: 'xyzxyz', loads: [300, 300, 300, 300, 300, 300] },
  { zones: 'xyzzzz', loads: [600, 600, 150, 150, 150, 150] },
])('planRebalance spreads 600 groups over the zones $zones as $loads, with few needless moves', ({ zones, loads }) => {
  const groups = onFirstThree(600)
  let moved = 0
  for (let moves; (moves = planRebalance(groups, topology(zones))).length > 0; moved += moves.length)
    for (const { group, from, to } of moves)
      groups[groups.indexOf(group)] = groupOn(homesOf(group).map(node => (node === from ? to : node)))
  expect(NODES.map(node => groups.filter(group => homesOf(group).includes(node)).length)).toEqual(loads)
  expect(moved).toBeLessThanOrEqual(1.1 * 3 * loads[5]!)
})
