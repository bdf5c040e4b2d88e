// Transactions over several actors, while nothing is lost.
import { behavior, event, identity, Refusal, wrapper } from '@troupe/actors'
import { forget, keysOf, persistent, remind, rows, transaction } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { activationOf } from '../../../actors/test/fixtures/activation-access.ts'
import { gatewayTo } from '../../../actors/test/fixtures/follower.ts'
import { account, balances, type Bank, inside, transfer, withBank } from './bank.ts'
import { type AnyKey, type Ctx, forward, open, outcome, witnessOf } from './script.ts'

const broken = (): never => {
  throw new Error('broken')
}
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)

test('it stores all actors in one commit, and each call counts', () =>
  withBank(async ({ sim, both, restart }) => {
    const before = sim.store.commits
    expect(await both((a, b) => Promise.all([a.ask.take(2), b.ask.add(5), a.ask.take(3)]))).toEqual([97, 106, 94])
    expect(sim.store.commits).toBe(before + 1)
    const { a, group } = await restart()
    expect(await balances(a, group.at('b'))).toEqual([94, 106])
  }))

test('its parameters have the types of their refs, which may be of several groups, or name an actor twice', () =>
  withBank(async ({ sim, a }) => {
    const seat = behavior(import.meta, {
      name: 'seat',
      state: () => ({ names: [] as string[] }),
      handlers: { reserve: (ctx, names: string[]) => (ctx.state.names = names).join() },
    })
    const seats = await sim.spawn(sharded(persistent(seat), { shards: 1 }))
    const result = await transaction(sim, [a, seats.at('a'), a], async (first, held, again) => {
      expectTypeOf(held.ask).toEqualTypeOf<{ readonly reserve: (names: string[]) => Promise<string> }>()
      expect([held.id, await first.ask.take(1), await again.ask.take(1)]).toEqual(['seat/a', 99, 98])
      const names = ['ann']
      const reserved = held.ask.reserve(names)
      names.push('too late')
      return await reserved
    })
    expectTypeOf(result).toEqualTypeOf<string>()
    expect(result).toBe('ann')
  }))

test('it takes 100 new keys, and lists only those that it has changed', () =>
  withBank(async ({ sim, group }) => {
    const refs = range(100).map(n => group.at(`k${n}`))
    await transaction(sim, refs, (...all) => all[7]!.ask.add(1), { deadline: 20_000 })
    expect((await Array.fromAsync(keysOf(group))).map(({ key }) => key)).toEqual(['a', 'b', 'k7'])
  }))

test('it may catch a refusal', () =>
  withBank(async ({ a, b, both }) => {
    expect(await both(x => x.ask.take(500).catch((error: Refusal) => error.data))).toBe(99)
    expect(await balances(a, b)).toEqual([99, 101])
  }))

describe('nothing is stored, and the next transaction follows at once, after', () => {
  type More = (bank: Bank) => Parameters<Bank['both']>[0]
  const caught = (call: Promise<unknown>): Promise<unknown> => call.catch(() => {})
  const notRun = (): Promise<never> => Promise.reject(new Refusal('busy', 0, { ran: 'no' }))
  const cases: [string, More, RegExp][] = [
    ['a refusal', () => a => a.ask.take(500), /^refused: poor/],
    ['an error of the function', () => broken, /^broken/],
    ['a fault that is caught', () => a => caught(inside(a, broken)), /^[^:]*run threw: broken/],
    ['a caught refusal that says "not run"', () => a => caught(inside(a, notRun)), /busy/],
    ['an unknown handler', () => a => caught(a.ask.missing()), /has no method 'missing'/],
    ['an argument that is not sendable', () => a => caught(a.ask.note(broken)), /arguments\[0\] is a function/],
    ['a reply that is not sendable', () => a => inside(a, () => broken), /the reply of script\/a.run: value is a f/],
    ['a state that is not storable', () => a => inside(a, ctx => void (ctx.state.held = broken)), /cannot be stored/],
    ['a call that is not awaited', () => a => void a.ask.take(500), /await each call/],
    ['ctx.later', () => a => inside(a, ctx => ctx.later()), /do not work in a transaction/],
    ['ctx.forward', bank => a => inside(a, (ctx, to) => forward(ctx, to, 'add', 1), bank.b), /do not work in a t/],
    ['a call behind forget', () => a => inside(a, forget).then(() => a.ask.add(1)), /forget deletes all/],
    ['an ask through an outside ref', bank => () => bank.b.ask.add(1), /wait for its own transaction/],
    ["a handler's ask of a held actor", bank => a => inside(a, (_, to) => to.ask.add(1), bank.b), /its own transac/],
    ['a nested transaction', bank => () => transaction(bank.sim, [bank.group.at('c')], () => {}), /do not nest/],
  ]
  test.each(cases)('%s', (_name, more, message) =>
    withBank(async bank => {
      const { sim, a, b, both } = bank
      await expect(both(more(bank))).rejects.toThrow(message)
      expect(await transfer(sim, a, b, 10, { deadline: 900 })).toBe(90)
      expect(await balances(a, b)).toEqual([90, 110])
    }),
  )
})

describe('as in one turn', () => {
  test.each([true, false])('rows, reminders, tells and timers go with it (stored: %s)', isStored =>
    withBank(async ({ sim, a, group, both }) => {
      const heard: unknown[] = []
      const witness = await sim.spawn(witnessOf(heard))
      const everything = (ctx: Ctx, other: AnyKey, plain: AnyKey): void => {
        rows(ctx, 'lines').set(1, 'row')
        remind(ctx, 'add', { in: 10 }, 1_000)
        ctx.after(10, 'add', 10_000)
        other.tell.add(5)
        plain.tell.hear('told')
      }
      const row = (ctx: Ctx): unknown => rows(ctx, 'lines').get(1)
      let during: unknown
      await both(async x => {
        await inside(x, everything, group.at('c'), witness)
        await sim.sleep(500)
        during = [await inside(x, row), [...heard], await balances(group.at('c'))]
        if (!isStored) broken()
      }).catch(() => {})
      await sim.sleep(500)
      expect(during).toEqual(['row', [], [0]])
      const after = [await inside(a, row), heard, await balances(a, group.at('c'))]
      expect(after).toEqual(isStored ? ['row', ['told'], [11_099, 5]] : [undefined, [], [100, 0]])
    }),
  )

  test('subscribers get only the events of one that is stored', () =>
    withBank(async ({ sim, a, both }) => {
      const heard: string[] = []
      const said = event<string>('said')
      said.on(sim, a, text => heard.push(text))
      await sim.sleep(100)
      await outcome(both(x => inside(x, ctx => said.emit(ctx, 'taken back')).then(broken)))
      await both(x => inside(x, ctx => said.emit(ctx, 'stored')))
      await sim.sleep(100)
      expect(heard).toEqual(['stored'])
    }))

  test('a live answer is asked for again after the commit', () =>
    withBank(async ({ sim, a, both }) => {
      const { following, heard } = gatewayTo(sim, a)
      await sim.sleep(200).then(() => following.arm())
      await sim.sleep(200).then(() => heard.splice(0))
      await both(() => sim.sleep(500).then(() => expect(heard).toEqual([])))
      await sim.sleep(200)
      expect(heard).toMatchObject([{ changed: true }])
    }))

  test('a durable event is published once, also while the next transaction is about to commit', () =>
    withBank(async ({ sim, a, b, both }) => {
      let count = 0
      const published = Promise.withResolvers<void>()
      const stream = { tellOnce: () => (count++, published.promise) }
      const paid = event('paid', { durable: { '~takes': () => stream } as never })
      await both(x => inside(x, ctx => paid.emit(ctx)))
      await sim.sleep(200)
      sim.store.delay = 300
      await both(() => published.resolve())
      await sim.sleep(10_000)
      expect([count, await balances(a, b)]).toEqual([1, [98, 102]])
    }))

  test('a handler that computes beyond its deadline fails', () =>
    withBank(
      async ({ both }) => {
        const compute = (ctx: Ctx): void => {
          const { platform } = activationOf(ctx).core
          const now = platform.now.bind(platform)
          platform.now = () => ((platform.now = now), now() + 101)
        }
        expect(await outcome(both(a => inside(a, compute)))).toBe('turn-expired, ran: no')
      },
      account({ options: { run: { deadline: 100 } } }),
    ))

  test('forget deletes its key', () =>
    withBank(async ({ a, b, both, group }) => {
      await both(x => inside(x, forget))
      expect([await Array.fromAsync(keysOf(group)), await balances(a, b)]).toMatchObject([[{ key: 'b' }], [0, 101]])
    }))

  test('wrappers see each call, and handlers their caller', () => {
    const calls: string[] = []
    const user = identity<string>('user')
    const logged = wrapper(import.meta, {
      name: 'logged',
      state: () => undefined,
      around: (_ctx, call, next) => (calls.push(`${call.kind} ${call.method}`), next(call)),
    })
    return withBank(
      async ({ sim, a, b }) => {
        const refs = [a, b.with({ caller: user('bob') })]
        const callers = transaction(
          sim,
          refs,
          (...all) => Promise.all(all.map(x => inside(x, ctx => ctx.caller?.who))),
          {
            caller: user('ann'),
          },
        )
        expect([await callers, calls.slice(2)]).toEqual([
          ['ann', 'bob'],
          ['ask run', 'ask run'],
        ])
      },
      logged(account()) as never,
    )
  })

  test('a readonly handler cannot write', () =>
    withBank(
      ({ both }) => expect(both(a => inside(a, forget))).rejects.toThrow('a readonly handler changes nothing'),
      account({ options: { run: { readonly: true } } }),
    ))

  test("a handler's deadline limits its own call, and no limit of turns the whole", () =>
    withBank(
      async ({ sim, a, b, both }) => {
        await both(x => inside(x, () => {}).then(() => sim.sleep(600_000)), { deadline: Infinity })
        await transaction(sim, [a], () => sim.sleep(600_000), { deadline: Infinity })
        expect(await outcome(both(x => inside(x, () => sim.sleep(9_000))))).toBe('turn-expired, ran: no')
        await sim.sleep(10_000)
        expect(await balances(a, b)).toEqual([99, 101])
      },
      account({ options: { run: { deadline: 100 } } }),
    ))

  test('the work that an earlier call has left running is dropped with it', () =>
    withBank(async ({ sim, a, b, both }) => {
      const leak = (_: Ctx, to: AnyKey): void => void sim.sleep(1_000).then(() => to.tell.add(5))
      await outcome(both(x => inside(x, leak, b).then(() => x.ask.take(500))))
      await sim.sleep(2_000)
      expect(await balances(a, b)).toEqual([100, 100])
    }))
})

describe('beside others', () => {
  test('40 on one pair, in both directions, all succeed, among ordinary calls', () =>
    withBank(async ({ sim, a, b }) => {
      const one = (n: number): unknown => transfer(sim, n % 2 ? a : b, n % 2 ? b : a, 1 + (n % 2), { deadline: 9_000 })
      await Promise.all(range(40).flatMap(n => [one(n), a.ask.add(1)]))
      expect(await balances(a, b)).toEqual([120, 120])
    }))

  test('a handler that asks a held actor ends, however many transactions wait, and each function runs once', () =>
    withBank(async ({ sim, a, b, both }) => {
      let runs = 0
      const asked = inside(b, (_, other) => sim.sleep(300).then(() => other.ask.add(0)), a)
      await Promise.all([asked, ...range(10).map(() => both(() => runs++))])
      expect([await asked, runs, await balances(a, b)]).toEqual([100, 10, [90, 110]])
    }))

  test('it gets an actor whose queue is always long', () =>
    withBank(async ({ sim, a, b }) => {
      const busy = range(3).map(async () => {
        for (const _ of range(8)) await inside(b, () => sim.sleep(700))
      })
      for (const n of range(16)) void sim.sleep(n * 500).then(() => a.tell.note('wants a'))
      expect(await transfer(sim, a, b, 1, { deadline: 8_000 })).toBe(99)
      await Promise.all(busy)
    }))

  test('it keeps its place in a queue while nobody wants its other actors', () =>
    withBank(async ({ sim, a, b }) => {
      const busy = (): Promise<unknown> => inside(b, () => sim.sleep(3_000))
      expect(await Promise.all([busy(), transfer(sim, a, b, 1), sim.sleep(2_000).then(busy)])).toContain(99)
    }))

  test('an overloaded actor goes on committing', () =>
    withBank(async ({ sim, group }) => {
      const busy = group.at('z')
      sim.store.delay = 300
      const buy = (n: number): unknown => outcome(transfer(sim, group.at(`k${n}`), busy, -1, { deadline: 2_000 }))
      const results = await Promise.all(range(100).map(n => sim.sleep(n * 120).then(() => buy(n))))
      // Depending on the schedule, 17 to 20 commit, and 11 to 16 of them do so before their deadline.
      expect(results.filter(result => result === 1).length).toBeGreaterThanOrEqual(10)
      expect((await balances(busy))[0]).toBeLessThanOrEqual(-17)
    }))

  test('its deadline says what it has waited for, and frees the actors', () =>
    withBank(async ({ sim, a, b, both }) => {
      await expect(both(() => sim.sleep(6_000))).rejects.toThrow('waited for its function; nothing is stored')
      const slow = inside(b, () => sim.sleep(2_000))
      await expect(both(broken, { deadline: 500 })).rejects.toThrow('while it waited for script/b')
      await slow
      expect(await balances(a, b)).toEqual([100, 100])
    }))

  test('its signal ends it until the commit is sent', () =>
    withBank(async ({ sim, a, b, both }) => {
      let runs = 0
      const abortedIn = (ms: number): { signal: AbortSignal } => {
        const controller = new AbortController()
        void sim.sleep(ms).then(() => controller.abort())
        return { signal: controller.signal }
      }
      void inside(a, () => sim.sleep(500))
      for (const options of [{ signal: AbortSignal.abort() }, abortedIn(100)])
        expect(await outcome(transaction(sim, [a], () => runs++, options))).toBe('aborted, ran: no')
      expect(await outcome(both(() => sim.sleep(2_000), abortedIn(1_500)))).toBe('aborted, ran: no')
      sim.store.delay = 2_000
      await both(() => {}, abortedIn(1_000))
      expect([runs, await balances(a, b)]).toEqual([0, [99, 101]])
    }))

  test('after its end, its parameters refuse calls, and outside refs take them', () =>
    withBank(async ({ sim, b, both }) => {
      let later: Promise<unknown> | undefined
      const kept = await both(a => ((later = sim.sleep(500).then(() => b.ask.add(0))), a))
      await expect(kept.ask.add(1)).rejects.toThrow('its transaction has ended')
      expect(await later).toBe(101)
    }))
})

describe('under an idempotency key', () => {
  const once = { idempotencyKey: 'once' }

  test('a repeat gets the first result or refusal, at once or after a restart', () =>
    withBank(async ({ sim, a, b, restart }) => {
      expect(await Promise.all([transfer(sim, a, b, 1, once), transfer(sim, a, b, 1, once)])).toEqual([99, 99])
      await outcome(transfer(sim, b, a, 500, { idempotencyKey: 'refused' }))
      await b.ask.add(1_000)
      const next = await restart()
      const [x, y] = [next.a, next.group.at('b')]
      expect(await transfer(next.sim, y, x, 1, once)).toBe(99)
      await expect(transfer(next.sim, y, x, 500, { idempotencyKey: 'refused' })).rejects.toMatchObject({ data: 101 })
      expect(await outcome(transfer(next.sim, x, next.group.at('c'), 1, once))).toBe('idempotency-key-reused, ran: no')
      expect(await balances(x, y)).toEqual([99, 1_101])
    }))

  test('a repeat runs after any other failure, and a refusal without a key costs no commit', () =>
    withBank(async ({ sim, a, b, both }) => {
      const { commits } = sim.store
      await outcome(transfer(sim, a, b, 500))
      await outcome(both(broken, once))
      await outcome(both(() => Promise.reject(new Refusal('busy', 0, { ran: 'no' })), once))
      expect(await outcome(both(() => broken, once))).toBe('not-storable, ran: no')
      expect([sim.store.commits, await transfer(sim, a, b, 1, once)]).toEqual([commits, 99])
    }))
})

test('a plain actor runs one within the deadline of its own ask, unless an actor of it waits for that', () =>
  withBank(async ({ sim, a, b }) => {
    const teller = (await sim.spawn(account())) as AnyKey
    expect(await inside(teller, (ctx, x, y) => transfer(ctx, x, y, 1), a, b)).toBe(99)
    const remaining = (ctx: Ctx, x: AnyKey): unknown =>
      outcome(transaction(ctx, [x], held => inside(held, own => Reflect.get(own, 'remainingMs'))))
    expect(await inside(teller.with({ deadline: 700 }), remaining, a)).toBeLessThan(700)
    expect(await inside(a, (ctx, other) => inside(other, remaining, ctx.self), teller)).toBe('ask-cycle, ran: no')
  }))

test('a call that can never work is refused', async () => {
  const foreign = await simulate(1, async sim => (await open(sim, account())).at('a'))
  await withBank(async ({ sim, a, b }) => {
    const plain = [await sim.spawn(account()), (await sim.spawn(sharded(witnessOf([]), { shards: 1 }))).at('a')]
    const refused = (text: string, ...args: unknown[]): Promise<void> =>
      expect(Reflect.apply(transaction, undefined, args)).rejects.toThrow(text)
    await refused('the first argument', [a], broken)
    for (const refs of [a, [], range(101).map(() => a)]) await refused('1 to 100 refs', sim, refs, broken)
    for (const ref of [...plain, foreign]) await refused('actors[1] is not a persistent actor', sim, [a, ref], broken)
    await refused('must be a function', sim, [a])
    await refused('above 0', sim, [a], broken, { deadline: 0 })
    await refused('at most 1000 bytes', sim, [a], broken, { idempotencyKey: 'x'.repeat(1_000) })
    await refused('has no effect', sim, [a.with({ idempotencyKey: 'k' })], broken)
    await expect(inside(a, (ctx, other) => transaction(ctx, [other], broken), b)).rejects.toThrow('start a workflow')
  })
})
