// The replica host: the actor that holds an available group's replicas on one node. Other nodes find it by name, and it
// forwards messages to the actors of keys.
//
// Invariants:
// - No other node takes its keys away, so it keeps serving them when this node is cut off.
// - Only an upgrade moves the host, within its node. If its thread is lost or its disk fails, it
//   restarts from what is on the disk.
import { behavior, type Context, type Later, type Ref } from '@troupe/actors'
import { declareTraits, handlerOf, pinToNode, readCall, type Sealed } from '@troupe/actors/hosting'
import { keepChildrenAvailable, retry } from '@troupe/actors/internal'
import type { MemberTable } from './protocol/members.ts'
import type { AnswerPart, HandoffWire, Message } from './protocol/messages.ts'
import type { Summary } from './protocol/summary.ts'
import type { VersionVector } from '../mergeable/version-vector.ts'
import { deferReply } from '../sharding/deferred-reply.ts'
import { announceArrival } from './host-arrival.ts'
import { hostInspection } from './inspection.ts'
import { DECOMMISSION, type HostRef, type NodeAgent, REPORT } from './maintenance/node-agent.ts'
import type { Owner } from './owners.ts'
import type { HostCalls } from './peer-hosts.ts'
import { ReplicaGroup, type GroupContext, type MovedGroup } from './replica-group.ts'
import { STOP_KEY_METHOD } from './router.ts'
import { type AvailableSettings, describeDifference, HOST } from './settings.ts'

interface Init {
  readonly settings: AvailableSettings
  /** Undefined if the process is in no cluster. */
  readonly agent: NodeAgent | undefined
}
interface State extends Init {
  group: ReplicaGroup | undefined
  /** What stands for `group` during a move. */
  moved?: MovedGroup | undefined
  rounds: number
}
type Ctx = Context<State>

/** The interval at which a node sends the status of its replicas to the other nodes, and does its periodic work. */
const HEARTBEAT_INTERVAL_MS = 1_000
/** How often a waiting call checks whether this node's replicas are ready to serve. */
const READY_POLL_MS = 5
/** The pseudo-method behind `ownersOf(…).inspect()`. */
export const OWNERS = '~owners'
/** The pseudo-method behind `ownersOf(…).replace(node)`. */
export const REPLACE = '~replace'
/** Thrown when a write to the disk has failed. It restarts the actor that holds this node's replicas. */
class DiskFailed extends Error {}
/**
 * The mailbox size of the actor that holds a node's replicas. Large, as a node that was away receives much data at
 * once.
 */
const MAILBOX_BYTES = 1 << 30

export const replicaHost = behavior(import.meta, {
  name: HOST,
  state: (init: Init): State => ({ ...init, group: undefined, rounds: 0 }),
  async started(ctx, why) {
    const { state } = ctx
    pinToNode(ctx)
    keepChildrenAvailable(ctx)
    const { settings, moved } = state
    const isDecommissioned = moved?.isDecommissioned ?? (await register(ctx as Ctx))
    const group = await ReplicaGroup.open(ctx as unknown as GroupContext, settings, isDecommissioned, moved)
    state.group = group
    state.moved = undefined
    pinToNode(ctx, group)
    if (why === 'moved') return announceArrival(ctx)
    ctx.every(HEARTBEAT_INTERVAL_MS, 'beat')
    await group.seek()
  },
  async stopping({ state }, why) {
    await state.group?.close(why === 'stopped')
    if (why !== 'moved') return
    state.moved = state.group!.pack()
    state.group!.router.watchRemainingCalls().catch(() => {}) // if the thread ends, that fails the calls
    state.group = undefined
  },
  handlers: {
    /**
     * Replies with undefined when the host is ready, or with a description of how its settings differ from `wanted`.
     * The `idle` of a node that only calls does not matter.
     */
    async opened(ctx, wanted: AvailableSettings, onlyCalls?: boolean): Promise<string | undefined> {
      const { settings } = ctx.state
      const other = describeDifference(settings, onlyCalls ? { ...wanted, idle: settings.idle } : wanted)
      if (other === undefined) await waitUntilReady(ctx)
      return other
    },
    route: (ctx, key: string, method: string, ...args: unknown[]) => route(ctx, 0, key, method, args),
    run: (ctx, hops: number, key: string, method: string, ...args: unknown[]) => route(ctx, hops, key, method, args),
    stopKey: (ctx, key: string, drain: boolean) => route(ctx, 0, key, STOP_KEY_METHOD, [drain]),
    /**
     * Receives the handshake of another node's host. `hearsAll` is true if that host accepts the status of all shards
     * in one summary message.
     */
    meet(ctx, id: string, name: string, members: MemberTable, isAnswer: boolean, hearsAll?: boolean): void {
      ctx.state.group!.meet(ctx.sender as unknown as Ref<HostCalls>, id, name, members, isAnswer, hearsAll)
    },
    inherit(ctx, from: string, shard: number, part: HandoffWire & AnswerPart): Later<VersionVector> {
      const reply = ctx.later<VersionVector>()
      ctx.state.group!.inherit(from, shard, part, seen => reply.resolve(seen))
      return reply
    },
    /** Called after the cluster has declared this node down. Returns the handoff data that other nodes lack, if any. */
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
    /**
     * Restarts the host after a disk failure. Everything that it has reported to other nodes is already on the disk.
     */
    broken(_, why: string): never {
      throw new DiskFailed(why)
    },
  },
  options: {
    opened: { interleave: true, deadline: Infinity },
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
  mailbox: { bytes: MAILBOX_BYTES },
  supervision: { onFault: error => (error instanceof DiskFailed ? 'restart' : 'resume') },
})
// the protocol recovers from the loss of the expendable messages
declareTraits(replicaHost, {
  label: 'available replica host',
  router: true,
  internal: true,
  inspection: hostInspection,
  takeBackMail: ({ group }: State, key, actor, mail) => group!.actors.takeBack(key, actor, mail),
  heldTells: ({ group }: State) => group?.actors.heldMessageCount ?? 0,
  expendable: ['hear', 'hearAll', 'meet', 'inherit'],
})

/** Makes this host known to its node's agent. Returns true if the node is decommissioned. */
async function register({ state: { agent, settings }, self }: Ctx): Promise<boolean> {
  return (await agent?.with({ deadline: Infinity }).ask.register(settings.group, self as unknown as HostRef)) ?? false
}
function route(
  ctx: Ctx,
  hops: number,
  key: string,
  method: string,
  args: readonly unknown[],
): void | Later<unknown> | readonly Owner[] | Promise<unknown> {
  const group = ctx.state.group!
  // this node's replicas are closed: leave the call unanswered until the closing system rejects it
  if (group.isOver) return ctx.later()
  if (!group.isReady) return waitUntilReady(ctx).then(() => route(ctx, hops, key, method, args))
  const handler = handlerOf(ctx, method)
  if (handler === REPORT) return deferReply<unknown>(ctx, group.report())
  if (handler === DECOMMISSION) return group.decommission(args[0] as string)
  if (handler === OWNERS) return group.owners()
  if (handler === REPLACE) return replace(ctx, group, readCall(method, args).args[0] as string)
  return group.router.route(ctx, hops, key, method, args)
}
/** Defers the reply, as a thrown error would count as a fault of the actor that holds all replicas here. */
function replace(ctx: Ctx, group: ReplicaGroup, node: string): Later<unknown> {
  return deferReply(ctx, new Promise(resolve => resolve(group.replace(node))))
}
async function waitUntilReady({ state, signal }: Ctx): Promise<void> {
  await retry({ every: READY_POLL_MS, signal }, () => state.group!.isReady)
}
