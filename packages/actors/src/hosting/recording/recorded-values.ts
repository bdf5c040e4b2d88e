// What `Date`, `Math.random` and `randomUUID` give in a turn of a replicated actor.
//
// Invariant: the numbers are apart from those of `ctx.random()`, which stored logs rely on.
import type { DeterministicGlobals } from '../../core/platform.ts'
import { SeededTimeAndRandom } from '../seeded-values.ts'
import type { Recording } from './recording.ts'

export class ReplicatedTimeAndRandom extends SeededTimeAndRandom {
  readonly #recording: Recording

  constructor(globals: DeterministicGlobals, recording: Recording, time: number, seed: number) {
    super(globals, time, () => `${recording.cell.address.protocol.name} ${recording.key} ${time} ${seed}`)
    this.#recording = recording
  }

  /** Throws: replicas share no secret, so a UUID that all of them computed alike could be guessed. */
  override uuid(): never {
    throw this.#recording.refused('randomUUID()', 'make the id in the caller, and pass it as an argument')
  }
}
