// Simulated processes that share a store and form no cluster, beside the nodes of one if a test wants them.
import type { Simulation } from '@troupe/actors/testing'
import { EventEmitter } from 'node:events'
import {
  checkSimulationOptions,
  runCluster,
  type SimCluster,
  SimulatedSystem,
  World,
} from '../../packages/actors/test/fixtures/simulated-processes.ts'

const OPTIONS = checkSimulationOptions('processes', { threads: 0, latency: 1 })

export class Processes {
  readonly cluster: SimCluster
  /** The logs and faults of all processes. */
  readonly logs: string[] = []
  readonly #worlds = new Map<Simulation, World>()

  constructor(cluster: SimCluster) {
    this.cluster = cluster
  }

  readonly sleep = (ms: number): Promise<void> => this.cluster.scheduler.sleep(ms)

  start(threads = 0): Simulation {
    const { scheduler, database } = this.cluster
    const events = new EventEmitter()
    const emit = (event: string, data: unknown): void => void events.emit(event, data)
    const world = new World(scheduler, { ...OPTIONS, count: threads + 1, database, restarts: this.#worlds.size, emit })
    const system = new SimulatedSystem(world, events as never, 0, world.store.faults) as unknown as Simulation
    this.#worlds.set(system, world)
    return system
      .on('log', ({ text }) => this.logs.push(text))
      .on('fault', ({ error }) => this.logs.push(String(error)))
  }

  kill(system: Simulation): void {
    this.#worlds.get(system)!.store.crash()
  }

  /** Stops a process as SIGSTOP does, until the returned function is called. */
  freeze(system: Simulation): () => void {
    const set = (isFrozen: boolean): void => {
      system.store.isDown = isFrozen
      for (const thread of this.#worlds.get(system)!.threads) thread.hangs = isFrozen
    }
    set(true)
    return () => set(false)
  }

  /** Blocks the threads of a process while its store's service goes on, until the returned function is called. */
  block(system: Simulation): () => void {
    const thaw = this.freeze(system)
    system.store.isDown = false
    return thaw
  }

  /** Resolves with the virtual time that the work takes. */
  async time(work: () => PromiseLike<unknown>): Promise<number> {
    const startedAt = this.cluster.scheduler.now
    await work()
    return this.cluster.scheduler.now - startedAt
  }

  /** Resolves with the number of requests for locks in the next `ms`. */
  async lockRequestsIn(ms: number): Promise<number> {
    const { processes } = this.cluster.database
    const lock = processes.lock.bind(processes)
    let count = 0
    processes.lock = batch => ((count += batch.requests.length), lock(batch))
    await this.sleep(ms)
    return count
  }

  /** Holds the next claim on its way to the store. Resolves then, with a function that lets it go on. */
  holdClaim(): Promise<() => void> {
    const { database } = this.cluster
    const exchange = database.exchange.bind(database)
    return new Promise(resolve => {
      database.exchange = async batch => {
        if (!batch.operations.some(({ kind }) => kind === 'claim')) return await exchange(batch)
        database.exchange = exchange
        await new Promise<void>(release => resolve(release))
        return await exchange(batch)
      }
    })
  }

  /** The logs besides the warning of another process. */
  get problems(): string[] {
    return this.logs.filter(text => !text.includes("node: 'auto'"))
  }
}

export function withProcesses(run: (processes: Processes) => Promise<void>, seed = 1): Promise<void> {
  return runCluster({ ...OPTIONS, seed, counts: [], room: 2 ** 20 }, cluster => {
    cluster.database.isExclusive = false
    return run(new Processes(cluster))
  })
}
