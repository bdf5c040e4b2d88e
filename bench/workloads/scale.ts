// The stores of the subject "scale". The subject fills them once, and tells each trial where they are.

import type { StoreDescription } from '@troupe/actors/persistent'

/** The environment variable with all filled stores, as JSON. */
export const FILLED_STORES = 'TROUPE_BENCH_STORES'

/** The work that starts on an empty store, and writes each of its keys once. */
export const TOUCH_ONCE = 'scale-keys-once-postgresql'

/** `keys` have a state and a reminder each. `runs` of a workflow have done one step, and sleep. */
export type Content = 'keys' | 'runs'
export type Size = 'full' | 'tenth'

export interface FilledStore {
  readonly work: string
  readonly size: Size
  readonly store: StoreDescription
  readonly content: Content
  readonly count: number
}
