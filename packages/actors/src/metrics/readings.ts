// Samples all threads of a system on demand, through one meter actor on each thread.
//
// Invariants:
// - However many readers collect, a thread is asked at most once a second, and has at most one request open.
// - A thread that does not answer in time is reported as delayed and fully busy, until its answer arrives.
// - When a lost thread is replaced, its meter is revived on the replacement.
import type { Ref } from '../api/ref.ts'
import { thread } from '../api/scope.ts'
import { isLoss } from '../core/errors.ts'
import { withTimeout } from '../core/timeout.ts'
import type { System } from '../system/system.ts'
import { meter, type ThreadFigures } from './meter.ts'
import type { ProbedThread } from '../inspect/probe/thread.ts'
import { SharedResults } from '../inspect/questions/shared-results.ts'

/** How long a sample is reused. */
const MAX_SAMPLE_AGE_MS = 1_000
/** How long a thread may take to answer before it is reported as delayed. */
const READ_TIMEOUT_MS = 1_000

/** For a thread that has not answered, `waited` is the time until now. */
export type Reading = Pick<ThreadFigures, 'thread' | 'waited' | 'busy'>
export interface AllReadings {
  /** The readings of the threads that exist now. */
  readonly now: readonly Reading[]
  /** The last sample of each thread, including lost threads. */
  readonly known: ReadonlyMap<number, ThreadFigures>
}

export class Readings {
  readonly #threads: ThreadReader[]
  readonly #known = new Map<number, ThreadFigures>()
  readonly #latest = new SharedResults(MAX_SAMPLE_AGE_MS)

  constructor(system: System, core: ProbedThread) {
    const onSample = (figures: ThreadFigures): void => void this.#known.set(figures.thread, figures)
    const { threads } = core.platform
    this.#threads = Array.from({ length: threads }, (_, number) => new ThreadReader(system, core, number, onSample))
  }

  latest(): Promise<AllReadings> {
    return this.#latest.get('', async () => {
      const all = await Promise.all(this.#threads.map(item => item.read()))
      return { now: all.filter(item => item !== null), known: this.#known }
    })
  }
  close(): void {
    for (const item of this.#threads) item.close()
  }
}

class ThreadReader {
  readonly #system: System
  readonly #core: ProbedThread
  readonly #number: number
  readonly #onSample: (figures: ThreadFigures) => void
  #meter: Ref<typeof meter> | undefined
  #isLost = false
  #pending: { readonly at: number; readonly answer: Promise<Reading | null> } | undefined

  constructor(system: System, core: ProbedThread, number: number, onSample: (figures: ThreadFigures) => void) {
    this.#system = system
    this.#core = core
    this.#number = number
    this.#onSample = onSample
  }

  /** Samples the thread, or reports its delay after READ_TIMEOUT_MS. Null if the thread does not exist now. */
  async read(): Promise<Reading | null> {
    const { platform } = this.#core
    const { at, answer } = (this.#pending ??= { at: platform.now(), answer: this.#ask() })
    const reading = await withTimeout(this.#core, READ_TIMEOUT_MS, answer)
    if (reading !== undefined) return reading
    return { thread: platform.current(this.#number), waited: platform.now() - at, busy: 1 }
  }
  async #ask(): Promise<Reading | null> {
    try {
      this.#meter ??= await this.#system.spawn(meter, undefined, { on: thread(this.#number) })
      const figures = await this.#meter.with({ deadline: Infinity }).ask.read(this.#core.platform.now())
      this.#isLost = false
      this.#onSample(figures)
      return figures
    } catch (error) {
      // if the sampling actor's thread died, keep its ref, as it is revived on the replacement thread; after a second
      // such loss in a row, or any other error, spawn a new one
      this.#isLost = isLoss(error) && !this.#isLost
      if (!this.#isLost) this.#meter = undefined
      return null
    } finally {
      this.#pending = undefined
    }
  }
  /** Stops the actor that samples this thread's metrics. Does not wait, because the thread may be blocked. */
  close(): void {
    void this.#meter?.stop()
    this.#meter = undefined
  }
}
