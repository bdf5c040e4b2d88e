import { describe, expect, test } from 'vitest'
import {
  type GroupView,
  spreadOverZones,
  type MemberChange,
  nextStep,
  type ReconfigurationStep,
  unstartedFounders,
} from './reconfiguration.ts'

const view = (more: Partial<GroupView>): GroupView => {
  return { voters: ['a!1', 'b!1', 'c!1'], running: ['a!1', 'b!1', 'c!1'], lost: [], ...more }
}
const step = (more: Partial<GroupView>, ...changes: MemberChange[]): ReconfigurationStep | undefined =>
  nextStep(view(more), changes)

test('replicas begin in as many zones as there are', () => {
  const zoneOf = (node: string): string => node[0]!
  expect(spreadOverZones(['n1', 'n2', 's1', 'n3', 'w1'], zoneOf, 3)).toEqual(['n1', 's1', 'w1'])
  expect(spreadOverZones(['n1', 'n2', 's1', 'n3', 's2'], zoneOf, 4)).toEqual(['n1', 's1', 'n2', 's2'])
  expect(spreadOverZones(['a', 'b', 'c'], () => '', 2)).toEqual(['a', 'b'])
})

test('a founding goes on only where nothing can have been decided', () => {
  const founders = ['a!1', 'b!1', 'c!1']
  expect(unstartedFounders(founders, ['b!1'], [0])).toEqual(['a!1', 'c!1'])
  expect(unstartedFounders(founders, ['b!1'], [3])).toEqual([]) // two have lost what they had
  expect(unstartedFounders(founders, ['b!1'], [])).toEqual([]) // they may have, as the third has not answered
  expect(unstartedFounders(founders, ['a!1', 'b!1'], [0, 0])).toEqual([])
})

describe('what is to be done about the replicas of a group', () => {
  test('nothing, while all that vote run; nor about one whose node is gone', () => {
    expect(step({})).toBeUndefined()
    expect(step({ running: ['a!1', 'b!1'] })).toBeUndefined()
  })
  test('one that is lost has a successor on its node, which votes in its place', () => {
    const lost = { lost: ['b!1'] }
    expect(step({ ...lost, running: ['a!1', 'c!1'] })).toEqual({ do: 'begin', node: 'b' })
    expect(step({ ...lost, running: ['a!1', 'c!1', 'b!2'] })).toEqual({ do: 'change', voters: ['a!1', 'c!1', 'b!2'] })
    expect(step({ voters: ['a!1', 'c!1', 'b!2'], running: ['a!1', 'c!1', 'b!2'] })).toBeUndefined()
  })
  test('whoever is left over ends, but only when nobody is needed any more', () => {
    expect(step({ running: ['a!1', 'b!1', 'c!1', 'b!2'] })).toEqual({ do: 'end', member: 'b!2' })
    expect(step({ lost: ['c!1'], running: ['a!1', 'b!1', 'b!2'] })).toEqual({ do: 'begin', node: 'c' })
  })
  test('what somebody wants comes first, and is not left over meanwhile', () => {
    const exchange = { leaving: 'c!1', joining: 'd!1' }
    expect(step({}, exchange)).toEqual({ do: 'begin', node: 'd', member: 'd!1' })
    const running = ['a!1', 'b!1', 'c!1', 'd!1']
    expect(step({ running }, exchange)).toEqual({ do: 'change', voters: ['a!1', 'b!1', 'd!1'] })
    expect(step({ running, voters: ['a!1', 'b!1', 'd!1'] }, exchange)).toEqual({ do: 'end', member: 'c!1' })
    expect(step({}, { leaving: 'c!1', joining: undefined })).toEqual({ do: 'change', voters: ['a!1', 'b!1'] })
    expect(step({ running }, { leaving: undefined, joining: 'd!1' })).toEqual({ do: 'change', voters: running })
  })
})
