// The plan of one balancing round: the measured loads, locations and traffic, updated by the moves chosen so far.
//
// Invariants:
// - An actor moves at most once per round, and only if it is movable and not in cooldown.
// - The number of moves never exceeds the limit.
// - Every query about locations, savings and loads reflects the moves already planned.
import type { ActorLoad, BalanceMove, BalanceView, ThreadLoad } from './policy.ts'
import type { ActorId } from '../errors.ts'

/** The number of consecutive balancing rounds that must propose the same move of an actor before it is made. */
export const CONFIRMATION_ROUNDS = 3
/** The minimum messages per second, between two actors or saved by a move, that the policy takes into account. */
export const MIN_MESSAGE_RATE = 100

/**
 * The cap on the factor by which an actor's measured turn time is scaled up to cover its thread's work outside turns,
 * such as code after an `await`. Any more is probably not work of an actor.
 */
const MAX_OVERHEAD_FACTOR = 4
/** The extra CPU seconds that a cross-thread message costs each of the two threads. It is higher if they sleep. */
const CROSS_THREAD_COST_SECONDS = 1e-6

interface Link {
  readonly with: ActorId
  readonly rate: number
}
/** A candidate move of one actor. */
export interface CandidateMove {
  readonly actor: ActorLoad
  readonly to: number
  /**
   * The load that moves with the actor, as a fraction of a thread's time. It excludes traffic between the two threads.
   */
  readonly load: number
}

export class BalancePlan {
  readonly moves: BalanceMove[] = []
  readonly threads: readonly ThreadLoad[]
  readonly #acceptingThreads: readonly number[]
  readonly #maxMoves: number
  #busy = new Map<number, number>()
  readonly #at = new Map<ActorId, number>()
  readonly #free = new Map<ActorId, ActorLoad>()
  readonly #links = new Map<ActorId, Link[]>()
  readonly #changed = new Set<number>()
  /** For each thread, the ratio of its busy time to its time in turns. */
  readonly #overheadFactor = new Map<number, number>()
  /**
   * For each thread, the fraction of its time in turns of movable actors that are too small to be reported
   * individually.
   */
  readonly #untrackedLoad = new Map<number, number>()

  constructor(view: BalanceView, maxMoves: number, isCoolingDown: (actor: ActorId) => boolean) {
    this.#maxMoves = maxMoves
    this.threads = view.threads
    this.#acceptingThreads = view.threads.filter(({ takes }) => takes).map(({ thread }) => thread)
    for (const load of view.actors) {
      this.#at.set(load.actor, load.thread)
      if (load.movable && !isCoolingDown(load.actor)) this.#free.set(load.actor, load)
    }
    for (const { between, rate } of view.talks) {
      const [one, other] = between
      if (one === other || !this.#at.has(one) || !this.#at.has(other)) continue
      this.#link(one, other, rate)
      this.#link(other, one, rate)
    }
    for (const thread of view.threads) this.#weigh(thread, view.actors)
  }

  #weigh({ thread, busy, turns }: ThreadLoad, actors: readonly ActorLoad[]): void {
    let free = 0
    let named = 0
    let crossing = 0
    let others = turns
    for (const { actor, thread: at, cost } of actors) {
      if (at !== thread) continue
      named++
      if (this.#free.has(actor)) free++
      others -= cost
      crossing += this.#crossing(this.#rate(actor, there => there !== thread))
    }
    this.#busy.set(thread, busy)
    this.#overheadFactor.set(
      thread,
      turns > 0 ? Math.max(1, Math.min((busy - crossing) / turns, MAX_OVERHEAD_FACTOR)) : 1,
    )
    this.#untrackedLoad.set(thread, named === 0 ? 0 : Math.max(0, others) * (free / named))
  }
  #link(from: ActorId, to: ActorId, rate: number): void {
    const links = this.#links.get(from)
    if (links === undefined) this.#links.set(from, [{ with: to, rate }])
    else links.push({ with: to, rate })
  }

  // ── the planned state ───────────────────────────────────────────────────────────────────────────────────────

  /** The number of actor moves that may still be added before this balancing round reaches its limit. */
  get room(): number {
    return this.#maxMoves - this.moves.length
  }
  /** The actors that may still be moved in this round. */
  get free(): readonly ActorLoad[] {
    return [...this.#free.values()]
  }
  isFree({ actor }: ActorLoad): boolean {
    return this.#free.has(actor)
  }
  busy(thread: number): number {
    return this.#busy.get(thread) ?? 0
  }
  at(actor: ActorId): number {
    return this.#at.get(actor)!
  }
  links(actor: ActorId): readonly Link[] {
    return this.#links.get(actor) ?? []
  }
  /** Returns the threads that accept actors, except the given one. */
  acceptingThreads(except: number): number[] {
    return this.#acceptingThreads.filter(thread => thread !== except)
  }
  takes(thread: number): boolean {
    return this.#acceptingThreads.includes(thread)
  }

  /** Returns the messages per second between an actor and the actors on the threads that match `where`. */
  #rate(actor: ActorId, where: (thread: number) => boolean): number {
    let rate = 0
    for (const link of this.links(actor)) if (where(this.at(link.with))) rate += link.rate
    return rate
  }
  /** Returns the cross-thread messages per second that moving these actors from their thread to `to` would save. */
  saved(actors: readonly ActorId[], to: number): number {
    let saved = 0
    for (const actor of actors) {
      const here = this.at(actor)
      for (const link of this.links(actor)) {
        const there = this.at(link.with)
        if (there === to) saved += link.rate
        else if (there === here && !actors.includes(link.with)) saved -= link.rate
      }
    }
    return saved
  }
  /**
   * Returns the fraction of time that each of the two threads would save on cross-thread messages if `actors` moved to
   * the thread `to`.
   */
  savedLoad(actors: readonly ActorId[], to: number): number {
    return this.#crossing(this.saved(actors, to))
  }
  #crossing(rate: number): number {
    return rate * CROSS_THREAD_COST_SECONDS
  }

  /**
   * Returns the fraction of a thread's time that would move with an actor to `to`: its turns, and its messaging with
   * threads other than these two. `all` adds its share of the thread's work outside turns.
   */
  loadOf({ actor, thread, cost }: ActorLoad, to: number, all: boolean): number {
    const hidden = all ? this.#overheadFactor.get(thread)! : 1
    return cost * hidden + this.#crossing(this.#rate(actor, there => there !== thread && there !== to))
  }
  /** Returns the total load of a thread's movable actors that are too small to be reported individually. */
  untrackedLoad(thread: number): number {
    return this.#untrackedLoad.get(thread)! * this.#overheadFactor.get(thread)!
  }

  // ── moves ───────────────────────────────────────────────────────────────────────────────────────────────────

  move(candidate: CandidateMove): void {
    this.#shift(candidate)
    this.#free.delete(candidate.actor.actor)
    this.moves.push({ actor: candidate.actor.actor, to: candidate.to })
    this.#changed.add(candidate.actor.thread).add(candidate.to)
  }
  /** True if a planned move has this thread as its source or target. */
  changed(thread: number): boolean {
    return this.#changed.has(thread)
  }
  /** Returns the result of `evaluate` as if the given moves were made, and leaves the plan unchanged. */
  supposing<T>(candidates: readonly CandidateMove[], evaluate: () => T): T {
    const busy = this.#busy
    this.#busy = new Map(busy)
    for (const candidate of candidates) this.#shift(candidate)
    const found = evaluate()
    for (const { actor } of candidates) this.#at.set(actor.actor, actor.thread)
    this.#busy = busy
    return found
  }
  #shift({ actor: { actor }, to, load }: CandidateMove): void {
    const from = this.at(actor)
    const relieved = this.savedLoad([actor], to)
    this.#busy.set(from, Math.max(0, this.busy(from) - load - relieved))
    this.#busy.set(to, Math.max(0, this.busy(to) + load - relieved))
    this.#at.set(actor, to)
  }
}
