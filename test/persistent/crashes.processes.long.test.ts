// A saga whose process gets SIGKILL at each of its points in turn has the same outcome as one that runs through.
//
// Its effects are the same too, each under one idempotency key. Only the steps that were under way are done again.
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type Lab, onStores } from './lab.ts'
import { World } from './world.ts'
import { forkForTest } from '../harness/processes.ts'

const OUTCOME = {
  outcome: { code: 'trip-cancelled', data: [['book hotel', 'book flight'], 'short', 'rain'] },
  status: 'failed',
}
const EFFECTS = ['book flight', 'book hotel', 'declined', 'pay', 'refund', 'unbook flight', 'unbook hotel']
/** Two points for each effect, and at least two for the commit behind most of them. */
const MIN_POINTS = 4 * EFFECTS.length
const BRANCHES = 2

async function runProcess(lab: Lab, n: number): Promise<{ wasKilled: boolean; outcomes: unknown[] }> {
  const args = [[lab.database.store, lab.world.folder, n]]
  const child = forkForTest(join(import.meta.dirname, 'trip-process.ts'), args, { quiet: true })
  const ended = await child.ended
  expect(ended, child.stderr).toBeOneOf(['SIGKILL', 0])
  return { wasKilled: ended === 'SIGKILL', outcomes: child.lines.map(line => JSON.parse(line) as unknown) }
}

/** Checks the effects of a run that has ended. Returns how many were done again. */
function checkEffects(lab: Lab, n: number): number {
  const { effects } = new World(join(lab.world.folder, String(n)))
  const distinct = [...new Set(effects)].map(line => line.split(' | ')[0]!)
  expect(distinct.toSorted(), `killed at point ${n}`).toEqual(EFFECTS)
  expect(distinct.slice(2, 5), `killed at point ${n}`).toEqual(['declined', 'pay', 'refund'])
  expect(effects.length - distinct.length, `killed at point ${n}`).toBeLessThanOrEqual(BRANCHES)
  return effects.length - distinct.length
}

onStores({
  both(newLab) {
    test('a saga that is killed at any of its points has the same outcome', async () => {
      const lab = newLab()
      let [n, repeated] = [1, 0]
      for (; ; n++) {
        const { wasKilled, outcomes } = await runProcess(lab, n)
        expect(outcomes, `killed at point ${n - 1}`).toEqual(wasKilled ? [OUTCOME] : [OUTCOME, OUTCOME])
        repeated += checkEffects(lab, n - 1)
        if (!wasKilled) break
      }
      expect(n).toBeGreaterThan(MIN_POINTS)
      expect(repeated).toBeGreaterThan(0)
    })
  },
})
