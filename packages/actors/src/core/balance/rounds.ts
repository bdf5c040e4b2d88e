// Runs the balancing rounds on the main thread: collects each thread's samples (sampling.ts), calls the policy, and
// starts the moves that it returns.
//
// Invariants:
// - Only one round runs at a time. A thread that does not answer in time counts as busy, and accepts no actors.
// - An actor that is moving is not moved again. A round never exceeds its limit of moves, whatever the policy returns.
// - A policy that throws or an actor that cannot move causes an event, and the next round still runs.
import type { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import type { ActorLoad, BalanceMove, BalanceView, Talk, ThreadLoad } from './policy.ts'
import { type ActorId, ActorStopped, InvalidCall, describeValue, isLoss, MoveFailed, SystemClosed } from '../errors.ts'
import { HEAP_MARKS } from '../heap-marks.ts'
import { announce } from './eager.ts'
import { sample, type Sample } from './sampling.ts'
import type { BalanceThread } from './thread.ts'
import type { BalanceSettings } from './options.ts'

/** The fraction of a balancing round for which the main thread waits for the threads' load samples. */
const ANSWER_FRACTION = 0.25

/** Starts balancing on the system's main thread. Balancing ends when the system closes. */
export function startBalancing(core: BalanceThread, settings: BalanceSettings): void {
  new Balancing(core, settings).begin()
}

class Balancing {
  readonly #core: BalanceThread
  readonly #settings: BalanceSettings
  /** Each thread's sample for the current round. */
  readonly #samples = new Map<number, Sample>()
  /** The threads that still owe the balancer a load report. They are not asked again until they answer. */
  readonly #asked = new Set<number>()
  readonly #moving = new Set<ActorId>()
  /**
   * The new thread of each recently moved actor. It overrides the possibly stale location in other threads' samples.
   */
  #moved = new Map<ActorId, number>()
  #memory: unknown = undefined

  constructor(core: BalanceThread, settings: BalanceSettings) {
    this.#core = core
    this.#settings = settings
  }

  begin(): void {
    this.#startEager()
    this.#core.later(this.#settings.every, this.#startRound)
  }
  /**
   * Tells all threads to also move actors on their own between rounds, if there are at least two worker threads. Each
   * round repeats this, to reach replacement threads.
   */
  #startEager(): void {
    if (this.#settings.eager && this.#core.platform.threads > 2) announce(this.#core, ['start'])
  }

  /** Starts a round by requesting samples from all threads. */
  readonly #startRound = (): void => {
    const core = this.#core
    if (core.phase.isStoppingAll) return
    this.#startEager()
    this.#samples.clear()
    this.#samples.set(core.platform.thread, sample(core))
    for (const thread of core.others()) {
      if (this.#asked.has(thread)) continue
      this.#asked.add(thread)
      core.calls.ask(thread, 'sample', []).then(
        found => {
          this.#asked.delete(thread)
          this.#samples.set(thread, found as Sample)
        },
        () => void this.#asked.delete(thread), // the thread has ended
      )
    }
    core.later(this.#settings.every * ANSWER_FRACTION, this.#decide)
  }

  readonly #decide = (): void => {
    const core = this.#core
    if (core.phase.isStoppingAll) return
    try {
      const snapshot = this.#buildView()
      const { moves, memory } = this.#settings.policy(snapshot.view, this.#memory, core.platform.now())
      this.#memory = memory
      for (const move of moves.slice(0, this.#settings.moves)) this.#carryOut(move, snapshot.addresses)
    } catch (error) {
      core.emit('balanceFailed', { error: core.failures.portable(error) })
    }
    core.later(this.#settings.every * (1 - ANSWER_FRACTION), this.#startRound)
  }

  // ── the policy's input ──────────────────────────────────────────────────────────────────────────────────────

  #buildView(): { view: BalanceView; addresses: Map<ActorId, Address> } {
    const core = this.#core
    const actors = new Map<ActorId, ActorLoad>()
    const addresses = new Map<ActorId, Address>()
    const addActor = (
      { id: actor, address }: ActorRef,
      thread: number,
      cost: number,
      movable: boolean,
      unlistedRate = 0,
    ): void => {
      if (actors.has(actor)) return
      actors.set(actor, { actor, thread, cost, movable, unlistedRate })
      addresses.set(actor, address)
    }
    for (const [thread, { loads }] of this.#samples) {
      for (const [ref, cost, movable, unlistedRate] of loads) addActor(ref, thread, cost, movable, unlistedRate)
    }
    const talks = new Map<string, Talk>()
    for (const [thread, sample] of this.#samples) {
      for (const [to, from, rate, at] of sample.talks) {
        addActor(to, thread, 0, false)
        addActor(from, this.#moved.get(from.id) ?? at, 0, false)
        const between: [ActorId, ActorId] = to.id < from.id ? [to.id, from.id] : [from.id, to.id]
        const key = between.join(' ')
        talks.set(key, { between, rate: (talks.get(key)?.rate ?? 0) + rate })
      }
    }
    this.#moved = new Map([...this.#moved].filter(([actor]) => actors.has(actor)))
    const threads = [core.platform.thread, ...core.others()].map(thread => this.#threadLoad(thread))
    return { view: { threads, actors: [...actors.values()], talks: [...talks.values()] }, addresses }
  }

  #threadLoad(thread: number): ThreadLoad {
    const sample = this.#samples.get(thread)
    if (sample === undefined) return { thread, busy: 1, turns: 0, actors: 0, heap: 0, takes: false }
    const { busy, turns, heap, actors } = sample
    const { platform } = this.#core
    // A thread that an upgrade has replaced is about to end.
    const takes = thread !== platform.thread && platform.current(thread) === thread && heap <= HEAP_MARKS.warning
    return { thread, busy, turns, heap, actors, takes }
  }

  // ── the policy's moves ──────────────────────────────────────────────────────────────────────────────────────

  #carryOut({ actor, to }: BalanceMove, addresses: ReadonlyMap<ActorId, Address>): void {
    const core = this.#core
    const address = addresses.get(actor)
    if (address === undefined)
      throw new InvalidCall(
        `balance: the policy wants to move ${describeValue(actor)}, which is not an actor that it was shown`,
      )
    if (to !== core.platform.thread && !core.others().includes(to)) {
      throw new InvalidCall(
        `balance: the policy wants to move ${actor} to ${describeValue(to)}, which is not a running thread`,
      )
    }
    if (this.#moving.has(actor)) return
    this.#moving.add(actor)
    core.calls.shift(address, to, core.platform.now() + core.limits.askDeadline).then(
      () => {
        this.#moving.delete(actor)
        this.#moved.set(actor, to)
      },
      (error: unknown) => {
        this.#moving.delete(actor)
        if (!isExpectedFailure(error))
          core.emit('moveFailed', { actor, to: { thread: to }, error: core.failures.portable(error) })
      },
    )
  }
}

/** True for failures that need no report: the actor or thread has ended, the actor is pinned, or the move timed out. */
function isExpectedFailure(error: unknown): boolean {
  if (error instanceof MoveFailed) return error.why === 'gone' || error.why === 'pinned' || error.why === 'late'
  return error instanceof ActorStopped || isLoss(error) || error instanceof SystemClosed
}
