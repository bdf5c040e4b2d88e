// The names that nodes exchange by their position in a table, or compare when they meet.
import '../../packages/actors/src/index.ts'
import '../../packages/actors/src/metrics/index.ts'
import '../../packages/actors/src/nats/index.ts'
import '../../packages/lock/src/index.ts'
import '../../packages/paxos/src/index.ts'
import '../../packages/ring/src/index.ts'
import { allDefined } from '../../packages/actors/src/core/behaviors/definition.ts'
import { callForms, callNames } from '../../packages/actors/src/core/thread/actor-calls.ts'
import { travelKinds } from '../../packages/actors/src/core/thread/travel-kinds.ts'

export interface Tables {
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
    calls: callNames.map((name, number) => (callForms[number] === undefined ? '-' : name)),
    kinds: travelKinds.map(({ tag }) => tag),
    behaviors: Object.fromEntries(behaviors.toSorted(([a], [b]) => a.localeCompare(b))),
  }
}
