// Long runs that go on under their own key with an empty journal, in simulated time.
import { Cancelled } from '@troupe/actors/persistent'
import { crashTest } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { assert, expect, test } from 'vitest'
import { act, deployed, done, isStuck, job, part, reset, waitsFor } from './scripted.ts'
import { inWorld } from './simulated.ts'

test('a run keeps its signals, its callers and its progress, and gets new idempotency keys', () =>
  inWorld(async ({ run, sleep, logs }) => {
    deployed.job = async (ctx, items: unknown[]) => {
      if (items.length === 12) return items
      for (let n = 0; n < 3; n++) {
        items.push(await ctx.receive('item'))
        await ctx.step('handle', step => sleep(50).then(() => done.push(step.idempotencyKey)))
      }
      ctx.progress(items.length)
      return ctx.continueAsNew(items)
    }
    const result = run().ask.run([])
    const { startedAt } = await run().ask.status()
    const items = Array.from({ length: 12 }, (_, n) => n)
    for (const item of items) expect(await run().ask.signal('item', item)).toBe(true)
    expect([await result, new Set(done).size, await run().ask.timeline(), logs]).toEqual([items, 12, [], []])
    expect(await run().ask.status()).toMatchObject({ continued: 4, progress: 12, startedAt })
  }))

test('a crash at any point neither repeats a part nor loses a signal', async () => {
  reset()
  deployed.job = async (ctx, sum: number) => {
    const item = Number(await ctx.receive('item'))
    const next = await ctx.step('add', () => sum + item)
    return item === 1 ? ctx.continueAsNew(next) : next
  }
  const signals = [1, 20].map(value => ({ name: 'item', value }))
  expect(await crashTest(sharded(job, { shards: 1 }), { input: 300, signals })).toMatchObject({
    status: 'done',
    result: 321,
  })
})

test('a parent waits through all parts of its child, and its cancel undoes only the last', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.part = async (ctx, n: number) => {
      await act(ctx, `part ${n}`)
      return n < 2 ? ctx.continueAsNew(n + 1) : ctx.receive('never').catch(() => ctx.continueAsNew(9))
    }
    deployed.job = ctx => ctx.child(part, 1)
    await run().ask.start()
    await sleep(3_000)
    await run().ask.cancel()
    await expect(run().ask.result()).rejects.toSatisfy(Cancelled.is)
    expect(done).toEqual(['part 1', 'part 2', 'undo part 2'])
  }))

test('the end of an earlier child is not taken for that of a new one', () =>
  inWorld(async ({ run }) => {
    deployed.part = ctx => ctx.sleep(5_000).then(() => 'slept')
    deployed.job = async (ctx, isSecond: boolean) => {
      if (isSecond) return await ctx.child(part)
      await Promise.race([ctx.child(part), ctx.sleep(1_000)])
      return Promise.all([ctx.continueAsNew(true), ctx.continueAsNew(false)])
    }
    expect(await run().ask.run(false)).toBe('slept')
  }))

test('each part queues for the limit behind the others', () =>
  inWorld(async ({ run }) => {
    deployed.limit = { concurrency: 1 }
    deployed.job = async (ctx, n: number) => {
      await act(ctx, `${ctx.key}${n}`)
      await ctx.sleep(1_000)
      if (n === 1) await ctx.continueAsNew(2)
    }
    await run('a').ask.start(1)
    await run('b').ask.run(1)
    expect(done).toEqual(['a1', 'b1', 'a2', 'b2'])
  }))

test('a run is stuck if it continues inside a step, or with an input that cannot be stored', () =>
  inWorld(async ({ run, reach }) => {
    deployed.job = ctx =>
      ctx.key === 'a' ? ctx.step('s', () => void ctx.continueAsNew()) : ctx.continueAsNew({ next() {} })
    for (const key of ['a', 'b']) await run(key).ask.start()
    expect((await reach(isStuck, 'a')).why).toContain('comes to ctx.continueAsNew inside a step')
    expect((await reach(isStuck, 'b')).why).toContain('NotStorable')
    deployed.job = (ctx, input) => (input ? ctx.receive('x') : ctx.continueAsNew(1))
    await run('b').ask.resume()
    expect((await reach(waitsFor('receive'), 'b')).why).toBeUndefined()
  }))

test('a retry goes on in the part that has failed, and the next part takes nothing over', () =>
  inWorld(async ({ run }) => {
    deployed.job = async (ctx, n?: number) => {
      if (n === undefined) return await ctx.child(job, 1, { key: 'child' })
      await ctx.step('note', () => done.push(`part ${n}`))
      if (n === 2 && done.at(-1) === 'mended') return ctx.continueAsNew(3)
      await ctx.step('check', () => assert(n === 1 || done.at(-1) === 'mended'), { attempts: 1 })
      return n === 1 ? ctx.continueAsNew(2) : n
    }
    await run().ask.start()
    for (let failures = 0; failures < 2; failures++) {
      await expect(run().ask.result()).rejects.toMatchObject({ code: 'step-failed' })
      expect((await run('child').ask.timeline()).map(({ name }) => name)).toEqual(['note', 'check'])
      done.push('mended')
      await run().ask.retry()
    }
    expect([await run().ask.result(), done]).toEqual([3, ['part 1', 'part 2', 'mended', 'part 3', 'mended']])
  }))
