// The seeded search for broken promises of feeds (oracle.ts), under each host. `SEED=7 … -t persistent` repeats one run.
import { describe, expect, test } from 'vitest'
import { firstSeed } from '../harness/first-seed.ts'
import { HOSTS } from './room.ts'
import { search } from './search.ts'

const first = Number(process.env['SEED'] ?? firstSeed(1))
const count = Number(process.env['FEED_SEEDS'] ?? ('SEED' in process.env ? 1 : 4))

describe.each(Object.keys(HOSTS))('pages can trust their feeds: %s', host => {
  const share = host.includes('replicated') ? 1 / 5 : 1 // consensus takes that much longer
  const seeds = Array.from({ length: Math.ceil(count * share) }, (_, n) => first + n)
  // Each seed is a test. A loop that outlasted its timeout would run on, and disturb the searches after it.
  test.for(seeds)('SEED=%i', async seed => {
    const { faults, story } = await search(host, seed)
    expect(faults, count === 1 ? `\n${story.join('\n')}\n` : undefined).toEqual([])
  })
})
