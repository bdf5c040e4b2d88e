// What a quorum is, and which roster follows.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  compareIds,
  chooseVoters,
  incarnationOf,
  isQuorum,
  nameOf,
  nodeIdOf,
  type MembershipView,
  nextView,
} from './membership-view.ts'

const voters = ['a~1', 'b~1', 'c~1', 'd~1']
const roster = { cluster: 'a~1', number: 4, members: voters, voters, by: 'a~1' }
const all = (): boolean => true
const among =
  (...ids: string[]) =>
  (id: string): boolean =>
    ids.includes(id)

test('an id is a name and when its system was created; who was created earlier comes first', () => {
  const id = nodeIdOf('node_1.x-y', 1_795_466_000_000)
  expect([nameOf(id), incarnationOf(id)]).toEqual(['node_1.x-y', 1_795_466_000_000])
  expect(['b~2', 'a~10', 'a~2', 'c~1'].toSorted(compareIds)).toEqual(['c~1', 'a~2', 'b~2', 'a~10'])
})

test('more than half is a quorum, and half with the senior one of those that are left', () => {
  expect(isQuorum(voters, among('b~1', 'c~1', 'd~1'))).toBe(true)
  expect(isQuorum(voters, among('a~1', 'd~1'))).toBe(true)
  expect(isQuorum(voters, among('b~1', 'c~1'))).toBe(false)
  expect(isQuorum(voters, among('b~1'), among('a~1', 'd~1'))).toBe(true)
  expect(isQuorum(voters, among('c~1'), among('a~1', 'd~1'))).toBe(false)
  expect(isQuorum([], all)).toBe(false)
})

test('two that share nobody are never both a quorum, whatever each knows of who has ended', () => {
  const part = fc.array(fc.boolean(), { minLength: 9, maxLength: 9 })
  const count = fc.integer({ min: 1, max: 9 })
  fc.assert(
    fc.property(count, part, part, part, part, (size, side, ended, known, knownToo) => {
      const ids = Array.from({ length: size }, (_, i) => `n${i}~1`)
      const at = (id: string): number => Number(id[1])
      const gone = (seen: boolean[]) => (id: string) => ended[at(id)]! && seen[at(id)]!
      const one = isQuorum(ids, id => side[at(id)]! && !ended[at(id)]!, gone(known))
      const other = isQuorum(ids, id => !side[at(id)]! && !ended[at(id)]!, gone(knownToo))
      expect(one && other).toBe(false)
    }),
    { numRuns: 2_000 },
  )
})

type Test = (id: string) => boolean
/** The next roster of `from` where all are to vote, or some. */
function after(
  from: MembershipView,
  stays: Test,
  held: Test,
  newcomers: string[],
  elect = (ids: readonly string[]) => ids,
) {
  const { members, voters } = nextView(from, { stays, held, newcomers, elect }, 'c~1')
  return members.join() === voters.join() ? members : { members, voters }
}

test('newcomers come behind, in order, and so many that those in touch stay a quorum', () => {
  expect(after(roster, among('a~1', 'c~1'), all, ['f~3', 'e~3', 'a~1', 'g~4'])).toEqual(['a~1', 'c~1', 'e~3', 'f~3'])
  expect(after(roster, all, among('b~1', 'c~1', 'd~1'), ['e~3', 'f~3'])).toEqual([...voters, 'e~3'])
  expect(after(roster, all, among('a~1'), ['e~3'])).toEqual(voters)
})

test('where a few vote, others are members at once, and begin to vote when there is room', () => {
  const elect = (ids: readonly string[]): string[] => ids.slice(0, 3)
  const led = { ...roster, voters: voters.slice(0, 3) }
  expect(after(roster, all, all, ['e~3'], elect)).toEqual({ members: [...voters, 'e~3'], voters: led.voters })
  const [, ...rest] = voters
  expect(after(led, among(...rest), among('b~1', 'c~1'), [], elect)).toEqual(rest)
  expect(after(led, among(...rest), among('b~1'), [], elect)).toEqual({ members: rest, voters: ['b~1', 'c~1'] })
  // who knows only rosters of which all vote comes when all do
  expect(after(led, all, among('a~1', 'b~1'), ['e~3'])).toEqual(voters)
  expect(after(roster, all, all, ['e~3'])).toEqual([...voters, 'e~3'])
})

test('who votes is spread over places, and the earlier ones are preferred', () => {
  const nodes = ['a', 'b', 'c', 'd', 'e', 'f']
  const at = (places: string) => (id: string) => places.split(' ')[nodes.indexOf(id)]!.split('/')
  expect(chooseVoters(nodes, 3, () => [])).toEqual(['a', 'b', 'c'])
  expect(chooseVoters(nodes, 3, at('x x x y x z'))).toEqual(['a', 'd', 'f'])
  expect(chooseVoters(nodes, 5, at('x x x y y z'))).toEqual(['a', 'd', 'f', 'b', 'e'])
  expect(chooseVoters(nodes, 4, at('x/1 x/1 x/1 x/2 y/3 x/1'))).toEqual(['a', 'e', 'd', 'b'])
})
