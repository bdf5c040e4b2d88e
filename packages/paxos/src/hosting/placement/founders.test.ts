import { expect, test } from 'vitest'
import { type DataNodes, NO_DATA_NODES, REGROWN } from '../storage/data-nodes.ts'
import type { NodeData } from '../storage/node-data.ts'
import { chooseFounders, type ClusterView, type Founders } from './founders.ts'
import type { GroupSpec } from '../replica-spec.ts'

const KEY: GroupSpec = { group: 'accounts/ann', replicas: 3, isDurable: true, options: { isKeyed: true } }
type View = Partial<ClusterView> & {
  data?: DataNodes
  diskless?: string[]
  reports?: Record<string, Partial<NodeData>>
}
/** Nodes are single letters. `known`: those that have replicas on disk. */
function choose(up: string, known: string, spec: Partial<GroupSpec> = {}, view: View = {}): Founders {
  const { data: list = { ...NO_DATA_NODES, nodes: known.split('') }, diskless = [], reports = {} } = view
  const withStore = up.split('').filter(node => !diskless.includes(node))
  const disks = { list, answers: new Map(withStore.map(node => [node, reports[node] ?? {}])) }
  return chooseFounders({ ...KEY, ...spec }, { up: up.split(''), gone: [], disks, zoneOf: () => '', ...view })
}
const tooFew = { refusal: expect.stringContaining('it needs 3 nodes') as string }
const mayExist = { refusal: expect.stringContaining('its data may be on nodes that are not up') as string }

test('a majority founds a group, and keeps a vacancy for the node that is absent', () => {
  const founders = { present: ['a', 'b'], absent: ['c'] }
  expect(choose('ab', 'abc')).toEqual(founders)
  expect(choose('ab', '', {}, { gone: ['c'] })).toEqual(founders)
  expect(choose('ab', '', { nodes: ['a', 'b', 'c'] })).toEqual(founders)
  expect(choose('abx', 'abc', {}, { diskless: ['x'], gone: ['y', 'c'] })).toEqual(founders)
})

test('fewer nodes do not, nor a majority that knows of no third node or lacks its quorums', () => {
  expect(choose('a', 'abc')).toEqual(mayExist)
  expect(choose('ab', 'ab')).toEqual(tooFew)
  expect(choose('ab', 'abc', { options: { quorums: { accept: 3 } } })).toEqual(tooFew)
})

test('a key is not founded while absent nodes may have it', () => {
  expect(choose('ab', 'abcd')).toEqual(mayExist)
  expect(choose('abc', 'abcdef')).toEqual(mayExist)
  expect(choose('ab', 'abc', { replicas: 1 })).toEqual(mayExist)
  const data = { ...NO_DATA_NODES, nodes: 'abcde'.split(''), majorities: [['a', 'b']] }
  expect(choose('cde', '', {}, { data })).toEqual(mayExist)
})

test('without the recovered node, a group is founded only after all have regrown, or on nodes that are named', () => {
  const view = { lacksRecoveredNode: true, gone: ['a'] }
  const notRegrown = { refusal: expect.stringContaining('the cluster was recovered') as string }
  expect(choose('bc', '', {}, view)).toEqual(notRegrown)
  expect(choose('bcd', '', { options: {} }, view)).toEqual(notRegrown)
  expect(choose('bc', '', { nodes: ['a', 'b', 'c'] }, view)).toEqual(notRegrown)
  expect(choose('bcd', '', { nodes: ['b', 'c', 'd'] }, view)).toEqual({ present: ['b', 'c', 'd'], absent: [] })
  expect(choose('bc', '', {}, { ...view, data: REGROWN })).toEqual({ present: ['b', 'c'], absent: ['a'] })
})

test('absent nodes that are too few to have it, or are not among its nodes, do not matter', () => {
  expect(choose('abc', 'abcde')).toEqual({ present: ['a', 'b', 'c'], absent: [] })
  expect(choose('ab', 'abc', { replicas: 1, nodes: ['a', 'b'] })).toEqual({ present: ['a'], absent: [] })
})

test('chooseFounders refuses a plain group as it refuses a key', () => {
  expect(choose('def', 'abc', { options: {} })).toEqual(mayExist)
})

test('chooseFounders counts a lost disk like an absent node, and restored disks only beside one', () => {
  const [lost, restored] = [{ lostUpTo: 3 }, { isRestored: true as const }]
  const formerDisks = { refusal: expect.stringContaining('the former disks of a') as string }
  expect(choose('abc', 'abcde', {}, { reports: { a: lost } })).toEqual(formerDisks)
  expect(choose('abc', 'abcde', {}, { reports: { a: restored } })).toEqual(formerDisks)
  expect(choose('abc', 'abc', {}, { reports: { a: lost, b: lost, c: lost } })).toEqual(formerDisks)
  expect(choose('abc', 'abc', {}, { reports: { a: lost } })).toHaveProperty('present')
  expect(choose('abc', 'abc', {}, { reports: { a: restored, b: restored, c: restored } })).toHaveProperty('present')
})

test('chooseFounders skips a decommissioned node', () => {
  expect(choose('abcd', 'abc', {}, { reports: { a: { isDecommissioned: true } } })).toHaveProperty('present', [
    'b',
    'c',
    'd',
  ])
})

test.for(['k', 'user ', 'order-2027-'])(
  "placement: 'hash' gives none of six nodes 1.3 times its share of 600 keys '%s…'",
  prefix => {
    const nodes = Array.from({ length: 600 }, (_, key) => {
      const founders = choose('abcdef', 'abc', { group: `pages/${prefix}${key}`, placement: 'hash' })
      return 'present' in founders ? founders.present : []
    }).flat()
    expect(nodes).toHaveLength(1_800)
    for (const held of Map.groupBy(nodes, node => node).values()) expect(held.length).toBeLessThan(1.3 * 300)
  },
)
