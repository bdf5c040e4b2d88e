// Runs a program in a simulation, and fails if anything goes wrong that a user would be told of.
import type { System } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { deepStrictEqual } from 'node:assert'

export const PLACES = ['threads', 'nodes'] as const
export type Place = (typeof PLACES)[number]

/** Returns the list to which a system's faults, dead letters and warnings are added. */
export function problemsOf(system: System, problems: string[] = []): string[] {
  system.on('fault', ({ actor, error }) => problems.push(`${actor}: ${String(error)}`))
  system.on('unhandledRejection', ({ error }) => problems.push(String(error)))
  system.on('deadLetter', ({ to, method, reason }) => problems.push(`dead letter: ${to}.${method} (${reason})`))
  system.on('log', ({ level, text }) => level === 'info' || problems.push(text))
  return problems
}

/** Rejects with SimulationFailed, which tells the seed's story, unless `run` gives `result`. */
export async function play(
  place: Place,
  seed: number,
  { run, result }: { run: (system: System) => Promise<unknown>; result: unknown },
  disturb = true,
): Promise<void> {
  const check = async (sim: Simulation): Promise<void> => {
    const problems = problemsOf(sim)
    deepStrictEqual({ result: await run(sim), problems }, { result, problems: [] })
  }
  if (place === 'threads') await simulate(seed, check, { disturb, steps: 200_000 })
  else await simulateNodes(seed, cluster => check(cluster.system('a')), { nodes: 2, disturb, steps: 200_000 })
}
