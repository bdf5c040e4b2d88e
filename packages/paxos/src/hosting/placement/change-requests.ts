// The requests of `replicas(ref)` that wait at a group's supervisor.
//
// Invariants:
// - Changes are made one at a time, in order, so each is judged by the voters that the one before has left.
// - A change goes on only if a status that was collected after its request shows that the group can afford it.
// - A replica that may only be slow delays a change. It causes a refusal only if the change would rely on it.
import type { Context, Later } from '@troupe/actors'
import { clock } from '@troupe/actors/internal'
import { GroupRefused } from '../group-errors.ts'
import type { GroupStatus } from '../group-status.ts'
import { nodesOf } from '../node-replicas.ts'
import { newMember, nodeOf } from '../replica-spec.ts'
import { type GroupHealth, lackOfQuorum, lossOfQuorum } from './change-check.ts'
import { isDone, type MemberChange, votersAfter } from './reconfiguration.ts'

/**
 * A pending request to move a replica between the nodes `from` and `to`. `wish` is the resulting change of members, set
 * once a leader has reported the voters. Part of the supervisor's state, so the names are fixed.
 */
export interface ChangeRequestWire {
  readonly from: string | undefined
  readonly to: string | undefined
  wish: MemberChange | undefined
  readonly reply: Later<void>
  /** The request's deadline, in ms by `clock`. */
  readonly until: number
  /** Since when the checks have found that the group cannot afford the change, in ms by `clock`. */
  unsafeSince?: number | undefined
  /** Set once a leader was asked for the change. From then on it may take effect despite a refusal. */
  isProposed?: true
}
type Supervisor = Context<{ wanted: ChangeRequestWire[] }>

/** How long a change must look unsafe before it is refused. One check may miss a replica that is starting or moving. */
const CONFIRMATION_MS = 300
/** The same, if the change would be safe with the replicas that are silent on nodes that are up. */
const SLOW_CONFIRMATION_MS = 2_500

/**
 * Returns the change to work on now, if any. Answers the requests that are done or impossible, and drops those past
 * their deadline. `count` requests had arrived when the collection of `status` began.
 */
export function nextChange(
  ctx: Supervisor,
  group: string,
  status: GroupStatus,
  count: number,
): MemberChange | undefined {
  const { wanted } = ctx.state
  for (const request of wanted.slice(0, count)) {
    try {
      const verdict = judge(ctx, group, status, request)
      if (verdict === 'done') request.reply.resolve()
      else if (request.until > clock(ctx)) return verdict === 'proceed' ? request.wish : undefined
    } catch (error) {
      request.reply.reject(error as Error)
    }
    wanted.shift()
  }
  return undefined
}

/** Throws GroupRefused if the change cannot be made. */
function judge(
  ctx: Supervisor,
  group: string,
  status: GroupStatus,
  request: ChangeRequestWire,
): 'done' | 'proceed' | 'wait' {
  const { leader, report } = status
  if (report.voters.length === 0) return 'wait'
  if (leader !== undefined) {
    const change = (request.wish ??= changeOf(ctx, group, status, request))
    if (isDone(change, leader.voters)) return 'done'
    if (votersAfter(change, leader.voters).length === 0)
      throw new GroupRefused(`${group}: its last replica cannot be removed. Add another first, or use replace`)
  }
  const health = healthOf(status)
  const mayWork = (voter: string): boolean => nodesOf(ctx).includes(nodeOf(voter)) && !status.lost.includes(voter)
  const atBest = { ...health, working: [...health.working, ...report.voters.filter(mayWork)] }
  const lossWith = (assumed: GroupHealth): string | undefined => leader && lossOfQuorum(assumed, request.wish!)
  const certain = lackOfQuorum(atBest) ?? lossWith(atBest)
  const hasQuorum = leader !== undefined && lackOfQuorum(health) === undefined
  const likely = hasQuorum ? lossWith(health) : undefined
  // The refusal of a proposed change cannot say what became of it, so only a certain obstacle is worth one.
  const obstacle = certain ?? (request.isProposed ? undefined : likely)
  if (obstacle === undefined) {
    request.unsafeSince = undefined
    return hasQuorum && likely === undefined ? 'proceed' : 'wait'
  }
  const confirmationMs = certain === undefined ? SLOW_CONFIRMATION_MS : CONFIRMATION_MS
  if (clock(ctx) < (request.unsafeSince ??= clock(ctx)) + confirmationMs) return 'wait'
  throw new GroupRefused(`${group}: ${obstacle}`, false, request.isProposed ? 'unknown' : 'no')
}

function healthOf({ leader, members, report }: GroupStatus): GroupHealth {
  // A replica that does not follow the leader may be cut off from it, although it answers the supervisor.
  const working = report.replicas.filter(
    one => leader === undefined || (one.leader === report.leader && !one.lacksData),
  )
  return { spec: leader?.spec ?? members[0]!, voters: report.voters, working: working.map(({ member }) => member) }
}

function changeOf(
  ctx: Supervisor,
  group: string,
  { leader, report }: GroupStatus,
  { from, to }: ChangeRequestWire,
): MemberChange {
  const { voters } = leader!
  const hostOf = (voter: string): string =>
    report.replicas.find(({ member }) => member === voter)?.node ?? nodeOf(voter)
  const homedOn = (node: string): string | undefined => voters.find(voter => nodeOf(voter) === node)
  const on = (node: string): string | undefined => homedOn(node) ?? voters.find(voter => hostOf(voter) === node)
  const leaving = from === undefined ? undefined : on(from)
  if (from !== undefined && leaving === undefined)
    throw new GroupRefused(`${group}: it has no replica on ${from}, but on ${voters.map(hostOf).join(', ')}`)
  if (to === undefined) return { leaving, joining: undefined }
  if (!nodesOf(ctx).includes(to)) throw new GroupRefused(`${group}: no node '${to}' is up`)
  // A replica that is only a guest on `to` makes way for the new one (home-node.ts).
  if (to !== from && homedOn(to) !== undefined) throw new GroupRefused(`${group}: ${to} has a replica already`)
  return { leaving, joining: newMember(to, ctx.random()) }
}
