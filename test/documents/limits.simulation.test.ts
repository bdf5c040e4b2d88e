// A program that passes one of the manual's limits is told so. Limits that belong to a larger test are not repeated here.
import { behavior, goroutine, type Ref, type Sender, thread } from '@troupe/actors'
import { persistent, workflow } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { sharded, singleton } from '@troupe/ring'
import { expect, test } from 'vitest'

const pause = goroutine(import.meta, 'pause', ctx => ctx.sleep(100))
const peer = behavior(import.meta, {
  name: 'peer',
  state: () => ({ kept: undefined as unknown }),
  handlers: {
    ping: () => 'pong',
    async call(ctx, other: Ref<{ ping(): string }>) {
      await ctx.go(pause()).done
      return await other.ask.ping()
    },
    keep: ctx => (ctx.state.kept = ctx.later()),
    follow: (ctx, other: Ref<{ ping(): string }>) => ctx.watch(other, 'ping'),
  },
})
const hasty = goroutine(import.meta, 'hasty', async (_ctx, to: Sender<number>) => void to.send(1))

test('a last send that is not awaited becomes a dead letter', () =>
  simulate(1, async sim => {
    const letters: unknown[] = []
    sim.on('deadLetter', letter => letters.push(letter))
    await sim.go(hasty(sim.channel<number>())).done
    await sim.sleep(1_000)
    expect(letters).toMatchObject([{ method: 'send', reason: 'stopped' }])
  }))

test('two actors whose handlers ask each other at the same time get an AskCycle error instead of a deadlock', () =>
  simulate(1, async sim => {
    sim.on('fault', () => {})
    const [a, b] = [await sim.spawn(peer), await sim.spawn(peer)]
    await expect(Promise.all([a.ask.call(b), b.ask.call(a)])).rejects.toThrow('wait for each other')
  }))

test('the ref of a key or a singleton can be neither moved nor watched', () =>
  simulate(1, async sim => {
    const watcher = await sim.spawn(peer)
    for (const ref of [(await sim.spawn(sharded(peer))).at('a'), await sim.spawn(singleton(peer, { name: 'one' }))]) {
      await expect(async () => await (ref as typeof watcher).move(thread(1))).rejects.toThrow('move')
      await expect(watcher.ask.follow(ref as typeof watcher)).rejects.toThrow('watch')
    }
  }))

test('a group cannot be opened with another number of shards', () =>
  simulate(1, async sim => {
    await sim.spawn(sharded(peer, { shards: 2 }))
    await expect(sim.spawn(sharded(peer, { shards: 3 }))).rejects.toThrow('shards')
  }))

test('a persistent state cannot hold a deferred reply', () =>
  simulate(1, async sim => {
    const peers = await sim.spawn(sharded(persistent(peer)))
    await expect(peers.at('a').ask.keep()).rejects.toThrow('state.kept')
  }))

test('a plain actor takes no idempotency key', () =>
  simulate(1, async sim => {
    const ref = await sim.spawn(peer)
    expect(() => ref.with({ idempotencyKey: 'once' })).toThrow('persistent')
  }))

test('a lock server refuses a lease that is too long, and a request too many', () =>
  simulate(1, async sim => {
    const locks = await sim.spawn(lockServer, { most: 1 })
    await expect(mutex(locks, 'long').acquire({ lease: 60_001 })).rejects.toThrow(/60,?000/)
    await using _held = await mutex(locks, 'first').acquire()
    await expect(mutex(locks, 'second').acquire()).rejects.toMatchObject({ code: expect.stringContaining('full') })
  }))

test('a concurrency above 10,000 is refused', () => {
  const definition = { name: 'wide', limit: { concurrency: 10_001 }, run: async () => {} }
  expect(() => workflow(import.meta, definition)).toThrow('concurrency')
})

test('a simulation that uses up its steps names the option', async () => {
  const endless = simulate(
    1,
    async sim => {
      for (const ref = await sim.spawn(peer); ;) await ref.ask.ping()
    },
    { steps: 100 },
  )
  await expect(endless).rejects.toThrow('steps')
})
