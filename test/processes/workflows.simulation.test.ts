// Workflows in processes that share a store, and form no cluster.
import { beforeEach, expect, test } from 'vitest'
import type { ActorRef } from '../../packages/actors/test/fixtures/internals.ts'
import { gatewayTo } from '../../packages/actors/test/fixtures/follower.ts'
import { rejectCommits } from '../../packages/actors/test/fixtures/rejected-commits.ts'
import { type Ctx, deployed, done, reset, spawnJobs } from '../workflows/scripted.ts'
import { type Processes, withProcesses } from './simulated.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 100) / 12) }, (_, at) => at + 1)

beforeEach(reset)

async function start(processes: Processes) {
  const system = processes.start()
  const jobs = await spawnJobs(system)
  const run = (key = 'a') => jobs.at(key).with({ deadline: 60_000 })
  return { system, run, ask: run().ask }
}
const work = (processes: Processes, ctx: Ctx, ms: number): Promise<void> =>
  ctx.step('work', ({ signal }) => {
    done.push('work')
    return new Promise<void>((resolve, reject) => {
      signal.addEventListener('abort', () => (done.push('abort'), reject(signal.reason as Error)))
      void processes.sleep(ms).then(resolve)
    })
  })
/** Starts a run in a lone process, and then a second process. */
async function ownerAndVisitor(processes: Processes) {
  const owner = await start(processes)
  await owner.ask.start()
  const visitor = await start(processes)
  expect(await visitor.ask.status()).toMatchObject({ status: 'running' })
  return { owner, visitor }
}

test('a step runs once while another process reads, signals and awaits its run', () =>
  withProcesses(async processes => {
    deployed.job = async ctx => {
      await work(processes, ctx, 12_000)
      return [await ctx.receive('s'), await ctx.receive('s'), await ctx.receive('s')]
    }
    const { visitor } = await ownerAndVisitor(processes)
    const { ask, run } = visitor
    const results = Promise.all([ask.result(), ask.run()])
    const keyed = run().with({ idempotencyKey: 'once' }).ask
    const ms = await processes.time(async () => {
      run().tell.signal('s', 1)
      expect([await keyed.signal('s', 2), await keyed.signal('s', 2), await ask.signal('s', 3)]).toEqual([
        true,
        true,
        true,
      ])
      expect([await ask.start(), await ask.resume(), await ask.timeline()]).toMatchObject([
        false,
        false,
        [{ name: 'work' }],
      ])
    })
    expect(ms).toBeLessThan(2_000)
    expect([...(await results), done, processes.problems]).toEqual([[1, 2, 3], [1, 2, 3], ['work'], []])
  }))

test('a process that does not own a workflow run refuses an ask that repeats an idempotency key with other arguments', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 50_000)
    const { ask } = (await ownerAndVisitor(processes)).visitor.run().with({ idempotencyKey: 'once' })
    for (const value of [1, 1]) await ask.signal('s', value)
    await expect(ask.signal('s', 2)).rejects.toMatchObject({ code: 'idempotency-key-reused' })
  }))

test('a newcomer leaves a step to a thread that is blocked', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 9_000)
    const owner = await start(processes)
    await owner.ask.start()
    void processes.sleep(7_000).then(processes.block(owner.system))
    await (await start(processes)).ask.result()
    expect(done).toEqual(['work'])
  }))

test('a visitor refuses a signal without a name, and a key that was used for another one', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 50_000)
    const { ask, run } = (await ownerAndVisitor(processes)).visitor
    const signal = (digest: string) =>
      (run() as unknown as ActorRef).askUnknown('~once', [{ key: 'k', digest }, 'signal', 's'])
    await expect(ask.signal('')).rejects.toThrow('the name of a signal')
    expect(await signal('first')).toBe(true)
    await expect(signal('second')).rejects.toMatchObject({ code: 'idempotency-key-reused' })
  }))

test("a visitor's signal that the store rejects fails at once, with the reason", () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 50_000)
    const { ask } = (await ownerAndVisitor(processes)).visitor
    rejectCommits(({ tells }) => tells !== undefined)
    await expect(ask.signal('s')).rejects.toThrow('over a limit')
  }))

test('a process that gets a run while it prepares a visit runs its next step once', () =>
  withProcesses(async processes => {
    deployed.job = async ctx => {
      await work(processes, ctx, 3_000)
      await ctx.receive('s')
      await work(processes, ctx, 6_000)
    }
    await (await start(processes)).ask.start()
    const { ask } = await start(processes)
    const { database } = processes.cluster
    const peek = database.peek.bind(database)
    database.peek = key => processes.sleep(4_000).then(() => peek(key))
    await ask.signal('s')
    await ask.result()
    expect([done, processes.problems]).toEqual([['work', 'work'], []])
  }))

/** Sends a signal with the terms that a step adds to its idempotency key. */
const signalOnce = (run: unknown, terms: object): Promise<unknown> =>
  (run as ActorRef).askUnknown('~once', [{ key: 'k', ...terms }, 'signal', 's'])

test('a visitor runs a refused call again once its key is renewed', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 50_000)
    const owner = await start(processes)
    for (let sent = 0; sent < 10_000; sent += 500)
      await Promise.all(Array.from({ length: 500 }, () => owner.ask.signal('s')))
    await expect(signalOnce(owner.run(), {})).rejects.toMatchObject({ code: 'too-many-signals' })
    await owner.ask.start()
    const { run } = await start(processes)
    await expect(signalOnce(run(), {})).rejects.toMatchObject({ code: 'too-many-signals' })
    expect(await signalOnce(run(), { renewals: 1 })).toBe(true)
  }))

test('a visitor warns of other arguments also if the first call was refused', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 50_000)
    const owner = await start(processes)
    for (let sent = 0; sent < 10_000; sent += 500)
      await Promise.all(Array.from({ length: 500 }, () => owner.ask.signal('s')))
    await expect(signalOnce(owner.run(), { softDigest: 'a' })).rejects.toMatchObject({ code: 'too-many-signals' })
    await owner.ask.start()
    const { system, run } = await start(processes)
    const lines: string[] = []
    system.on('log', ({ text }) => lines.push(text))
    await expect(signalOnce(run(), { softDigest: 'b' })).rejects.toMatchObject({ code: 'too-many-signals' })
    await processes.sleep(100)
    expect(lines).toEqual([expect.stringContaining("'k' was used for a call with other arguments")])
  }))

test('the receipt of a visitor is kept for as long as the call asks', () =>
  withProcesses(async processes => {
    const day = 86_400_000
    deployed.job = ctx => work(processes, ctx, 5_000)
    const { owner, visitor } = await ownerAndVisitor(processes)
    expect(await signalOnce(visitor.run(), { keepMs: 30 * day, age: 8 * day })).toBe(true)
    await owner.ask.result()
    await Promise.all([owner.system.close(), visitor.system.close()])
    await processes.sleep(10 * day)
    const { run } = await start(processes)
    await processes.sleep(120_000)
    // The run has ended, so only the receipt can say true.
    expect(await signalOnce(run(), { keepMs: 30 * day, age: 18 * day })).toBe(true)
  }))

test('a cancel reaches a step in another process', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 50_000)
    const { visitor } = await ownerAndVisitor(processes)
    expect(await visitor.ask.cancel()).toBe(true)
    await expect(visitor.ask.result()).rejects.toMatchObject({ code: 'cancelled' })
    expect([done, processes.problems]).toEqual([['work', 'abort'], []])
  }))

test('a subscriber follows the steps of another process, and an idle visit ends', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 4_000).then(() => work(processes, ctx, 50_000))
    const { visitor } = await ownerAndVisitor(processes)
    const { following, heard, close } = gatewayTo(visitor.system, visitor.run())
    const changesIn = (ms: number) => processes.sleep(ms).then(() => heard.some(({ changed }) => changed))
    await processes.sleep(500)
    following.arm()
    expect([await changesIn(1_000), await changesIn(2_500)]).toEqual([false, true])
    expect(await visitor.ask.status()).toMatchObject({ finished: 1 })
    close()
    await processes.sleep(3_000)
    // The owner asks 4 times a second. The visitor comes back only when its sweep finds the run.
    const counts: number[] = []
    while (counts.length < 5) counts.push(await processes.lockRequestsIn(1_024))
    expect(counts).toContain(4)
  }))

test('a caller gets the result of a run that another process ends', () =>
  withProcesses(async processes => {
    deployed.job = ctx => ctx.receive('s').then(value => work(processes, ctx, 2_000).then(() => value))
    const { owner, visitor } = await ownerAndVisitor(processes)
    const result = owner.ask.result()
    await processes.sleep(100)
    await visitor.ask.signal('s', 7)
    expect(await processes.time(() => owner.ask.status())).toBeLessThan(200)
    expect([await result, done, processes.problems]).toEqual([7, ['work'], []])
  }))

test('a step stays through a short freeze, and through an outage from which the other is back first', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 30_000)
    const { owner, visitor } = await ownerAndVisitor(processes)
    const result = visitor.ask.result()
    await processes.sleep(6_000).then(processes.freeze(owner.system))
    await processes.sleep(1_000)
    owner.system.store.isDown = visitor.system.store.isDown = true
    await processes.sleep(12_000)
    visitor.system.store.isDown = false
    await processes.sleep(2_000)
    owner.system.store.isDown = false
    await result
    expect(done).toEqual(['work'])
  }))

test('a long freeze loses the run, and its step is aborted on waking', () =>
  withProcesses(async processes => {
    deployed.job = ctx => work(processes, ctx, 25_000)
    const { owner, visitor } = await ownerAndVisitor(processes)
    const result = visitor.ask.result()
    await processes.sleep(14_000).then(processes.freeze(owner.system))
    await processes.sleep(2_000)
    expect(done).toEqual(['work', 'work', 'abort'])
    await Promise.all([result, owner.ask.result()])
    expect(done).toHaveLength(3)
  }))

test.each(SEEDS)('a limit holds over three processes that start the same runs: seed %i', seed =>
  withProcesses(async processes => {
    let [active, peak] = [0, 0]
    deployed.limit = { concurrency: 4 }
    deployed.job = async (ctx, key: string) => {
      const step = async (): Promise<string> => {
        done.push(key)
        peak = Math.max(peak, ++active)
        await processes.sleep(400)
        active--
        return key
      }
      return await ctx.step('limited', step, { limit: { concurrency: 2 } })
    }
    const all = [await start(processes), await start(processes), await start(processes)]
    const keys = 'abcdefgh'.split('')
    const ms = await processes.time(() =>
      Promise.all(
        all.map(async ({ run }) => expect(await Promise.all(keys.map(key => run(key).ask.run(key)))).toEqual(keys)),
      ),
    )
    expect([done.toSorted(), peak, processes.problems]).toEqual([keys, 2, []])
    expect(ms).toBeLessThan(8_000)
  }, seed),
)
