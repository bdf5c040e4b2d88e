// One node: its process, its threads, its links to NATS and the store, and its busiest actors.
//
// Invariant: recovery is offered only on the node that answers, and only once no other node runs.
import type { VNode } from 'preact'
import { declareDown, decommission, drain, recover } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { isMember, totalsOf, useCluster } from '../cluster.ts'
import { bytes, lastErrorOf, relative, threadName, troupeVersion } from '../format.ts'
import type { LinkRow, NodeRow, NodesView } from '../inspector.ts'
import { hrefOf } from '../location.ts'
import { type Line, MAX_LINES } from '../parts/chart.tsx'
import { type Column, text } from '../parts/columns.tsx'
import { Facts, Header, Missing, Panel } from '../parts/panel.tsx'
import { ProblemsHere } from '../parts/problems.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded } from '../use-view.tsx'
import { BusiestActors } from './actors.tsx'
import { NodeState, ThreadTable, WorkCharts } from './nodes.tsx'

/** A name may have several incarnations, of which one at most is a member. */
const find = ({ nodes }: NodesView, name: string): NodeRow | undefined =>
  nodes.find(row => row.node === name && isMember(row)) ?? nodes.findLast(row => row.node === name)

const isAlone = ({ nodes }: NodesView): boolean =>
  nodes.every(row => row.self || !isMember(row) || row.state === 'suspect')

export function Node({ name }: { name: string }): VNode {
  const { about, nodes } = useCluster()
  const node = nodes.result && find(nodes.result, name)
  return (
    <>
      <Header
        title={<Text of={name} />}
        parent={{ title: 'Nodes', href: hrefOf(['nodes']) }}
        summary={<Text of={node?.process ? `process ${node.process.pid} on ${node.process.host}` : '–'} />}
      >
        {node?.self === true && about.cluster !== '' && isAlone(nodes.result!) && (
          <ActionButton action={recover(name)} />
        )}
        {node && isMember(node) && about.cluster !== '' && <ActionButton action={drain(name)} />}
        {about.cluster !== '' && <ActionButton action={decommission(name)} />}
        {/* a node that is down and still votes counts against the majority */}
        {node && (isMember(node) || node.votes) && !node.self && (
          <ActionButton action={declareDown(name, nodes.result.majority)} />
        )}
      </Header>
      <ProblemsHere hrefs={[hrefOf(['nodes', name])]} />
      <Loaded of={nodes}>
        {({ at }) =>
          node ? <Details node={node} now={at} /> : <Missing>The cluster knows no node of this name.</Missing>
        }
      </Loaded>
    </>
  )
}

function Details({ node, now }: { node: NodeRow; now: number }): VNode {
  const { process, threads } = node
  const linesOf = (field: 'turnsPerSecond' | 'busy'): Line<NodesView>[] => {
    const rowIn = (view: NodesView): NodeRow | undefined => find(view, node.node)
    if (threads.length > MAX_LINES || threads.length === 0)
      return [{ name: 'all threads', valueOf: view => totalsOf(rowIn(view) ?? { ...node, threads: [] })[field] }]
    return threads.map(({ thread }) => ({
      name: threadName(thread),
      valueOf: view => rowIn(view)?.threads.find(row => row.thread === thread)?.[field],
    }))
  }
  const facts = {
    State: <NodeState node={node} />,
    Reason: node.state === 'up' || node.why === '' ? undefined : <Text of={node.why} />,
    Zone: <Text of={node.zone || '–'} />,
    Votes: node.votes ? 'yes' : 'no',
    Troupe: troupeVersion(node.release) || '–',
    Started: relative(process?.startedAt, now),
    Memory: bytes(process?.rss),
  }
  return (
    <>
      <Facts of={facts} />
      <WorkCharts linesOf={linesOf} />
      <Panel title="Threads">
        <ThreadTable nodes={[node]} />
      </Panel>
      {node.links.length > 0 && (
        <Panel title="Links">
          <Table
            label="Links"
            rows={node.links}
            keyOf={row => row.kind + row.location}
            columns={linkColumns(now)}
            empty=""
          />
        </Panel>
      )}
      {isMember(node) && <BusiestActors of={{ node: node.node }} />}
    </>
  )
}

const linkColumns = (now: number): Column<LinkRow>[] => [
  text('To', row => (row.kind === 'nats' ? 'NATS' : 'Store'), { width: 110 }),
  {
    title: 'State',
    width: 100,
    cell: ({ up }) => <Status tone={up ? 'good' : 'critical'}>{up ? 'up' : 'down'}</Status>,
  },
  { ...text('Location', row => row.location), kind: 'wide' },
  { ...text('Last error', row => lastErrorOf(row, now)), kind: 'wide' },
]
