// The choices of a random program, decided by its seed.
import { createHash } from 'node:crypto'

export interface Choices {
  below(limit: number): number
  pick<T>(from: readonly T[]): T
}

export function choicesOf(seed: number): Choices {
  let count = 0
  const below = (limit: number): number =>
    createHash('md5').update(`${seed} ${count++}`).digest().readUInt32BE() % limit
  return { below, pick: from => from[below(from.length)]! }
}
