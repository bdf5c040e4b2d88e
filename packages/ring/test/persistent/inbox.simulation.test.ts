// When stored tells, reminders and events are handled, and what an operator can do about one that fails.
import { event, Refusal, wrapper } from '@troupe/actors'
import { remind, type Reminder, type ReminderOptions } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { type Activation, activationOf, discardFailing } from '../../../actors/test/fixtures/activation-access.ts'
import { storeOf } from '../../../actors/test/fixtures/store-access.ts'
import { type AnyKey, type Ctx, outcome, run, script, type World } from './script.ts'

let sleep: (ms: number) => Promise<void>
let activation: Activation
/** What handlers have seen, also in turns that were taken back. */
let seen: unknown[]

const handlers = {
  send: (_ctx: Ctx, to: AnyKey, method: string, ...args: unknown[]) => to.tell[method](...args),
  remind: (ctx: Ctx, method: string, when: ReminderOptions, ...args: unknown[]) => remind(ctx, method, when, ...args),
  see: (_ctx: Ctx, what: unknown) => void seen.push(what),
  slow: (_ctx: Ctx, ms: number) => sleep(ms),
  async fail(ctx: Ctx, ms: number): Promise<never> {
    activation = activationOf(ctx)
    seen.push('fail')
    await sleep(ms)
    throw new Error('broken')
  },
}

async function scene(body: (world: World & { b: AnyKey }) => Promise<void>, more = {}, rest = {}): Promise<void> {
  seen = []
  await run(script({ ...handlers, ...more }, rest), world => {
    sleep = ms => world.sim.sleep(ms)
    return body({ ...world, b: world.group.at('b') })
  })
}
const storedMessages = async (sim: Simulation) => (await storeOf(sim).messages({ limit: 1_000 })).items

describe('without waiting for a sweep', () => {
  test('a tell arrives, also one that is stored while its receiver handles another', () =>
    scene(async ({ a, b }) => {
      await a.ask.send(b, 'slow', 100)
      await sleep(50)
      await a.ask.send(b, 'see', 1)
      await sleep(100)
      expect(seen).toEqual([1])
    }))

  test('a reminder that is due soon fires, also if its rule is set again', () =>
    scene(async ({ a }) => {
      for (let round = 1; round <= 3; round++) {
        await a.ask.remind('see', { every: 100 }, 'old')
        await sleep(70)
        await a.ask.remind('see', { every: 100 }, 'new')
        await sleep(50)
        expect(seen.splice(0)).toEqual(['new'])
        await a.ask.remind('see', null)
      }
    }))
})

test('an ask does not overtake a tell that was stored before it', () =>
  scene(async ({ sim, a, b }) => {
    await b.ask.add(1)
    sim.store.delay = 200
    await a.ask.send(b, 'add', 10)
    await sleep(100) // the wake-up has arrived, and its read is under way
    expect((await b.ask.state()).count).toBe(11)
  }))

describe('a reminder that is due while a turn changes it', () => {
  const change = async (ctx: Ctx, ms: number, when: ReminderOptions): Promise<void> => {
    await sleep(ms)
    remind(ctx, 'see', when, 'new')
  }
  test.each([
    ['is cancelled while it is read', 900, null, []],
    ['is cancelled after it was read', 1_200, null, []],
    ['is put off', 1_200, { in: 60_000 }, []],
    ['gets other arguments', 1_200, { every: 1_000 }, ['new']],
  ])('%s', (_, ms, when, expected) =>
    scene(
      async ({ sim, a }) => {
        await a.ask.add(1)
        sim.store.delay = 200
        await a.ask.remind('see', { every: 1_000 }, 'old')
        await a.ask.change(ms, when)
        await sleep(200)
        expect(seen).toEqual(expected)
      },
      { change },
    ),
  )
})

describe('a stored tell', () => {
  const sendOnce = (_ctx: Ctx, to: AnyKey, idempotencyKey: string): void => to.with({ idempotencyKey }).tell.add(1)

  test('with an idempotency key counts once', () =>
    scene(
      async ({ a, b }) => {
        for (const key of ['k', 'k', 'other']) await a.ask.sendOnce(b, key)
        await sleep(500)
        expect((await b.ask.state()).count).toBe(2)
      },
      { sendOnce },
    ))

  test.each([
    ['a handler that is missing', { method: 'gone', args: [] }, "no handler 'gone'"],
    ['a key that is too long', { method: 'add', args: [1], idempotencyKey: 'k'.repeat(1_000) }, 'an idempotency key'],
  ])('with %s is kept with its error, and later ones pass it', (_, call, error) =>
    scene(async ({ sim }) => {
      const bodies = [call, { method: 'see', args: [1] }]
      const tells = bodies.map(body => ({ group: 'script', key: 'a', body: JSON.stringify(body) }))
      await storeOf(sim).send({ kind: 'commit', group: 'sender', key: 'a', epoch: 0, tells })
      await sleep(10_000)
      expect([seen, await storedMessages(sim)]).toMatchObject([[1], [{ error: expect.stringContaining(error) }]])
    }),
  )

  test('that a wrapper refuses is tried again after a pause', () => {
    const closed = wrapper(import.meta, {
      name: 'closed',
      state: () => 0,
      around(_ctx, call, next) {
        if (call.method === 'add') throw new Refusal('closed')
        return next(call)
      },
    })
    return run(closed(script(handlers)), async ({ sim, a, group }) => {
      await a.ask.send(group.at('b'), 'add', 1)
      await sim.sleep(2_000)
      expect(await storedMessages(sim)).toMatchObject([{ tries: 2 }])
    })
  })
})

describe('discarding', () => {
  test('ends the attempts of a failing message, and skips one time of a rule', () =>
    scene(async ({ sim, a }) => {
      await a.ask.remind('fail', { every: 60_000 }, 1)
      const [{ due }] = (await storedMessages(sim)) as unknown as [{ due: number }]
      await sleep(60_500)
      expect(await discardFailing(activation, 'fail')).toEqual({ nextAt: due + 60_000 })
      expect(await discardFailing(activation, 'fail')).toBe('not-failing')
      await sleep(30_000)
      expect(seen).toEqual(['fail'])
    }))

  test('gives up while an attempt is under way', () =>
    scene(async ({ a }) => {
      await a.ask.remind('fail', { in: 0 }, 5_000)
      await sleep(6_500)
      expect(await discardFailing(activation, 'fail')).toBe('busy')
    }))

  test('does not claim a message whose next attempt has succeeded meanwhile', () => {
    const failOnce = (ctx: Ctx): unknown => seen.length === 0 && handlers.fail(ctx, 0)
    return scene(
      async ({ sim, a }) => {
        await a.ask.remind('failOnce', { in: 0 })
        await sleep(100)
        sim.store.delay = 1_200
        const discarded = discardFailing(activation, 'failOnce')
        await sleep(700)
        sim.store.delay = 0
        expect(await discarded).toBe('not-failing')
      },
      { failOnce },
    )
  })
})

describe('durable events', () => {
  // In a simulation, jetstream takes no events. test/persistent/persistent.threads.test.ts has a real server.
  let publish: () => Promise<unknown>
  const stream = { tellOnce: (_sender: string, number: number) => (seen.push(number), publish()) }
  const paid = event('paid', { durable: { '~takes': () => stream } as never })
  const pay = (ctx: Ctx, count: number): void => {
    for (let n = 0; n < count; n++) paid.emit(ctx)
  }

  test('are published once and in order, right after their commit, and then deleted', () =>
    scene(
      async ({ sim, a }) => {
        publish = () => sleep(50)
        await a.ask.pay(1)
        await Promise.all([a.ask.pay(1), a.ask.pay(1), a.ask.pay(297)])
        await sleep(600)
        expect(seen).toEqual([...new Set(seen as number[])].toSorted((x, y) => x - y))
        expect([seen.length, await storedMessages(sim)]).toEqual([300, []])
      },
      { pay },
    ))

  test('are tried again under the same number', () =>
    scene(
      async ({ sim, a }) => {
        publish = () => (seen.length === 1 ? Promise.reject(new Error('down')) : sleep(1))
        await a.ask.pay(1)
        await sleep(2_000)
        expect([seen, await storedMessages(sim)]).toEqual([[seen[0], seen[0]], []])
      },
      { pay },
    ))

  test('do not count as discarded if the next attempt has succeeded meanwhile', () =>
    scene(
      async ({ sim, a }) => {
        publish = () => (seen.length === 1 ? Promise.reject(new Error('down')) : sleep(1))
        await a.ask.pay(1)
        await sleep(100)
        const { name } = (await storedMessages(sim))[0]!
        sim.store.delay = 1_200
        const discarded = discardFailing(activation, name)
        await sleep(700)
        sim.store.delay = 0
        expect(await discarded).toBe('not-failing')
      },
      { pay: (ctx: Ctx) => ((activation = activationOf(ctx)), pay(ctx, 1)) },
    ))

  test('are left to the next start if their key stops, which counts as no failure', () =>
    scene(
      async ({ sim, a }) => {
        const logs: string[] = []
        sim.on('log', ({ text }) => logs.push(text))
        publish = () => sleep(500).then(() => (seen.length === 1 ? Promise.reject(new Error('down')) : undefined))
        await a.ask.pay(1)
        await sleep(100)
        await a.stop()
        await sleep(10_000)
        expect([seen, logs, await storedMessages(sim)]).toEqual([[seen[0], seen[0]], [], []])
      },
      { pay },
    ))

  test('are kept while the program does not declare them', () =>
    scene(async ({ sim }) => {
      await storeOf(sim).send({ kind: 'commit', group: 'script', key: 'a', epoch: 0, events: ['{"event":"gone"}'] })
      await sleep(10_000)
      expect((await storedMessages(sim))[0]?.error).toContain("declares no durable event 'gone'")
    }))

  test('a reader takes back only the event whose handler fails', () => {
    const read = async (ctx: Ctx, to: AnyKey): Promise<void> => {
      for (const n of [1, 10, 100]) {
        const takeBack = activationOf(ctx).savepoint()
        ctx.state.count += n
        to.tell.see(n)
        if (n === 10) takeBack()
      }
    }
    return scene(
      async ({ a, b }) => {
        await a.ask.read(b)
        await sleep(500)
        expect([(await a.ask.state()).count, seen]).toEqual([101, [1, 100]])
      },
      { read },
    )
  })
})

describe('a call with a key, as a door sends it', () => {
  const once = (to: AnyKey, key: object, ...call: unknown[]): Promise<unknown> =>
    outcome((to as any).askUnknown('~once', [{ key: 'k', ...key }, ...call]))

  test.each<[string, object[], unknown[]]>([
    ['is refused with other arguments', [{ digest: 'x' }, { digest: 'y' }], [1, 'idempotency-key-reused, ran: no']],
    ['is in doubt if its receipt may have expired', [{ age: 2_000, keepMs: 1_000 }], ['in-doubt, ran: unknown']],
    ['ignores receipts if none is kept', [{}, { keepMs: 0 }], [1, 2]],
    ['keeps no reply of a tell', [{ isTell: true }, { isTell: true }], [expect.toBeOneOf([1, undefined]), undefined]],
  ])('%s', (_, keys, expected) =>
    scene(async ({ a }) => {
      const answers: unknown[] = []
      for (const key of keys) answers.push(await once(a, key, 'add', 1))
      expect(answers).toEqual(expected)
    }),
  )

  test('takes one commit, reads fresh state, and is refused without a handler', () =>
    scene(async ({ sim, a }) => {
      await once(a, {}, 'state')
      await once(a, {}, 'add', 1)
      expect([await once(a, {}, 'state'), sim.store.commits]).toEqual([{ count: 1, log: [] }, 1])
      expect(await once(a, {}, 'gone')).toBe('unknown-method, ran: no')
    }))

  test('is a dead letter and no fault if it is told, and has no handler', () =>
    scene(async ({ sim, a, faults }) => {
      sim.on('deadLetter', ({ method }) => seen.push(method))
      ;(a as any).tellUnknown('~once', [{ key: 'k' }, 'gone'])
      expect([await a.ask.add(1), await sleep(100).then(() => seen), faults]).toEqual([1, ['gone'], []])
    }))

  test.each([[[5]], [[null, 'add', 1]]])('fails alone if it is malformed: %j', args =>
    scene(async ({ a }) => {
      const answers = [outcome((a as any).askUnknown('~once', args)), once(a, {}, 'add', 1)]
      expect(await Promise.all(answers)).toEqual([expect.stringContaining(', ran: '), 1])
    }),
  )

  test('runs once if it is repeated while its commit waits behind another', () =>
    scene(async ({ sim, a }) => {
      await a.ask.add(1)
      sim.store.delay = 200
      a.tell.add(1)
      await sleep(50)
      expect(await Promise.all([once(a, {}, 'add', 1), once(a, {}, 'add', 1)])).toEqual([3, 3])
    }))
})

describe('a started hook that meets a stored reminder', () => {
  const HOUR = 3_600_000
  const hourly = (ctx: Ctx): void => remind(ctx, 'see', { every: HOUR })
  const cancel = (ctx: Ctx): void => remind(ctx, 'see', null)

  test.each<[string, (ctx: Ctx) => void, number[]]>([
    ['keeps its time with the same rule', hourly, [1]],
    ['counts a new period from its last time', ctx => remind(ctx, 'see', { every: 2 * HOUR }), [2]],
    ['cancels it', cancel, []],
    ['begins it again after cancelling it', ctx => (cancel(ctx), hourly(ctx)), [1.5]],
  ])('%s', (_, started, hours) =>
    scene(
      async first => {
        await first.a.ask.add(1)
        const setAt = (await storedMessages(first.sim))[0]!.due - HOUR
        await sleep(HOUR / 2)
        const { sim, a } = await first.restart(script(handlers, { started }))
        const logs: unknown[] = []
        sim.on('log', line => logs.push(line))
        await a.ask.add(1)
        const dues = (await storedMessages(sim)).map(({ due }) => Math.round((due - setAt) / 60_000) / 60)
        expect([dues, logs]).toEqual([hours, []])
      },
      {},
      { started: hourly },
    ),
  )

  test('cancels it although it is due', () =>
    scene(
      async first => {
        await first.a.ask.add(1)
        await first.sim.restart().sleep(2 * HOUR)
        const { sim } = await first.restart(script(handlers, { started: cancel }))
        sim.on('log', ({ text }) => seen.push(text))
        await sim.sleep(10_000)
        expect([seen, await storedMessages(sim)]).toEqual([[], []])
      },
      {},
      { started: hourly },
    ))
})

test('a key that wakes handles its stored tells before the call that has woken it', () =>
  scene(async ({ sim, a }) => {
    const tells = [1, 2].map(() => ({ group: 'script', key: 'a', body: '{"method":"add","args":[1]}' }))
    await storeOf(sim).send({ kind: 'commit', group: 'sender', key: 'a', epoch: 0, tells })
    expect((await a.ask.state()).count).toBe(2)
  }))

test('a stored key wakes without a commit, though its started hook cancels a reminder', () =>
  scene(
    async ({ sim, a }) => {
      await a.ask.add(1)
      const { commits } = sim.store
      await sleep(180_000)
      await a.ask.state()
      expect(sim.store.commits).toBe(commits)
    },
    {},
    { started: (ctx: Ctx) => remind(ctx, 'see', null) },
  ))

test('an overdue time of an old rule survives a handler that sets the new rule again', () => {
  const HOUR = 3_600_000
  let isClosed = true
  const bill = (_ctx: Ctx, { times }: Reminder): void => {
    if (isClosed) throw new Error('the bank is closed')
    seen.push(...times)
  }
  const every = (ms: number) => ({ started: (ctx: Ctx) => remind(ctx, 'bill', { every: ms }) })
  return scene(
    async first => {
      await first.a.ask.add(1)
      await first.sim.restart().sleep(3.5 * HOUR)
      const { sim, a } = await first.restart(script({ ...handlers, bill }, every(24 * HOUR)))
      await a.ask.remind('bill', { every: 24 * HOUR })
      isClosed = false
      await sim.sleep(10_000)
      expect(seen).toHaveLength(3)
    },
    { bill },
    every(HOUR),
  )
})
