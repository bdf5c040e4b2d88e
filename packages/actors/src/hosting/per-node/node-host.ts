// The host of a `perNode` group on one node. It keeps the node's actor running, forwards messages to it, and starts
// hosts on the other nodes that have the behavior.
//
// Invariants:
// - A node has at most one host of a group, as its registered name has the node's id.
// - While the actor ends, messages wait here in order. They go to the next actor.
import { type AnyBehavior, behavior, type Context, type Timer } from '../../api/behavior.ts'
import type { AnyRef } from '../../api/ref.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { FLUSH } from '../../core/behaviors/built-in.ts'
import { type BehaviorValue, source } from '../../core/behaviors/definition.ts'
import { addTraits, type AllTraits } from '../../core/behaviors/traits.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { threadOf } from '../../core/supervision/thread.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { receiver, type Sends } from '../host.ts'
import { keyed } from '../hosted.ts'
import { localCell } from '../keys/local-cell.ts'
import { findOrSpawn } from '../nodes/find-or-spawn.ts'
import { keyGate } from '../overload/key-gate.ts'
import { moduleAt } from '../pool-member.ts'
import { behaviorNamed, type BehaviorNames, spawnRoot } from '../recording/recorded.ts'
import { retryLog } from '../retry.ts'
import { handOver } from '../routing/hand-over.ts'
import { pinToNode, sites } from '../routing/routing.ts'
import { turnAway } from '../routing/turn-away.ts'
import { threadScope } from '../thread-scope.ts'
import { isEqualValue } from '../values.ts'
import { supportsPerNodeGroups, hasImportedBehavior, hostName, PER_NODE_HOST_NAME, nodeProxy } from './node-proxy.ts'

/** The settings that a `perNode` host is spawned with. Sent between nodes: the field names are fixed. */
export interface NodeSettings {
  readonly group: string
  readonly names: BehaviorNames
  readonly init: unknown
}
interface NodeHostState {
  readonly settings: NodeSettings
  actor: AnyRef | undefined
  isEnding: boolean
  /** True once this node's own program has spawned the group. */
  isClaimed: boolean
  inviteTimer?: Timer
}
type NodeHostContext = Context<NodeHostState, 'ended' | 'restart' | 'invite'>

/** The delay before a `perNode` host restarts its ended actor, and before it retries starting hosts on other nodes. */
const RETRY_DELAY_MS = 1_000
const THREAD_RECOVERY_POLL_MS = 5

/** The behavior that each `perNode` host runs. It is kept outside the host's state, as it is not plain data. */
const behaviorByHostState = new WeakMap<NodeHostState, AnyBehavior>()

export const nodeHost = behavior(moduleAt(import.meta), {
  name: PER_NODE_HOST_NAME,
  state: (settings: NodeSettings): NodeHostState => ({ settings, actor: undefined, isEnding: false, isClaimed: false }),
  async started(ctx, why) {
    pinToNode(ctx)
    behaviorByHostState.set(ctx.state, await behaviorNamed(ctx, ctx.state.settings.names))
    if (why === 'revived' || why === 'restarted') await findActorAfterThreadLoss(ctx)
    const actor = why === 'moved' ? undefined : getOrSpawnNodeActor(ctx)
    if (why === 'spawned' && actor !== undefined) await waitUntilStarted(localCell(ctx, actor)!)
    sites(ctx, 'invite')
    ctx.after(0, 'invite')
  },
  handlers: {
    route(ctx, node: string, method: string, ...args: unknown[]): void {
      const gate = keyGate(ctx, ctx.state.settings.group)
      if (method === FLUSH || gate.tryAppendToKeyOverflow(ctx, node)) return
      if (ctx.state.isEnding) return gate.hold(ctx, node)
      const actor = getOrSpawnNodeActor(ctx)
      return actor === undefined ? turnAway(ctx) : handOver(ctx, actor, method, args)
    },
    /** Stops the node's actor. The request is held until the actor has ended, and replies when it is handled again. */
    stopKey(ctx, node: string, drain: boolean): void {
      const { state } = ctx
      const gate = keyGate(ctx, state.settings.group)
      if (gate.tryAppendToKeyOverflow(ctx, node) || state.actor === undefined) return
      if (!state.isEnding) state.actor.stop({ drain }).catch(() => {})
      state.isEnding = true
      gate.hold(ctx, node)
    },
    ended(ctx): void {
      ctx.state.actor = undefined
      ctx.state.isEnding = false
      keyGate(ctx, ctx.state.settings.group).release(sites(ctx)[0]!.name)
      ctx.after(RETRY_DELAY_MS, 'restart')
    },
    restart: (ctx): void => void getOrSpawnNodeActor(ctx),
    /** Compares a spawn's settings with this `perNode` host's. 'taken': an earlier local spawn had other ones. */
    claim(ctx, settings: NodeSettings): 'same' | 'other' | 'taken' {
      if (!isEqualValue(ctx, settings, ctx.state.settings)) return ctx.state.isClaimed ? 'taken' : 'other'
      ctx.state.isClaimed = true
      return 'same'
    },
    invite(ctx): void {
      const { settings } = ctx.state
      const [retries, task] = [retryLog(ctx), `start '${settings.group}' on all nodes`]
      const { core, cell } = receiver(ctx)
      // Start the other nodes' hosts outside turns and pipes, or an unreachable node would delay this node's leave.
      startHostsOnOtherNodes(threadScope(core), settings).then(
        () => retries.succeeded(task),
        (error: unknown) => {
          if (cell!.status !== 'running' || core.phase.isLeaving || core.phase.isStopping) return
          retries.failed(task, error)
          ctx.cancel(ctx.state.inviteTimer)
          ctx.state.inviteTimer = ctx.after(RETRY_DELAY_MS, 'invite')
        },
      )
    },
  },
  options: {
    route: { interleave: true, deadline: Infinity },
    stopKey: { interleave: true, deadline: Infinity },
    ended: { interleave: true },
  },
  supervision: { onFault: 'resume' },
})
const traits: AllTraits = { label: PER_NODE_HOST_NAME, router: true, internal: true, pinsChildren: true, holdKey }
const { [source]: definedAt, handlers } = nodeHost as unknown as BehaviorValue
addTraits({ ...definedAt, handlers: Object.keys(handlers), traits })

/** Holds back the messages for the node's actor while it stops itself. False if the host has requested the stop. */
function holdKey(state: NodeHostState, _node: string, id: string): boolean {
  return state.actor?.id === id && !state.isEnding && (state.isEnding = true)
}

/** Returns the node's actor, and spawns it if there is none. Undefined if the node is stopping its actors. */
function getOrSpawnNodeActor(ctx: NodeHostContext): AnyRef | undefined {
  const { state } = ctx
  const { phase } = receiver(ctx).core
  if (state.actor !== undefined || phase.isStopping || phase.isRetired) return state.actor
  const inner = behaviorByHostState.get(state)!
  const as = keyed(ctx, inner, nodeProxy, state.settings.group).at(sites(ctx)[0]!.name)
  return watchActor(ctx, ctx.spawn(inner, state.settings.init, { as, pinned: true }))
}
function waitUntilStarted(cell: Cell): Promise<void> {
  const started = new Promise<void>((done, fail) => (cell.onStart = error => (error ? fail(error) : done())))
  return threadOf(cell).noted(started, `the start of ${cell.address.id}`)
}
function watchActor(ctx: NodeHostContext, actor: AnyRef): AnyRef {
  ctx.watch(actor, 'ended')
  return (ctx.state.actor = actor)
}
/** After its thread was lost, a `perNode` host restarts empty, and must find its actor, which a checkpoint revived. */
async function findActorAfterThreadLoss(ctx: NodeHostContext): Promise<void> {
  const { core, cell } = receiver(ctx)
  while (core.takeover.isReviving) await core.noted(core.sleep(THREAD_RECOVERY_POLL_MS), 'the revival of actors')
  const child = [...core.directory].find(({ parent }) => parent?.equals(cell!.address))
  if (child !== undefined) watchActor(ctx, new ActorRef(child.address, cell))
}

/** Starts a host on each other node that is up, has the behavior, and has no host yet. */
export async function startHostsOnOtherNodes(by: Sends, settings: NodeSettings): Promise<void> {
  let base = settings.names
  while ('inner' in base) base = base.inner
  const { hosting } = receiver(by).core.nodes
  const nodes = hosting.filter(
    node => node.state === 'up' && supportsPerNodeGroups(node) && hasImportedBehavior(node, base.name),
  )
  const invite = async ({ id }: { readonly id: string }): Promise<void> => {
    const options = { name: hostName(settings.group, id), on: { node: nameOf(id) } }
    await findOrSpawn(
      () => by.lookup(nodeHost, options.name),
      () => spawnRoot(by, nodeHost, settings, options),
    )
  }
  await Promise.all(nodes.map(invite))
}
