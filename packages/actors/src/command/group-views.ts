// The commands that show what paxos, ring and lock host: `groups`, `shards` and `locks`.
//
// Invariant: each table has the names that its action takes: a group and a node, or a server, a lock and a token.
import type { LockRow, ShardedGroupRow, ShardRow } from '../inspect/api.ts'
import { count, duration } from '../inspect/format.ts'
import { styled } from './cell.ts'
import { figureColumn, optional, textColumn } from './columns.ts'
import type { Command } from './command.ts'
import { drawRest, LIST_OPTIONS, listQuery } from './lists.ts'
import type { Screen } from './screen.ts'

/** How many waiters of a lock are listed. `--json` has more. */
const MAX_SHOWN_WAITERS = 5

export const groups: Command = {
  name: 'groups',
  summary: 'replicated groups: leader, replicas and lag',
  options: LIST_OPTIONS,
  async run(call) {
    const query = listQuery(call)
    const [view, { safety }] = await Promise.all([
      call.inspector().view('groups', query),
      call.inspector().view('replicas'),
    ])
    const rows = view.groups.flatMap(group =>
      group.replicas.map((replica, at) => ({ ...replica, of: at === 0 ? group : null })),
    )
    return call.output.view(view, screen => {
      screen.table(
        rows,
        [
          textColumn('group', ({ of }) => of?.group ?? ''),
          textColumn('leader', ({ of }) => (of === null ? '' : (of.leader ?? styled('red', 'none')))),
          optional(figureColumn('decided', ({ of }) => (of === null ? '' : count(of.decided)))),
          textColumn('replica', row => row.node),
          textColumn('role', row => styled(row.role === 'silent' ? 'red' : undefined, row.role)),
          figureColumn('lag', row => (row.lag === null ? '?' : count(row.lag))),
        ],
        safety?.groups ? 'No running group matches.' : 'No replicated group matches.',
      )
      drawRest(screen, view.groups.length, view.total)
      if (safety === null) return
      screen.gap().fields({
        'groups, with sleeping keys': count(safety.groups),
        'lack a replica': count(safety.underReplicated),
        'without a majority': count(safety.withoutMajority),
        'such as': safety.examples.join(', ') || null,
        'missing nodes': safety.missingNodes.join(', ') || null,
      })
    })
  },
}

export const shards: Command = {
  name: 'shards',
  summary: 'sharded groups: shards and keys on each node',
  async run(call) {
    const view = await call.inspector().view('shards')
    return call.output.view(view, screen =>
      screen.table(
        view.groups.flatMap(sharesOf),
        [
          textColumn('group', row => row.group),
          textColumn('node', row => row.node),
          figureColumn('shards', row => row.shards),
          figureColumn('running keys', row => count(row.keys)),
        ],
        'There is no sharded group.',
      ),
    )
  },
}
/** What one node has of a sharded group. */
interface Share {
  readonly group: string
  readonly node: string
  readonly shards: string
  readonly keys: number
}
function sharesOf({ group, shardCount, shards: all }: ShardedGroupRow): Share[] {
  const byNode: Map<string, ShardRow[]> = Map.groupBy(all, shard => shard.node)
  return [...byNode.keys()].toSorted().map((node, at) => ({
    group: at === 0 ? group : '',
    node,
    shards: `${byNode.get(node)!.length} of ${shardCount}`,
    keys: byNode.get(node)!.reduce((sum, shard) => sum + shard.keys, 0),
  }))
}

export const locks: Command = {
  name: 'locks',
  summary: 'locks: holders, waiters and fencing tokens',
  options: LIST_OPTIONS,
  async run(call) {
    const view = await call.inspector().view('locks', listQuery(call))
    return call.output.view(view, screen => {
      if (view.locks.length === 0) screen.none('No lock that is held or waited for matches.')
      for (const lock of view.locks) drawLock(screen, lock)
      drawRest(screen, view.locks.length, view.total)
    })
  },
}
function drawLock(screen: Screen, { server, lock, permits, holders, waiters, waiterCount }: LockRow): void {
  screen.gap().line(styled('bold', lock), ` on ${server}${permits > 1 ? `, ${count(permits)} permits` : ''}`)
  const shownWaiters = waiters.slice(0, MAX_SHOWN_WAITERS)
  const rows = [
    ...holders.map(row => ({ ...row, state: 'holds', lease: duration(row.leaseLeftMs) })),
    ...shownWaiters.map(row => ({ ...row, state: 'waits', token: '', lease: '' })),
  ]
  screen.table(rows, [
    textColumn('state', row => row.state),
    figureColumn('for', row => duration(row.ageMs)),
    textColumn('owner', row => row.owner ?? ''),
    textColumn('node', row => row.node ?? ''),
    optional(figureColumn('permits', row => (permits > 1 ? count(row.permits) : ''))),
    figureColumn('token', row => row.token),
    figureColumn('lease left', row => row.lease),
  ])
  if (waiterCount > shownWaiters.length)
    screen.line(styled('dim', `${count(waiterCount - shownWaiters.length)} more are waiting.`))
}
