// The `tracing` option: names the module that each thread of a system loads to trace messages (system/tracing.ts).
import type { Tracing } from '../system/tracing.ts'

const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'))

/**
 * Traces messages with OpenTelemetry: `createSystem({ tracing })`. A message belongs to a trace if a span is active
 * where it is sent; its turn, and all that the turn does, then does too. Each thread needs an OpenTelemetry SDK
 * (docs/operate/metrics.md). Traced messages carry the W3C headers. A registered propagator decides whether doors
 * accept `baggage`, so leave that out of it if you do not trust your callers.
 */
export const tracing: Tracing = { module: new URL(`./tracing-worker${extension}`, import.meta.url).href }
