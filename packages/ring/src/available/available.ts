// `available(behavior, options)`: an actor, or one per key, whose replicas keep answering on every side of a network
// partition and merge when it heals. The public API calls replicas "copies".
//
//   ../mergeable/   the CRDT state                  replica-host.ts   the group's actor on each node
//   protocol/       the protocol between replicas   replica-actor.ts  the actor of a key
//
// Invariant: opening a group spawns actors only on this node. Every node whose program opens the group has replicas.
/* oxlint-disable typescript/no-explicit-any -- inference needs it */
import {
  type AnyBehavior,
  type AnyRef,
  type HandlersOf,
  InvalidCall,
  type Keyed,
  type ProtocolOf,
  type Ref,
  type ReplyOf,
  type StateOf,
} from '@troupe/actors'
import {
  findOrSpawn,
  hostedAs,
  type HostOptions,
  keyed,
  namesIn,
  type Opener,
  type RoutedCall,
  sites,
  environmentOf,
  writeCall,
} from '@troupe/actors/hosting'
import { checkOptions, copyValue, declareDataHost, ownCodec, spawnRoot } from '@troupe/actors/internal'
import { whenExpelled } from '@troupe/actors/internal'
import { availableData } from './maintenance/data-host.ts'
import { ensureAgent } from './maintenance/node-agent.ts'
import type { Owner } from './owners.ts'
import { replicaHost, OWNERS, REPLACE } from './replica-host.ts'
import { askElsewhere } from '../sharding/ask-elsewhere.ts'
import { nameOnNode } from '../sharding/group.ts'
import type { UntypedRef } from '../sharding/keys/keyed-actor.ts'
import { availableProxy } from './available-proxy.ts'
import { handoffTask } from './handoff.ts'
import { SessionTokens } from './session-token.ts'
import type { AvailableSettings } from './settings.ts'
import type { AnyField } from '../mergeable/field.ts'
import type { CannotMerge, Mergeable } from '../mergeable/mergeable.ts'

declareDataHost(availableData)

const OPTION_NAMES = ['name', 'copies', 'write', 'read', 'least', 'standIn', 'durable', 'merged']

/** The options of `available`. */
export interface AvailableOptions<Names = string> {
  /**
   * The name of the group. `system.spawn` with the same name finds the same group, on all nodes and after a restart of
   * all of them.
   * @default the name of the behavior
   */
  name?: string
  /**
   * How many nodes have each key. `'all'`: every node has all keys, and answers `readonly` calls itself. Use it for
   * small data that is read everywhere.
   * @default 3
   */
  copies?: number | 'all'
  /**
   * How many nodes have a change on disk before you get the reply. Nodes that cannot be reached do not count.
   * @default 2, or 1 with one copy
   */
  write?: number
  /**
   * How many nodes are consulted for newer changes before a handler runs, this one included. Nodes that cannot be
   * reached do not count.
   * @default 1
   */
  read?: number
  /** A side of a split network that has fewer nodes than this refuses changes, with TooFewCopies. @default 1 */
  least?: number
  /**
   * How many bytes a node stores on behalf of unreachable nodes, for keys that it does not own. Beyond that it accepts
   * no more, and changes have fewer copies. The count begins at 0 when the node or its copies restart.
   * @default 1 GiB
   */
  standIn?: number
  /** Whether the nodes keep the copies on disk, or only in memory. @default `true` */
  durable?: boolean
  /** The handler to call, without arguments, when changes from other copies have been merged. @default none */
  merged?: Names
}

type GivesField<H> = {
  [K in keyof H]: H[K] extends (...args: any[]) => infer R
    ? 0 extends 1 & ReplyOf<R>
      ? never
      : [ReplyOf<R>] extends [never]
        ? never
        : ReplyOf<R> extends AnyField | Mergeable<any>
          ? K
          : never
    : never
}[keyof H]
/**
 * The compile-time check of a behavior for `available`: its state is made by `mergeable`, and no handler returns a part
 * of it.
 */
export type Merges<B> =
  StateOf<B> extends Mergeable<any>
    ? [GivesField<HandlersOf<B>>] extends [never]
      ? unknown
      : CannotMerge<`${GivesField<HandlersOf<B>> & string} answers with a field: answer with its value`>
    : CannotMerge<'make its state with mergeable({ … })'>

interface Spec {
  readonly name: string
  readonly options: Omit<AvailableSettings, 'group' | 'behavior' | 'init' | 'shards' | 'idle'>
}
/** The options and the wrapped behavior of an `available(…)`, which `sharded` needs to open it as a group. */
interface AvailableSpec extends Spec {
  readonly inner: AnyBehavior
}
const specs = new WeakMap<AnyBehavior, AvailableSpec>()

/**
 * Keeps copies of an actor on several nodes, so that each side of a split network continues with its own: `await
 * system.spawn(available(post))` gives a ref like any other, and `sharded(available(post))` has one actor for each key.
 * When the network has healed, the copies merge. The state must be made by `mergeable`, from `@troupe/ring/mergeable`.
 */
export function available<B extends AnyBehavior>(
  b: B & Merges<B>,
  options: AvailableOptions<keyof HandlersOf<B> & string> = {},
): B {
  checkOptions(`available '${options?.name ?? b?.name}'`, options, OPTION_NAMES)
  const { name = b?.name, copies = 3, read = 1, least = 1, standIn, durable = true, merged } = options
  const invalid = (why: string): InvalidCall => new InvalidCall(`available '${name}': ${why}`)
  if (options.name !== undefined && (typeof name !== 'string' || name === ''))
    throw new InvalidCall('available: the name of a group must be a string that is not empty')
  const maxCopies = copies === 'all' ? Infinity : copies
  const { write = Math.min(2, maxCopies) } = options
  if (!((Number.isInteger(maxCopies) && maxCopies >= 1) || maxCopies === Infinity))
    throw invalid(`copies is a whole number from 1 on, or 'all', not ${String(copies)}`)
  if (!(Number.isInteger(write) && write >= 1 && write <= maxCopies))
    throw invalid(`write is a whole number from 1 to copies, not ${String(write)}`)
  if (!(Number.isInteger(read) && read >= 1 && read <= maxCopies))
    throw invalid(`read is a whole number from 1 to copies, not ${String(read)}`)
  if (!(Number.isInteger(least) && least >= 1 && least <= maxCopies))
    throw invalid(`least is a whole number from 1 to copies, not ${String(least)}`)
  if (standIn !== undefined && !(typeof standIn === 'number' && standIn >= 0))
    throw invalid(`standIn is a number of bytes, 0 or more, not ${String(standIn)}`)
  if (typeof durable !== 'boolean') throw invalid(`durable is true or false, not ${String(durable)}`)
  const spec: Spec = {
    name,
    options: {
      copies: maxCopies,
      write,
      ...(read > 1 && { read }),
      ...(standIn !== undefined && { standIn }),
      least,
      isDurable: durable,
      merged,
    },
  }
  const hosted = host(b as B, spec) // throws if `b` is not a behavior
  if (merged !== undefined && !Object.hasOwn(b.handlers as object, merged))
    throw invalid(`merged is the name of a handler, and there is no '${String(merged)}'`)
  specs.set(hosted, { ...spec, inner: b })
  return hosted
}
const host = hostedAs<Spec>(
  import.meta,
  'available',
  async (system, inner, spec, init, { name = spec.name, on, pinned }: HostOptions) => {
    if (on !== undefined || pinned)
      throw new InvalidCall(`available '${name}': leave out on and pinned: each node that opens the group has copies`)
    return (await open(system, { ...spec, inner }, { group: name, init, shards: 1, idle: Infinity })).at('')
  },
)

/** True if `available` returned this behavior, so `sharded` must open it with `openAvailableGroup`. */
export function isAvailable(b: AnyBehavior): boolean {
  return specs.has(b)
}
/** Opens an available group with one actor per key. If `group` is undefined, the name passed to `available` is used. */
export function openAvailableGroup(
  system: Opener,
  b: AnyBehavior,
  { group, ...placement }: Pick<AvailableSettings, 'init' | 'shards' | 'idle'> & { readonly group: string | undefined },
): Promise<Keyed<AnyBehavior>> {
  const spec = specs.get(b)!
  return open(system, spec, { ...placement, group: group ?? spec.name })
}

/**
 * How long a node that was declared down waits for running handlers to end, and then again to hand its unreplicated
 * changes to the other nodes.
 */
const LEAVE_TIMEOUT_MS = 5_000

async function open(
  system: Opener,
  { inner, options }: AvailableSpec,
  placement: Pick<AvailableSettings, 'group' | 'init' | 'shards' | 'idle'>,
): Promise<Keyed<AnyBehavior>> {
  const { group } = placement
  const init = copyValue(system, placement.init) // `moved` bytes can be sent only once
  const settings: AvailableSettings = { ...options, ...placement, init, behavior: namesIn(inner) }
  const find = (node: string) => system.lookup(replicaHost, nameOnNode(node, group))
  if (environmentOf(system).hosts === false) {
    refuseConflict(
      group,
      await askElsewhere(system, `available '${group}'`, find, one => one.ask.opened(settings, true)),
    )
    return keyed(system, inner, availableProxy, group)
  }
  if (options.isDurable && environmentOf(system).dataDir === undefined)
    throw new InvalidCall(
      `available '${group}': this node has no folder for its data: set createSystem({ dataDir }) together with a node, or use available(…, { durable: false }) to keep nothing on disk`,
    )
  const site = sites(system)[0]!
  const { id } = site
  const localHost = await findOrSpawn(
    () => find(id),
    async () => {
      const agent = id === '' ? undefined : await ensureAgent(system, site)
      return spawnRoot(system, replicaHost, { settings, agent }, { name: nameOnNode(id, group), pinned: true })
    },
  )
  refuseConflict(group, await localHost.with({ deadline: Infinity }).ask.opened(settings))
  whenExpelled(system, `copies of ${group}`, async rejoin => {
    const handoff = await localHost.with({ deadline: LEAVE_TIMEOUT_MS }).ask.leave()
    if (handoff === undefined) return
    const task = await (await rejoin()).spawn(handoffTask, { group, ...handoff })
    const kept = await task.with({ deadline: LEAVE_TIMEOUT_MS }).ask.give()
    if (kept > 0) throw new Error(`no other node has taken the changes of ${kept} of its shards`)
  })
  return keyed(system, inner, availableProxy, group)
}
function refuseConflict(group: string, conflict: string | undefined): void {
  if (conflict !== undefined) throw new InvalidCall(`available '${group}': a group of this name exists, ${conflict}`)
}

// ── staleness and sessions ───────────────────────────────────────────────────────────────────────────────────────

function askCall(ref: AnyRef, call: RoutedCall): Promise<unknown> {
  const [method, ...args] = writeCall(call)
  return (ref as UntypedRef).ask[method]!(...args)
}
/** Returns an object on which calling any method invokes `call` with the method's name and arguments. */
function methodProxy(call: (method: string, args: unknown[]) => Promise<unknown>): object {
  return new Proxy(
    {},
    {
      get(target, method) {
        if (typeof method === 'symbol') return Reflect.get(target, method) as unknown
        return method === 'then' ? undefined : (...args: unknown[]) => call(method, args)
      },
    },
  )
}

/** An answer of an available actor, with how stale and how durable it is. */
export interface Stated<T> {
  /** The answer itself. */
  readonly value: T
  /**
   * The answer includes every change that any owner of the key had this many ms ago. Infinity if some owner has not
   * reported yet.
   */
  readonly age: number
  /** How many nodes have the call's changes on disk; 0 if the call changed nothing. */
  readonly copies: number
}
/**
 * Returns the methods of an available actor, with each answer's staleness and durability: `await stated(ref).read()`.
 */
export function stated<B>(ref: Ref<B>): {
  readonly [M in keyof ProtocolOf<B>]: ProtocolOf<B>[M] extends (...args: infer A) => infer R
    ? (...args: A) => Promise<Stated<ReplyOf<R>>>
    : never
} {
  const methods = methodProxy((handler, args) => askCall(ref, { handler, args, isStated: true }))
  return sendableStated(methods, () => [ref as never]) as never
}
const sendableStated = ownCodec('troupe stated', stated)

/**
 * A sequence of calls to an available actor that never sees an older state than before, on whichever node they arrive.
 */
export interface Session<B> {
  /** The methods of the actor. A call rejects with Behind rather than show less than the session has seen. */
  readonly ask: Ref<B>['ask']
  /** A token for what the session has seen. Pass it to `session` to continue on another node. */
  readonly seen: string
}
/**
 * Guarantees that one user never sees an older state than before: `const own = session(posts.at('p1'), seen)`. Each
 * answer includes everything that the user has read or written there. Pass `own.seen` to the next request, on any node.
 */
export function session<B>(ref: Ref<B>, seen = ''): Session<B> {
  const tokens = new SessionTokens(seen)
  const ask = methodProxy(async (handler, args) => {
    const { token, answers } = tokens
    const answer = (await askCall(ref, { handler, args, session: token })) as { value: unknown; seen: string }
    tokens.add(answer.seen, answers)
    return answer.value
  })
  const made: Session<B> = {
    ask: ask as Ref<B>['ask'],
    get seen() {
      return tokens.token
    },
  }
  return sendableSession(made, () => [ref as never, tokens.token])
}
const sendableSession = ownCodec('troupe session', session)

/** For operators: the nodes that hold the copies of a group. */
export interface Owners {
  /**
   * Returns each node's status: how many shards it owns, how many changes it lacks, and how long it has been silent.
   */
  inspect(): Promise<readonly Owner[]>
  /**
   * Declares that a node will not come back. Other nodes take over its shards at once, and not after ten minutes. If it
   * does come back, its changes are still merged. Rejects with InvalidCall if the node is running.
   */
  replace(node: string): Promise<void>
}
/**
 * Inspects or replaces the nodes that hold the copies of an available actor or group: `await
 * ownersOf(posts).inspect()`.
 */
export function ownersOf(group: AnyRef | Keyed<AnyBehavior>): Owners {
  const ref = 'ask' in group ? group : group.at('')
  const owners: Owners = {
    inspect: () => askCall(ref, { handler: OWNERS, args: [] }) as Promise<readonly Owner[]>,
    replace: async node => void (await askCall(ref, { handler: REPLACE, args: [node] })),
  }
  return sendableOwners(owners, () => [group])
}
const sendableOwners = ownCodec('troupe owners', ownersOf)
