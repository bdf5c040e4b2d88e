// What the operator is told, and what stays untouched, in the situations of docs/operate/machines.md.
import { type AnyBehavior, behavior, type ReplicaProgress } from '@troupe/actors'
import type { SimulatedNodes, Simulation } from '@troupe/actors/testing'
import { replicas, replicated, type ReplicatedOptions } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { damageNextLoad } from '../../packages/paxos/test/fixtures/damaged-load.ts'
import { askStore, nodeReplicasOf, startStored } from '../../packages/paxos/test/fixtures/replica-internals.ts'
import { copyDisk, damageDisk, restart, simulateWithDisks } from '../harness/disks.ts'

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})
const order = behavior(import.meta, { name: 'order', state: () => ({}), handlers: {} })
const KEYS = ['k0', 'k1', 'k2', 'k3']

/** Three nodes whose keys have been written once, and sleep. */
class Scenario {
  readonly log: string[] = []
  readonly cluster: SimulatedNodes
  options: ReplicatedOptions

  constructor(cluster: SimulatedNodes, options: ReplicatedOptions) {
    this.cluster = cluster
    this.options = options
    for (const node of cluster.names) this.#listen(node)
  }
  #listen(node: string): Simulation {
    return this.on(node)
      .on('log', ({ level, text }) => this.log.push(`${node} ${level}: ${text}`))
      .on('deadLetter', () => {})
  }
  on(node: string): Simulation {
    return this.cluster.system(node)
  }
  sleep(ms: number): Promise<void> {
    return this.on('a').sleep(ms)
  }
  open(node: string) {
    return this.on(node).spawn(sharded(replicated(tally, this.options), { name: 'tally', idle: 300, shards: 1 }))
  }
  async add(node: string, keys = KEYS): Promise<number[]> {
    const group = await this.open(node)
    return await Promise.all(keys.map(key => group.at(key).ask.add()))
  }
  async start(nodes: string, disk: 'old' | 'empty' = 'old'): Promise<void> {
    for (const node of nodes) {
      await restart(this.cluster, node, disk)
      this.#listen(node)
    }
  }
  async kill(nodes: string): Promise<void> {
    for (const node of nodes) this.on(node).crash()
    await this.sleep(1_000)
  }
  /** Counts the replicas on the disk of each node. */
  stored(nodes: string): Promise<number[]> {
    const count = async (node: string) => (await (await nodeReplicasOf(this.on(node))).ask.seats(undefined)).length
    return Promise.all(nodes.split('').map(count))
  }
  /** Starts a node's replica of a sleeping key, whose voting record the disk fails to return. The node drops it. */
  async damage(node: string, key: string): Promise<void> {
    const [spec] = await (await nodeReplicasOf(this.on(node))).ask.seats(`tally/${key}`)
    damageNextLoad()
    await startStored(this.on(node), spec!).catch(() => {}) // the start is refused
  }
  async awake(node: string): Promise<number> {
    const registry = await nodeReplicasOf(this.on(node))
    return (await Promise.all(KEYS.map(key => registry.ask.running(`tally/${key}`)))).flat().length
  }
}
function withKeys(run: (scenario: Scenario) => Promise<void>, options: ReplicatedOptions = {}): Promise<void> {
  return simulateWithDisks(1, async cluster => {
    const prepared = new Scenario(cluster, options)
    await prepared.add('a')
    await prepared.sleep(6_000)
    await run(prepared)
  })
}

test('health counts sleeping keys that lack a replica or a majority, and wakes none', () =>
  withKeys(async s => {
    await s.kill('abc')
    await s.start('ab')
    await s.sleep(1_000)
    expect(s.on('a').health().replicas).toMatchObject({
      groups: 4,
      underReplicated: 4,
      withoutMajority: 0,
      missingNodes: ['c'],
      caughtUp: true,
    })
    expect(await s.on('a').canStop('b')).toEqual({
      ok: false,
      reasons: [expect.stringContaining('first restart or decommission c')],
    })
    await s.kill('b')
    expect(s.on('a').health().replicas).toMatchObject({ underReplicated: 4, withoutMajority: 4 })
    expect(await s.awake('a')).toBe(0)
  }))

test('an empty disk is repaired without a call, and until then canStop and caughtUp are false', () =>
  withKeys(async s => {
    await s.kill('c')
    await s.start('c', 'empty')
    expect([s.on('c').health().replicas!.caughtUp, (await s.on('a').canStop('b')).ok]).toEqual([false, false])
    await s.sleep(8_000)
    expect([s.on('c').health().replicas!.caughtUp, (await s.on('a').canStop('b')).ok]).toEqual([true, true])
    expect(s.log).toEqual([
      'c info: repair started: 4 replicas of this node must catch up',
      expect.stringContaining('c info: repair finished'),
    ])
    expect(await s.awake('c')).toBe(0)
  }))

test('after a restore of all nodes, keys that nobody has called survive the loss of one', () =>
  withKeys(async s => {
    const restorers = ['a', 'b', 'c'].map(node => copyDisk(node))
    await s.kill('abc')
    for (const restore of restorers) restore()
    await s.start('abc')
    expect(await s.add('a', ['new'])).toEqual([1])
    await s.sleep(8_000)
    await s.kill('c')
    expect(await s.add('a', [...KEYS, 'newer'])).toEqual([2, 2, 2, 2, 1])
  }))

test('leave waits for a node that copies from it, so all disks can be emptied in turn', () =>
  withKeys(async s => {
    for (const node of 'abc') {
      expect(await s.cluster.leave(node)).not.toHaveProperty('keepDisk')
      await s.start(node, 'empty')
    }
    expect(await s.add('a')).toEqual([2, 2, 2, 2])
  }))

test('leave says to keep the disk if the copies do not end by its deadline', () =>
  withKeys(async s => {
    await s.kill('c')
    await s.start('c', 'empty')
    s.cluster.block('c', 1)
    const { keepDisk } = await s.cluster.leave('b', { deadline: 3_000 })
    expect(keepDisk).toMatch(/^keep the disk of b.* on c have not/)
    expect(s.log).toContain(`b error: ${keepDisk}`)
  }))

for (const waves of [['abc'], ['a', 'b', 'c']])
  test(`a healthy cluster leaves quickly and logs nothing, in the order ${waves.join()}`, () =>
    withKeys(async s => {
      await s.add('a')
      for (const wave of waves) {
        const start = s.on('c').now()
        await Promise.all(wave.split('').map(node => s.cluster.leave(node)))
        expect(s.on('c').now() - start).toBeLessThan(1_000)
      }
      expect(s.log).toEqual([])
    }))

test('decommission refuses if too few nodes remain, and the node still gets new keys', () =>
  withKeys(async s => {
    await expect(s.on('a').decommission('c')).rejects.toThrow('too few nodes remain for 4 groups')
    await s.add('a', ['new'])
    expect(await s.stored('abc')).toEqual([5, 5, 5])
  }))

for (const state of ['running', 'drained', 'gone'])
  test(`decommission empties and forgets a node that is ${state}, and its keys sleep again`, () =>
    withKeys(async s => {
      await s.start('d')
      const inMemory = await s.on('b').spawn(replicated(tally, { durable: false }))
      await inMemory.ask.add()
      if (state === 'drained') await s.on('a').drain()
      if (state === 'gone') await s.kill('a')
      const progress: ReplicaProgress[] = []
      expect(await s.on('b').decommission('a', { onProgress: step => progress.push(step) })).toEqual({ moved: 5 })
      expect([progress[0], progress.at(-1)]).toEqual([
        { moved: 0, remaining: 5 },
        { moved: 5, remaining: 0 },
      ])
      await s.add('b', ['new'])
      await s.sleep(8_000)
      expect([await s.stored('bcd'), await s.awake('d')]).toEqual([[5, 5, 5], 0])
      await s.kill(state === 'gone' ? 'c' : 'ac')
      expect(s.on('d').health().replicas).toMatchObject({ missingNodes: ['c'], withoutMajority: 0 })
      expect([...(await s.add('d')), await inMemory.ask.add()]).toEqual([2, 2, 2, 2, 2])
    }))

test('a node that returns after its decommission deletes its old replicas', () =>
  withKeys(async s => {
    await s.start('d')
    await s.kill('c')
    await s.on('a').decommission('c')
    await s.start('c')
    await s.sleep(8_000)
    expect([await s.stored('abcd'), await s.add('c')]).toEqual([
      [4, 4, 0, 4],
      [2, 2, 2, 2],
    ])
  }))

test('a node that deletes its last replica is no longer awaited, without a decommission', () =>
  withKeys(async s => {
    await s.start('d')
    const group = await s.open('a')
    for (const key of KEYS) await replicas(group.at(key)).replace('c', 'd')
    await s.sleep(4_000)
    await s.kill('c')
    expect(s.on('a').health().replicas).toMatchObject({ missingNodes: [], underReplicated: 0 })
  }))

test.for(['restored', 'damaged'])(
  'a key does not start empty after a %s node that lacks it has deleted its last replica',
  disk =>
    withKeys(async s => {
      const restoreB = copyDisk('b')
      await s.kill('a')
      await s.add('b', ['late'])
      await s.sleep(6_000)
      if (disk === 'restored') {
        await s.kill('b')
        restoreB()
        await s.start('b')
      } else {
        // 0.7.0 drops a damaged replica in this way, without putting the disk in doubt
        const registry = await nodeReplicasOf(s.on('b'))
        for (const { member, group } of await registry.ask.seats('tally/late')) await registry.ask.forget(member, group)
      }
      await s.start('adef')
      await s.sleep(8_000)
      await s.kill('a')
      // `late` has no majority, so the decommissions move only the other keys, and never end
      for (const node of 'ab') {
        const controller = new AbortController()
        void s.sleep(6_000).then(() => controller.abort())
        await expect(s.on('d').decommission(node, { signal: controller.signal })).rejects.toThrow('aborted')
      }
      expect(await s.stored('b')).toEqual([0])
      await s.kill('bc')
      await expect(s.on('d').decommission('a')).rejects.toThrow('may be on nodes that are not up (a, b, c)')
      await expect(s.add('d', ['late'])).rejects.toThrow('may be on nodes that are not up (a, b, c)')
    }),
)

test.for(['runs on', 'restarts'])(
  'a key does not start empty if the node that has dropped its damaged replica %s',
  how =>
    withKeys(async s => {
      await s.start('de')
      const group = await s.open('a')
      await replicas(group.at('k1')).replace('a', 'd')
      await replicas(group.at('k1')).replace('c', 'e')
      await s.sleep(8_000)
      await s.kill('ac')
      await s.damage('b', 'k0')
      await s.sleep(8_000)
      if (how === 'restarts') {
        await s.kill('b')
        await s.start('b')
      }
      await expect(s.add('d', ['k0'])).rejects.toThrow('not up (a, c) and on the former disks of b')
      await s.start('ac')
      expect(await s.add('d', ['k0'])).toEqual([2])
    }),
)

test.for([
  { part: 'its spec', margin: 0 },
  { part: 'all its records', margin: 2_000 },
])('a key does not start empty if a node cannot read $part', ({ margin }) =>
  withKeys(async s => {
    for (const key of ['before', 'target', 'after']) {
      await s.add('a', [key])
      await s.sleep(6_000)
    }
    await s.start('de')
    const group = await s.open('a')
    await replicas(group.at('k1')).replace('a', 'd')
    await replicas(group.at('k1')).replace('c', 'e')
    await s.sleep(8_000)
    await s.kill('abc')
    damageDisk('b', 'tally/target', margin)
    await s.start('b')
    await s.sleep(8_000)
    await expect(s.add('d', ['target'])).rejects.toThrow('not up (a, c) and on the former disks of b')
    await s.start('ac')
    await s.sleep(15_000)
    expect(await s.add('d', ['target'])).toEqual([2])
    expect(s.on('b').health().replicas).toMatchObject({ underReplicated: 0, caughtUp: true })
    // the same damage causes no second doubt
    await s.kill('abc')
    await s.start('b')
    expect(await s.add('d', ['new'])).toEqual([1])
  }),
)

test('a group of one replica with an unreadable spec starts empty only after acceptLoss', () =>
  withKeys(async s => {
    const open = () => s.on('b').spawn(replicated(tally, { name: 'only on b', replicas: 1, nodes: ['b'] }))
    await (await open()).ask.add()
    await s.kill('b')
    damageDisk('b', 'only on b')
    await s.start('b')
    await s.sleep(8_000)
    await expect(open()).rejects.toThrow('the former disks of b')
    await s.on('a').acceptLoss('b')
    expect(await (await open()).ask.add()).toBe(1)
  }))

test('a census does not end the doubt about a replica that was dropped after it began', () =>
  withKeys(async s => {
    await s.start('de')
    const group = await s.open('a')
    await replicas(group.at('k1')).replace('a', 'd')
    await replicas(group.at('k1')).replace('c', 'e')
    await s.sleep(8_000)
    const [b, d] = await Promise.all([nodeReplicasOf(s.on('b')), nodeReplicasOf(s.on('d'))])
    await s.damage('b', 'k1')
    while ((await d.ask.running('tally/k1')).length === 0) await s.sleep(5)
    await s.damage('b', 'k0')
    // a and c fail when that census has ended, and before the next one has repaired k0
    s.log.length = 0
    while (!s.log.some(line => line.startsWith('b info: repair finished'))) await s.sleep(5)
    expect(await b.ask.seats('tally/k0')).toEqual([])
    await s.kill('ac')
    await s.sleep(8_000)
    await expect(s.add('d', ['k0'])).rejects.toThrow('not up (a, c) and on the former disks of b')
  }))

test('a damaged replica is repaired without a call, and then its disk is no longer in doubt', () =>
  withKeys(async s => {
    await s.start('de')
    const group = await s.open('a')
    await replicas(group.at('k1')).replace('a', 'd')
    await replicas(group.at('k1')).replace('c', 'e')
    await s.sleep(8_000)
    s.log.length = 0
    await s.damage('b', 'k0')
    expect(await s.add('d', ['new'])).toEqual([1])
    await s.sleep(8_000)
    expect(s.on('b').health().replicas).toMatchObject({ underReplicated: 0, uncountedOn: [], caughtUp: true })
    expect(s.log.filter(line => !line.includes(' info: '))).toEqual([
      expect.stringContaining('b warn: tally/k0: the disk has lost what it has promised'),
    ])
    await s.kill('ac')
    expect(await s.add('d', ['newer'])).toEqual([1])
  }))

test('a late start of a removed replica leaves nothing on its disk', () =>
  withKeys(async s => {
    const [spec] = await (await nodeReplicasOf(s.on('c'))).ask.seats(undefined)
    await s.start('d')
    await s.on('a').decommission('c')
    await expect(startStored(s.on('c'), spec!)).rejects.toThrow('must not vote')
    expect(await s.stored('c')).toEqual([0])
  }))

test('keys answer at once while two decommissioned nodes return with their old disks', () =>
  withKeys(async s => {
    await s.start('de')
    for (const node of 'bc') {
      await s.kill(node)
      await s.on('a').decommission(node)
    }
    await s.sleep(8_000)
    await s.start('bc')
    for (const [at, key] of KEYS.entries()) {
      const start = s.on('a').now()
      expect(await s.add('bdca'[at]!, [key])).toEqual([2])
      expect(s.on('a').now() - start).toBeLessThan(1_500)
    }
  }))

test('a node takes replicas again if the node that was decommissioning it is killed', () =>
  withKeys(async s => {
    await s.start('de')
    await new Promise(
      resolve =>
        void s
          .on('e')
          .decommission('c', { onProgress: resolve })
          .catch(() => {}),
    )
    await s.sleep(300)
    await s.kill('e')
    await s.start('e')
    for (const node of 'de') await s.on('a').decommission(node)
    expect(await s.stored('abc')).toEqual([4, 4, 4])
  }))

test("canStop does not count the replicas in another node's folder, and the log names that node", () =>
  withKeys(async s => {
    await s.kill('c')
    copyDisk('c', 'd')()
    const d = await s.cluster.join('d')
    d.on('log', ({ text }) => s.log.push(text))
    expect((await s.on('a').canStop('b')).reasons).toEqual([expect.stringContaining('first restart or decommission c')])
    expect(s.log).toContainEqual(expect.stringContaining('start it under the name c'))
  }))

test('two nodes can be decommissioned at once', () =>
  withKeys(async s => {
    await s.start('de')
    await Promise.all([s.on('d').decommission('a'), s.on('e').decommission('b')])
    await s.sleep(2_000)
    expect([await s.stored('abcde'), await s.add('c')]).toEqual([
      [0, 0, 4, 4, 4],
      [2, 2, 2, 2],
    ])
  }))

test('decommission keeps to the option nodes, as last deployed', () =>
  withKeys(
    async s => {
      await s.start('de')
      await expect(s.on('d').decommission('c')).rejects.toThrow('the option nodes, which lists a, b, c')
      s.options = { nodes: ['a', 'b', 'e'] }
      await s.open('d')
      await s.on('d').decommission('c')
      expect(await s.stored('cde')).toEqual([0, 0, 4])
    },
    { nodes: ['a', 'b', 'c'] },
  ))

test('added nodes get replicas only through rebalanceReplicas', () =>
  withKeys(async s => {
    await s.start('def')
    await s.sleep(20_000)
    expect(await s.stored('abcdef')).toEqual([4, 4, 4, 0, 0, 0])
    await s.on('d').rebalanceReplicas()
    await s.sleep(2_000)
    expect([await s.stored('abcdef'), await s.on('a').rebalanceReplicas()]).toEqual([[2, 2, 2, 2, 2, 2], { moved: 0 }])
  }))

test('a cluster that has dropped nodes under 0.6.0 opens its keys, and creates plain groups', () =>
  withKeys(async s => {
    const add = { nodes: ['x', 'y', 'z'], founders: [], majorities: [] }
    await askStore(await nodeReplicasOf(s.on('a')), { for: 'data nodes', add })
    await s.kill('abc')
    await s.start('abc')
    expect([await (await s.on('b').spawn(replicated(tally))).ask.add(), await s.add('a')]).toEqual([1, [2, 2, 2, 2]])
    await expect(s.add('a', ['new'])).rejects.toThrow('not up (x, y, z)')
  }))

test('keys whose disks are all lost are refused until acceptLoss', () =>
  withKeys(async s => {
    await s.start('d')
    await s.kill('abc')
    await s.start('abc', 'empty')
    await s.sleep(2_000)
    await expect(s.add('d')).rejects.toThrow('the former disks of a, b, c')
    expect(s.on('d').health().replicas!.uncountedOn).toEqual(['a', 'b', 'c'])
    for (const node of 'abc') await s.on('d').acceptLoss(node)
    expect(await s.add('d')).toEqual([1, 1, 1, 1])
  }))

test('decommission moves a single replica, but does not forget a gone node that may have had one', () =>
  withKeys(
    async s => {
      const { voters } = await replicas((await s.open('b')).at('k0')).inspect()
      expect([voters, (await s.on('b').canStop('a')).ok]).toEqual([[expect.stringMatching(/^a!/)], false])
      await s.on('b').decommission('a')
      expect([await s.stored('abc'), await s.add('b')]).toEqual([
        [0, 2, 2],
        [2, 2, 2, 2],
      ])
      await s.kill('c')
      await expect(s.on('b').decommission('c')).rejects.toThrow('accept-loss')
      expect([await s.on('b').acceptLoss('c'), await s.add('b', ['new'])]).toEqual([true, [1]])
    },
    { replicas: 1 },
  ))

test('deleteReplicated deletes all keys, also on a node that returns or is restored, and the name can be used again', () =>
  withKeys(async s => {
    const other = await s.on('a').spawn(replicated(tally), undefined, { name: 'tally2' })
    await other.ask.add()
    const restoreB = copyDisk('b')
    await s.add('b', ['k0'])
    await s.kill('c')
    expect(await s.on('b').deleteReplicated('tally')).toEqual({ deleted: 4 })
    expect([await s.stored('ab'), await s.on('a').deleteReplicated('tally')]).toEqual([[1, 1], { deleted: 0 }])
    expect([await s.add('a', ['k0']), await s.add('b', ['k0']), await other.ask.add()]).toEqual([[1], [2], 2])

    await s.start('c')
    expect([await s.stored('c'), await s.add('c', ['k0', 'k1'])]).toEqual([[1], [3, 1]])
    await s.sleep(10_000)
    await s.kill('b')
    restoreB()
    await s.start('b')
    await s.sleep(20_000)
    expect(await s.stored('abc')).toEqual([3, 3, 3])
    expect(s.on('b').health().replicas).toMatchObject({ groups: 3, underReplicated: 0 })
    expect(await s.add('b', ['k0', 'k1'])).toEqual([4, 2])
  }))

test.for([0, 2, 4, 6, 8, 12, 20])('a deletion whose node is killed after %i ms leaves all keys or none', ms =>
  withKeys(async s => {
    s.on('a')
      .deleteReplicated('tally')
      .catch(() => {})
    await s.on('b').sleep(ms)
    await s.kill('a')
    await s.start('a')
    await s.sleep(20_000)
    expect((await s.stored('abc')).join()).toMatch(/^(0,0,0|4,4,4)$/)
    await s.on('b').deleteReplicated('tally')
    expect(await s.stored('abc')).toEqual([0, 0, 0])
  }),
)

test.for([true, false])(
  'refs of a deleted group reach the one that takes its name, each call once (durable: %s)',
  durable =>
    withKeys(async s => {
      const open = (node: string) => s.on(node).spawn(replicated(tally, { name: 'plain', durable }))
      const [onA, onB] = [await open('a'), await open('b')]
      for (const ref of [onA, onB, onB, onA]) await ref.ask.add()
      expect(await s.on('c').deleteReplicated('plain')).toEqual({ deleted: 1 })
      await expect(onA.ask.add()).rejects.toThrow('plain: this group has been deleted')
      const onC = await open('c')
      const counts: number[] = []
      for (const ref of [onC, onB, onA, onC, onB, onA]) counts.push(await ref.ask.add())
      expect(counts).toEqual([1, 2, 3, 4, 5, 6])
    }),
)

test.for([true, false])('calls that meet a deletion say so (durable: %s)', durable =>
  withKeys(
    async s => {
      const [group, keys] = [await s.on('b').spawn(replicated(tally, { name: 'plain', durable })), await s.open('b')]
      const errors = new Set<string>()
      let isCalling = true
      const callers = [group, keys.at('k0'), keys.at('k0'), keys.at('k1')].map(async ref => {
        for (; isCalling; await s.sleep(1)) await ref.ask.add().catch(({ message }: Error) => errors.add(message))
      })
      await s.sleep(100)
      for (const name of ['plain', 'tally']) await s.on('c').deleteReplicated(name)
      await s.sleep(100)
      isCalling = false
      await Promise.all(callers)
      expect(errors).toContain('plain: this group has been deleted')
      expect(errors).toContain('tally/k0: this group has been deleted')
      // a proxy that has never found a replica cannot tell which group of the name it was meant to call
      expect([...errors].filter(text => !/(has|may have) been (deleted|replaced)/.test(text))).toEqual([])
    },
    { durable },
  ),
)

test('the progress of a rebalance counts down once, although it takes several plans', () =>
  withKeys(async s => {
    for (const node of 'defghi') await s.cluster.join(node)
    await s.sleep(1_000)
    const seen: ReplicaProgress[] = []
    const { moved } = await s.on('a').rebalanceReplicas({ onProgress: progress => seen.push(progress) })
    expect(moved).toBeGreaterThan(KEYS.length)
    expect(seen.map(one => one.moved + one.remaining)).toEqual(seen.map(() => moved))
  }))

test('a decommission that removes the leaders of a group and of keys delays no call by an election timeout', () =>
  withKeys(async s => {
    const plain = replicated(tally, { name: 'plain' })
    await s.on('a').spawn(plain)
    const [group, keys] = [await s.on('b').spawn(plain), await s.open('b')]
    await s.cluster.join('d')
    const refs = [group, ...KEYS.map(key => keys.at(key))]
    await Promise.all(refs.map(ref => ref.ask.add()))
    expect((await replicas(group).inspect()).leader).toMatch(/^a!/)
    let isMoving = true
    const callers = refs.map(async ref => {
      for (; isMoving; await s.sleep(50)) await ref.with({ deadline: 500 }).ask.add()
    })
    const moved = s.on('c').decommission('a')
    await Promise.all([moved.then(() => (isMoving = false)), ...callers])
  }))

test('a deletion spares a group whose name continues its own, and takes keys that have a slash', () =>
  withKeys(async s => {
    const archive = await s.on('a').spawn(sharded(replicated(tally), { name: 'tally/archive', shards: 1 }))
    await Promise.all([archive.at('k').ask.add(), s.add('a', ['eu/k'])])
    expect(await s.on('b').deleteReplicated('tally/eu')).toEqual({ deleted: 0 })
    expect(await s.on('b').deleteReplicated('tally')).toEqual({ deleted: 5 })
    expect([await s.stored('abc'), await archive.at('k').ask.add()]).toEqual([[1, 1, 1], 2])
  }))

test('a deletion refuses a name that covers keys of two behaviors, which an earlier release has stored', () =>
  withKeys(async s => {
    const a = s.on('a')
    // without `key`, the group does not record its owner
    const asOfOld = async (wrapped: AnyBehavior, name: string) => {
      await a.spawn(wrapped, undefined, { name })
      const registries = await Promise.all(['a', 'b', 'c'].map(node => nodeReplicasOf(a, node)))
      for (const registry of registries)
        for (const one of await registry.ask.running(name))
          await registry.ask.begins({ ...one, seat: { ...one.seat, options: { isKeyed: true } } })
    }
    await asOfOld(replicated(tally), 'shop/tallies/k')
    await asOfOld(replicated(order), 'shop/orders/k')
    await expect(a.deleteReplicated('shop')).rejects.toThrow(/'shop\/tallies\/k' of 'tally'.*'shop\/orders\/k'/)
    expect(await a.deleteReplicated('shop/tallies')).toEqual({ deleted: 1 })
    expect(await s.stored('abc')).toEqual([5, 5, 5])
  }))

test('a deletion refuses if only an absent node can have the group', () =>
  withKeys(
    async s => {
      await s.kill('a')
      await expect(s.on('b').deleteReplicated('tally')).rejects.toThrow('may be on nodes that are not up (a)')
      await s.start('a')
      expect(await s.on('b').deleteReplicated('tally')).toEqual({ deleted: 4 })
    },
    { replicas: 1 },
  ))

test('an aborted decommission rejects with the reason of its signal', () =>
  withKeys(async s => {
    await s.start('d')
    const [controller, reason] = [new AbortController(), new Error('enough')]
    const options = { signal: controller.signal, onProgress: () => controller.abort(reason) }
    await expect(s.on('a').decommission('b', options)).rejects.toBe(reason)
  }))
