// Finds what passes on a release and fails on a candidate.
//
// Invariant: the release runs only what has failed on the candidate, and a regression has failed there twice.
import type { ChangedRule } from './changed-rules.ts'
import type { Outcome } from './parts.ts'

export type Side = (programs: readonly string[]) => Promise<Outcome[]>

export interface Verdict {
  readonly passed: number
  readonly regressions: readonly Outcome[]
  /** These have failed on the candidate, and then passed. */
  readonly flaky: readonly Outcome[]
  /** These pass on neither side. */
  readonly unanswered: readonly Outcome[]
  readonly changed: readonly Outcome[]
}

export async function compare(
  programs: readonly string[],
  { candidate, release }: { readonly candidate: Side; readonly release: Side },
  rules: readonly ChangedRule[],
): Promise<Verdict> {
  const outcomes = await candidate(programs)
  const missing = programs.filter(program => !outcomes.some(outcome => outcome.program === program))
  const failed = [
    ...outcomes.filter(({ failure }) => failure !== undefined),
    ...missing.map(program => ({ program, name: program, failure: 'it has not run' })),
  ]
  const changed = failed.filter(({ name }) => rules.some(({ tests }) => tests.test(name)))
  const suspects = failed.filter(outcome => !changed.includes(outcome))
  const [answered, unanswered] = await splitByPassing(suspects, release)
  const [flaky, regressions] = await splitByPassing(answered, candidate)
  const passed = outcomes.length + missing.length - failed.length
  return { passed, regressions, flaky, unanswered, changed }
}

async function splitByPassing(
  checks: readonly Outcome[],
  side: Side,
): Promise<[passing: Outcome[], others: Outcome[]]> {
  const outcomes = checks.length === 0 ? [] : await side([...new Set(checks.map(({ program }) => program))])
  // Tests may share a name.
  const passes = ({ name }: Outcome): boolean => {
    const same = outcomes.filter(outcome => outcome.name === name)
    return same.length > 0 && same.every(({ failure }) => failure === undefined)
  }
  return [checks.filter(passes), checks.filter(check => !passes(check))]
}
