// In a mixed cluster, this release follows messages, so what it sends to nodes of the first one has a section that
// those only skip. They must not get its baggage.
import { context, propagation, ROOT_CONTEXT, trace, TraceFlags } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import type { SystemOptions } from '@troupe/actors'

/** What a system is made with for it, in a release that can. */
export async function tracingHere(): Promise<Pick<SystemOptions, 'tracing'>> {
  const { tracing } = await import('@troupe/actors/metrics')
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  return { tracing }
}

/** Runs it, and all that it begins, in a trace. */
export function inTrace<T>(run: () => T): T {
  const ids = { traceId: '4bf92f3577b34da6a3ce929d0e0e4736', spanId: '00f067aa0ba902b7' }
  const baggage = propagation.setBaggage(ROOT_CONTEXT, propagation.createBaggage({ tenant: { value: 'acme' } }))
  return context.with(trace.setSpanContext(baggage, { ...ids, traceFlags: TraceFlags.SAMPLED }), run)
}
