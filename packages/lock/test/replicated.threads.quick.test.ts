// That a lock server can be replicated, and what it protects: the same calls make the same state everywhere.
import { behavior } from '@troupe/actors'
import { assertDeterministic, simulateNodes } from '@troupe/actors/testing'
import { fenced, lockServer, mutex } from '@troupe/lock'
import { replicas, replicated, stale } from '@troupe/paxos'
import { expect, test } from 'vitest'
import { thrown } from './ways-of-hosting.ts'

test('two replicas of a lock server agree', () => {
  const acquire = (name: string, id: string, wait = 5_000) => ['acquire', name, wait, 1_500, { id }] as const
  expect(() =>
    assertDeterministic(lockServer, { longest: 2_000 }, [
      acquire('m', 'a'),
      acquire('m', 'b'),
      acquire('n', 'c'),
      acquire('n', 'd', 0),
      ['giveUp', 'b'],
      acquire('m', 'e'),
      ['inspect'],
      ['inspect', 'm'],
    ]),
  ).not.toThrow()
})

test('a lock that somebody waits for changes hands in one decision', () =>
  simulateNodes(1, async cluster => {
    const system = cluster.system('a')
    const locks = await system.spawn(replicated(lockServer, { durable: false }))
    const group = replicas(locks)
    const times = 10
    let held = await mutex(locks, 'm').acquire()
    const waiting = Array.from({ length: times }, () => mutex(locks, 'm').acquire())
    await system.sleep(1_000)
    const { decided } = await group.inspect()
    for (const next of waiting) {
      expect(await held.release()).toBe(true)
      const { token } = held
      held = await next
      expect(held.token).toBeGreaterThan(token)
    }
    const decisions = (await group.inspect()).decided - decided
    expect(decisions).toBeGreaterThanOrEqual(times)
    // besides, clients say now and then which grants they have heard
    expect(decisions).toBeLessThan(1.5 * times)
  }))

const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ value: 0 }),
  handlers: {
    set: (ctx, value: number) => (ctx.state.value = value),
    get: ctx => ctx.state.value,
    peek: ctx => ctx.state.value,
  },
  options: { get: { readonly: true }, peek: { readonly: true } },
})

test('who has read under a later lock has shut out earlier ones, at all replicas', () =>
  simulateNodes(1, async cluster => {
    const book = replicated(fenced(account, { open: ['peek'] }), { durable: false })
    const refs = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(book)))
    const [ref] = refs as [(typeof refs)[0]]
    await ref.ask.set(5n, 1)
    expect(await ref.ask.get(6n)).toBe(1)
    expect(await thrown(ref.ask.set(5n, 2))).toMatchObject({ code: 'stale-token' })
    await cluster.system('a').sleep(1_000)
    for (const one of refs) expect((await stale(one).peek()).value).toBe(1)
  }))
