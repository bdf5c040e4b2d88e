// The search over slow links (network-search.ts). Seeds mostly wait for their link, so several run at once.
// `NETWORK_SEEDS=120 FIRST_SEED=1 pnpm test:long test/http/network` runs more of them.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'
import { searchNetwork } from './network-search.ts'

const seeds = seedsFrom(9, Number(process.env['NETWORK_SEEDS'] ?? 3))

test.concurrent.for(seeds)(
  'seed %i: calls, uploads, streams and feeds end as on a sound link, or report a cut',
  { timeout: 120_000 },
  async (seed, { expect, onTestFinished }) => {
    const dataDir = mkdtempSync(join(tmpdir(), 'troupe-network-'))
    onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
    expect(await searchNetwork(seed, dataDir)).toEqual([])
  },
)
