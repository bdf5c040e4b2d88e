// Stored tells and reminders: each is a turn of its own, takes effect once, and is kept if it fails.
import { identity, Refusal, wrapper } from '@troupe/actors'
import { forget, persistent, remind, type Reminder, type ReminderOptions } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { groupOf, singleton } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { type AnyKey, type Ctx, forward, run, script } from './script.ts'

const user = identity<{ name: string }>('user')
const [SECOND, HOUR] = [1_000, 3_600_000]
const keyOf = (ctx: Ctx, key: string): AnyKey => groupOf(ctx).at(key)
const send = (ctx: Ctx, method: string, ...args: unknown[]): void => keyOf(ctx, 'b').tell[method]!(...args)
const logOf = async (key: AnyKey): Promise<unknown[]> => (await key.ask.state()).log

describe('stored tells', () => {
  test('arrive once and in order, though the process crashes right after the commit', () =>
    run(
      script({ many: (ctx, count: number) => void Array.from({ length: count }, (_, n) => send(ctx, 'note', n)) }),
      async world => {
        await world.a.ask.add(1)
        const crashed = world.sim.store.crashAt(1, 'after')
        world.a.tell.many(250)
        await crashed
        const { sim, group } = await world.restart()
        await sim.sleep(10 * SECOND)
        sim.store.isDown = true // so only a key that the sweeper has woken can answer
        expect(await logOf(group.at('b'))).toEqual(Array.from({ length: 250 }, (_, n) => n))
        sim.store.isDown = false
      },
    ))

  test('have their own caller, and are told, whoever wakes the key', () =>
    run(
      script({
        pass: ctx => keyOf(ctx, 'b').with({ caller: ctx.caller }).tell.who(),
        forward: ctx => forward(ctx, keyOf(ctx, 'b'), 'who'),
        send,
        who: ctx => void ctx.state.log.push(ctx.caller?.who ?? 'nobody'),
      }),
      async ({ sim, a, group }) => {
        const ann = a.with({ caller: user({ name: 'ann' }) })
        ann.tell.pass()
        ann.tell.send('who')
        ann.tell.forward()
        await sim.sleep(SECOND)
        expect(await logOf(group.at('b').with({ caller: user({ name: 'bob' }) }))).toEqual([
          { name: 'ann' },
          'nobody',
          { name: 'ann' },
        ])
      },
    ))

  test('a tell whose handler throws is retried after 1, 2 and 4 s while later ones wait, and a refused tell is not retried', async () => {
    const tries: number[] = []
    let refusals = 0
    const b = script({
      send,
      flaky(ctx) {
        ctx.state.log.push('flaky')
        if (tries.push(ctx.now()) < 4) throw new Error('broken')
      },
      refuse() {
        throw new Refusal(`no ${++refusals}`)
      },
    })
    await run(b, async ({ sim, a, group, faults }) => {
      await Promise.all([a.ask.send('flaky'), a.ask.send('refuse'), a.ask.send('note', 'later')])
      await sim.sleep(60 * SECOND)
      expect(tries.slice(1).map((at, n) => Math.round((at - tries[n]!) / SECOND))).toEqual([1, 2, 4])
      expect([await logOf(group.at('b')), refusals, faults]).toEqual([
        ['flaky', 'later'],
        1,
        Array(3).fill('flaky: broken'),
      ])
    })
  })

  test('one that a wrapper refuses is kept, and a group that gets a wrapper keeps its state', () =>
    run(script({ send }), async first => {
      const limited = wrapper(import.meta, {
        name: 'limited',
        state: () => ({ next: 0 }),
        around(ctx, call, next) {
          if (call.method !== 'note') return next(call)
          if (ctx.now() < ctx.state.next) throw new Refusal('too-often')
          ctx.state.next = ctx.now() + 5 * SECOND
          return next(call)
        },
      })
      await first.group.at('b').ask.note('bare')
      const { sim, a, group } = await first.restart(limited(script({ send })))
      const warnings: string[] = []
      sim.on('log', ({ text }) => warnings.push(text))
      await Promise.all([a.ask.send('note', 1), a.ask.send('note', 2)])
      await sim.sleep(20 * SECOND)
      expect(await logOf(group.at('b'))).toEqual(['bare', 1, 2])
      expect(warnings[0]).toContain("tell for 'note' was refused by a wrapper")
    }))

  test('one for a handler that is missing waits for code that has it', () =>
    run(script({ send }), async world => {
      await world.a.ask.send('newer')
      await world.sim.sleep(5 * SECOND)
      const { sim, group } = await world.restart(script({ newer: ctx => void ctx.state.log.push('done') }))
      await sim.sleep(20 * SECOND)
      expect(await logOf(group.at('b'))).toEqual(['done'])
    }))

  test('one whose turn overruns its deadline is kept, too', async () => {
    let sleep: (ms: number) => Promise<void>
    let tries = 0
    const slow = async (ctx: Ctx): Promise<void> => {
      ctx.state.count++
      if (tries++ === 0) await sleep(SECOND)
    }
    await run(script({ send, slow }, { options: { slow: { deadline: 100 } } }), async ({ sim, a, group }) => {
      sleep = ms => sim.sleep(ms)
      await a.ask.send('slow')
      await sim.sleep(10 * SECOND)
      expect([tries, (await group.at('b').ask.state()).count]).toEqual([2, 1])
    })
  })

  test('slow ones do not keep an ask waiting until all are done', async () => {
    let sleep: (ms: number) => Promise<void>
    const b = script({
      many: ctx => void Array.from({ length: 50 }, () => send(ctx, 'slow')),
      slow: async ctx => (await sleep(SECOND), ctx.state.count++),
    })
    await run(b, async ({ sim, a, group }) => {
      sleep = ms => sim.sleep(ms)
      await a.ask.many()
      await sim.sleep(2 * SECOND)
      expect((await group.at('b').ask.state()).count).toBeLessThan(5)
      await sim.sleep(60 * SECOND)
      expect((await group.at('b').ask.state()).count).toBe(50)
    })
  })
})

describe('reminders', () => {
  const handlers = {
    set: (ctx: Ctx, when: ReminderOptions, label = 'x') => remind(ctx, 'ring', when, label),
    ring: (ctx: Ctx, label: string, { times }: Reminder) => void ctx.state.log.push({ label, times, at: ctx.now() }),
    now: (ctx: Ctx) => ctx.now(),
    forget,
  }
  const b = script(handlers)
  const calls = async (key: AnyKey) => (await logOf(key)) as { label: string; times: number[]; at: number }[]

  test('there is one for each handler and id, and it wakes its key after a restart', () =>
    run(b, async world => {
      const { a } = world
      await Promise.all([
        a.ask.set({ in: HOUR }, 'replaced'),
        a.ask.set({ in: 2 * HOUR }, 'kept'),
        a.ask.set({ in: HOUR, id: 'one' }, 'one'),
        a.ask.set({ in: HOUR, id: 2 }, 'cancelled'),
        a.ask.set({ id: 2, cancel: true }),
      ])
      const next = await world.restart()
      await next.sim.sleep(5 * HOUR)
      const rung = await calls(next.a)
      expect(rung.map(({ label }) => label)).toEqual(['one', 'kept'])
      for (const { at, times } of rung) expect(at - times[0]!).toSatisfy((late: number) => late >= 0 && late < SECOND)
    }))

  test('the same rule keeps its time, even if each start and each turn sets it again', () =>
    run(
      script(handlers, { started: (ctx: Ctx) => remind(ctx, 'ring', { every: HOUR }, `at ${ctx.now()}`) }),
      async ({ sim, a }) => {
        for (let n = 0; n < 7; n++) await a.ask.set({ every: HOUR }).then(() => sim.sleep(0.5 * HOUR))
        const times = (await calls(a)).flatMap(call => call.times)
        expect(times.map(time => time - times[0]!)).toEqual([0, HOUR, 2 * HOUR])
      },
    ))

  test('a month of a singleton takes few steps, and it starts again when it has stopped', async () => {
    let starts = 0
    const nightly = script(handlers, {
      started: (ctx: Ctx) => (starts++, remind(ctx, 'ring', { cron: '0 12 * * *', zone: 'UTC' }, 'x')),
    })
    const month = async (sim: Simulation): Promise<void> => {
      const clock = (await sim.spawn(singleton(persistent(nightly)))) as AnyKey
      await sim.sleep(30 * 24 * HOUR)
      await clock.stop()
      await sim.sleep(3 * SECOND)
      expect([starts, (await calls(clock)).length]).toEqual([2, 30])
    }
    await simulate(1, month, { steps: 10_000 })
  })

  test('one for an unknown handler, or after forget, is refused', () =>
    run(
      script({
        ...handlers,
        typo: ctx => remind(ctx, 'rnig', { in: 1 }),
        late: ctx => (forget(ctx), remind(ctx, 'add', { in: 1 })),
      }),
      async ({ a }) => {
        await expect(a.ask.typo()).rejects.toThrow("remind: there is no handler 'rnig'")
        await expect(a.ask.late()).rejects.toThrow('forget deletes all that this turn writes')
      },
    ))

  test('missed times come in one call', () =>
    run(b, async world => {
      await world.a.ask.set({ every: HOUR })
      const down = world.sim.restart()
      await down.sleep(3.5 * HOUR)
      const { sim, a } = await world.restart()
      await sim.sleep(HOUR)
      expect((await calls(a)).map(({ times }) => times.length)).toEqual([3, 1])
    }))

  test('one that is due but not yet handled ends with null, and with forget', async () => {
    for (const end of [(ctx: Ctx) => remind(ctx, 'ring', null), forget]) {
      const set = (ctx: Ctx): void => (remind(ctx, 'end', { at: 1 }), remind(ctx, 'ring', { at: 2 }, 'x'))
      await run(script({ ...handlers, set, end }), async ({ sim, a }) => {
        await a.ask.set()
        await sim.sleep(20 * SECOND)
        expect(await calls(a)).toEqual([])
      })
    }
  })

  test('one that fails keeps its time, and what it has set is taken back', async () => {
    let tries = 0
    const ring = (ctx: Ctx, label: string, reminder: Reminder): void => {
      handlers.ring(ctx, label, reminder)
      if (tries++ > 0) return
      remind(ctx, 'ring', null)
      throw new Error('broken')
    }
    await run(script({ ...handlers, ring }), async ({ sim, a }) => {
      await a.ask.set({ every: 10 * SECOND })
      await sim.sleep(25 * SECOND)
      const [first, second] = (await calls(a)).flatMap(call => call.times)
      expect([tries, second! - first!]).toEqual([3, 10 * SECOND])
    })
  })
})
