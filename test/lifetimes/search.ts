// Runs the program of a seed, and explains a failure with the smallest program that still breaks the same rule.
import { execute } from './execute.ts'
import type { History } from './history.ts'
import type { Pipeline } from './pipelines/generate.ts'
import { print, type Program, shrink } from './program.ts'

export const rulesBrokenIn = ({ violations }: Pick<History, 'violations'>): string[] => [
  ...new Set(violations.map(text => text.split(':')[0]!)),
]

/** A pipeline is small already, so it is printed as it is. */
export function explainPipeline(pipeline: Pipeline, { violations }: Pick<History, 'violations'>): string {
  const { stages, disturbances, ...rest } = pipeline
  const lines = [rest, ...stages, ...disturbances].map(part => JSON.stringify(part).replaceAll('"', ''))
  return [...lines, ...violations.slice(0, 5).map(text => `✗ ${text}`)].join('\n')
}

export async function explain(program: Program, rule: string, showsSpans = false): Promise<string> {
  const smallest = await shrink(program, async smaller => rulesBrokenIn(await execute(smaller)).includes(rule))
  const history = await execute(smallest)
  const spans = showsSpans
    ? [...history.spans.slice(0, 60).map(span => history.describe(span)), ...history.losses.map(({ text }) => text)]
    : []
  return [print(smallest), ...history.violations.slice(0, 3).map(text => `✗ ${text}`), ...spans].join('\n')
}
