// Runs a test of the scripted workflows in a simulation that it can crash.
import type { Keyed } from '@troupe/actors'
import type { RunInfo } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { type job, logsOf, reset, type Run, spawnJobs, until } from './scripted.ts'

export class World {
  sim: Simulation
  jobs!: Keyed<typeof job>
  /** What the current system has logged. */
  logs: string[] = []

  constructor(sim: Simulation) {
    this.sim = sim
  }

  readonly run = (key = 'a'): Run => this.jobs.at(key).with({ deadline: 3_600_000 })
  readonly sleep = (ms: number): Promise<void> => this.sim.sleep(ms)
  readonly reach = (fits: (info: RunInfo) => boolean, key = 'a'): Promise<RunInfo> =>
    until(this.run(key), fits, this.sleep)

  async open(): Promise<void> {
    this.logs = logsOf(this.sim)
    this.jobs = await spawnJobs(this.sim)
  }

  /** Kills the process, and starts another one after `downMs`. */
  readonly crash = async (downMs = 0): Promise<void> => {
    this.sim.crash()
    await this.restart(downMs)
  }

  readonly restart = async (downMs = 0): Promise<void> => {
    this.sim = this.sim.restart()
    await this.sleep(downMs)
    await this.open()
  }
}

export function inWorld(
  body: (world: World) => Promise<void>,
  seed = 1,
  options: { threads?: number } = {},
): Promise<void> {
  reset()
  return simulate(
    seed,
    async sim => {
      const world = new World(sim)
      await world.open()
      await body(world)
    },
    options,
  )
}

/** Resolves when the signal is aborted, as a step does that honors it. */
export const aborted = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)))

/** Counts how many steps are under way at once, and records when each starts. */
export class Gauge {
  readonly starts: number[] = []
  active = 0
  peak = 0

  async measure(world: World, ms: number): Promise<void> {
    const { sim } = world
    this.starts.push(sim.now())
    this.peak = Math.max(this.peak, ++this.active)
    await sim.sleep(ms)
    if (world.sim === sim) this.active--
  }

  /** The most starts in any window of `ms`. */
  densest(ms: number): number {
    return Math.max(...this.starts.map(from => this.starts.filter(at => at >= from && at < from + ms).length))
  }
}
