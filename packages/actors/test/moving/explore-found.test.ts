// What explorations of the handoff have found, as short as it can be said.
import { expect, test } from 'vitest'
import { FlushRounds } from '../../src/core/moving/sender-fence.ts'
import { type RouteEffect, HOLD, Route } from '../../src/core/moving/route.ts'

/** The route of an actor of thread 0 on another thread, or there, and what it asks for. */
function standingOn(self: number): { route: Route<string>; effects: RouteEffect[] } {
  const effects: RouteEffect[] = []
  return { route: new Route<string>(self, 0, effect => effects.push(effect)), effects }
}

test('the origin asks the way like others, but is told of moves anyway: it is nobody to be kept in mind', () => {
  const { route } = standingOn(1)
  route.offered(1)
  route.committed(1, [], 0)
  expect(route.answerFence('way', 0)).toBe('way')
  expect(route.answerFence('way', 2)).toBe('way')
  expect(route.subscribers).toEqual([2])
})

test('a stream does not end while that of the origin goes by an earlier stay', () => {
  const { route } = standingOn(1)
  route.offered(2)
  route.committed(2, [2], 0)
  route.settle()
  route.answered(route.fence, 'way', 1, 2)
  expect(route.answerFence('end', 2)).toBe('way')
  route.recordOriginEpoch(1)
  expect(route.answerFence('end', 2)).toBe('way')
  route.recordOriginEpoch(2)
  expect(route.answerFence('end', 2)).toBe('end')
})

test('a route is not forgotten when the actor is on its way to it', () => {
  const { route, effects } = standingOn(1)
  route.sweep()
  const { ticket } = effects.pop() as Extract<RouteEffect, { do: 'fence' }>
  expect(route.offered(1)).toBe(true)
  route.answered(ticket, 'end', 0, 0)
  expect(effects).toEqual([{ do: 'flush' }])
  route.committed(1, [], 0)
  expect(route.phase).toBe('here')
})

test('what has been held for others and goes out is still on its way', () => {
  const { route, effects } = standingOn(0)
  route.begin(0)
  route.offer()
  route.commit(1)
  expect(route.send()).toBe(HOLD)
  route.updateLocation(1, 1)
  expect(route.send()).toBe(1)
  route.updateLocation(2, 2)
  const { ticket } = effects.find(effect => effect.do === 'fence')!
  expect(route.forward(0, 3)).toBe(HOLD)
  route.held.push('a frame of thread 3')
  route.answered(ticket, 'way', 2, 2)
  expect(effects.at(-1)).toEqual({ do: 'flush' })
  route.held.pop()
  expect(route.send()).toBe(2)
  expect(route.hasForwarded).toBe(true)
})

test('a mark may come back before the others have been sent', () => {
  const settled: string[] = []
  const rounds: FlushRounds<string> = new FlushRounds<string>({
    others: () => [],
    askFlush: () => {},
    answerFlush: () => {},
    mark: ticket => {
      rounds.marked(ticket)
      expect(settled).toEqual([])
      return 2
    },
    settled: actor => settled.push(actor),
  })
  rounds.left('an actor', 1)
  expect(settled).toEqual([])
  rounds.marked(1)
  expect(settled).toEqual(['an actor'])
})
