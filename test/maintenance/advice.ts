// Reads `troupe problems` as an operator would, and turns the text of an advice into the steps that it names.
import type { Simulation } from '@troupe/actors/testing'
import { type Problem, replicaProblems, safetyIn } from '../../packages/actors/test/fixtures/replica-problems.ts'

export type Step =
  | { readonly do: 'wait' }
  | { readonly do: 'start' | 'replace' | 'accept loss'; readonly nodes: readonly string[] }
  | { readonly do: 'delete'; readonly group: string }

/** The problems of replicas that a dashboard would show, errors first. `systems` has the nodes that are up. */
export function problemsIn(systems: ReadonlyMap<string, Simulation>): Problem[] {
  const safety = safetyIn([...systems.values()].flatMap(system => system.health().replicas ?? []))
  const problems = replicaProblems({ safety, stalled: [], groups: [], upNodes: [...systems.keys()], silentNodes: [] })
  return problems.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'))
}

/** An operator who `canStart` the named nodes with their disks does so. Otherwise the rest of the advice applies. */
export function stepFor({ text, advice }: Problem, canStart: (node: string) => boolean): Step {
  const named = /^Start ([a-z](?:, [a-z])*) again/.exec(advice!) ?? /^The missing disks of (.+) may have/.exec(text)
  const nodes = named?.[1]!.split(', ') ?? []
  if (nodes.some(canStart)) return { do: 'start', nodes: nodes.filter(canStart) }
  if (advice!.startsWith('Wait for the repair')) return { do: 'wait' }
  if (advice!.includes('`troupe accept-loss NODE`')) return { do: 'accept loss', nodes }
  if (advice!.includes('add one in its place, and run `troupe decommission NODE`')) return { do: 'replace', nodes }
  if (advice!.includes('`troupe delete-replicated`')) return { do: 'delete', group: /such as (\w+)/.exec(text)![1]! }
  throw new Error(`the operator does not understand the advice: ${advice}`)
}
