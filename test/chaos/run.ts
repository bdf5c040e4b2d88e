// The frame of every subject: half of the time to grow into, half in which memory must not grow, and then what must
// hold is looked at.
import { generator, mib, resident } from './chance.ts'
import type { Options, Outcome } from './main.ts'

/** Bytes that a run may leave behind: buffers and pools that stay. */
const MAY_STAY = 96 * 1024 * 1024

export abstract class Run {
  readonly violations: string[] = []
  readonly notes: string[] = []
  readonly signal: AbortSignal
  readonly #random: () => number

  constructor({ seed, signal }: Options) {
    this.signal = signal
    this.#random = generator(seed)
  }
  below(n: number): number {
    return Math.floor(this.#random() * n)
  }
  one<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!
  }

  abstract begin(): Promise<void>
  /** Everything happens for so many ms, or until the signal is aborted. */
  abstract chaos(ms: number): Promise<void>
  /** Resolves when all has come to rest. */
  abstract settle(): Promise<void>
  /** Notes violations; gives what was counted. */
  abstract judge(): Promise<Outcome['counts']>
  abstract end(): Promise<void>
}

export async function outcomeOf(run: Run, { seconds }: Options): Promise<Outcome> {
  try {
    await run.begin()
    // what each thread or process grows to under load is not what is to be found out
    await run.chaos(seconds * 500)
    const before = await resident()
    await run.chaos(seconds * 500)
    await run.settle()
    const after = await resident()
    const counts = await run.judge()
    if (after - before > MAY_STAY) run.violations.push(`memory: ${mib(before)} MiB before, ${mib(after)} MiB after`)
    return {
      counts: { ...counts, 'MiB half-way': mib(before), 'MiB at the end': mib(after) },
      notes: run.notes,
      violations: run.violations,
    }
  } finally {
    await run.end()
  }
}
