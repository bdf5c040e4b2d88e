// What a copy has on disk: what it was and what has come since, as it came. Who reads that takes it in once more, in
// the same order.
//
// Invariant: an entry is written before anybody hears of what is in it.
import type { Part } from '../../mergeable/mergeable.ts'
import type { Event, Seen } from '../../mergeable/seen.ts'
import type { Answer, News } from './messages.ts'

/** Something that a copy has taken in. */
export type Entry =
  | {
      readonly is: 'change'
      readonly key: string
      readonly parts: readonly Part[]
      readonly event: Event
      /** It was made here. */
      readonly isOwn: boolean
    }
  | ({ readonly is: 'news'; readonly news: readonly News[] } & Answer)
  /** Others know more of this name than its disk did: nobody writes under it any more. */
  | { readonly is: 'over'; readonly name: string }

/** All that a copy is. */
export interface Snapshot {
  /** The names that it may write under, with the last number that it has written under each. */
  readonly names: ReadonlyMap<string, number>
  readonly seen: Seen
  /** As in an answer. */
  readonly over?: Seen | undefined
  readonly gone: Seen
  readonly log: ReadonlyMap<string, readonly Logged[]>
  readonly states: ReadonlyMap<string, Part>
}
/** Of a writer's change: which key it was of. */
export interface Logged {
  readonly number: number
  readonly key: string
}
export interface Saved {
  readonly snapshot: Snapshot | undefined
  /** What has come after it. */
  readonly entries: readonly Entry[]
}
