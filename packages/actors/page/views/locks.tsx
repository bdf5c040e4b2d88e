// Locks: their holders with fencing tokens, and who waits.
//
// Invariant: each holder has a row and a button of its own, so breaking a lock names the token that the user saw.
import type { VNode } from 'preact'
import { breakLock } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { sum } from '../cluster.ts'
import { count, duration, plural } from '../format.ts'
import type { LockRequestRow, LockRow, LocksView } from '../inspector.ts'
import { Link, NodeLink } from '../links.tsx'
import { hrefOf, type Route } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { Search } from '../parts/filters.tsx'
import { Whole } from '../parts/none.tsx'
import { Facts, Header, Missing, Panel, shownOf } from '../parts/panel.tsx'
import { ProblemsHere } from '../parts/problems.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'

const lockHref = (server: string, lock: string): string => hrefOf(['locks', server, lock])

type Server = LocksView['servers'][number]
const serverHref = ({ server, replicated }: Server): string => hrefOf([replicated ? 'groups' : 'actors', server])
const ServerNode = ({ node }: Server): VNode =>
  node === null ? <Status tone="critical">no leader</Status> : <NodeLink node={node} />

const SERVER_COLUMNS: readonly Column<Server>[] = [
  text('Server', row => row.server, { hrefOf: serverHref }),
  {
    title: 'Runs on',
    cell: row => (
      <>
        <ServerNode {...row} /> {row.replicated && row.node && <span class="faint">(leader)</span>}
      </>
    ),
  },
]

function holderOf({ holders }: LockRow): string | null {
  if (holders.length > 1) return plural(holders.length, 'holder')
  return holders[0] ? (holders[0].owner ?? 'unnamed') : null
}

const COLUMNS: readonly Column<LockRow>[] = [
  text('Lock', row => row.lock, { hrefOf: row => lockHref(row.server, row.lock) }),
  text('Server', row => row.server, { width: 150 }),
  text('Held by', holderOf),
  { ...text('Token', row => row.holders.at(-1)?.token ?? null, { width: 190 }), kind: 'wide' },
  figure(
    'Held for',
    ({ holders }) => (holders.length > 0 ? Math.max(...holders.map(({ ageMs }) => ageMs)) : null),
    duration,
    110,
  ),
  figure('Waiters', row => row.waiterCount, count, 88),
]

export function Locks({ route }: { route: Route }): VNode {
  const { search } = route.query
  const answer = useView('locks', { search, limit: 100 })
  const servers = answer.result?.servers ?? []
  return (
    <>
      <Header title="Locks" summary="The locks that somebody holds or waits for, with the longest queue first.">
        <Search label="Find a lock" route={route} />
      </Header>
      <Panel title="In use" aside={answer.result && shownOf(answer.result.locks.length, answer.result.total, 'lock')}>
        <Loaded of={answer}>
          {({ locks }) => (
            <Table
              label="Locks"
              rows={locks}
              keyOf={row => lockHref(row.server, row.lock)}
              columns={COLUMNS}
              empty={search === undefined ? 'Nobody holds a lock.' : 'No lock in use has this in its name.'}
            />
          )}
        </Loaded>
      </Panel>
      {servers.length > 0 && (
        <Panel title="Lock servers">
          <Table label="Lock servers" rows={servers} keyOf={row => row.server} columns={SERVER_COLUMNS} empty="" />
        </Panel>
      )}
    </>
  )
}

export function Lock({ server, name }: { server: string; name: string }): VNode {
  return (
    <>
      <Header title={<Text of={name} maxLength={200} />} parent={{ title: 'Locks', href: hrefOf(['locks']) }} />
      <ProblemsHere hrefs={[lockHref(server, name)]} />
      <Loaded of={useView('locks', { search: name, limit: 1_000 })}>
        {({ locks, servers, total }) => {
          const lock = locks.find(row => row.server === server && row.lock === name)
          if (lock !== undefined)
            return (
              <Whole>
                <Details lock={lock} server={servers.find(row => row.server === server)!} />
              </Whole>
            )
          if (total > locks.length)
            return <Missing>Too many locks have this in their names, and it is not among the first.</Missing>
          return <Missing>This lock is free.</Missing>
        }}
      </Loaded>
    </>
  )
}

const REQUEST_COLUMNS: readonly Column<LockRequestRow>[] = [
  { title: 'Owner', cell: ({ owner }) => (owner === null ? <span class="faint">unnamed</span> : <Text of={owner} />) },
  { title: 'Node', width: 150, cell: ({ node }) => (node === null ? '–' : <NodeLink node={node} />) },
  figure('Permits', row => row.permits, count, 80),
]

function Details({ lock, server }: { lock: LockRow; server: Server }): VNode {
  const holderColumns: Column<LockRow['holders'][number]>[] = [
    ...REQUEST_COLUMNS,
    { ...text('Token', row => row.token, { width: 200 }), kind: 'wide' },
    figure('Held for', row => row.ageMs, duration, 110),
    figure('Lease left', row => row.leaseLeftMs, duration, 110),
    {
      title: 'Actions',
      kind: 'actions',
      width: 100,
      cell: row => <ActionButton isSmall action={breakLock(lock, row.token)} />,
    },
  ]
  const waiters = lock.waiters.map((waiter, index) => ({ ...waiter, index }))
  const facts = {
    Server: <Link href={serverHref(server)} text={lock.server} />,
    [server.replicated ? 'Leader' : 'Node']: <ServerNode {...server} />,
    'Permits taken': `${count(sum(lock.holders, holder => holder.permits))} of ${count(lock.permits)}`,
    Waiters: count(lock.waiterCount),
  }
  return (
    <>
      <Facts of={facts} />
      <Panel title="Holders">
        <Table
          label="Holders"
          rows={lock.holders}
          keyOf={row => row.token}
          columns={holderColumns}
          empty="Nobody holds it."
        />
      </Panel>
      <Panel title="Waiters, in order of arrival" aside={shownOf(waiters.length, lock.waiterCount, 'waiter')}>
        <Table<(typeof waiters)[number]>
          label="Waiters"
          rows={waiters}
          keyOf={row => String(row.index)}
          columns={[...REQUEST_COLUMNS, figure('Waited', row => row.ageMs, duration, 120)]}
          empty="Nobody waits."
        />
      </Panel>
    </>
  )
}
