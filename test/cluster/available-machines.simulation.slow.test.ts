// Durable available groups keep every acknowledged write while an operator changes the machines under them.
import { behavior, type Keyed } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, type AvailableOptions, ownersOf, sharded } from '@troupe/ring'
import { mergeable, set } from '@troupe/ring/mergeable'
import { expect, test, vi } from 'vitest'
import { Random } from '../../packages/paxos/test/fixtures/random.ts'
import { ReplicaStore } from '../../packages/ring/test/fixtures/replica-internals.ts'
import { eraseDisk } from '../harness/disks.ts'

const bag = behavior(import.meta, {
  name: 'bag',
  state: () => mergeable({ items: set<number>() }),
  handlers: { add: (ctx, item: number) => void ctx.state.items.add(item), read: ctx => [...ctx.state.items] },
  options: { read: { readonly: true } },
})
const KEYS = 16
const SEEDS = Array.from({ length: Number(process.env['SEEDS'] ?? 2) }, (_, at) => at + 1)

/** A cluster with one group, and the writes that it has acknowledged. */
class Machines {
  readonly groups = new Map<string, Keyed<typeof bag>>()
  readonly #cluster: SimulatedNodes
  readonly #options: AvailableOptions<never>
  readonly #acknowledged: number[] = []
  #next = 0

  constructor(cluster: SimulatedNodes, options: AvailableOptions<never>) {
    this.#cluster = cluster
    this.#options = options
  }
  async open(node: string): Promise<void> {
    this.groups.set(node, await this.#cluster.system(node).spawn(sharded(available(bag, this.#options), { shards: 8 })))
  }
  async start(...nodes: string[]): Promise<void> {
    for (const node of nodes) await this.#cluster.join(node)
    await Promise.all(nodes.map(node => this.open(node)))
  }
  /** Ends a node, and deletes its disk. */
  async destroy(node: string, how: 'kill' | 'leave' = 'kill'): Promise<void> {
    if (how === 'kill') this.#cluster.kill(node)
    else if ('keepDisk' in (await this.#cluster.leave(node))) throw new Error(`the disk of ${node} is still needed`)
    this.groups.delete(node)
    eraseDisk(node)
  }
  async write(from: string, count = KEYS): Promise<void> {
    const items = Array.from({ length: count }, () => this.#next++)
    await Promise.all(
      items.map(item =>
        this.groups
          .get(from)!
          .at(`${item % KEYS}`)
          .ask.add(item),
      ),
    )
    this.#acknowledged.push(...items)
  }
  async underLoad<T>(from: string, work: Promise<T>): Promise<T> {
    const load = { isDone: false }
    void Promise.allSettled([work]).then(() => (load.isDone = true))
    while (!load.isDone) await this.write(from, 2)
    return work
  }
  async lost(from: string): Promise<number[]> {
    const reads = Array.from({ length: KEYS }, (_, key) => this.groups.get(from)!.at(`${key}`).ask.read())
    const found = new Set((await Promise.all(reads)).flat())
    return this.#acknowledged.filter(item => !found.has(item))
  }
  async members(from: string): Promise<string[]> {
    return (await ownersOf(this.groups.get(from)!).inspect()).map(({ node }) => node).toSorted()
  }
}
async function simulate(
  { nodes = 3, openOn, ...options }: AvailableOptions<never> & { nodes?: number; openOn?: string[] },
  run: (machines: Machines, cluster: SimulatedNodes, seed: number) => Promise<void>,
): Promise<void> {
  for (const seed of SEEDS) {
    const start = async (cluster: SimulatedNodes): Promise<void> => {
      const machines = new Machines(cluster, options)
      await Promise.all((openOn ?? cluster.names).map(node => machines.open(node)))
      await machines.write('a')
      await run(machines, cluster, seed)
    }
    await simulateNodes(seed, start, { nodes, latency: 20, steps: 5_000_000 })
  }
}

test.each([
  { how: 'leave', suffix: '' },
  { how: 'leave', suffix: '2' },
  { how: 'kill', suffix: '' },
  { how: 'kill', suffix: '2' },
] as const)('no write is lost if all nodes get empty disks in turn, by $how, name suffix $suffix', ({ how, suffix }) =>
  simulate({}, async (machines, cluster) => {
    for (const node of ['a', 'b', 'c']) {
      // killed nodes stay owners, so the last of the three may have the only copies
      if (how === 'kill' && suffix !== '' && node === 'c' && !(await cluster.system(node).canStop(node)).ok)
        await cluster.system(node).decommission('a')
      if (how === 'kill') expect(await cluster.system(node).canStop(node, { wait: 20_000 })).toMatchObject({ ok: true })
      await machines.destroy(node, how)
      await machines.start(node + suffix)
    }
    expect(await machines.lost(`c${suffix}`)).toEqual([])
  }),
)

test('decommission and canStop lose no write in random sequences under load', () =>
  simulate({ nodes: 4, copies: 2 }, async (machines, cluster, seed) => {
    const random = new Random(seed)
    for (let round = 0; round < 4; round++) {
      const names = [...machines.groups.keys()]
      const [node, from] = [0, 1].map(() => names.splice(random.below(names.length), 1)[0]!) as [string, string]
      const system = cluster.system(from)
      const step = random.below(3)
      if (step === 0) await machines.underLoad(node, system.decommission(node))
      else expect(await machines.underLoad(from, system.canStop(node, { wait: 20_000 }))).toMatchObject({ ok: true })
      await machines.destroy(node)
      if (step === 1) await system.decommission(node)
      await machines.start(step === 2 ? node : `n${round}`)
    }
    const names = [...machines.groups.keys()].toSorted()
    await cluster.system(names[0]!).sleep(3_000)
    expect([await machines.lost(names[0]!), await machines.members(names[0]!)]).toEqual([[], names])
  }))

test('canStop passes without a wait in a healthy cluster under load', () =>
  simulate({}, async (machines, cluster) => {
    for (const node of cluster.names)
      expect(await machines.underLoad('a', cluster.system('b').canStop(node))).toEqual({ ok: true, reasons: [] })
  }))

test('canStop refuses, and leave returns keepDisk, if the other nodes have restarted and not opened the group', () =>
  simulate({}, async (machines, cluster) => {
    for (const node of ['a', 'b']) {
      await machines.destroy(node)
      await cluster.join(node)
    }
    expect((await cluster.system('a').canStop('c')).reasons).toEqual([expect.stringMatching(/'c' has the only copy/)])
    expect(await cluster.leave('c', { deadline: 5_000 })).toHaveProperty('keepDisk')
    await machines.open('a')
    expect(await machines.lost('a')).toHaveLength(KEYS)
    await machines.start('c')
    await cluster.system('a').sleep(2_000)
    expect(await machines.lost('a')).toEqual([])
  }))

test('canStop refuses, and leave returns keepDisk, while another node has not stored the data', () =>
  simulate({ nodes: 2, openOn: ['a'] }, async (machines, cluster) => {
    using _stalled = vi.spyOn(ReplicaStore.prototype, 'keep').mockImplementation(() => {})
    await machines.open('b')
    expect((await cluster.system('b').canStop('a')).reasons).toEqual([expect.stringMatching(/'b' is still fetching/)])
    expect(JSON.stringify((await cluster.leave('a', { deadline: 2_000 })).keepDisk)).toMatch(/available 'bag'/)
  }))

test('leave of all nodes at once returns no keepDisk', () =>
  simulate({ copies: 1 }, async (_, cluster) => {
    const results = await Promise.all(cluster.names.map(node => cluster.leave(node)))
    expect(results.filter(result => 'keepDisk' in result)).toEqual([])
  }))

test('decommission continues from another node after an abort, and holds after a restart of all', () =>
  simulate({ copies: 1 }, async (machines, cluster) => {
    const abort = new AbortController()
    const first = cluster.system('a').decommission('c', { signal: abort.signal, onProgress: () => abort.abort() })
    await expect(first).rejects.toThrow(/abort/i)
    await machines.underLoad('c', cluster.system('b').decommission('c'))
    await machines.destroy('c')
    await cluster.restart()
    await Promise.all(['a', 'b'].map(node => machines.open(node)))
    expect([await machines.lost('a'), await machines.members('b')]).toEqual([[], ['a', 'b']])
  }))

test('decommission reports the shards that move, and a repetition moves none', () =>
  simulate({ nodes: 4 }, async (machines, cluster) => {
    await machines.write('a')
    const seen: unknown[] = []
    const { moved } = await cluster.system('a').decommission('d', { onProgress: progress => seen.push(progress) })
    expect(moved).toBeGreaterThan(0)
    expect([seen[0], seen.at(-1)]).toEqual([
      { moved: 0, remaining: moved },
      { moved, remaining: 0 },
    ])
    expect(await cluster.system('a').decommission('d')).toEqual({ moved: 0 })
  }))

test.each([{ openOn: ['a', 'b', 'c'] }, { openOn: ['a', 'b'] }])(
  'after decommission, a node reads current data and owns nothing until it restarts (open on $openOn)',
  ({ openOn }) =>
    simulate({ copies: 'all', openOn }, async (machines, cluster) => {
      await cluster.system('a').decommission('c')
      await machines.open('c')
      for (const node of ['a', 'c']) await machines.write(node)
      expect([await machines.lost('c'), await machines.members('a')]).toEqual([[], ['a', 'b']])
      await machines.destroy('c', 'leave')
      await machines.start('c')
      expect(await machines.members('a')).toEqual(['a', 'b', 'c'])
    }),
)

test('decommission refuses if too few nodes remain', () =>
  simulate({}, async (machines, cluster) => {
    await expect(cluster.system('a').decommission('c')).rejects.toThrow(/too few nodes would remain \(2 of 3\)/)
    expect(await machines.members('a')).toEqual(['a', 'b', 'c'])
  }))

test('decommission refuses for a gone node with the only copies until acceptLoss, and for others until then', () =>
  simulate({ copies: 1 }, async (machines, cluster) => {
    const system = cluster.system('a')
    await machines.destroy('c')
    await expect(system.decommission('c')).rejects.toThrow(/accept its loss/)
    await expect(system.decommission('b')).rejects.toThrow(/not open on node 'c'/)
    expect(await system.acceptLoss('c')).toBe(true)
    await system.decommission('b')
    expect(await machines.members('a')).toEqual(['a'])
  }))
