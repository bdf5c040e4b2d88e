// Explains why a history was refused: the length and last operations of the longest valid order, the state after it,
// and the operations that could come next. Each is shown with its times, so that it can be found in the history.
//
// Invariant: the report stays short, however long the history is.
import { type Operation, type SequentialModel, formatValue } from './model.ts'
import type { SearchResult } from './search.ts'

/** The maximum number of operations in each of the report's two lists. */
const MAX_LISTED_OPERATIONS = 10

export function explain<State>(
  key: string,
  part: readonly Operation[],
  { verdict, order, state, stuck }: SearchResult<State>,
  model: SequentialModel<State>,
): string {
  const known = (ops: readonly Operation[]) => ops.filter(op => op.status === 'ok').length
  const all = known(part)
  const where = key === '' ? '' : ` of key ${formatValue(key)}`
  const unknown =
    part.length === all ? '' : ` (beside ${part.length - all} of unknown outcome, which may have happened)`
  const what = `for the ${all} operations${where}${unknown}`
  const lines = [
    verdict === 'refused'
      ? `not linearizable: there is no order ${what}`
      : `undecided: no order was found ${what}, nor that there is none; allow more steps`,
    `the longest goes as far as ${known(order)} of them:`,
  ]
  if (order.length > MAX_LISTED_OPERATIONS) lines.push(`  … ${order.length - MAX_LISTED_OPERATIONS} before these`)
  lines.push(...table(order.slice(-MAX_LISTED_OPERATIONS)))
  lines.push(
    `then the state is ${model.show?.(state) ?? formatValue(state)}, and one of these would have to come next:`,
  )
  lines.push(...table(stuck.slice(0, MAX_LISTED_OPERATIONS)))
  if (stuck.length > MAX_LISTED_OPERATIONS) lines.push(`  … and ${stuck.length - MAX_LISTED_OPERATIONS} more`)
  return lines.join('\n')
}

/** Formats one line per operation: its times, its client, its input and its output. */
function table(ops: readonly Operation[]): string[] {
  const rows = ops.map(({ client, call, return: end, op, input, output, status }) => [
    status === 'info' ? `${call} – ?` : `${call} – ${end}`,
    `client ${client}`,
    input === undefined || input === null ? op : `${op} ${formatValue(input)}`,
    status === 'info' ? '(unknown)' : `→ ${formatValue(output ?? null)}`,
  ])
  const widths = [0, 1, 2].map(column => Math.max(0, ...rows.map(row => row[column]!.length)))
  return rows.map(row => `  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`.trimEnd())
}
