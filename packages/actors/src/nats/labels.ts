// The headers of a message in a stream of events. The body is a sealed list of sealed events, or a part of one.
//
//     Nats-Msg-Id     <sender>.<number>.<attempt>           number: of the last turn that is complete
//     Troupe-Events   <count>                               a reader that cannot get the body still knows it
//     Troupe-Span     <runAfter> <earlierTime> <time>…      only from replicated actors (duplicates.ts)
//     Troupe-Part     <digest> <end> <total> <firstSeq>     only if the body is a part
//
// Invariants:
// - Release 8 reads only the number, and writes only `<sender>.<number>`, so all other headers are optional.
// - No id is used twice. JetStream confirms a repeated id without storing the message, even after a purge.
import type { MsgHdrs } from '@nats-io/transport-node'

/** An upper bound of an event message's NATS headers, with one timestamp in them. Size limits count headers. */
export const MAX_HEADER_BYTES = 384
/** The bytes that each further timestamp (of a replicated actor's turn) adds to an event message's NATS headers. */
export const TIME_BYTES = 20

export interface Labels {
  /** The number of the sender's last complete turn, or 0 if there is none. */
  readonly number: number
  /** The number of events in the message, or in all of its parts together. */
  readonly events?: number | undefined
  readonly span?: Span | undefined
  readonly part?: Part | undefined
}
/** Deduplication data in a message's headers: where in a replicated actor's log its events were emitted. */
export interface Span {
  /**
   * The distinct replicated-log timestamps of the turns that emitted the message's events, in order, in ms since 1970.
   */
  readonly times: readonly number[]
  /**
   * The stream sequence of the sender's last message before its turn numbers or timestamps jumped back, as after a
   * restore from a backup. 0 if they never did.
   */
  readonly runAfter: number
  /** The highest replicated-log timestamp that the sender had stored before it last jumped back, as after a restore. */
  readonly earlierTime: number
}
/** One part of a large body. The parts are consecutive on the sender's subject; other senders may interleave. */
export interface Part {
  /** A hash of the whole body. */
  readonly digest: string
  /** The offset at which this part ends, in bytes. `total` is the length of the whole body. */
  readonly end: number
  readonly total: number
  /** The sequence of the first part, or 0 if this is the first. */
  readonly firstSeq: number
}
/** Returns true if the message is a part of a split body, and not the last one. Only the last part completes it. */
export const isUnfinished = ({ part }: Labels): boolean => part !== undefined && part.end < part.total

export function writeLabels(headers: MsgHdrs, sender: string, attempt: string, labels: Labels): MsgHdrs {
  const { number, events, span, part } = labels
  headers.set('Nats-Msg-Id', `${sender}.${number}.${attempt}`)
  if (events !== undefined) headers.set('Troupe-Events', String(events))
  if (span !== undefined) headers.set('Troupe-Span', [span.runAfter, span.earlierTime, ...span.times].join(' '))
  if (part !== undefined) headers.set('Troupe-Part', `${part.digest} ${part.end} ${part.total} ${part.firstSeq}`)
  return headers
}

export function readLabels(headers: MsgHdrs | undefined): Labels {
  if (headers === undefined) return { number: 0 }
  return {
    number: Number(headers.get('Nats-Msg-Id').split('.')[1]) || 0,
    events: Number(headers.get('Troupe-Events')) || undefined,
    span: spanOf(headers.get('Troupe-Span')),
    part: partOf(headers.get('Troupe-Part')),
  }
}
function spanOf(text: string): Span | undefined {
  if (text === '') return undefined
  const [runAfter = 0, earlierTime = 0, ...times] = text.split(' ').map(Number)
  return { runAfter, earlierTime, times }
}
function partOf(text: string): Part | undefined {
  if (text === '') return undefined
  const [digest = '', end, total, firstSeq] = text.split(' ')
  return { digest, end: Number(end), total: Number(total), firstSeq: Number(firstSeq) }
}
