// Random programs that spawn, move and stop named actors, while nodes join, leave, are killed and block their main
// threads for a while. Afterwards all nodes agree on each name, and it has at most one live owner: every other actor
// with that name has stopped, or `nameLost` has reported it.
//
// SEEDS and SEED in the environment run more, or others.
import { behavior, node, type Ref } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 50) / 10)
const FIRST_SEED = Number(process.env['SEED'] ?? 0)
const NAMES = ['one', 'two', 'three']
const STEPS = 50

const holder = behavior(import.meta, {
  name: 'name holder',
  state: () => ({}),
  handlers: { id: ctx => ctx.self.id },
})
type Holder = Ref<{ id(): string }>

class Program {
  readonly #cluster: SimulatedNodes
  readonly #random: Random
  readonly #members: Set<string>
  /** Members that are blocked, or leave. */
  readonly #busy = new Set<string>()
  readonly #spawned: { name: string; ref: Holder; by: string }[] = []
  readonly #reported = new Set<string>()
  #joins = 0

  constructor(cluster: SimulatedNodes, seed: number) {
    this.#cluster = cluster
    this.#random = new Random(seed)
    this.#members = new Set()
    for (const name of cluster.names) this.#admit(name)
  }
  #admit(name: string): void {
    this.#members.add(name)
    this.#cluster.system(name).on('nameLost', ({ actor }) => this.#reported.add(actor))
  }
  #pick<T>(from: readonly T[]): T {
    return from[this.#random.below(from.length)]!
  }
  get #able(): string[] {
    return [...this.#members].filter(name => !this.#busy.has(name))
  }
  #sleep(ms: number): Promise<void> {
    return this.#cluster.system(this.#able[0]!).sleep(ms)
  }

  async run(): Promise<string[]> {
    for (let step = 0; step < STEPS; step++) {
      if (this.#random.below(5) === 0) this.#fault()
      else this.#act().catch(() => {})
      await this.#sleep(this.#random.below(this.#random.below(10) < 7 ? 8 : 300))
    }
    await this.#sleep(12_000)
    const violations: string[] = []
    for (const name of NAMES) violations.push(...(await this.#judge(name)))
    return violations
  }
  async #act(): Promise<void> {
    const [by, name, on] = [this.#pick(this.#able), this.#pick(NAMES), node(this.#pick([...this.#members]))]
    const system = this.#cluster.system(by)
    const what = this.#random.below(10)
    if (what < 4) return void this.#spawned.push({ name, by, ref: await system.spawn(holder, undefined, { name, on }) })
    const ref = await system.lookup(holder, name)
    await (what < 9 ? ref?.move(on) : ref?.stop())
  }
  #fault(): void {
    const cluster = this.#cluster
    const able = this.#able
    const what = able.length < 3 ? 'join' : this.#pick(['join', 'leave', 'leave', 'block', 'block', 'kill'])
    // The oldest node keeps the names.
    const victim = this.#random.below(10) < 6 ? able[0]! : this.#pick(able)
    if (what === 'join') {
      const name = `new${this.#joins++}`
      if (this.#members.size < 5) void cluster.join(name).then(() => this.#admit(name))
    } else if (what === 'kill') {
      this.#members.delete(victim)
      cluster.kill(victim)
    } else if (what === 'leave') {
      this.#busy.add(victim)
      void cluster.leave(victim).then(() => this.#members.delete(victim))
    } else {
      this.#busy.add(victim)
      const unblock = cluster.block(victim)
      void this.#sleep(50 + this.#random.below(1_500)).then(() => {
        unblock()
        this.#busy.delete(victim)
      })
    }
  }

  async #judge(name: string): Promise<string[]> {
    const violations: string[] = []
    const alive = new Set<string>()
    const found = new Set<string | undefined>()
    const isAlive = (ref: Holder): Promise<boolean> =>
      ref.ask.id().then(
        id => !!alive.add(id),
        () => false,
      )
    for (const one of this.#spawned) if (one.name === name && this.#able.includes(one.by)) await isAlive(one.ref)
    for (const member of this.#able) {
      const ref = await this.#cluster.system(member).lookup(holder, name)
      found.add(ref?.id)
      if (ref !== undefined && !(await isAlive(ref))) violations.push(`${member} finds ${ref.id}, which has ended`)
    }
    const owners = [...alive].filter(id => !this.#reported.has(id))
    if (found.size > 1) violations.push(`the nodes differ on '${name}': ${[...found].join()}`)
    for (const id of owners) if (!found.has(id)) violations.push(`${id} has the name '${name}', and nobody finds it`)
    return violations
  }
}

function run(seed: number): Promise<string[]> {
  const options = { nodes: 3, threads: seed % 4 === 3 ? 0 : 1, steps: 5e6 }
  return simulateNodes(seed, cluster => new Program(cluster, seed).run(), options)
}

test('a name has one live owner, or none', { timeout: 600_000 }, async () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++)
    expect.soft(await run(seed), `seed ${seed}`).toEqual([])
})

test.each([
  [26, 'a claim that reaches the main thread twice gets one verdict'],
  [41, 'a late hand-over names an actor whose first node is lost'],
])('seed %i: %s', async seed => {
  expect(await run(seed)).toEqual([])
})
