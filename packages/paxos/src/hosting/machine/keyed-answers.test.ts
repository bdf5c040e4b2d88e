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
