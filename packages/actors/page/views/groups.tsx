// Replicated groups: their leaders, and how far each replica lags.
//
// Invariant: the list has the sick groups first, as the cluster sorts them.
import type { VNode } from 'preact'
import { rebalanceReplicas, replaceReplica } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { nodesThatAreUp, useCluster } from '../cluster.ts'
import { count } from '../format.ts'
import type { GroupRow, ReplicaRow } from '../inspector.ts'
import { NodeLink } from '../links.tsx'
import { hrefOf, type Route } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { Search } from '../parts/filters.tsx'
import { Facts, Header, Missing, Panel, shownOf } from '../parts/panel.tsx'
import { ProblemsHere } from '../parts/problems.tsx'
import { Status, type Tone } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { nodeColumn } from './nodes.tsx'
import { ReplicaSafety, ShardedGroups } from './replica-safety.tsx'

const TONES: Readonly<Record<ReplicaRow['role'], Tone>> = {
  leader: 'good',
  follower: 'good',
  candidate: 'warning',
  learner: 'busy',
  silent: 'critical',
}

function Health({ group: { leader, replicas } }: { group: GroupRow }): VNode {
  const silent = replicas.filter(({ role }) => role === 'silent').length
  if (leader === null) return <Status tone="critical">no leader</Status>
  return silent > 0 ? <Status tone="warning">{silent} silent</Status> : <Status tone="good">all answer</Status>
}

const Leader = ({ group }: { group: GroupRow }): VNode =>
  group.leader === null ? <>–</> : <NodeLink node={group.leader} />

const COLUMNS: readonly Column<GroupRow>[] = [
  text('Group', row => row.group, { hrefOf: row => hrefOf(['groups', row.group]) }),
  { title: 'State', width: 130, cell: row => <Health group={row} /> },
  { title: 'Leader', width: 130, sortBy: row => row.leader, cell: row => <Leader group={row} /> },
  { ...text('Replicas on', row => row.replicas.map(({ node }) => node).join(', ')), kind: 'wide' },
  figure('Largest lag', row => Math.max(0, ...row.replicas.map(({ lag }) => lag ?? 0)), count, 104),
  figure('Decided slot', row => row.decided, count, 112),
]

export function Groups({ route }: { route: Route }): VNode {
  const { search } = route.query
  const answer = useView('groups', { search, limit: 100 })
  const replicas = useView('replicas').result
  return (
    <>
      <Header title="Replicas" summary="Replicated groups, which agree on each message by Paxos.">
        <Search label="Find a group" route={route} />
        {replicas?.safety && <ActionButton action={rebalanceReplicas} />}
      </Header>
      <ProblemsHere hrefs={[hrefOf(['groups'])]} />
      {replicas && <ReplicaSafety view={replicas} />}
      {replicas && <ShardedGroups groups={replicas.shardedGroups} />}
      <Panel
        title="Running groups"
        aside={answer.result && shownOf(answer.result.groups.length, answer.result.total, 'group')}
      >
        <Loaded of={answer}>
          {({ groups }) => (
            <Table
              label="Groups"
              rows={groups}
              keyOf={row => row.group}
              columns={COLUMNS}
              empty={
                search === undefined ? (
                  <>
                    No group runs. <code>replicated(behavior)</code> makes one. Keys that sleep are not listed.
                  </>
                ) : (
                  'No group has this in its name.'
                )
              }
            />
          )}
        </Loaded>
      </Panel>
    </>
  )
}

export function Group({ name }: { name: string }): VNode {
  return (
    <>
      <Header title={<Text of={name} maxLength={200} />} parent={{ title: 'Replicas', href: hrefOf(['groups']) }} />
      <ProblemsHere hrefs={[hrefOf(['groups', name])]} />
      <Loaded of={useView('groups', { search: name, limit: 1_000 })}>
        {({ groups, total }) => {
          const group = groups.find(row => row.group === name)
          if (!group && total > groups.length)
            return <Missing>Too many groups have this in their names, and it is not among the first.</Missing>
          return group ? <Details group={group} /> : <Missing>No node has a replica of this group.</Missing>
        }}
      </Loaded>
    </>
  )
}

function Details({ group }: { group: GroupRow }): VNode {
  const free = nodesThatAreUp(useCluster()).filter(node => !group.replicas.some(replica => replica.node === node))
  // a process that is no node has all replicas of a group
  const rows = group.replicas.map((replica, index) => ({ ...replica, index }))
  const columns: Column<(typeof rows)[number]>[] = [
    nodeColumn(row => row.node),
    { title: 'Role', width: 160, cell: ({ role }) => <Status tone={TONES[role]}>{role}</Status> },
    text('Votes', row => (row.votes ? 'yes' : 'no'), { width: 80 }),
    figure('Entries behind', row => row.lag, count, 130),
    {
      title: 'Actions',
      kind: 'actions',
      width: 120,
      cell: row => <ActionButton isSmall action={replaceReplica(group.group, row.node, free)} />,
    },
  ]
  return (
    <>
      <Facts
        of={{ State: <Health group={group} />, Leader: <Leader group={group} />, 'Decided slot': count(group.decided) }}
      />
      <Panel title="Replicas">
        <Table
          label="Replicas"
          rows={rows}
          keyOf={row => `${row.index} ${row.node}`}
          columns={columns}
          empty="No replica has answered."
        />
      </Panel>
    </>
  )
}
