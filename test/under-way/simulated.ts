// Plays rows in a simulation of their own, under one host and one disturbance.
import { type AnyBehavior, type Keyed, type Ref, type System, thread } from '@troupe/actors'
import {
  simulate,
  type SimulatedNodes,
  simulateNodes,
  type Simulation,
  type SimulationOptions,
} from '@troupe/actors/testing'
import { replicas } from '@troupe/paxos'
import { clock } from './others.ts'
import { collectReports, play, type Run, type Stage } from './play.ts'
import { type Host, type Props, ROW_NAMES, type RowName, ROWS } from './rows.ts'
import type { HOSTS, Subject } from './subject.ts'

export interface Disturbance {
  /** Whether it needs a cluster. */
  readonly hasNodes?: true
  /** Whether it loads the subject's next version. */
  readonly upgrades?: true
  readonly idle?: number
  readonly balance?: NonNullable<SimulationOptions['balance']>
  readonly prepare?: (stage: SimulatedStage) => unknown
  /** Takes the place of the turn that begins the work, and must leave no trace. */
  readonly begin?: (stage: SimulatedStage, props: Props) => Promise<unknown>
  readonly act?: (stage: SimulatedStage, props: Props) => unknown
}

export class SimulatedStage implements Stage {
  readonly hosted: AnyBehavior
  /** The URLs of the subject's module, and of its next version. */
  readonly module: string
  readonly next: string
  readonly reports: string[] = []
  /** The nodes that have not begun to leave. */
  readonly systems = new Map<string, Simulation>()
  cluster!: SimulatedNodes
  system!: System
  subject!: Ref<Subject>
  /** The node on which the actor has started, and the node of `system`. */
  home = ''
  away = ''
  readonly #host: Host
  #location: [node: string, thread: number] | undefined

  constructor(host: Host, hosted: unknown, module: string) {
    this.#host = host
    this.hosted = hosted as AnyBehavior
    this.module = module
    this.next = `${module}&version=2`
  }
  get #isGroup(): boolean {
    return !['plain', 'checkpoint', 'pool'].includes(this.#host)
  }

  add(name: string, system: Simulation): void {
    this.systems.set(name, system)
    collectReports(system, this.reports)
    system.on('log', ({ text }) => text === 'here' && (this.home = name))
    system.on('moved', ({ actor, to }) => {
      // A thread that replaces another is addressed by the number of that one.
      if (actor === this.subject?.id) this.#location = [name && to.node!, to.thread === 2 && name === '' ? 2 : 1]
    })
  }
  /** Starts the actor, and in a cluster picks another node than its own for the program. */
  async place(): Promise<void> {
    for (const [name, system] of this.systems) {
      clock.sleep = ms => system.sleep(ms)
      this.away = name
      this.system = system
      this.subject = (await this.#open(system)) as Ref<Subject>
      await this.subject.ask.where()
      await system.sleep(100)
      if (this.#host === 'replicated')
        this.home = (await replicas(this.subject).inspect()).replicas.find(({ role }) => role === 'leader')!.node
      if (this.home !== name) return
    }
  }
  async #open(system: Simulation): Promise<unknown> {
    if (this.#isGroup) {
      const group = (await system.spawn(this.hosted)) as Partial<Keyed<Subject>>
      return group.at?.('k') ?? group
    }
    if (this.subject !== undefined) return await system.lookup(this.hosted, 'subject')
    return await system.spawn(this.hosted, undefined, { name: 'subject', on: thread(1), pinned: false })
  }

  async join(name: string, threads = 1): Promise<void> {
    const system = await this.cluster.join(name, { threads })
    if (this.#isGroup) await system.spawn(this.hosted)
    this.add(name, system)
  }
  async leave(name: string, deadline = 30_000): Promise<void> {
    this.systems.delete(name)
    await this.cluster.leave(name, { deadline })
  }
  loseThread(): void {
    const [node, number] = this.#location ?? [this.home, 1]
    this.systems.get(node)!.loseThread(number)
  }
}

let copies = 0

export async function playSimulated(
  rows: readonly RowName[],
  host: Host,
  disturbance: Disturbance,
  seed = 1,
): Promise<Run> {
  const { hasNodes, upgrades, idle = 3_600_000, balance, prepare, begin, act } = disturbance
  const query = upgrades ? `?copy=${hasNodes ? ++copies : host}` : ''
  const url = new URL(`./subject.ts${query}`, import.meta.url).href
  const module = (await import(url)) as { HOSTS: typeof HOSTS }
  const stage = new SimulatedStage(host, module.HOSTS[host](idle), url)
  const run = async (systems: [string, Simulation][]): Promise<Run> => {
    for (const [name, system] of systems) stage.add(name, system)
    await stage.place()
    await prepare?.(stage)
    return await play(stage, rows, {
      begin: begin && (props => begin(stage, props)),
      disturb: props => act?.(stage, props),
    })
  }
  const runOnNodes = (cluster: SimulatedNodes): Promise<Run> => {
    stage.cluster = cluster
    return run(cluster.names.map(name => [name, cluster.system(name)]))
  }
  const count = host === 'replicated' || host === 'available' ? 3 : 2
  const { sleep } = clock
  try {
    if (hasNodes) return await simulateNodes(seed, runOnNodes, { nodes: count })
    return await simulate(seed, system => run([['', system]]), { threads: count, ...(balance && { balance }) })
  } finally {
    clock.sleep = sleep
  }
}

const undisturbedRuns = new Map<string, Run>()

export async function undisturbed(rows: readonly RowName[], host: Host, isBegun = true): Promise<Run> {
  const key = JSON.stringify([rows, host, isBegun])
  if (!undisturbedRuns.has(key))
    undisturbedRuns.set(key, await playSimulated(rows, host, isBegun ? {} : { begin: async () => {} }))
  return undisturbedRuns.get(key)!
}

/** Returns those of the rows that a host supports: their undisturbed runs have no error. */
export async function rowsUnder(host: Host, rows = ROW_NAMES): Promise<RowName[]> {
  const supported: RowName[] = []
  for (const row of rows) {
    const isMeant = ROWS[row].hosts?.includes(host) ?? host !== 'checkpoint'
    if (isMeant && (await undisturbed([row], host)).reports.length === 0) supported.push(row)
  }
  return supported
}
