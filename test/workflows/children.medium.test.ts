// Runs that start other runs, in simulated time.
import { refusal } from '@troupe/actors'
import { Cancelled, ChildCancelled } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { act, deployed, done, job, part } from './scripted.ts'
import { inWorld } from './simulated.ts'

const Full = refusal<number>('full')

test('a run gets the results of its children, through a crash', () =>
  inWorld(async world => {
    deployed.part = async (ctx, n: number) => (await act(ctx, `part ${n}`), await ctx.sleep(5_000 * n), n * n)
    deployed.job = ctx => Promise.all([3, 1, 2].map(n => ctx.child(part, n)))
    await world.run().ask.start()
    await world.sleep(7_000)
    await world.crash()
    expect([await world.run().ask.result(), done.toSorted()]).toEqual([
      [9, 1, 4],
      ['part 1', 'part 2', 'part 3'],
    ])
    expect((await world.run().ask.timeline())[0]).toMatchObject({
      kind: 'child',
      name: 'part',
      child: { group: 'part' },
    })
  }))

test("a child's refusal fails its parent, which cancels the other children and undoes those that are done", () =>
  inWorld(async ({ run }) => {
    deployed.part = async (ctx, ms: number) => {
      await act(ctx, `part ${ms}`)
      await ctx.sleep(ms)
      if (ms === 2_000) throw Full(7)
      return ms
    }
    deployed.job = ctx =>
      Promise.all(
        [1, 2_000, 60_000].map(ms =>
          ctx.child(part, ms, { undo: result => done.push(`undo child ${String(result)}`) }),
        ),
      )
    await expect(run().ask.run()).rejects.toMatchObject({ code: 'full', data: 7 })
    expect(done.slice(3)).toEqual(['undo part 2000', 'undo part 60000', 'undo child 1'])
  }))

test('cancel reaches grandchildren, which are undone first', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = async (ctx, depth: number) => {
      await act(ctx, `level ${depth}`)
      await (depth === 2 ? ctx.receive('never') : ctx.child(job, depth + 1))
    }
    await run().ask.start(0)
    await sleep(10_000)
    await run().ask.cancel()
    await expect(run().ask.result()).rejects.toSatisfy(Cancelled.is)
    expect(done.slice(3)).toEqual(['undo level 2', 'undo level 1', 'undo level 0'])
  }))

test('a child that loses a race is cancelled, and a run from ctx.start goes on', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = async (ctx, role?: string) => {
      if (role !== undefined) return await ctx.sleep(20_000)
      await ctx.start(job, 'free', { key: 'free' })
      await Promise.race([ctx.child(job, 'loser', { key: 'loser' }), ctx.sleep(1_000)])
    }
    await run().ask.run()
    await sleep(30_000)
    expect(await run('loser').ask.status()).toMatchObject({ status: 'cancelled', parent: { group: 'job', key: 'a' } })
    expect(await run('free').ask.status()).toMatchObject({ status: 'done' })
  }))

test('parents share a child with a given key, also after its end', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.part = async ctx => (await act(ctx, 'build'), await ctx.sleep(10_000), 'built')
    deployed.job = ctx => ctx.child(part, undefined, { key: 'shared' })
    for (const key of ['a', 'b', 'c'])
      await run(key)
        .ask.start()
        .then(() => sleep(500))
    await run('b').ask.cancel()
    await expect(run('b').ask.result()).rejects.toSatisfy(Cancelled.is)
    expect([await run('a').ask.result(), await run('c').ask.result(), await run('d').ask.run(), done]).toEqual([
      ...['built', 'built', 'built'],
      ['build'],
    ])
  }))

test('a run whose child has no group says so', () =>
  inWorld(async ({ run, sleep, logs }) => {
    deployed.job = ctx => ctx.child(part, undefined, { group: 'nowhere' })
    await run().ask.start()
    await sleep(15_000)
    expect(logs).toEqual([expect.stringContaining("it waits for the group 'nowhere'")])
  }))

test('a child that somebody else cancels fails its parent, which names it', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = ctx => (ctx.key === 'a' ? ctx.child(job, undefined, { key: 'b' }) : ctx.receive('never'))
    await run().ask.start()
    await sleep(500)
    await run('b').ask.cancel()
    await expect(run().ask.result()).rejects.toSatisfy(ChildCancelled.is)
    expect(await run().ask.status()).toMatchObject({ status: 'failed', why: 'its child job/b was cancelled' })
  }))
