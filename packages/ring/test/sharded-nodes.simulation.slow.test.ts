// sharded() on several simulated nodes, which are cut off, killed and declared down while all of them send to the same
// keys. SEEDS=2000 looks longer.
import { expect, test, vi } from 'vitest'
import { firstSeed } from '../../../test/harness/first-seed.ts'
import { absent, runShards } from './shard-program.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 40)
const FIRST_SEED = firstSeed(1)

vi.mock(import('@troupe/actors/hosting'), async original => {
  const actors = await original()
  const sites: typeof actors.sites = (...args) =>
    actors.sites(...args).map(site => (absent.has(site.name) ? { ...site, state: 'leaving' } : site))
  return { ...actors, sites }
})
/** Copies of the table that say that they have it, and forget it. */
const forgetful = vi.hoisted(() => ({ are: false }))
vi.mock(import('../src/sharding/shard-table.ts'), async original => {
  const table = await original()
  return { ...table, write: (...args) => (forgetful.are ? true : table.write(...args)) }
})

/** What was wrong with some of these seeds, until there is something. */
async function first(from: number, to: number, chances: Parameters<typeof runShards>[2]): Promise<string[]> {
  for (let seed = from; seed < to; seed++) {
    const wrong = await runShards(seed, new Map(), chances)
    if (wrong.length > 0) return wrong
  }
  return []
}

test('without a fault each message is handled once, in order, by one actor a key', { timeout: 120_000 }, async () => {
  expect(await first(FIRST_SEED, FIRST_SEED + SEEDS / 4, { faults: 0, deeds: 60 })).toEqual([])
})

/** Runs at least `seeds` seeds, and goes on until each case has been met more often than its floor. */
async function search(seeds: number, chances: Parameters<typeof runShards>[2], floors: Record<string, number>) {
  const coverage = new Map<string, number>()
  const unmet = (): string[] => Object.keys(floors).filter(name => (coverage.get(name) ?? 0) <= floors[name]!)
  for (let run = 1; run <= seeds || (run <= 4 * seeds && unmet().length > 0); run++)
    expect(await runShards(FIRST_SEED + run - 1, coverage, chances)).toEqual([])
  return unmet()
}

test('whatever is lost: one actor a key at any time, nothing twice, and all is reached again', async () => {
  const floors = Object.fromEntries(['taken over', 'cut', 'killed', 'declared down'].map(name => [name, SEEDS / 4]))
  expect(await search(SEEDS, { faults: 8, deeds: 60 }, floors)).toEqual([])
})

test('nodes that come and go, also while others are lost: live keys move, and nobody notices', async () => {
  for (const faults of [0, 5])
    expect(await search(SEEDS / 2, { faults, deeds: 80, turnover: 15 }, { moved: SEEDS * 2 })).toEqual([])
})

test('keys that rest while their shards move, and nodes are lost, are reached again', async () => {
  expect(await search(SEEDS / 2, { faults: 5, deeds: 80, turnover: 15, idle: 20 }, { 'taken over': SEEDS })).toEqual([])
})

/**
 * A shard in doubt whose messages overtook each other; an ask that waited for a node which was gone before it was known
 * to be there.
 */
test.each([93, 200])('found once: seed %i', async seed => {
  expect(await runShards(seed, new Map(), { faults: 5, deeds: 80, turnover: 15 })).toEqual([])
})

test('a coordinator that acts on what nobody else knows is found out', async () => {
  forgetful.are = true
  try {
    expect((await first(1, 40, { faults: 8, deeds: 60 })).join()).toMatch(
      /had several actors at a time|does not reach a key/,
    )
  } finally {
    forgetful.are = false
  }
})
