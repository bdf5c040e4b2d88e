// `simulateNodes(seed, async cluster => …)` simulates a cluster of processes in virtual time, determined by the seed.
//
// Invariants:
// - Each node has its own system, its own threads, and its own clock offset.
// - An unreachable node becomes suspect after a delay, and up again once it is reachable.
// - A node is down only when the test kills, expels or closes it, or lets it leave. `disturb` adds nodes of its own.
import { checkOptions } from '../../client/check-options.ts'
import { InvalidCall, describeValue } from '../../core/errors.ts'
import type { Drained } from '../../core/cluster/leave.ts'
import { isNodeName } from '../../core/peers/node-settings.ts'
import { runCluster, type SimCluster } from './cluster.ts'
import type { SimNode } from './node.ts'
import { resolveSimulationOptions } from './simulate.ts'
import { checkSimulationOptions, type Simulation, type SimulationOptions } from './simulation.ts'
import type { SimulatedStore } from './store.ts'

/** The options of `simulateNodes`. It also takes those of `simulate`. Each node has simulated disks, and `node` has no effect. */
export interface NodesOptions extends SimulationOptions {
  /** How many nodes there are at first, 1 to 26. They are called a, b, c and so on. @default 3 */
  nodes?: number
}

/**
 * The nodes of a simulated cluster, by name. In each of their systems, `node('b')` works as a target for spawns and
 * moves.
 */
export interface SimulatedNodes {
  /** The names of all nodes, including those that have ended. */
  readonly names: readonly string[]
  /** The store that all nodes share. Its faults affect them all. */
  readonly store: SimulatedStore
  /** The system of this node. */
  system(name: string): Simulation
  /**
   * Blocks the network from `from` to `to` until `mend` is called. For a full partition, also cut the opposite
   * direction.
   */
  cut(from: string, to: string): void
  /** Restores the network between two nodes after `cut`, in both directions. */
  mend(from: string, to: string): void
  /** Ends the node at once, as `kill -9` does. The others find out by themselves. */
  kill(name: string): void
  /** Blocks a thread of the node, as a long computation does, until you call the function that it returns. */
  block(name: string, thread?: number): () => void
  /**
   * Makes the other nodes declare this one down while it still runs. Resolves when it has learned of that and ended.
   */
  expel(name: string): Promise<void>
  /** The node leaves, as by `system.leave()`. */
  leave(name: string, options?: { deadline?: number }): Promise<Drained>
  /**
   * Starts a new node, or restarts one that has ended, on its former disks. Resolves with its system when it is a
   * member. Throws InvalidCall while a node of that name runs.
   */
  join(name: string, options?: { threads?: number }): Promise<Simulation>
  /**
   * Ends all nodes at once, as a power cut does, and starts each name again on the same store and disks. Open asks of the test
   * reject with SystemClosed. Resolves when all nodes are members.
   */
  restart(): Promise<void>
}

/**
 * Runs a cluster of nodes in virtual time, and gives what the callback returns: `await simulateNodes(1, async cluster
 * => …)`. Rejects with SimulationFailed, as `simulate` does.
 */
export async function simulateNodes<T>(
  seed: number,
  run: (cluster: SimulatedNodes) => Promise<T> | T,
  options: NodesOptions = {},
): Promise<T> {
  const setup = resolveSimulationOptions('simulateNodes', options, ['nodes'])
  const { nodes = 3 } = options
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > 26)
    throw new InvalidCall(`simulateNodes: nodes is ${String(nodes)}; it must be a whole number from 1 to 26`)
  const count = options.threads === undefined ? 2 : setup.count
  const counts = Array.from({ length: nodes }, () => count)
  return await runCluster({ seed, counts, ...setup }, async cluster => await run(toPublicApi(cluster, count)))
}

/**
 * Wraps a cluster in the public API, which addresses nodes by name. `count` is the default thread count of a new node.
 */
function toPublicApi(cluster: SimCluster, count: number): SimulatedNodes {
  const of = (name: string): SimNode => {
    const found = cluster.nodes.findLast(node => node.name === name)
    if (found !== undefined) return found
    throw new InvalidCall(`there is no simulated node '${name}', but ${names().join(', ')}`)
  }
  const names = (): string[] => [...new Set(cluster.nodes.flatMap(({ name, reportsTo }) => (reportsTo ? [] : [name])))]
  return {
    get names() {
      return names()
    },
    store: cluster.database.faults,
    system: name => of(name).system,
    cut: (from, to) => cluster.cut(of(from), of(to)),
    mend: (from, to) => cluster.mend(of(from), of(to)),
    kill: name => cluster.kill(of(name)),
    block(name, thread = 0) {
      const blocked = of(name).world.threads[thread]
      if (blocked === undefined)
        throw new InvalidCall(`simulated node '${name}' has no thread ${describeValue(thread)}`)
      blocked.hangs = true
      return () => void (blocked.hangs = false)
    },
    expel: name => cluster.expel(of(name)),
    async leave(name, options = {}) {
      checkOptions('leave', options, ['deadline'])
      return await cluster.leave(of(name), options.deadline)
    },
    async join(name, options = {}) {
      checkOptions('join', options, ['threads'])
      const { count: threadCount } = options.threads === undefined ? { count } : checkSimulationOptions('join', options)
      if (!isNodeName(name)) throw new InvalidCall(`'${String(name)}' is not the name of a node`)
      if (names().includes(name) && of(name).status !== 'over')
        throw new InvalidCall(`there is a simulated node '${name}' already`)
      return (await cluster.join(threadCount, name)).system
    },
    async restart() {
      for (const { system } of cluster.nodes) system.crash()
      for (const name of names()) await cluster.join(of(name).world.count, name)
    },
  }
}
