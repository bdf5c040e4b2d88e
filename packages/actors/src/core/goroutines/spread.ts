// Spreads the goroutines of `system.go` over the threads by load. A goroutine cannot move, so this choice is final.
//
// A thread's load is what would compete with the new goroutine: the work that it is doing now, the goroutines that have
// just been started, and those of the same definition, which tend to get work at the same time.
//
// Invariant: idle actors are no load, and other goroutines that wait only break ties.
import { SpareThread } from './spare-thread.ts'
import { StagePlacement } from './stage-placement.ts'
import type { GoroutineThread } from './thread.ts'

/** For this long, placement counts a new goroutine as load, as its thread may not be reported as busy yet. */
const ASSUME_NEW_GOROUTINE_BUSY_MS = 100
/** The extra weight of a goroutine of the same definition, so that equal workers are spread over different threads. */
const SAME_DEFINITION_LOAD_WEIGHT = 2

/** Counts the running goroutines that were placed on one thread. */
class ThreadGoroutineLoad {
  count = 0
  readonly countByProtocol = new Map<number, number>()
  /** The goroutines that have recently started on this thread, oldest first. */
  readonly starting = new Set<{ readonly at: number }>()

  /** Counts the goroutines that a new one of this definition would compete with, even if they do no work now. */
  countCompetingGoroutines(protocol: number, now: number): number {
    const { starting, countByProtocol } = this
    for (const start of starting) {
      if (now - start.at < ASSUME_NEW_GOROUTINE_BUSY_MS) break
      starting.delete(start)
    }
    return Math.max(starting.size, SAME_DEFINITION_LOAD_WEIGHT * (countByProtocol.get(protocol) ?? 0))
  }
  add(protocol: number, change: number): void {
    this.count += change
    this.countByProtocol.set(protocol, (this.countByProtocol.get(protocol) ?? 0) + change)
  }
}

export class GoroutinePlacer {
  readonly spare: SpareThread
  readonly stages: StagePlacement
  readonly #core: GoroutineThread
  readonly #loadByThread: (ThreadGoroutineLoad | undefined)[] = []

  constructor(core: GoroutineThread) {
    this.#core = core
    this.spare = new SpareThread(core, this)
    this.stages = new StagePlacement(core)
  }

  /** Returns the least loaded thread for a goroutine of this definition. Among equals, that is `preferred`. */
  chooseThread(protocol: number, preferred?: number): number {
    const { platform } = this.#core
    const now = platform.now()
    return platform.chooseThread(undefined, thread => {
      const placed = (this.#loadByThread[thread] ??= new ThreadGoroutineLoad())
      const rivals = placed.countCompetingGoroutines(protocol, now)
      // A thread may be busy for only a moment, so being busy counts as half a competing goroutine.
      const work = platform.threadStatus?.(thread) === 'busy' ? 0.5 : 0
      const tieBreak = placed.count + (thread === preferred ? 0 : 0.5)
      return rivals + work + (0.5 * tieBreak) / (tieBreak + 1)
    })
  }

  /** True if the thread is busy, or runs goroutines that would compete with a new one of this definition. */
  isContended(thread: number, protocol: number): boolean {
    const { platform } = this.#core
    const placed = this.#loadByThread[thread]
    if (placed === undefined || placed.count === 0) return false
    return placed.countCompetingGoroutines(protocol, platform.now()) > 0 || platform.threadStatus?.(thread) === 'busy'
  }
  /** True if a goroutine of this definition runs, or is a pipeline stage that waits for its thread to be chosen. */
  isRunning(protocol: number): boolean {
    if (this.stages.deferred.values().some(stage => stage.protocol === protocol)) return true
    return this.#loadByThread.some(placed => (placed?.countByProtocol.get(protocol) ?? 0) > 0)
  }

  /** Counts a goroutine on its thread until it has ended. */
  add(thread: number, protocol: number, ended: Promise<unknown>): void {
    const placed = (this.#loadByThread[thread] ??= new ThreadGoroutineLoad())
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
