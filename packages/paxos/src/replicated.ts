// `replicated(behavior, options)`: one logical actor that survives the loss of a minority of its replicas. The
// implementation is in hosting/.
//
// Invariant: invalid options are refused here, before anything starts. Options do not change a group that exists.
import { type Behavior, InvalidCall, type ProtocolOf, type Ref, type ReplyOf } from '@troupe/actors'
import { withKey } from '@troupe/actors/hosting'
import { checkOptions, ownCodec } from '@troupe/actors/internal'
import { STALE } from './hosting/replica-client.ts'
import { replicatedHost } from './hosting/replica-actor.ts'
import { type GroupSpec, MAX_REPLICAS } from './hosting/replica-spec.ts'
import './hosting/lookup.ts'
import './hosting/maintenance/data-host.ts'
import './hosting/replica-starter.ts'
import { type QuorumSizes, quorumsOf } from './quorum.ts'
import type { ReadMode } from './log/replica-events.ts'

/** The options of `replicated`. */
export interface ReplicatedOptions {
  /**
   * The name of the group. `system.spawn` with the same name finds the same group, on all nodes and after a restart of
   * all of them.
   * @default the name of the behavior
   */
  name?: string
  /** How many replicas there are, 1 to 15. Of 3 one may be lost at a time, of 5 two. @default 3 */
  replicas?: number
  /**
   * The names of the nodes that may host a replica, one on each. It applies when the group is created, and when
   * `system.decommission` or `system.rebalanceReplicas` moves a replica.
   * @default any that are up
   */
  nodes?: readonly string[]
  /**
   * Where a new group or key gets its replicas: on the node that creates it and the `'oldest'` others, or evenly over
   * all nodes by the `'hash'` of its name. With `'hash'`, decommission each node before you remove it.
   * @default `'oldest'`
   */
  placement?: 'oldest' | 'hash'
  /**
   * Whether a majority has each change on disk before you get the reply. Without it, the state is lost when the threads
   * of a majority are lost at the same time.
   * @default `true`
   */
  durable?: boolean
  /** How many replicas must answer, if not a majority. @default majorities */
  quorums?: QuorumSizes
  /**
   * How the leader makes sure that a read is up to date: it asks a quorum each time, or relies on a lease and on
   * clocks.
   * @default `'quorum'`
   */
  reads?: ReadMode
  /** After how many ms of silence a leader is replaced. @default 1,000 */
  electionTimeout?: number
  /**
   * Opens a group even if replaying its log gives other replies than the callers originally got, and keeps the replayed
   * state. Acknowledged changes may be lost that way. Set it for one start only, and only if no version of the code can
   * reproduce the replies, as after a handler that was not deterministic.
   * @default `false`
   */
  acceptReplay?: boolean
}

/**
 * Runs one actor as several replicas, so that it survives the loss of a minority of them: `await
 * system.spawn(replicated(counter), 0)` gives a ref like any other. A majority has decided on each change before you
 * get the reply. Handlers must be synchronous and may use only the state, their arguments, `ctx.now()` and
 * `ctx.random()`. The spawn finds the group by its name, or starts it with the init. It rejects with GroupRefused, or
 * with NoQuorum if too few replicas can be reached.
 */
export function replicated<I extends unknown[], S, H>(
  b: Behavior<I, S, H>,
  options: ReplicatedOptions = {},
): Behavior<I, S, H> {
  checkOptions(`replicated '${options?.name ?? b?.name}'`, options, OPTION_NAMES)
  const { name = b?.name, replicas = 3, nodes, placement, durable = true, acceptReplay = false, ...others } = options
  if (options.name !== undefined && (typeof name !== 'string' || name === ''))
    throw new InvalidCall('replicated: the name of a group must be a string that is not empty')
  const wrong = findInvalidOption({ replicas, nodes, placement, durable, acceptReplay, ...others })
  if (wrong !== undefined) throw new InvalidCall(`replicated '${name}': ${wrong}`)
  if (others.quorums !== undefined)
    checkOptions(`replicated '${name}': quorums`, others.quorums, { prepare: 'count', accept: 'count' })
  if (typeof others.reads === 'object')
    checkOptions(`replicated '${name}': reads`, others.reads, { lease: 'positive', drift: 'number' })
  try {
    quorumsOf(
      Array.from({ length: replicas }, (_, at) => String(at)),
      others.quorums,
    )
  } catch (error) {
    throw new InvalidCall(`replicated '${name}': ${(error as Error).message}`)
  }
  const spec: GroupSpec = {
    group: name,
    replicas,
    nodes,
    isDurable: durable,
    options: others,
    ...(placement === 'hash' && { placement }),
  }
  return replicatedHost(b, acceptReplay ? { ...spec, acceptReplay } : spec)
}

const OPTION_NAMES = [
  'name',
  'replicas',
  'nodes',
  'durable',
  'quorums',
  'reads',
  'electionTimeout',
  'acceptReplay',
  'placement',
]
/** Describes the first option whose value is invalid, if any. */
function findInvalidOption(options: Partial<Record<keyof ReplicatedOptions, unknown>>): string | undefined {
  const {
    replicas,
    nodes,
    placement = 'oldest',
    durable,
    acceptReplay,
    reads = 'quorum',
    electionTimeout = 1_000,
  } = options
  if (!Number.isInteger(replicas) || (replicas as number) < 1 || (replicas as number) > MAX_REPLICAS)
    return `replicas is a whole number from 1 to ${MAX_REPLICAS}, not ${String(replicas)}`
  if (nodes !== undefined && !(Array.isArray(nodes) && nodes.every(node => typeof node === 'string')))
    return 'nodes is an array of nodes’ names'
  if (placement !== 'oldest' && placement !== 'hash') return `placement is 'oldest' or 'hash', not ${String(placement)}`
  if (typeof durable !== 'boolean') return `durable is true or false, not ${String(durable)}`
  if (typeof acceptReplay !== 'boolean') return `acceptReplay is true or false, not ${String(acceptReplay)}`
  if (!(Number.isFinite(electionTimeout) && (electionTimeout as number) > 0))
    return `electionTimeout is a number of ms above 0, not ${String(electionTimeout)}`
  if (reads === 'quorum') return undefined
  const { lease, drift } = Object(reads) as { lease?: number; drift?: number }
  if (lease! > 0 && drift! >= 0 && drift! < 1) return undefined
  return `reads is 'quorum', or { lease, drift }: lease in ms above 0, drift from 0 to 1, such as 0.01 if clocks may run 1 % wrong`
}

/** The methods of a replicated actor, where each reply says how old it may be. */
export type Stale<B> = {
  readonly [M in keyof ProtocolOf<B>]: ProtocolOf<B>[M] extends (...args: infer A) => infer R
    ? (...args: A) => Promise<{ value: ReplyOf<R>; age: number }>
    : never
}
/**
 * Gives reads that any replica answers at once from its own state: `await stale(ref).balance()` gives `{ value, age }`,
 * where the value is at most `age` ms old. Works for `readonly` handlers. Throws InvalidCall if the ref is not that of
 * a replicated actor.
 */
export function stale<B>(ref: Ref<B>): Stale<B> {
  const ask = withKey(ref, STALE).ask as Record<string, ((...args: unknown[]) => unknown) | undefined>
  const get = (target: object, name: string | symbol): unknown =>
    typeof name === 'symbol' ? Reflect.get(target, name) : ask[name]?.bind(ask)
  return sendableStale(new Proxy({}, { get }), () => [ref as never]) as Stale<B>
}
const sendableStale = ownCodec('troupe stale reads', stale)
