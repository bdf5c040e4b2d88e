// Rolls three processes from the last release to this working tree and back, under load. `.ci/long roll` runs this.
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { PREVIOUS } from '../mixed/releases.ts'
import { createWorkspace } from '../oracle/workspaces.ts'
import { NODES, Roll, type Side } from './roll.ts'

const SHOWN_LINES = 30
const USAGE = `node test/roll/main.ts [ROLLS] [--logs FOLDER] [--release COMMIT] [--candidate COMMIT]

  ROLLS                how often all three nodes are updated, and rolled back (20)
  --logs FOLDER        gets the log of each process, and the history of all operations (a new temporary folder)
  --release COMMIT     the nodes start and end with this (the last release)
  --candidate COMMIT   they are updated to this (this working tree); the release here shows whether a failure is new`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    logs: { type: 'string' },
    release: { type: 'string', default: PREVIOUS },
    candidate: { type: 'string' },
    help: { type: 'boolean' },
  },
})
const rolls = Number(positionals[0] ?? 20)
if (values.help || positionals.length > 1 || !Number.isInteger(rolls) || rolls < 1) {
  console.log(USAGE)
  process.exit(values.help ? 0 : 2)
}
if (values.logs !== undefined) mkdirSync(values.logs, { recursive: true })
const logs = realpathSync(values.logs ?? mkdtempSync(join(tmpdir(), 'troupe-roll-logs-')))
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-roll-')))

function report(line: string): void {
  console.log(line)
  appendFileSync(join(logs, 'roll.log'), `${new Date().toISOString()} ${line}\n`)
}
function reportList(title: string, lines: readonly string[]): void {
  report(`${lines.length} ${title}`)
  for (const line of lines.slice(0, SHOWN_LINES)) report(`  ${line}`)
}
/** Builds one side's packages, and returns the folder of the programs that run on them. */
async function install(side: Side, commit: string | undefined): Promise<string> {
  const programs = join(await createWorkspace(join(folder, side), values.release, commit), 'test/roll')
  cpSync(import.meta.dirname, programs, { recursive: true })
  return programs
}
async function run(roll: Roll): Promise<void> {
  await roll.begin()
  for (let number = 1; number <= rolls; number++) {
    for (const side of ['tree', 'release'] as const) {
      for (const name of NODES) {
        const times = Object.entries(await roll.restart(name, side)).map(([phase, ms]) => `${phase} ${ms} ms`)
        report(`roll ${number}: ${name} runs the ${side} (${times.join(', ')})`)
      }
    }
  }
  await roll.finish()
}

try {
  report(`${rolls} rolls between ${values.release.slice(0, 8)} and ${values.candidate ?? 'this working tree'}`)
  const [release, tree] = await Promise.all([install('release', values.release), install('tree', values.candidate)])
  const roll = new Roll({ release, tree }, logs)
  const { violations, warnings, progress } = roll.verdict
  await run(roll).catch((error: Error) => violations.unshift(`the roll has stopped: ${error.message}`))
  await roll.end()
  const totals = Object.groupBy(progress, ([workload]) => workload.replace(/^channel of .*/, 'channels'))
  for (const [workload, counts] of Object.entries(totals))
    report(`${String(counts!.reduce((sum, [, count]) => sum + count, 0)).padStart(8)}  ${workload}`)
  reportList('warnings', warnings)
  reportList('violations', violations)
  report(`The logs are in ${logs}`)
  if (violations.length > 0) process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
