// How safe the replicated data is, node by node, and the keys of a sharded group.
//
// Invariant: unlike the list of running groups, all of this includes the keys that sleep.
import type { VNode } from 'preact'
import { acceptLoss, decommission } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { count, describeProgress } from '../format.ts'
import type { ReplicasView, ReplicatedKeysView } from '../inspector.ts'
import { hrefOf, type Route } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { Pages } from '../parts/filters.tsx'
import { Facts, Header, Panel } from '../parts/panel.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { nodeColumn } from './nodes.tsx'

export function ReplicaSafety({ view: { safety, nodes, moves } }: { view: ReplicasView }): VNode | null {
  if (safety === null) return null
  const reports = new Map(nodes.map(row => [row.node, row]))
  const names = [...new Set([...reports.keys(), ...safety.missingNodes, ...safety.uncountedOn])].toSorted()
  const columns: Column<string>[] = [
    nodeColumn(node => node),
    { title: 'Replicas', width: 160, cell: node => <Currency report={reports.get(node)} /> },
    figure('Behind', node => reports.get(node)?.behind ?? null, count),
    {
      title: 'Actions',
      kind: 'actions',
      width: 260,
      cell: node => (
        <>
          {safety.uncountedOn.includes(node) && <ActionButton isSmall action={acceptLoss(node)} />}
          <ActionButton isSmall action={decommission(node)} />
        </>
      ),
    },
  ]
  const facts = {
    'Groups and keys': count(safety.groups),
    'Lack a replica': count(safety.underReplicated),
    'Without a majority': count(safety.withoutMajority),
    'Moving replicas': moves.map(describeProgress).join('; ') || undefined,
  }
  return (
    <>
      <Facts of={facts} />
      <Panel title="Nodes">
        <Table label="Nodes" rows={names} keyOf={node => node} columns={columns} empty="" />
      </Panel>
    </>
  )
}

function Currency({ report }: { report: ReplicasView['nodes'][number] | undefined }): VNode {
  if (report === undefined) return <Status tone="critical">missing</Status>
  const isCurrent = report.caughtUp && report.behind === 0
  return isCurrent ? <Status tone="good">current</Status> : <Status tone="busy">catching up</Status>
}

const GROUP_COLUMNS = [text<string>('Keys of', group => group, { hrefOf: group => hrefOf(['replicated', group]) })]

export function ShardedGroups({ groups }: { groups: readonly string[] }): VNode | null {
  if (groups.length === 0) return null
  return (
    <Panel title="Sharded groups">
      <Table label="Sharded" rows={groups} keyOf={group => group} columns={GROUP_COLUMNS} empty="" />
    </Panel>
  )
}

const KEY_COLUMNS: readonly Column<ReplicatedKeysView['keys'][number]>[] = [
  text('Key', row => row.key),
  text('Replicas on', row => row.nodes.join(', ')),
  figure('Version', row => row.version, count),
]

export function ReplicatedKeys({ group, route }: { group: string; route: Route }): VNode {
  return (
    <>
      <Header title={<Text of={group} maxLength={200} />} parent={{ title: 'Replicas', href: hrefOf(['groups']) }} />
      <Panel title="Replicated keys">
        <Loaded of={useView('replicatedKeys', { group, after: route.query['after'] })}>
          {({ keys, next }) => (
            <>
              <Table
                label="Keys"
                rows={keys}
                keyOf={row => row.key}
                columns={KEY_COLUMNS}
                empty="No node has a key of this group."
              />
              <Pages route={route} next={next} />
            </>
          )}
        </Loaded>
      </Panel>
    </>
  )
}
