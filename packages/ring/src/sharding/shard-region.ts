// A group's region on one node: has a copy of the group's table, and spawns shards there, as only who has opened the
// group knows the code.
//
// Invariants: there is one region on a node, by its name, and it obeys one coordinator, which it has joined and
// watches. When that has ended, each region looks for another one, or becomes the one that begins it: its name has a
// single winner.
import {
  type Behavior,
  BehaviorUnavailable,
  type Context,
  type Later,
  NameTaken,
  type Ref,
  SystemClosed,
  thread,
} from '@troupe/actors'
import { composed, expendable, sites, spawnRoot, spawnSheltered } from '@troupe/actors/hosting'
import { difference, type Group, groupOf, type GroupSettings, regionOn } from './group.ts'
import { shard } from './shard.ts'
import { type Shard, shardCoordinator, type ShardCoordinator } from './shard-coordinator.ts'
import { type Copy, NO_TABLE, type Table, write } from './shard-table.ts'

interface State extends Copy {
  /** Whose it is, also while it is drained away from there. */
  node: string
  /** Who has opened the group here, and waits until it has shards. */
  readonly opening: Later<Group | undefined>[]
  /** Another group has its name. */
  other: Group | undefined
}
export interface Opened {
  /** Replies when the group has its shards; or with the group that has its name, and other ones. */
  opened(wanted: Group): Group | undefined
}
type Ctx = Context<State, 'seek' | 'opened' | 'write' | 'make' | 'invite'>
interface Handlers extends Record<string, (ctx: Ctx, ...args: never[]) => unknown> {
  seek(ctx: Ctx): Promise<void>
  opened(ctx: Ctx, wanted: Group): Group | undefined | Later<Group | undefined>
  write(ctx: Ctx, by: string, table: Table): boolean
  make(ctx: Ctx, coordinator: Ref<ShardCoordinator>, threads: readonly number[]): Later<Ref<Shard>[]>
  invite(ctx: Ctx, node: string, id: string): Later<boolean>
}

/** ms until it looks again for a coordinator where that has failed. */
const AGAIN = 50

export const shardRegion = composed<GroupSettings, Behavior<[], State, Handlers>>(
  import.meta,
  'shard keeper',
  (inner, settings) => ({
    state: () => ({ node: '', by: '', table: NO_TABLE, opening: [], other: undefined }),
    // the copy must outlast its thread
    checkpoint: 'turn',
    upgrade: (_from, old: State) => old,
    started(ctx, why) {
      if (why === 'moved') return
      if (ctx.state.node === '') ctx.state.node = sites(ctx)[0]!.id
      ctx.self.tell.seek!()
    },
    handlers: {
      /** Joins the coordinator that there is, or begins one. */
      async seek(ctx) {
        const own = groupOf(inner, settings)
        try {
          const coordinator =
            (await ctx.lookup(shardCoordinator, own.name)) ??
            (await spawnSheltered(ctx, shardCoordinator, own, own.name))
          const { state } = ctx
          state.by = coordinator.id
          ctx.watch(coordinator, 'seek')
          state.other = await coordinator.ask.join(ctx.self, state.node, own, state.table)
          if (state.other !== undefined) answer(ctx, state.other)
        } catch (error) {
          // another region was faster, or who keeps the names has just gone
          if (!(error instanceof SystemClosed)) ctx.after(error instanceof NameTaken ? 0 : AGAIN, 'seek')
        }
      },
      opened(ctx, wanted) {
        const { table, other, opening } = ctx.state
        if (other !== undefined) ctx.stop() // it is nobody's region
        if (other !== undefined) return other
        const own = groupOf(inner, settings)
        if (difference(own, wanted) !== undefined) return own
        if (table.epoch > 0) return undefined
        const later = ctx.later<Group | undefined>()
        opening.push(later)
        return later
      },
      write(ctx, by, table) {
        const has = write(ctx.state, by, table)
        if (has) answer(ctx, undefined)
        return has
      },
      make(ctx, coordinator, threads) {
        const kind = shard(inner, settings)
        const all = threads.map(n => spawnRoot(ctx, kind, coordinator, { on: thread(n), pinned: true }))
        return told<Ref<Shard>[]>(ctx, Promise.all(all))
      },
      invite(ctx, name, id): Later<boolean> {
        const there = { name: regionOn(id, settings), on: { node: name } }
        return told(ctx, invited(spawnRoot(ctx, shardRegion(inner, settings), undefined, there)))
      },
    },
    supervision: { onFault: 'resume' },
  }),
)
// the coordinator plans anew without it
expendable('shard keeper', ['write', 'make', 'invite'])

/** Where it fails, as a thread or a node is lost meanwhile, that is for the coordinator to know, and no fault. */
function told<T>(ctx: Ctx, work: Promise<T>): Later<T> {
  const reply = ctx.later<T>()
  const fail = (error: Error): void => reply.reject(error)
  work.then(value => reply.resolve(value), fail)
  return reply
}
async function invited(spawned: Promise<unknown>): Promise<boolean> {
  try {
    await spawned
  } catch (error) {
    if (error instanceof BehaviorUnavailable) return false
    if (!(error instanceof NameTaken)) throw error
  }
  return true
}

/** To who has opened the group here. */
function answer(ctx: Ctx, other: Group | undefined): void {
  const waiting = ctx.state.opening.splice(0)
  for (const one of waiting) one.resolve(other)
  if (other !== undefined && waiting.length > 0) ctx.stop()
}
