// `node bench/page.ts [TABLE…]` measures the tables of bench/RESULTS.md, and writes them into that file.
// Leave the machine alone meanwhile. With `--rounds N` or `--quick` it only prints them.
//
// Invariants:
// - Each table is written as soon as it is measured, together with its ratios in docs/reference/benchmarks.md
//   and README.md.
// - A contender that fails or is not installed costs only its own cells. They say so, and the exit code is 1.
import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { FULL, QUICK } from './harness/measure.ts'
import { ROUNDS, runSubject } from './harness/runner.ts'
import { table as reportText } from './harness/table.ts'
import { TABLES, worksOf } from './page-tables.ts'
import { markdown, NOT_MEASURED, readmeWithRatios, withBlock, withRatios } from './page-text.ts'

const RESULTS = new URL('RESULTS.md', import.meta.url)
const PAGE = new URL('../docs/reference/benchmarks.md', import.meta.url)
const README = new URL('../README.md', import.meta.url)

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string' }, quick: { type: 'boolean', default: false } },
})
const rounds = Number(options.rounds ?? (options.quick ? 1 : ROUNDS))
const minutesSince = (startedAt: number): string => `${((performance.now() - startedAt) / 60_000).toFixed(2)} min`

/** Returns whether the table is complete. */
async function update(name: string): Promise<boolean> {
  const table = TABLES[name]!
  const plan = options.quick ? QUICK : FULL
  const report = await runSubject({ ...table.subject, works: worksOf(table) }, { rounds, plan })
  const text = markdown(table, report)
  console.log(`${reportText(report)}\n\n${text}`)
  if (report.rows.length === 0) return false
  if (!options.quick && options.rounds === undefined) {
    const page = withRatios(readFileSync(PAGE, 'utf8'), name, report.rows)
    writeFileSync(RESULTS, withBlock(readFileSync(RESULTS, 'utf8'), name, text))
    writeFileSync(PAGE, page)
    writeFileSync(README, readmeWithRatios(readFileSync(README, 'utf8'), page))
  }
  return report.failures.length === 0 && !text.includes(NOT_MEASURED)
}

const unknown = positionals.find(name => !Object.hasOwn(TABLES, name))
if (unknown !== undefined) throw new Error(`RESULTS.md has no table ${unknown}, only ${Object.keys(TABLES).join(', ')}`)

const incomplete: string[] = []
for (const name of positionals.length > 0 ? positionals : Object.keys(TABLES)) {
  const startedAt = performance.now()
  try {
    if (!(await update(name))) incomplete.push(name)
  } catch (error) {
    console.error(error)
    incomplete.push(name)
  }
  console.log(`${name} took ${minutesSince(startedAt)}\n`)
}
console.log(`all took ${minutesSince(0)}`)
if (incomplete.length > 0) {
  console.error(`Some tables are incomplete. Measure them again: node bench/page.ts ${incomplete.join(' ')}`)
  process.exitCode = 1
}
