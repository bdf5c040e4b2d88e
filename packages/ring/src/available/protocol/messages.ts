// The messages between the replicas of a shard. They are plain data, and may be lost, duplicated or reordered. All
// field names and tags are fixed, as other nodes read them.
//
//   change   the delta of one turn                 to the owners, once it is on the sender's disk
//   has      status: the version vector on disk    as an acknowledgement, periodically, and on request
//   want     catch-up request                      by an owner that lacks changes listed in a `has`
//   news     catch-up answer: the changed keys     merged only when all its parts have arrived
import type { DeltaWire } from '../../mergeable/mergeable.ts'
import type { Event, VersionVector } from '../../mergeable/version-vector.ts'

/** The full state of one key, as sent in a catch-up answer. */
export interface KeyStateWire {
  readonly key: string
  readonly fields: DeltaWire['fields']
  /** The number of each writer's last change of the key, for the receiver's change log. */
  readonly last: ReadonlyMap<string, number>
  /**
   * True if this entry holds more data of the preceding entry's key, which was too large for one part
   * (answer-parts.ts).
   */
  readonly continues?: boolean
}
/** The fields that all parts of a catch-up answer share. */
export interface AnswerHeaderWire {
  /** The sender's version vector, which the receiver has seen too once it has merged the answer. */
  readonly seen: VersionVector
  /**
   * Changes that the sender has not received, but knows to be overwritten, so that they take no effect if they arrive
   * later.
   */
  readonly over?: VersionVector | undefined
  /** The garbage collection horizon: keys deleted up to this version vector are forgotten. */
  readonly gone: VersionVector
  /** True if the answer lists every key, so a key that it omits is empty at the sender. */
  readonly whole: boolean
}
/** The status that a replica reports to all peers. `seen` is the version vector of its disk, `life` its incarnation. */
export interface ReplicaStatusWire {
  /** The names under which this replica, and no other, numbers its changes in version vectors. */
  readonly names: readonly string[]
  readonly seen: VersionVector
  /** The replica has dropped its tombstones up to this version vector, and will not build on the deleted values. */
  readonly tidied?: VersionVector | undefined
  readonly life?: string | undefined
  /** True if the replica's node does not own the shard, and accepts no more changes on behalf of others. */
  readonly isFull?: boolean | undefined
}
export type Message =
  | {
      readonly is: 'change'
      readonly key: string
      /**
       * The deltas of the key; the last is the new one. Earlier deltas that are not on enough disks yet are included,
       * so that no replica has only half of what a writer did.
       */
      readonly parts: readonly DeltaWire[]
      readonly event: Event
    }
  | (ReplicaStatusWire & {
      readonly is: 'has'
      /** The time of sending, in ms by the sender's clock, which restarts with each incarnation of a replica. */
      readonly at: number
      /**
       * The last `at` that the sender got from the receiver, echoed so that the receiver can date this status by its
       * own clock. `of` is the receiver's incarnation at that time.
       */
      readonly echo: number | undefined
      readonly of?: string | undefined
      /**
       * True if a call on the sending node is waiting for fresh statuses. The receiver then replies at once with its
       * own, even if it has no replica.
       */
      readonly asks?: boolean | undefined
      /**
       * True if the sender will not push the changes that the receiver lacks, so the receiver should request them at
       * once.
       */
      readonly urgent?: boolean | undefined
    })
  | { readonly is: 'want'; readonly round: string; readonly seen: VersionVector }
  | ({ readonly is: 'news'; readonly round: string } & AnswerPart)

/** A complete catch-up answer: all keys with changes that the receiver lacks. */
export type CatchUpAnswerWire = AnswerHeaderWire & { readonly news: readonly KeyStateWire[] }
/** Handoff data: an unrequested catch-up answer from a replica that stops. */
export type HandoffWire = CatchUpAnswerWire & {
  /** The receiver must have seen these changes to merge the data. */
  readonly since: VersionVector
}
export type AnswerPart = CatchUpAnswerWire & {
  /**
   * The id of the catch-up answer that this part belongs to, since a duplicated request has two. `at` is the part's
   * index.
   */
  readonly answer: string
  readonly at: number
  /** The number of parts of the answer. A streamed answer has Infinity here in all parts but the last. */
  readonly of: number
}
/** Splits an answer into parts of at most `chunk` keys. */
export function inParts(answer: string, content: CatchUpAnswerWire, chunk: number): AnswerPart[] {
  const of = Math.max(1, Math.ceil(content.news.length / chunk))
  return Array.from({ length: of }, (_, at) => {
    return { ...content, answer, at, of, news: content.news.slice(at * chunk, (at + 1) * chunk) }
  })
}
/** The parts received so far, by answer id. */
export type Gathered = Map<string, { of: number; readonly parts: Map<number, readonly KeyStateWire[]> }>
/** Records one part. Once the answer is complete, returns the keys of all its parts in order. */
export function gather(gathered: Gathered, { answer, at, of, news }: AnswerPart): readonly KeyStateWire[] | undefined {
  const known = gathered.get(answer) ?? { of, parts: new Map<number, readonly KeyStateWire[]>() }
  gathered.set(answer, known)
  known.of = Math.min(known.of, of)
  if (known.parts.set(at, news).size < known.of) return undefined
  return [...known.parts].toSorted(([a], [b]) => a - b).flatMap(([, keys]) => keys)
}

/** Returns the empty status with which a node without a replica answers a status request. */
export function emptyStatus({ at, life }: Extract<Message, { is: 'has' }>): Message {
  return { is: 'has', names: [], seen: new Map(), at: 0, echo: at, of: life }
}
