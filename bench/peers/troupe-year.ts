// Ours in the subject "scale": a simulated server outlives a year of one script a minute.
//
// The simulation uses internals of @troupe/actors, so it is a program among that package's tests, and runs on its sources.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { scaled, type Trials } from '../harness/measure.ts'

const PROGRAM = join(import.meta.dirname, '../../packages/actors/test/fixtures/script-a-minute-main.ts')
/** The heap's growth is counted from the eighth day. */
const MIN_DAYS = 9

export const trials: Trials = {
  async 'scale-year'(plan) {
    const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, String(scaled(plan, 365, MIN_DAYS))])
    const outcome = JSON.parse(stdout) as { heapGrowth: number; threadIds: number; isServing: boolean }
    return { outages: outcome.isServing ? 0 : 1, growth: outcome.heapGrowth / 1e6, threadIds: outcome.threadIds }
  },
}
