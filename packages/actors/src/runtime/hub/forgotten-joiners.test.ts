// When a node that began to join is given up.
import { expect, test } from 'vitest'
import type { MemberStatus } from '../membership/events.ts'
import { ForgottenJoiners, type JoinerCheck } from './forgotten-joiners.ts'

const joiner = { id: 'd~1', state: 'joining' } as MemberStatus

/** The ids that are given up at each of the checks. */
function givenUp(joiners: ForgottenJoiners, checks: [at: number, Partial<JoinerCheck>?][]): string[] {
  return checks.map(([at, check]) => {
    const { reported, unreported } = joiners.check(
      { isKnown: () => false, detached: [], hasQuorum: true, ...check },
      at,
    )
    return [...reported.map(({ id }) => id), ...unreported].join()
  })
}

test('a forgotten joiner is given up, but only after 5 s of an unbroken quorum', () => {
  const joiners = new ForgottenJoiners()
  joiners.changed(joiner)
  expect(givenUp(joiners, [[0], [4_000, { hasQuorum: false }], [5_000], [10_000]])).toEqual(['', '', '', 'd~1'])
})

test('a joiner that membership still knows, or has admitted, is not given up', () => {
  const joiners = new ForgottenJoiners()
  joiners.changed(joiner)
  expect(givenUp(joiners, [[0], [60_000, { isKnown: () => true, detached: ['d~1'] }]])).toEqual(['', ''])
  joiners.changed({ ...joiner, state: 'up' })
  expect(givenUp(joiners, [[120_000]])).toEqual([''])
})

test('a node that only had a link is given up after 10 s without a connection', () => {
  const away = { detached: ['d~1'] }
  const checks = givenUp(new ForgottenJoiners(), [[0, away], [9_000], [10_000, away], [19_000, away], [20_000, away]])
  expect(checks).toEqual(['', '', '', '', 'd~1'])
})
