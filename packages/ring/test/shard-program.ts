// Random programs of nodes that send to the keys of one group, while ways are cut and mended, and nodes are killed or
// declared down; and what must hold of all turns that there have been, whoever has run them.
//
// Rules: once another actor of a key has had a turn, an earlier one never has; each message has one turn at most; those
// of one sender come in the order in which they were sent, unless a node was lost; an ask that may run twice does not
// fail with one node; nothing is lost without a fault; at the end each key is reached from each node.
import { TroupeError } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { shardCoordinator } from '../src/sharding/shard-coordinator.ts'
import { resting, turns, witness } from './fixtures/witness.ts'

export interface Chances {
  /** Of 100 deeds, how many are faults. */
  readonly faults: number
  readonly deeds: number
  /** Of 100 deeds, how many have a node come to the group, or leave it. */
  readonly turnover?: number
  /** ms after which keys rest, and their state is kept. */
  readonly idle?: number
}
/** Nodes that are to have no shards just now: a test has the group believe that they are about to leave. */
export const absent = new Set<string>()
const KEYS = ['ann', 'bob', 'cy', 'di', 'eve', 'fay']
/** ms: longer than any deadline, and than a takeover. */
const LONG = 5_000

/** Runs the program of a seed; gives what was wrong. `coverage` counts what it has met. */
export async function runShards(seed: number, coverage: Map<string, number>, chances: Chances): Promise<string[]> {
  turns.length = 0
  absent.clear()
  const wrong: string[] = []
  try {
    await simulateNodes(seed, cluster => new Program(cluster, wrong, coverage, chances).run(), {
      threads: 1 + (seed % 2),
      askDeadline: 2_000,
      latency: 6,
      steps: 400_000,
    })
  } catch (error) {
    const { cause } = error as Error
    wrong.push(`${String(error)} ${cause instanceof Error ? cause.stack : ''}`)
  }
  return wrong.map(what => `seed ${seed}: ${what}`)
}

class Program {
  readonly #cluster: SimulatedNodes
  readonly #wrong: string[]
  readonly #coverage: Map<string, number>
  readonly #chances: Chances
  readonly #sent = new Map<string, number>()
  #living: string[]
  /** Who has asked, and waits. */
  readonly #open: string[] = []
  #losses = 0
  #cuts = 0

  constructor(cluster: SimulatedNodes, wrong: string[], coverage: Map<string, number>, chances: Chances) {
    this.#cluster = cluster
    this.#wrong = wrong
    this.#coverage = coverage
    this.#chances = chances
    this.#living = [...cluster.names]
  }
  #saw(what: string): void {
    this.#coverage.set(what, (this.#coverage.get(what) ?? 0) + 1)
  }
  #below(end: number): number {
    return Math.floor(this.#cluster.system('a').random() * end)
  }
  #pick<T>(from: readonly T[]): T {
    return from[this.#below(from.length)]!
  }
  #group(by: string) {
    const options = { name: 'witness', shards: 5 }
    const system = this.#cluster.system(by)
    return this.#chances.idle === undefined
      ? system.spawn(sharded(witness, options))
      : system.spawn(sharded(resting, { ...options, idle: this.#chances.idle }))
  }

  async run(): Promise<void> {
    const time = this.#cluster.system('a')
    const groups = new Map(await Promise.all(this.#living.map(async name => [name, await this.#group(name)] as const)))
    for (const name of this.#living) {
      const system = this.#cluster.system(name)
      system.on('moved', () => this.#saw('moved'))
      system.on('fault', ({ actor, method, error }) => {
        // a gateway that finds no coordinator for long says so
        if (!actor.startsWith('shard gateway')) this.#wrong.push(`${actor} failed at ${method}: ${String(error)}`)
      })
    }
    for (let left = this.#chances.deeds; left > 0; left--) {
      const by = this.#pick(this.#living)
      if (this.#below(100) < this.#chances.faults) this.#fault()
      else if (this.#below(100) < (this.#chances.turnover ?? 0)) void this.#turn(by)
      else {
        const key = this.#pick(KEYS)
        const ref = groups.get(by)!.at(key)
        for (let count = this.#below(3); count > 0; count--) ref.tell.note(by, this.#next(by, key))
        if (this.#below(3) === 0) void this.#outcome(by, ref.ask.heard(), true)
        else void this.#outcome(by, ref.ask.note(by, this.#next(by, key)))
      }
      await time.sleep(this.#below(4) === 0 ? 0 : this.#below(12))
    }
    absent.clear()
    await time.sleep(LONG / 2)
    await this.#tell(this.#living[0]!)
    await time.sleep(LONG)
    for (const by of this.#open) if (this.#living.includes(by)) this.#wrong.push(`an ask by ${by} has never ended`)
    this.#checkTurns()
    for (const by of this.#living) {
      const reached = KEYS.map(key => groups.get(by)!.at(key).ask.note('the end', this.#next('the end', key)))
      const failed = (await Promise.allSettled(reached)).filter(({ status }) => status === 'rejected')
      for (const one of failed)
        this.#wrong.push(`${by} does not reach a key: ${String((one as PromiseRejectedResult).reason)}`)
    }
  }
  #next(by: string, key: string): number {
    const name = `${by} ${key}`
    const n = (this.#sent.get(name) ?? 0) + 1
    this.#sent.set(name, n)
    return n
  }
  async #outcome(by: string, reply: Promise<unknown>, isAgain = false): Promise<void> {
    this.#open.push(by)
    try {
      await reply
      this.#saw('answered')
    } catch (error) {
      if (!(error instanceof TroupeError)) throw error
      this.#saw(`failed: ${error.code}`)
      if (isAgain && error.code === 'node-lost' && this.#losses < 2)
        this.#wrong.push(`an ask that may be made again was not: ${String(error)}`)
      if (this.#losses === 0 && this.#cuts === 0)
        this.#wrong.push(`an ask has failed without a fault: ${String(error)}`)
    } finally {
      this.#open.splice(this.#open.indexOf(by), 1)
    }
  }

  /** One comes, or leaves: its shards move, live. */
  async #turn(by: string): Promise<void> {
    const one = this.#pick(this.#living)
    if (!absent.delete(one)) absent.add(one)
    await this.#tell(by)
  }
  async #tell(by: string): Promise<void> {
    try {
      const coordinator = await this.#cluster.system(by).lookup(shardCoordinator, 'witness')
      coordinator?.tell.tend()
    } catch (error) {
      if (!(error instanceof TroupeError)) throw error // the next one tells it
    }
  }

  // ── faults ────────────────────────────────────────────────────────────────────────────────────────────────────

  #fault(): void {
    if (this.#living.length < 2) return
    const one = this.#pick(this.#living)
    const what = this.#below(4)
    if (what < 2) return void this.#cut(one, this.#pick(this.#living.filter(name => name !== one)))
    this.#losses++
    this.#living = this.#living.filter(name => name !== one)
    this.#saw(what === 2 ? 'killed' : 'declared down')
    if (what === 2) this.#cluster.kill(one)
    else void this.#cluster.expel(one)
  }
  async #cut(one: string, two: string): Promise<void> {
    this.#saw('cut')
    this.#cuts++
    this.#cluster.cut(one, two)
    if (this.#below(2) === 0) this.#cluster.cut(two, one)
    await this.#cluster.system('a').sleep(this.#below(this.#below(3) === 0 ? 600 : 60))
    this.#cluster.mend(one, two)
  }

  // ── afterwards ────────────────────────────────────────────────────────────────────────────────────────────────

  #checkTurns(): void {
    for (const key of KEYS) {
      const own = turns.filter(turn => turn.key === key)
      const lives = own.map(({ life }) => life)
      if (new Set(lives).size > 1) this.#saw('taken over')
      if (lives.some((life, at) => at > 0 && life < lives[at - 1]!))
        this.#wrong.push(`${key} had several actors at a time: ${lives.join()}`)
      for (const from of this.#cluster.names) {
        const heard = own.filter(turn => turn.from === from).map(({ n }) => n)
        const once = new Set(heard).size === heard.length
        const ordered = heard.every((n, at) => at === 0 || n > heard[at - 1]!)
        if (!once || (!ordered && this.#losses === 0)) this.#wrong.push(`${key} heard ${heard.join()} from ${from}`)
        const sent = this.#sent.get(`${from} ${key}`) ?? 0
        if (heard.length < sent && this.#losses === 0)
          this.#wrong.push(`${key} heard ${heard.length} of ${sent} from ${from}`)
      }
    }
  }
}
