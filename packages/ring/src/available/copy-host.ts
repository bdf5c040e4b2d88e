// The host of a group's copies on one node: an actor that others find by its name, and that passes messages on to the
// actors of keys.
//
// Invariants: nobody takes its keys away, so it goes on with them when this node has lost sight of the others. It stays
// on its thread. When that is lost, or its disk has failed, it begins again with what the disk has.
import { after, behavior, type Context, type Later, type Ref, select } from '@troupe/actors'
import { expendable, merges, resides, type Sealed } from '@troupe/actors/hosting'
import type { MemberTable } from './protocol/members.ts'
import type { AnswerPart, Legacy, Message } from './protocol/messages.ts'
import type { Summary } from './protocol/summary.ts'
import type { Seen } from '../mergeable/seen.ts'
import { CopyGroup, type GroupContext, type HostCalls, type Owner } from './copy-group.ts'
import { type CopySettings, difference, HOST } from './settings.ts'

interface State {
  readonly settings: CopySettings
  group: CopyGroup | undefined
  rounds: number
}
type Ctx = Context<State>

/** ms between two beats; and two looks whether it is ready. */
const [BEAT, AGAIN] = [1_000, 5]
/** In place of a method: how the nodes are; and that one will not come back. */
export const [OWNERS, REPLACE] = ['~owners', '~replace'] as const
/** The disk does not have what it should have. */
class DiskFailed extends Error {}
/** Whoever was away gets much at a time. */
const ROOM = 1 << 30

export const copyHost = behavior(import.meta, {
  name: HOST,
  state: (settings: CopySettings): State => ({ settings, group: undefined, rounds: 0 }),
  async started(ctx) {
    resides(ctx)
    merges(ctx)
    ctx.state.group = await CopyGroup.open(ctx as unknown as GroupContext, ctx.state.settings)
    ctx.every(BEAT, 'beat')
    await ctx.state.group.seek()
  },
  async stopping(ctx, why) {
    await ctx.state.group?.close(why === 'stopped')
  },
  handlers: {
    /** Replies when it is ready; with what is different, where the group has other settings. */
    async opened(ctx, wanted: CopySettings): Promise<string | undefined> {
      const other = difference(ctx.state.settings, wanted)
      if (other === undefined) await ready(ctx)
      return other
    },
    route: (ctx, key: string, method: string, ...args: unknown[]) => route(ctx, 0, key, method, args),
    run: (ctx, hops: number, key: string, method: string, ...args: unknown[]) => route(ctx, hops, key, method, args),
    stopKey: (ctx, key: string, drain: boolean) => ctx.state.group!.actors.stop(key, drain),
    /** `hearsAll`: undefined from earlier releases. */
    meet(ctx, id: string, name: string, members: MemberTable, isAnswer: boolean, hearsAll?: boolean): void {
      ctx.state.group!.meet(ctx.sender as unknown as Ref<HostCalls>, id, name, members, isAnswer, hearsAll)
    },
    inherit(ctx, from: string, shard: number, part: Legacy & AnswerPart): Later<Seen> {
      const reply = ctx.later<Seen>()
      ctx.state.group!.inherit(from, shard, part, seen => reply.resolve(seen))
      return reply
    },
    /** The others have declared this node down: gives what they lack, if that is anything. */
    async leave(ctx): Promise<{ from: string; legacies: Sealed } | undefined> {
      const { group } = ctx.state
      const legacies = await group!.leave()
      return legacies && { from: group!.life, legacies }
    },
    hear: (ctx, from: string, shard: number, message: Message): void => ctx.state.group!.hear(from, shard, message),
    hearAll: (ctx, from: string, summary: Summary): void => ctx.state.group!.hearAll(from, summary),
    changed: (ctx): void => ctx.state.group!.changed(),
    beat: (ctx): Promise<void> => ctx.state.group!.beat(++ctx.state.rounds),
    ended: (ctx, key: string, id: string): void => ctx.state.group!.actors.ended(key, id),
    merged: (ctx): void => ctx.state.group!.merged(),
    /** What it had told others is on the disk; the next life begins with that. */
    broken(_, why: string): never {
      throw new DiskFailed(why)
    },
  },
  options: {
    opened: { interleave: true, deadline: Infinity },
    stopKey: { interleave: true, deadline: Infinity },
    meet: { interleave: true },
    inherit: { interleave: true },
    leave: { interleave: true, deadline: Infinity },
    hear: { interleave: true },
    hearAll: { interleave: true },
    changed: { interleave: true },
    beat: { interleave: true, deadline: Infinity },
    ended: { interleave: true },
    merged: { interleave: true },
  },
  mailbox: { bytes: ROOM },
  supervision: { onFault: error => (error instanceof DiskFailed ? 'restart' : 'resume') },
})
// what is lost of it is asked for again
expendable(HOST, ['hear', 'hearAll', 'meet'])

function route(
  ctx: Ctx,
  hops: number,
  key: string,
  method: string,
  args: readonly unknown[],
): void | Later<unknown> | readonly Owner[] | Promise<unknown> {
  const group = ctx.state.group!
  if (group.isOver) return ctx.later() // until the system closes, and says so
  if (!group.isReady) return ready(ctx).then(() => route(ctx, hops, key, method, args))
  if (method === OWNERS) return group.owners()
  if (method === REPLACE) return replace(ctx, group, args[0] as string)
  return group.router.route(ctx, hops, key, method, args)
}
function replace(ctx: Ctx, group: CopyGroup, node: string): Later<unknown> {
  const reply = ctx.later<unknown>()
  try {
    reply.resolve(group.replace(node))
  } catch (error) {
    reply.reject(error as Error) // it is no fault of this actor
  }
  return reply
}
async function ready({ state }: Ctx): Promise<void> {
  while (!state.group!.isReady) await select({ later: after(AGAIN) })
}
