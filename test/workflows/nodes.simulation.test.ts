// Runs in a cluster whose nodes leave, join and are killed: all of them end, within their limit, and callers get results.
// Meanwhile one node's clock is wrong, which shortens no sleep.
//
// SEEDS=500 searches for longer.
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { deployed, done, job, logsOf, part, reset } from './scripted.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 24) / 12)
const RUNS = 10
const SKEWS_MS = [0, 40 * 86_400_000, -600_000, 600_000]

test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))('seed %i', seed =>
  simulateNodes(seed, async cluster => {
    reset()
    const home = cluster.system('a')
    const open = async (name: string) => {
      const system = cluster.system(name)
      logsOf(system)
      await system.spawn(sharded(part, { shards: 6 }))
      return await system.spawn(sharded(job, { shards: 6 }))
    }
    const skewMs = SKEWS_MS[seed % SKEWS_MS.length]!
    cluster.system('c').jumpClock(skewMs)
    const [jobs] = await Promise.all(cluster.names.map(open))
    /** The attempts that hold a permit, by their keys. An attempt that repeats one of a killed node takes its place. */
    const working = new Set<string>()
    let peak = 0
    deployed.part = async ctx => {
      const work = async ({ idempotencyKey }: { idempotencyKey: string }): Promise<void> => {
        peak = Math.max(peak, working.add(idempotencyKey).size)
        await home.sleep(400)
        working.delete(idempotencyKey)
      }
      await ctx.step('work', work, { limit: { concurrency: 2 } })
    }
    const startedAt = home.now()
    const early: number[] = []
    deployed.job = async (ctx, n: number) => {
      await Promise.all([ctx.child(part), ctx.sleep(300 * n)])
      await ctx.step('note', () => {
        if (home.now() < startedAt + 300 * n) early.push(n)
        return done.push(ctx.key)
      })
      return await ctx.receive('last')
    }
    const runs = Array.from({ length: RUNS }, (_, n) => jobs!.at(`k${n}`).with({ deadline: 120_000 }))
    for (const [n, run] of runs.entries()) await run.ask.start(n)
    const results = runs.map(run => run.ask.result().catch(() => run.ask.result()))
    await home.sleep(home.random() * 1_000)
    await cluster.join('d').then(() => open('d'))
    await home.sleep(home.random() * 1_000)
    await cluster.leave('b')
    await home.sleep(home.random() * 1_000)
    cluster.kill('c')
    cluster.system('d').jumpClock(-skewMs)
    await home.sleep(20_000)
    for (const [n, run] of runs.entries()) await run.ask.signal('last', n)
    expect(await Promise.all(results)).toEqual(runs.map((_, n) => n))
    expect([new Set(done).size, peak, early]).toEqual([RUNS, 2, []])
  }),
)
