// The runs of workflows, by status and by workflow.
//
// Invariant: the usual statuses always have their tab, so no tab moves when a count becomes zero.
import type { VNode } from 'preact'
import { sum } from '../cluster.ts'
import { count } from '../format.ts'
import type { RunRow, RunsView } from '../inspector.ts'
import { runHref } from '../links.tsx'
import type { Route } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { hrefWith, Pages, Tabs } from '../parts/filters.tsx'
import { Header, Missing, Panel } from '../parts/panel.tsx'
import { Status, type Tone } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { OpenKey } from './store.tsx'

const TONES = new Map<string, Tone>([
  ['stuck', 'critical'],
  ['running', 'busy'],
  ['failed', 'warning'],
  ['cancelled', 'idle'],
  ['done', 'good'],
])

export const RunStatus = ({ status }: { status: string }): VNode => (
  <Status tone={TONES.get(status) ?? 'idle'}>
    <Text of={status} />
  </Status>
)

export function Runs({ route }: { route: Route }): VNode {
  const { group, status, after } = route.query
  const scoped = (
    <>
      Only the runs of <Text of={group ?? ''} />. <a href={hrefWith(route, { group: undefined })}>Show all</a>
    </>
  )
  return (
    <>
      <Header
        title="Workflows"
        summary={group === undefined ? 'The runs of all workflows, with the stuck ones first.' : scoped}
      >
        {group !== undefined && <OpenKey group={group} hrefOf={runHref} />}
      </Header>
      <Loaded of={useView('runs', { group, status, after })}>
        {view => {
          if (view.counts.length > 0) return <Lists view={view} route={route} />
          return <Missing>No workflow has a run.</Missing>
        }}
      </Loaded>
    </>
  )
}

function Lists({ view: { counts, runs, next }, route }: { view: RunsView; route: Route }): VNode {
  const { group } = route.query
  const statuses = [...new Set([...TONES.keys(), ...counts.map(row => row.status)])]
  const countOf = (of: string | undefined, status?: string): number =>
    sum(counts, row => (row.group === (of ?? row.group) && row.status === (status ?? row.status) ? row.count : 0))
  const tabs = [undefined, ...statuses].map(status => {
    const title = status === undefined ? 'all' : <RunStatus status={status} />
    return [
      status,
      <>
        {title} <b>{count(countOf(group, status))}</b>
      </>,
    ] as const
  })
  const runColumns: Column<RunRow>[] = [
    text('Run', row => row.key, { hrefOf: runHref }),
    text('Workflow', row => row.group, { hrefOf: row => hrefWith(route, { group: row.group }) }),
    { title: 'Status', width: 140, sortBy: row => row.status, cell: row => <RunStatus status={row.status} /> },
  ]
  const workflowColumns: Column<string>[] = [
    text('Workflow', name => name, { hrefOf: name => hrefWith(route, { group: name }) }),
    ...statuses.map(status =>
      figure<string>(
        status.replace(/^./, first => first.toUpperCase()),
        name => countOf(name, status),
        count,
      ),
    ),
  ]
  return (
    <>
      <Tabs label="Status" route={route} name="status" tabs={tabs} />
      {group === undefined && (
        <Panel title="Workflows">
          <Table
            label="Workflows"
            rows={[...new Set(counts.map(row => row.group))]}
            keyOf={name => name}
            columns={workflowColumns}
            pageSize={5}
            empty=""
          />
        </Panel>
      )}
      <Panel title="Runs">
        <Table label="Runs" rows={runs} keyOf={runHref} columns={runColumns} empty="No run has this status." />
        <Pages route={route} next={next} />
      </Panel>
    </>
  )
}
