// Clients in several processes that want the same few locks, while those processes, and the ones that host the lock
// server, are killed (SIGKILL) and stopped (SIGSTOP), and started again.
//
// What must hold: what the clients saw can have come of locks with one holder at a time, whose tokens grow, and whose
// late holders are refused (lock-verdict.ts); when nothing happens any more, each of them gets what it waits for. What
// is protected is on the first process, to which nothing happens.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type System } from '@troupe/actors'
import { writeHistory } from '@troupe/actors/testing'
import { add, generator } from './chance.ts'
import { witness } from './witness.ts'
import { guarded, LOCKS, shelfOf } from './lock-clients.ts'
import { type HostingName, hostings } from './lock-hosting.ts'
import type { Role } from './lock-process.ts'
import { judgeFiles } from './lock-verdict.ts'
import type { Options, Outcome } from './main.ts'
import { type Outage, Processes } from './processes.ts'

const FIRST = 'first'
const CLIENTS = ['one', 'two', 'three']
/** In turn. A client that was paused beyond its lease is one that writes too late. */
const OUTAGES: Readonly<Record<'servers' | 'clients', readonly Outage[]>> = {
  servers: ['kill', 'pause', 'stop'],
  clients: ['pause', 'kill', 'pause', 'stop'],
}
/** ms between two outages; for how long one is paused, and stopped, at least and at most. */
const BETWEEN = 1_200
const PAUSE = [50, 1_500] as const
const STOP = [2_500, 4_000] as const
/** ms in which all must be there again; in which everybody must have got what it waits for. */
const [WHOLE_WITHIN, END_WITHIN] = [30_000, 30_000]

export async function lock(options: Options): Promise<Outcome> {
  const run = new Run(options, options.host)
  try {
    await run.begin()
    await run.chaos()
    return await run.outcome()
  } finally {
    await run.end()
  }
}

class Run {
  readonly #options: Options
  readonly #hosting: HostingName
  readonly #random: () => number
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-chaos-lock-'))
  readonly #files: string[] = []
  readonly #processes: Processes
  readonly #violations: string[] = []
  readonly #outages: Record<string, number> = {}
  #system!: System

  constructor(options: Options, hosting: HostingName) {
    this.#options = options
    this.#hosting = hosting
    this.#random = generator(options.seed)
    this.#processes = new Processes('lock-process.ts', (name, life) => this.#role(name, life))
  }
  get #servers(): readonly string[] {
    return hostings[this.#hosting].on
  }
  #role(name: string, life: number): Role {
    if (this.#servers.includes(name)) return { hosts: this.#hosting }
    const file = join(this.#folder, `${life}.jsonl`)
    this.#files.push(file)
    const at = CLIENTS.indexOf(name)
    const clients = Math.floor(((this.#options.clients ?? 100) + at) / CLIENTS.length)
    return { hosting: this.#hosting, clients, number: life * 1_000_000, file }
  }
  #below(end: number): number {
    return Math.floor(this.#random() * end)
  }

  async begin(): Promise<void> {
    const system = (this.#system = await createSystem({ threads: 0, node: this.#processes.options(FIRST, []) }))
    witness(system, ['nodeChanged', 'minority', 'deadLetter', 'nameLost', 'log'], {}, this.#violations)
    for (let n = 0; n < LOCKS; n++) await system.spawn(guarded, undefined, { name: shelfOf(`lock-${n}`) })
    await Promise.all(this.#servers.map(name => this.#processes.start(name, [FIRST])))
    await hostings[this.#hosting].open(system)
    await Promise.all(CLIENTS.map(name => this.#processes.start(name, [FIRST])))
    await this.#whole()
  }
  async #whole(): Promise<void> {
    const all = this.#servers.length + CLIENTS.length + 1
    const there = (): number => this.#system.nodes().filter(({ state }) => state === 'up').length
    for (const until = performance.now() + WHOLE_WITHIN; there() < all; await sleep(20)) {
      if (performance.now() > until) return void this.#violations.push(`there are only ${there()} of ${all} processes`)
    }
  }

  async chaos(): Promise<void> {
    const until = performance.now() + this.#options.seconds * 1_000
    for (let n = 0; performance.now() < until && !this.#options.signal.aborted; n++) {
      await sleep(Math.min(BETWEEN, until - performance.now()))
      const whose = n % 2 === 0 ? 'clients' : 'servers'
      const how = OUTAGES[whose][(n >> 1) % OUTAGES[whose].length]!
      const from = whose === 'clients' ? CLIENTS : this.#servers
      const [least, most] = how === 'pause' ? PAUSE : STOP
      const name = from[this.#below(from.length)]!
      if (this.#processes.strike(name, how, least + this.#below(most - least))) add(this.#outages, how)
    }
  }

  async outcome(): Promise<Outcome> {
    await this.#whole()
    const left = await this.#processes.finish(CLIENTS, END_WITHIN)
    for (const name of left) this.#violations.push(`clients of process ${name} still wait after ${END_WITHIN} ms`)
    const { history, counts, violations } = judgeFiles(this.#files, hostings[this.#hosting].forgets)
    if (this.#options.history !== undefined) writeFileSync(this.#options.history, writeHistory(history))
    return {
      counts: { outages: this.#outages, processes: this.#processes.counts, ...counts },
      violations: [...this.#violations, ...this.#processes.faults, ...violations],
    }
  }
  async end(): Promise<void> {
    this.#processes.end()
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
    await this.#system.close({ drain: false })
  }
}
