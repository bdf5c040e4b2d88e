import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { durableAirport } from './airport.ts'
import { openReplicatedRunways } from './cluster.ts'

async function opened(dataDir: string) {
  const system = await createSystem({ threads: 0, dataDir, node: { name: 'a', listen: `unix:${join(dataDir, 'a')}` } })
  const locks = await openReplicatedRunways(system, ['a'])
  const airports = await system.spawn(sharded(durableAirport, { init: locks, shards: 2 }))
  return { locks, ord: airports.at('ORD'), atl: airports.at('ATL'), [Symbol.asyncDispose]: () => system.close() }
}
const newFolder = () => mkdtempDisposable(join(tmpdir(), 'troupe-airport-'))

test('a repeated departure counts once, and its runway is free afterwards', async () => {
  await using folder = await newFolder()
  await using cluster = await opened(folder.path)
  const { ord, atl, locks } = cluster
  for (const sequence of [1, 1, 2]) await ord.ask.depart(sequence, [['ATL', 9, sequence]])
  await expect.poll(() => atl.ask.seen()).toMatchObject({ landed: 2, delayTotal: 3, lastLanding: { origin: 'ORD' } })
  expect(await ord.ask.figures()).toMatchObject({ departed: 2, busiestHour: 9 })
  await expect.poll(() => locks.ask.inspect()).toMatchObject({ holders: 0, waiters: 0 })
})

test('flights with a superseded permit go back to their origin, and land with a new one', async () => {
  await using folder = await newFolder()
  await using cluster = await opened(folder.path)
  const { atl } = cluster
  await atl.ask.land('SFO', { token: 9n, oldest: 9n }, [1])
  await atl.ask.land('ORD', { token: 8n, oldest: 8n }, [2])
  await expect.poll(() => atl.ask.figures()).toMatchObject({ landed: 2, delayTotal: 3 })
  expect(BigInt((await atl.ask.seen()).lastLanding!.token)).toBeGreaterThan(9n)
})

test('flights that wait for a runway when the system closes land once their origin wakes', async () => {
  await using folder = await newFolder()
  {
    await using first = await opened(folder.path)
    await first.locks.ask.acquire('runways of ATL', 0, 60_000, { permits: 3, wants: 3 })
    await first.ord.ask.depart(1, [['ATL', 9, 4]])
    expect(await first.atl.ask.figures()).toMatchObject({ landed: 0 })
  }
  await using second = await opened(folder.path)
  expect(await second.ord.ask.figures()).toMatchObject({ departed: 1 })
  await expect.poll(() => second.atl.ask.figures()).toMatchObject({ landed: 1, delayTotal: 4 })
})
