import { expect, test } from 'vitest'
import { ClockVote, type NodeClock } from './clock-vote.ts'

const HOUR = 3_600_000
const nodes = (...clocks: number[]): NodeClock[] => clocks.map(machine => ({ machine, used: machine }))
const outvoted: NodeClock = { machine: HOUR, used: 0 }

type Vote = [machine: number, others: NodeClock[], database?: number]

// prettier-ignore
test.each<[string, Vote[], number[]]>([
  ['a clock that is close to the others is used as it is', [[2_000, nodes(0, 0)]], [2_000]],
  ['two nodes outvote a third', [[HOUR, nodes(0, 0)]], [0]],
  ['the database decides between two nodes', [[HOUR, nodes(0), 0]], [0]],
  ['two nodes outvote the database', [[0, nodes(0), HOUR]], [0]],
  ['one node does not outvote another', [[0, nodes(HOUR)]], [0]],
  ['the database does not outvote a node', [[0, [], HOUR]], [0]],
  ['half of the clocks are no majority', [[0, nodes(HOUR, HOUR, -HOUR)]], [0]],
  ['all clocks count', [[0, nodes(HOUR, HOUR, HOUR, HOUR, 0, 0, 0, 0)]], [0]],
  ['nodes that are outvoted elsewhere outvote nobody', [[0, [outvoted, outvoted]]], [0]],
  ["nobody follows a jump of another node's clock", [[0, nodes(0)], [0, [outvoted]]], [0, 0]],
  ["nobody follows a jump of the database's clock", [[0, [], 0], [0, [], HOUR]], [0, 0]],
  ['a node whose clock jumps keeps the time of a steady peer', [[0, nodes(0)], [HOUR, nodes(0)]], [0, 0]],
  ['a jump counts once the database has made it too', [[0, [], 0], [HOUR, [], 0], [HOUR, [], HOUR]], [0, 0, HOUR]],
  ['a clock that is set right counts at once', [[HOUR, [], 0], [0, [], 0]], [HOUR, 0]],
  ["a majority's time ends with its last clock", [[0, nodes(HOUR, HOUR)], [0, nodes(HOUR)], [0, []]], [HOUR, HOUR, 0]],
])('%s', (_, votes, times) => {
  const vote = new ClockVote()
  expect(votes.map(clocks => (vote.update(...clocks), vote.time ?? clocks[0]))).toEqual(times)
})
