// The coordinator of a sharded group: decides which shards there are, and on which node each is. There is one in a
// cluster, found by the group's name.
//
//   nodes come and go ──▶ coordinator ── make ──▶ regions, one on each node ── spawn ──▶ shards
//                              ├──────── write ─▶ regions: each has a copy of the table
//                              └──────── move ──▶ shards, whose keys' actors follow them
//
// Invariants: a table is acted upon only once every node that may be there has it, or is down. A shard gets a successor
// only when its end has been heard, and no actor of its keys is left. Shards stay what they are while they move, so a
// coordinator that knows too little can only place them badly. A coordinator that has been replaced ends.
import { behavior, type Context, type Ended, type Later, type Ref } from '@troupe/actors'
import { bereft, expendable, isGone, type Router, type Site, sites } from '@troupe/actors/hosting'
import { difference, type Group, regionOn } from './group.ts'
import type { Report } from './shard.ts'
import { measureLoads, ownersOf, type ShardLoads, ThreadAllocation } from './allocation.ts'
import { rebalance } from './rebalance.ts'
import { NO_TABLE, type Table } from './shard-table.ts'

export interface TableCopy {
  claim(by: string): Table
  write(by: string, table: Table): boolean
}

export interface Shard extends Router {
  report(): Report
  gathered(): void
}
export interface ShardCoordinator {
  /**
   * A region has taken this one for its coordinator, and says what it knows. Replies with the group, where that is
   * another one.
   */
  join(region: Ref<ShardRegion>, node: string, group: Group, copy: Table): Group | undefined
  /** One that is newer than that. */
  table(epoch: number): Table
}
export interface ShardRegion {
  /** Whether that coordinator is still the one that may. */
  write(by: string, table: Table): boolean
  /** Spawns shards on threads of its node. */
  make(coordinator: Ref<ShardCoordinator>, threads: readonly number[]): Ref<Shard>[]
  /** Sees to it that there is a region on another node, which joins by itself; false where that node lacks the code. */
  invite(node: string, id: string): boolean
}

interface Member {
  /** Its region: other releases know it by this name. */
  readonly keeper: Ref<Pick<ShardRegion, 'write'>>
  /** The table that it has. */
  epoch: number
}
interface State {
  readonly group: Group
  /** By node. */
  readonly members: Map<string, Member>
  /** Nodes that have been asked to take part: undefined while they may; else the version of those that cannot. */
  readonly invited: Map<string, number | undefined>
  table: Table
  /** The highest epoch that any copy has had. */
  highest: number
  /** What gateways have been told of. */
  shown: Table
  /** Shards that have ended. */
  readonly lost: Set<number>
  readonly waiting: { readonly epoch: number; readonly later: Later<Table> }[]
  readonly weights: ShardLoads
  /** A round is under way; something has happened since it began. */
  busy: boolean
  again: boolean
  /** While a round waits for shards that move: ends that. */
  interrupt?: (() => void) | undefined
}
type CoordinatorContext = Context<State, keyof ShardCoordinator | 'tend' | 'ended' | 'vacant' | 'weigh'>

/** ms until it tries again what has failed. */
const AGAIN = 100
/** ms between two looks at who has how much to do. */
const WEIGH_EVERY = 5_000
/** Instead of a node: the copy that somebody else hosts. */
const HOSTED = 'hosted'

export const shardCoordinator = behavior(import.meta, {
  name: 'shard steward',
  state: (group: Group): State => ({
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
    // what it knew is lost; those who watch it find another one
    if (why === 'revived' || why === 'restarted') return ctx.stop()
    sites(ctx, 'tend')
    ctx.self.tell.tend()
    if (why === 'spawned') ctx.every(WEIGH_EVERY, 'weigh')
  },
  handlers: {
    join(ctx, region: Ref<ShardRegion>, node: string, group: Group, copy: Table): Group | undefined {
      const { state } = ctx
      if (difference(state.group, group) !== undefined) {
        ctx.watch(region, 'vacant', node)
        return state.group
      }
      state.members.set(node, { keeper: region, epoch: copy.epoch })
      learn(state, copy)
      ctx.self.tell.tend()
      return undefined
    },
    table(ctx, epoch: number): Table | Later<Table> {
      if (ctx.state.shown.epoch > epoch) return ctx.state.shown
      const later = ctx.later<Table>()
      ctx.state.waiting.push({ epoch, later })
      return later
    },
    /** A shard has ended, by itself or with its node. */
    ended(ctx, shard: number, { actor }: Ended) {
      if (ctx.state.table.routers[shard]?.id !== actor) return
      ctx.state.lost.add(shard)
      ctx.state.interrupt?.()
      ctx.self.tell.tend()
    },
    /** The region that another group had there has ended, and stands in the way of this one's no longer. */
    vacant(ctx, node: string) {
      ctx.state.invited.delete(node)
      ctx.self.tell.tend()
    },
    /** Looks whether a node has too much to do with its keys. */
    async weigh(ctx) {
      const { weights, shown, busy } = ctx.state
      const nodes = nodesForShards(ctx)
      if (nodes.length < 2 || busy || shown.epoch === 0) return
      if (await measureLoads(weights, shown, nodes)) ctx.self.tell.tend()
    },
    async tend(ctx) {
      const { state } = ctx
      state.again = true
      if (state.busy) return
      state.busy = true
      try {
        while (state.again) {
          state.again = false
          await round(ctx)
        }
      } catch (error) {
        // else somebody could not be reached, or has gone: there will be word of it, or it was nothing
        if (error instanceof Superseded) ctx.stop()
        else ctx.after(AGAIN, 'tend')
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
// regions and gateways look for the next one
expendable('shard steward', ['join', 'table'])

async function round(ctx: CoordinatorContext): Promise<void> {
  const { state } = ctx
  const admitted = sites(ctx).filter(site => site.state !== 'joining')
  forget(state, admitted)
  const all = admitted.some(cannotRunActors) ? await withoutBystanders(ctx, admitted) : admitted
  await invite(ctx, all)
  if (!isComplete(state, all)) return // whoever is missing joins, or is down some time
  if (state.shown.epoch === 0) await takeOver(ctx)
  const nodes = nodesForShards(ctx)
  if (nodes.length === 0) return
  await allocate(ctx, nodes)
  await replicateTable(ctx)
  if (state.again) return
  publish(state)
  // an end is about to be heard where one of them is gone
  if (state.table.routers.some(router => isGone(ctx, router))) return
  let isInterrupted = false
  const isOver = (): boolean => state.again || isInterrupted
  const moved = rebalance(state.table, nodes, isOver, error =>
    ctx.log.warn(`${state.group.name}: a shard could not move to the node that it belongs to`, error),
  )
  // the answer to a move may have gone with a node: lost shards do not wait until it is overdue
  const lost = new Promise<void>(done => (state.interrupt = done))
  try {
    await Promise.race([moved, lost])
  } finally {
    isInterrupted = true
    state.interrupt = undefined
  }
}

/** Nodes that have shards, or are to get some. */
function nodesForShards(ctx: CoordinatorContext): Site[] {
  return sites(ctx).filter(site => site.state === 'up' && ctx.state.members.has(site.id))
}

// ── who takes part ──────────────────────────────────────────────────────────────────────────────────────────────

function forget({ members, invited }: State, all: readonly Site[]): void {
  const there = new Set(all.map(({ id }) => id))
  for (const [id, { keeper: region }] of members) {
    if (there.has(id) || id === HOSTED) continue
    members.delete(id)
    region.stop().catch(() => {}) // it may have moved, as its node has left
  }
  for (const id of invited.keys()) if (!there.has(id)) invited.delete(id)
}

/** Whether the only thread of the node is blocked. */
function cannotRunActors({ blocked, threads }: Site): boolean {
  return blocked && threads.includes(0)
}
/** Leaves out the nodes that cannot answer an invitation, and have no region: they have no shard, and no copy of the table. */
async function withoutBystanders(ctx: CoordinatorContext, all: readonly Site[]): Promise<Site[]> {
  const { group, members } = ctx.state
  const region = { name: `shard keeper(${group.behavior})` } as never
  const takesPart = async (site: Site): Promise<boolean> =>
    !cannotRunActors(site) ||
    members.has(site.id) ||
    (await ctx.lookup(region, regionOn(site.id, { group: group.name }))) !== undefined
  const verdicts = await Promise.all(all.map(takesPart))
  return all.filter((_, at) => verdicts[at])
}

async function invite({ state }: CoordinatorContext, all: readonly Site[]): Promise<void> {
  const { members, invited } = state
  const [member] = members.values()
  if (member === undefined) return
  const missing = all.filter(site => !members.has(site.id) && !lacksCode(state, site) && site.state !== 'suspect')
  for (const { id, name, version } of missing) {
    if (invited.has(id) && invited.get(id) === undefined) continue
    const is = await (member.keeper as Ref<ShardRegion>).ask.invite(name, id)
    invited.set(id, is ? undefined : version)
  }
}
/** Whether its program did not know the behavior, and knows nothing else since. */
function lacksCode({ invited }: State, { id, version }: Site): boolean {
  return invited.get(id) === version
}
function isComplete(state: State, all: readonly Site[]): boolean {
  return all.every(site => site.state !== 'suspect' && (state.members.has(site.id) || lacksCode(state, site)))
}

/** Until this one has acted, the newest copy is the one that counts: the last coordinator may have acted upon it. */
function learn(state: State, copy: Table): void {
  state.highest = Math.max(state.highest, copy.epoch)
  if (state.shown.epoch === 0 && copy.epoch > state.table.epoch) state.table = copy
}

// ── which shards there are ──────────────────────────────────────────────────────────────────────────────────────

/** It has the shards of the coordinator before it, if there was one. */
async function takeOver(ctx: CoordinatorContext): Promise<void> {
  const { state } = ctx
  const { group, members } = state
  if (group.table !== undefined) {
    const copy = await group.table.ask.claim(ctx.self.id)
    members.set(HOSTED, { keeper: group.table, epoch: copy.epoch })
    learn(state, copy)
  }
  const { routers } = state.table
  for (const [shard, router] of routers.entries()) ctx.watch(router, 'ended', shard)
  // one that nobody knew of but the last coordinator may be about to end: this keeps it, or its end will be heard
  await Promise.allSettled(routers.map(router => (router as Ref<Shard>).ask.report()))
}

/** A new table, if shards are missing, which are made where they belong, or belong elsewhere than before. */
async function allocate(ctx: CoordinatorContext, nodes: readonly Site[]): Promise<void> {
  const { state } = ctx
  const { group, table } = state
  const owners = ownersOf(state.weights, group.shards, nodes)
  const lost = table.epoch === 0 ? [...Array(group.shards).keys()] : [...state.lost]
  if (lost.length === 0 && owners.every((owner, shard) => owner === table.owners[shard])) return
  const routers = [...table.routers]
  if (table.epoch > 0 && lost.length > 0)
    await bereft(
      ctx,
      lost.map(shard => routers[shard]!),
    )
  const threads = new ThreadAllocation(nodes, [])
  for (const { name, id } of nodes) {
    const own = lost.filter(shard => owners[shard] === name)
    if (own.length === 0) continue
    const region = state.members.get(id)!.keeper as Ref<ShardRegion>
    const places = own.map(() => threads.take(name))
    const made = await region.ask.make(ctx.self, places)
    for (const [at, shard] of own.entries()) routers[shard] = made[at]!
  }
  for (const shard of lost) {
    state.lost.delete(shard)
    ctx.watch(routers[shard]!, 'ended', shard)
  }
  state.table = { epoch: ++state.highest, routers, owners }
}

/** Every region gets the table. Throws where one cannot be reached. */
async function replicateTable(ctx: CoordinatorContext): Promise<void> {
  const { table, members } = ctx.state
  const behind = [...members.values()].filter(({ epoch }) => epoch !== table.epoch)
  const written = behind.map(async member => {
    const has = await member.keeper.ask.write(ctx.self.id, table)
    if (has) member.epoch = table.epoch
    else throw new Superseded()
  })
  await Promise.all(written)
}

/** A region has joined another coordinator since. */
class Superseded extends Error {}

/** Gateways may use it. */
function publish(state: State): void {
  const { waiting, group } = state
  const table = { ...state.table, isHosted: group.isHosted }
  state.shown = table
  for (const { epoch, later } of waiting.splice(0)) {
    if (epoch < table.epoch) later.resolve(table)
    else waiting.push({ epoch, later })
  }
}
