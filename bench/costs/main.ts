// `pnpm costs [--functions] [OPERATION…]` counts the work of each operation on the built packages, and fails if one is over
// its budget. Counts repeat on a machine whose speed varies, and so show losses that times hide. It needs Linux's `taskset`.
import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { findPostgres, POSTGRES_URL, startPostgres } from '../peers/postgres.ts'
import { BUDGETS, type Measure, MEASURES, overruns } from './budget.ts'
import type { Count } from './count.ts'
import { SERVER_SETTINGS } from './database-meter.ts'

const TIMEOUT_MS = 300_000
const HEADINGS: Record<Measure, string> = {
  calls: 'calls',
  frames: 'frames',
  roundTrips: 'round trips',
  statements: 'statements',
  commits: 'commits',
  syncs: 'syncs',
  logBytes: 'log bytes',
}

function count(operation: string, databaseUrl: string | undefined): Count {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'costs-'))
  // On several cores, the size of batches depends on timing. Optimized code does not count the calls that it has inlined.
  const core = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]!
  const command = [process.execPath, '--max-opt=1', join(import.meta.dirname, 'count.ts'), operation, folder.path]
  const NODE_OPTIONS = '--conditions=troupe-built-actors --conditions=troupe-built'
  const env = { ...process.env, NODE_OPTIONS, [POSTGRES_URL]: databaseUrl }
  return JSON.parse(execFileSync('taskset', ['-c', core, ...command], { env, encoding: 'utf8', timeout: TIMEOUT_MS }))
}

function startDatabase(): ReturnType<typeof startPostgres> {
  const programs = findPostgres()
  if (programs === undefined) throw new Error('PostgreSQL is not installed')
  return startPostgres(programs, SERVER_SETTINGS)
}

const rounded = (figure = 0): number => Number(figure.toPrecision(4))
function printRow(name: string, cells: readonly (string | number)[]): void {
  console.log((name.padEnd(15) + cells.map(cell => String(cell || '').padStart(13)).join('')).trimEnd())
}

const { values: flags, positionals } = parseArgs({
  options: { functions: { type: 'boolean' } },
  allowPositionals: true,
})
const known = Object.keys(BUDGETS)
const chosen = positionals.length > 0 ? positionals : known
const unknown = chosen.find(name => !known.includes(name))
if (unknown !== undefined) throw new Error(`there is no operation '${unknown}'; there are ${known.join(', ')}`)

const database = chosen.some(name => 'statements' in BUDGETS[name]!) ? await startDatabase() : undefined
const failures: string[] = []
printRow('', Object.values(HEADINGS))
for (const name of chosen) {
  const budget = BUDGETS[name]!
  const { cost, functions } = count(name, database?.url)
  printRow(
    name,
    MEASURES.map(measure => rounded(cost[measure])),
  )
  if (flags.functions) console.log(functions.map(([callee, calls]) => `${rounded(calls)} ${callee}`).join(', '))
  for (const measure of overruns(cost, budget))
    failures.push(
      `✗ ${name} takes ${rounded(cost[measure])} ${HEADINGS[measure]}; its record is ${budget[measure] ?? 0}`,
    )
}
database?.stop()
console.log(`\n${failures.join('\n') || 'Each operation is within its budget (bench/costs/budget.ts).'}`)
process.exitCode = failures.length > 0 ? 1 : 0
