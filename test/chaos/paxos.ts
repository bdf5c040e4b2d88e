// A replicated behavior under load, whose replicas' processes are killed (SIGKILL) and stopped (SIGSTOP), above all
// that of the leader, and started again. What must hold is in paxos-verdict.ts; and that clients get on with it soon
// after the last fault. With disks, further clients call the keys of a sharded group, which sleep and wake.
//
// Invariants: the replicas stand on VICTIMS, the clients on nodes to which nothing happens. What is on disk outlives
// the loss of all of them, so anybody may be struck at any time. In the subject `volatile` nothing is, and the next one
// is struck only when those that were lost have been replaced: with a majority all would be gone.
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Operation, writeHistory } from '@troupe/actors/testing'
import { createSystem, type Keyed, node, type Ref, type System } from '@troupe/actors'
import { type GroupReport, replicas, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { add, generator } from './chance.ts'
import { becomes, isLed, isWhole } from './group.ts'
import { witness } from './witness.ts'
import type { Options, Outcome } from './main.ts'
import { client, nanoseconds, registers, type Registers, SHARDED_KEYS, shardedKeyOf } from './paxos-actors.ts'
import { judge } from './paxos-verdict.ts'
import { type Outage, Processes } from './processes.ts'

const FIRST = 'first'
const SAFE = [FIRST, 'safe']
const VICTIMS = ['one', 'two', 'three']
const OUTAGES: readonly Outage[] = ['kill', 'pause', 'kill', 'stop']
/** ms */
const ELECTION_TIMEOUT = 500
const BETWEEN = 1_000
/** Of so many faults one is that all replicas are killed. */
const ALL_AT = 6
/** ms after the last fault within which each client must have got on with it. */
const SOON = 10_000

export function paxos(options: Options): Promise<Outcome> {
  return happen(options, true)
}
/** The same, without disks. */
export function volatile(options: Options): Promise<Outcome> {
  return happen(options, false)
}
async function happen({ seconds, seed, signal, clients = 10, history }: Options, durable: boolean): Promise<Outcome> {
  const run = new Run(generator(seed), signal, durable)
  try {
    await run.begin(clients)
    await run.chaos(seconds * 1_000)
    await run.settle()
    return await run.outcome(history)
  } finally {
    await run.end()
  }
}

const isComplete = isWhole(VICTIMS.length)

class Run {
  readonly violations: string[] = []
  readonly #random: () => number
  readonly #signal: AbortSignal
  readonly #durable: boolean
  readonly #processes = new Processes()
  readonly #clients: Ref<typeof client>[] = []
  readonly #history: Operation[] = []
  readonly #counts = { outages: {}, leaders: {} as Record<string, number>, events: {} }
  /** When a leader was killed while all others were there, in ns. */
  readonly #struck: number[] = []
  #strikes = 0
  #system!: System
  #registers!: Registers
  #keys!: Keyed<typeof registers>

  constructor(random: () => number, signal: AbortSignal, durable: boolean) {
    this.#random = random
    this.#signal = signal
    this.#durable = durable
  }
  #below(n: number): number {
    return Math.floor(this.#random() * n)
  }

  async begin(clients: number): Promise<void> {
    const system = (this.#system = await createSystem({ threads: 1, node: this.#processes.options(FIRST, []) }))
    witness(system, ['nodeChanged', 'minority', 'deadLetter', 'log'], this.#counts.events, this.violations)
    await Promise.all([...SAFE.slice(1), ...VICTIMS].map(name => this.#processes.start(name, [FIRST])))
    while (!this.#areUp()) await sleep(10)
    const options = { nodes: VICTIMS, durable: this.#durable, electionTimeout: ELECTION_TIMEOUT }
    this.#registers = await system.spawn(replicated(registers, options))
    for (let number = 1; number <= clients; number++) {
      const on = node(SAFE[number % SAFE.length]!)
      this.#clients.push(await system.spawn(client, { number, to: this.#registers }, { on }))
    }
    if (!this.#durable) return
    const keys = (this.#keys = await system.spawn(
      sharded(replicated(registers, options), { name: 'keys', idle: 300, shards: 5 }),
    ))
    for (let key = 0; key < SHARDED_KEYS; key++) await keys.at(String(key)).with({ deadline: 30_000 }).ask.read('')
    for (const [at, name] of SAFE.entries())
      this.#clients.push(
        await system.spawn(client, { number: clients + 1 + at, to: this.#registers, keys }, { on: node(name) }),
      )
  }
  #areUp(): boolean {
    return this.#system.nodes().filter(({ state }) => state === 'up').length === SAFE.length + VICTIMS.length
  }

  async chaos(ms: number): Promise<void> {
    const until = performance.now() + ms
    while (performance.now() < until && !this.#signal.aborted) {
      await sleep(this.#below(BETWEEN))
      if (this.#durable && this.#strikes % ALL_AT === ALL_AT - 1) await this.#killAll()
      else await this.#strike()
    }
  }
  /** What follows has to be found on disk. */
  async #killAll(): Promise<void> {
    await this.#until(isComplete)
    for (const name of VICTIMS) this.#processes.strike(name, 'kill', 0)
    this.#strikes++
    add(this.#counts.outages, 'kill all')
  }
  #until(isSo: (group: GroupReport) => boolean): Promise<GroupReport | undefined> {
    return becomes(this.#registers, isSo, this.violations)
  }
  async #strike(): Promise<void> {
    const group = await this.#until(this.#durable ? isLed : isComplete)
    const leading = VICTIMS.find(name => group?.leader?.startsWith(`${name}!`))
    const name = leading !== undefined && this.#below(3) > 0 ? leading : VICTIMS[this.#below(VICTIMS.length)]!
    const how = OUTAGES[this.#strikes % OUTAGES.length]!
    const ms = how === 'pause' ? 50 + this.#below(900) : 2_500 + this.#below(1_500)
    if (!this.#processes.strike(name, how, ms)) return
    this.#strikes++
    add(this.#counts.outages, how)
    if (name === leading) {
      add(this.#counts.leaders, how)
      if (how === 'kill' && isComplete(group!)) this.#struck.push(nanoseconds())
    }
    if (!this.#durable && how !== 'kill') await sleep(ms)
  }

  /** All is there again: each client must get on with it. */
  async settle(): Promise<void> {
    await this.#until(isComplete)
    const since = nanoseconds()
    const waiting = new Set(this.#clients)
    const until = performance.now() + SOON
    while (waiting.size > 0 && performance.now() < until) {
      await sleep(100)
      for (const one of waiting) {
        const done = await this.#take(one)
        if (done.some(({ call, status }) => call > since && status === 'ok')) waiting.delete(one)
      }
    }
    if (waiting.size > 0)
      this.violations.push(`${waiting.size} clients have done nothing for ${SOON} ms after the last fault`)
    for (const one of this.#clients) await one.with({ deadline: 30_000 }).ask.stop()
    for (const one of this.#clients) while ((await this.#take(one)).length > 0);
  }
  async #take(one: Ref<typeof client>): Promise<readonly Operation[]> {
    const some = await one.with({ deadline: 30_000 }).ask.take()
    this.#history.push(...some)
    return some
  }

  async outcome(file: string | undefined): Promise<Outcome> {
    const last = new Map<string, unknown>()
    for (const key of new Set(this.#history.map(({ key }) => key!))) {
      const call = nanoseconds()
      const holder = shardedKeyOf(key)
      const output = await (holder === undefined ? this.#registers : this.#keys.at(holder)).ask.read(key)
      last.set(key, output)
      this.#history.push({ client: 0, call, return: nanoseconds(), op: 'read', key, output, status: 'ok' })
    }
    if (file !== undefined) writeFileSync(file, writeHistory(this.#history))
    this.violations.push(...judge(this.#history, last), ...this.#processes.faults)
    const done: Record<string, number> = {}
    for (const { status } of this.#history) add(done, status)
    const { outages, leaders, events } = this.#counts
    const { voters } = await replicas(this.#registers).inspect()
    const counts = {
      operations: done,
      keys: last.size,
      outages,
      'of leaders': leaders,
      processes: this.#processes.counts,
      'ms to a new leader': this.#recovery(),
      voters: voters.length,
      events,
    }
    return { counts, violations: this.violations }
  }
  /** From each kill of a leader to the first operation that was called after it and came to an end. */
  #recovery(): Record<string, number> {
    const plain = this.#history.filter(({ key }) => shardedKeyOf(key!) === undefined)
    const all = this.#struck
      .map(at => {
        const ends = plain.flatMap(one => (one.call > at && one.status === 'ok' ? [one.return!] : []))
        return Math.round((ends.reduce((a, b) => Math.min(a, b), Infinity) - at) / 1e6)
      })
      .sort((a, b) => a - b)
    return all.length === 0 ? {} : { least: all[0]!, median: all[all.length >> 1]!, most: all.at(-1)! }
  }
  async end(): Promise<void> {
    this.#processes.end()
    await this.#system.close({ drain: false })
  }
}
