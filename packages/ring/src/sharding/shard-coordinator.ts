// The coordinator of a sharded group: a cluster singleton, registered under the group's name, that creates shards and
// allocates them to nodes.
//
//   membership changes ──▶ coordinator ── make ──▶ regions, one on each node ── spawn ──▶ shards
//                               ├──────── write ─▶ regions: each has a copy of the table
//                               └──────── move ──▶ shards, whose keys' actors follow them
import { ActorStopped, behavior, type Context, type Ended, type Later, type Ref } from '@troupe/actors'
import { declareTraits, isGone, type Router, type Site, sites } from '@troupe/actors/hosting'
import { isFromGoneNode, stopOrphans, retryLog } from '@troupe/actors/internal'
import { describeDifference, type GroupWire, hasRegion } from './group.ts'
import type { ShardReport } from './shard.ts'
import { measureLoads, allocatedOwners, type ShardLoadsWire, ThreadAllocation } from './allocation.ts'
import { paced } from './pacing.ts'
import { rebalance } from './rebalance.ts'
import { NO_TABLE, type Table } from './shard-table.ts'

export interface TableCopy {
  claim(by: string): Table
  write(by: string, table: Table): boolean
}

export interface Shard extends Router {
  /**
   * Given `key`, a shard replies with the ref of that key's replicated actor. Given a key as `has`, it replies whether
   * that key has an actor.
   */
  report(key?: string, has?: string, firstCall?: unknown): ShardReport
  gathered(): void
  sweep(request: 'idle' | 'replaces'): void
}
export interface ShardCoordinator {
  /**
   * Registers a region with this coordinator, together with the region's copy of the table. Replies with the
   * coordinator's group settings if they differ from `group`.
   */
  join(region: Ref<ShardRegion>, node: string, group: GroupWire, copy: Table): GroupWire | undefined
  /** Replies with the shard table once its epoch is greater than `epoch`. */
  table(epoch: number): Table
}
export interface ShardRegion {
  /** Stores the table. Returns false if the region has since joined a coordinator other than `by`. */
  write(by: string, table: Table): boolean
  /**
   * Spawns one shard on each of the listed threads of the region's node, and returns the shards' refs. `replaces` is
   * true if they replace lost shards. 0.8.0 neither sends nor reads it.
   */
  make(coordinator: Ref<ShardCoordinator>, threads: readonly number[], replaces?: boolean): Ref<Shard>[]
  /**
   * Spawns a region on another node. That region then joins the coordinator by itself. Returns false if the node lacks
   * the behavior's code.
   */
  invite(node: string, id: string): boolean
}

interface Member {
  /** The node's region. The field name is fixed, as the coordinator's state moves between nodes. */
  readonly keeper: Ref<Pick<ShardRegion, 'write'>>
  /** The epoch of the region's copy of the table. */
  epoch: number
}
interface State {
  readonly group: GroupWire
  /** The regions that have joined, by node id. */
  readonly members: Map<string, Member>
  /**
   * The nodes invited to start a region, by id. If a node lacked the behavior, the value is its code version then, so
   * that it is invited again after an update. Otherwise the value is undefined.
   */
  readonly invited: Map<string, number | undefined>
  table: Table
  /** The highest epoch of any copy of the shard table. A new table gets the next epoch. */
  highest: number
  /** The published table, which shard proxies receive. */
  shown: Table
  /** Shards that have stopped and need a replacement. */
  readonly lost: Set<number>
  waiting: { readonly epoch: number; readonly later: Later<Table> }[]
  readonly weights: ShardLoadsWire
  /**
   * True while the coordinator runs a round of spawning and moving shards. `again` is true if something has changed
   * since the round started.
   */
  busy: boolean
  again: boolean
  /**
   * Set while a reconciliation round waits for shard moves. Calling it ends the wait, to replace a lost shard at once.
   */
  interrupt?: (() => void) | undefined
}
type CoordinatorContext = Context<State, keyof ShardCoordinator | 'tend' | 'ended' | 'vacant' | 'weigh'>

/** The delay before a failed reconciliation round (inviting regions, spawning and moving shards) is retried. */
const RETRY_DELAY_MS = 100
/** The interval at which the coordinator measures the shards' message counts, to find overloaded nodes. */
const MEASURE_INTERVAL_MS = 5_000
/** The key in `members` for the user's copy of the table (the option `table`), which belongs to no node. */
const USER_TABLE = 'hosted'

/**
 * The coordinator's behavior. Its name, handler names and state fields are fixed, as other releases use them.
 *
 * Invariants:
 * - The coordinator acts on a table only once every node that may be running has the table, or is down.
 * - A shard is replaced only after its termination notice, and when no actor of its keys is left.
 * - Shards keep their identity when they move, so a coordinator with stale knowledge can only place them badly.
 * - A coordinator that has been superseded stops.
 */
export const shardCoordinator = behavior(import.meta, {
  name: 'shard steward',
  state: (group: GroupWire): State => ({
    ...{ group, members: new Map(), invited: new Map(), table: NO_TABLE, highest: 0, shown: NO_TABLE },
    ...{
      lost: new Set(),
      waiting: [],
      weights: { passed: [], relief: undefined, rests: 0, left: 0 },
      busy: false,
      again: false,
    },
  }),
  started(ctx, why) {
    // a restarted coordinator has lost its state, so it stops: the regions watch it, and spawn a new one
    if (why === 'revived' || why === 'restarted') return ctx.stop()
    sites(ctx, 'tend')
    ctx.self.tell.tend()
    // outside a cluster there are no nodes to compare, and the timer would cost a simulation steps for each idle hour
    const hasLoadsToCompare = sites(ctx)[0]!.id !== '' && !ctx.state.group.isSingleton
    if (why === 'spawned' && hasLoadsToCompare) ctx.every(MEASURE_INTERVAL_MS, 'weigh')
  },
  handlers: {
    join(ctx, region: Ref<ShardRegion>, node: string, group: GroupWire, copy: Table): GroupWire | undefined {
      const { state } = ctx
      if (describeDifference(state.group, group) !== undefined) {
        ctx.watch(region, 'vacant', node)
        return state.group
      }
      state.members.set(node, { keeper: region, epoch: copy.epoch })
      adoptNewerTable(state, copy)
      ctx.self.tell.tend()
      return undefined
    },
    table(ctx, epoch: number): Table | Later<Table> {
      if (ctx.state.shown.epoch > epoch) return ctx.state.shown
      const later = ctx.later<Table>()
      // The table may not change for months, while scripts come and go.
      ctx.state.waiting = ctx.state.waiting.filter(poll => !isFromGoneNode(ctx, poll.later))
      ctx.state.waiting.push({ epoch, later })
      return later
    },
    /** Handles the termination of a shard, which stopped or was lost with its node. */
    ended(ctx, shard: number, { actor }: Ended) {
      if (ctx.state.table.routers[shard]?.id !== actor) return
      ctx.state.lost.add(shard)
      ctx.state.interrupt?.()
      ctx.self.tell.tend()
    },
    /** Handles the termination of a region with conflicting settings, so that its node can be invited again. */
    vacant(ctx, node: string) {
      ctx.state.invited.delete(node)
      ctx.self.tell.tend()
    },
    /** Measures the load of the shards, and starts rebalancing if a node is overloaded. */
    async weigh(ctx) {
      const { weights, shown, busy } = ctx.state
      const nodes = nodesForShards(ctx)
      if (nodes.length < 2 || busy || shown.epoch === 0) return
      if (await measureLoads(weights, shown, nodes)) ctx.self.tell.tend()
    },
    /**
     * Brings regions and shards in line with the cluster's membership. Repeats until nothing has changed during a
     * round.
     */
    async tend(ctx) {
      const { state } = ctx
      state.again = true
      if (state.busy) return
      state.busy = true
      const [retries, task] = [retryLog(ctx), `place the shards of '${state.group.name}'`]
      try {
        while (state.again) {
          await paced(ctx, 'reconcile', state.group.behavior, () => reconcile(ctx))
          retries.succeeded(task)
        }
      } catch (error) {
        // other errors mean that a node is unreachable or down: a membership change follows, or the retry succeeds
        if (error instanceof Superseded) return ctx.stop()
        retries.failed(task, error)
        ctx.after(RETRY_DELAY_MS, 'tend')
      } finally {
        state.busy = false
      }
    },
  },
  options: {
    join: { interleave: true },
    table: { interleave: true },
    ended: { interleave: true },
    vacant: { interleave: true },
    tend: { interleave: true, deadline: Infinity },
    weigh: { interleave: true },
  },
  supervision: { onFault: 'stop' },
})
// the expendable calls may be lost with the coordinator without harm: regions and proxies look up the next one
declareTraits(shardCoordinator, { label: 'shard coordinator', internal: true, expendable: ['join', 'table', 'tend'] })

async function reconcile(ctx: CoordinatorContext): Promise<void> {
  const { state } = ctx
  state.again = false
  const admitted = sites(ctx).filter(site => site.state !== 'joining')
  removeDepartedNodes(state, admitted)
  const all = admitted.some(takesNoInvitation) ? await withoutRegionless(ctx, admitted) : admitted
  await invite(ctx, all)
  if (!isComplete(state, all)) return // each missing node eventually joins or is declared down
  if (state.shown.epoch === 0) await takeOver(ctx)
  const nodes = nodesForShards(ctx)
  if (nodes.length === 0) return
  await allocate(ctx, nodes)
  await replicateTable(ctx)
  if (state.again) return
  publish(state)
  // a shard is lost: its termination notice will start another round
  if (state.table.routers.some(router => isGone(ctx, router))) return
  let isInterrupted = false
  const isOver = (): boolean => state.again || isInterrupted
  const moved = rebalance(state.table, nodes, isOver, error =>
    ctx.log.warn(`${state.group.name}: a shard could not move to the node that it belongs to`, error),
  )
  // the reply to a move may be lost with a node, so replacing lost shards must not wait for its deadline
  const lost = new Promise<void>(done => (state.interrupt = done))
  try {
    await Promise.race([moved, lost])
  } finally {
    isInterrupted = true
    state.interrupt = undefined
  }
}

/** Returns the nodes that can host shards: those that are up and whose region has joined. */
function nodesForShards(ctx: CoordinatorContext): Site[] {
  return sites(ctx).filter(site => site.state === 'up' && ctx.state.members.has(site.id))
}

// ── regions ─────────────────────────────────────────────────────────────────────────────────────────────────────

function removeDepartedNodes({ members, invited }: State, all: readonly Site[]): void {
  const present = new Set(all.map(({ id }) => id))
  for (const [id, { keeper: region }] of members) {
    if (present.has(id) || id === USER_TABLE) continue
    members.delete(id)
    region.stop({ drain: false }).catch(() => {}) // the region may have moved elsewhere when its node left
  }
  for (const id of invited.keys()) if (!present.has(id)) invited.delete(id)
}

/** True if the node is drained, or runs its actors on its main thread and that thread is blocked. */
function takesNoInvitation({ state, blocked, threads }: Site): boolean {
  return state === 'leaving' || (blocked && threads.includes(0))
}
/** Filters out the nodes that have no region, and cannot get one. They hold no table. */
async function withoutRegionless(ctx: CoordinatorContext, all: readonly Site[]): Promise<Site[]> {
  const { group, members } = ctx.state
  const takesPart = async (site: Site): Promise<boolean> =>
    !takesNoInvitation(site) || members.has(site.id) || (await hasRegion(ctx, site.id, group))
  const verdicts = await Promise.all(all.map(takesPart))
  return all.filter((_, at) => verdicts[at])
}

async function invite(ctx: CoordinatorContext, all: readonly Site[]): Promise<void> {
  const { members, invited, group } = ctx.state
  const [member] = members.values()
  if (member === undefined) return
  const missing = all.filter(site => !members.has(site.id) && !lacksCode(ctx.state, site) && site.state !== 'suspect')
  for (const { id, name, version } of missing) {
    if (invited.has(id) && invited.get(id) === undefined) continue
    // most nodes open the group by themselves, and a lookup costs much less than a spawn that fails
    const hasCode =
      (await hasRegion(ctx, id, group)) || (await (member.keeper as Ref<ShardRegion>).ask.invite(name, id))
    invited.set(id, hasCode ? undefined : version)
  }
}
/** True if the node lacked the behavior when it was invited, and its code has not changed since. */
function lacksCode({ invited }: State, { id, version }: Site): boolean {
  return invited.get(id) === version
}
function isComplete(state: State, all: readonly Site[]): boolean {
  return all.every(site => site.state !== 'suspect' && (state.members.has(site.id) || lacksCode(state, site)))
}

/**
 * Takes a region's copy of the table into account. Until this coordinator has published a table, it adopts the newest
 * copy, because the previous coordinator may have acted on that.
 */
function adoptNewerTable(state: State, copy: Table): void {
  state.highest = Math.max(state.highest, copy.epoch)
  if (state.shown.epoch === 0 && copy.epoch > state.table.epoch) state.table = copy
}

// ── shards ──────────────────────────────────────────────────────────────────────────────────────────────────────

/** Takes over the shards of the previous coordinator, if there was one. */
async function takeOver(ctx: CoordinatorContext): Promise<void> {
  const { state } = ctx
  const { group, members } = state
  if (group.table !== undefined) {
    const copy = await group.table.ask.claim(ctx.self.id)
    members.set(USER_TABLE, { keeper: group.table, epoch: copy.epoch })
    adoptNewerTable(state, copy)
  }
  const { routers } = state.table
  for (const [shard, router] of routers.entries()) ctx.watch(router, 'ended', shard)
  // A shard that was never asked for a report stops with the coordinator that spawned it. Asking keeps it alive; if it
  // has stopped already, the watch reports that.
  await Promise.allSettled(routers.map(router => (router as Ref<Shard>).ask.report()))
}

/** Spawns missing shards on their allocated nodes, and creates a new table if shards or their owners have changed. */
async function allocate(ctx: CoordinatorContext, nodes: readonly Site[]): Promise<void> {
  const { state } = ctx
  const { group, table } = state
  const owners = allocatedOwners(state.weights, group.shards, nodes)
  const lost = table.epoch === 0 ? [...Array(group.shards).keys()] : [...state.lost]
  if (lost.length === 0 && owners.every((owner, shard) => owner === table.owners[shard])) return
  const routers = [...table.routers]
  if (table.epoch > 0 && lost.length > 0)
    await stopOrphans(
      ctx,
      lost.map(shard => routers[shard]!),
    )
  const threads = new ThreadAllocation(nodes, [])
  for (const { name, id } of nodes) {
    const shardsToSpawn = lost.filter(shard => owners[shard] === name)
    if (shardsToSpawn.length === 0) continue
    const region = state.members.get(id)!.keeper as Ref<ShardRegion>
    const threadIds = shardsToSpawn.map(() => threads.take(name))
    const spawned = await region.ask.make(ctx.self, threadIds, table.epoch > 0)
    for (const [at, shard] of shardsToSpawn.entries()) routers[shard] = spawned[at]!
  }
  for (const shard of lost) {
    state.lost.delete(shard)
    ctx.watch(routers[shard]!, 'ended', shard)
  }
  state.table = { epoch: ++state.highest, routers, owners }
}

/** Writes the table to every region that lacks it. Throws if a region is unreachable. */
async function replicateTable(ctx: CoordinatorContext): Promise<void> {
  const { table, members } = ctx.state
  const behind = [...members].filter(([, { epoch }]) => epoch !== table.epoch)
  const written = behind.map(async ([node, member]) => {
    const isAccepted = await member.keeper.ask.write(ctx.self.id, table).catch((error: unknown) => {
      // A drain moves a node's region to another node, with which it may be lost.
      const isDrained = sites(ctx).some(({ id, state }) => id === node && state === 'leaving')
      if (isDrained && (error instanceof ActorStopped || isGone(ctx, member.keeper))) members.delete(node)
      throw error
    })
    if (isAccepted) member.epoch = table.epoch
    else throw new Superseded()
  })
  await Promise.all(written)
}

/** Thrown when a region has joined another coordinator, so this one must stop. */
class Superseded extends Error {}

/** Publishes the current table to the shard proxies. */
function publish(state: State): void {
  const { waiting, group } = state
  const table = { ...state.table, isHosted: group.isHosted }
  state.shown = table
  for (const { epoch, later } of waiting.splice(0)) {
    if (epoch < table.epoch) later.resolve(table)
    else waiting.push({ epoch, later })
  }
}
