// Two simulated nodes, with lists of what a test's program has noted and of what Troupe has reported.
import { after, select } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'

export const notes: unknown[] = []
/** The texts of warnings, the decisions of faults, and the reasons of dead letters. */
export const reports: string[] = []
export const note = (what: unknown): void => void notes.push(what)
/** A wait that belongs to no scope, like a query to a database. */
export const pause = (ms: number, signal?: AbortSignal): Promise<unknown> =>
  select({ done: after(ms) }, signal && { signal })

export function staged(play: (sim: Simulation, cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  notes.length = reports.length = 0
  const run = (cluster: SimulatedNodes): Promise<void> => {
    for (const system of cluster.names.map(name => cluster.system(name))) {
      system.on('fault', ({ decision }) => reports.push(decision))
      system.on('log', ({ level, text }) => level === 'info' || reports.push(text))
      system.on('deadLetter', ({ reason }) => reason === 'expired' || reports.push(reason))
    }
    return play(cluster.system('a'), cluster)
  }
  return simulateNodes(1, run, { nodes: 2, threads: 1 })
}
