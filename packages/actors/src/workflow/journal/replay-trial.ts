// Counts the crashes in which a run was reading its journal or running its function, outside any step.
//
// Invariant: the crash is counted before the journal is read, and taken back with the run's next commit. Only a run that
// was busy at a crash pays for that.
import { SUSPECT_CRASHES } from '../../core/failover/suspects.ts'
import type { RunStore } from '../run-store.ts'

/** A run gets stuck when its function, or one of its steps, has ended with its process this many times in a row. */
export const MAX_CRASHES = 10

export class ReplayTrial {
  /** Resolves when the run may read its journal. That read waits until the count is stored. */
  readonly admitted: Promise<void>
  readonly #store: RunStore
  #release: (() => void) | undefined

  constructor(store: RunStore) {
    const { keyData } = store
    const { crashes = 0 } = store.state
    this.#store = store
    this.admitted = new Promise(admit => {
      const start = (): void => admit(keyData.transact(() => void (store.state.crashes = crashes + 1)))
      if (crashes < SUSPECT_CRASHES) start()
      else this.#release = keyData.core.suspects.admit(crashes, true, start)
    })
  }

  /** Takes the count back, because the run has committed or left. */
  end(): void {
    const { keyData } = this.#store
    this.#release?.()
    if (!keyData.isEnded) keyData.transact(() => delete this.#store.state.crashes)
  }
}
