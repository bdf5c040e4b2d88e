// The problems of workflows and indexes. A pure function of what the store and the threads report.
//
// Invariant: many runs with the same trouble are one problem, which leads to their list.
import type { UnlistedRuns } from '../../workflow/reports.ts'
import { count as counted, plural } from '../format.ts'
import type { RunSet, TroubleWire } from '../probe/trouble.ts'
import { shownText } from '../value-text.ts'
import type { Problem, ProblemKind } from '../views.ts'

const shown = (text: string): string => shownText(text, 200)
const RETRY_ADVICE = 'Fix the cause and retry, or delete what needs no retry.'

export function* problemsOfGroup({
  group,
  errors,
  refused,
  warned,
  paused,
  indexError,
}: TroubleWire): Iterable<Problem> {
  if (errors !== undefined) yield { ...ofRuns('failed-runs', group, errors), advice: RETRY_ADVICE }
  if (refused !== undefined)
    yield { ...ofRuns('failed-runs', group, refused, ' by a refusal within a day'), severity: 'warning' }
  if (warned !== undefined) yield { ...ofRuns('run-warning', group, warned), severity: 'warning' }
  if (paused.length > 0)
    yield {
      kind: 'paused-queue',
      severity: 'warning',
      text: `The workflow ${shown(group)} has paused ${paused.length === 1 ? 'its queue' : 'its queues'} ${shown(paused.join(', '))}`,
      advice: 'Nothing in it starts until the program calls queueOf(…).resume().',
      subject: { kind: 'run', group, key: '', list: {} },
    }
  if (indexError !== null)
    yield {
      kind: 'failing-index',
      severity: 'warning',
      text: `Searches miss keys, as ${shown(indexError)}`,
      advice: 'Deploy an index that does not throw for these keys.',
      subject: { kind: 'group', group, isStored: true },
    }
}

/** Sums up what the threads remember of runs that the store may no longer have. */
export function problemsOfUnlisted(all: readonly UnlistedRuns[]): Problem[] {
  return Array.from(Map.groupBy(all, ({ group, kind }) => `${kind} ${group}`).values(), some => {
    const { group, kind, key, why } = some.reduce((a, b) => (a.at > b.at ? a : b))
    const runs = { list: {}, count: some.reduce((sum, one) => sum + one.count, 0), key, why }
    return {
      ...ofRuns(kind === 'failed' ? 'failed-runs' : 'run-warning', group, runs, kind === 'failed' ? ' lately' : ''),
      severity: 'warning',
      advice: `Only the log has more about this.${kind === 'failed' ? ' A longer keep leaves time to retry a run.' : ''}`,
      subject: { kind: 'run', group, key: '', list: {} },
    }
  })
}

const VERBS = {
  'failed-runs': ['has failed', 'have failed'],
  'stuck-run': ['is stuck', 'are stuck'],
  'run-warning': ['needs attention', 'need attention'],
} as const satisfies Partial<Record<ProblemKind, unknown>>

export function ofRuns(kind: keyof typeof VERBS, group: string, runs: RunSet, when = ''): Problem {
  const { list, count, isCut, key, why } = runs
  const [one, many] = VERBS[kind]
  const number = isCut === true ? `Over ${counted(count)} runs` : plural(count, 'run')
  const what =
    count === 1
      ? `The run ${shown(`${group}/${key}`)} ${one}`
      : `${number} of ${shown(group)} ${many}${when}, such as ${shown(key)}`
  const subject = { kind: 'run', group, ...(count === 1 ? { key } : { key: '', list }) } as const
  return { kind, severity: 'error', text: `${what}: ${shown(why)}`, advice: null, subject }
}
