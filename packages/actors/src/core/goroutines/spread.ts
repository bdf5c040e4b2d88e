// Spreads the goroutines of `system.go` over the threads by load. A goroutine cannot move, so this choice is final.
//
// A thread's load is what would compete with the new goroutine: the work that it is doing now, the goroutines that have
// just been started, and those of the same definition, which tend to get work at the same time.
//
// Invariants:
// - Idle actors are no load, and other goroutines that wait only break ties.
// - Stages that a channel without a capacity connects share a thread, if the only other one is the spare thread. Otherwise
//   each value would take a round trip.
import type { Chan } from '../channels/channel.ts'
import { End, sidesOf } from '../channels/ends.ts'
import { BOTH_SIDES } from '../channels/moves/sides.ts'
import { SpareThread, type Started } from './spare-thread.ts'
import type { GoroutineThread } from './thread.ts'

/** For this long, a new goroutine counts as at work, although its thread may not show that yet. */
const STARTING_MS = 100
/** The workers of a team must not share a thread only because their producer has just started on another. */
const TWIN_WEIGHT = 2
/** The main thread, one worker and the spare thread. With more workers, stages are spread anyway. */
const THREADS_ON_TWO_CORES = 3
/** The search for channels looks at this many values of a goroutine's arguments, the outermost first. */
const MAX_SEARCHED_VALUES = 256

/** A running goroutine that has a channel without a capacity. `index` tells which of its such channels that is. */
interface ChannelUser {
  readonly protocol: number
  readonly index: number
  readonly sides: number
  readonly started: Started
}

/** The running goroutines that were placed on one thread. */
class Placed {
  count = 0
  readonly countByProtocol = new Map<number, number>()
  /** The latest starts, oldest first. */
  readonly starting = new Set<{ readonly at: number }>()

  /** Counts the goroutines that a new one of this definition would compete with, even if they do no work now. */
  rivalsOf(protocol: number, now: number): number {
    const { starting, countByProtocol } = this
    for (const start of starting) {
      if (now - start.at < STARTING_MS) break
      starting.delete(start)
    }
    return Math.max(starting.size, TWIN_WEIGHT * (countByProtocol.get(protocol) ?? 0))
  }
  add(protocol: number, change: number): void {
    this.count += change
    this.countByProtocol.set(protocol, (this.countByProtocol.get(protocol) ?? 0) + change)
  }
}

export class GoroutineSpread {
  readonly spare: SpareThread
  readonly #core: GoroutineThread
  readonly #placed: (Placed | undefined)[] = []
  readonly #users = new WeakMap<Chan, Set<ChannelUser>>()

  constructor(core: GoroutineThread) {
    this.#core = core
    this.spare = new SpareThread(core, this)
  }

  /**
   * Starts a goroutine by calling `start`, with a thread if it is the next stage of a pipeline without a capacity. It is, if it
   * can exchange values with a running goroutine through such a channel, and is not a further worker on one.
   */
  startStage(protocol: number, args: readonly unknown[], start: (thread?: number) => Started): Started {
    const { platform } = this.#core
    if (platform.threads > THREADS_ON_TWO_CORES) return start()
    const channels = [...channelsIn(args)].filter(([{ capacity }]) => capacity === 0)
    const users = channels.map(([chan]) => this.#users.get(chan) ?? this.#users.set(chan, new Set()).get(chan)!)
    const isWorker = users.some((all, at) => all.values().some(user => user.protocol === protocol && user.index === at))
    const [partner] = (isWorker ? [] : users)
      .values()
      .flatMap((all, at) => all.values().filter(({ sides }) => (sides | channels[at]![1]) === BOTH_SIDES))
    // Only a choice by load considers the spare thread, on which the partner may run.
    const home = partner?.started.address.home
    const started = start(partner && platform.chooseThread(undefined, thread => (thread === home ? 0 : 1)))
    for (const [index, all] of users.entries()) {
      const user = { protocol, index, sides: channels[index]![1], started }
      const remove = (): boolean => all.delete(user)
      all.add(user)
      started.outcome.then(remove, remove)
    }
    return started
  }

  /** Returns the least loaded thread for a goroutine of this definition. Among equals, that is `preferred`. */
  chooseThread(protocol: number, preferred?: number): number {
    const { platform } = this.#core
    const now = platform.now()
    return platform.chooseThread(undefined, thread => {
      const placed = (this.#placed[thread] ??= new Placed())
      const rivals = placed.rivalsOf(protocol, now)
      // A thread may be busy for only a moment, so that weighs less than a rival.
      const work = platform.threadStatus?.(thread) === 'busy' ? 0.5 : 0
      const tieBreak = placed.count + (thread === preferred ? 0 : 0.5)
      return rivals + work + (0.5 * tieBreak) / (tieBreak + 1)
    })
  }

  /** True if the thread has goroutines that a new one of this definition may have to share it with. */
  isContended(thread: number, protocol: number): boolean {
    const { platform } = this.#core
    const placed = this.#placed[thread]
    if (placed === undefined || placed.count === 0) return false
    return placed.rivalsOf(protocol, platform.now()) > 0 || platform.threadStatus?.(thread) === 'busy'
  }
  isRunning(protocol: number): boolean {
    return this.#placed.some(placed => (placed?.countByProtocol.get(protocol) ?? 0) > 0)
  }

  /** Counts a goroutine on its thread until it has ended. */
  add(thread: number, protocol: number, ended: Promise<unknown>): void {
    const placed = (this.#placed[thread] ??= new Placed())
    const start = { at: this.#core.platform.now() }
    const remove = (): void => {
      placed.add(protocol, -1)
      placed.starting.delete(start)
      if (placed.count === 0) this.spare.onThreadEmpty()
    }
    placed.add(protocol, 1)
    placed.starting.add(start)
    ended.then(remove, remove)
  }
}

/** Returns the channels among the arguments, also in arrays and plain objects, with their ends' sides. It calls no getter. */
export function channelsIn(args: readonly unknown[]): Map<Chan, number> {
  const channels = new Map<Chan, number>()
  const values = [...args]
  for (const value of values) {
    if (value instanceof End) channels.set(End.chanOf(value), (channels.get(End.chanOf(value)) ?? 0) | sidesOf(value))
    for (const key of keysOf(value)) {
      if (values.length >= MAX_SEARCHED_VALUES) break
      values.push(Object.getOwnPropertyDescriptor(value, key)?.value)
    }
  }
  return channels
}
function keysOf(value: unknown): Iterable<PropertyKey> {
  if (Array.isArray(value)) return value.keys()
  const isPlain = typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  return isPlain ? Object.keys(value) : []
}
