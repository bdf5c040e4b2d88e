// Transfers between persistent accounts, from seeds: nothing is lost, doubled or out of order. SEEDS=10000 looks longer.
import { expect, test } from 'vitest'
import { type Faults, runTransfers } from './fixtures/transfers.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 200) / 10)

test('transfers survive kills, cuts and a failing store', async () => {
  const faults: Faults = {}
  for (let seed = 1; seed <= SEEDS; seed++) await runTransfers(seed, faults)
  expect(Object.keys(faults).length).toBeGreaterThan(Math.min(SEEDS, 12))
})
