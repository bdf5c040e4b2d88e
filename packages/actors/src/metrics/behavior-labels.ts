// Names a behavior in the labels of metrics and in the names of spans.
//
// Invariant: `troupe.behavior` is the name on the wire, because dashboards and alerts select by it.
import type { Attributes } from '@opentelemetry/api'
import { displayBehavior } from '../core/actors/display-names.ts'

/** Caches the display name of each behavior, as every span needs one. The program's behaviors bound its size. */
const displayNames = new Map<string, string>()

/** Returns the metric labels of a behavior: its name, and also its display name if that differs. */
export function behaviorLabels(name: string): Attributes {
  const display = displayNameOf(name)
  return display === name
    ? { 'troupe.behavior': name }
    : { 'troupe.behavior': name, 'troupe.behavior.display': display }
}

export function spanName(behavior: string, method: string): string {
  return `${displayNameOf(behavior)}/${method}`
}

function displayNameOf(name: string): string {
  let display = displayNames.get(name)
  if (display === undefined) displayNames.set(name, (display = displayBehavior(name)))
  return display
}
