// Lets the first thread wait for outcomes in the job ring, without blocking its event loop.
//
// Invariants:
// - While a job is in the ring, an immediate is pending, or the thread is marked as asleep. It looks once more after it
//   has set the mark, and an offload thread reads the mark after it has published an outcome. So no wake-up is lost.
// - Threads spin only while each that has work has a core.
import { availableParallelism } from 'node:os'
import { setImmediate } from 'node:timers'
import { Spin } from './spin.ts'

/** The ring's signals: whether the first thread sleeps, and whether offload threads may spin. */
const IS_ASLEEP = 0
const MAY_SPIN = 1

export const maySpin = (signals: Int32Array): boolean => signals[MAY_SPIN] === 1
/** For an offload thread that has published an outcome. Returns true if it must wake the first thread. */
export const claimWakeUp = (signals: Int32Array): boolean =>
  Atomics.load(signals, IS_ASLEEP) === 1 && Atomics.exchange(signals, IS_ASLEEP, 0) === 1

export interface WatchedJobs {
  /** The number of jobs in the ring, and of the threads that take them. */
  jobs(): number
  threads(): number
  readonly hasOutcome: () => boolean
  /** Settles the finished jobs. Returns false if there was none. */
  collect(): boolean
}

export class OutcomeWatch {
  readonly #signals: Int32Array
  readonly #watched: WatchedJobs
  readonly #cores = availableParallelism()
  readonly #spin = new Spin()
  #isArmed = false

  constructor(signals: Int32Array, watched: WatchedJobs) {
    this.#signals = signals
    this.#watched = watched
  }

  /** Looks for outcomes in this turn of the event loop, and goes on until the ring is empty. */
  arm(): void {
    if (this.#isArmed) return
    this.#isArmed = true
    setImmediate(this.#poll)
  }
  readonly #poll = (): void => {
    this.#isArmed = false
    const [signals, watched] = [this.#signals, this.#watched]
    if (watched.jobs() === 0) return
    const hasSpareCore = Math.min(watched.jobs(), watched.threads()) < this.#cores
    if (hasSpareCore !== maySpin(signals)) signals[MAY_SPIN] = Number(hasSpareCore)
    if (signals[IS_ASLEEP] === 1) Atomics.store(signals, IS_ASLEEP, 0)
    if (watched.collect() || (hasSpareCore && this.#spin.until(watched.hasOutcome) && watched.collect())) {
      if (watched.jobs() > 0) this.arm()
      return
    }
    Atomics.store(signals, IS_ASLEEP, 1)
    if (watched.hasOutcome()) this.arm()
  }
}
