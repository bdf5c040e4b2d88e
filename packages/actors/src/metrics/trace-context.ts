// The trace context of a message, and its layout in the TRACE section of a frame:
// - words 0 to 3: the trace id; words 4 and 5: the id of the sending span
// - word 6: the length of the tail in bytes (24 bits), and the trace flags (8 bits)
// - the tail, only with `tracestate` or baggage: the W3C headers as JSON
//
// Invariants:
// - A malformed context is ignored, as the standard requires.
import {
  type Baggage,
  type Context,
  isSpanContextValid,
  propagation,
  ROOT_CONTEXT,
  type SpanContext,
  trace,
} from '@opentelemetry/api'
import * as frame from '../core/frames/frame.ts'
import { fromHeaders, toHeaders } from './propagation.ts'

/** The span that has sent a message, and the baggage that was active there. */
export interface MessageTrace extends SpanContext {
  readonly baggage?: Baggage
}

const NO_TAIL = new Uint8Array()
const encoder = new TextEncoder()
const decoder = new TextDecoder()

export function withBaggageOf(context: Context, span: SpanContext): MessageTrace {
  const baggage = propagation.getBaggage(context)
  return baggage === undefined ? span : { ...span, baggage }
}
/** Returns the context in which a message is handled. Drops the baggage of `outer`, which may be another sender's. */
export function contextOf(outer: Context, { baggage, ...span }: MessageTrace): Context {
  const traced = trace.setSpanContext(outer, span)
  if (baggage !== undefined) return propagation.setBaggage(traced, baggage)
  return propagation.getBaggage(traced) === undefined ? traced : propagation.deleteBaggage(traced)
}

/** Reads the trace context of the frame (a binary-encoded message) at word `base`. Undefined if it has no valid one. */
export function readTrace(words: Int32Array, base: number): MessageTrace | undefined {
  const at = frame.traceAt(words, base)
  if (at < 0) return undefined
  const id = (from: number, count: number): string => {
    let text = ''
    for (let i = 0; i < count; i++) text += (words[at + from + i]! >>> 0).toString(16).padStart(8, '0')
    return text
  }
  const span = { traceId: id(0, 4), spanId: id(4, 2), traceFlags: words[at + 6]! & 255, isRemote: true }
  if (!isSpanContextValid(span)) return undefined
  const length = frame.traceTailBytes(words, at)
  if (length === 0) return span
  const start = words.byteOffset + (at + frame.TRACE_WORDS) * 4
  const context = readTail(new Uint8Array(words.buffer, start, length).slice())
  const traceState = trace.getSpanContext(context)?.traceState
  return withBaggageOf(context, traceState === undefined ? span : { ...span, traceState })
}
function readTail(tail: Uint8Array): Context {
  try {
    return fromHeaders(JSON.parse(decoder.decode(tail)) as Record<string, string>)
  } catch {
    return ROOT_CONTEXT
  }
}

/** Encodes `tracestate` and baggage for a frame. Baggage that is too large is left out. */
export function tailOf(carried: MessageTrace): Uint8Array {
  if (carried.traceState === undefined && carried.baggage === undefined) return NO_TAIL
  const headers = toHeaders(contextOf(ROOT_CONTEXT, carried))
  const encode = (value: object): Uint8Array => encoder.encode(JSON.stringify(value))
  const fits = (tail: Uint8Array): Uint8Array | undefined =>
    tail.length <= frame.MAX_TRACE_TAIL_BYTES ? tail : undefined
  return fits(encode(headers)) ?? fits(encode({ ...headers, baggage: undefined })) ?? NO_TAIL
}

/** Writes the TRACE section of a frame, starting at word `at`. */
export function writeTrace(words: Int32Array, at: number, span: SpanContext, tail: Uint8Array = NO_TAIL): void {
  const ids = span.traceId + span.spanId
  for (let i = 0; i < 6; i++) words[at + i] = parseInt(ids.slice(i * 8, i * 8 + 8), 16)
  words[at + 6] = (tail.length << 8) | (span.traceFlags & 255)
  if (tail.length === 0) return
  words[at + frame.traceWords(words, at) - 1] = 0
  new Uint8Array(words.buffer, words.byteOffset + (at + frame.TRACE_WORDS) * 4).set(tail)
}
