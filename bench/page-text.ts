// The generated parts of bench/RESULTS.md, docs/reference/benchmarks.md and README.md, as Markdown.
//
// Invariant: a ratio changes only together with its table, so both are always of the same run.
import { OURS, type Report, ROUNDS, type Row } from './harness/runner.ts'
import { amount } from './harness/table.ts'
import { type Headline, HEADLINES, type Table, TABLES, worksOf } from './page-tables.ts'

export const NOT_MEASURED = 'not measured'
const UNCLEAR = 'no clear difference'
const RATIOS = 'ratios'
const RATIOS_HEAD = '| work | beside | Troupe is |\n| --- | --- | --: |\n'

const lineOf = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`

/** A median rests on steady rounds only if these are the majority. */
function markOf(rounds: number, ...rows: Row[]): string {
  return rows.some(({ unsteady }) => 2 * unsteady >= rounds) ? ' †' : ''
}

/** The text before a generated block, the block, and the text after it. */
function splitAt(text: string, name: string): [before: string, block: string, after: string] {
  const found = new RegExp(`^([^]*<!-- bench/page\\.ts ${name} -->\n)([^]*?)(<!-- end -->[^]*)$`).exec(text)
  if (found === null) throw new Error(`the text has no place for the table ${name}`)
  return [found[1]!, found[2]!, found[3]!]
}

export function withBlock(text: string, name: string, block: string): string {
  const [before, , after] = splitAt(text, name)
  return `${before}\n${block}\n${after}`
}

export function markdown(table: Table, { subject, rounds, rows }: Pick<Report, 'subject' | 'rounds' | 'rows'>): string {
  const names = Object.keys(table.columns)
  const cell = (label: string, name: string): string => {
    const row = rows.find(one => one.work === label && one.name === name)
    if (row !== undefined) return amount(row.median, row.unit) + markOf(rounds, row)
    const work = worksOf(table).find(({ figures }) => figures.some(figure => figure.work === label))
    const hasOtherWork = work?.contenders.includes(name) === false && rows.some(one => one.name === name)
    return hasOtherWork ? '' : NOT_MEASURED
  }
  const labels = [...new Set(rows.map(({ work }) => work))].filter(label => table.omit?.test(label) !== true)
  return [
    [`\`${subject}\`, ${rounds === 1 ? 'one round' : `${rounds} rounds`}`, ...Object.values(table.columns)],
    ['---', ...names.map(() => '--:')],
    ...labels.map(label => [label, ...names.map(name => cell(label, name))]),
  ]
    .map(lineOf)
    .join('')
}

function comparison(ratio: number): string {
  const times = Number(Math.max(ratio, 1 / ratio).toPrecision(2))
  return times === 1 ? 'as fast' : `${times} × ${ratio > 1 ? 'faster' : 'slower'}`
}

/** True if the median of the rounds' ratios names one winner, and the table's two medians the other. */
function contradictsTable({ table, row }: Headline, ours: Row, theirs: Row): boolean {
  const { works, means = [] } = TABLES[table]!.subject
  const figures = [...works.flatMap(work => work.figures), ...means.map(mean => mean.figure)]
  const { better } = figures.find(figure => figure.work === row)!
  const isAheadInTable = better === 'more' ? ours.median > theirs.median : ours.median < theirs.median
  return comparison(theirs.ratio!) !== comparison(1) && isAheadInTable !== theirs.ratio! > 1
}

function ratioLine(headline: Headline, rows: readonly Row[]): string {
  const { label, table, row, peer } = headline
  const [ours, theirs] = [OURS, peer].map(name => rows.find(one => one.work === row && one.name === name))
  const line = (result: string): string => lineOf([label, TABLES[table]!.columns[peer]!, result])
  if (!ours || !theirs?.ratio) return line(NOT_MEASURED)
  if (contradictsTable(headline, ours, theirs)) return line(UNCLEAR)
  return line(comparison(theirs.ratio) + markOf(ROUNDS, ours, theirs))
}

function presentLine(page: string, headline: Headline): string {
  const lines = splitAt(page, RATIOS)[1].split(/^/m)
  return lines.find(line => line.startsWith(`| ${headline.label} |`)) ?? ratioLine(headline, [])
}

/** The page with new ratios for the table `name`. Those of other tables stay. */
export function withRatios(page: string, name: string, rows: readonly Row[]): string {
  const lines = HEADLINES.map(one => (one.table === name ? ratioLine(one, rows) : presentLine(page, one)))
  return withBlock(page, RATIOS, RATIOS_HEAD + lines.join(''))
}

/** The README with its ratios from the page. It leaves out those that did not become steady. */
export function readmeWithRatios(readme: string, page: string): string {
  const lines = HEADLINES.filter(({ isInReadme }) => isInReadme).map(one => presentLine(page, one))
  return withBlock(readme, RATIOS, RATIOS_HEAD + lines.filter(line => !line.includes('†')).join(''))
}
