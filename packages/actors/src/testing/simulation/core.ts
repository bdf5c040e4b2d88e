// The core of a simulated thread. It is the real core, except that it tracks the promises that it returns to users
// (waiting.ts), runs each actor's handlers in their own scope, and reports what the user's actors do (story.ts).
//
// A behavior's source also carries a number, so that other simulated threads find even a behavior that was defined
// inside a test, or twice under one name.
//
// Invariant: this core refuses everything that the real core refuses.
import { copySchemas } from '../../api/takes.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import type { Address } from '../../core/actors/address.ts'
import type { LiveActor } from '../../core/actors/live-actor.ts'
import { type BehaviorValue, body, defined, remake, type Source, source } from '../../core/behaviors/definition.ts'
import { handlerIn, hasCaller, ONCE } from '../../core/behaviors/built-in.ts'
import { Channels } from '../../core/channels/channels.ts'
import type { HeldValue } from '../../core/channels/value.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { Context } from '../../core/context/context.ts'
import { balancePart } from '../../core/thread/balance-part.ts'
import { clusterPart } from '../../core/thread/cluster-part.ts'
import { Core } from '../../core/thread/core.ts'
import { GoContext } from '../../core/context/go-context.ts'
import { SystemClosed } from '../../core/errors.ts'
import type { SystemLimits } from '../../core/platform.ts'
import { type RootSpawnOptions, Spawning, type SpawnOptions } from '../../core/context/spawn.ts'
import type { StartedGoroutine } from '../../core/goroutines/thread.ts'
import type { Turn } from '../../core/turns/turn.ts'
import { brief, isUsersActor, placeOf } from './story.ts'
import type { SimThread } from './thread.ts'
import { currentScope, WaitScope, trackWait, within } from './waiting.ts'

export class SimCore extends Core {
  override readonly spawning: Spawning
  override readonly channels: Channels
  readonly #thread: SimThread

  constructor(thread: SimThread, limits: SystemLimits) {
    super(thread, { ...limits, readonlyChecks: 'all' })
    this.#thread = thread
    this.spawning = new SimSpawning(this, thread)
    this.channels = new SimChannels(this)
    this.install(balancePart)
    if (this.platform.node !== undefined) this.install(clusterPart)
  }
  override emit(event: string, data: unknown): void {
    this.#thread.world.scheduler.story.event(this.#thread, event, data)
    super.emit(event, data)
  }
  override left(cell: Cell, to: number): void {
    const { story } = this.#thread.world.scheduler
    if (isUsersActor(cell.address)) story.about(cell, '»', `moves to thread ${placeOf(this, to)}`)
    super.left(cell, to)
  }
  override removed(cell: Cell): void {
    const { story, disturber } = this.#thread.world.scheduler
    if (disturber?.evicting.has(cell) === true) story.about(cell, '»', 'is evicted')
    else if (isUsersActor(cell.address) && cell.extra?.run === undefined && !this.phase.isStoppingAll)
      story.about(cell, ' ', 'stops')
    super.removed(cell)
  }
  override ask(ref: ActorRef, method: number, name: string, shape: number, argument: unknown): Promise<unknown> {
    // The test stands outside a process that has crashed, and must not wait for it.
    if (this.phase.isClosed && (this.platform as SimThread).state === 'lost' && currentScope()?.cell === undefined)
      return Promise.reject(new SystemClosed(`${name}: the simulated process has crashed`, { ran: 'no' }))
    return trackWait(`${ref.id}.${name}`, super.ask(ref, method, name, shape, argument))
  }
  override noted<T>(promise: Promise<T>, what: string): Promise<T> {
    return trackWait(what, promise)
  }
  override stop(address: Address, drain: boolean, by?: LiveActor): Promise<void> {
    return trackWait(`the end of ${address.id}`, super.stop(address, drain, by))
  }
  override move(address: Address, to: number, within?: number): Promise<void> {
    return trackWait(`the move of ${address.id}`, super.move(address, to, within))
  }
  override ready(address: Address, owner: LiveActor | undefined, key?: string): Promise<void> {
    return trackWait(`room in the mailbox of ${address.id}`, super.ready(address, owner, key))
  }
}

class SimChannels extends Channels {
  override take(value: HeldValue, owner: Cell | undefined): unknown {
    const received = super.take(value, owner)
    const thread = this.core.platform as SimThread
    if (owner !== undefined && !isUsersActor(owner.address)) return received
    const { story, disturber } = thread.world.scheduler
    if (owner !== undefined) story.about(owner, ' ', `receives ${brief(received)}`)
    disturber?.noteActivity(thread)
    return received
  }
}

class SimSpawning extends Spawning {
  readonly #core: Core
  readonly #thread: SimThread
  readonly #behaviors: SimBehaviors
  constructor(core: Core, thread: SimThread) {
    super(core)
    this.#core = core
    this.#thread = thread
    this.#behaviors = thread.world.behaviors
  }
  override child(parent: Cell, behavior: BehaviorValue, init: unknown, options: SpawnOptions): Address {
    const keepsVersion = parent.extra?.handover !== undefined
    const simulated = keepsVersion ? this.#behaviors.simulated(behavior) : this.#simulated(behavior)
    const address = super.child(parent, simulated, init, options)
    if (isUsersActor(parent.address)) this.#thread.world.scheduler.disturber?.noteSpawn(this.#thread, address, options)
    return address
  }
  override root(behavior: BehaviorValue, init: unknown, options: RootSpawnOptions, isHost?: boolean): Promise<Address> {
    const { disturber } = this.#thread.world.scheduler
    const start = (how: RootSpawnOptions): Promise<Address> => super.root(this.#simulated(behavior), init, how, isHost)
    const isUsers = disturber !== undefined && isHost !== true && isUsersActor({ protocol: String(behavior?.name) })
    const started = isUsers ? disturber.spawn(this.#thread, options, start) : start(options)
    return trackWait(`the start of '${String(behavior?.name)}'`, started)
  }
  override goroutine(...[by, behavior, ...rest]: Parameters<Spawning['goroutine']>): StartedGoroutine {
    return super.goroutine(by, this.#simulated(behavior), ...rest)
  }
  #simulated<B extends BehaviorValue>(behavior: B): B {
    return this.#behaviors.simulated(this.#core.upgrades.newest(behavior))
  }
  /** Skips the check for a module-level definition, because simulated threads find a behavior by its number. */
  protected override checkDefined(): void {}
}

type NumberedSource = Source & { readonly number: number }

/** The registry of the behaviors that a simulation has used. */
export class SimBehaviors {
  readonly #byNumber: BehaviorValue[] = []
  readonly #instrumented = new Map<BehaviorValue, BehaviorValue>()
  readonly #scopes = new WeakMap<Cell, WaitScope>()
  /** The turns whose handlers have returned a promise. Ended turns are removed lazily. */
  readonly open = new Set<Turn>()
  /** This node's own code for actors that come from other nodes, as in a rolling update. */
  readonly deployed: BehaviorValue[] = []
  readonly #findDeployed = (layer: Source): BehaviorValue | undefined =>
    this.deployed.find(behavior => namePath(behavior[source]) === namePath(layer))

  /** Returns the instrumented version of a behavior, which simulated threads run. */
  simulated<B extends BehaviorValue>(behavior: B): B {
    // Pass an invalid value through, so that the core refuses it.
    if (typeof behavior !== 'object' || behavior?.[source] === undefined) return behavior
    let instrumented = this.#instrumented.get(behavior)
    if (instrumented === undefined) {
      instrumented = this.#instrument(behavior, this.#byNumber.length)
      this.#byNumber.push(instrumented)
      this.#instrumented.set(behavior, instrumented).set(instrumented, instrumented)
    }
    return instrumented as B
  }

  numberOf(from: Source): number {
    // A behavior's source (the description by which threads load it) has no registry number if its wrappers were
    // reapplied after an upgrade, so register that behavior now.
    return (
      (from as Partial<NumberedSource>).number ??
      (this.simulated(defined(from, this.#findDeployed)!)[source] as NumberedSource).number
    )
  }
  /**
   * Loads a behavior for a thread from its source (the description that threads exchange). As on real threads, wrappers
   * are applied again there, so that refs in their options belong to that thread.
   */
  load(number: number, from: Source): BehaviorValue {
    const found = this.#byNumber[number]!
    const rewrapped = found[remake]?.(from)
    if (rewrapped === undefined) return found
    const instrumented = this.#instrument(rewrapped, number)
    this.#instrumented.set(rewrapped, instrumented).set(instrumented, instrumented)
    return instrumented
  }

  scopeOf(cell: Cell): WaitScope {
    let scope = this.#scopes.get(cell)
    if (scope === undefined) {
      this.#scopes.set(cell, (scope = new WaitScope(cell.core.platform as SimThread, cell)))
    }
    return scope
  }

  #instrument(behavior: BehaviorValue, number: number): BehaviorValue {
    const { started, stopping, [body]: run } = behavior
    const from: NumberedSource = { ...behavior[source], number }
    const handlers = Object.entries(behavior.handlers).map(([name, handler]) => [
      name,
      copySchemas(handler, (ctx: unknown, ...args: unknown[]) =>
        this.#call(cellOf(ctx), name, args, () => handler(ctx, ...args)),
      ),
    ])
    return {
      ...behavior,
      handlers: Object.fromEntries(handlers) as BehaviorValue['handlers'],
      ...(started && {
        started: (ctx, why, reason) => this.#started(from, cellOf(ctx), why, () => started(ctx, why, reason)),
      }),
      ...(stopping && { stopping: (ctx, why) => this.#turn(cellOf(ctx), () => stopping(ctx, why)) }),
      ...(run && {
        [body]: (ctx, ...args) => this.#call(GoContext.cellOf(ctx as GoContext), 'body', args, () => run(ctx, ...args)),
      }),
      [source]: from,
    }
  }

  /** Runs a handler or a goroutine. If it is the user's, the story and the disturber hear of it. */
  #call(cell: Cell, name: string, args: readonly unknown[], run: () => unknown): unknown {
    const thread = cell.core.platform as SimThread
    const [method, rest] = name === ONCE ? [String(args[1]), args.slice(2)] : [name, args]
    const handler = handlerIn(method)
    if (handler.startsWith('~') || !isUsersActor(cell.address)) return this.#turn(cell, run)
    const { story, disturber } = thread.world.scheduler
    disturber?.evicting.delete(cell)
    disturber?.noteActivity(thread)
    return this.#turn(cell, () => story.call(cell, handler, hasCaller(method) ? rest.slice(1) : rest, run))
  }
  /** Runs a `started` hook. The story leaves out that of a wrapper, which need not call the user's. */
  #started(from: Source, cell: Cell, why: string, run: () => unknown): unknown {
    if ('inner' in from || !isUsersActor(cell.address)) return this.#turn(cell, run)
    return this.#turn(cell, () =>
      (cell.core.platform as SimThread).world.scheduler.story.call(cell, 'started', [why], run),
    )
  }
  #turn(cell: Cell, run: () => unknown): unknown {
    const scope = this.scopeOf(cell)
    // A lost thread runs no more handlers, not even in the step in which it was lost.
    if (scope.thread.state === 'lost') return new Promise(() => {})
    const result = within(scope, run)
    const held = typeof (result as PromiseLike<unknown> | undefined | null)?.then === 'function'
    if (held && cell.turn !== undefined) this.open.add(cell.turn)
    return result
  }
}

const namePath = (from: Source): string => ('inner' in from ? `${from.name}(${namePath(from.inner)})` : from.name)
const cellOf = (ctx: unknown): Cell => (ctx as Context).self.owner as Cell
