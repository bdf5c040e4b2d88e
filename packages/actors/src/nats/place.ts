// Where a reader goes on in a stream whose server may have lost what it had confirmed, as after a power cut.
//
// Invariants: the reader knows the number of its last message, and when that was stored. New messages may get the numbers
// of lost ones, but not their time. Then the stream counts as another one, known by a greater number. A feeder says on
// which one that is based, so of several that find the same only the first has the reader begin again. (When the stream
// was made tells nothing: each server that has a replica says something else.)
import { isSameTime, type Source } from './source.ts'

/** Where a reader is: in the message of that number, behind so many of its events. */
export type Place = readonly [message: number, events: number]
/** What a reader says of its place. */
export interface Reached {
  readonly at: Place
  /** What the stream is known by that this is a place in; 0: none; undefined: the reader has an earlier release. */
  readonly made?: number
  /** When that message was stored, in ms since 1970; 0: it does not know. */
  readonly time?: number
}
export interface Onward {
  /** The number of the first message to read. */
  readonly from: number
  readonly made: number
  /** What the log is to say, behind the reader's name. */
  readonly warning?: string
}

export async function onward(source: Source, { at: [message], made, time = 0 }: Reached): Promise<Onward> {
  if (made === undefined) return { from: message, made: source.made } // it begins again by itself, or not at all
  if (message === 0) return { from: 1, made: made || source.made }
  const stored = time === 0 ? undefined : await source.timeOf(message)
  const isThere = stored === undefined ? source.last >= message || source.isCopy : isSameTime(stored, time)
  if (isThere) {
    const same = { from: message, made }
    if (source.first <= message + 1) return same
    const warning = `has not read messages ${message + 1} to ${source.first - 1}: they were deleted before`
    return { ...same, warning }
  }
  const from = Math.min(message, time === 0 ? source.last + 1 : await source.after(time + 1))
  const warning = `goes on with message ${from}, though it had read up to ${message}, which is gone: somebody has deleted the stream, or the NATS server has lost what it had confirmed, as after a power cut. Then let it sync always`
  return { from, made: Math.max(made + 1, source.made), warning }
}
