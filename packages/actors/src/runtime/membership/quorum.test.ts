// What a decision has to wait for: leases that nobody who votes on it can speak of.
import { expect, test } from 'vitest'
import { Quorum } from './quorum.ts'
import { MEMBERSHIP_TIMES } from './times.ts'

const members = ['a~1', 'b~1', 'c~1', 'd~1', 'e~1']
const roster = (number: number, ...voters: string[]) => ({ cluster: 'a~1', number, members, voters, by: 'a~1' })
const longest = MEMBERSHIP_TIMES.lease + MEMBERSHIP_TIMES.margin

test('members may rely for a lease on one that voted until now; where all vote, nobody does', () => {
  const quorum = new Quorum('a~1', new Map(), MEMBERSHIP_TIMES, 5)
  quorum.begin(roster(1, ...members), undefined, 0)
  expect(quorum.settled(0)).toBe(true)
  quorum.begin(roster(2, 'a~1', 'b~1', 'c~1'), roster(1, ...members), 10_000)
  expect([quorum.settled(10_000 + longest - 1), quorum.settled(10_000 + longest)]).toEqual([false, true])
  quorum.begin(roster(3, 'a~1', 'b~1', 'c~1', 'd~1'), roster(2, 'a~1', 'b~1', 'c~1'), 20_000)
  expect(quorum.settled(20_000)).toBe(true)
  // what was decided between these is not known here
  quorum.begin(roster(5, 'a~1', 'b~1', 'c~1', 'd~1'), roster(3, 'a~1', 'b~1', 'c~1', 'd~1'), 30_000)
  expect(quorum.settled(30_000)).toBe(false)
})
