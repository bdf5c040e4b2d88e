// Wrappers inside available(): what each layer has of the state, on copies that lose sight of each other, and after a
// fault; and which hosts and wrappers do not compose.
import { behavior, createSystem, wrapper } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { available, session, sharded, stated } from '@troupe/ring'
import { counter, mergeable, plain } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { post } from './fixtures/posts.ts'

/** Its calls are counted on all copies together. */
const counted = wrapper(import.meta, {
  name: 'counted',
  state: () => mergeable({ calls: counter(), views: counter() }),
  around(ctx, call, next) {
    ctx.state.calls.add(1)
    if (call.method === 'view') ctx.state.views.add(1)
    return next(call)
  },
  handlers: { counts: ctx => plain(ctx.state) },
})
/** Each copy remembers what it was called last. */
const recent = wrapper(import.meta, {
  name: 'recent',
  state: (most: number) => ({ most, last: [] as string[] }),
  perCopy: true,
  around(ctx, call, next) {
    ctx.state.last = [...ctx.state.last, call.method].slice(-ctx.state.most)
    return next(call)
  },
  handlers: { last: ctx => ctx.state.last },
})
const silent = wrapper(import.meta, {
  name: 'silent',
  state: () => undefined,
  around: (_, call, next) => next(call),
})
const wrapped = silent(recent(counted(counted(post)), 3))

test('the state of a wrapper merges; one that is per copy is seen by nobody else', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const [here, away, time] = [cluster.system('a'), cluster.system('c'), cluster.system('b')]
      const options = { durable: false }
      const open = (system: typeof here) => system.spawn(sharded(available(wrapped, options), { shards: 1 }))
      const [ours, theirs] = await Promise.all([open(here), open(away), open(time)])
      const [left, right] = [ours.at('p'), theirs.at('p')]
      await left.ask.like('ann')
      const links = [['a', 'c'], ['b', 'c'], ['c', 'a'], ['c', 'b']] as const // prettier-ignore
      for (const [from, to] of links) cluster.cut(from, to)
      await time.sleep(1_000)
      for (let n = 0; n < 3; n++) await left.ask.view()
      expect(await stated(right).view()).toMatchObject({ value: 1, copies: 1 })
      expect([await left.ask.last(), (await right.ask.last()).at(-1)]).toEqual([['view', 'view', 'view'], 'view'])
      for (const [from, to] of links) cluster.mend(from, to)
      await time.sleep(2_500)
      expect(await session(right).ask.read()).toEqual({ views: 4, likedBy: ['ann'], title: '' })
      expect(await right.ask.counts()).toMatchObject({ views: 4 })
      expect(await left.ask.counts()).toMatchObject({ views: 4 })
    },
    { nodes: 3, threads: 1, steps: 2_000_000, askDeadline: 5_000, latency: 4 },
  )
})

test('after a fault the merged state is there, and what is per copy begins anew', async () => {
  const frail = behavior(import.meta, {
    name: 'frail',
    state: () => mergeable({ tries: counter() }),
    handlers: {
      fail(ctx) {
        ctx.state.tries.add(1)
        throw new Error('as it was told')
      },
      tries: ctx => ctx.state.tries.value,
    },
    supervision: { onFault: 'restart' },
  })
  await using system = await createSystem({ threads: 0 })
  system.on('fault', () => {})
  const one = await system.spawn(available(recent(frail, 5), { durable: false }))
  await expect(one.ask.fail()).rejects.toThrow('as it was told')
  expect(await one.ask.tries()).toBe(1)
  expect(await one.ask.last()).toEqual(['tries'])
})

test('a handler cannot replace what merges, and hears of it', async () => {
  const careless = behavior(import.meta, {
    name: 'careless',
    state: () => mergeable({ count: counter() }),
    handlers: {
      reset: ctx => void (ctx.state = mergeable({ count: counter() })),
      async later(ctx) {
        await Promise.resolve()
        ctx.state = mergeable({ count: counter() })
      },
      add: ctx => ctx.state.count.add(1),
    },
  })
  await using system = await createSystem({ threads: 0 })
  system.on('fault', () => {})
  for (const one of [careless, recent(careless, 2)] as const) {
    const ref = await system.spawn(available(one, { durable: false, name: one.name }))
    await ref.ask.add()
    await expect(ref.ask.reset()).rejects.toThrow('cannot be replaced')
    await expect(ref.ask.later()).rejects.toThrow('cannot be replaced')
    expect(await ref.ask.add()).toBe(2)
  }
})

test('what does not compose is refused, by its name', async () => {
  const keeping = wrapper(import.meta, {
    name: 'keeping',
    state: () => ({ kept: 0 }),
    around: (_, call, next) => next(call),
  })
  await using system = await createSystem({ threads: 0 })
  const options = { durable: false }
  await expect(system.spawn(available(keeping(post), options))).rejects.toThrow("the wrapper 'keeping' cannot merge")
  expect(() => counted(available(post))).toThrow("'available(post)' has a host already")
  expect(() => available(available(post))).toThrow("'available(post)' has a host already")
  expect(() => available(sharded(post) as never)).toThrow('write sharded(available(…))')
  expect(() => sharded(sharded(post) as never)).toThrow('a sharded group already')
  await system.spawn(available(recent(post, 3), options), undefined, { name: 'one' })
  await expect(system.spawn(available(recent(post, 4), options), undefined, { name: 'one' })).rejects.toThrow(
    'with behavior recent(post, 3); this one has recent(post, 4)',
  )
})
