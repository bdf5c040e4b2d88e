// What hosts of replicated behaviors are made of: turns that a host runs by itself, values as bytes that outlast
// threads and nodes, where an actor is, and actors without a parent. For packages; programs use what these make.
//
// Invariant: all that a RecordedActor is told and gives can be sealed, so that others can do the same with it, or go on
// from there.
import { type BehaviorValue, type NamedSource, source } from '../core/behaviors/definition.ts'
import { RecordedActor as Actor, type RecordedOutcome, type Moment } from '../core/groups/recorded-actor.ts'
import { ActorRef } from '../core/actors/ref.ts'
import { InvalidCall } from '../core/errors.ts'
import { namesOf, nearSource } from '../core/behaviors/by-name.ts'
import { receiver, type Sends } from './host.ts'
import { nameOf } from '../core/peers/places.ts'
import type { Core } from '../core/thread/core.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import { Sealed as SealedValue, sealedBy, unsealed } from '../core/values/sealed.ts'
import type { AnyBehavior, Later } from '../api/behavior.ts'
import type { Events } from '../api/events.ts'
import type { HandleOf } from './hosted.ts'
import type { SpawnArgs } from '../api/scope.ts'
import type { AnyRef } from '../api/ref.ts'

/** A value as bytes, plain data itself, until somebody needs it. */
export interface Sealed {
  readonly bytes: Uint8Array
}
/** Any value that can travel, so that any node can read it, also after a restart of all. Throws NotSendable. */
export function seal(by: Sends, value: unknown): Sealed {
  return sealedBy(receiver(by).core, value)
}
/** What was sealed; refs in it send in the name of whoever opens it. */
export function unseal(by: Sends, { bytes }: Sealed): unknown {
  return unsealed(receiver(by), bytes)
}
/** Bytes that `seal` has given, as read from a disk. */
export function sealedFrom(bytes: Uint8Array): Sealed {
  return new SealedValue(bytes)
}

export type { Moment }
/** How a turn has ended: with a value, an error, or with a reply that comes later, known by its number. */
export type Answered = { readonly value: unknown } | { readonly error: Error } | { readonly late: number }
/** What a turn wanted done, in order. */
export type Wanted =
  | { readonly do: 'tell'; readonly to: AnyRef; readonly method: string; readonly args: readonly unknown[] }
  | { readonly do: 'reply'; readonly late: number; readonly outcome: Exclude<Answered, { late: number }> }
  | { readonly do: 'resolve'; readonly reply: Later<unknown>; readonly outcome: Exclude<Answered, { late: number }> }
  | { readonly do: 'watch' | 'unwatch'; readonly ref: AnyRef }
  | { readonly do: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly text: string; readonly data: unknown }
/** How a call of a `RecordedActor` has ended, and what it wants done. */
export interface Outcome {
  /** The handler that has run; `started` for the turn that makes the state. */
  readonly handler: string
  readonly answer: Answered
  readonly wanted: readonly Wanted[]
  /** What a plain actor would report: a fault with what the handler threw, or a dead letter for an unknown handler. */
  readonly failure?: { readonly kind: 'fault'; readonly error: unknown } | { readonly kind: 'unknown' } | undefined
}
/** A call that a `RecordedActor` carries out. */
export interface Call {
  readonly method: string
  /** The actor's own: what `unseal` of it gave. */
  readonly args: readonly unknown[]
  readonly sender?: AnyRef | undefined
  readonly asked: boolean
}

/**
 * An actor of a behavior without a place of its own: it does nothing but what it is told, and that the same everywhere.
 */
export class RecordedActor {
  readonly #actor: Actor
  /** `self`: the ref of a group by which others know it. Throws InvalidCall. */
  constructor(by: Sends, behavior: AnyBehavior, self: AnyRef) {
    if (!((self as unknown) instanceof RoutedRef)) throw new InvalidCall('RecordedActor: self is a ref of a group')
    this.#actor = new Actor(receiver(by).core, behavior as unknown as BehaviorValue, self as unknown as RoutedRef)
  }
  /** What its turns see as `ctx.key` from now on; that of `self` where nothing is said. */
  set key(key: string) {
    this.#actor.key = key
  }
  /** Its group was recovered from one disk at this time, in ms since 1970. Its turns read that with `recoveredAt`. */
  set recoveredAt(time: number) {
    this.#actor.recoveredAt = time
  }
  /** A value for its turns: refs in it note what is sent by them. */
  unseal({ bytes }: Sealed): unknown {
    return unsealed(this.#actor.cell, bytes)
  }
  /** For anybody. Throws NotSendable. */
  seal(value: unknown): Sealed {
    return sealedBy(this.#actor.core, value)
  }
  begin(init: unknown, at: Moment): Outcome {
    return outcome(this.#actor.begin(init, at))
  }
  call(call: Call, at: Moment): Outcome {
    return outcome(this.#actor.call({ ...at, ...call, sender: call.sender as ActorRef | undefined }))
  }
  /** ms since 1970: when its next timer is due; Infinity where none is set. */
  get due(): number {
    return this.#actor.due
  }
  /** Runs the timers that are due. */
  fire(at: Moment): Outcome[] {
    return [...this.#actor.fire(at)].map(outcome)
  }
  /** Those that it watches, by id. */
  get watched(): AnyRef[] {
    return [...this.#actor.watches.values()].map(({ ref }) => ref.bound(undefined) as unknown as AnyRef)
  }
  /** One of those has ended. */
  ended(id: string, how: unknown, at: Moment): Outcome | undefined {
    const ended = this.#actor.ended(id as ActorRef['id'], how, at)
    return ended && outcome(ended)
  }
  /** All that it is, valid until its next turn: to be sealed at once, and restored from what `unseal` makes of that. */
  snapshot(): unknown {
    return this.#actor.snapshot()
  }
  /** The version of its behavior. Store it with a snapshot. */
  get version(): number {
    return this.#actor.version
  }
  /**
   * `version`: of the behavior that made the snapshot. The state of an earlier one goes through `upgrade`, if the
   * behavior has that hook. Throws for a later one, and if a hook throws.
   */
  restore(snapshot: unknown, version?: number): void {
    this.#actor.restore(snapshot as never, version)
  }
  /** The handlers that its timers and watches call, and that the behavior lacks: a restored snapshot may have some. */
  get missingHandlers(): string[] {
    return this.#actor.missingHandlers
  }
  /** Whether the behavior declares this handler `readonly`. */
  isReadonly(handler: string): boolean {
    return this.#actor.isReadonly(handler)
  }
  /** A 32-bit hash of a call's answer and effects. It is the same on all nodes, and in all releases. */
  hashOutcome({ answer, wanted }: Outcome): number {
    return this.#actor.hashOutcome({ answer, effects: wanted } as unknown as RecordedOutcome)
  }
  /** The same of its state, timers and watches. `size`: how many values that covers, as a measure of the cost. */
  hashState(): { readonly hash: number; readonly size: number } {
    return this.#actor.hashState()
  }
  /** Whether `upgrade` from that version would leave the present state as it is. Throws what the hooks throw. */
  survivesUpgrade(from: number): boolean {
    return this.#actor.survivesUpgrade(from)
  }
}
function outcome({ handler, answer, effects, failure }: RecordedOutcome): Outcome {
  return { handler, answer, wanted: effects as unknown as readonly Wanted[], failure }
}

/**
 * In a turn of a replicated actor: when its group was last recovered from one disk, by `ctx.now()`. Its state may have lost
 * the last changes before that time. Undefined if it never was, or the actor is not replicated.
 */
export function recoveredAt(ctx: Sends): number | undefined {
  const recorded = receiver(ctx).cell?.extra?.recorded
  return recorded instanceof Actor ? recorded.recoveredAt : undefined
}

/** Where an actor is. */
export interface Surroundings {
  readonly thread: number
  /** How many this process has for actors, thread 0 included. */
  readonly threads: number
  /** The names of this node, and of the others that are up; undefined and none where the process is no node. */
  readonly node: string | undefined
  readonly others: readonly string[]
  /** Where this node keeps what outlasts it, if it was given a place (createSystem: dataDir). */
  readonly dataDir: string | undefined
}
/** Where the caller runs: its thread, its node, and the other nodes that are up. */
export function surroundings(by: Sends): Surroundings {
  const { nodes, places, platform } = receiver(by).core
  const others = nodes.others.filter(({ state }) => state === 'up' || state === 'suspect')
  return {
    thread: platform.thread,
    threads: platform.threads,
    node: places.self === '' ? undefined : nameOf(places.self),
    others: others.map(({ id }) => nameOf(id)),
    dataDir: platform.node?.dataDir,
  }
}

/**
 * What a behavior is called, with the wrappers around it and their options. It means the same to each program that has
 * imported them, so it can be sealed and kept.
 */
export type BehaviorNames = NamedSource
export function namesIn(behavior: AnyBehavior): BehaviorNames {
  return namesOf((behavior as unknown as BehaviorValue)[source])
}
/**
 * The behavior of that name, as this thread would run it. Rejects with BehaviorUnavailable where the program has not
 * imported it.
 */
export async function behaviorNamed(by: Sends, name: string | BehaviorNames): Promise<AnyBehavior> {
  const { core } = receiver(by)
  const names = typeof name === 'string' ? { name } : name
  const load = async (): Promise<AnyBehavior> => await core.platform.load(await nearSource(core, names))
  return await core.noted(load(), `the behavior '${names.name}'`)
}
/**
 * Spawns an actor that has no parent, as a system does: it outlives whoever wanted it. Rejects like `system.spawn`. It
 * is no event if the name is taken, as others may want the same, or if the node is lost or leaves.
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
 * Tells an actor something that may have been told before, also by others who speak for the same sender: `from` names
 * that, `number` only grows with what it tells, and the actor gets each number once, wherever it has moved. To a group
 * whose routers have no `routeOnce` it is an ordinary message; the promise of one that has settles when its router has
 * answered. Of others `ready()` says that they have it.
 */
export function tellOnce(
  to: AnyRef,
  from: string,
  number: number,
  method: string,
  args: readonly unknown[],
): Promise<void> | undefined {
  const ref: unknown = to
  if (ref instanceof RoutedRef) return ref.tellOnce(from, number, method, args)
  if (ref instanceof ActorRef) {
    ;(ref.address.core as Core).calls.once(ref.address, [from, number, method, args])
    return undefined
  }
  ;(to.tell as Record<string, (...args: readonly unknown[]) => void>)[method]!(...args)
  return undefined
}

/**
 * Tells several actors the same, in this order. The arguments are packed once for all that are on other nodes, so a
 * large message to three costs little more than one.
 */
export function tellAlike(all: readonly AnyRef[], method: string, args: readonly unknown[]): void {
  const tell = (to: unknown): void => {
    if (to instanceof ActorRef) to.tellUnknown(method, args)
    else (to as AnyRef & { tell: Record<string, (...args: readonly unknown[]) => void> }).tell[method]!(...args)
  }
  const first: unknown = all[0]
  if (first instanceof ActorRef) (first.address.core as Core).outbound.alike(args, () => all.forEach(tell))
  else all.forEach(tell)
}

/** Tells the program of this process: an event of its system. */
export function announce<E extends keyof Events>(by: Sends, event: E, data: Events[E]): void {
  receiver(by).core.emit(event, data)
}
/**
 * ms on a clock that only goes forward, also while the machine sleeps, and is common to all threads of a process:
 * leases can be compared with it.
 */
export function clock(by: Sends): number {
  const { platform } = receiver(by).core
  return platform.awake?.() ?? platform.now()
}
