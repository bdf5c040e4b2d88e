// The store as a simulation offers it: faults, health, crashes and restarts.
import { describe, expect, test } from 'vitest'
import { thread } from '../../src/index.ts'
import { storeOf } from '../../src/persistent/store-of.ts'
import { simulate, simulateNodes, type Simulation } from '../../src/testing/index.ts'
import { increment, storeUser } from '../fixtures/store-user.ts'

const stored = async (sim: Simulation, key: string) => (await storeOf(sim).peek({ group: 'counter', key }))?.state
function changesOf(sim: Simulation): string[] {
  const changes: string[] = []
  sim.on('storeChanged', ({ to, error }) => changes.push(error === undefined ? to : `${to}: ${error}`))
  return changes
}

describe('faults', () => {
  test('a write waits while the store is down, which is reported once, and goes on by itself', () =>
    simulate(1, async sim => {
      const changes = changesOf(sim)
      const user = (await sim.spawn(storeUser)).with({ deadline: 20_000 })
      expect(sim.health().store).toBeUndefined()
      expect(await user.ask.increment('a')).toBe(1)
      sim.store.isDown = true
      const second = user.ask.increment('a')
      await sim.sleep(10_000)
      expect(sim.health().store).toMatchObject({ state: 'down', lastError: 'the store is down' })
      sim.store.isDown = false
      expect(await second).toBe(2)
      expect(changes).toEqual(['up', 'down: the store is down', 'up'])
    }))

  test('working reads do not hide a full store', () =>
    simulate(2, async sim => {
      const changes = changesOf(sim)
      await increment(sim, 'a')
      sim.store.isFull = true
      const second = increment(sim, 'a')
      for (let n = 0; n < 40; n++) expect(await sim.sleep(500).then(() => stored(sim, 'a'))).toBe('1')
      expect(changes).toEqual(['up', 'down: the store is full'])
      sim.store.isFull = false
      expect(await second).toBe(2)
    }))

  test('the store is up again after an outage, though the writer that failed is lost with its thread', () =>
    simulate(3, async sim => {
      const user = await sim.spawn(storeUser, undefined, { on: thread(1) })
      await user.ask.ready()
      sim.store.isFull = true
      await user.ask.create('a')
      await sim.sleep(3_000)
      expect(sim.health().store?.state).toBe('down')
      sim.loseThread(1)
      sim.store.isFull = false
      await sim.sleep(7_000)
      expect(sim.health().store?.state).toBe('up')
    }))

  test('a lost answer and a late batch take effect once, and raise no alarm', () =>
    simulate(4, async sim => {
      const changes = changesOf(sim)
      await increment(sim, 'a')
      sim.store.loseAnswers(3)
      expect(await increment(sim, 'a')).toBe(2)
      sim.store.deliverLate(500)
      expect(await increment(sim, 'a')).toBe(3)
      await sim.sleep(10_000)
      expect([await stored(sim, 'a'), sim.store.commits, changes]).toEqual(['3', 3, ['up']])
      expect(sim.health().store?.lastError).toMatch(/silent/)
    }))

  test('a slow store is reported once while it stays slow', () =>
    simulate(5, async sim => {
      const changes = changesOf(sim)
      await increment(sim, 'a')
      sim.store.delay = 1_500
      for (let n = 0; n < 5; n++) await increment(sim, 'a')
      sim.store.delay = 0
      await sim.sleep(6_000)
      expect(changes).toEqual(['up', 'slow', 'up'])
    }))

  test('a rewind that one thread finds reaches the others', () =>
    simulate(6, async sim => {
      let reports = 0
      sim.on('storeRewound', () => reports++)
      const [writer, other] = await Promise.all([1, 2].map(n => sim.spawn(storeUser, undefined, { on: thread(n) })))
      await other!.ask.listen()
      await writer!.ask.increment('a')
      const restore = sim.store.backup()
      await writer!.ask.increment('a')
      restore()
      expect(await writer!.ask.increment('a')).toBe('rewound')
      expect(await writer!.ask.increment('a')).toBe(2)
      await sim.sleep(100)
      expect([await other!.ask.rewinds(), reports, sim.health().store?.rewinds]).toEqual([1, 1, 1])
    }))

  test('sweeps delete what has expired', () =>
    simulate(7, async sim => {
      const store = storeOf(sim)
      const key = { group: 'g', key: 'k' }
      await store.send({ kind: 'commit', ...key, epoch: 0 })
      const epochAfterSweep = async (): Promise<unknown> => {
        await store.sweep(['g'], 0, 1)
        await sim.sleep(100)
        return await store.send({ kind: 'claim', ...key })
      }
      expect(await epochAfterSweep()).not.toMatchObject({ epoch: 0 })
      await sim.sleep(2 * 86_400_000)
      expect(await epochAfterSweep()).toMatchObject({ epoch: 0 })
    }))

  test('a sweeper sleeps through simulated days, and is woken by a message that is due', () =>
    simulate(
      9,
      async sim => {
        const store = storeOf(sim)
        const wall = (): number => Date.UTC(2001, 0, 1) + Math.floor(sim.now())
        const found: number[] = []
        const sweep = async (): Promise<void> => {
          if ((await store.sweep(['g'], wall(), 10)).items.length > 0) found.push(wall())
          else store.scheduleSweep(250, () => void sweep())
        }
        await sweep()
        await sim.sleep(2 * 86_400_000 + 1_000)
        const due = wall() + 90_000
        const messages = [{ kind: 'remind', name: 'r', body: '0', due }] as const
        await store.send({ kind: 'commit', group: 'g', key: 'k', epoch: 0, messages })
        await sim.sleep(100_000)
        expect(found.map(at => at - due < 300)).toEqual([true])
      },
      { steps: 2_000 },
    ))

  test('the same seed gives the same run', async () => {
    const run = () =>
      simulate(8, async sim => {
        sim.store.loseAnswers(2)
        await Promise.all(['a', 'b', 'c'].map(async key => (await sim.spawn(storeUser)).ask.increment(key)))
        return sim.restart().trace
      })
    expect(await run()).toBe(await run())
  })
})

describe('close', () => {
  test('waits for commits that nobody awaits', () =>
    simulate(1, async sim => {
      sim.store.delay = 900
      await (await sim.spawn(storeUser)).ask.create('a')
      await sim.close()
      expect(await stored(sim.restart(), 'a')).toBe('1')
    }))

  test('keeps its deadline while the store is down, and reports the commits', () =>
    simulate(2, async sim => {
      sim.store.isDown = true
      await (await sim.spawn(storeUser)).ask.create('a')
      const startedAt = sim.now()
      await expect(sim.close({ deadline: 2_000 })).rejects.toMatchObject({
        code: 'close-incomplete',
        message: expect.stringContaining('has not confirmed 1 commit,'),
      })
      expect(sim.now() - startedAt).toBeLessThan(2_100)
    }))
})

describe('crashes', () => {
  test.each([
    ['before', 2],
    ['after', 3],
  ] as const)('a crash %s the second commit leaves the count %i after one more', (when, count) =>
    simulate(1, async sim => {
      const crashed = sim.store.crashAt(2, when)
      const user = await sim.spawn(storeUser)
      await user.ask.increment('a')
      await expect(user.ask.increment('a')).rejects.toMatchObject({ code: 'system-closed', ran: 'unknown' })
      await crashed
      await expect(sim.spawn(storeUser)).rejects.toMatchObject({ code: 'system-closed' })
      await expect(user.ask.increment('a')).rejects.toMatchObject({ code: 'system-closed' })
      expect(await (await sim.restart().spawn(storeUser)).ask.increment('a')).toBe(count)
    }),
  )

  test("nodes share the store, which outlives them all; a node's connection fails alone", () =>
    simulateNodes(1, async cluster => {
      cluster.system('c').store.isDown = true
      expect(await increment(cluster.system('a'), 'k')).toBe(1)
      await expect(stored(cluster.system('c'), 'k')).rejects.toMatchObject({ code: 'store-unavailable' })
      const crashed = cluster.store.crashAt(1, 'after')
      void increment(cluster.system('b'), 'k')
      expect(await crashed).toBe('b')
      await cluster.restart()
      expect(await cluster.system('b').lookup(storeUser, 'nobody')).toBeUndefined()
      for (const [at, name] of cluster.names.entries()) expect(await increment(cluster.system(name), 'k')).toBe(3 + at)
    }))

  test('wrong arguments are refused', () =>
    simulate(1, sim => {
      expect(() => sim.store.crashAt(0, 'before')).toThrow(/1 or more/)
      expect(() => sim.store.crashAt(1, 'during' as never)).toThrow(/'before' or 'after'/)
      expect(() => (sim.store.delay = -1)).toThrow(/0 or more/)
    }))
})
