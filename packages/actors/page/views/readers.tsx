// The readers of durable events, and how far each one lags.
//
// Invariant: a lag that is not known is a dash, and the reader does not count as up to date.
import type { VNode } from 'preact'
import { count } from '../format.ts'
import type { ReaderRow } from '../inspector.ts'
import { hrefOf } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { ProblemsHere } from '../parts/problems.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Expandable, Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { nodeColumn } from './nodes.tsx'

function State({ reader: { error, lag } }: { reader: ReaderRow }): VNode {
  if (error !== null)
    return (
      <Expandable whole={error}>
        <Status tone="critical">
          <Text of={error} />
        </Status>
      </Expandable>
    )
  if (lag === null) return <Status tone="idle">lag not known</Status>
  return lag === 0 ? <Status tone="good">up to date</Status> : <Status tone="busy">behind</Status>
}

const COLUMNS: readonly Column<ReaderRow>[] = [
  text('Reader', row => row.reader, { width: 220 }),
  text('Event', row => row.event, { width: 180 }),
  nodeColumn(row => row.node, 130),
  { title: 'State', kind: 'wide', cell: row => <State reader={row} /> },
  figure('Messages behind', row => row.lag, count, 140),
]

export function Readers(): VNode {
  return (
    <>
      <Header title="Readers" summary="Who reads durable events, and how far behind each one is." />
      <ProblemsHere hrefs={[hrefOf(['readers'])]} />
      <Panel title="Readers">
        <Loaded of={useView('readers')}>
          {({ readers }) => (
            <Table
              label="Readers"
              rows={readers}
              keyOf={row => JSON.stringify([row.reader, row.event, row.node])}
              columns={COLUMNS}
              empty="Nobody reads durable events."
            />
          )}
        </Loaded>
      </Panel>
    </>
  )
}
