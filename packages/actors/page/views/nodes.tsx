// All nodes and their threads.
//
// Invariant: a node that has not answered has dashes for its figures, and a gap in the charts.
import type { VNode } from 'preact'
import { isMember, sum, totalsOf, useCluster } from '../cluster.ts'
import {
  amount,
  brief,
  bytes,
  count,
  describeMembers,
  duration,
  percent,
  plural,
  threadName,
  troupeVersion,
} from '../format.ts'
import type { NodeRow, NodesView, ThreadRow } from '../inspector.ts'
import { hrefOf } from '../location.ts'
import { Chart, type Line, MAX_LINES } from '../parts/chart.tsx'
import { type Column, figure, meter, text } from '../parts/columns.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { Status, type Tone } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded } from '../use-view.tsx'

const TONES: Readonly<Record<NodeRow['state'], Tone>> = {
  joining: 'busy',
  up: 'good',
  suspect: 'warning',
  leaving: 'busy',
  left: 'idle',
  down: 'critical',
}

export const nodeColumn = <Row,>(nodeOf: (row: Row) => string, width?: number): Column<Row> =>
  text('Node', nodeOf, { hrefOf: row => hrefOf(['nodes', nodeOf(row)]), ...(width !== undefined && { width }) })

export function Nodes(): VNode {
  const { nodes } = useCluster()
  return (
    <>
      <Header title="Nodes" summary={nodes.result ? majorityOf(nodes.result) : '…'} />
      <Loaded of={nodes}>
        {view => (
          <>
            <Panel title="Members">
              <NodeTable nodes={view.nodes} />
            </Panel>
            <NodeCharts />
            <Panel title="Threads">
              <ThreadTable nodes={view.nodes} />
            </Panel>
          </>
        )}
      </Loaded>
    </>
  )
}

function majorityOf({ nodes, majority }: NodesView): string | VNode {
  if (!majority) return <Status tone="critical">The node that answers does not reach a majority of the voters.</Status>
  return `${describeMembers(nodes)} · ${plural(nodes.filter(node => isMember(node) && node.votes).length, 'voter')}`
}

export function NodeState({ node }: { node: NodeRow }): VNode {
  if (node.state !== 'up') return <Status tone={TONES[node.state]}>{node.state}</Status>
  if (node.threads.some(thread => thread.blocked !== null)) return <Status tone="warning">up, blocked</Status>
  if (node.links.some(link => !link.up)) return <Status tone="warning">up, link down</Status>
  return node.process === null ? <Status tone="warning">up, no answer</Status> : <Status tone="good">up</Status>
}

const NODE_COLUMNS: readonly Column<NodeRow>[] = [
  nodeColumn(row => row.node),
  { title: 'State', width: 130, sortBy: row => row.state, cell: row => <NodeState node={row} /> },
  text('Zone', row => row.zone || null, { width: 96 }),
  text('Votes', row => (row.votes ? 'yes' : 'no'), { width: 64 }),
  text('Troupe', row => troupeVersion(row.release) || null, { width: 96 }),
  figure('Threads', row => row.threads.length || null, count, 76),
  figure('Actors', row => totalsOf(row).actors, count, 88),
  figure('Turns/s', row => totalsOf(row).turnsPerSecond, amount, 80),
  meter('Load', row => totalsOf(row).busy, percent, { warns: true }),
  figure('Memory', row => row.process?.rss, bytes, 92),
]

export const NodeTable = ({ nodes }: { nodes: readonly NodeRow[] }): VNode => (
  <Table label="Nodes" rows={nodes} keyOf={row => row.id} columns={NODE_COLUMNS} empty="No node is known." />
)

type PlacedThread = ThreadRow & Pick<NodeRow, 'node' | 'id'>

function ThreadState({ thread: { blocked } }: { thread: ThreadRow }): VNode {
  if (blocked === null) return <Status tone="good">responsive</Status>
  const culprit = [blocked.actor, blocked.handler].filter(name => name !== null).join(': ')
  return (
    <Status tone="critical">
      <Text of={`blocked for ${duration(blocked.ms)}${culprit === '' ? '' : ` in ${culprit}`}`} />
    </Status>
  )
}

const THREAD_COLUMNS: readonly Column<PlacedThread>[] = [
  text('Thread', row => threadName(row.thread), { width: 110 }),
  nodeColumn(row => row.node, 130),
  { title: 'State', kind: 'wide', sortBy: row => -(row.blocked?.ms ?? 0), cell: row => <ThreadState thread={row} /> },
  figure('Actors', row => row.actors, count, 88),
  figure('Turns/s', row => row.turnsPerSecond, amount, 80),
  meter('Load', row => row.busy, percent, { warns: true }),
  meter('Heap', row => row.heap, percent, { warns: true }),
]

export function ThreadTable({ nodes }: { nodes: readonly NodeRow[] }): VNode {
  const rows = nodes
    .filter(isMember)
    .flatMap(({ node, id, threads }) => threads.map(thread => ({ ...thread, node, id })))
  const columns = THREAD_COLUMNS.filter(({ title }) => title !== 'Node' || nodes.length > 1)
  return (
    <Table
      label="Threads"
      rows={rows}
      keyOf={row => `${row.thread} ${row.id}`}
      columns={columns}
      empty="No thread has answered."
    />
  )
}

/** A line for each node, or one for all if they are too many to tell apart. */
export function NodeCharts(): VNode {
  const { history } = useCluster()
  const names = [
    ...new Set(
      history
        .at(-1)
        ?.nodes.filter(isMember)
        .map(({ node }) => node),
    ),
  ].toSorted()
  const linesOf = (field: 'turnsPerSecond' | 'busy'): Line<NodesView>[] => {
    const valuesOf = ({ nodes }: NodesView, name?: string): number[] =>
      nodes.flatMap(node => (name === undefined || node.node === name ? (totalsOf(node)[field] ?? []) : []))
    if (names.length <= MAX_LINES) return names.map(name => ({ name, valueOf: view => valuesOf(view, name)[0] }))
    if (field === 'busy') return [{ name: 'busiest node', valueOf: view => Math.max(0, ...valuesOf(view)) }]
    return [{ name: 'all nodes', valueOf: view => sum(valuesOf(view), value => value) }]
  }
  return <WorkCharts linesOf={linesOf} />
}

export function WorkCharts({ linesOf }: { linesOf: (field: 'turnsPerSecond' | 'busy') => Line<NodesView>[] }): VNode {
  const { history } = useCluster()
  return (
    <div class="halves">
      <Panel title="Turns a second">
        <Chart
          label="Turns a second"
          samples={history}
          lines={linesOf('turnsPerSecond')}
          format={amount}
          formatTick={brief}
        />
      </Panel>
      <Panel title="Load" aside="share of time at work">
        <Chart label="Load" samples={history} lines={linesOf('busy')} format={percent} max={1} />
      </Panel>
    </div>
  )
}
