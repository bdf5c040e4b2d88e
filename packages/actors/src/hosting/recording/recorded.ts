// What hosts that replicate a behavior need besides recorded-actor.ts: values serialized so that they outlive threads and
// nodes, the caller's environment, actors without a parent, and tells that may be repeated.
import { type BehaviorValue, type NamedSource, source } from '../../core/behaviors/definition.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { namesOf, findLocalSource } from '../../core/behaviors/by-name.ts'
import { receiver, type Sends } from '../host.ts'
import { logicalThreadOf, nameOf } from '../../core/peers/thread-ids.ts'
import { readCall, type RoutedCall, writeCall } from '../../core/actors/call.ts'
import { ROUTE_ONCE, RoutedRef } from '../../core/actors/keyed-ref.ts'
import { ValueHasher } from '../../core/actors/value-hash.ts'
import { handlerIn, ONCE } from '../../core/behaviors/built-in.ts'
import { traitsOf } from '../../core/behaviors/traits.ts'
import { supports } from '../../core/peers/release.ts'
import { Sealed as SealedValue, sealedBy, unsealed } from '../../core/values/sealed.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { AnyBehavior } from '../../api/behavior.ts'
import type { Events } from '../../api/events.ts'
import type { HandleOf } from '../hosted.ts'
import type { SpawnArgs } from '../../api/scope.ts'
import type { AnyRef } from '../../api/ref.ts'
import type { HostingThread } from '../thread.ts'

/** A serialized value. It is plain data, and stays serialized until `unseal` is called. */
export interface Sealed {
  readonly bytes: Uint8Array
}
/**
 * Serializes a sendable value so that any node can read it, also after a restart of the cluster. Throws NotSendable.
 */
export function seal(by: Sends, value: unknown): Sealed {
  return sealedBy(receiver(by).core, value)
}
/** Deserializes a value that `seal` has serialized. Refs in it send on behalf of `by`. */
export function unseal(by: Sends, { bytes }: Sealed): unknown {
  return unsealed(receiver(by), bytes)
}
/** Wraps bytes that `seal` has produced, such as bytes read from disk. */
export function sealedFrom(bytes: Uint8Array): Sealed {
  return new SealedValue(bytes)
}

/** The thread and node on which an actor runs. */
export interface Surroundings {
  readonly thread: number
  /** The `n` of `thread(n)`, which the dashboard shows. A replacement keeps it, and gets a new `thread`. */
  readonly logicalThread: number
  /** The number of threads that run actors in this process, including thread 0. */
  readonly threads: number
  /** The name of this node, or undefined outside a cluster. `others` names the other hosting nodes that are up. */
  readonly node: string | undefined
  readonly others: readonly string[]
  /** Set if this node only calls actors. */
  readonly hosts?: false
  /** The folder for this node's persistent data, if `createSystem` was given a `dataDir`. */
  readonly dataDir: string | undefined
}
/** Returns the caller's thread, its node, and the other nodes that are up. */
export function environmentOf(by: Sends): Surroundings {
  const { nodes, threadIds, platform } = receiver(by).core
  const others = nodes.hosting.filter(({ state }) => state === 'up' || state === 'suspect')
  return {
    thread: platform.thread,
    logicalThread: logicalThreadOf({ platform }, platform.thread),
    threads: platform.threads,
    node: threadIds.self === '' ? undefined : nameOf(threadIds.self),
    others: others.map(({ id }) => nameOf(id)),
    ...(platform.node?.hosts === false && { hosts: false }),
    dataDir: platform.node?.dataDir,
  }
}

/**
 * The names of a behavior and of its wrappers, with their options. They identify the behavior in every program that has
 * imported it, so they can be serialized and stored.
 */
export type BehaviorNames = NamedSource
/** Returns the names of a behavior and of its wrappers, as data that you can store. `behaviorNamed` takes them. */
export function namesIn(behavior: AnyBehavior): BehaviorNames {
  return namesOf((behavior as unknown as BehaviorValue)[source])
}
/**
 * Loads the behavior with this name, in the version that this thread would run. Rejects with BehaviorUnavailable if the
 * program has not imported it. If a user's behavior has the name of an `internal` one with a `label`, a string finds the
 * internal one, and the result of `namesIn` the user's.
 */
export async function behaviorNamed(by: Sends, name: string | BehaviorNames): Promise<AnyBehavior> {
  const { core } = receiver(by)
  const names = typeof name === 'string' ? { name, isInternal: true as const } : name
  const load = async (): Promise<AnyBehavior> =>
    core.upgrades.newest(await core.platform.load(await findLocalSource(core, names)))
  return await core.noted(load(), `the behavior '${names.name}'`)
}
/**
 * Spawns an actor without a parent, so that it outlives the caller. Rejects like `system.spawn`. It emits no
 * `spawnFailed` event if the name is taken, since callers may race to spawn it, or if the target node is lost or
 * leaves.
 */
export async function spawnRoot<B extends AnyBehavior>(
  by: Sends,
  behavior: B,
  ...args: SpawnArgs<[init?: unknown]>
): Promise<HandleOf<B>> {
  const { core, cell } = receiver(by)
  const [init, options = {}] = args
  const address = await core.spawning.root(behavior as unknown as BehaviorValue, init, options, true)
  return new ActorRef(address, cell) as unknown as HandleOf<B>
}

/**
 * Sends a tell that the receiver handles once, even if it is repeated or the receiver has moved. `from` names the
 * logical sender, for which several replicas may send, and `number` is that sender's increasing sequence number. For a
 * group with `routeOnce`, the returned promise settles when the router has replied. A group without it gets a tell with
 * an idempotency key if it takes one. So does a persistent actor, for which the promise settles like an ask, after the
 * commit. For other refs, `ready()` confirms delivery.
 */
export function tellOnce(
  to: AnyRef,
  from: string,
  number: number,
  method: string,
  args: readonly unknown[],
): Promise<void> | undefined {
  const ref: unknown = to
  if (ref instanceof RoutedRef) {
    const [outer, ...rest] = asRepeatable(ref, from, number, { handler: method, args })
    if (!ref.protocol.isPersistent || outer !== ONCE) return ref.tellOnce(from, number, outer, rest)
    // Send the tell to a persistent actor as an ask, whose reply confirms the commit.
    return (ref.with({ deadline: Infinity }) as RoutedRef).askCall(readCall(outer, rest)).then(() => {})
  }
  if (ref instanceof ActorRef) {
    ;(ref.address.core as HostingThread).calls.once(
      ref.address,
      [from, number, method, args],
      ref.owner as Cell | undefined,
    )
    return undefined
  }
  ;(to.tell as Record<string, (...args: readonly unknown[]) => void>)[method]!(...args)
  return undefined
}

/** Returns the message with what its group needs to recognize a repeat, or warns that the group cannot. */
function asRepeatable(ref: RoutedRef, from: string, number: number, call: RoutedCall): [string, ...unknown[]] {
  const { protocol, group } = ref
  const handler = handlerIn(call.handler)
  // A router's numbers are lost with it. That is enough unless its actors outlive it.
  const isNumbered = group.protocol.methods.has(ROUTE_ONCE) && !protocol.isPersistent
  if (isNumbered || handler.startsWith('~')) return writeCall(call)
  const { sites, stateChecks } = group.core as HostingThread
  const hasCopies = traitsOf(group.protocol)?.sessions === true
  if (!ref.remembers && !protocol.idempotent.has(handler)) {
    const text = `the group '${group.name}' cannot always recognize a repeated tell, so it may handle '${handler}' twice if a replicated sender changes its leader; make that handler safe to repeat, and declare it idempotent`
    const line = { actor: ref.id, level: 'warn', text, data: undefined }
    stateChecks.logOnce(line)
  }
  // An `available` actor deduplicates tells only if all nodes support it, and each replica knows only its own.
  if (!ref.remembers && !(hasCopies && sites.all.every(({ release }) => supports(release, 'keyHandover'))))
    return writeCall(call)
  // A sender's name may be too long for an idempotency key, so use its random last part and a hash of the whole.
  const key = JSON.stringify([number, from.slice(-40), new ValueHasher(undefined).hash(from)])
  return writeCall({ ...call, key: { key, age: undefined, isTell: true } })
}

/**
 * Sends the same tell to several actors, in order. The arguments are serialized once for all remote receivers, so a
 * large message to three costs little more than to one.
 */
export function tellAlike(receivers: readonly AnyRef[], method: string, args: readonly unknown[]): void {
  const tell = (to: unknown): void => {
    if (to instanceof ActorRef) to.tellUnknown(method, args)
    else (to as AnyRef & { tell: Record<string, (...args: readonly unknown[]) => void> }).tell[method]!(...args)
  }
  const first: unknown = receivers[0]
  if (first instanceof ActorRef)
    (first.address.core as HostingThread).outbound.broadcast(args, () => receivers.forEach(tell))
  else receivers.forEach(tell)
}

/** Emits a system event to the program of this process. */
export function announce<E extends keyof Events>(by: Sends, event: E, data: Events[E]): void {
  receiver(by).core.emit(event, data)
}
/**
 * Returns the ms on a monotonic clock that all threads of a process share. The clock also runs while the machine
 * sleeps, so it is safe for leases.
 */
export function clock(by: Sends): number {
  const { platform } = receiver(by).core
  return platform.awake?.() ?? platform.now()
}
