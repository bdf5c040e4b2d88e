// `simulate(seed, async sim => …)` runs one process in virtual time, with the options of `createSystem`.
import { checkOptions } from '../../client/check-options.ts'
import { balanceSettings } from '../../core/balance/options.ts'
import { startBalancing } from '../../core/balance/rounds.ts'
import { InvalidCall } from '../../core/errors.ts'
import { SYSTEM_OPTIONS } from '../../system/options/options.ts'
import { runCluster, type SimCluster, type SimClusterOptions } from './cluster.ts'
import { checkSimulationOptions, runWorld, type Simulation, type SimulationOptions } from './simulation.ts'

type SimulationSetup = ReturnType<typeof checkSimulationOptions> &
  Required<Pick<SimClusterOptions, 'room' | 'disks' | 'onStart'>>

/** The number of unacknowledged bytes that a link accepts before it applies backpressure. */
const LINK_WINDOW_BYTES = 2 ** 20

/**
 * Runs a system on simulated threads and in virtual time, and gives what the callback returns: `await simulate(1, async
 * sim => …)`. The same `seed` gives the same run. Rejects with SimulationFailed, which names the seed: when the
 * callback throws, when code waits for real time or I/O, or when nothing is left to happen and the callback still
 * waits. There are two worker threads by default.
 */
export async function simulate<T>(
  seed: number,
  run: (sim: Simulation) => Promise<T> | T,
  options: SimulationOptions = {},
): Promise<T> {
  if (!Number.isSafeInteger(seed)) throw new InvalidCall(`simulate: the seed is a whole number, not ${String(seed)}`)
  const { onStart, ...parts } = resolveSimulationOptions('simulate', options)
  if (options.node === undefined) return await runWorld({ seed, ...parts }, sim => run(sim), onStart)
  let cluster: SimCluster
  const restart = (): Simulation => {
    const { system, name, world } = cluster.nodes.findLast(node => node.reportsTo === undefined)!
    system.crash()
    void cluster.join(parts.count, name)
    const next = cluster.nodes.at(-1)!
    next.system.jumpClock(world.jumped)
    return next.system
  }
  const names = [options.node === 'auto' ? undefined : options.node.name]
  return await runCluster({ seed, ...parts, counts: [parts.count], names, onStart, restart }, async made => {
    cluster = made
    return await run(made.nodes[0]!.system)
  })
}

/** Validates the options that `simulate` and `simulateNodes` share, and fills in their defaults. */
export function resolveSimulationOptions(
  call: string,
  options: SimulationOptions,
  more: readonly string[] = [],
): SimulationSetup {
  checkOptions(call, options, [...more, ...SYSTEM_OPTIONS, 'latency', 'steps', 'disturb'])
  const balance = balanceSettings(call, options.balance)
  return {
    ...checkSimulationOptions(call, options),
    room: LINK_WINDOW_BYTES,
    disks: options.dataDir === undefined ? 'on demand' : 'from the start',
    onStart: world => balance && startBalancing(world.threads[0]!.core, balance),
  }
}
