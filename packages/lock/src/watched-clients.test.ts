import { expect, test } from 'vitest'
import { WatchedClients } from './watched-clients.ts'

test('who has had a request is watched on, and the first of too many no longer', () => {
  let watched = new WatchedClients<{ n: number }>()
  expect(watched.markActive('a', { n: 0 })).toBe(true)
  expect(watched.markIdle('a')).toBe(undefined)
  expect(watched.markActive('a', { n: 0 }), 'again').toBe(false)
  watched.markIdle('a')
  watched = WatchedClients.restore(watched.snapshot())
  for (let n = 1; n < 1_024; n++) {
    watched.markActive(`${n}`, { n })
    expect(watched.markIdle(`${n}`)).toBe(undefined)
  }
  watched.markActive('one more', { n: -1 })
  expect(watched.markIdle('one more')).toEqual({ n: 0 })
  expect(watched.markActive('a', { n: 0 })).toBe(true)
  watched.gone('1')
  expect(watched.markActive('1', { n: 1 })).toBe(true)
  expect(watched.markIdle('nobody')).toBe(undefined)
})

test('the snapshot is the same whether the clients have come from a snapshot or not', () => {
  const live = new WatchedClients<string>()
  for (const id of ['a', 'b', 'c', 'd']) live.markActive(id, id)
  live.gone('a')
  live.markIdle('d')
  live.markIdle('c')
  const restored = WatchedClients.restore(live.snapshot())
  for (const watched of [live, restored]) watched.markActive('a', 'a')
  expect(restored.snapshot()).toEqual(live.snapshot())
  expect(live.snapshot().map(([id]) => id)).toEqual(['a', 'b', 'd', 'c'])
})
