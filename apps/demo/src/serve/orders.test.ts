import { expect, test } from 'vitest'
import { type ClusterState, type Order, ORDERS, whyNot } from './orders.ts'

const cluster = (nodes: number, more: Partial<ClusterState> = {}): ClusterState => ({
  nodes: Array.from({ length: nodes }, (_, n) => `node-${n + 1}`),
  cutOff: null,
  isBusy: false,
  threads: 1,
  isOverNats: false,
  ...more,
})
const accepted = (state: ClusterState): Order[] => ORDERS.filter(order => whyNot(order, state) === null)

test('each state accepts the orders that leave a majority, and at least one', () => {
  expect(accepted(cluster(1))).toEqual(['grow'])
  expect(accepted(cluster(2))).toEqual(['grow', 'shrink'])
  expect(accepted(cluster(3))).toEqual(['grow', 'shrink', 'kill', 'hang', 'cut'])
  expect(accepted(cluster(4))).toEqual(['shrink', 'kill', 'hang', 'cut'])
  expect(accepted(cluster(16))).toEqual(['shrink', 'kill', 'hang', 'cut'])
  expect(accepted(cluster(3, { cutOff: 'node-3' }))).toEqual(['heal'])
})

test('a refusal says why', () => {
  expect(accepted(cluster(3, { isBusy: true, cutOff: 'node-3' }))).toEqual([])
  expect(whyNot('kill', cluster(2))).toContain('add one first')
  expect(whyNot('kill', cluster(4, { cutOff: 'node-2' }))).toBe('node-2 is cut off, so heal the network first')
  expect(whyNot('hang', cluster(3, { threads: 0 }))).toContain('--threads 0')
  expect(whyNot('cut', cluster(3, { isOverNats: true }))).toContain('NATS')
})
