// `findKeys` and `countKeys` through an ordinary week: deployments, rollbacks, imports, a restore, and bugs in `index`.
import { type AnyBehavior, behavior, codec, type Context, type Keyed, wrapper } from '@troupe/actors'
import { keyed } from '@troupe/actors/hosting'
import { maintainIndex } from '@troupe/actors/internal'
import {
  countKeys,
  findKeys,
  type FindOptions,
  forget,
  importActors,
  persistent,
  workflow,
} from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import type { AnyKey, Group } from './script.ts'

type Index = (state: any) => any
const byCustomer: Index = ({ customer }) => ({ customer })
const withTotal: Index = ({ customer, total }) => ({ customer, total })
const PARTIAL = { partial: true }

function release(index: Index | undefined, rest: object = {}): AnyBehavior {
  return behavior(import.meta, {
    name: 'order',
    state: () => ({ customer: '', total: 0 }),
    ...(index && { index }),
    ...rest,
    handlers: {
      set: (ctx: Context, fields: object) => void Object.assign(ctx.state, fields),
      get: (ctx: Context) => ctx.state,
      forget: (ctx: Context) => forget(ctx),
      count: (_ctx: Context, group: Keyed<unknown>) => countKeys(group, PARTIAL),
    },
  })
}

class Shop {
  readonly logs: string[] = []
  sim: Simulation
  orders!: Group & Keyed<unknown>
  constructor(sim: Simulation) {
    this.sim = sim
  }
  async deploy(code: AnyBehavior, init?: unknown): Promise<void> {
    this.sim = this.sim.restart()
    this.sim.on('log', ({ text }) => this.logs.push(text)).on('fault', () => {})
    this.sim.on('storeChanged', () => {}).on('storeRewound', () => {})
    this.orders = (await this.sim.spawn(sharded(persistent(code), { name: 'order', shards: 2, init }))) as never
  }
  set(key: string, fields: object): Promise<unknown> {
    return this.orders.at(key).ask.set(fields)
  }
  async import(count: number): Promise<void> {
    const actor = (total: number) => ({ key: `i${total}`, state: { customer: 'cy', total }, version: 1, timers: [] })
    await importActors(
      this.sim,
      persistent(release(undefined)),
      Array.from({ length: count }, (_, at) => actor(at)),
    )
  }
  /** Returns the keys of a complete answer. */
  async keys(where: FindOptions['where']): Promise<string> {
    const { items, incomplete } = await findKeys(this.orders, { where, ...PARTIAL })
    if (incomplete) throw new Error(incomplete.why)
    return items.map(({ key }) => key).join('')
  }
}

/** Runs a test on three orders, which code with this index has stored. */
const shopWith = (index: Index | undefined, run: (shop: Shop) => Promise<void>) =>
  simulate(
    1,
    async sim => {
      const shop = new Shop(sim)
      await shop.deploy(release(index))
      await shop.set('a', { customer: 'ann', total: 30 })
      await shop.set('b', { customer: 'bob', total: 20 })
      await shop.set('c', { customer: 'ann', total: 10 })
      await run(shop)
    },
    { threads: 2 },
  )
const counted = wrapper(import.meta, { name: 'counted', state: () => 0, around: (_ctx, call, next) => next(call) })

describe('a query', () => {
  test('has the types of the fields, also through a wrapper', () =>
    simulate(1, async sim => {
      const ticket = behavior(import.meta, {
        name: 'ticket',
        state: (): { status: 'open' | 'closed'; at?: Date } => ({ status: 'open' }),
        index: state => ({ status: state.status, at: state.at }),
        handlers: { close: ctx => void (ctx.state.status = 'closed') },
      })
      const tickets = await sim.spawn(sharded(persistent(counted(ticket)), { shards: 1 }))
      await tickets.at('t').ask.close()
      const { items } = await findKeys(tickets, { where: { status: 'closed', at: null } })
      expectTypeOf(items[0]!.fields).toEqualTypeOf<{ readonly status: 'open' | 'closed'; readonly at: Date | null }>()
      expect(items).toEqual([{ key: 't', fields: { status: 'closed', at: null } }])
      // @ts-expect-error -- not a status
      await countKeys(tickets, { where: { status: 'lost' } })
      // @ts-expect-error -- not a field
      await expect(countKeys(tickets, { where: { state: 'open' } })).rejects.toThrow(
        "no field 'state'; it has at, status",
      )
      // @ts-expect-error -- a list cannot be indexed
      behavior(import.meta, { name: 'tagged', state: () => [''], index: tags => ({ tags }), handlers: {} })
    }))

  test('pages, sees each turn that has replied, and waits for the store', () =>
    shopWith(withTotal, async shop => {
      const query = { where: { customer: 'ann' }, orderBy: 'total', limit: 1 }
      const first = await findKeys(shop.orders, query)
      expect(first.items).toEqual([{ key: 'c', fields: { customer: 'ann', total: 10 } }])
      expect(await findKeys(shop.orders, { ...query, after: first.next })).toMatchObject({
        items: [{ key: 'a' }],
        next: undefined,
      })
      await shop.orders.at('a').ask.forget()
      await shop.set('b', { customer: 'ann' })
      expect(await shop.orders.at('b').ask.count(shop.orders)).toEqual({ count: 2 })
      shop.sim.store.isDown = true
      const keys = shop.keys({ customer: 'ann' })
      await shop.sim.sleep(20_000)
      Object.assign(shop.sim.store, { isDown: false, isFull: true })
      expect(await keys).toBe('bc')
    }))

  test('refuses what it does not understand', () =>
    shopWith(withTotal, async ({ orders }) => {
      const { next } = await findKeys(orders, { orderBy: 'total', limit: 1 })
      const refused: [object, string][] = [
        [{ customer: 'ann' }, "there is no option 'customer'"],
        [{ orderBy: 'price' }, "no field 'price'"],
        [{ orderBy: ['total'] }, 'it must be a string'],
        [{ where: 'total' }, 'where must be an object'],
        [{ where: Object.fromEntries('abcdefghijklmnopq'.split('').map(name => [name, 1])) }, 'up to 16'],
        [{ where: { customer: undefined } }, 'where.customer is undefined'],
        [{ where: { customer: 'x'.repeat(1001) } }, 'at most 1000 bytes'],
        [{ where: { total: { in: [1] } } }, "there is no option 'in'"],
        [{ reverse: 'false' }, 'true or false'],
        ...[{}, { gt: 1, lt: 'z' }].map((total): [object, string] => [{ where: { total } }, 'all of one type']),
        ...[{ gt: null }, { lt: undefined }, { prefix: 1 }].map((total): [object, string] => [
          { where: { total } },
          'cannot be',
        ]),
        ...[0, 1.5, 1001].map((limit): [object, string] => [{ limit }, 'from 1 to 1000']),
        ...['a', 'x..', '.x.', '.._0000', ['..']].map((after): [object, string] => [{ after }, 'the same query']),
        [{ after: 'total.s_0000.a', orderBy: 'total' }, 'the same query'],
        [{ after: next, orderBy: 'customer' }, 'the same query'],
        [{ after: next, where: { total: { gt: 10 } } }, 'the same query'],
      ]
      for (const [options, message] of refused) await expect(findKeys(orders, options)).rejects.toThrow(message)
      await expect(countKeys(orders, { customer: 'ann' } as never)).rejects.toThrow("there is no option 'customer'")
    }))

  test('that mixes up numbers and bigints is reported once', () =>
    shopWith(
      ({ total }) => ({ total, cents: BigInt(total) }),
      async shop => {
        await shop.keys({ total: 5, cents: 5n })
        expect(shop.logs).toEqual([])
        for (const cents of [{ gte: 5 }, 10]) await shop.keys({ cents })
        await countKeys(shop.orders, { where: { total: { lt: 50n } } })
        expect(shop.logs).toEqual(['cents is a number', 'total is a bigint'].map(text => expect.stringContaining(text)))
      },
    ))

  test('of a workflow without runs is empty', () =>
    simulate(1, async sim => {
      const mail = workflow(import.meta, { name: 'mail', run: async (_ctx, to: string) => to, index: to => ({ to }) })
      const mails = await sim.spawn(sharded(mail, { shards: 1 }))
      expect(await findKeys(mails, { where: { to: 'ann' } })).toEqual({ items: [] })
    }))

  test('takes a field that a run lacks for null', () =>
    simulate(1, async sim => {
      const nap = workflow(import.meta, { name: 'nap', run: (ctx, ms: number) => ctx.sleep(ms), index: () => ({}) })
      const naps = await sim.spawn(sharded(nap, { shards: 1 }))
      await Promise.all([naps.at('ended').ask.run(1), naps.at('open').ask.start(3_600_000)])
      expect((await findKeys(naps, { orderBy: 'endedAt' })).items).toMatchObject([{ key: 'open' }, { key: 'ended' }])
      expect(await countKeys(naps, { where: { endedAt: null, why: null } })).toEqual({ count: 1 })
      const jobs = await sim.spawn(sharded(workflow(import.meta, { name: 'job', run: async () => {} }), { shards: 1 }))
      await expect(countKeys(jobs, { where: { why: null } })).rejects.toThrow('has no index')
    }))

  test('learns the fields from the keys if a new actor has none', () =>
    shopWith(
      ({ total }) => (total > 99 ? { total } : undefined),
      async shop => {
        expect(await shop.keys({ total: 100 })).toBe('')
        await shop.set('a', { total: 101 })
        expect([await shop.keys({ total: 100 }), await shop.keys({})]).toEqual(['', 'a'])
        await expect(shop.keys({ customer: 'ann' })).rejects.toThrow("no field 'customer'; it has total")
        await shop.import(1_200)
        await shop.deploy(release(({ customer }) => (customer === 'nobody' ? { customer } : undefined)))
        expect((await countKeys(shop.orders, { where: { customer: 'ann' }, ...PARTIAL })).incomplete).toBeDefined()
      },
    ))
})

describe('after a deployment', () => {
  test('a field is added, changed and removed, and no key wakes', () =>
    shopWith(undefined, async shop => {
      const rest = { started: () => shop.logs.push('started') }
      await shop.deploy(release(withTotal, rest))
      expect(await shop.keys({ total: { lt: 25 } })).toBe('cb')
      await shop.deploy(release(({ customer, total }) => ({ customer, total: -total }), rest))
      expect(await shop.keys({ total: { lt: 25 } })).toBe('abc')
      for (const _start of [1, 2]) await shop.deploy(release(byCustomer, rest))
      await expect(shop.keys({ total: -10 })).rejects.toThrow("no field 'total'")
      expect(shop.logs).toEqual([])
    }))

  test('a key at rest is read as it would wake: with upgrade, schema, defaults from the init, and a new wrapper', () =>
    shopWith(byCustomer, async shop => {
      const code = release(state => ({ ...state }), {
        version: 2,
        state: ({ currency }: { currency: string }) => ({ customer: '', total: 0, currency }),
        upgrade: (_from: number, old: { total: number }) => ({ ...old, total: old.total * 100 }),
        schema: z.object({ customer: z.string().toUpperCase() }),
      })
      await shop.deploy(counted(code), { currency: 'EUR' })
      expect(await shop.keys({ customer: 'ANN', total: 3000, currency: 'EUR' })).toBe('a')
    }))

  let serial = 0
  const withToken = (token: () => unknown) => ({ state: () => ({ customer: '', total: 0, token: token() }) })
  const withUpgrade = (token: () => unknown) => ({
    version: 2,
    upgrade: (_from: number, old: object) => ({ ...old, token: token() }),
  })
  const withSchema = (token: () => unknown) => ({ schema: z.looseObject({ token: z.any().default(token) }) })
  describe.each([withToken, withUpgrade, withSchema].map(of => [of.name, of] as const))('%s', (_name, optionsWith) => {
    test.each<[string, () => unknown, number]>([
      ['a random id', () => crypto.randomUUID(), 3],
      ['a rare chance', () => Math.random() < 0.001, 3],
      ['the year', () => new Date().getUTCFullYear(), 3],
      ['a counter', () => ++serial, 3],
      ['a constant', () => 'none', 0],
    ])('the index shows what the actor has, and stores it only if it varies: %s', (_kind, token, woken) =>
      shopWith(byCustomer, async shop => {
        let starts = 0
        const code = release(state => ({ token: state.token }), { ...optionsWith(token), started: () => starts++ })
        const answers = []
        for (const _start of [1, 2]) answers.push(await shop.deploy(code).then(() => findKeys(shop.orders)))
        expect(starts).toBe(woken)
        const stateOf = (key: string) => shop.orders.at(key).ask.get() as Promise<{ token: unknown }>
        const items = await Promise.all(
          ['a', 'b', 'c'].map(async key => ({ key, fields: { token: (await stateOf(key)).token } })),
        )
        expect([answers, shop.logs]).toEqual([[{ items }, { items }], []])
      }),
    )
  })

  test('a varying default wakes no key that has the field, also in an upgrade', () =>
    shopWith(byCustomer, async shop => {
      const code = release(withTotal, {
        version: 2,
        state: () => ({ customer: crypto.randomUUID(), total: 0, token: crypto.randomUUID() }),
        upgrade: (_from: number, old: { total: number }) => ({ ...old, total: old.total * 100 }),
        started: () => shop.logs.push('started'),
      })
      await shop.deploy(code)
      expect([await shop.keys({ total: 3000 }), shop.logs]).toEqual(['a', []])
    }))

  test('a varying default leaves the index incomplete while its keys cannot start', () =>
    shopWith(byCustomer, async shop => {
      let isBroken = true
      const started = (): void => {
        if (isBroken) throw new Error('broken')
      }
      await shop.deploy(release(({ token }) => ({ token }), { ...withToken(Math.random), started }))
      expect(await countKeys(shop.orders, PARTIAL)).toMatchObject({ incomplete: { remaining: 3 } })
      isBroken = false
      await shop.sim.sleep(5_000)
      expect(await countKeys(shop.orders)).toEqual({ count: 3 })
    }))

  test('a change in a function that index calls is noticed', async () => {
    let factor = 1
    const index: Index = ({ total }) => ({ total: total * factor })
    await shopWith(index, async shop => {
      factor = 2
      await shop.deploy(release(index))
      expect([await shop.keys({ total: 60 }), ...shop.logs]).toEqual(['a'])
    })
  })

  test('a change that no definition shows is found page by page', async () => {
    const hidden = new WeakMap<object, number>()
    const code = release(({ isSpecial }) => ({ isSpecial }), {
      schema: z
        .object({ total: z.number() })
        .transform(({ total }) => ({ total, isSpecial: total === hidden.get(hidden) })),
    })
    await shopWith(undefined, async shop => {
      await shop.deploy(code)
      await shop.import(500)
      expect(await shop.keys({ isSpecial: true })).toBe('')
      hidden.set(hidden, 99)
      await shop.deploy(code)
      expect(shop.logs).toEqual([])
      await shop.sim.sleep(5_000)
      await shop.set('a', { total: 1 }) // an idle simulation does not sweep
      await shop.sim.sleep(500)
      expect(await shop.keys({ isSpecial: true })).toBe('i99')
    })
  })

  test('a helper of a codec is followed if the code names its class, and else reported once', async () => {
    let rate = 1
    class Price {
      amount = 7
    }
    codec(Price, { name: 'price', pack: () => 0, unpack: () => Object.assign(new Price(), { amount: 7 * rate }) })
    const index: Index = ({ price }) => ({ amount: price instanceof Price ? price.amount : null })
    await shopWith(index, async shop => {
      await shop.import(500)
      for (const key of 'yz') await shop.set(key, { price: new Price() })
      expect(await shop.keys({ amount: 7 })).toBe('yz')
      rate = 2
      await shop.deploy(release(index))
      expect(await shop.keys({ amount: 14 })).toBe('yz')
      await shop.deploy(release(byCustomer))
      expect(shop.logs).toEqual([])
      await shop.deploy(release(({ price }) => ({ amount: price?.amount })))
      expect(shop.logs).toEqual([expect.stringContaining("class of the codec 'price'")])
    })
  })

  test('a constant that upgrade reads is followed at once, also for a late key', () =>
    shopWith(undefined, async shop => {
      await shop.import(500)
      for (const special of [98, 99]) {
        const upgrade = (_from: number, old: any) => (old.total === special ? { ...old, customer: 'dee' } : old)
        await shop.deploy(release(byCustomer, { version: 2, upgrade }))
        expect(await shop.keys({ customer: 'dee' })).toBe(`i${special}`)
      }
    }))

  test('unchanged code is complete at once, also on a full disk', () =>
    shopWith(undefined, async shop => {
      const limit = 20
      const rest = () => ({
        state: () => ({ customer: crypto.randomUUID(), total: Date.now() }),
        schema: z.object({ total: z.number().min(0).default(0) }),
      })
      const reasons: unknown[] = []
      for (const index of [withTotal, (({ total }) => ({ isLarge: total > limit })) as Index]) {
        for (const isFull of [false, true]) {
          shop.sim.store.isFull = isFull
          await shop.deploy(release(index, rest()))
        }
        reasons.push((await countKeys(shop.orders, PARTIAL)).incomplete?.why)
      }
      expect(reasons).toEqual([undefined, undefined])
    }))

  test('many keys are filled in with progress, through a crash and beside turns', () =>
    shopWith(undefined, async shop => {
      await shop.import(2_000)
      shop.sim.store.delay = 20
      await shop.deploy(release(withTotal))
      const remaining = async (): Promise<number> => (await countKeys(shop.orders, PARTIAL)).incomplete!.remaining
      const first = await remaining()
      await shop.sim.sleep(100)
      await shop.deploy(release(withTotal))
      expect(await remaining()).toBeLessThan(first)
      await Promise.all([shop.set('i999', { customer: 'ann' }), shop.orders.at('i998').ask.forget()])
      await shop.sim.sleep(3_000)
      expect([await shop.keys({ customer: 'ann' }), await countKeys(shop.orders)]).toEqual(['aci999', { count: 2_002 }])
      expect(shop.logs).toEqual([expect.stringContaining('indexing about 2003'), expect.stringContaining('indexing')])
    }))

  test("a query waits until all keys are indexed, but only until its deadline or the system's close", () =>
    shopWith(undefined, async shop => {
      await shop.import(2_000)
      shop.sim.store.delay = 20
      await shop.deploy(release(withTotal))
      const startedAt = shop.sim.now()
      await expect(countKeys(shop.orders, { deadline: 100 })).rejects.toThrow(/after 100 ms.*being filled in.*partial/)
      expect(shop.sim.now() - startedAt).toBeLessThan(300)
      expect(await countKeys(shop.orders, { where: { total: { gte: 0 } } })).toEqual({ count: 2_003 })
      await shop.deploy(release(({ total }) => ({ total: total === 30 ? [] : total })))
      const waiting = findKeys(shop.orders, { deadline: Infinity }).catch((error: unknown) => error)
      await shop.sim.sleep(6_000)
      await shop.sim.close()
      expect(await waiting).toMatchObject({ code: 'system-closed' })
    }))

  test('what a rollback to code without an index writes and forgets is repaired', () =>
    shopWith(byCustomer, async shop => {
      await shop.deploy(release(undefined))
      await expect(shop.keys({})).rejects.toThrow("'order' has no index")
      await Promise.all([
        shop.orders.at('a').ask.forget(),
        ...['b', 'd'].map(key => shop.set(key, { customer: 'ann' })),
      ])
      await shop.deploy(release(byCustomer))
      expect([await shop.keys({ customer: 'ann' }), shop.logs]).toEqual(['bcd', []])
    }))

  test('a restored backup is indexed again', () =>
    shopWith(undefined, async shop => {
      const restore = shop.sim.store.backup()
      await shop.deploy(release(byCustomer))
      await shop.set('b', { customer: 'ann' })
      const restoreLater = shop.sim.store.backup()
      await shop.set('a', { customer: 'bob' })
      restore()
      expect(await shop.keys({ customer: 'ann' })).toBe('ac')
      restoreLater()
      expect(await shop.keys({ customer: 'ann' })).toBe('abc')
    }))
})

test('imported keys are indexed by the next query, or else within seconds', () =>
  shopWith(byCustomer, async shop => {
    await shop.import(300)
    expect(await countKeys(shop.orders)).toEqual({ count: 303 })
    await shop.import(1_400)
    await shop.sim.sleep(7_000)
    expect(await countKeys(shop.orders)).toEqual({ count: 1_403 })
  }))

test('a thread that has not spawned the group repairs nothing, and says what is missing', () =>
  shopWith(undefined, async shop => {
    const restore = shop.sim.store.backup()
    await shop.deploy(release(byCustomer))
    const reader: AnyKey = (await shop.sim.spawn(release(undefined, { name: 'reader' }), undefined, {
      on: { thread: 1 },
    })) as never
    await shop.import(2)
    expect(await reader.ask.count(shop.orders)).toMatchObject({ count: 3, incomplete: { remaining: 2 } })
    restore()
    expect((await reader.ask.count(shop.orders)).incomplete.why).toContain('waits for a node')
  }))

test.each<Index>([
  ({ total }) => ({ isOverdue: total < Date.now() }),
  ({ total }) => ({ isOverdue: new Date(total) < new Date() }),
])('an index that reads the clock is reported once (%#)', index =>
  shopWith(index, async shop => {
    await shop.keys({})
    await shop.sim.spawn(sharded(workflow(import.meta, { name: 'bill', run: async () => {}, index }), { shards: 1 }))
    expect(shop.logs).toEqual(['order', 'bill'].map(name => expect.stringContaining(`'${name}' reads the clock`)))
  }),
)

describe('an index that throws', () => {
  test('takes back the turn that makes it throw', () =>
    shopWith(byCustomer, async shop => {
      await expect(shop.set('a', { customer: 'x'.repeat(1001) })).rejects.toThrow("the value of 'customer'")
      expect([await shop.orders.at('a').ask.get(), await shop.keys({})]).toEqual([
        { customer: 'ann', total: 30 },
        'abc',
      ])
      await shop.deploy(release(state => ({ city: state.address.city })))
      await expect(shop.set('new', { total: 1 })).rejects.toThrow('the index of order/new has failed')
    }))

  test('for all stored states makes no field unknown', () =>
    shopWith(withTotal, async shop => {
      await shop.deploy(
        release(({ customer, total, venue }) => (total ? { customer, total, city: venue.city } : { customer })),
      )
      expect(await countKeys(shop.orders, { where: { total: 10 }, ...PARTIAL })).toMatchObject({
        incomplete: { failed: 3 },
      })
    }))

  test('for a stored state leaves its key usable, and is reported until the state or the code is mended', async () => {
    let bad: string | undefined = 'ann'
    const index: Index = ({ customer }) => ({ customer: customer === bad ? [] : customer })
    await shopWith(undefined, async shop => {
      await shop.deploy(release(index))
      await shop.set('a', { total: 1 })
      const why = expect.stringContaining(`fails for 2 keys, such as key "a": the value of 'customer'`)
      await expect(findKeys(shop.orders)).rejects.toMatchObject({ code: 'expired', message: why })
      expect(await countKeys(shop.orders, PARTIAL)).toEqual({ count: 1, incomplete: { remaining: 0, failed: 2, why } })
      await shop.set('a', { customer: 'al' })
      expect((await countKeys(shop.orders, PARTIAL)).incomplete?.why).toContain('fails for key "c"')
      expect(shop.logs).toEqual([expect.stringContaining('its index fails for key "a"')])
      bad = undefined
      await shop.deploy(release(index))
      expect(await shop.keys({})).toBe('abc')
    })
  })
})

test('in a rolling deployment the index follows the code that came last, until that is gone', () =>
  simulateNodes(1, async cluster => {
    // Simulated nodes share their modules, so the newer code has another name, and opens the index as a host does.
    const [older, newer] = [
      release(byCustomer, { name: 'old' }),
      release(withTotal, { name: 'new', version: 2, upgrade: (_from: number, state: unknown) => state }),
    ].map(persistent)
    const old = (await cluster.system('a').spawn(sharded(older!, { shards: 2 }))) as unknown as Shop['orders']
    await cluster.join('d')
    const canary: Keyed<unknown> = keyed(cluster.system('d'), newer!, newer!, 'old')
    await maintainIndex(cluster.system('d'), newer!, 'old', undefined)
    for (let total = 1; total <= 8; total++) {
      await Promise.all(Array.from('abcdefgh', key => old.at(key).ask.set({ customer: 'ann', total })))
      expect(await countKeys(canary, { where: { total } })).toEqual({ count: 8 })
      expect(await countKeys(old, PARTIAL)).toMatchObject({
        count: 8,
        incomplete: { why: expect.stringContaining('another node') },
      })
      await cluster.system('a').sleep(6_000)
    }
    await cluster.leave('d')
    await cluster.system('a').sleep(31_000)
    const { items, incomplete } = await findKeys(old, { limit: 1 })
    expect([items, incomplete]).toEqual([[{ key: 'a', fields: { customer: 'ann' } }], undefined])
  }))

test('what another node indexes with another constant is repaired while it runs', () =>
  simulateNodes(1, async cluster => {
    // Simulated nodes share their modules, so each build has its own name.
    const [older, newer] = [100, 50].map(large =>
      persistent(release(({ total }) => ({ isLarge: total >= large }), { name: `from ${large}` })),
    )
    const old = (await cluster.system('a').spawn(sharded(older!, { shards: 2 }))) as unknown as Shop['orders']
    await cluster.join('d')
    const canary: Keyed<unknown> = keyed(cluster.system('d'), newer!, newer!, 'from 100')
    await maintainIndex(cluster.system('d'), newer!, 'from 100', undefined)
    await old.at('a').ask.set({ total: 70 })
    expect(await countKeys(old, { where: { isLarge: false } })).toEqual({ count: 1 })
    expect(await countKeys(canary, { where: { isLarge: true } })).toEqual({ count: 1 })
    expect((await countKeys(old, PARTIAL)).incomplete?.why).toContain('another node')
  }))

test('a run does not bring back the fields that another build has computed', () =>
  simulate(1, async first => {
    let large = 100
    const job = workflow(import.meta, {
      name: 'order job',
      run: (ctx, _total: number) => ctx.sleep(3_600_000),
      index: total => ({ isLarge: total >= large }),
      limit: { concurrency: 1 },
    })
    const before = await first.spawn(sharded(job, { shards: 1 }))
    for (const key of 'ab') await before.at(key).ask.start(70)
    large = 50
    const jobs = await first.restart().spawn(sharded(job, { shards: 1 }))
    await jobs.at('b').ask.cancel()
    expect(await countKeys(jobs, { where: { isLarge: true } })).toEqual({ count: 2 })
  }))
