// A fleet whose nodes are all replaced, as containers are, under load and with faults from a seed. No node stays, so
// shards and coordinators outlive the nodes that spawned them. SEEDS=3000 looks longer.
import { ActorStopped, behavior, type Keyed, NodeLost, ThreadLost } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 200) / 10)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)
const KEYS = Array.from({ length: 8 }, (_, key) => String(key))
const HEAL_MS = 10_000

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count, count: ctx => ctx.state.count },
  options: { count: { readonly: true } },
})
type Counters = Keyed<typeof counter>

class Fleet {
  /** The nodes that get calls, the oldest first. */
  readonly nodes = new Map<string, Counters>()
  readonly #cluster: SimulatedNodes

  constructor(cluster: SimulatedNodes) {
    this.#cluster = cluster
  }
  get names(): string[] {
    return [...this.nodes.keys()]
  }
  get youngest(): Simulation {
    return this.#cluster.system(this.names.at(-1)!)
  }
  async open(name: string): Promise<void> {
    const system = this.#cluster.system(name)
    for (const event of ['log', 'deadLetter', 'threadLost'] as const) system.on(event, () => {})
    const counters = await system.spawn(sharded(persistent(counter), { shards: 6 }))
    this.nodes.set(name, counters)
    const read = async (): Promise<void> => {
      for (; this.nodes.has(name); await system.sleep(300))
        await Promise.allSettled(KEYS.map(key => counters.at(key).with({ deadline: 700 }).ask.count()))
    }
    read().catch(() => {}) // the node has ended
  }
  async growTo(count: number): Promise<void> {
    const names = Array.from({ length: count - this.nodes.size }, (_, at) => `n${this.#cluster.names.length + at}`)
    await Promise.all(names.map(name => this.#cluster.join(name).then(() => this.open(name))))
  }
  async leave(name: string, options?: { deadline: number }): Promise<void> {
    this.nodes.delete(name)
    await this.#cluster.leave(name, options)
  }
  /** Ends a node after it has been silent for `frozenMs`. */
  async kill(name: string, frozenMs: number): Promise<void> {
    this.nodes.delete(name)
    for (const thread of [0, 1]) this.#cluster.block(name, thread)
    for (const other of this.names) {
      this.#cluster.cut(name, other)
      this.#cluster.cut(other, name)
    }
    await this.youngest.sleep(frozenMs)
    this.#cluster.kill(name)
  }
}

async function replaceAndLose(cluster: SimulatedNodes): Promise<void> {
  const fleet = new Fleet(cluster)
  for (const name of cluster.names) await fleet.open(name)
  const pause = (maxMs: number): Promise<void> => fleet.youngest.sleep(fleet.youngest.random() * maxMs)
  const pick = <T>(list: readonly T[]): T => list[Math.floor(fleet.youngest.random() * list.length)]!
  const scale = async (): Promise<void> => {
    await fleet.growTo(5)
    const { names } = fleet
    await Promise.all(names.slice(0, 2).map(name => fleet.leave(name)))
    for (const name of names.slice(2, -1)) await pause(1_000).then(() => fleet.leave(name))
  }
  const deploy = async (): Promise<void> => {
    for (const name of fleet.names) {
      await fleet.growTo(4)
      await pause(1_500)
      await fleet.leave(name)
      await pause(3_000)
    }
  }
  const leaveWithoutTime = (): Promise<void> => fleet.leave(pick(fleet.names), { deadline: 1 })
  const faults = [
    () => fleet.kill(pick(fleet.names), 0),
    () => fleet.kill(pick(fleet.names), 2_000),
    leaveWithoutTime,
    async () => cluster.system(pick(fleet.names)).loseThread(1),
  ]

  let written = 0
  const add = async (counters: Counters, key: string, mayStop: boolean): Promise<number> => {
    const limits = { deadline: HEAL_MS, idempotencyKey: `${written}` }
    for (const until = fleet.youngest.now() + HEAL_MS; ; await fleet.youngest.sleep(200)) {
      try {
        return await counters.at(key).with(limits).ask.add()
      } catch (error) {
        const isLoss =
          error instanceof NodeLost || error instanceof ThreadLost || (mayStop && error instanceof ActorStopped)
        if (!isLoss || fleet.youngest.now() > until) throw error
      }
    }
  }
  for (const change of [pick([scale, deploy]), deploy, pick(faults), pick([deploy, ...faults]), pick(faults)]) {
    await fleet.growTo(3)
    await pause(4_000)
    await change()
    for (const counters of fleet.nodes.values()) {
      written++
      expect(await Promise.all(KEYS.map(key => add(counters, key, change === leaveWithoutTime)))).toEqual(
        KEYS.map(() => written),
      )
    }
  }
  fleet.nodes.clear()
}

test.each(Array.from({ length: SEEDS }, (_, n) => FIRST_SEED + n))(
  'each key takes writes at each node, soon after each change: seed %i',
  seed => simulateNodes(seed, replaceAndLose, { nodes: 1 }),
)
