// `broadcast`: one call to all members of a pool, a `perNode` group or a sharded group.
//
// Invariants:
// - A group gets one message for each node or shard. It is sent at once, on the way that a ref's messages take.
// - A group that cannot keep the sender's order is refused.
import type { ArgumentsOf, AskOptions, Keyed, ProtocolOf, Ref, ReplyOf } from '../../api/ref.ts'
import { checkOptions } from '../../client/check-options.ts'
import { writeCall } from '../../core/actors/call.ts'
import { KeyedRefs, RoutedRef } from '../../core/actors/keyed-ref.ts'
import { refuseToWait } from '../../core/actors/gate.ts'
import { ActorRef, type AskLimits } from '../../core/actors/ref.ts'
import { FLUSH } from '../../core/behaviors/built-in.ts'
import { layersIn, traitsOf } from '../../core/behaviors/traits.ts'
import { InvalidCall } from '../../core/errors.ts'
import { groupOf } from '../../core/groups/thread.ts'
import { supports } from '../../core/peers/release.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { hasImportedBehavior, nodeProxy, OWN_NODE_KEY } from '../per-node/node-proxy.ts'
import type { HostingThread } from '../thread.ts'
import { BROADCAST_TO_KEYS, BROADCAST_TO_SHARDS, oneKeyPerShard } from './shard-keys.ts'
import { broadcastToPool } from './pool-broadcast.ts'
import { type MemberReply, ReplyStream, stopBroadcastReplyCollector } from './reply-stream.ts'

type MethodOf<B> = keyof ProtocolOf<B> & string
type ResultOf<B, M extends MethodOf<B>> = ProtocolOf<B>[M] extends (...args: never[]) => infer R ? ReplyOf<R> : never
type BroadcastReplies<T> = AsyncIterable<MemberReply<T>> & PromiseLike<{ readonly key: string; readonly value: T }[]>

/** The type of `broadcast`. */
export interface Broadcast {
  /**
   * Asks each node of a `perNode` group, or each awake key of a sharded one. Read the results with `for await`. With
   * `await`, you get all replies, or the first error. Throws InvalidCall for other groups.
   */
  <B, M extends MethodOf<B>>(group: Keyed<B>, method: M, ...args: ArgumentsOf<B, M>): BroadcastReplies<ResultOf<B, M>>
  /** Asks every member of a pool. If some fail, it waits for the others, and rejects with the first member's error. */
  <B, M extends MethodOf<B>>(pool: Ref<B>, method: M, ...args: ArgumentsOf<B, M>): Promise<ResultOf<B, M>[]>
  /** Tells the members of a group, and does not wait. */
  tell<B, M extends MethodOf<B>>(group: Keyed<B>, method: M, ...args: ArgumentsOf<B, M>): void
  /** Returns a `broadcast` whose calls have a deadline, a signal or a caller. */
  with(options: Omit<AskOptions, 'idempotencyKey'>): Broadcast
}

/** The name of the behavior that forwards a sharded group's messages. A thread may need it before loading that. */
const SHARD_PROXY_NAME = 'shard gateway'

/**
 * Calls a handler on all members of a pool or a group: `for await (const { key, value, error } of broadcast(rooms,
 * 'count'))`, or `broadcast.tell(rooms, 'announce', text)`. Each member gets the call once, in order with the sender's
 * other messages to it.
 */
export const broadcast: Broadcast = createBroadcast({})

function createBroadcast(limits: AskLimits): Broadcast {
  const ask = (to: unknown, method: string, ...args: unknown[]): unknown =>
    isGroup(to)
      ? sendBroadcast(to, limits, method, args, true)
      : broadcastToPool(to instanceof ActorRef ? to.with(limits) : to, method, args)
  return Object.assign(ask, {
    tell(to: unknown, method: string, ...args: unknown[]): void {
      if (!isGroup(to))
        throw new InvalidCall('broadcast.tell: pass a perNode or sharded group; for a pool, use broadcast')
      sendBroadcast(to, limits, method, args, false)
    },
    with(options: Omit<AskOptions, 'idempotencyKey'>): Broadcast {
      checkOptions('broadcast.with', options, { deadline: 'positive', signal: 'signal', caller: 'any' })
      return createBroadcast({ ...limits, ...options })
    },
  }) as Broadcast
}

const isPerNode = ({ group }: KeyedRefs | RoutedRef): boolean => group.protocol.name === nodeProxy.name
const isGroup = (to: unknown): to is KeyedRefs | RoutedRef =>
  to instanceof KeyedRefs || (to instanceof RoutedRef && isPerNode(to) && to.key === OWN_NODE_KEY)

function sendBroadcast(
  to: KeyedRefs | RoutedRef,
  options: AskLimits,
  method: string,
  given: unknown[],
  isAsk: boolean,
): unknown {
  const {
    group,
    protocol,
    owner,
    limits: all = {},
  } = (to instanceof KeyedRefs ? to.at('') : to).with(options) as RoutedRef
  const { caller, ...limits } = all
  const core = group.core as HostingThread
  const sender = owner ?? (core.spare.ended ? undefined : core.spare.cell)
  refuseToWait(sender, 'broadcast')
  const args = core.copyFor(given, undefined, `${method}: arguments`) as unknown[]
  const call = writeCall({ handler: method, args, caller })
  const stream = new ReplyStream(core, group.name, limits)
  const base = layersIn(protocol).at(-1)!.name
  const nodes = core.nodes.hosting.filter(node => hasImportedBehavior(node, base))
  if (isPerNode(to)) {
    const own = core.platform.node?.hosts === false ? [] : [{ id: core.threadIds.self }]
    for (const [name, id] of new Map([...own, ...nodes].map(({ id }) => [nameOf(id), id]))) {
      const ref = new RoutedRef(group, protocol, name, owner, limits)
      if (isAsk) stream.addNode(id, ref.askUnknown(call[0], call.slice(1)))
      else ref.tellUnknown(call[0], call.slice(1))
    }
    return stream
  }
  const refuse = (why: string): InvalidCall => new InvalidCall(`broadcast to '${group.name}': ${why}`)
  if (group.protocol.name !== SHARD_PROXY_NAME || traitsOf(protocol)?.isHost === true)
    throw refuse('only perNode(b), sharded(b) and sharded(persistent(b)) can do that; call each key with at(key)')
  const old = nodes.find(({ release }) => release > 0 && !supports(release, 'groupBroadcasts'))
  if (!isAsk && old !== undefined)
    throw refuse(`node ${nameOf(old.id)} runs an older version of Troupe, and would drop a tell; ask, or update it`)
  if (!isAsk && protocol.isPersistent && sender?.extra?.transactions !== undefined)
    throw refuse('tells between persistent actors are stored, and a broadcast cannot be; ask, or tell each key')
  // A broadcast uses the protocol of the group's forwarding actor, as the keys' handler options do not apply to it.
  const via = (key: string): RoutedRef =>
    new RoutedRef(group, group.protocol, key, owner, { ...limits, onLateReply: stopBroadcastReplyCollector })
  const { routers } = groupOf(group)
  const shards = routers.length
  const request = [BROADCAST_TO_KEYS, ...call]
  if (shards === 0 && isAsk) stream.addRepliesOfAllShards(via('').askUnknown(FLUSH, [BROADCAST_TO_SHARDS, ...request]))
  else if (shards === 0) via('').tellUnknown(FLUSH, [BROADCAST_TO_SHARDS, ...request])
  for (const [shard, key] of oneKeyPerShard(shards).entries()) {
    if (isAsk) stream.addRepliesOfShard(shard, routers[shard]!.id, via(key).askUnknown(FLUSH, request))
    else via(key).tellUnknown(FLUSH, request)
  }
  return stream
}
