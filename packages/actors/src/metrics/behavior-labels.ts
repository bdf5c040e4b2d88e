// Names a behavior, and the error of its handler, in the labels of metrics and in spans.
//
// Invariant: `troupe.behavior` is the name on the wire, because dashboards and alerts select by it.
import type { Attributes } from '@opentelemetry/api'
import { displayBehavior } from '../core/actors/display-names.ts'

/** Returns the metric labels of a behavior: its name, and also its display name if that differs. */
export function behaviorLabels(name: string): Attributes {
  const display = displayBehavior(name)
  return display === name
    ? { 'troupe.behavior': name }
    : { 'troupe.behavior': name, 'troupe.behavior.display': display }
}

export function spanName(behavior: string, method: string): string {
  return `${displayBehavior(behavior)}/${method}`
}

/** Returns `error.type`. A DOMException has a number as its code, which says less than its name. */
export function errorTypeOf(error: unknown): string {
  if (!(error instanceof Error)) return typeof error
  return 'code' in error && typeof error.code === 'string' ? error.code : error.name
}
