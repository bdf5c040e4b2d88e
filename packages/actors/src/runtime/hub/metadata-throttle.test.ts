// How often a node speaks of itself.
import { expect, test } from 'vitest'
import { MetadataThrottle } from './metadata-throttle.ts'

const about = (actors: number, ...behaviors: string[]) => ({ threads: [[1, actors]] as const, behaviors, zone: '' })

test.each([
  { members: 1, times: 20 },
  { members: 10, times: 20 },
  { members: 100, times: 2 },
  { members: 1_000, times: 1 },
])('of actors that come and go $members members hear $times times in 200 ticks', ({ members, times }) => {
  const news = new MetadataThrottle()
  const told = Array.from({ length: 200 }, (_, tick) => news.isDue(about(tick), tick, members)).filter(Boolean)
  expect(told).toHaveLength(times)
})

test('of a behavior that is new they hear at once, and of nothing twice', () => {
  const news = new MetadataThrottle()
  const said = [about(1), about(1), about(2), about(2, 'a'), about(2, 'a')].map((one, tick) =>
    news.isDue(one, tick, 500),
  )
  expect(said).toEqual([true, false, false, true, false])
})
