// A group's region on one node. It holds a copy of the shard table and spawns the node's shards, since only a node that
// has opened the group has the code.
//
// Invariants:
// - A node has one region per group, enforced by the region's registered name.
// - A region accepts writes from one coordinator, which it has joined and watches.
// - When that coordinator stops, each region looks up or spawns the next. The name registry lets only one spawn
//   succeed.
import {
  type AnyBehavior,
  type AnyRef,
  type Behavior,
  BehaviorUnavailable,
  type Context,
  InvalidCall,
  type Later,
  NameTaken,
  type Ref,
  SpawnFailed,
  SystemClosed,
  thread,
} from '@troupe/actors'
import { composed, declareTraits, findOrSpawn, isHosted, sites } from '@troupe/actors/hosting'
import {
  closing,
  type LastingScope,
  lastingScope,
  openStoreFor,
  persistentName,
  simulatedTime,
  spawnOnWorker,
  spawnRoot,
  retryLog,
} from '@troupe/actors/internal'
import { deferReply } from './deferred-reply.ts'
import { describeConflict, type GroupWire, groupOf, type GroupSettings, nameOnNode } from './group.ts'
import { regionInspection } from './inspection.ts'
import { ASK_FOR_IDLE } from './keys/local-idle.ts'
import { paced } from './pacing.ts'
import { shard } from './shard.ts'
import { type Shard, shardCoordinator, type ShardCoordinator } from './shard-coordinator.ts'
import { REPLACES_LOST_SHARD_REQUEST } from './shard-loss.ts'
import { type TableState, NO_TABLE, type Table, write } from './shard-table.ts'

interface State extends TableState {
  /**
   * The id of the node that this shard region was started for. It stays the same if the region is moved off a draining
   * node.
   */
  node: string
  /** Deferred replies to callers that opened the group on this node, and wait until it has shards. */
  readonly opening: Later<GroupWire | undefined>[]
  /** The settings of an existing group with the same name, if they conflict with this region's. */
  other: GroupWire | undefined
  loggedRefusal?: string
  /** The `idle` of this node's program, once that has opened the group. An invited region has another node's till then. */
  idle?: number
}
/** Who calls `opened` from the region's own node. */
type LocalCaller = 'program' | 'shard'
export interface OpenableRegion {
  /**
   * Replies with undefined once the group has its shards, or with the existing settings if they conflict with `wanted`.
   * A shard always gets the settings.
   */
  opened(wanted: GroupWire, by?: LocalCaller): GroupWire | undefined
}
type Ctx = Context<State, keyof Handlers>
type Handlers = {
  seek(ctx: Ctx): Promise<void>
  opened(ctx: Ctx, wanted: GroupWire, by?: LocalCaller): GroupWire | undefined | Later<GroupWire | undefined>
  write(ctx: Ctx, by: string, table: Table): boolean
  make(
    ctx: Ctx,
    coordinator: Ref<ShardCoordinator>,
    threads: readonly number[],
    replaces?: boolean,
  ): Later<Ref<Shard>[]>
  invite(ctx: Ctx, node: string, id: string): Later<boolean>
}

/** The delay before a failed attempt to join a coordinator is retried. */
const RETRY_DELAY_MS = 50

export const shardRegion = composed<GroupSettings, Behavior<[], State, Handlers>>(
  import.meta,
  'shard keeper',
  (inner, settings) => ({
    state: () => ({ node: '', by: '', table: NO_TABLE, opening: [], other: undefined }),
    // the copy of the table must survive the loss of its thread
    checkpoint: 'turn',
    upgrade: (_from, old: State) => old,
    started(ctx, why) {
      if (why === 'moved') return undefined
      if (ctx.state.node === '') ctx.state.node = sites(ctx)[0]!.id
      ctx.self.tell.seek()
      // a node without the group's store must get no shards, even if it has the code
      return why === 'spawned' && persistentName(inner) !== undefined
        ? openStoreFor(ctx, inner, settings.group)
        : undefined
    },
    handlers: {
      /** Joins the group's coordinator, and spawns it first if there is none. */
      async seek(ctx) {
        const group = groupOf(inner, settings)
        const isClosing = closing(ctx)
        const [retries, task] = [retryLog(ctx), `reach the shard coordinator of '${group.name}'`]
        try {
          await paced(ctx, 'join', inner.name, () => joinCoordinator(ctx, group))
          retries.succeeded(task)
        } catch (error) {
          // retry: the coordinator or the name registry may just have been lost
          if (error instanceof SystemClosed && isClosing()) return
          retries.failed(task, error)
          ctx.after(RETRY_DELAY_MS, 'seek')
        }
      },
      opened: (ctx, wanted, by) => opened(ctx, groupOf(inner, localSettings(ctx, settings)), wanted, by),
      write(ctx, by, table) {
        const isAccepted = write(ctx.state, by, table)
        // the table may list shards that were made or moved here before the program opened the group
        if (isAccepted && localSettings(ctx, settings) !== settings) announceIdle(ctx)
        if (isAccepted) replyToOpeners(ctx, undefined)
        return isAccepted
      },
      make(ctx, coordinator, threads, replaces = ctx.state.table.epoch > 0) {
        const kind = shard(inner, localSettings(ctx, settings))
        const losesState = replaces && !isHosted(inner) && persistentName(inner) === undefined
        const all = threads.map(async n => {
          const made: Ref<Shard> = await spawnRoot(ctx, kind, coordinator, { on: thread(n), pinned: true })
          if (losesState) await made.ask.sweep(REPLACES_LOST_SHARD_REQUEST)
          return made
        })
        return deferReply<Ref<Shard>[]>(ctx, Promise.all(all))
      },
      invite: (ctx, name, id): Later<boolean> =>
        invite(ctx, shardRegion(inner, localSettings(ctx, settings)), settings, name, id),
    },
    options: { seek: { deadline: Infinity } }, // it may wait for thousands of other regions
    supervision: { onFault: 'resume' },
  }),
)
// the expendable calls may be lost with the region without harm: the coordinator plans again without it
declareTraits(shardRegion, {
  label: 'shard region',
  internal: true,
  inspection: regionInspection,
  // if it went ahead, the only copies of the table could end with another node, and a second set of shards would start
  leavesAfter: 'shard',
  expendable: ['write', 'make', 'invite', 'opened', 'seek'],
})

async function joinCoordinator(ctx: Ctx, group: GroupWire): Promise<void> {
  const coordinator = await findOrSpawn(
    () => ctx.lookup(shardCoordinator, group.name),
    () => spawnOnWorker(ctx, shardCoordinator, group, group.name),
  )
  const { state } = ctx
  state.by = coordinator.id
  ctx.watch(coordinator, 'seek')
  state.other = await coordinator.ask.join(ctx.self, state.node, group, state.table)
  if (state.other !== undefined) replyToOpeners(ctx, state.other)
}

function opened(ctx: Ctx, group: GroupWire, wanted: GroupWire, by?: LocalCaller): ReturnType<Handlers['opened']> {
  const { table, other, opening } = ctx.state
  if (by === 'shard') return group
  if (other !== undefined) ctx.stop() // the settings conflict with the running group's, so this region is useless
  if (other !== undefined) return other
  if (describeConflict(group, wanted) !== undefined) return group
  if (by === 'program') {
    if ((ctx.state.idle ??= wanted.idle) !== wanted.idle) return group
    if (wanted.idle !== group.idle) announceIdle(ctx)
  }
  if (table.epoch > 0) return undefined
  const later = ctx.later<GroupWire | undefined>()
  opening.push(later)
  return later
}
function localSettings({ state: { idle } }: Ctx, settings: GroupSettings): GroupSettings {
  return idle === undefined || idle === settings.idle ? settings : { ...settings, idle }
}
/** Tells all shards, as a drain may have put any of them here. */
function announceIdle({ state }: Ctx): void {
  for (const router of state.table.routers) (router as Ref<Shard>).tell.sweep(ASK_FOR_IDLE)
}

function invite(ctx: Ctx, region: AnyBehavior, settings: GroupSettings, name: string, id: string): Later<boolean> {
  const there = { name: nameOnNode(id, settings.group), on: { node: name } }
  // a spawn on a node that this thread does not know also fails with InvalidCall, but a later invitation succeeds
  const isKnownNode = sites(ctx).some(site => site.id === id)
  const spawned = spawnRoot(ctx, region, undefined, there)
  const [scope, { state, self }] = [lastingScope(ctx), ctx]
  const reportInvalid = async (error: unknown): Promise<void> => {
    if (!(error instanceof InvalidCall && isKnownNode)) return
    // a node that has opened the group by itself joins without an invitation
    if ((await scope.lookup(region, there.name)) !== undefined) return
    reportRefusal(scope, self, state, `the group '${settings.group}' waits for node ${name}: ${error.message}`)
  }
  spawned.catch(reportInvalid).catch(() => {}) // the coordinator repeats the invitation
  return deferReply(ctx, wasSpawned(spawned))
}
async function wasSpawned(spawned: Promise<unknown>): Promise<boolean> {
  try {
    await spawned
  } catch (error) {
    if (error instanceof BehaviorUnavailable || lacksStore(error)) return false
    if (!(error instanceof NameTaken)) throw error
  }
  return true
}

/**
 * Reports that a node refuses its region, as when two of its behaviors share a name. A real cluster goes on waiting, as
 * that node may yet open the group by itself, or be replaced. A simulation would run for ever, so its spawn fails.
 */
function reportRefusal({ log }: LastingScope, self: AnyRef, state: State, text: string): void {
  if (state.loggedRefusal !== text) log.error(text)
  state.loggedRefusal = text
  if (simulatedTime(self) !== undefined)
    for (const reply of state.opening.splice(0)) reply.reject(new InvalidCall(text))
}

/** True if a region could not start because its node has no store, or one that it cannot use. */
function lacksStore(error: unknown): boolean {
  const { code } = (error instanceof SpawnFailed ? Object(error.cause) : {}) as { readonly code?: unknown }
  return code === 'invalid-call' || code === 'store-unusable'
}

/** Replies to the callers that wait in `opened`. Stops the region if its settings conflict with `other`. */
function replyToOpeners(ctx: Ctx, other: GroupWire | undefined): void {
  const waiting = ctx.state.opening.splice(0)
  for (const reply of waiting) reply.resolve(other)
  if (other !== undefined && waiting.length > 0) ctx.stop()
}
