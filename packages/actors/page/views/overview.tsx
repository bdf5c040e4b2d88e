// The first view: what is sick, then how hard the cluster works, and who does that work.
//
// Invariant: "nothing needs attention" is claimed only for the nodes that have answered.
import type { VNode } from 'preact'
import { isMember, sum, totalsOf, useCluster } from '../cluster.ts'
import { amount, count, describeMembers, duration, plural } from '../format.ts'
import type { ActorRow, NodesView } from '../inspector.ts'
import { hrefOf } from '../location.ts'
import { type Column, figure, meter } from '../parts/columns.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { ProblemList } from '../parts/problems.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { ACTOR_NAME, isRanked } from './actors.tsx'
import { NodeCharts, nodeColumn, NodeTable } from './nodes.tsx'

/** Two short rankings stand beside a long one. */
const ROWS_OF: Readonly<Record<LeadersProps['by'], number>> = { calls: 5, mailbox: 3, turn: 3 }

export function Overview(): VNode {
  const { nodes, problems } = useCluster()
  const found = problems.result?.problems.length ?? 0
  return (
    <>
      <Header title="Overview" summary={nodes.result ? summaryOf(nodes.result) : '…'} />
      <Panel title={found === 0 ? 'Health' : `Needs attention (${found})`}>
        <Loaded of={problems}>
          {view => (
            <ProblemList problems={view.problems} whenNone={<Healthy isComplete={view.unanswered.length === 0} />} />
          )}
        </Loaded>
      </Panel>
      <NodeCharts />
      <div class="halves">
        <Leaders
          title="Most calls"
          by="calls"
          column={figure('Calls/s', row => row.callsPerSecond, amount, 132)}
          empty="No actor of your program runs."
        />
        <div class="stack">
          <Leaders
            title="Fullest mailboxes"
            by="mailbox"
            column={meter('Waiting', row => row.queued, count, { full: row => row.capacity, warns: true })}
            empty="No message waits."
          />
          <Leaders
            title="Oldest turns"
            by="turn"
            column={figure('Running for', row => row.turn?.ms, duration, 132)}
            empty="No turn is open."
          />
        </div>
      </div>
      <Panel title="Nodes">
        <Loaded of={nodes}>{view => <NodeTable nodes={view.nodes} />}</Loaded>
      </Panel>
    </>
  )
}

function summaryOf({ nodes }: NodesView): string {
  const members = nodes.filter(isMember)
  return [
    describeMembers(nodes),
    plural(
      sum(members, node => node.threads.length),
      'thread',
    ),
    plural(
      sum(members, node => totalsOf(node).actors ?? 0),
      'actor',
    ),
    `${amount(sum(members, node => totalsOf(node).turnsPerSecond ?? 0))} turns a second`,
  ].join(' · ')
}

const Healthy = ({ isComplete }: { isComplete: boolean }): VNode => (
  <p class="healthy">
    <Status tone={isComplete ? 'good' : 'idle'}>
      {isComplete ? 'Nothing needs attention.' : 'Nothing needs attention on the nodes that have answered.'}
    </Status>
  </p>
)

interface LeadersProps {
  readonly title: string
  readonly by: 'calls' | 'mailbox' | 'turn'
  readonly column: Column<ActorRow>
  readonly empty: string
}

function Leaders({ title, by, column, empty }: LeadersProps): VNode {
  const all = (
    <a href={hrefOf(['actors'], { by })} aria-label={`${title}: all`}>
      All
    </a>
  )
  return (
    <Panel title={title} aside={all}>
      <Loaded of={useView('actors', { by, limit: ROWS_OF[by] })}>
        {({ actors }) => (
          <Table
            label={title}
            rows={actors.filter(row => by === 'calls' || isRanked(row, by))}
            keyOf={row => row.id}
            columns={[ACTOR_NAME, nodeColumn<ActorRow>(row => row.node, 100), column]}
            empty={empty}
          />
        )}
      </Loaded>
    </Panel>
  )
}
