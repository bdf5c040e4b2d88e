import { expect, test } from 'vitest'
import { Costs, MIN_WINDOW_CALLS, MAX_WINDOW_CALLS, Window } from './window.ts'

/** A replica whose calls are the ms that they take, and a client of it whose quickest call took `trip`. */
function group(trip = 1) {
  const [costs, window] = [new Costs(), new Window()]
  let now = 0
  const take = (ms: number): number => (now += ms)
  const machine = costs.watch({ apply: take, query: take, snapshot: () => now, restore() {} }, () => now)
  for (const ms of [3 * trip, trip, 2 * trip]) window.answered('writes', ms)
  return (writes: readonly number[], reads: readonly number[] = []): Window => {
    const since = now
    for (const ms of writes) machine.apply(ms, { slot: 1, time: 0 })
    for (const ms of reads) machine.query(ms)
    costs.stepped(now - since)
    window.fit(costs.write.ms, costs.read.ms)
    return window
  }
}
const many = (count: number, ms: number): number[] => new Array<number>(count).fill(ms)

test('a slow handler gets few calls at a time, and more of them where the replicas are far apart', () => {
  expect([1, 50, 5_000].map(trip => group(trip)(many(500, 2)).writes)).toEqual([25, 121, 221])
  expect(group()(many(4, 100)).writes).toBe(MIN_WINDOW_CALLS)
})

test('the narrowest window can be halved only where the leader would not idle for the network', () => {
  expect([101, 140, 200].map(trip => group(trip)(many(500, 100)).canHalve('writes'))).toEqual([true, true, false])
  expect(group()(many(500, 2)).canHalve('writes')).toBe(false)
})

test('a few quick calls between slow ones leave the window narrow', () => {
  const step = group()
  step(many(100, 5))
  for (let n = 0; n < 10; n++) expect(step([0]).writes).toBeLessThan(20)
})

test('reads and writes do not count for each other, even in one step', () => {
  expect(group()(many(500, 2), many(1_000, 0))).toMatchObject({ writes: 25, reads: MAX_WINDOW_CALLS })
  expect(group()(many(1_000, 0), many(500, 2))).toMatchObject({ writes: MAX_WINDOW_CALLS, reads: 25 })
})

test.each([5, 100, 5_000])('a pause of %i ms narrows it for a few round trips only', pause => {
  const step = group()
  let trips = 0
  for (let window = step([pause]); window.writes < MAX_WINDOW_CALLS; trips++) window = step(many(window.writes, 0.01))
  expect(trips).toBeLessThan(20)
})
