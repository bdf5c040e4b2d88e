// Simulated clusters whose tests are about durable replicas.
import { type NodesOptions, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { eraseDisk } from '../../packages/actors/test/fixtures/disk-faults.ts'

export { copyDisk, damageDisk, eraseDisk } from '../../packages/actors/test/fixtures/disk-faults.ts'

/** Like `simulateNodes`, with a `dataDir`, a fast network and room for long runs. */
export function simulateWithDisks<T>(
  seed: number,
  run: (cluster: SimulatedNodes) => Promise<T> | T,
  options: NodesOptions = {},
): Promise<T> {
  return simulateNodes(seed, run, { dataDir: 'data', latency: 2, steps: 20_000_000, ...options })
}
/** Starts a node again, with its old disk or an empty one. */
export function restart(cluster: SimulatedNodes, node: string, disk: 'old' | 'empty' = 'old'): Promise<Simulation> {
  if (disk === 'empty') eraseDisk(node)
  return cluster.join(node)
}
