// A turn that times out is taken back. The key keeps its mailbox, and what earlier calls have set.
import { after, behavior, event, type Ref, select, thread, type Timer } from '@troupe/actors'
import { beforeEach, describe, expect, test } from 'vitest'
import { type AnyKey, type Ctx, outcome, run, script, witnessOf } from './script.ts'

const news = event<number>('news')
const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n)
const forever = (): Promise<never> => new Promise(() => {})
const publisher = script({ emit: (ctx, n: number) => news.emit(ctx, n) }, {}, 'publisher')

let heard: unknown[] = []
beforeEach(() => void (heard = []))

const follow = (ctx: Ctx, source: AnyKey): void => news.follow(ctx, source, 'note')
const handlers = {
  follow,
  after: (ctx: Ctx, ms: number, ...call: [string, ...unknown[]]) => void (ctx.state.held = ctx.after(ms, ...call)),
  every: (ctx: Ctx, ms: number, ...call: [string, ...unknown[]]) => void (ctx.state.held = ctx.every(ms, ...call)),
  cancel: (ctx: Ctx) => ctx.cancel(ctx.state.held as Timer),
  report: (_ctx: Ctx, witness: AnyKey, what: unknown) => witness.tell.hear(what),
  hang: forever,
  hangInRead: forever,
  setAndHang(ctx: Ctx, source: AnyKey) {
    ctx.state.count = 100
    ctx.cancel(ctx.state.held as Timer)
    ctx.after(2_000, 'note', 'of the expired turn')
    follow(ctx, source)
    return forever()
  },
}
const limited = { deadline: 1_000 }
const options = { hang: limited, setAndHang: limited, hangInRead: { ...limited, readonly: true } }
const key = script(handlers, { options })

describe.each(['hang', 'hangInRead'])("after a persistent actor's handler %s times out", hang => {
  test('timers that earlier calls have set still fire once, without a new call, and can send through their refs', () =>
    run(key, async ({ sim, a }) => {
      const witness = await sim.spawn(witnessOf(heard))
      for (const ms of [500, 1_500, 100_000]) await a.ask.after(ms, 'report', witness, ms)
      for (const _ of upTo(3)) a.tell[hang]()
      await sim.sleep(200_000)
      expect(heard).toEqual([500, 1_500, 100_000])
    }))

  test('an interval goes on until its handle in the state cancels it', () =>
    run(key, async ({ sim, a }) => {
      await a.ask.every(700, 'add', 1)
      a.tell[hang]()
      await sim.sleep(7_300)
      await a.ask.cancel()
      await sim.sleep(7_000)
      expect((await a.ask.state()).count).toBe(9)
    }))

  test('a subscription gets each event once and in order, also those from during the turn', () =>
    run(key, async ({ sim, a }) => {
      const source = (await sim.spawn(publisher)) as unknown as AnyKey
      await a.ask.follow(source)
      for (const n of upTo(600)) {
        if (n % 200 === 5) a.tell[hang]()
        source.tell.emit(n)
        if (n % 3 === 0) await sim.sleep(20)
      }
      await sim.sleep(5_000)
      expect((await a.ask.state()).log).toEqual(upTo(600))
    }))

  test('a pending stop() first handles the rest of the mailbox, ahead of later messages', () =>
    run(key, async ({ sim, a }) => {
      await a.ask.after(10_000, 'note', 'ends with the stop')
      for (const n of upTo(10)) {
        if (n % 5 === 0) a.tell[hang]()
        a.tell.note(n)
      }
      const stopped = a.stop()
      a.tell.note(10)
      await stopped
      await sim.sleep(20_000)
      expect((await a.ask.state()).log).toEqual(upTo(11))
    }))
})

test('a turn that times out is rolled back, with the timers that it has set or cancelled', () =>
  run(key, async ({ sim, a }) => {
    const source = (await sim.spawn(publisher)) as unknown as AnyKey
    await a.ask.after(3_000, 'note', 'earlier')
    expect(await outcome(a.ask.setAndHang(source))).toBe('turn-expired, ran: unknown')
    await source.ask.emit(1)
    await sim.sleep(5_000)
    expect(await a.ask.state()).toMatchObject({ count: 0, log: ['earlier'] })
  }))

test("a handler that has timed out can send nothing, while the key's next activation runs the earlier timers", () => {
  async function late(_ctx: Ctx, witness: AnyKey): Promise<void> {
    await select({ late: after(2_000) })
    witness.tell.hear('late')
  }
  return run(script({ ...handlers, late }, { options: { late: limited } }), async ({ sim, a }) => {
    const witness = await sim.spawn(witnessOf(heard))
    await a.ask.after(3_000, 'report', witness, 'timer')
    a.tell.late(witness)
    await sim.sleep(5_000)
    expect(heard).toEqual(['timer'])
  })
})

test('after a timeout, the started hook duplicates neither its own timer nor one that it sets again from the state', () => {
  function started(ctx: Ctx): void {
    ctx.after(4_000, 'add', 1)
    if (typeof ctx.state.held === 'number') ctx.after(ctx.state.held - ctx.now(), 'note', 'due')
  }
  function plan(ctx: Ctx): void {
    ctx.state.held = ctx.now() + 3_000
    ctx.after(3_000, 'note', 'due')
  }
  return run(script({ ...handlers, plan }, { options, started }), async ({ sim, a }) => {
    await a.ask.plan()
    a.tell.hang()
    await sim.sleep(10_000)
    expect(await a.ask.state()).toMatchObject({ count: 1, log: ['due'] })
  })
})

test('a persistent key still handles messages although each turn of its interval timer times out', () =>
  run(key, async ({ sim, a }) => {
    await a.ask.every(50, 'hang')
    await sim.sleep(2_500)
    expect(await a.ask.add(1)).toBe(1)
    await a.ask.cancel()
  }))

describe.each([0, 1])('a timeout ends no work of earlier calls, with children on thread %i', at => {
  const tally = behavior(import.meta, {
    name: `tally${at}`,
    state: () => ({ count: 0 }),
    handlers: { add: ctx => select({ late: after(100) }).then(() => void heard.push(++ctx.state.count)) },
  })
  type Tally = Ref<typeof tally>
  const hire = (ctx: Ctx): Tally => ctx.spawn(tally, undefined, { on: thread(at) })

  test.each(['hang', 'hangInRead'])('a child keeps its mailbox and state through %s, and ends with the key', hang =>
    run(script({ ...handlers, hire }, { options }), async ({ sim, a }) => {
      const child = (await a.ask.hire()) as Tally
      for (const _ of upTo(2)) a.tell[hang]()
      for (const _ of upTo(40)) child.tell.add()
      await sim.sleep(5_000)
      expect(heard).toEqual(upTo(41).slice(1))
      await a.stop()
      await expect(child.ask.add()).rejects.toMatchObject({ code: 'stopped' })
    }),
  )
  test("a child that the started hook has spawned handles its messages before the hook's next run replaces it", () => {
    function started(ctx: Ctx): void {
      if (ctx.state.count++ > 0) return
      const child = hire(ctx)
      for (const _ of upTo(40)) child.tell.add()
    }
    return run(script(handlers, { options, started }), async ({ sim, a }) => {
      a.tell.hang()
      await sim.sleep(6_000)
      expect(heard).toHaveLength(40)
    })
  })
  test.each(['hang', 'hangInRead'])('ctx.watch and ctx.pipe still deliver after %s times out', hang => {
    function plan(ctx: Ctx, other: Tally): void {
      ctx.watch(other, 'note', 'watch')
      ctx.pipe(select({ late: after(2_000) }), 'note', 'pipe')
    }
    const note = (_ctx: Ctx, what: string): void => void heard.push(what)
    return run(script({ ...handlers, plan, note }, { options }), async ({ sim, a }) => {
      const other = await sim.spawn(tally, undefined, { on: thread(at) })
      await a.ask.plan(other)
      a.tell[hang]()
      await sim.sleep(3_000)
      await other.stop()
      await sim.sleep(1_000)
      expect(heard).toEqual(['pipe', 'watch'])
    })
  })
})
