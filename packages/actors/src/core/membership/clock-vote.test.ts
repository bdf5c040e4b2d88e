import { expect, test } from 'vitest'
import { ClockVote, type NodeClock } from './clock-vote.ts'

const HOUR = 3_600_000
const nodes = (...clocks: number[]): NodeClock[] => clocks.map(machine => ({ machine, used: machine }))

test.each<[string, number, NodeClock[], boolean, number | undefined, number]>([
  ['a clock that is close to the others is used as it is', 2_000, nodes(0, 0), false, undefined, 2_000],
  ['two nodes outvote the oldest', HOUR, nodes(0, 0), true, undefined, 0],
  ['a newcomer follows the older node', -HOUR, nodes(0), false, undefined, 0],
  ['the older node does not follow a newcomer', 0, nodes(HOUR), true, undefined, 0],
  ['nobody follows a step of the older node', 0, [{ machine: HOUR, used: 0 }], false, undefined, 0],
  ['the database decides between two nodes', HOUR, nodes(0), true, 0, 0],
  ['two nodes outvote the database', 0, nodes(0), true, HOUR, 0],
])('%s', (_, machine, others, isOldest, database, time) => {
  const vote = new ClockVote()
  vote.update(machine, others, isOldest, database)
  expect(vote.time).toBe(time)
})

test("a node keeps the cluster's time after a step of its clock, also alone, until that clock is set again", () => {
  const vote = new ClockVote()
  const timeAfter = (machine: number, others: NodeClock[]) => (vote.update(machine, others, true), vote.time)
  const times = [timeAfter(0, nodes(0)), timeAfter(HOUR, nodes(0)), timeAfter(HOUR, []), timeAfter(5, [])]
  expect(times).toEqual([0, 0, 0, undefined])
})
