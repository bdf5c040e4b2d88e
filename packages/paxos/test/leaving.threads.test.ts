// A node that leaves, one of those that have the replicas of a group: its replica goes to another one, with its log;
// one that has that on disk ends. LEAVING_SEEDS in the environment says from how many seeds.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, node, type Ref, type System } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { expect, onTestFinished, test } from 'vitest'
import { account } from './fixtures/replicated-actors.ts'

const SEEDS = Number(process.env['LEAVING_SEEDS'] ?? 20)
const seedsFrom = (first: number, count: number): number[] =>
  Array.from({ length: Math.ceil(count) }, (_, at) => first + at)

test.each(seedsFrom(1, SEEDS / 5))('calls go on meanwhile, each applied once: seed %i', async seed => {
  await simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const ref = await a.spawn(replicated(account, { durable: false }), 0)
      let calls = 0
      let left = false
      const calling = async (): Promise<void> => {
        while (!left) expect(await ref.ask.deposit(1)).toBe(++calls)
      }
      const called = calling()
      expect(await cluster.leave('b')).toMatchObject({ left: [] })
      left = true
      await called
      expect(calls).toBeGreaterThan(0)
      expect(await ref.ask.balance()).toBe(calls)
    },
    { nodes: 4 },
  )
})

/** Deposits 1 every millisecond, and waits for no answer. */
const saver = behavior(import.meta, {
  name: 'saver',
  state: (to: Ref<typeof account>) => ({ to, deposits: 0, saving: true }),
  started: (ctx, why) => void (why === 'spawned' && ctx.every(1, 'save')),
  handlers: {
    save(ctx) {
      if (!ctx.state.saving) return
      ctx.state.deposits++
      ctx.state.to.tell.deposit(1)
    },
    end(ctx) {
      ctx.state.saving = false
      return ctx.state.deposits
    },
  },
})

test.each(seedsFrom(13, SEEDS / 2.5))(
  'what was told last there is handled, and nothing is reported lost: seed %i',
  async seed => {
    await simulateNodes(
      seed,
      async cluster => {
        const a = cluster.system('a')
        const ref = await a.spawn(replicated(account, { durable: false }), 0)
        const savers = await Promise.all([1, 2, 3].map(() => a.spawn(saver, ref, { on: node('b') })))
        const lost: unknown[] = []
        for (const name of cluster.names)
          cluster.system(name).on('deadLetter', letter => lost.push({ name, ...letter }))
        await a.sleep(20)
        expect(await cluster.leave('b')).toMatchObject({ left: [] })
        const deposits = await Promise.all(savers.map(one => one.ask.end()))
        await a.sleep(1_000)
        expect(await ref.ask.balance()).toBe(deposits.reduce((sum, one) => sum + one, 0))
        expect(lost).toEqual([])
      },
      { nodes: 4 },
    )
  },
)

// The turns after it ended with TurnEnded: what the replica had made was of the context that it had before
test.each([7, 12, 14, 16, 21, 22])('a replica whose move is called off goes on: seed %i', async seed => {
  await simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const ref = await a.spawn(replicated(account, { durable: false, nodes: ['a', 'b', 'c'] }), 0)
      const faults: unknown[] = []
      for (const name of ['a', 'b', 'c']) cluster.system(name).on('fault', fault => faults.push(fault))
      const { replicas: all } = await replicas(ref).inspect()
      const moves = Promise.allSettled(all.map(one => one.ref.move(node('d'))))
      await a.sleep(seed)
      cluster.kill('d')
      const outcomes = await moves
      expect(outcomes).toContainEqual(expect.objectContaining({ status: 'rejected' }))
      for (let n = 1; n <= 20; n++) expect(await ref.with({ deadline: 20_000 }).ask.deposit(1)).toBe(n)
      expect(faults).toEqual([])
    },
    { nodes: 4 },
  )
})

test('a replica on disk ends with its node in order, and goes on when that is back', { timeout: 120_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-leaving-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const names = ['a', 'b', 'c']
  const heard: unknown[] = []
  const start = async (name: string): Promise<System> => {
    const nodeOptions = {
      name,
      cluster: `leaving-disk-${process.pid}`,
      join: name === 'a' ? [] : ['a'],
      within: 60_000,
    }
    const system = await createSystem({ threads: 0, dataDir: join(folder, name), node: nodeOptions })
    for (const event of ['fault', 'deadLetter', 'spawnFailed', 'log'] as const)
      system.on(event, data => heard.push({ name, event, data }))
    return system
  }
  const a = await start('a')
  const systems = [a, ...(await Promise.all(['b', 'c'].map(start)))]
  const ref = await a.spawn(replicated(account), 0)
  let deposits = 0
  const deposit = async (): Promise<void> => expect(await ref.ask.deposit(1)).toBe(++deposits)
  /** So that each replica writes all the time. */
  const deposited = async (until: Promise<unknown>): Promise<void> => {
    let isOver = false
    void until.finally(() => (isOver = true))
    while (!isOver) await deposit()
  }
  await deposit()
  const { leader } = await replicas(ref).inspect()
  // one that leads, and one that does not
  for (const name of ['b', 'c'].toSorted(one => (leader?.startsWith(one) === true ? -1 : 1))) {
    const deadline = 3_600_000 // a leave that waits for somebody in vain outlasts the test
    const leaving = systems[names.indexOf(name)]!.leave({ deadline })
    await deposited(leaving)
    expect(await leaving).toMatchObject({ left: [] })
    await deposit()
    systems[names.indexOf(name)] = await start(name)
    await expect.poll(async () => (await replicas(ref).inspect()).replicas.length).toBe(3)
    await deposit()
  }
  expect(heard).toEqual([])
  await Promise.all(systems.map(system => system.close()))
})
