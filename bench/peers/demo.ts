// The demo as a benchmark: its command in a process of its own, on the sources, as `pnpm demo` runs it.
//
// Invariants: a replay counts only if the demo has verified its figures. `command` is the time from the start of the
// process to its end; `replay` is what the demo itself reports.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Trial, Trials } from '../harness/measure.ts'

const HERE = join(import.meta.dirname, '../..')
const FEW_FLIGHTS = join(HERE, 'apps/demo/test/fixtures/flights.csv')

function trial(checkout: string, options: readonly string[]): Trial {
  return async plan => {
    const command = ['--disable-warning=ExperimentalWarning', join(checkout, 'apps/demo/src/main.ts'), '--json']
    const input = plan.scale < 1 ? ['--input', FEW_FLIGHTS] : []
    const env = { ...process.env, NODE_OPTIONS: '' } // without the conditions that lead to the built packages
    const startedAt = performance.now()
    const { stdout } = await promisify(execFile)(process.execPath, [...command, ...input, ...options], { env })
    const { seconds, verified } = JSON.parse(stdout) as { seconds: number; verified: boolean }
    if (!verified) throw new Error('the demo has not verified its figures')
    return { command: (performance.now() - startedAt) / 1_000, replay: seconds }
  }
}

/** `threads` is for the long replay. `checkout`: the folder of the repository whose demo runs. */
export function demoTrials(threads: number, checkout: string = HERE): Trials {
  return {
    'savina-demo-once': trial(checkout, []),
    'savina-demo-repeat': trial(checkout, ['--repeat', '20', '--threads', String(threads)]),
    'savina-demo-nodes': trial(checkout, ['--repeat', '20', '--nodes', '3']),
  }
}
