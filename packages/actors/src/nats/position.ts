// Finds where a reader resumes in a stream whose server may have lost confirmed messages, as after a power cut.
//
// Invariants:
// - The reader stores the sequence and the time of its last message. A new message may reuse a lost one's sequence, but
//   not its time. Then the stream gets a new, greater generation number.
// - A feeder names the generation that its new one replaces. So if several detect a loss, only the first resets the
//   reader.
// - A stream's creation time cannot show a loss, because each server with a replica reports a different one.
import { isSameTime, type EventSource } from './source.ts'

/** A reader's position: the sequence of a message, and how many of that message's events are done. */
export type StreamPosition = readonly [message: number, events: number]
/** How far a subscribing actor has read its event stream. It is sent between nodes, so the names are fixed. */
export interface ReaderPositionWire {
  readonly at: StreamPosition
  /**
   * The generation of the stream that `at` refers to, or 0 if the reader has not read anything yet. A stream gets a
   * greater generation when it is replaced or has lost messages.
   */
  readonly made: number
  /** When the message at the position `at` was stored, in ms since 1970. 0 if unknown. */
  readonly time?: number
}
export interface StreamResumePoint {
  /** The sequence of the first message to read. */
  readonly from: number
  readonly generation: number
  /** The warning to log if messages were deleted or lost before the subscriber read them. Its id is put in front. */
  readonly warning?: string
}

export async function findResumePoint(
  source: EventSource,
  { at: [message], made: generation, time = 0 }: ReaderPositionWire,
): Promise<StreamResumePoint> {
  if (message === 0) return { from: 1, generation: generation || source.createdAt }
  const stored = time === 0 ? undefined : await source.timeOf(message)
  const isIntact = stored === undefined ? source.last >= message || source.isMirror : isSameTime(stored, time)
  if (isIntact) {
    const same = { from: message, generation }
    if (source.first <= message + 1) return same
    const warning = `has not read messages ${message + 1} to ${source.first - 1}: they were deleted before`
    return { ...same, warning }
  }
  const from = Math.min(message, time === 0 ? source.last + 1 : await source.after(time + 1))
  const warning = `goes on with message ${from}, though it had read up to ${message}, which is gone: somebody has deleted the stream, or the NATS server has lost what it had confirmed, as after a power cut. Then let it sync always`
  return { from, generation: Math.max(generation + 1, source.createdAt), warning }
}
