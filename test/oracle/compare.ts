// Finds what passes on a release and fails on a candidate.
//
// Invariant: the release runs only what has failed on the candidate, and a regression has failed there twice.
import type { Outcome } from './parts.ts'

export type Side = (programs: readonly string[]) => Promise<Outcome[]>

export interface Verdict {
  readonly passed: number
  readonly regressions: readonly Outcome[]
  /** These have failed on the candidate, and then passed. */
  readonly flaky: readonly Outcome[]
  /** These pass on neither side. */
  readonly unanswered: readonly Outcome[]
}

export async function compare(
  programs: readonly string[],
  { candidate, release }: { readonly candidate: Side; readonly release: Side },
): Promise<Verdict> {
  const outcomes = await candidate(programs)
  const missing = programs.filter(program => !outcomes.some(outcome => outcome.program === program))
  const failed = [
    ...outcomes.filter(({ failure }) => failure !== undefined),
    ...missing.map(program => ({ program, failure: 'it has not run' })),
  ]
  const [answered, unanswered] = await splitByPassing(failed, release)
  const [flaky, regressions] = await splitByPassing(answered, candidate)
  const passed = outcomes.length + missing.length - failed.length
  return { passed, regressions, flaky, unanswered }
}

async function splitByPassing(
  checks: readonly Outcome[],
  side: Side,
): Promise<[passing: Outcome[], others: Outcome[]]> {
  const outcomes = checks.length === 0 ? [] : await side(checks.map(({ program }) => program))
  const passes = ({ program }: Outcome): boolean =>
    outcomes.some(outcome => outcome.program === program && outcome.failure === undefined)
  return [checks.filter(passes), checks.filter(check => !passes(check))]
}
