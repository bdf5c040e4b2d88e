// Decides whether a stream already holds the events of a turn.
// A new leader sends again what its predecessor may have stored. A turn's number alone does not show that: an actor that
// is restored from a backup or a copied folder uses its numbers a second time. So a turn is known by its number and its
// log time. Both are the same on each replica and in each replay, and a restored actor does not repeat the pair.
//
//     seq      3    4    7  │  9   12        a run is a stretch of one sender's messages whose numbers and times grow;
//     number   1    2    5  │  2    3        each message names the end of the run before it (`runAfter`, here 7)
//
// Invariant: a turn counts as stored only if a message in the stream holds it, or a later turn of the same log. So the
// answer does not depend on a clock that goes forward. Log time does not: a restored log may go on from its last entry.
import type { Labels, Span } from './labels.ts'

/** Release 8 writes no log time. The server's clock stands in for it, and may be so far behind the log's. */
const MAX_CLOCK_SKEW_MS = 2_000

export interface Turn {
  /** Grows with each turn of its sender, not always by one. */
  readonly number: number
  /** In ms since 1970. Undefined for a sender that is not replicated, and for a turn that release 8 has applied. */
  readonly logTime: number | undefined
  readonly events: readonly Uint8Array[]
}
/** A message of a sender. `seq` is 0 if the sender has none. */
export interface Sent extends Labels {
  readonly seq: number
}
export interface SentBody extends Sent {
  readonly bytes: Uint8Array
  /** By the server's clock, in ms since 1970. */
  readonly storedAt: number
}
/** Returns the sender's first message from that sequence on. */
export type History = (seq: number) => Promise<SentBody | undefined>

/** Returns how many turns at the head of a sender's queue are stored already. More may be: ask again then. */
export async function countStored(turns: readonly Turn[], last: Sent, history: History): Promise<number> {
  const first = turns[0]!
  if (first.logTime === undefined) {
    const next = turns.findIndex(({ number, logTime }) => logTime !== undefined || number > last.number)
    return next < 0 ? turns.length : next
  }
  if (last.seq === 0 || isAfterAll(first, last)) return 0
  const countUpTo = (message: Sent): number => turns.findLastIndex(turn => holds(message, turn)) + 1
  if (countUpTo(last) > 0) return countUpTo(last)
  for (let end: Sent | undefined = last; end !== undefined;) {
    const start: number = end.span?.runAfter ?? 0
    const found = first.number <= end.number ? await search(history, first.number, start + 1, end.seq) : undefined
    const count = found === undefined ? 0 : countUpTo(found) || Number(holdsWithoutSpan(found, first))
    if (count > 0) return count
    const before: Sent | undefined = start === 0 ? undefined : await history(start)
    end = before?.seq === start ? before : undefined
  }
  return 0
}
/** The usual case, which needs no request. */
function isAfterAll({ number, logTime }: Turn, { number: lastNumber, span }: Sent): boolean {
  if (span === undefined) return number > lastNumber
  return logTime! > span.earlierTime && (number > lastNumber || logTime! > span.times.at(-1)!)
}
function holds({ number, span }: Sent, turn: Turn): boolean {
  return turn.number <= number && span?.times.includes(turn.logTime!) === true
}
function holdsWithoutSpan({ span, bytes, storedAt }: SentBody, { logTime, events }: Turn): boolean {
  if (span !== undefined || logTime! > storedAt + MAX_CLOCK_SKEW_MS) return false
  const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return events.every(event => body.includes(Buffer.from(event.buffer, event.byteOffset, event.length)))
}
/** A binary search within one run, for the first message that has at least that number. */
async function search(history: History, number: number, from: number, to: number): Promise<SentBody | undefined> {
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

/** The span of the message that stores these turns behind `last`. */
export function nextSpan(turns: readonly Turn[], last: Sent): Span | undefined {
  if (turns.at(-1)!.logTime === undefined) return undefined
  const times = [...new Set(turns.flatMap(({ logTime }) => logTime ?? []))]
  const { runAfter = 0, earlierTime = 0, times: lastTimes = [] } = last.span ?? {}
  const lastTime = lastTimes.at(-1) ?? 0
  if (turns[0]!.number > last.number && times[0]! >= lastTime) return { times, runAfter, earlierTime }
  return { times, runAfter: last.seq, earlierTime: Math.max(earlierTime, lastTime) }
}
