// Names a behavior in the labels of metrics and in the names of spans.
//
// Invariant: `troupe.behavior` is the name on the wire, because dashboards and alerts select by it.
import type { Attributes } from '@opentelemetry/api'
import { displayBehavior } from '../core/actors/display-names.ts'

/** The display name of each behavior name met so far. Every span needs one, and the program's code bounds them. */
const displayNames = new Map<string, string>()

/** Returns the labels of a behavior. Only a behavior whose display name differs from its name has both. */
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
