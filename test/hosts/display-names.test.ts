// Each of Troupe's own behaviors and layers declares how people see it, unless users write its name themselves.
import '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { allSources, displayBehavior, traitsOf } from '../../packages/actors/test/fixtures/display-names.ts'
import { tables } from '../wire/tables.ts'

test('each behavior is internal and has a label, but for those with readable names', () => {
  const names = Object.keys(tables().behaviors)
  expect(names.filter(name => traitsOf(name)?.internal !== true)).toEqual(['decisions', 'lock server'])
  expect(names.filter(name => displayBehavior(name) === name)).toEqual([
    'broadcast collector',
    'decisions',
    'lock server',
    'per-node host',
    'per-node proxy',
    'shard table',
  ])
})

test('each layer has a label, but for those that users write', () => {
  const names = allSources().flatMap(([kind, name]) => (kind === 'wrapper' ? [`${name}(cart)`] : []))
  expect(names.filter(name => displayBehavior(name) === name).toSorted()).toEqual([
    'available(cart)',
    'fenced(cart)',
    'replicated(cart)',
  ])
})
