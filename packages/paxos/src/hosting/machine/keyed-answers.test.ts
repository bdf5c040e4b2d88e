import type { Sealed } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import { KeyedAnswers } from './keyed-answers.ts'

const MiB = 2 ** 20
const answer = (size: number): Sealed => ({ bytes: new Uint8Array(size) })
const hasAllSince = (answers: KeyedAnswers, time: number, now: number): boolean =>
  answers.decide({ key: 'new', age: now - time }, now).action === 'run'

test('there are 10,000 of them at most, and 8 MiB; what may have been forgotten sooner is known', () => {
  const many = new KeyedAnswers()
  for (let n = 1; n <= 10_002; n++) many.add(`${n}`, n, answer(1), undefined)
  expect([many.get('2'), many.get('3')]).toEqual([undefined, answer(1)])
  expect([hasAllSince(many, 2, 10_002), hasAllSince(many, 3, 10_002), hasAllSince(many, 3, 300_004)]).toEqual([
    false,
    true,
    false,
  ])
  const large = new KeyedAnswers()
  for (const [at, size] of [3, 3, 3, 9].entries()) {
    large.add(`${at}`, at, answer(size * MiB), undefined)
    expect([0, 1, 2, 3].filter(key => large.get(`${key}`) !== undefined)).toEqual([[0], [0, 1], [1, 2], [3]][at])
  }
  const again = new KeyedAnswers()
  again.restore(large.stored())
  expect(again.stored()).toEqual(large.stored())
  expect([hasAllSince(again, 2, 3), hasAllSince(again, 3, 3)]).toEqual([false, true])
  expect(new KeyedAnswers().stored()).toBeUndefined()
})
test('a reply that comes later is there for whoever asks again, until it is forgotten', () => {
  const answers = new KeyedAnswers()
  answers.add('a', 0, answer(1), 7)
  expect(answers.deferredReply(7)).toBeUndefined()
  answers.settle(7, () => answer(2))
  answers.settle(8, () => expect.unreachable())
  expect([answers.deferredReply(7), answers.get('a')]).toEqual([answer(2), answer(2)])
  answers.expire(300_001)
  expect([answers.deferredReply(7), answers.get('a')]).toEqual([undefined, undefined])
})
test('an idempotency key that the caller has chosen is remembered for 7 days, also in snapshots, and any other for 5 minutes', () => {
  const WEEK_MS = 7 * 86_400_000
  const before = new KeyedAnswers()
  before.add('chosen', 0, answer(1), 7, 'one', true)
  before.add('made up', 0, answer(1), undefined)
  before.expire(300_001)
  const answers = new KeyedAnswers()
  answers.restore(before.stored())
  const actionAt = (now: number, key: string, digest?: string): string => {
    answers.expire(now)
    return answers.decide({ key, age: undefined, digest }, now).action
  }
  answers.settle(7, () => answer(2))
  expect([actionAt(WEEK_MS, 'chosen'), actionAt(WEEK_MS, 'chosen', 'two'), actionAt(WEEK_MS, 'made up')]).toEqual([
    'replay',
    'refuse',
    'run',
  ])
  // The log of an earlier release may have the key again, and must replay as it ran.
  expect([answers.find('chosen'), answers.deferredReply(7), answers.get('chosen')]).toEqual([
    answer(2),
    answer(2),
    undefined,
  ])
  expect([actionAt(WEEK_MS + 1, 'chosen'), answers.stored()]).toEqual(['run', undefined])
})
test("a caller's idempotency key whose answer is too large to keep is refused for days, and its call does not run again", () => {
  const answers = new KeyedAnswers()
  for (let n = 0; n < 25_000; n++) answers.add(`${n}`, n, answer(1), undefined, undefined, true)
  answers.expire(86_400_000)
  const actions = ['0', '24999', 'new'].map(key => answers.decide({ key, age: undefined }, 86_400_000).action)
  expect(actions).toEqual(['refuse', 'replay', 'run'])
})
