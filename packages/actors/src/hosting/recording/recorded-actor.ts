// An actor whose host runs its turns one by one, and gets their effects back as data. Replicated behaviors build on it.
//
// Invariants:
// - A turn sees only its state, its arguments, and the time and random seed from the host. So the same turns in the
//   same order give the same state and effects on every thread and node.
// - Operations that would wait or start other work (asks, spawns, channels, promises) are refused.
// - Timers and watches are part of the state, and the host decides when they fire.
// - The whole actor can be saved as plain data.
import type { AnyBehavior } from '../../api/behavior.ts'
import type { AnyRef } from '../../api/ref.ts'
import { DeferredReply } from '../../core/actors/deferred-reply.ts'
import { newGeneration } from '../../core/feeds/history.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import { mix, type StringHashes, ValueHasher } from '../../core/actors/value-hash.ts'
import { FOLLOW, handlerIn, hasCaller } from '../../core/behaviors/built-in.ts'
import { type BehaviorValue, plainOf } from '../../core/behaviors/definition.ts'
import { stateFrom } from '../../core/behaviors/registry.ts'
import { grantsLeases } from '../../core/behaviors/traits.ts'
import { toRefusal } from '../../core/values/declared-refusals.ts'
import { type ActorId, InvalidCall, Refusal, type TroupeError, UnknownMethod } from '../../core/errors.ts'
import type { Feed, FeedData } from '../../core/feeds/feed.ts'
import { Settled } from '../../core/groups/settled.ts'
import type { DeterministicGlobals } from '../../core/platform.ts'
import { unshareInitialState } from '../../core/turns/first-states.ts'
import { nextPeriod } from '../../core/turns/self-calls.ts'
import { isPromise } from '../../core/turns/turn.ts'
import { sealedBy, unsealed } from '../../core/values/sealed.ts'
import { type StateGettersAndPrototypes, restoreGettersAndPrototypes } from '../../core/actors/state-shape.ts'
import { initialStateFactoryOf, shapeOfState } from '../../core/turns/state-copy.ts'
import { type FieldPath, formatPath, isRecord, setField, valueAt } from '../../core/values/fields.ts'
import { objectsIn } from '../../core/values/objects-in.ts'
import { receiver, type Sends } from '../host.ts'
import { AddedFields, type FieldDefault, UNKNOWN_INIT_ARG_PLACEHOLDER } from './added-fields.ts'
import type { Sealed } from './recorded.ts'
import { type Answered, NotDeterministic, Recording, type Timer, type Wanted, type Watch } from './recording.ts'
import { ReplicatedTimeAndRandom } from './recorded-values.ts'
import { recordingContext } from './recording-context.ts'
import type { Context } from '../../core/context/context.ts'

/** The time and random seed of one turn, supplied by the replication layer so that all replicas see the same. */
export interface Moment {
  /** The time of the turn, in ms since 1970. */
  readonly time: number
  /** The seed of `ctx.random()`. */
  readonly seed: number
}
/** The result of a call of a `RecordedActor`. `wanted` lists the side effects that it requested, in order. */
export interface Outcome {
  /** The name of the handler that ran, or `started` for the turn that creates the state. */
  readonly handler: string
  readonly answer: Answered
  readonly wanted: readonly Wanted[]
  /**
   * The event that an ordinary actor would emit: a fault with the thrown error, or a dead letter for an unknown
   * handler.
   */
  readonly failure?: { readonly kind: 'fault'; readonly error: unknown } | { readonly kind: 'unknown' } | undefined
}
/** A call that a `RecordedActor` carries out. */
export interface Call {
  readonly method: string
  /** The arguments, which must come from this RecordedActor's `unseal`. */
  readonly args: readonly unknown[]
  readonly sender?: AnyRef | undefined
  readonly asked: boolean
}

/**
 * The snapshot of a replicated actor. It is stored and sent, so its names are fixed. `made`: the last id of a timer or
 * deferred reply. `origin`: the start time.
 */
interface RecordedSnapshotWire extends StateGettersAndPrototypes {
  readonly state: unknown
  readonly timers: readonly (readonly [number, Timer])[]
  readonly watches: readonly Watch[]
  readonly made: number
  readonly origin: number
  /** The actor's emitted events and their subscribers; absent if it never had either. */
  readonly feed?: unknown
  /** The actor's init argument, for getters and defaults of new fields. Absent up to 0.8.0, and if it is large. */
  readonly init?: unknown
  /** The fields of the initial state that handlers have deleted, so a restore does not take them for new fields. */
  readonly deleted?: readonly FieldPath[]
  readonly recoveredAt?: number
  readonly restoredAt?: number
}

/**
 * How many of the actor's latest emitted events go into the state hash that replicas compare. Hashing all would be
 * slow.
 */
const HASHED_EVENTS = 8
/** The largest init argument that a snapshot stores, unless getters need it. A larger one would double its size. */
const MAX_STORED_INIT_ARGUMENT_BYTES = 65_536

/** The key under which a RecordedActor gives inspection its state and timers. */
export const recordingOf: unique symbol = Symbol('recording')

/**
 * An actor without a mailbox, which a replica drives call by call. It records its side effects instead of performing
 * them, so the same calls give the same results on every replica.
 */
export class RecordedActor {
  readonly #recording: Recording
  /** True if the behavior, or one that it wraps, has the trait `grantsLeases`. */
  readonly grantsLeases: boolean
  readonly #globals: DeterministicGlobals | undefined
  #stateStrings: StringHashes = new Map()
  readonly #addedFields = new AddedFields()
  #initArgumentSize: 'unknown' | 'small' | 'large' = 'unknown'

  /** `self` is the ref of the whole replicated actor, by which other actors address this one. Throws InvalidCall. */
  constructor(by: Sends, behavior: AnyBehavior, self: AnyRef) {
    const routed: unknown = self
    if (!(routed instanceof RoutedRef)) throw new InvalidCall('RecordedActor: self is a ref of a group')
    this.#recording = new Recording(receiver(by).core, behavior as unknown as BehaviorValue, routed)
    this.grantsLeases = grantsLeases(this.#recording.cell.address.protocol)
    // The lock server uses no `Date` or `Math.random`, so a program that only takes locks keeps the original globals.
    this.#globals = this.grantsLeases ? undefined : this.#recording.core.platform.deterministicGlobals
    this.#globals?.install()
  }
  /** @internal */
  get [recordingOf](): Recording {
    return this.#recording
  }
  /** Sets the `ctx.key` of later turns. The default is the key of `self`. */
  set key(key: string) {
    this.#recording.key = key
  }
  /** When the group was last restored, or recovered from one disk, in ms since 1970. Turns read it with `recoveredAt`. */
  get recoveredAt(): number | undefined {
    return this.#recording.recoveredAt
  }
  set recoveredAt(time: number) {
    this.#recording.recoveredAt = time
  }
  /** Sets what turns read with `restoredAt`. */
  set restoredAt(time: number) {
    this.#recording.restoredAt = time
  }
  /**
   * Gives the actor's events new ids, as it may have lost later ones that subscribers have seen. `random` is 0 to 1, and
   * the same on all replicas.
   */
  renewEventIds(random: number): void {
    const { core, cell } = this.#recording
    // A feed that began later would get the ids of a lost one, if it began in the same slot.
    const [, last = 0, kept = [], followers = []] = (cell.extra!.feed?.data() ?? []) as FeedData | []
    core.feeds.take(cell, [[newGeneration(random), last, kept, followers], []], false)
  }
  /** Deserializes a value for this actor's turns. Refs in it record their messages as side effects. */
  unseal({ bytes }: Sealed): unknown {
    return unsealed(this.#recording.cell, bytes)
  }
  /** Serializes a value so that any node can read it. Throws NotSendable. */
  seal(value: unknown): Sealed {
    return sealedBy(this.#recording.core, value)
  }

  /** Creates the state and runs `started`. A thrown error becomes the outcome. */
  begin(init: unknown, at: Moment): Outcome {
    const { cell, behavior } = this.#recording
    this.#recording.origin = at.time
    return this.#turn({ method: 'started', args: [], asked: false }, at, ctx => {
      this.#setInit(init)
      cell.state = initialStateFactoryOf(cell)()
      this.#findAddedFields(() => plainOf(behavior, cell.state))
      unshareInitialState(cell)
      return behavior.started?.(ctx, 'spawned')
    })
  }
  call(call: Call, at: Moment): Outcome {
    const { core, cell } = this.#recording
    const observer = core.scheduler.sampler?.observer
    if (observer === undefined) return this.#call(call, at)
    // The sampler sees only the replica's own turns, each of which may apply many calls, or none.
    const method = cell.address.protocol.methods.get(handlerIn(call.method))
    const startedAt = core.platform.now()
    const outcome = this.#call(call, at)
    if (method === undefined) return outcome
    cell.turns = (cell.turns + 1) | 0
    observer.sampled(cell, method, call.sender, core.platform.now() - startedAt, 1)
    return outcome
  }
  #call(call: Call, at: Moment): Outcome {
    const { method, args } = call
    return this.#turn(call, at, ctx => {
      const { core, cell, behavior } = this.#recording
      const { methods, protocol } = cell.loaded!
      const name = handlerIn(method)
      if (Object.hasOwn(behavior.handlers, name)) {
        const id = hasCaller(method) ? core.platform.methods.intern(method) : protocol.methods.get(name)!
        return methods[id]!.handler(ctx, ...args)
      }
      const builtIn = core.feeds.methods.find(candidate => candidate.name === method)
      if (builtIn === undefined) throw core.failures.unknownMethod(cell.address, name)
      return builtIn.handler(ctx, ...args)
    })
  }
  /** True if the behavior declares this handler `readonly`. */
  isReadonly(handler: string): boolean {
    return this.#recording.isReadonly(handler)
  }

  // ── timers and watches ────────────────────────────────────────────────────────────────────────────────────────

  /** The time of the actor's next timer, in ms since 1970, or Infinity if no timer is set. */
  get due(): number {
    let due = Infinity
    for (const timer of this.#recording.timers.values()) due = Math.min(due, timer.due)
    return due
  }
  /** Call it when you set the clock of later turns forward by `ms`. Timers and `ctx.elapsed()` then ignore the jump. */
  shiftTime(ms: number): void {
    const { timers } = this.#recording
    for (const [number, timer] of timers) timers.set(number, { ...timer, due: timer.due + ms })
    this.#recording.origin += ms
  }
  /** Runs the timers that are due, each in its own turn. */
  fire(at: Moment): Outcome[] {
    const { timers } = this.#recording
    const due = [...timers].filter(([, timer]) => timer.due <= at.time).sort(([a, x], [b, y]) => x.due - y.due || a - b)
    return due.flatMap(([number, timer]) => {
      if (!timers.has(number)) return [] // an earlier timer's turn has cancelled it
      const { method, args, period } = timer
      if (period === undefined) timers.delete(number)
      else timers.set(number, { ...timer, due: nextPeriod(timer.due, period, at.time) })
      return this.call({ method, args: this.#copy(args), asked: false }, { time: at.time, seed: at.seed + number })
    })
  }
  /** The refs of the actors that this actor watches. */
  get watched(): AnyRef[] {
    return Array.from(this.#recording.watches.values(), ({ ref }) => ref.bound(undefined))
  }
  /** Runs the turn for the end of the actor `id`. Returns undefined if that actor is no longer watched. */
  ended(id: string, how: unknown, at: Moment): Outcome | undefined {
    const { watches } = this.#recording
    const watch = watches.get(id as ActorId)
    if (watch === undefined) return undefined
    watches.delete(id as ActorId)
    return this.call({ method: watch.method, args: [...this.#copy(watch.args), how], asked: false }, at)
  }
  /**
   * The handlers that the actor's timers and watches call but the behavior lacks. A restored snapshot can cause this.
   */
  get missingHandlers(): string[] {
    const { timers, watches } = this.#recording
    const called = [...timers.values(), ...watches.values()].map(({ method }) => method)
    return [...new Set(called)].filter(method => !this.#recording.hasHandler(method))
  }

  // ── snapshots ─────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Returns the actor's complete state, valid until its next turn. Serialize it at once with `seal`, and pass the
   * deserialized value to `restore`. Throws NotSendable if a restored state would act differently.
   */
  snapshot(): unknown {
    const { cell } = this.#recording
    const { feed } = cell.extra!
    const plain: RecordedSnapshotWire = { ...this.#plain(), ...(feed !== undefined && { feed: feed.data() }) }
    const shape = shapeOfState(cell)
    // Record which objects have no prototype, including those that the behavior's `snapshot` hook has returned.
    const bare = [...objectsIn(plain.state)].filter(one => isRecord(one) && Object.getPrototypeOf(one) === null)
    const deleted = this.#addedFields.deletedFieldsIn(plain.state)
    return {
      ...plain,
      ...shape,
      ...(bare.length > 0 && { bare }),
      ...((shape?.getters !== undefined || this.#initArgumentSize === 'small') && { init: cell.init }),
      ...(deleted.length > 0 && { deleted }),
    }
  }
  #plain(): Omit<RecordedSnapshotWire, 'feed'> {
    const { cell, behavior, timers, watches, made, origin, recoveredAt, restoredAt } = this.#recording
    return {
      state: plainOf(behavior, cell.state),
      timers: [...timers],
      watches: [...watches.values()],
      made,
      origin,
      ...(recoveredAt !== undefined && { recoveredAt }),
      ...(restoredAt !== undefined && { restoredAt }),
    }
  }
  /** The version of the actor's behavior. Store it with each snapshot. */
  get version(): number {
    return this.#recording.behavior.version
  }
  /**
   * Restores a snapshot that was made by `version` of the behavior, and takes ownership of it. State of an older version
   * goes through the `upgrade` hook, if the behavior has one. Throws for a newer version, and if a hook throws.
   */
  restore(snapshot: unknown, version: number = this.version): void {
    const wire = snapshot as RecordedSnapshotWire
    const { state, timers, watches, made, origin, feed, recoveredAt, restoredAt } = wire
    const recording = this.#recording
    const { core, cell } = recording
    if ('init' in wire) this.#setInit(wire.init)
    cell.state = restoreGettersAndPrototypes(wire, () => this.#stateFrom(state, version), initialStateFactoryOf(cell))
    // Like `state()`, the hooks `upgrade` and `restore` may return part of a module constant, which must be copied.
    if (version < this.version || recording.behavior.restore !== undefined) unshareInitialState(cell)
    this.#findAddedFields(this.#createPlainInitialState, wire.deleted ?? [])
    recording.timers.clear()
    recording.watches.clear()
    for (const [number, timer] of timers) recording.timers.set(number, timer)
    for (const watch of watches) recording.watches.set(watch.ref.id, watch)
    Object.assign(recording, { made, origin, recoveredAt, restoredAt })
    cell.extra!.feed = undefined
    if (feed !== undefined) core.feeds.take(cell, [feed as never, []], false)
  }
  #stateFrom(plain: unknown, from: number): unknown {
    const { name, version, upgrade } = this.#recording.behavior
    if (from > version)
      throw new InvalidCall(
        `it was written by version ${from} of '${name}', and this node runs version ${version}. State does not go back to older code: run version ${from} or later`,
      )
    return stateFrom(this.#recording.cell.loaded!, { version: upgrade === undefined ? version : from }, plain)
  }

  // ── fields that `state()` has gained ──────────────────────────────────────────────────────────────────────────

  /** The fields that the restored state lacks. Pass them to `fill` on all replicas, before the next call. */
  get missingDefaults(): readonly (readonly [path: readonly string[], value: unknown])[] {
    return this.#addedFields.defaults
  }
  /** Set if a new state field needs the unknown init argument: the reason why no handler may change the state yet. */
  get missingInitArgumentReason(): string | undefined {
    const [path] = this.#addedFields.fieldsWithoutDefault
    if (path === undefined) return undefined
    return `its data lacks ${formatPath(path)}, and the init from which state() makes the default. Spawn it again with its init. A key gets that with the first call after the nodes have restarted`
  }
  /** Gives the fields that the state lacks their default values. Throws if a hook throws. */
  fill(defaults: readonly (readonly [path: readonly string[], value: unknown])[]): void {
    try {
      const wire = this.unseal(this.seal(this.snapshot())) as RecordedSnapshotWire
      for (const field of defaults) setIfAbsent(wire.state, field)
      this.restore(wire)
    } finally {
      this.#addedFields.forget(defaults)
    }
  }
  /** False after a restore from a snapshot that lacks the actor's init argument, until a later spawn supplies it. */
  get hasInit(): boolean {
    return this.#initArgumentSize !== 'unknown'
  }
  /** Supplies the init argument of a later spawn. It is used only if the restored snapshot had none. */
  setInitArgumentIfUnknown(init: unknown): void {
    if (this.#initArgumentSize !== 'unknown') return
    this.#setInit(init)
    this.#findAddedFields(this.#createPlainInitialState)
  }
  #setInit(init: unknown): void {
    this.#recording.cell.init = init
    this.#initArgumentSize = this.seal(init).bytes.length > MAX_STORED_INIT_ARGUMENT_BYTES ? 'large' : 'small'
  }
  #findAddedFields(newState: () => unknown, deleted?: readonly FieldPath[]): void {
    const { cell, behavior } = this.#recording
    const state = (): unknown => plainOf(behavior, cell.state)
    this.#addedFields.compare(state, newState, this.#copy, deleted)
    if (!this.hasInit)
      this.#addedFields.findNewFieldsUsingFakeInitArg(state, init => plainOf(behavior, behavior.state(init as never)))
  }
  readonly #createPlainInitialState = (): unknown => {
    const { cell, behavior } = this.#recording
    return plainOf(
      behavior,
      this.#initArgumentSize === 'unknown'
        ? behavior.state(UNKNOWN_INIT_ARG_PLACEHOLDER as never)
        : initialStateFactoryOf(cell)(),
    )
  }

  // ── hashes, which replicas compare ────────────────────────────────────────────────────────────────────────────

  /**
   * Returns a 32-bit hash of a call's answer and effects, by which replicas detect divergence. Log lines do not count.
   * It is the same on all nodes, and in all releases.
   */
  hashOutcome({ answer, wanted }: Outcome): number {
    const hasher = new ValueHasher(this.#recording.core)
    let hash = 'value' in answer ? hasher.hash(answer.value) : hasher.hash(answer)
    for (const effect of wanted) {
      if (effect.do === 'log') continue
      // Hash only the method of a built-in message: it carries packed values, whose bytes differ between threads.
      const isBuiltIn = effect.do === 'tell' && effect.method.startsWith('~') && !hasCaller(effect.method)
      hash = mix(hash, hasher.hash(isBuiltIn ? effect.method : effect))
    }
    return hash
  }
  /**
   * A 32-bit hash of the actor's state, timers, watches and latest events. `size` is the number of values hashed, as a
   * measure of the cost.
   */
  hashState(): { readonly hash: number; readonly size: number } {
    const { state, timers, watches } = this.#plain()
    const { last = 0, kept = [] } = (this.#recording.cell.extra!.feed as Feed | undefined)?.history ?? {}
    const hasher = new ValueHasher(this.#recording.core, this.#stateStrings)
    const hash = hasher.hash([state, timers, watches, last, kept.slice(-HASHED_EVENTS)])
    this.#stateStrings = hasher.strings!
    return { hash, size: hasher.size }
  }
  /** True if `upgrade` from the version `from` would leave the current state unchanged. Throws if a hook throws. */
  survivesUpgrade(from: number): boolean {
    const { core, behavior } = this.#recording
    const { state } = this.#plain()
    const upgraded = plainOf(behavior, this.#stateFrom(this.#copy(state), from))
    return new ValueHasher(core).hash(upgraded) === new ValueHasher(core).hash(state)
  }

  // ── what a turn does ──────────────────────────────────────────────────────────────────────────────────────────

  #turn(call: Call, at: Moment, run: (ctx: Context) => unknown): Outcome {
    const recording = this.#recording
    const { core } = recording
    recording.effects = []
    const ctx = recordingContext(recording, call, at)
    const method = handlerIn(call.method)
    let answer: Answered
    let failure: Outcome['failure']
    let hasReturned = false
    try {
      let value = this.#withDeterministicTimeAndRandom(at, () => run(ctx))
      if (value instanceof Settled) value = value.value
      if (isPromise(value)) {
        Promise.resolve(value).catch(() => {}) // avoid an unhandled rejection
        throw recording.refused(`${method} returned a promise`, 'its handlers must be synchronous')
      }
      hasReturned = true
      answer =
        value instanceof DeferredReply
          ? { late: DeferredReply.parts(value)[1] }
          : { value: core.copyFor(value, undefined, `the reply of ${method}`) }
    } catch (thrown) {
      const error = toRefusal(thrown)
      answer = { error: this.#failure(error, method) }
      if (error instanceof UnknownMethod && !recording.hasHandler(method)) failure = { kind: 'unknown' }
      // A reply that cannot be serialized is not a fault: an ask gets the error, and a tell ignores it.
      else if (!hasReturned && !(error instanceof Refusal))
        failure = { kind: 'fault', error: core.failures.portable(error) }
    }
    // Without its last argument, as in the logs of release 0.4, a follower's request counts as a change.
    this.#notifySubscribers(answer, this.isReadonly(method) || (method === FOLLOW && call.args[3] === true))
    ctx.end()
    return { handler: method, answer, wanted: recording.effects, failure }
  }
  #withDeterministicTimeAndRandom({ time, seed }: Moment, run: () => unknown): unknown {
    const globals = this.#globals
    return globals === undefined
      ? run()
      : globals.during(new ReplicatedTimeAndRandom(globals, this.#recording, time, seed), run)
  }
  #notifySubscribers(answer: Answered, isReadonly: boolean): void {
    const { feed } = this.#recording.cell.extra!
    if (feed === undefined) return
    if ('error' in answer && !(answer.error instanceof Refusal)) return feed.discard()
    void feed.store(undefined)
    feed.commit(undefined, isReadonly)
    feed.publish()
  }
  #failure(error: unknown, method: string): TroupeError {
    const { failures } = this.#recording.core
    const { address } = this.#recording.cell
    if (error instanceof Refusal) return failures.refusal(error, address, method)
    return error instanceof NotDeterministic || error instanceof UnknownMethod
      ? error
      : failures.fault(error, address, method)
  }
  /** Copies a value for the actor's turns. */
  readonly #copy = <T>(value: T): T => this.#recording.core.copyFor(value, this.#recording.cell) as T
}

function setIfAbsent(state: unknown, [path, value]: FieldDefault): void {
  const holder = valueAt(state, path.slice(0, -1))
  if (isRecord(holder) && !Object.hasOwn(holder, path.at(-1)!)) setField(holder, path.at(-1)!, value)
}

/**
 * Returns the time, by `ctx.now()`, at which the calling actor's replicated group was last restored, or recovered from
 * one disk. The state may lack the last changes before that time. Returns undefined if there was no recovery, or the actor is not
 * replicated.
 */
export function recoveredAt(ctx: Sends): number | undefined {
  const recorded = receiver(ctx).cell?.extra?.recorded
  return recorded instanceof Recording ? recorded.recoveredAt : undefined
}
/**
 * Like `recoveredAt`, but counts only restores, and only those on nodes of 0.5.0 or later. For a behavior with the trait
 * `grantsLeases`, the nodes have checked that their clocks are not behind the backup.
 */
export function restoredAt(ctx: Sends): number | undefined {
  const recorded = receiver(ctx).cell?.extra?.recorded
  return recorded instanceof Recording ? recorded.restoredAt : undefined
}
