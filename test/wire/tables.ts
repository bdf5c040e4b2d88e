// The names that nodes exchange by their position in a table, or compare when they meet.
import '@troupe/actors/metrics'
import '@troupe/actors/nats'
import '@troupe/lock'
import '@troupe/paxos'
import '@troupe/ring'
import {
  allDefined,
  callForms,
  callNames,
  RELEASE,
  travelKinds,
} from '../../packages/actors/test/fixtures/wire-tables.ts'

export interface Tables {
  readonly protocol: number
  /** Calls between threads, in the order of their numbers. `-`: a call that never leaves its process. */
  readonly calls: readonly string[]
  /** Classes with an encoding of their own, in the order of their numbers. */
  readonly kinds: readonly string[]
  /** Troupe's own behaviors, each with its version and its handlers. */
  readonly behaviors: Readonly<Record<string, string>>
}

export function tables(): Tables {
  const behaviors = allDefined().map(
    ({ name, version, handlers }) => [name, `${version}: ${Object.keys(handlers).toSorted().join(' ')}`] as const,
  )
  return {
    protocol: RELEASE.number,
    calls: callNames.map((name, number) => (callForms[number] === undefined ? '-' : name)),
    kinds: travelKinds.map(({ tag }) => tag),
    behaviors: Object.fromEntries(behaviors.toSorted(([a], [b]) => a.localeCompare(b))),
  }
}
