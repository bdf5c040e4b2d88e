// The public names of @troupe/actors/metrics: metrics and traces of a running system, through OpenTelemetry.
export { observe } from './observe.ts'
export type { ObservedGroup, ObservedLocks } from './observations.ts'
export type { ObserveOptions } from './observe.ts'
export { prometheus, serveMetrics } from './prometheus.ts'
export type { Prometheus, ServedMetrics, ServeMetricsOptions } from './prometheus.ts'
export { tracing } from './tracing.ts'
export type { Tracing } from '../system/tracing.ts'
