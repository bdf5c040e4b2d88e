// The live log of all nodes: faults, dead letters, the program's own lines, and operators' actions.
//
// Invariant: a line takes one row until the user opens it, so text with line feeds cannot pose as another line.
import type { VNode } from 'preact'
import { clock, count, dateAndTime, kindOfLine, matchesSearch } from '../format.ts'
import type { LogLine } from '../inspector.ts'
import { ActorLink } from '../links.tsx'
import type { Route } from '../location.ts'
import type { Column } from '../parts/columns.tsx'
import { Search, Tabs } from '../parts/filters.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { Status, type Tone } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Expandable, Text } from '../parts/text.tsx'
import { MAX_LINES, type NumberedLine, useLog } from '../use-log.ts'
import { Loaded } from '../use-view.tsx'
import { nodeColumn } from './nodes.tsx'

const TONES: Readonly<Record<LogLine['level'], Tone>> = { info: 'idle', warn: 'warning', error: 'critical' }
const TABS = [
  [undefined, 'All'],
  ['fault', 'Faults'],
  ['deadLetter', 'Dead letters'],
  ['log', 'Log lines'],
  ['event', 'Events'],
  ['action', 'Actions'],
] as const

function Message({ line }: { line: LogLine }): VNode {
  const heading = [dateAndTime(line.at), line.handler && `in the handler ${line.handler}`].filter(Boolean).join(', ')
  return (
    <Expandable whole={[heading, line.text, line.detail].filter(Boolean).join('\n')}>
      <Text of={line.text} />
    </Expandable>
  )
}

const COLUMNS: readonly Column<NumberedLine>[] = [
  { title: 'Time', width: 90, cell: line => clock(line.at) },
  { title: 'Kind', width: 116, cell: line => <Status tone={TONES[line.level]}>{kindOfLine(line)}</Status> },
  nodeColumn(line => line.node, 100),
  {
    title: 'Actor',
    width: 170,
    cell: ({ actor }) => (actor ? <ActorLink actor={actor} /> : <span class="faint">–</span>),
  },
  { title: 'Message', kind: 'wide', cell: line => <Message line={line} /> },
]

const Interruption = ({ failure }: { failure: Error }): VNode => (
  <span role="alert">
    <Status tone="warning">
      <Text of={`Not live, trying again: ${failure.message}`} />
    </Status>
  </span>
)

export function Log({ route }: { route: Route }): VNode {
  const { kind, search = '' } = route.query
  const { lines, failure } = useLog()
  // a gap concerns every kind, and every search
  const matches = (line: LogLine): boolean =>
    line.kind === 'gap' ||
    (line.kind === (kind ?? line.kind) && matchesSearch(`${line.node} ${line.actor?.label ?? ''} ${line.text}`, search))
  const empty =
    kind === undefined && search === '' ? 'Nothing yet. New lines appear here as they come.' : 'No line matches yet.'
  return (
    <>
      <Header title="Log" summary="Faults, dead letters and log lines of all nodes, as they come.">
        <Search label="Find in the log" route={route} />
      </Header>
      <Tabs label="Kind" route={route} name="kind" tabs={TABS} />
      <Panel
        title="Newest first"
        aside={failure ? <Interruption failure={failure} /> : `the page keeps ${count(MAX_LINES)} lines`}
      >
        <Loaded of={{ ...(lines && { result: { lines, unanswered: [] } }), query: `${kind} ${search}` }}>
          {view => (
            <Table
              label="Log"
              isTerse
              rows={view.lines.filter(matches)}
              keyOf={line => String(line.id)}
              columns={COLUMNS}
              empty={failure ? 'No line has come.' : empty}
            />
          )}
        </Loaded>
      </Panel>
    </>
  )
}
