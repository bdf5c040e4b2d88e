// What the copies of a shard say to each other. All of it is plain data, and may be lost, doubled, or come in another
// order than it was sent in.
//
//   change   a turn has changed this                    to the owners, once it is on the sender's disk
//   has      all that is on my disk                     after what came is there, in a steady beat, and if asked
//   want     this is what I have seen: what have you?   by an owner that lacks something of a `has`
//   news     the keys that have changed since           the answer, taken in only when all of it has come
import type { Part } from '../../mergeable/mergeable.ts'
import type { Event, Seen } from '../../mergeable/seen.ts'

/** A key with all that somebody has of it. */
export interface News {
  readonly key: string
  readonly fields: Part['fields']
  /** The last change of the key by each writer, so that it can be passed on. */
  readonly last: ReadonlyMap<string, number>
  /** It is a further fragment of the key in front of it (answer-parts.ts). */
  readonly continues?: boolean
}
/** What one of several messages that are an answer together has in common with the others. */
export interface Answer {
  /** Whoever takes it in has seen this. */
  readonly seen: Seen
  /** Of what its sender has not seen: events that others have replaced. */
  readonly over?: Seen | undefined
  /** Nobody remembers any more which keys were deleted up to there. */
  readonly gone: Seen
  /** Of a key that is in none of them nothing is left. */
  readonly whole: boolean
}
/** What a copy says of itself, whoever hears it. */
export interface Word {
  /** Nobody else writes under these. */
  readonly names: readonly string[]
  readonly seen: Seen
  /** What it has deleted up to there, it has dropped: it does not go on with any of that. */
  readonly tidied?: Seen | undefined
  readonly life?: string | undefined
  /** It owns nothing of this, and takes no more for others. */
  readonly isFull?: boolean | undefined
}
export type Message =
  | {
      readonly is: 'change'
      readonly key: string
      /**
       * The last one is new. Those in front may not be safe yet, so they go along: nobody is to have half of what a
       * writer did.
       */
      readonly parts: readonly Part[]
      readonly event: Event
    }
  | (Word & {
      readonly is: 'has'
      /** ms by the sender's clock, which begins again with each life of a copy. */
      readonly at: number
      /** The last `at` that has come from whoever gets it, and in which life. */
      readonly echo: number | undefined
      readonly of?: string | undefined
      /** Somebody waits: the answer is another `has`, at once, also from who has no copy. */
      readonly asks?: boolean | undefined
      /** No `change` brings what the receiver lacks of this, so it should ask at once. */
      readonly urgent?: boolean | undefined
    })
  | { readonly is: 'want'; readonly round: string; readonly seen: Seen }
  | ({ readonly is: 'news'; readonly round: string } & AnswerPart)

/** All that somebody lacks of what another one has. */
export type Remains = Answer & { readonly news: readonly News[] }
/** The same from somebody who ends. */
export type Legacy = Remains & {
  /** Whoever takes it in must have seen this. */
  readonly since: Seen
}
export type AnswerPart = Remains & {
  /** A question that has come twice has two answers. */
  readonly answer: string
  readonly at: number
  /** How many parts there are. Infinity: the last one says so. */
  readonly of: number
}
/** In messages of so many keys. */
export function inParts(answer: string, remains: Remains, chunk: number): AnswerPart[] {
  const of = Math.max(1, Math.ceil(remains.news.length / chunk))
  return Array.from({ length: of }, (_, at) => {
    return { ...remains, answer, at, of, news: remains.news.slice(at * chunk, (at + 1) * chunk) }
  })
}
/** What has come of an answer, by its name. */
export type Gathered = Map<string, { of: number; readonly parts: Map<number, readonly News[]> }>
/** The keys of all parts in order, once the last part is there. */
export function gather(gathered: Gathered, { answer, at, of, news }: AnswerPart): readonly News[] | undefined {
  const known = gathered.get(answer) ?? { of, parts: new Map<number, readonly News[]>() }
  gathered.set(answer, known)
  known.of = Math.min(known.of, of)
  if (known.parts.set(at, news).size < known.of) return undefined
  return [...known.parts].toSorted(([a], [b]) => a - b).flatMap(([, keys]) => keys)
}

/** What a node without a copy says to a `has` that asks. */
export function noCopy({ at, life }: Extract<Message, { is: 'has' }>): Message {
  return { is: 'has', names: [], seen: new Map(), at: 0, echo: at, of: life }
}
