// A store that rejects what a key sends. Stored tells share their commits, and only one that is also rejected alone may
// lose its place.
import { remind } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { rejectCommits, rejectOperations } from '../../../actors/test/fixtures/rejected-commits.ts'
import { type AnyKey, type Ctx, run, script } from './script.ts'

const numbers = Array.from({ length: 20 }, (_, n) => n)
const flooding = script({ flood: ctx => numbers.forEach(n => (ctx.self as AnyKey).tell.note(n)) })

test('a tell whose resulting state the store rejects fails alone, and all tells keep their order', () =>
  run(flooding, async ({ sim, a }) => {
    const accept = rejectCommits(({ state }) => state?.includes('13') === true)
    sim.store.delay = 5
    await a.ask.flood()
    await sim.sleep(10_000)
    expect((await a.ask.state()).log).toEqual(numbers.slice(0, 13))
    accept()
    await sim.sleep(60_000)
    expect((await a.ask.state()).log).toEqual(numbers)
  }))

test('tells that are too much for one commit keep their order, and later ones share commits again', () =>
  run(flooding, async ({ sim, a }) => {
    const accept = rejectCommits(({ messages = [] }) => messages.length > 5)
    sim.store.delay = 5
    await a.ask.flood()
    await sim.sleep(10_000)
    expect((await a.ask.state()).log).toEqual(numbers)
    accept()
    const { commits } = sim.store
    await a.ask.flood()
    await sim.sleep(1_000)
    expect(sim.store.commits - commits).toBeLessThan(6)
  }))

test('an ask whose commit is rejected fails with the reason, and the key goes on without it', () =>
  run(script(), async ({ a }) => {
    await a.ask.add(1)
    rejectCommits(({ state }) => state?.includes('13') === true)
    await expect(a.ask.add(12)).rejects.toMatchObject({ message: expect.stringContaining('over a limit'), ran: 'no' })
    expect(await a.ask.add(1)).toBe(2)
  }))

test('a claim that is rejected fails the waiting asks with the reason, and the next message tries again', () =>
  run(script(), async ({ sim, a }) => {
    const accept = rejectOperations(({ kind }) => kind === 'claim')
    await expect(a.ask.add(1)).rejects.toMatchObject({ message: expect.stringContaining('over a limit'), ran: 'no' })
    accept()
    await sim.sleep(100)
    expect(await a.ask.add(1)).toBe(1)
  }))

test('a key starts again if the reminders of its started hook cannot be read, and they keep their time', () => {
  const started = (ctx: Ctx): void => remind(ctx, 'add', { every: 10_000 }, 10)
  return run(script({}, { started }), async first => {
    await first.a.ask.add(1)
    await first.sim.sleep(5_000)
    const accept = rejectOperations(({ kind }) => kind === 'inbox' && (accept(), true))
    const { sim, a } = await first.restart()
    expect(await a.ask.add(1)).toBe(2)
    await sim.sleep(6_000)
    expect(await a.ask.add(0)).toBe(12)
  })
})

test('a repeated call does not run again because its receipt could not be read', () =>
  run(script(), async ({ a }) => {
    const once = a.with({ idempotencyKey: 'k' })
    await once.ask.add(1)
    const accept = rejectOperations(({ kind }) => kind === 'receipt' && (accept(), true))
    expect([await once.ask.add(1), await a.ask.add(0)]).toEqual([1, 1])
  }))
