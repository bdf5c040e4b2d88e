// The seeded search for broken promises of feeds (oracle.ts), under each host. `SEED=7 … -t persistent` repeats one run.
import { expect, test } from 'vitest'
import { HOSTS } from './room.ts'
import { search } from './search.ts'

const first = Number(process.env['SEED'] ?? 1)
const count = Number(process.env['FEED_SEEDS'] ?? ('SEED' in process.env ? 1 : 4))

test.for(Object.keys(HOSTS))('pages can trust their feeds: %s', async host => {
  const share = host.includes('replicated') ? 1 / 5 : 1 // consensus takes that much longer
  for (let seed = first; seed < first + count * share; seed++) {
    const { faults, story } = await search(host, seed)
    expect.soft(faults, `SEED=${seed}${count === 1 ? `\n${story.join('\n')}\n` : ''}`).toEqual([])
  }
})
