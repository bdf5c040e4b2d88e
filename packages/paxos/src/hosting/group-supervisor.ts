// The supervisor of a replicated group: finds the group, founds it if there is none, and sees to it that its replicas
// run. There is one actor of this kind for each group in the cluster, found by the group's name.
//
// Invariants: only the supervisor founds a group or changes its replicas, and there is one, as a name has one owner. It
// founds one only where each node that is up has said that it has nothing of it, and enough are up (founders.ts).
// It ends no replica of another founding: that has data which nobody else has. What it keeps is what others
// wait for: each replica watches it, and makes another one should it be lost. It ends with a key that its
// nodes have woken, once that has nothing to do.
import {
  type AnyBehavior,
  type Behavior,
  type Context,
  type Later,
  type Ref,
  Refusal,
  type Timer,
  TroupeError,
} from '@troupe/actors'
import { clock, composed, patience, sites, spawnSheltered } from '@troupe/actors/hosting'
import { found, noteDataNode, resumeFounding } from './founding.ts'
import { GroupRefused, isPassing } from './group-errors.ts'
import { findOrSpawn, nodeReplicasOf, nodesOf } from './node-replicas.ts'
import { isDone, type MemberChange, nextStep, type Step } from './reconfiguration.ts'
import { nodesToGrowOn } from './regrowth.ts'
import { type GroupSpec, newMember, nodeOf, type ReplicaSpec } from './replica-spec.ts'
import { askStore, nodesWithQueries } from './store-queries.ts'
import {
  endReplica,
  type GroupReport,
  groupStatus,
  type GroupStatus,
  type ReplicaKind,
  startReplica,
} from './group-status.ts'

/** Nodes; and once a leader has said who votes, the members that are meant. */
interface Wanted {
  readonly from: string | undefined
  readonly to: string | undefined
  wish: MemberChange | undefined
  readonly reply: Later<void>
  /** ms by `clock`. */
  readonly until: number
}
/** It goes along when its node leaves, perhaps to another release: so names stay. */
interface State {
  wanted: Wanted[]
  /**
   * A replica has been seen to run: before that there is nothing to look after, as an opening may have been refused.
   */
  hasRun: boolean
  /** Those that the last look has missed. One look alone may have come while a name changed hands. */
  missed: readonly string[]
  /** The next look, by `clock`; it comes at once where other nodes are up than these. */
  due: number
  nodes: string
  /** The last look has found all replicas, and they have been watched since. */
  isCalm?: boolean
  /** How many looks in a row have lacked an answer of a node or replica that is up. */
  unanswered?: number
  /** Somebody has opened or called the group since this supervisor started. */
  isOpened?: true
  /** The `nodes` option of whoever opened the group last. */
  allowedNodes?: readonly string[] | undefined
  /** Nodes on which a recovered group could not start a replica. */
  unfitNodes?: string[] | undefined
  /** How many looks have found all replicas. */
  calmLooks?: number
  /** The log has said that there are two groups of this name. */
  isTwinTold?: boolean
  /** The next glance at whether that is so; there is one whenever other nodes are there, too. */
  next: Timer | undefined
}
type SupervisorContext = Context<State, 'look' | 'glance' | 'heard'>
interface Handlers extends Record<string, (ctx: SupervisorContext, ...args: never[]) => unknown> {
  open(ctx: SupervisorContext, wanted: GroupSpec): Promise<Later<void>>
  look(ctx: SupervisorContext): Promise<void>
  glance(ctx: SupervisorContext): void | Promise<void>
  heard(ctx: SupervisorContext, isThere: boolean): void
  inspect(ctx: SupervisorContext): Promise<GroupReport>
  exchange(ctx: SupervisorContext, from: string | undefined, to: string | undefined): Later<void>
}
export type GroupSupervisor = Behavior<[], State, Handlers>
/**
 * ms until the next look: where all is as it should be, and its replicas are watched; where somebody is missed; and
 * while something is to be done.
 */
const [CALM, LOOK, SOON] = [30_000, 1_000, 100]
/** In place of CALM for the group of a key, as there may be thousands. */
const KEY_CALM_MS = 300_000
/** How long a founding waits for nodes that were silent. It needs the answers of all, and they may only be busy. */
const FOUNDING_DEADLINE_MS = 10_000

/** `inner`: the kind of the group's replicas. */
const groupSupervisor = composed<GroupSpec, GroupSupervisor>(import.meta, 'warden', (inner, spec) => {
  const kind = inner as ReplicaKind
  return {
    state: () => ({ wanted: [], hasRun: false, missed: [], due: 0, nodes: '', next: undefined }),
    started(ctx) {
      sites(ctx, 'glance')
      lookIn(ctx, SOON) // the last one may have ended with a node whose replicas have to be begun again
    },
    handlers: {
      /**
       * Resolves once the group's replicas run. `wanted`: by whoever opens it now, as an earlier founding may have
       * failed for what it wanted.
       */
      async open(ctx, wanted) {
        const reply = ctx.later<void>()
        try {
          await open(ctx, kind, wanted)
          reply.resolve()
        } catch (error) {
          const { cause } = error as Error
          // why a replica could not begin; or a node is lost, which is no fault of this
          reply.reject(cause instanceof Refusal ? new GroupRefused(cause.message, isPassing(cause)) : (error as Error))
        }
        return reply
      },
      look: ctx => look(ctx, kind, spec.group),
      /** A look asks all nodes, and there may be thousands of groups: so it waits until something may have changed. */
      glance(ctx) {
        const { due, nodes } = ctx.state
        if (clock(ctx) >= due || nodes !== nodesOf(ctx).join()) return look(ctx, kind, spec.group)
      },
      /** Of a node that was silent. */
      heard(ctx, isThere) {
        if (isThere) lookIn(ctx, retryDelay(ctx.state))
      },
      async inspect(ctx) {
        return (await groupStatus(ctx, kind, spec.group)).report
      },
      /** Of two nodes: the replica of one ends, and the other one has another. */
      exchange(ctx, from, to) {
        const reply = ctx.later<void>()
        ctx.state.wanted.push({ from, to, wish: undefined, reply, until: clock(ctx) + patience(ctx) })
        lookIn(ctx, 0)
        return reply
      },
    },
    // a look may take long where nodes do not answer
    options: { inspect: { interleave: true }, exchange: { interleave: true } },
    supervision: { onFault: 'resume' },
  }
})

async function open(ctx: SupervisorContext, kind: ReplicaKind, wanted: GroupSpec): Promise<void> {
  const { group } = wanted
  ctx.state.isOpened = true
  ctx.state.allowedNodes = wanted.nodes
  if (ctx.state.isCalm === true) return // as most who open a group only want to find it
  let seen = await groupStatus(ctx, kind, group, true)
  if (seen.members.length === 0 && seen.silent.length > 0)
    seen = await groupStatus(ctx, kind, group, true, FOUNDING_DEADLINE_MS)
  if (seen.members.length > 0) {
    const { isKeyed } = wanted.options // those of earlier releases do not know it yet
    const members = seen.members.map(spec => ({ ...spec, options: { ...spec.options, ...(isKeyed && { isKeyed }) } }))
    const hasStarted = await startIdle(ctx, kind, { ...seen, members })
    return await resumeFounding(ctx, kind, hasStarted ? await groupStatus(ctx, kind, group) : seen)
  }
  const unheard = [...seen.silent, ...nodesOf(ctx).filter(name => !seen.asked.includes(name))]
  if (unheard.length > 0)
    throw new GroupRefused(
      `${group}: ${unheard.join(', ')} may have this group, and cannot be reached now: try again`,
      true,
    )
  await found(ctx, kind, wanted, seen.asked)
}
/** The group's, which is made if there is none. */
export async function supervisorOf(
  by: Parameters<typeof spawnSheltered>[0],
  replicas: AnyBehavior,
  spec: GroupSpec,
): Promise<Ref<GroupSupervisor>> {
  const kind = groupSupervisor(replicas, spec)
  return await findOrSpawn(
    () => by.lookup(kind, spec.group),
    () => spawnSheltered(by, kind, undefined, spec.group) as Promise<Ref<GroupSupervisor>>,
  )
}

/** Answers are late where nodes are busy, and thousands of supervisors that ask again at once would keep them so. */
function retryDelay({ unanswered = 0 }: State): number {
  return Math.min(SOON * 2 ** Math.max(0, unanswered - 1), CALM)
}
/** In place of any that was to come. */
function lookIn(ctx: SupervisorContext, ms: number): void {
  ctx.state.due = clock(ctx) + ms
  ctx.cancel(ctx.state.next)
  ctx.state.next = ctx.after(ms, 'glance')
}
async function look(ctx: SupervisorContext, kind: ReplicaKind, group: string): Promise<void> {
  const nodes = nodesOf(ctx).join()
  if (nodes !== ctx.state.nodes) ctx.state.unanswered = 0
  ctx.state.nodes = nodes
  ctx.state.isCalm = false
  lookIn(ctx, LOOK)
  try {
    await supervise(ctx, kind, group)
  } catch (error) {
    if (!(error instanceof TroupeError)) throw error // a node has gone, or has much to do: the next look finds out
  }
}
/** Looks, and takes one step. */
async function supervise(ctx: SupervisorContext, kind: ReplicaKind, group: string): Promise<void> {
  const seen = await groupStatus(ctx, kind, group)
  const { state } = ctx
  state.hasRun ||= seen.running.length > 0
  if (!state.hasRun) return
  const isAnswered = seen.silent.length === 0 && seen.report.replicas.length === seen.running.length
  state.unanswered = isAnswered ? 0 : (state.unanswered ?? 0) + 1
  if (retryDelay(state) > LOOK && state.wanted.length === 0) lookIn(ctx, retryDelay(state))
  // a node that has just come up does not keep replicas yet
  for (const name of seen.silent) ctx.pipe(keepsReplicas(ctx, name), 'heard')
  await startIdle(ctx, kind, seen)
  const lost = seen.lost.filter(member => state.missed.includes(member))
  const isSure = lost.length === seen.lost.length
  state.missed = seen.lost
  const { leader } = seen
  if (leader === undefined) return
  const { voters } = leader
  const strangers = strangersTo(ctx, leader.spec, seen.members)
  const running = seen.running.filter(member => !strangers.includes(member))
  const growsOn = leader.isGrowing ? await growthCandidates(ctx, leader.spec, voters) : []
  const step = nextStep({ voters, running, lost, growsOn }, pendingChanges(ctx, group, voters))
  if (!isSure || step !== undefined) lookIn(ctx, SOON)
  else if (isComplete(seen) && state.wanted.length === 0) {
    if (canSleep(ctx, seen)) return await sleep(ctx, group, seen)
    for (const { ref } of seen.report.replicas) ctx.watch(ref, 'look')
    state.isCalm = true
    lookIn(ctx, leader.spec.options.isKeyed === true ? keyCalmDelay(state) : CALM)
  }
  if (!isSure || step === undefined) return
  try {
    await takeStep(ctx, kind, seen, step)
  } catch (error) {
    if (step.do === 'begin' && growsOn.includes(step.node)) {
      state.unfitNodes = [...(state.unfitNodes ?? []), step.node]
      lookIn(ctx, growsOn.length > 1 ? SOON : LOOK)
    }
    throw error
  }
}
/** A node that has failed to start a replica is tried again only after all others, as it may lack the behavior. */
async function growthCandidates(
  ctx: SupervisorContext,
  spec: ReplicaSpec,
  voters: readonly string[],
): Promise<string[]> {
  const { state } = ctx
  const all = await nodesToGrowOn(ctx, spec, voters, state.allowedNodes)
  const untried = all.filter(node => state.unfitNodes?.includes(node) !== true)
  if (untried.length > 0) return untried
  state.unfitNodes = undefined
  return all
}
/** A key that nobody has opened was woken by its nodes, and may soon have nothing left to do. */
function keyCalmDelay(state: State): number {
  state.calmLooks = (state.calmLooks ?? 0) + 1
  return state.isOpened === true ? KEY_CALM_MS : Math.min(LOOK * 2 ** (state.calmLooks - 1), KEY_CALM_MS)
}
/** A node of release 8 would fail to open a key whose supervisor stops meanwhile. */
function canSleep(ctx: SupervisorContext, { report: { replicas, decided } }: GroupStatus): boolean {
  if (ctx.state.isOpened === true || nodesWithQueries(ctx).length < sites(ctx).length) return false
  return replicas.every(one => one.isIdle === true && one.decided === decided)
}
/**
 * Each replica writes its wake note as it stops, and the next call starts them again. A call that has come just before
 * may have set a timer: then the next look starts them.
 */
async function sleep(ctx: SupervisorContext, group: string, { report: { replicas } }: GroupStatus): Promise<void> {
  await Promise.allSettled(replicas.map(({ ref }) => ref.stop()))
  const ask = async ({ node }: { node: string }): Promise<unknown[]> =>
    await askStore(await nodeReplicasOf(ctx, node), { for: 'schedule', group })
  if ((await Promise.all(replicas.map(ask))).flat().length === 0) return ctx.stop()
  ctx.state.isOpened = true
  lookIn(ctx, 0)
}
/** Members of another group of the same name, which was founded while the nodes of one of them were down. */
function strangersTo(ctx: SupervisorContext, own: ReplicaSpec, members: readonly ReplicaSpec[]): string[] {
  const others = members.filter(({ founders }) => founders[0] !== own.founders[0])
  const strangers = others.map(({ member }) => member)
  if (strangers.length > 0 && ctx.state.isTwinTold !== true) {
    const where = (all: readonly ReplicaSpec[]): string => [...new Set(all.map(one => nodeOf(one.member)))].join(', ')
    const ours = members.filter(one => !others.includes(one))
    ctx.log.error(
      `${own.group}: there are two groups of this name, on ${where(ours)} and on ${where(others)}, and calls may go to either. One was created while the nodes of the other were down. Stop the nodes of the one that you do not want`,
    )
  }
  ctx.state.isTwinTold = strangers.length > 0
  return strangers
}
const keepsReplicas = (ctx: SupervisorContext, node: string): Promise<boolean> =>
  nodeReplicasOf(ctx, node || undefined).then(
    () => true,
    () => false,
  )
/** Each node has answered, and each voter whose node is up. When another node comes up, there is a look anyway. */
function isComplete({ asked, silent, report: { voters, replicas } }: GroupStatus): boolean {
  const expected = voters.filter(voter => asked.includes(nodeOf(voter) || undefined))
  return silent.length === 0 && expected.every(voter => replicas.some(({ member }) => member === voter))
}
/**
 * Starts what has something of the group and does not run; gives whether there was any. Rejects where nothing of it
 * runs then.
 */
async function startIdle(
  ctx: SupervisorContext,
  kind: ReplicaKind,
  { members, running }: GroupStatus,
): Promise<boolean> {
  const idle = members.filter(({ member }) => !running.includes(member))
  const began = await Promise.allSettled(idle.map(spec => startReplica(ctx, kind, spec)))
  const failed = began.flatMap(one => (one.status === 'rejected' ? [one.reason as Error] : []))
  if (running.length === 0 && failed.length === idle.length && idle.length > 0) throw failed[0]!
  return idle.length > 0
}

// ── changes ─────────────────────────────────────────────────────────────────────────────────────────────────────

/**
 * Those that are still to be granted. Who waits is told when it is so, or cannot be; who has waited for too long is not
 * served any more.
 */
function pendingChanges(ctx: SupervisorContext, group: string, voters: readonly string[]): MemberChange[] {
  const { state } = ctx
  const now = clock(ctx)
  state.wanted = state.wanted.filter(one => {
    try {
      one.wish ??= changeOf(ctx, group, voters, one)
      if (isDone(one.wish, voters)) one.reply.resolve()
      else return one.until > now
    } catch (error) {
      one.reply.reject(error as Error)
    }
    return false
  })
  return state.wanted.map(({ wish }) => wish!)
}
function changeOf(
  ctx: SupervisorContext,
  group: string,
  voters: readonly string[],
  { from, to }: Wanted,
): MemberChange {
  const on = (node: string): string | undefined => voters.find(voter => nodeOf(voter) === node)
  const leaving = from === undefined ? undefined : on(from)
  if (from !== undefined && leaving === undefined)
    throw new GroupRefused(`${group}: it has no replica on ${from}, but on ${voters.map(nodeOf).join(', ')}`)
  if (to === undefined) return { leaving, joining: undefined }
  if (!nodesOf(ctx).includes(to)) throw new GroupRefused(`${group}: no node '${to}' is up`)
  if (to !== from && on(to) !== undefined) throw new GroupRefused(`${group}: ${to} has a replica already`)
  return { leaving, joining: newMember(to, ctx.random()) }
}
async function takeStep(ctx: SupervisorContext, kind: ReplicaKind, seen: GroupStatus, step: Step): Promise<void> {
  const { voters, ref, spec } = seen.leader!
  switch (step.do) {
    case 'begin': {
      const { member = newMember(step.node, ctx.random()) } = step
      if (spec.isDurable) await noteDataNode(ctx, step.node)
      return await startReplica(ctx, kind, { ...spec, member, contacts: voters, isNew: true })
    }
    case 'change':
      // what stands in its way now may not at the next look
      return void (await ref.ask.change(step.voters))
    case 'end':
      return await endReplica(ctx, kind, step.member)
    default:
      step satisfies never
  }
}
