// Reads and writes trace headers with OpenTelemetry's propagators: `traceparent`, `tracestate` and `baggage`.
//
// Invariants: W3C Trace Context works whether or not the program has registered a propagator. If it has, that one decides
// which other headers of a request count, baggage included. A malformed header is ignored, as the standard asks for.
import {
  type Context,
  defaultTextMapGetter,
  defaultTextMapSetter,
  propagation,
  ROOT_CONTEXT,
  type TextMapGetter,
  type TextMapPropagator,
} from '@opentelemetry/api'
import type { HeaderOf } from '../core/thread/core.ts'

const byName: TextMapGetter<HeaderOf> = { get: (header, name) => header(name) ?? undefined, keys: () => [] }

const [traceContext, baggage] = await w3cPropagators()

/** Each SDK depends on that package, but a strict package manager shows it only to a program that lists it. */
async function w3cPropagators(): Promise<[Pick<TextMapPropagator, 'inject' | 'extract'>, TextMapPropagator?]> {
  try {
    const { W3CBaggagePropagator, W3CTraceContextPropagator } = await import('@opentelemetry/core')
    return [new W3CTraceContextPropagator(), new W3CBaggagePropagator()]
  } catch {
    if (propagation.fields().length === 0)
      process.emitWarning('tracing: install @opentelemetry/core, or trace headers are ignored', 'TroupeWarning')
    return [
      {
        inject: (context, carrier) => propagation.inject(context, carrier),
        extract: (context, carrier, getter) => propagation.extract(context, carrier, getter),
      },
    ]
  }
}

export function toHeaders(context: Context): Record<string, string> {
  const headers: Record<string, string> = {}
  traceContext.inject(context, headers, defaultTextMapSetter)
  baggage?.inject(context, headers, defaultTextMapSetter)
  return headers
}
/** What `toHeaders` has made on another thread or node. */
export function fromHeaders(headers: Readonly<Record<string, string>>): Context {
  const traced = traceContext.extract(ROOT_CONTEXT, headers, defaultTextMapGetter)
  return baggage?.extract(traced, headers, defaultTextMapGetter) ?? traced
}
/** Adds what a request from outside the cluster says. */
export function fromRequest(context: Context, header: HeaderOf): Context {
  const traced = traceContext.extract(context, header, byName)
  if (propagation.fields().length > 0) return propagation.extract(traced, header, byName)
  return baggage?.extract(traced, header, byName) ?? traced
}
