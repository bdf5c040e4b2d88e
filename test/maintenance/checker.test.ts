// The checker of the search fails where it must, and only there.
import { expect, test } from 'vitest'
import { Checker, LEASE_MS } from './checker.ts'

test.for([
  { reply: [1, 2, 3], rules: [] },
  { reply: [1], rules: [] }, // an earlier reply that arrives late
  { reply: [3], rules: ['started empty'] },
  { reply: [1, 3], rules: ['lost write'] },
  { reply: [1, 2, 3, 3], rules: ['repeated write'] },
])('`appended` reports $rules for $reply after [1, 2]', ({ reply, rules }) => {
  const checker = new Checker()
  checker.appended('key', [1, 2])
  checker.appended('key', reply)
  expect(checker.violations.map(text => text.split(':')[0])).toEqual(rules)
})

test.for([
  { reply: [1, 4], rules: [] },
  { reply: [4], rules: ['started empty'] },
])('after `mayLoseExposed`, `appended` reports $rules for $reply if only 2 and 3 were exposed', ({ reply, rules }) => {
  const checker = new Checker()
  checker.appended('key', [1])
  checker.isExposed = true
  checker.appended('key', [1, 2])
  checker.appended('key', [1, 2, 3])
  checker.mayLoseExposed()
  checker.appended('key', reply)
  expect(checker.violations.map(text => text.split(':')[0])).toEqual(rules)
})

test('`granted` reports two holders only within one lease', () => {
  const checker = new Checker()
  for (const at of [0, LEASE_MS, 2 * LEASE_MS - 1]) checker.granted({ askedAt: at, repliedAt: at })
  expect(checker.violations).toEqual(['two holders: granted at 60000 and 119999 ms'])
})
