// Where calls come in from outside, they bring the trace that they belong to.
//
// Invariant: it costs one call where the system follows no messages, and never throws because of what a header says.
import type { HeaderOf } from '../core/thread/core.ts'
import { receiver, type Sends } from './host.ts'

/**
 * Calls `send`, whose asks and tells belong to the trace that a request's headers name: `traceparent`, `tracestate` and
 * `baggage`, or those of the program's propagator. What `send` awaits before it sends belongs to it, too. Where the
 * program's own instrumentation has begun a span for the request already, that one is the parent, and the headers are not
 * read again. Without `createSystem({ tracing })`, or without valid headers, it is a plain call. A string stands for
 * `traceparent` alone.
 */
export function inTrace<T>(system: Sends, headers: HeaderOf | string | null | undefined, send: () => T): T {
  const header: HeaderOf = typeof headers === 'function' ? headers : name => (name === 'traceparent' ? headers : null)
  return receiver(system).core.inTrace(header, send)
}
