// Everything at once: a replicated behavior under load, while all that plan.ts has happens to its replicas, and to
// clients that only use it. One of those has founded the cluster, and opened the group first. Each fault can be had
// alone (`--only`).
//
// What must hold: the history is linearizable, and what was acknowledged is there once (paxos-verdict.ts, floods.ts);
// no process ends, or fails, for no reason; when nothing happens any more, everybody gets on. For how long nobody could
// write after something had happened to a leader is a figure.
//
// Invariant: nothing is done to this process. Its own clients write without a break, so it is they who see the gaps.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type System } from '@troupe/actors'
import { type Operation, writeHistory } from '@troupe/actors/testing'
import { Clients, type Told } from './all-clients.ts'
import type { Order } from './all-process.ts'
import { add, generator } from './chance.ts'
import { countsOf, type Flood, judgeFloods } from './floods.ts'
import { gapAfter, type Harm, reasons, silences, type Span, summary } from './gaps.ts'
import { becomes, isWhole } from './group.ts'
import { type Line, linesOf, operationsOf } from './journal.ts'
import type { Options, Outcome } from './main.ts'
import { nanoseconds } from './paxos-actors.ts'
import { judge } from './paxos-verdict.ts'
import { CLIENTS, type Fault, KINDS, LEADER, planOf, REPLICAS, type Strike } from './plan.ts'
import { type News, Processes } from './processes.ts'
import { outcomeOf, Run } from './run.ts'
import { witness } from './witness.ts'

const SAFE = 'safe'
const [OPENER] = CLIENTS as [string]
/** ms within which clients must have got on after the last fault. */
const SOON = 15_000
/** ns after which the replicas of a node that is up again have begun, and a store that had failed is open. */
const BEGINS = 1e9
/** ms by which a clock jumps at most. */
const DAYS = 3 * 86_400_000
/** Keys that are read at a time. */
const AT_ONCE = 200

export function all(options: Options): Promise<Outcome> {
  return outcomeOf(new All(options), options)
}

class All extends Run {
  readonly #options: Options
  readonly #plan: readonly Strike[]
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-chaos-all-'))
  readonly #files: string[] = []
  readonly #processes = new Processes('all-process.ts', (name, life) => this.#role(name, life), (name, news) => this.#hear(name, news)) // prettier-ignore
  readonly #faults: Record<string, number> = {}
  readonly #events: Record<string, number> = {}
  /** What has happened to leaders, and when. */
  readonly #leaders: { readonly fault: Fault; readonly at: number }[] = []
  /** To replicas, and others; `breaks`: it cannot work meanwhile. */
  readonly #harms: (Harm & { to: number; readonly breaks: boolean })[] = []
  /** Who cannot talk with whom: a client, and replicas. */
  readonly #cuts = new Set<readonly [string, readonly string[]]>()
  readonly #opened = Promise.withResolvers<void>()
  #leader = REPLICAS[0]!
  #system!: System
  #clients!: Clients
  #next = 0
  /** When the plan begins, and how far it has come, in ms. */
  #begun = 0
  /** The same in ns, as harms and operations have it. */
  #since = 0
  #played = 0

  constructor(options: Options) {
    super(options)
    this.#options = options
    this.#plan = planOf(generator(options.seed), options.seconds * 1_000, options.only as Fault[])
  }
  #role(name: string, life: number): Told | undefined {
    return CLIENTS.includes(name) ? this.#told(life, 1) : undefined
  }
  /** `parts`: of four, how many of the clients these are. */
  #told(life: number, parts: number): Told {
    const file = join(this.#folder, `${life}.jsonl`)
    writeFileSync(file, '')
    this.#files.push(file)
    return { clients: Math.ceil(((this.#options.clients ?? 12) * parts) / 4), number: life * 1_000_000, file }
  }
  #hear(name: string, news: News | 'ended'): void {
    if (news === 'open' && name === OPENER) this.#opened.resolve()
    if (typeof news === 'object' && 'leader' in news) this.#leader = news.leader ?? this.#leader
    if (news === 'ended') {
      const last = this.#harms.findLast(({ whom }) => whom === name)
      this.#harms.push({ fault: last?.fault ?? 'end', whom: name, from: nanoseconds(), to: Infinity, breaks: true })
    }
    if (news !== 'ready') return
    for (const one of this.#harms) if (one.whom === name && one.to === Infinity) one.to = nanoseconds() + BEGINS
  }

  async begin(): Promise<void> {
    const all = [...REPLICAS, ...CLIENTS, SAFE]
    for (const name of [...REPLICAS, ...CLIENTS]) this.#processes.inject(name, {})
    const start = (name: string, seeds = all.filter(other => other !== name)): Promise<void> =>
      this.#processes.start(name, seeds, all.filter(other => other !== name)) // prettier-ignore
    await start(OPENER, [])
    await Promise.all(REPLICAS.map(name => start(name)))
    await this.#opened.promise
    await Promise.all(CLIENTS.slice(1).map(name => start(name)))
    const node = this.#processes.options(SAFE, [...REPLICAS, ...CLIENTS])
    this.#system = await createSystem({ threads: 0, node })
    witness(this.#system, ['nodeChanged', 'minority', 'deadLetter', 'log'], this.#events, this.violations)
    this.#clients = await Clients.begin(this.#system, this.#told(0, 2))
    await becomes(this.#clients.registers, isWhole(REPLICAS.length), this.violations)
    this.#begun = performance.now()
    this.#since = nanoseconds()
  }

  async chaos(ms: number): Promise<void> {
    this.#played += ms
    for (; this.#next < this.#plan.length && this.#plan[this.#next]!.at < this.#played; this.#next++) {
      await this.#until(this.#plan[this.#next]!.at)
      if (this.signal.aborted) return
      this.#strike(this.#plan[this.#next]!)
    }
    await this.#until(this.#played)
  }
  async #until(at: number): Promise<void> {
    const { signal } = this
    await sleep(Math.max(0, this.#begun + at - performance.now()), undefined, { signal }).catch(() => {})
  }

  #strike(strike: Strike): void {
    const { fault, ms } = strike
    const whom = strike.whom === LEADER ? this.#leader : strike.whom
    const at = nanoseconds()
    if (!this.#does(strike, whom)) return // it is not there just now
    add(this.#faults, fault)
    const to = at + ms * 1e6 + (fault === 'disk' ? BEGINS : 0)
    const breaks = ms > 0 && fault !== 'clock' && fault !== 'cut' && fault !== 'flood'
    for (const one of fault === 'blackout' ? REPLICAS : [whom])
      this.#harms.push({ fault, whom: one, from: at, to, breaks })
    if (whom === this.#leader && fault !== 'clock' && fault !== 'blackout') this.#leaders.push({ fault, at })
  }
  #does({ fault, ms, how }: Strike, whom: string): boolean {
    switch (fault) {
      case 'kill':
      case 'restart':
        return this.#processes.strike(whom, 'kill', 0)
      case 'blackout':
        return REPLICAS.map(name => this.#processes.strike(name, 'kill', 0)).includes(true)
      case 'pause':
      case 'stop':
        return this.#processes.strike(whom, fault, ms)
      case 'block':
        return this.#processes.order(whom, { block: ms } satisfies Order)
      case 'flood':
        return this.#processes.order(whom, { flood: `flood-${this.#next}`, ms } satisfies Order)
      case 'cut':
        return this.#cut(whom, how < 0.5 ? [this.#leader] : REPLICAS, ms)
      case 'disk':
        this.#processes.inject(whom, { disk: how < 0.5 ? 'unsynced' : 'full' })
        setTimeout(() => this.#processes.inject(whom, { disk: 'well' }), ms)
        return true
      case 'clock':
        this.#processes.inject(whom, { clock: Math.round((how - 0.5) * 2 * DAYS) })
        setTimeout(() => this.#processes.inject(whom, { clock: 0 }), ms)
        return true
    }
  }
  #cut(client: string, from: readonly string[], ms: number): boolean {
    const cut = [client, from] as const
    this.#cuts.add(cut)
    this.#tellCuts()
    setTimeout(() => {
      this.#cuts.delete(cut)
      this.#tellCuts()
    }, ms)
    return true
  }
  #tellCuts(): void {
    for (const name of [...REPLICAS, ...CLIENTS]) {
      const cut = [...this.#cuts].flatMap(([client, from]) => (client === name ? from : from.includes(name) ? [client] : [])) // prettier-ignore
      this.#processes.inject(name, { cut })
    }
  }

  async settle(): Promise<void> {
    await sleep(Math.max(...this.#options.only.map(fault => KINDS[fault as Fault].ms[1]))) // the last faults are over then
    await becomes(this.#clients.registers, isWhole(REPLICAS.length), this.violations)
    const late = sleep(SOON, 'late', { ref: false })
    const own = this.#clients.finish()
    const left = await this.#processes.finish(CLIENTS, SOON)
    if ((await Promise.race([own, late])) === 'late') left.push(SAFE)
    for (const name of left)
      this.violations.push(`clients of ${name} have not got on within ${SOON} ms after the last fault`)
  }

  async judge(): Promise<Outcome['counts']> {
    const files = this.#files.map(linesOf<Line | Flood>)
    const isFlood = (line: Line | Flood): line is Flood => 'flood' in line
    const histories = files.map(lines => operationsOf(lines.filter((line): line is Line => !isFlood(line)), Number)) // prettier-ignore
    const floods = [...new Map(files.flat().filter(isFlood).map(line => [line.flood, line])).values()] // prettier-ignore
    const history = histories.flat()
    const last = await this.#last(history, floods)
    if (this.#options.history !== undefined) writeFileSync(this.#options.history, writeHistory(history))
    this.violations.push(...this.#processes.faults, ...judge(history, last), ...judgeFloods(floods, last))
    const calls: Record<string, number> = {}
    for (const { status } of history) add(calls, { ok: 'answered', fail: 'refused', info: 'unknown' }[status])
    return {
      faults: this.#faults,
      processes: this.#processes.counts,
      calls,
      ...(floods.length > 0 && { 'calls of floods': countsOf(floods, last) }),
      ...this.#gaps(histories.at(this.#files.indexOf(join(this.#folder, '0.jsonl')))!),
      events: this.#events,
    }
  }
  /** What each key has in the end; notes it as one more client's. */
  async #last(history: Operation[], floods: readonly Flood[]): Promise<Map<string, unknown>> {
    const keys = [...new Set(history.map(({ key }) => key!)), ...floods.map(({ flood }) => flood)]
    const last = new Map<string, unknown>()
    const read = async (key: string): Promise<void> => {
      const call = nanoseconds()
      const output = await this.#clients.registers.ask.read(key)
      last.set(key, output)
      if (key.startsWith('flood')) return
      history.push({ client: `last ${key}`, call, return: nanoseconds(), op: 'read', key, output, status: 'ok' })
    }
    try {
      while (keys.length > 0) await Promise.all(keys.splice(0, AT_ONCE).map(read))
    } catch (error) {
      this.violations.push(`in the end nobody can read what was written: ${String(error)}`)
    }
    return last
  }
  /** By what had happened to a leader: for how long this process's clients could write nothing. */
  #gaps(own: readonly Operation[]): Outcome['counts'] {
    const isWrite = ({ op, status }: Operation): boolean => op !== 'read' && status === 'ok'
    const writes = own.flatMap(one => (isWrite(one) ? [one.return!] : [])).toSorted((a, b) => a - b)
    const gaps = new Map<Fault, Span[]>()
    const harms = this.#harms
    const broken = harms.flatMap(({ breaks, whom, from, to }) => (breaks && REPLICAS.includes(whom) ? [{ replica: whom, from, to }] : [])) // prettier-ignore
    this.notes.push(...reasons(1e9, writes, broken, REPLICAS.length, harms, this.#since))
    for (const { fault, at } of this.#leaders) {
      const gap = gapAfter(at, writes, broken, REPLICAS.length)
      if (gap !== undefined) gaps.set(fault, [...(gaps.get(fault) ?? []), gap])
    }
    return {
      ...Object.fromEntries([...gaps].map(([fault, all]) => [`gaps at ${fault}, ms`, summary(all)])),
      'all gaps over 1 s, ms': summary(silences(1e9, writes, broken, REPLICAS.length)),
    }
  }

  async end(): Promise<void> {
    this.#processes.end()
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
    await this.#system.close({ drain: false })
  }
}
