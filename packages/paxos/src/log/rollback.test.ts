import { expect, test } from 'vitest'
import { type Ballot, ballotAfter, compareBallots } from '../ballot.ts'
import { founders } from '../membership.ts'
import { RollbackCheck } from './rollback.ts'

const OF_FIRST_EPOCH: Ballot = { round: 2, node: 'a' }

/**
 * Restores replica `a` in epoch 1, whose other voters have the same log and report the promise `theirs`. They have seen
 * the ballot `heard` from `a`.
 */
function restore(theirs: Ballot | undefined, heard?: Ballot): { promised: Ballot | undefined; isSure: boolean } {
  const check = new RollbackCheck(true)
  const answer = { kind: 'alive', round: 1, epoch: 1, stands: false, isWhole: true, decided: 5 } as const
  const reports = { promised: theirs, follows: undefined, ...(heard && { heard: { ballot: heard, upTo: 0 } }) }
  for (const node of ['b', 'd']) check.recordAnswer(node, { ...answer, ...reports, ballot: { round: 0, node } })
  const members = { ...founders(['a', 'b', 'd']), epoch: 1 }
  const promised = check.judge({ member: 'a', members, promised: OF_FIRST_EPOCH, end: 5, upTo: 5 })
  return { promised, isSure: check.isSure }
}

test('a restored replica keeps the promises that only a removed voter knows, and refuses no current ballot', () => {
  const { promised } = restore(OF_FIRST_EPOCH)
  expect(compareBallots(promised, { round: 3, node: 'c' })).toBeGreaterThan(0)
  expect(compareBallots(promised, ballotAfter(undefined, 'a', 1))).toBeLessThan(0)
})

test('a restored replica does not take the promise of another restored one for an election that it missed', () => {
  expect(restore(restore(OF_FIRST_EPOCH).promised).isSure).toBe(true)
  expect(restore(ballotAfter(undefined, 'b', 1)).isSure).toBe(false)
})

test('a restored replica recovers its own ballot that no other voter promised, unless it is of a later epoch', () => {
  const theirs = ballotAfter(undefined, 'b', 1)
  const own = ballotAfter(theirs, 'a', 1)
  expect(restore(theirs, own).promised).toEqual(own)
  expect(restore(theirs, ballotAfter(undefined, 'a', 2)).promised).toEqual(theirs)
})
