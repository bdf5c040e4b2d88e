// Several parents that wait for the child of one key, in simulated time.
import { expect, test } from 'vitest'
import { deployed, done, job } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

/** Makes a call every second, such as `cancel a`. The run `child` takes 10 s, and 2.5 s to be undone. */
async function play({ run, sleep }: World, calls: string): Promise<void> {
  deployed.job = async ctx => {
    if (ctx.key === 'starter') return await ctx.start(job, undefined, { key: 'child' })
    if (ctx.key !== 'child') return await ctx.child(job, undefined, { key: 'child' })
    await ctx.step('build', () => done.push('build'), { undo: () => sleep(2_500).then(() => done.push('undo')) })
    await ctx.sleep(10_000)
  }
  for (const call of calls.split(', ')) {
    const [method, key] = call.split(' ')
    await (method === 'wait' ? sleep(3_000) : run(key).ask[method as 'cancel']())
    await sleep(1_000)
  }
  await sleep(20_000)
}

test.for<[string, string, Record<string, string>]>([
  ['start a, start b, cancel a', 'build', { a: 'cancelled', b: 'done' }],
  ['start a, start b, start c, cancel b, cancel a, cancel c', 'build undo', { c: 'cancelled', child: 'cancelled' }],
  ['start child, start a, start b, cancel a, cancel b', 'build', { b: 'cancelled', child: 'done' }],
  ['start a, start child, cancel a', 'build', { a: 'cancelled', child: 'done' }],
  ['start a, start starter, cancel a', 'build', { a: 'cancelled', child: 'done' }],
  ['start a, cancel a, start b, start c', 'build undo build', { a: 'cancelled', b: 'done', c: 'done' }],
  ['start a, cancel a, wait, start b', 'build undo build', { b: 'done' }],
  ['start a, cancel a, wait, start b, cancel b', 'build undo build undo', { child: 'cancelled' }],
  ['start a, cancel a, start b, cancel b', 'build undo', { b: 'cancelled', child: 'cancelled' }],
  ['start a, cancel a, start b, terminate child', 'build undo', { b: 'failed' }],
  ['start a, cancel child, cancel a, start b', 'build undo', { b: 'failed' }],
])('%s', ([calls, steps, statuses]) =>
  inWorld(async world => {
    await play(world, calls)
    expect(done.join(' ')).toBe(steps)
    for (const [key, status] of Object.entries(statuses))
      expect(await world.run(key).ask.status(), key).toMatchObject({ status })
  }),
)

test('a child that has ended stays done when a parent that has not heard of that is terminated', () =>
  inWorld(async ({ run, sleep }) => {
    deployed.job = async ctx => {
      if (ctx.key === 'child') return await ctx.sleep(1_000).then(() => 'built')
      const child = ctx.child(job, 0, { key: 'child' })
      if (ctx.key === 'a') await ctx.sleep(100).then(() => Promise.reject(new Error('bug')))
      return await child
    }
    await run('a').ask.start()
    await sleep(2_000)
    expect(await run('a').ask.terminate()).toBe(true)
    await sleep(500)
    expect(await run('b').ask.run()).toBe('built')
  }))

test('all parents get a result whose copies exceed one commit, through a cancel and a crash', () =>
  inWorld(async world => {
    const [size, keys] = [1_100_000, Array.from({ length: 47 }, (_, n) => `${n}`)]
    deployed.job = async ctx => {
      if (ctx.key === 'child') return await ctx.sleep(1_000).then(() => 'x'.repeat(size))
      return String(await ctx.child(job, 0, { key: 'child' })).length
    }
    await Promise.all(keys.map(key => world.run(key).ask.start()))
    while ((await world.run('child').ask.status()).finished === 0) await world.sleep(1)
    expect(await world.run('child').ask.cancel()).toBe(false)
    await world.crash()
    expect(await Promise.all(keys.map(key => world.run(key).ask.result()))).toEqual(keys.map(() => size))
  }))
