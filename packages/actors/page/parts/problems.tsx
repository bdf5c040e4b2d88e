// Lists what needs attention. On the overview each problem links to the view that can mend it.
//
// Invariant: a problem keeps its row while its text changes, as that text has figures in it.
import type { VNode } from 'preact'
import { useCluster } from '../cluster.ts'
import type { Problem, ProblemKind } from '../inspector.ts'
import { subjectHref } from '../links.tsx'
import { useHeldRows } from './held-rows.ts'
import { Status } from './status.tsx'
import { Waiting } from './table.tsx'
import { Text } from './text.tsx'

const TITLES: Readonly<Record<ProblemKind, string>> = {
  'no-majority': 'No majority',
  'silent-node': 'Silent node',
  'leaving-node': 'Drained node',
  'blocked-thread': 'Blocked thread',
  'full-heap': 'Full heap',
  overload: 'Overload',
  'link-down': 'Link down',
  'wrong-clock': 'Wrong clock',
  'hot-actor': 'Hot actor',
  'full-mailbox': 'Full mailbox',
  'long-turn': 'Long turn',
  'sick-group': 'Unhealthy group',
  'under-replicated': 'Under-replicated',
  'unavailable-groups': 'Groups down',
  'uncounted-groups': 'Missing disks',
  'missing-replicas': 'Missing node',
  'unimported-group': 'Missing behavior',
  'held-lock': 'Held lock',
  'stuck-run': 'Stuck run',
  'failed-runs': 'Failed runs',
  'run-warning': 'Run warning',
  'paused-queue': 'Paused queue',
  'failing-index': 'Failing index',
  'unspawned-group': 'Unspawned group',
  'failing-message': 'Failing message',
  'lagging-reader': 'Lagging reader',
}

const keyOf = ({ kind, subject }: Problem): string => JSON.stringify([kind, subject])

function Description({ problem: { kind, severity, subject, text } }: { problem: Problem }): VNode {
  const isHotKey = kind === 'hot-actor' && subject.kind === 'actor' && 'key' in subject.target
  return (
    <>
      <Status tone={severity === 'error' ? 'critical' : 'warning'}>
        {isHotKey ? 'Hot key' : TITLES[kind]}
        <span class="unseen"> ({severity}):</span>
      </Status>
      <Text of={text} />
    </>
  )
}

export function ProblemList({ problems, whenNone }: { problems: readonly Problem[]; whenNone: VNode }): VNode {
  const { rows, waiting } = useHeldRows(problems, keyOf)
  return (
    <>
      <Waiting count={waiting} />
      {rows.length === 0 ? (
        whenNone
      ) : (
        <ul class="problems" data-rows>
          {rows.map(({ key, row, isGone }) => (
            <li key={key} class={isGone ? 'gone' : undefined}>
              <a href={subjectHref(row.subject)}>
                <Description problem={row} />
              </a>
            </li>
          ))}
        </ul>
      )}
    </>
  )
}

/** The problems that link to one of these addresses, for the top of their view. Here each has its advice. */
export function ProblemsHere({ hrefs }: { hrefs: readonly string[] }): VNode | null {
  const all = useCluster().problems.result?.problems ?? []
  const here = all.filter(({ subject }) => hrefs.includes(subjectHref(subject)))
  const { rows } = useHeldRows(here, keyOf)
  if (rows.length === 0) return null
  return (
    <ul class="problems here" aria-label="Problems">
      {rows.map(({ key, row, isGone }) => (
        <li key={key} class={isGone ? 'gone' : undefined}>
          <Description problem={row} />
          {row.advice !== null && (
            <p class="advice">
              <Text of={row.advice} maxLength={1_000} />
            </p>
          )}
        </li>
      ))}
    </ul>
  )
}
