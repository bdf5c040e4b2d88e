// The rounds of balancing, on the first thread: once in a while it asks all threads what they have found out about
// their actors (sampling.ts), lets the policy decide, and has the moves made that it wants.
//
// Invariants: one round at a time. A thread that does not answer within the round is taken for one that is busy and
// takes nobody. An actor that is on its way is not moved again; no more moves are asked for in a round than allowed,
// whatever the policy says. What goes wrong (a policy that throws, an actor that cannot move) is an event, and the next
// round comes anyway.
import type { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import {
  type ActorLoad,
  type BalanceMove,
  type BalancePolicy,
  balancePolicy,
  type BalanceView,
  type Talk,
  type ThreadLoad,
} from './policy.ts'
import { checkParts } from '../behaviors/definition.ts'
import { type ActorId, ActorStopped, InvalidCall, inWords, isLoss, MoveFailed, SystemClosed } from '../errors.ts'
import { announce } from './eager.ts'
import { sample, type Sample } from './sampling.ts'
import type { BalanceThread } from './thread.ts'

/** How a system balances itself: `createSystem({ balance })`. */
export interface BalanceOptions {
  /**
   * The time between two rounds, in ms. An actor moves when three rounds in a row have called for it.
   * @default 1,000
   */
  every?: number
  /** The largest number of moves in one round. @default 64 */
  moves?: number
  /** A function that decides which actors move. @default `balancePolicy()` */
  policy?: BalancePolicy
  /**
   * Whether threads also move actors between rounds, within milliseconds: those that compute to idle threads, and those
   * that talk to each other (docs/moving.md). No policy is asked about these moves, and `moves` does not limit them.
   * @default `true`, but `false` if you pass `policy` or `moves`
   */
  eager?: boolean
}

interface Settings {
  readonly every: number
  readonly moves: number
  readonly policy: BalancePolicy
  readonly eager: boolean
}

const EVERY = 1_000
const MOVES = 64
/** Rounds for which an actor stays after its first move. */
const RESTING = 8

/** The part of a round in which threads may answer. */
const ANSWERING = 0.25
/** A heap that is fuller takes no actors. */
const FULL_HEAP = 0.85

/** What was asked for by `createSystem({ balance })`; undefined is off. Throws InvalidCall. */
export function balanceSettings(call: string, given: 'off' | 'on' | BalanceOptions = 'off'): Settings | undefined {
  if (given === 'off') return undefined
  if (given !== 'on' && (typeof given !== 'object' || given === null)) {
    throw new InvalidCall(`${call}: balance is ${inWords(given)}; pass 'on', 'off', or { every, moves, policy, eager }`)
  }
  const options = given === 'on' ? {} : given
  checkParts(`${call}: balance`, options, ['every', 'moves', 'policy', 'eager'])
  const { every = EVERY, moves = MOVES, policy = balancePolicy({ moves, rest: every * RESTING }) } = options
  for (const [name, value] of Object.entries({ every, moves })) {
    if (typeof value === 'number' && value > 0) continue
    throw new InvalidCall(`${call}: balance.${name} is ${inWords(value)}; it must be a number above 0`)
  }
  if (typeof policy !== 'function') {
    throw new InvalidCall(`${call}: balance.policy is ${inWords(policy)}; it must be a function of (view, memory, now)`)
  }
  const { eager = options.policy === undefined && options.moves === undefined } = options
  if (typeof eager !== 'boolean') {
    throw new InvalidCall(`${call}: balance.eager is ${inWords(eager)}; it must be true or false`)
  }
  return { every, moves, policy, eager }
}

/** Begins to balance the system of which this is the first thread; it ends with the system. */
export function startBalancing(core: BalanceThread, settings: Settings): void {
  new Balancing(core, settings).begin()
}

class Balancing {
  readonly #core: BalanceThread
  readonly #settings: Settings
  /** By thread: what it has answered in this round. */
  readonly #samples = new Map<number, Sample>()
  /** Threads that have yet to answer, in this round or an earlier one. */
  readonly #asked = new Set<number>()
  readonly #moving = new Set<ActorId>()
  /** Where actors have been moved to, of those that were seen in the last round. */
  #moved = new Map<ActorId, number>()
  #memory: unknown = undefined

  constructor(core: BalanceThread, settings: Settings) {
    this.#core = core
    this.#settings = settings
  }

  begin(): void {
    this.#startEager()
    this.#core.later(this.#settings.every, this.#ask)
  }
  /** Each round repeats this, for threads that have replaced others. One host thread has nobody to share with. */
  #startEager(): void {
    if (this.#settings.eager && this.#core.platform.threads > 2) announce(this.#core, ['start'])
  }

  /** The round begins. */
  readonly #ask = (): void => {
    const core = this.#core
    if (core.closing) return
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
        () => void this.#asked.delete(thread), // it has ended
      )
    }
    core.later(this.#settings.every * ANSWERING, this.#decide)
  }

  readonly #decide = (): void => {
    const core = this.#core
    if (core.closing) return
    try {
      const seen = this.#look()
      const { moves, memory } = this.#settings.policy(seen.view, this.#memory, core.platform.now())
      this.#memory = memory
      for (const move of moves.slice(0, this.#settings.moves)) this.#carryOut(move, seen.addresses)
    } catch (error) {
      core.emit('balanceFailed', { error: core.failures.portable(error) })
    }
    core.later(this.#settings.every * (1 - ANSWERING), this.#ask)
  }

  // ── what the policy sees ────────────────────────────────────────────────────────────────────────────────────

  #look(): { view: BalanceView; addresses: Map<ActorId, Address> } {
    const core = this.#core
    const actors = new Map<ActorId, ActorLoad>()
    const addresses = new Map<ActorId, Address>()
    const known = ({ id: actor, address }: ActorRef, thread: number, cost: number, movable: boolean): void => {
      if (actors.has(actor)) return
      actors.set(actor, { actor, thread, cost, movable })
      addresses.set(actor, address)
    }
    for (const [thread, { loads }] of this.#samples) {
      for (const [ref, cost, movable] of loads) known(ref, thread, cost, movable)
    }
    const talks = new Map<string, Talk>()
    for (const [thread, sample] of this.#samples) {
      for (const [to, from, rate, at] of sample.talks) {
        known(to, thread, 0, false)
        known(from, this.#moved.get(from.id) ?? at, 0, false)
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
    // one whose place is taken in an upgrade is about to end
    const takes = thread !== platform.thread && platform.current(thread) === thread && heap <= FULL_HEAP
    return { thread, busy, turns, heap, actors, takes }
  }

  // ── what it wants ───────────────────────────────────────────────────────────────────────────────────────────

  #carryOut({ actor, to }: BalanceMove, addresses: ReadonlyMap<ActorId, Address>): void {
    const core = this.#core
    const address = addresses.get(actor)
    if (address === undefined)
      throw new InvalidCall(
        `balance: the policy wants to move ${inWords(actor)}, which is not an actor that it was shown`,
      )
    if (to !== core.platform.thread && !core.others().includes(to)) {
      throw new InvalidCall(
        `balance: the policy wants to move ${actor} to ${inWords(to)}, which is not a running thread`,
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
        if (!isUsual(error))
          core.emit('moveFailed', { actor, to: { thread: to }, error: core.failures.portable(error) })
      },
    )
  }
}

/** It has ended, or was pinned, or its turn took long: nothing that anybody could mend. */
function isUsual(error: unknown): boolean {
  if (error instanceof MoveFailed) return error.why === 'gone' || error.why === 'pinned' || error.why === 'late'
  return error instanceof ActorStopped || isLoss(error) || error instanceof SystemClosed
}
