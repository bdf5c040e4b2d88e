import { slotOf } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import type { DurableStatus } from './airport.ts'
import { isPlaced, type Survey } from './traffic.ts'

const CODES = ['ORD', 'DFW', 'ATL', 'LAX', 'PHX', 'STL']
const surveyOf = (nodeOf: (code: string) => string): Survey => ({
  airports: new Map(CODES.map(code => [code, { node: nodeOf(code) } as DurableStatus])),
  ms: 0,
  inAir: 0,
})

test('a new node counts as placed only once it owns shards and their airports have followed', () => {
  const nodes = ['old', 'new']
  const stayed = surveyOf(() => 'old')
  const followed = surveyOf(code => nodes[slotOf(code, 2)]!)
  expect(isPlaced(stayed, ['old', 'old'], nodes)).toBe(false)
  expect(isPlaced(stayed, ['old', 'new'], nodes)).toBe(false)
  expect(isPlaced(followed, ['old', 'new'], nodes)).toBe(true)
})
