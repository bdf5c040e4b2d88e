// Each thread's proxy for a `perNode` group. It forwards a message to the host of the node that its key names.
//
// Invariants:
// - The messages for one node keep their order. While the proxy looks for that node's host, they hold up no others.
// - A message for which there is no host has not run. An ask fails with the reason, and a tell is a dead letter.
import { behavior, type Context, type Ended } from '../../api/behavior.ts'
import type { AnyRef } from '../../api/ref.ts'
import { PER_NODE_PROXY_NAME } from '../../core/actors/keyed-ref.ts'
import { layersIn } from '../../core/behaviors/traits.ts'
import { ActorStopped } from '../../core/errors.ts'
import type { NodeInfo } from '../../core/peers/node-settings.ts'
import { supports } from '../../core/peers/release.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { declareTraits } from '../declare-traits.ts'
import { receiver } from '../host.ts'
import { keyGate } from '../overload/key-gate.ts'
import { moduleAt } from '../pool-member.ts'
import { handOver } from '../routing/hand-over.ts'
import { behaviorOfProxy, isGone } from '../routing/routing.ts'
import { threadScope } from '../thread-scope.ts'
import type { HostingThread } from '../thread.ts'

/** The key by which a `perNode` call addresses the sender's own node. Outside a cluster, it is also the node's name. */
export const OWN_NODE_KEY = ''
/** The behavior name of the internal actor that runs a `perNode` group's actor on one node. */
export const PER_NODE_HOST_NAME = 'per-node host'
/** How long a call waits for a node to start its part of a `perNode` group. Shorter than an ask's default deadline. */
const HOST_START_TIMEOUT_MS = 4_000
const RETRY_DELAY_MS = 20

/** Returns the name under which the actor that runs a `perNode` group on this node is registered. */
export const hostName = (group: string, node: string): string => `${group} on ${node}`
export const supportsPerNodeGroups = ({ release }: NodeInfo): boolean => supports(release, 'perNode')
export const hasImportedBehavior = ({ behaviors }: NodeInfo, name: string): boolean =>
  behaviors.some(known => known.startsWith(`${name}@`))

interface NodeProxyState {
  readonly group: string
  /** By node name: the actor that runs the `perNode` group there. Undefined while it is being looked up. */
  readonly hosts: Map<string, AnyRef | undefined>
}
type NodeProxyContext = Context<NodeProxyState, 'found' | 'lost'>

export const nodeProxy = behavior(moduleAt(import.meta), {
  name: PER_NODE_PROXY_NAME,
  state: (group: string): NodeProxyState => ({ group, hosts: new Map() }),
  handlers: {
    route: (ctx, key: string, ...call: unknown[]): void => forward(ctx, key, 'route', call),
    stopKey: (ctx, key: string, drain: boolean): void => forward(ctx, key, 'stopKey', [drain]),
    /** Receives the result of the search for a node's `perNode` host: its ref, or the reason why there is none. */
    found(ctx, node: string, host: AnyRef | string): void {
      const { group, hosts } = ctx.state
      if (typeof host === 'string') {
        hosts.delete(node)
        const error = new ActorStopped(`perNode '${group}' has no actor on node '${node}': ${host}`, { ran: 'no' })
        return keyGate(ctx, group).reject(node, error)
      }
      hosts.set(node, host)
      ctx.watch(host, 'lost', node)
      keyGate(ctx, group).release(node)
    },
    lost(ctx, node: string, { actor }: Ended): void {
      if (ctx.state.hosts.get(node)?.id === actor) ctx.state.hosts.delete(node)
    },
  },
  options: { route: { deadline: Infinity }, stopKey: { deadline: Infinity } },
})
declareTraits(nodeProxy, { label: 'per-node proxy', router: true, internal: true })

function forward(ctx: NodeProxyContext, key: string, handler: string, args: unknown[]): void {
  const { core } = receiver(ctx)
  const { group, hosts } = ctx.state
  const node = key === OWN_NODE_KEY ? nameOf(core.threadIds.self) : key
  const [gate, host] = [keyGate(ctx, group), hosts.get(node)]
  if (gate.tryAppendToKeyOverflow(ctx, node)) return
  if (host !== undefined && !isGone(ctx, host)) return handOver(ctx, host, handler, [node, ...args])
  gate.hold(ctx, node)
  if (host === undefined && hosts.has(node)) return
  hosts.set(node, undefined)
  ctx.pipe(findHost(core, group, layersIn(behaviorOfProxy(ctx)).at(-1)!.name, node), 'found', node)
}

/** Resolves with the `perNode` host of the named node, or with the reason why that node has none. */
async function findHost(core: HostingThread, group: string, base: string, name: string): Promise<AnyRef | string> {
  const { nodes, threadIds, platform, phase } = core
  const scope = threadScope(core)
  const isOwn = name === nameOf(threadIds.self)
  for (const until = platform.now() + HOST_START_TIMEOUT_MS; ; await core.sleep(RETRY_DELAY_MS)) {
    const node = nodes.named(name)
    if (!isOwn && node === undefined) return 'the cluster has no such node'
    if ((isOwn ? platform.node : node)?.hosts === false) return 'that node has hosts: false; name another with at(name)'
    const id = isOwn ? threadIds.self : node!.id
    const host = await scope.lookup({ name: PER_NODE_HOST_NAME } as never, hostName(group, id)).catch(() => undefined)
    if (host !== undefined && !isGone(scope, host)) return host
    if (isOwn ? phase.isLeaving || phase.isStopping : node!.state === 'leaving') return 'that node is shutting down'
    if (!isOwn && node!.state === 'up' && node!.release > 0) {
      if (!supportsPerNodeGroups(node!)) return 'that node runs a version of Troupe without perNode; update it'
      if (!hasImportedBehavior(node!, base)) return `that node has not imported the behavior '${base}'`
    }
    if (platform.now() > until) return `it has not started; that node must import '${base}', and be reachable`
  }
}
