import { expect, test } from 'vitest'
import { WatchedClients } from './watched-clients.ts'

test('who has had a request is watched on, and the first of too many no longer', () => {
  let watched = new WatchedClients<{ n: number }>()
  expect(watched.wants('a', { n: 0 })).toBe(true)
  expect(watched.rests('a')).toBe(undefined)
  expect(watched.wants('a', { n: 0 }), 'again').toBe(false)
  watched.rests('a')
  watched = WatchedClients.restore(watched.snapshot())
  for (let n = 1; n < 1_024; n++) {
    watched.wants(`${n}`, { n })
    expect(watched.rests(`${n}`)).toBe(undefined)
  }
  watched.wants('one more', { n: -1 })
  expect(watched.rests('one more')).toEqual({ n: 0 })
  expect(watched.wants('a', { n: 0 })).toBe(true)
  watched.gone('1')
  expect(watched.wants('1', { n: 1 })).toBe(true)
  expect(watched.rests('nobody')).toBe(undefined)
})

test('the snapshot is the same whether the clients have come from a snapshot or not', () => {
  const live = new WatchedClients<string>()
  for (const id of ['a', 'b', 'c', 'd']) live.wants(id, id)
  live.gone('a')
  live.rests('d')
  live.rests('c')
  const restored = WatchedClients.restore(live.snapshot())
  for (const watched of [live, restored]) watched.wants('a', 'a')
  expect(restored.snapshot()).toEqual(live.snapshot())
  expect(live.snapshot().map(([id]) => id)).toEqual(['a', 'b', 'd', 'c'])
})
