// Runs the program of a seed, and explains a failure with the smallest program that still breaks the same rule.
import { execute } from './execute.ts'
import type { History } from './history.ts'
import { print, type Program, shrink } from './program.ts'

export const rulesBrokenIn = ({ violations }: History): string[] => [
  ...new Set(violations.map(text => text.split(':')[0]!)),
]

export async function explain(program: Program, rule: string, showsSpans = false): Promise<string> {
  const smallest = await shrink(program, async smaller => rulesBrokenIn(await execute(smaller)).includes(rule))
  const history = await execute(smallest)
  const spans = showsSpans
    ? [...history.spans.slice(0, 60).map(span => history.describe(span)), ...history.losses.map(({ text }) => text)]
    : []
  return [print(smallest), ...history.violations.slice(0, 3).map(text => `✗ ${text}`), ...spans].join('\n')
}
