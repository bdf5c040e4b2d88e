// Whatever an actor has under way ends as if Troupe had left the actor alone, or Troupe says so. The state is never lost.
// Each row is crossed with each column and host, and compared with its undisturbed run. SEED picks other simulations.
import { expect, test } from 'vitest'
import { COLUMNS } from './columns.ts'
import { judge, type Verdict } from './play.ts'
import { playSimulated, rowsUnder, undisturbed } from './simulated.ts'

const SEED = Number(process.env['SEED'] ?? 1)
const MAX_REPORTED_CELLS = 90
/** A row that fails undisturbed has no cells, so the table could shrink unnoticed. */
const MIN_CELLS = 1_400

const verdicts: Verdict[] = []
const cases = Object.entries(COLUMNS).flatMap(([name, column]) =>
  column.hosts.map(host => [name, host, column] as const),
)

test.for(cases)('%s: %s', async ([, host, column]) => {
  const allowed: Verdict[] = column.cutsUnder?.includes(host) ? ['same', 'reported'] : ['same']
  for (const row of (await rowsUnder(host)).filter(column.applies ?? (() => true))) {
    const run = await playSimulated([row], host, column, SEED)
    const verdict = judge(run, await undisturbed([row], host, column.begin === undefined))
    verdicts.push(verdict)
    expect.soft(allowed, JSON.stringify(run)).toContain(verdict)
  }
})

test('few cells differ', () => {
  console.log(`${verdicts.length} cells, of which ${verdicts.filter(verdict => verdict !== 'same').length} differ`)
  expect(verdicts.length).toBeGreaterThan(MIN_CELLS)
  expect(verdicts.filter(verdict => verdict === 'reported').length).toBeLessThanOrEqual(MAX_REPORTED_CELLS)
})
