// Samples the turns of one thread, to estimate what each actor costs and which actors send it messages.
//
// Each sampled turn represents `#step` turns, chosen so that a round has about SAMPLES_PER_ROUND samples. The gap
// between samples is random, so periodic turns cause no bias. The scheduler counts the gap together with its clock
// checks (core/turns/scheduling/scheduler.ts), so an unsampled turn has no extra cost.
//
// Invariants:
// - Memory is bounded, and a sample allocates nothing.
// - Figures decay by half each round, so they describe about the last two rounds.
// - A thread starts to sample with eager balancing, or when a round first asks it. Its random generator is its own.
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import type { Cell } from '../turns/cell.ts'
import { ASKED, METHOD_SHIFT } from '../frames/message.ts'
import { isMovable } from '../moving/departures.ts'
import { HeavyHitters } from './heavy-hitters.ts'
import type { TurnObserver, TurnSampler } from '../turns/scheduling/scheduler.ts'
import type { Turn } from '../turns/turn.ts'
import type { BalanceThread } from './thread.ts'

const MAX_TRACKED_ACTORS = 128
const MAX_TRACKED_PAIRS = 256
/**
 * The number of turns that a thread aims to time in each load-balancing round. At first it times one in INITIAL_STEP.
 */
const SAMPLES_PER_ROUND = 4_096
const INITIAL_STEP = 64
/** Beyond SAMPLES_PER_ROUND, the sampling rate halves after each this many samples. */
const SAMPLES_PER_HALVING = 1_024
const DECAY_PER_ROUND = 0.5
/** The time added to each sampled turn for the unmeasured costs of its message: the copy, the mailbox and the reply. */
const MESSAGE_OVERHEAD_MS = 0.0002
/**
 * A pair of actors with fewer messages per second than this is left out of the thread's report to the load balancer.
 */
const MIN_REPORTED_RATE = 10

/** One thread's load report for a balancing round. */
export interface Sample {
  readonly busy: number
  readonly turns: number
  readonly heap: number
  readonly actors: number
  readonly loads: readonly (readonly [actor: ActorRef, cost: number, movable: boolean, unlistedRate: number])[]
  /** The message rates between pairs of actors. `at` is the sender's thread, as far as the reporting thread knows. */
  readonly talks: readonly (readonly [to: ActorRef, from: ActorRef, rate: number, at: number])[]
}

export class Sampler implements TurnSampler {
  readonly #core: BalanceThread
  readonly #actors = new HeavyHitters(MAX_TRACKED_ACTORS)
  readonly #pairs = new HeavyHitters(MAX_TRACKED_PAIRS)
  /** By behavior: the time of its turns, and the messages that it got from actors of this thread. */
  readonly #behaviors = new Map<string, { ms: number; messages: number }>()
  /** The sampling interval: on average, one turn in this many is timed. `#taken` counts the samples of this round. */
  #step = INITIAL_STEP
  #taken = 0
  /** The number of turns that this round's samples stand for. */
  #represented = 0
  #randomState = 1
  /** The number of turns to skip before the next sample. */
  until = 0
  /** The total number of turns since sampling began. `spent` has their estimated ms by behavior. Neither decays. */
  turns = 0
  readonly spent = new Map<string, number>()
  // The turn that is being sampled.
  #cell: Cell | undefined = undefined
  #from: Address | undefined = undefined
  #head = 0
  #startedAt = 0
  // The elapsed ms that the load statistics cover, and the thread's busy part of them. Both halve each round.
  #ms = 0
  #busyMs = 0
  #lastAt: number
  #lastBusy: number
  observer: TurnObserver | undefined = undefined
  /** True once a report has been taken. The sampling then goes on without an observer. */
  #isReporting = false

  constructor(core: BalanceThread) {
    this.#core = core
    this.#lastAt = core.platform.now()
    this.#lastBusy = core.platform.busy()
    this.#draw()
  }

  // ── while turns run ─────────────────────────────────────────────────────────────────────────────────────────

  /** Starts to measure a sampled turn. */
  begin(cell: Cell, turn: Turn): void {
    this.#cell = cell
    this.#from = turn.sender
    this.#head = turn.head
    this.#startedAt = this.#core.platform.now()
  }
  /** Finishes measuring the sampled turn after its handler has returned. */
  end(now: number): void {
    const cell = this.#cell
    if (cell !== undefined) {
      const { address } = cell
      const from = this.#from
      const overheadMs = this.#core.platform.turnTime ?? MESSAGE_OVERHEAD_MS
      const took = (now - this.#startedAt + overheadMs) * this.#step
      const { name } = address.protocol
      this.#actors.add(address, undefined, took)
      this.spent.set(name, (this.spent.get(name) ?? 0) + took)
      const messages = (this.#head & ASKED) === 0 ? 1 : 2
      let totals = this.#behaviors.get(name)
      if (totals === undefined) this.#behaviors.set(name, (totals = { ms: 0, messages: 0 }))
      totals.ms += took
      if (from !== undefined && !from.equals(address)) {
        this.#pairs.add(address, from, messages * this.#step)
        if (from.cell !== undefined) totals.messages += messages * this.#step
      }
      this.observer?.sampled(cell, this.#head >> METHOD_SHIFT, from, now - this.#startedAt, this.#step)
      this.#cell = undefined
      this.#from = undefined
    }
    this.#represented += this.#step
    // There are far more turns than expected, as after a quiet period, so halve the sampling rate.
    if (++this.#taken >= SAMPLES_PER_ROUND && this.#taken % SAMPLES_PER_HALVING === 0) this.#step *= 2
    this.#draw()
  }
  #draw(): void {
    this.#randomState = (Math.imul(this.#randomState, 1_664_525) + 1_013_904_223) | 0
    this.until = (this.#randomState >>> 8) % (2 * this.#step - 1)
  }

  // ── for inspection ──────────────────────────────────────────────────────────────────────────────────────────

  /** Shows the samples to `observer`, and samples one turn in `step` from now on. */
  observe(observer: TurnObserver, step: number): void {
    this.observer = observer
    this.#setStep(step)
    this.#taken = this.#represented = 0
  }
  stopObserving(): void {
    this.observer = undefined
    if (!this.#isReporting) this.#core.scheduler.setSampler(undefined)
  }
  #setStep(step: number): void {
    this.#step = step
    this.until = Math.min(this.until, 2 * step - 2)
  }

  // ── once a round ────────────────────────────────────────────────────────────────────────────────────────────

  take(): Sample {
    const { platform, directory } = this.#core
    const now = platform.now()
    const busyMs = platform.busy()
    this.#isReporting = true
    this.#ms += now - this.#lastAt
    this.#busyMs += busyMs - this.#lastBusy
    this.#lastAt = now
    this.#lastBusy = busyMs
    const ms = Math.max(this.#ms, 1) // a shorter period, as in the first round, gives no useful rate
    const busy = Math.min(1, this.#busyMs / ms)
    const turns = Math.min(busy, this.#actors.total / ms)
    const sample = {
      busy,
      turns,
      heap: platform.heap(),
      actors: directory.size,
      loads: this.#loads(turns),
      talks: this.#talks(ms),
    }
    this.#decay()
    return sample
  }

  /**
   * Returns the load of each tracked actor. Load that cannot be attributed is spread evenly over the thread's actors.
   */
  #loads(turns: number): Sample['loads'] {
    const found: { cell: Cell; weight: number }[] = []
    let unknown = this.#actors.total
    this.#actors.keep((address, _other, weight) => {
      const cell = this.#core.directory.at(address)
      if (cell === undefined) return false
      unknown -= weight
      found.push({ cell, weight })
      return true
    })
    const { total } = this.#actors
    const each = unknown / Math.max(1, this.#core.directory.size)
    const listed = this.#listedMessages()
    return found.map(({ cell, weight }) => {
      const { name } = cell.address.protocol
      const { ms, messages } = this.#behaviors.get(name) ?? { ms: 0, messages: 0 }
      const unlisted = Math.max(0, messages - (listed.get(name) ?? 0))
      const cost = (turns * (weight + each)) / total
      const unlistedRate = unlisted === 0 ? 0 : (cost * 1_000 * unlisted) / ms
      return [new ActorRef(cell.address, undefined), cost, isMovable(cell), unlistedRate]
    })
  }
  /** Returns, by behavior of the receiver, the messages that the table of pairs accounts for. */
  #listedMessages(): Map<string, number> {
    const listed = new Map<string, number>()
    this.#pairs.keep(({ protocol: { name } }, _from, weight) => {
      listed.set(name, (listed.get(name) ?? 0) + weight)
      return true
    })
    return listed
  }

  #talks(ms: number): Sample['talks'] {
    const { routes } = this.#core
    const talks: [ActorRef, ActorRef, number, number][] = []
    this.#pairs.keep((to, from, weight) => {
      if (to.present === undefined) return false
      const rate = (weight / ms) * 1_000
      if (rate < MIN_REPORTED_RATE) return true
      talks.push([new ActorRef(to, undefined), new ActorRef(from!, undefined), rate, routes.threadIdOf(from!)])
      return true
    })
    return talks
  }

  #decay(): void {
    this.#actors.decay(DECAY_PER_ROUND)
    this.#pairs.decay(DECAY_PER_ROUND)
    for (const totals of this.#behaviors.values()) {
      totals.ms *= DECAY_PER_ROUND
      totals.messages *= DECAY_PER_ROUND
    }
    this.#ms *= DECAY_PER_ROUND
    this.#busyMs *= DECAY_PER_ROUND
    // An observer sets the step by its own windows of time.
    if (this.observer !== undefined) return
    this.#setStep(Math.max(1, Math.round(this.#represented / SAMPLES_PER_ROUND)))
    this.#taken = this.#represented = 0
  }
}

/** Returns this thread's load report. The first call starts the sampling. */
export function sample(core: BalanceThread): Sample {
  return samplerOf(core).take()
}
/** Returns this thread's sampler, and starts it if there is none. */
export function samplerOf(core: BalanceThread): Sampler {
  const { scheduler } = core
  if (scheduler.sampler instanceof Sampler) return scheduler.sampler
  const sampler = new Sampler(core)
  scheduler.setSampler(sampler)
  return sampler
}
