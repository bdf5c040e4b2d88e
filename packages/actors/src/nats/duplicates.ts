// Decides whether a stream already holds the events of a turn, since a new leader resends what may be stored.
//
// A turn is identified by its number and its log time. The number alone is not enough, because an actor that is
// restored from a backup reuses numbers. The pair is equal on each replica and in each replay, and is never reused. A
// run is a stretch of one sender's messages whose numbers and times grow. Each message names the end of the previous
// run (`runAfter`).
//
// Invariant: a turn counts as stored only if a message in the stream holds it, or a later turn of the same log. So the
// result does not depend on a monotonic clock. Log time is not monotonic: a restored log may continue from its last
// entry.
import type { Labels, Span } from './labels.ts'

/**
 * How far the NATS server's clock may lag a replicated actor's log clock. The duplicate check compares the two for
 * messages stored by release 8, which carry no log timestamp.
 */
const MAX_CLOCK_SKEW_MS = 2_000

export interface EmittingTurn {
  /** The sequence number of the turn (handler run) that emitted the events. It grows per sender, not always by one. */
  readonly number: number
  /**
   * The turn's timestamp in its actor's replicated log, in ms since 1970. Undefined if the actor is not replicated, or
   * release 8 has applied the turn.
   */
  readonly logTime: number | undefined
  readonly events: readonly Uint8Array[]
}
/** The sequence and the parsed headers of a message in JetStream. `seq` is 0 if the sender has no message yet. */
export interface SentMessage extends Labels {
  readonly seq: number
}
export interface SentBody extends SentMessage {
  readonly bytes: Uint8Array
  /** When the message was stored, by the server's clock, in ms since 1970. */
  readonly storedAt: number
}
/** Looks up the sender's first stored message at or after the stream sequence `seq`. */
export type SenderHistory = (seq: number) => Promise<SentBody | undefined>

/**
 * Deduplicates after a retry: counts the leading queued turns whose events JetStream already holds. After a result
 * above 0, call it again.
 */
export async function countStored(
  turns: readonly EmittingTurn[],
  last: SentMessage,
  history: SenderHistory,
): Promise<number> {
  const first = turns[0]!
  if (first.logTime === undefined) {
    const next = turns.findIndex(({ number, logTime }) => logTime !== undefined || number > last.number)
    return next < 0 ? turns.length : next
  }
  if (last.seq === 0 || isAfterAll(first, last)) return 0
  const countUpTo = (message: SentMessage): number => turns.findLastIndex(turn => holds(message, turn)) + 1
  if (countUpTo(last) > 0) return countUpTo(last)
  for (let end: SentMessage | undefined = last; end !== undefined;) {
    const start: number = end.span?.runAfter ?? 0
    const found = first.number <= end.number ? await search(history, first.number, start + 1, end.seq) : undefined
    const count = found === undefined ? 0 : countUpTo(found) || Number(holdsWithoutSpan(found, first))
    if (count > 0) return count
    const before: SentMessage | undefined = start === 0 ? undefined : await history(start)
    end = before?.seq === start ? before : undefined
  }
  return 0
}
/** Returns true if the turn is newer than all of the sender's messages. This usual case needs no request. */
function isAfterAll({ number, logTime }: EmittingTurn, { number: lastNumber, span }: SentMessage): boolean {
  if (span === undefined) return number > lastNumber
  return logTime! > span.earlierTime && (number > lastNumber || logTime! > span.times.at(-1)!)
}
function holds({ number, span }: SentMessage, turn: EmittingTurn): boolean {
  return turn.number <= number && span?.times.includes(turn.logTime!) === true
}
function holdsWithoutSpan({ span, bytes, storedAt }: SentBody, { logTime, events }: EmittingTurn): boolean {
  if (span !== undefined || logTime! > storedAt + MAX_CLOCK_SKEW_MS) return false
  const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return events.every(event => body.includes(Buffer.from(event.buffer, event.byteOffset, event.length)))
}
/**
 * Binary-searches a sender's stored messages between the sequences `from` and `to`, where turn numbers only grow, for
 * the first message whose turn number is at least `number`.
 */
async function search(history: SenderHistory, number: number, from: number, to: number): Promise<SentBody | undefined> {
  let first: SentBody | undefined
  while (from <= to) {
    const middle = Math.floor((from + to) / 2)
    const found = await history(middle)
    const isInRange = found !== undefined && found.seq <= to
    if (isInRange && found.number < number) from = found.seq + 1
    else {
      if (isInRange) first = found
      to = middle - 1
    }
  }
  return first
}

/**
 * Builds the deduplication header (`Troupe-Span`) of the message that stores these turns' events after `last`.
 * Undefined if the turns have no timestamps from a replicated log.
 */
export function nextSpan(turns: readonly EmittingTurn[], last: SentMessage): Span | undefined {
  if (turns.at(-1)!.logTime === undefined) return undefined
  const times = [...new Set(turns.flatMap(({ logTime }) => logTime ?? []))]
  const { runAfter = 0, earlierTime = 0, times: lastTimes = [] } = last.span ?? {}
  const lastTime = lastTimes.at(-1) ?? 0
  if (turns[0]!.number > last.number && times[0]! >= lastTime) return { times, runAfter, earlierTime }
  return { times, runAfter: last.seq, earlierTime: Math.max(earlierTime, lastTime) }
}
