// What `node bench/page.ts` writes, and that it will find its rows and places after half an hour of measuring.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { Row } from './harness/runner.ts'
import { HEADLINES, TABLES, worksOf } from './page-tables.ts'
import { markdown, NOT_MEASURED, readmeWithRatios, withBlock, withRatios } from './page-text.ts'

const results: string = readFileSync(new URL('RESULTS.md', import.meta.url), 'utf8')
const page: string = readFileSync(new URL('../docs/reference/benchmarks.md', import.meta.url), 'utf8')
const readme: string = readFileSync(new URL('../README.md', import.meta.url), 'utf8')

function pair(work: string, peer: string, ratio: number, unsteady = 0): Row[] {
  const common = { work, unit: '/s', spread: 0 }
  return [
    { ...common, name: 'troupe', median: 100 * ratio, ratio: 1, unsteady },
    { ...common, name: peer, median: 100, ratio, unsteady: 0 },
  ]
}
const jobs = (ratio: number, unsteady = 0): Row[] => pair('empty jobs, concurrency 10', 'pg-boss', ratio, unsteady)

test.each(Object.entries(TABLES))('the table %s has its works, and a place', (name, table) => {
  expect(() => worksOf(table)).not.toThrow()
  expect(withBlock(results, name, 'new rows')).toContain(`${name} -->\n\nnew rows\n<!-- end -->`)
})

test.each(HEADLINES)(
  "the benchmark ratio $label on the manual's page comes from a row of RESULTS.md",
  ({ table: name, row, peer }) => {
    const table = TABLES[name]!
    const means = (table.subject.means ?? []).map(({ figure }) => figure)
    expect([...worksOf(table).flatMap(({ figures }) => figures), ...means].map(({ work }) => work)).toContain(row)
    expect(table.omit?.test(row)).not.toBe(true)
    expect(Object.keys(table.columns)).toContain(peer)
  },
)

test('all benchmark tables have measured values, and the README shows the same ratios as the manual', () => {
  expect(results.match(/^\| `\w+`, [35] rounds /gm)).toHaveLength(Object.keys(TABLES).length)
  expect(results + page).not.toContain(NOT_MEASURED)
  expect(readme).toBe(readmeWithRatios(readme, page))
})

test('a table replaces its own ratios, and keeps the others', () => {
  const first = withRatios(
    withRatios(page, 'jobs', jobs(3)),
    'persistent',
    pair('writes, one caller', 'plain SQL', 0.4),
  )
  expect(first).toContain('| pg-boss | 3 × faster |')
  expect(withRatios(first, 'jobs', jobs(0.98))).toBe(first.replace('pg-boss | 3 × faster', 'pg-boss | as fast'))
  expect(withRatios(first, 'jobs', [])).toContain('| pg-boss | not measured |')
  expect(readmeWithRatios(readme, first)).toContain('| plain SQL | 2.5 × slower |')
})

test('figures that are unsteady or missing say so', () => {
  const text = (rows: Row[]): string => markdown(TABLES['jobs']!, { subject: 'jobs', rounds: 5, rows })
  expect(text(jobs(2, 2))).toContain('| 200 /s | 100 /s |')
  expect(text(jobs(2, 3))).toContain('| 200 /s † | 100 /s |')
  expect(text(jobs(2).slice(0, 1))).toContain('| 200 /s | not measured |')
  expect(withRatios(page, 'jobs', jobs(2, 3))).toContain('| pg-boss | 2 × faster † |')
})

test('a ratio is left out if the medians in its table name the other winner', () => {
  const row = 'ask across threads, busy machine, p99'
  const [ours, theirs] = pair(row, 'postMessage', 1.7) as [Row, Row]
  const pageWith = (median: number): string => withRatios(page, 'threads', [{ ...ours, median }, theirs])
  expect(pageWith(150)).toContain('busy machine, p99 | `postMessage` | no clear difference |')
  expect(pageWith(70)).toContain('busy machine, p99 | `postMessage` | 1.7 × faster |')
})

test('the README leaves out a ratio that is not steady', () => {
  const readmeOf = (unsteady: number): string =>
    readmeWithRatios(readme, withRatios(page, 'persistent', pair('writes, one caller', 'plain SQL', 0.4, unsteady)))
  expect(readmeOf(2)).toContain('writes to PostgreSQL, one caller')
  expect(readmeOf(3)).not.toContain('writes to PostgreSQL, one caller')
})
