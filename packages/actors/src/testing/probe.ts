// `probe(behavior, init)` runs one actor without a system. Its handlers run inline on the real core, and its outgoing
// messages are recorded instead of sent.
//
// Invariants:
// - The synchronous part of a handler runs before `tell` or `ask` returns. Time passes only in `advance`.
// - Children never run. Messages to them are in `sent`, and asks are rejected: use a `stub` to get answers.
// - Goroutines run inline too, whatever their placement.
// - A fault that no ask has reported is thrown by the call that caused it, or by the next `advance`.
import { setImmediate } from 'node:timers'
import { ActorRef } from '../core/actors/ref.ts'
import { Address } from '../core/actors/address.ts'
import type { LiveActor } from '../core/actors/live-actor.ts'
import type { Asker } from '../core/actors/ask.ts'
import { argumentList } from '../core/actors/caller.ts'
import { type BehaviorValue, source } from '../core/behaviors/definition.ts'
import { toRefusal } from '../core/values/declared-refusals.ts'
import { Cell } from '../core/turns/cell.ts'
import { Channel as End } from '../core/channels/ends.ts'
import { Core } from '../core/thread/core.ts'
import { type ActorId, ActorStopped, InvalidCall, Refusal } from '../core/errors.ts'
import type { From } from '../core/actors/ask.ts'
import { defaultLimits } from '../core/platform.ts'
import { Spawning, type SpawnOptions } from '../core/context/spawn.ts'
import type { StartedGoroutine } from '../core/goroutines/thread.ts'
import type { Behavior, StateOf } from '../api/behavior.ts'
import type { Channel, ChannelOptions } from '../api/channel.ts'
import type { Asks, ProtocolOf, Tells } from '../api/ref.ts'
import { nextEventLoopTurn, NotSimulated } from './simulation/scheduler.ts'
import { ProbePlatform, OTHER_THREAD, type Fault, PROBE_THREAD } from './probe-platform.ts'
import type { Recorder } from './stub.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT, ONE_ARGUMENT } from '../core/frames/message.ts'

/** An actor under test. */
export interface Probe<B> {
  /** Calls a handler, and gives the reply, as a ref would. */
  readonly ask: Asks<ProtocolOf<B>>
  /** Calls a handler. Throws what the handler throws, unless that is a Refusal. */
  readonly tell: Tells<ProtocolOf<B>>
  /** The live state. You can read and change it. */
  readonly state: StateOf<B>
  /** The messages that the actor has sent to other actors, oldest first. A test may empty the list. */
  readonly sent: Sent[]
  /**
   * Makes a channel between the test and the actor. Pass it, or an end of it, as an argument or in the state. Throws
   * InvalidCall if an option is wrong.
   */
  channel<T>(options?: ChannelOptions): Channel<T>
  /** Moves the clock forward. Timers that come due run, and turns that were waiting for them continue. */
  advance(ms: number): Promise<void>
}
/** A message that a probed actor has sent: `to`, `method` and `args`. */
export interface Sent {
  readonly to: ActorId
  readonly method: string
  readonly args: readonly unknown[]
}

/**
 * The limit of scheduler runs before yielding to the event loop, so that an endless loop cannot block the test's
 * timeout.
 */
const MAX_INLINE_RUNS = 10_000

/**
 * Runs one actor without a system: `const p = probe(counter, 5)`. Its handlers run at once, in the test itself. A fault
 * rejects the ask that caused it, and other faults are thrown by `tell` or the next `advance`. Asks to a child reject,
 * and `lookup` finds nothing. `ctx.now()` starts at 2001-01-01.
 */
export function probe<I extends unknown[], S, H>(b: Behavior<I, S, H>, ...init: I): Probe<Behavior<I, S, H>> {
  return new ActorProbe(b as unknown as BehaviorValue, init[0]) as unknown as Probe<Behavior<I, S, H>>
}

class ActorProbe {
  readonly ask: object
  readonly tell: object
  readonly sent: Sent[] = []
  readonly #platform: ProbePlatform
  readonly #core: ProbeCore
  readonly #cell: Cell

  constructor(behavior: BehaviorValue, init: unknown) {
    this.#platform = new ProbePlatform()
    const core = new ProbeCore(this.#platform, this.sent)
    this.#core = core
    this.#platform.core = core
    const address = core.spawning.probed(behavior, init)
    this.#cell = core.directory.at(address)!
    core.runInPlace()
    core.throwFault()
    const ref = new ActorRef(address, undefined)
    this.ask = ref.ask
    this.tell = ref.tell
  }

  /** For `stubResource`. */
  get platform(): ProbePlatform {
    return this.#platform
  }

  get state(): unknown {
    const { status, address, loaded } = this.#cell
    let { state } = this.#cell
    if (status === 'stopped')
      throw new ActorStopped(`${address.id} has stopped: it has no state`, { actor: address.id })
    if (status === 'waiting') {
      throw new InvalidCall(`${address.id} has had a fault and waits for its restart: advance(ms) lets time pass`)
    }
    // For a wrapped behavior, return the innermost state, as the type promises.
    for (let from = loaded!.behavior[source]; 'inner' in from; from = from.inner)
      state = (state as { inner: unknown }).inner
    return state
  }

  channel(options?: ChannelOptions): End {
    return new End(this.#core.channels.make(options), undefined)
  }

  async advance(ms: number): Promise<void> {
    if (!(ms >= 0 && ms < Infinity)) throw new InvalidCall(`advance(${ms}): pass a number of ms, 0 or more`)
    const platform = this.#platform
    const until = platform.time + ms
    await nextEventLoopTurn()
    while (platform.due <= until) {
      platform.time = Math.max(platform.time, platform.due)
      platform.due = Infinity
      this.#core.timers.advance()
      this.#core.runInPlace()
      await nextEventLoopTurn()
    }
    platform.time = until
    this.#core.throwFault()
  }
}

class ProbeCore extends Core implements Recorder {
  override readonly spawning: ProbeSpawning
  readonly #sent: Sent[]
  readonly #platform: ProbePlatform
  /** The faults that have not yet been reported to the test. */
  readonly faults: Fault[] = []

  constructor(platform: ProbePlatform, sent: Sent[]) {
    super(platform, defaultLimits)
    this.#platform = platform
    this.#sent = sent
    this.spawning = new ProbeSpawning(this)
  }

  record(to: ActorId, method: string, args: readonly unknown[]): void {
    this.#sent.push({ to, method, args })
  }

  override tell(to: Address, owner: Cell | undefined, method: number, shape: number, argument: unknown): void {
    if (to.home === OTHER_THREAD) return this.#send(to, method, shape, argument)
    super.tell(to, owner, method, shape, argument)
    if (owner !== undefined) return
    const before = this.faults.length
    this.runInPlace()
    this.throwFault(before)
  }

  override async ask(ref: ActorRef, method: number, name: string, shape: number, argument: unknown): Promise<unknown> {
    const { address: to, owner } = ref
    if (to.home === OTHER_THREAD) {
      this.#send(to, method, shape, argument)
      throw unanswered(to, name)
    }
    const reply = super.ask(ref, method, name, shape, argument)
    if (owner !== undefined) return await reply
    this.runInPlace()
    try {
      return await reply
    } catch (error) {
      const reported = this.faults.findIndex(fault => fault.method === name)
      if (reported >= 0 && !(toRefusal(error) instanceof Refusal)) this.faults.splice(reported, 1)
      throw error
    }
  }
  override forward(to: Address, owner: Cell, head: number, from: From, argument: unknown): void {
    if (to.home !== OTHER_THREAD) return super.forward(to, owner, head, from, argument)
    const method = head >> METHOD_SHIFT
    this.#send(to, method, head & (ONE_ARGUMENT | MANY_ARGUMENTS), argument)
    if ((head & ASKED) !== 0) (from as Asker).fail(unanswered(to, this.platform.methods.text(method)))
  }
  override stop(address: Address, drain: boolean): Promise<void> {
    return address.home === OTHER_THREAD ? Promise.resolve() : super.stop(address, drain)
  }
  override ready(address: Address, owner: LiveActor | undefined, key?: string): Promise<void> {
    return address.home === OTHER_THREAD ? Promise.resolve() : super.ready(address, owner, key)
  }

  #send(to: Address, method: number, shape: number, argument: unknown): void {
    const name = this.platform.methods.text(method)
    const args = argumentList(shape, argument)
    const root = `${to.protocol.name}.${name}: arguments`
    this.record(to.id, name, this.copyFor(args, this, root) as unknown[])
  }

  /** Runs all turns that are ready, synchronously. */
  runInPlace(): void {
    if (this.scheduler.running) return
    for (let left = MAX_INLINE_RUNS; left > 0; left--) if (!this.scheduler.run(this.#platform.time)) return
    setImmediate(() => this.runInPlace())
  }
  throwFault(at = 0): void {
    const [fault] = this.faults.splice(at, 1)
    if (fault !== undefined) throw fault.error as Error
  }
}

function unanswered({ id }: Address, method: string): NotSimulated {
  const text = `${id}.${method}: a child of a probed actor is only recorded and answers nothing; use a stub, or simulate()`
  return new NotSimulated(text, { actor: id, method })
}

/** Places children on the imaginary other thread, so that they never run. */
class ProbeSpawning extends Spawning {
  readonly #core: Core
  constructor(core: Core) {
    super(core)
    this.#core = core
  }
  /** Spawns the probed actor as a child of a dummy cell, because spawning a child reports errors synchronously. */
  probed(behavior: BehaviorValue, init: unknown): Address {
    const test = new Address(this.#core.behaviors.none, PROBE_THREAD, OTHER_THREAD, 1)
    return super.child(new Cell(this.#core, test, 'running', undefined, undefined), behavior, init, {})
  }
  override child(parent: Cell, behavior: BehaviorValue, init: unknown, options: SpawnOptions): Address {
    return super.child(parent, behavior, init, { ...options, on: { thread: OTHER_THREAD } })
  }
  override goroutine(...[by, behavior, init, options]: Parameters<Spawning['goroutine']>): StartedGoroutine {
    return super.goroutine(by, behavior, init, { ...options, on: { thread: PROBE_THREAD } })
  }
  protected override checkDefined(): void {}
}
