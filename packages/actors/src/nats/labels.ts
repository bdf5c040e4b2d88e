// The headers of a message in a stream of events. The body is a sealed list of sealed events, or a part of one.
//
//     Nats-Msg-Id     <sender>.<number>.<attempt>           number: of the last turn that is complete
//     Troupe-Events   <count>                               a reader that cannot get the body still knows it
//     Troupe-Span     <runAfter> <earlierTime> <time>…      only from replicated actors (duplicates.ts)
//     Troupe-Part     <digest> <end> <total> <firstSeq>     only if the body is a part
//
// Invariants: release 8 reads only the number, and writes only `<sender>.<number>`, so all else is optional. No id is used
// twice. JetStream confirms a repeated id without storing the message, also when the first one was purged.
import type { MsgHdrs } from '@nats-io/transport-node'

/** An upper bound for these headers with one time, and the one that names the previous message. Limits count them. */
export const MAX_HEADER_BYTES = 384
/** What each further time adds. */
export const TIME_BYTES = 20

export interface Labels {
  /** The sender's number of its last complete turn; 0: none. */
  readonly number: number
  /** How many events the message has, or all of its parts. */
  readonly events?: number | undefined
  readonly span?: Span | undefined
  readonly part?: Part | undefined
}
/** Where the turns of a message stand in the history of a replicated actor. */
export interface Span {
  /** The log times of its turns in order, each once, in ms since 1970. */
  readonly times: readonly number[]
  /** The sender's last message before its numbers or times went back, by its sequence in the stream; 0: they never did. */
  readonly runAfter: number
  /** The latest log time up to that message. */
  readonly earlierTime: number
}
/** The parts of a body follow each other on the sender's subject. Messages of other senders may lie between them. */
export interface Part {
  /** A hash of the whole body. */
  readonly digest: string
  /** The offset behind this part, and the length of the whole body, in bytes. */
  readonly end: number
  readonly total: number
  /** The sequence of the first part; 0: this is the first. */
  readonly firstSeq: number
}
/** Whether more parts must follow before the message counts. */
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
