// The jobs of the worker pool: a small record, and some rounds of integer mixing on it.
export interface Job {
  readonly id: number
  readonly user: string
  readonly steps: number
}
export interface Result {
  readonly id: number
  readonly user: string
  readonly score: number
}
export interface Load {
  readonly count: number
  /** The mean number of steps of a job. */
  readonly steps: number
  /** If true, about one job in 16 takes 49 times as long as the others. */
  readonly isUneven: boolean
}

/** The capacity of each channel, and the number of Piscina's calls in flight. */
export const CAPACITY = 128

export const readLoad = (): Load => JSON.parse(process.argv[2]!) as Load

export function jobOf(id: number, { steps, isUneven }: Load): Job {
  // The long jobs are scattered, so that they do not all go to one worker in turn.
  const factor = !isUneven ? 1 : Math.imul(id, 0x9e3779b1) >>> 28 === 0 ? 12.25 : 0.25
  return { id, user: `user-${id % 1000}`, steps: Math.round(factor * steps) }
}

export function work({ id, user, steps }: Job): Result {
  let x = id | 1
  for (let n = 0; n < steps; n++) x = (Math.imul(x ^ (x >>> 15), 0x2c1b3c6d) + n) | 0
  return { id, user, score: x >>> 20 }
}
