// One run of a workflow, with the time line of its steps.
//
// Invariant: all bars have one scale, from the start of the run to the end of its last step. So the steps of a run
// that has been stuck for days keep their width.
import type { VNode } from 'preact'
import { cancel, deleteRuns, resume, retryRuns, signal } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { count, dateAndTime, duration, endOfStep, timeOfStep } from '../format.ts'
import type { KeyTarget, RunDetail, StepRow } from '../inspector.ts'
import { Link } from '../links.tsx'
import { hrefOf } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { useHeldRows } from '../parts/held-rows.ts'
import { Facts, Header, Missing, Panel, shownOf } from '../parts/panel.tsx'
import { Status, type Tone } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Expandable, Text, TextBlock } from '../parts/text.tsx'
import { ShortValue, Value } from '../parts/value.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { RunStatus } from './runs.tsx'

const ENDED = new Set(['done', 'failed', 'cancelled'])
const TONES: Readonly<Record<StepRow['status'], Tone>> = {
  running: 'busy',
  waiting: 'idle',
  done: 'good',
  failed: 'critical',
}

export function Run({ target }: { target: KeyTarget }): VNode {
  const answer = useView('run', target)
  const status = answer.result?.run?.status
  const isOpen = status !== undefined && !ENDED.has(status)
  return (
    <>
      <Header
        title={<Text of={`${target.group}/${target.key}`} maxLength={200} />}
        parent={{ title: 'Workflows', href: hrefOf(['runs']) }}
      >
        {status === 'stuck' && <ActionButton action={resume(target)} />}
        {status === 'failed' && <ActionButton action={retryRuns(target)} />}
        {ENDED.has(status ?? '') && <ActionButton action={deleteRuns(target)} />}
        {isOpen && <ActionButton action={signal(target)} />}
        {isOpen && <ActionButton action={cancel(target)} />}
      </Header>
      <Loaded of={answer}>
        {({ run, at }) => {
          if (run) return <Details run={run} now={at} />
          return <Missing>The store has no such run.</Missing>
        }}
      </Loaded>
    </>
  )
}

function Details({ run, now }: { run: RunDetail; now: number }): VNode {
  // a retry may come days after the start
  const starts = [run.retries > 0 ? null : run.startedAt, ...run.steps.map(step => step.startedAt)].filter(
    time => time !== null,
  )
  const from = Math.min(now, ...starts)
  const until = run.endedAt ?? now
  const to = Math.max(from, ...run.steps.map(step => endOfStep(step, until) ?? from))
  const facts = {
    Status: <RunStatus status={run.status} />,
    Workflow: <Link href={hrefOf(['runs'], { group: run.group })} text={run.group} />,
    Started: dateAndTime(run.startedAt),
    Ended: dateAndTime(run.endedAt),
    Duration: duration(run.startedAt === null ? null : until - run.startedAt),
    Retries: run.retries > 0 ? count(run.retries) : undefined,
  }
  // held like a row, as its panel would push the time line away
  const [reason] = useHeldRows(run.reason === null ? [] : [run], row => row.reason!).rows
  const rows = run.steps.map((step, index) => ({ ...step, index }))
  return (
    <>
      <Facts of={facts} />
      {reason && (
        <Panel title={reason.row.status === 'stuck' ? 'Why it is stuck' : 'Reason'}>
          <TextBlock of={reason.row.reason!} label="Reason" />
        </Panel>
      )}
      <Panel title="Time line" aside={`${shownOf(rows.length, run.stepCount, 'step')} in ${duration(to - from)}`}>
        <Table<(typeof rows)[number]>
          label="Steps"
          rows={rows}
          keyOf={row => String(row.index)}
          columns={stepColumns(from, to)}
          empty="It has not reached a step yet."
        />
      </Panel>
      {run.stack && (
        <Panel title="Stack">
          <TextBlock of={run.stack} label="Stack" />
        </Panel>
      )}
      <div class="halves">
        <Panel title="Input">
          <Value of={run.input} label="Input" />
        </Panel>
        <Panel title="Result">
          {run.result ? <Value of={run.result} label="Result" /> : <p class="empty">It has no result.</p>}
        </Panel>
      </div>
    </>
  )
}

function stepColumns(from: number, to: number): Column<StepRow>[] {
  const timeOf = (step: StepRow): number | null => timeOfStep(step, to)
  const share = (ms: number): string => `${(100 * Math.max(0, ms)) / Math.max(1, to - from)}%`
  const bar = (step: StepRow): VNode => {
    const start = step.startedAt ?? step.endedAt
    return (
      <span
        class="span-track"
        role="img"
        aria-label={start === null ? 'no time is known' : `starts after ${duration(start - from)}`}
      >
        {start !== null && (
          <span class={`span ${step.status}`} style={{ left: share(start - from), width: share(timeOf(step) ?? 0) }} />
        )}
      </span>
    )
  }
  return [
    text('Step', row => (row.kind === 'step' || row.name === row.kind ? row.name : `${row.kind} ${row.name}`), {
      width: 170,
    }),
    { title: 'Status', width: 100, cell: ({ status }) => <Status tone={TONES[status]}>{status}</Status> },
    { title: 'When', kind: 'wide', cell: bar },
    figure('Time', timeOf, duration),
    figure('Tries', row => row.attempts, count, 64),
    {
      title: 'Outcome',
      kind: 'wide',
      width: 250,
      cell: row =>
        row.error === null ? (
          <ShortValue of={row.result} />
        ) : (
          <Expandable whole={row.error}>
            <Text of={row.error} />
          </Expandable>
        ),
    },
  ]
}
