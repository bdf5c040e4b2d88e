// `pnpm chaos time`: under each host, timers fire and leases end on time (probes.ts). Each round has one load and one
// fault: clocks are set, or a leader's process is killed or paused. Nine rounds cover all pairs.
//
// Invariant: a round that strikes a process probes only the hosts whose timers and leases survive that.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type AnyRef, createSystem, type System } from '@troupe/actors'
import { sqlite } from '@troupe/actors/persistent'
import { add, generator } from '../chance.ts'
import { becomes, isWhole } from '../group.ts'
import type { Options, Outcome } from '../main.ts'
import { Processes } from '../processes.ts'
import { witness } from '../witness.ts'
import { type Hosted, HOSTS } from './hosts.ts'
import { type Load, LOADS, MAX_LATE_AFTER_FAILOVER_MS, MAX_LATE_MS, probe } from './probes.ts'

const FIRST = 'first'
const NODES = ['alpha', 'beta', 'gamma']
const FAULTS = ['clock', 'kill', 'pause'] as const
type Fault = (typeof FAULTS)[number]
/** The length of each timer and lease. */
const TIMER_MS = 3_000
/** Longer than an election timeout, and shorter than the others wait for a node. */
const PAUSE_MS = 1_400
const MAX_CLOCK_ERROR_MS = 3_600_000
/** The first call of a key founds its group, while the processes are still cold. */
const FIRST_CALL = { deadline: 60_000 }

export async function time({ seed, seconds, signal }: Options): Promise<Outcome> {
  const run = new Run(seed)
  try {
    await run.start()
    const until = performance.now() + seconds * 1_000
    for (let n = 0; performance.now() < until && !signal.aborted; n++)
      await run.round(n, LOADS[Math.floor(n / FAULTS.length) % LOADS.length]!, FAULTS[n % FAULTS.length]!)
    return run.outcome
  } finally {
    await run.end()
  }
}

class Run {
  readonly #random: () => number
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-chaos-time-'))
  readonly #store = sqlite(join(this.#folder, 'store.sqlite'))
  readonly #processes = new Processes('time/process.ts', () => this.#store)
  readonly #hosted = new Map<string, Hosted>()
  readonly #groups: AnyRef[] = []
  readonly #violations: string[] = []
  readonly #rounds: Record<string, number> = {}
  readonly #lateMs: Record<string, number> = {}
  #system!: System

  constructor(seed: number) {
    this.#random = generator(seed)
  }
  get outcome(): Outcome {
    return {
      counts: { rounds: this.#rounds, processes: this.#processes.counts, 'ms late at most': this.#lateMs },
      violations: [...this.#violations, ...this.#processes.faults],
    }
  }
  async start(): Promise<void> {
    const processes = this.#processes
    const node = processes.options(FIRST, [])
    this.#system = await createSystem({ threads: 1, node, store: this.#store, dataDir: join(this.#folder, FIRST) })
    witness(
      this.#system,
      ['nodeChanged', 'minority', 'deadLetter', 'nameLost', 'moveFailed', 'log'],
      {},
      this.#violations,
    )
    this.#setClocks(0)
    await Promise.all(NODES.map(name => processes.start(name, [FIRST])))
    for (const [name, host] of Object.entries(HOSTS)) {
      const hosted = await host.spawn(this.#system, { durable: true, nodes: NODES })
      await Promise.all([hosted.alarm.with(FIRST_CALL).ask.write(), hosted.locks?.with(FIRST_CALL).ask.inspect()])
      this.#hosted.set(name, hosted)
      if (host.isReplicated) this.#groups.push(hosted.alarm, hosted.locks!)
    }
  }
  async round(n: number, load: Load, fault: Fault): Promise<void> {
    const leader = await this.#pickLeader()
    const probed = [...this.#hosted].filter(([name]) => fault === 'clock' || HOSTS[name]!.isReplicated)
    let starting = probed.length
    const common = {
      system: this.#system,
      now: () => performance.timeOrigin + performance.now(),
      sleep,
      load,
      lock: `lock ${n}`,
      ms: TIMER_MS,
      maxLateMs: fault === 'clock' ? MAX_LATE_MS : MAX_LATE_AFTER_FAILOVER_MS,
      disturb: () => --starting === 0 && this.#strike(fault, leader),
    }
    const probes = probed.map(async ([name, hosted]) => {
      const { violations, lateMs } = await probe({ ...common, hosted, checksClock: HOSTS[name]!.isReplicated === true })
      this.#violations.push(...violations.map(text => `${name}, round ${n} (${load}, ${fault}): ${text}`))
      this.#lateMs[name] = Math.max(this.#lateMs[name] ?? 0, Math.round(lateMs))
    })
    await Promise.all(probes)
    this.#setClocks(0)
    add(this.#rounds, fault)
  }
  /** Waits until all groups have their replicas, and returns the node of one group's leader. */
  async #pickLeader(): Promise<string> {
    const reports = await Promise.all(
      this.#groups.map(group => becomes(group, isWhole(NODES.length), this.#violations)),
    )
    const report = reports[Math.floor(this.#random() * reports.length)]
    return report?.replicas.find(({ role }) => role === 'leader')?.node ?? NODES[0]!
  }
  async #strike(fault: Fault, leader: string): Promise<void> {
    await sleep(this.#random() * TIMER_MS)
    if (fault === 'clock') return this.#setClocks(MAX_CLOCK_ERROR_MS)
    this.#processes.strike(leader, fault, PAUSE_MS)
    await sleep(PAUSE_MS)
  }
  #setClocks(maxErrorMs: number): void {
    for (const name of NODES) this.#processes.inject(name, { clock: Math.round((2 * this.#random() - 1) * maxErrorMs) })
  }
  async end(): Promise<void> {
    this.#processes.end()
    await this.#system.close({ drain: false })
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
  }
}
