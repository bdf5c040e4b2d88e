// A stored state meets newer and older code: fields that are gained or deleted, and schemas.
import { behavior, type Context, wrapper } from '@troupe/actors'
import { forget, importActors, persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { type AnyKey, type Group, open, type Script } from './script.ts'

function release(defaults: object | (() => object), rest: object = {}): Script {
  return behavior(import.meta, {
    name: 'customer',
    state: () => (typeof defaults === 'function' ? defaults() : structuredClone(defaults)),
    ...rest,
    handlers: {
      put: (ctx: Context, state: object) => void (ctx.state = state),
      merge: (ctx: Context, fields: object) => void Object.assign(ctx.state, fields),
      forget: (ctx: Context) => forget(ctx),
      get: (ctx: Context) => ctx.state,
    },
    options: { get: { readonly: true } },
  }) as never
}

class Service {
  readonly warnings: string[] = []
  sim: Simulation
  group!: Group
  constructor(sim: Simulation) {
    this.sim = sim
  }
  /** Restarts with this code, and returns the calls of one key. */
  async deploy(code: Script): Promise<AnyKey['ask']> {
    this.sim = this.sim.restart()
    this.sim.on('log', ({ text }) => this.warnings.push(text)).on('fault', () => {})
    this.group = await open(this.sim, code)
    return this.group.at('ann').ask
  }
  async stateUnder(code: Script): Promise<unknown> {
    return await (await this.deploy(code)).get()
  }
}
/** Runs a test on a key to which `code` has written `state`. */
const stored = (code: Script, state: object, run: (service: Service) => Promise<void>) =>
  simulate(
    1,
    async sim => {
      const service = new Service(sim)
      await (await service.deploy(code)).put(state)
      await run(service)
    },
    { threads: 2 },
  )
const first = release({ orders: 0 })
const counted = wrapper(import.meta, {
  name: 'counted',
  state: () => ({ calls: 0 }),
  around: (_ctx, call, next) => next(call),
})

describe('fields', () => {
  test('a gained field gets its default, at any depth, and null and undefined stay', () =>
    stored(release({ a: { x: 0 } }), { a: { x: 1 }, b: null, c: undefined }, async service => {
      const state = await service.stateUnder(release({ a: { x: 0, y: [] }, b: { z: 1 }, c: 1, d: new Map() }))
      expect(state).toStrictEqual({ a: { x: 1, y: [] }, b: null, c: undefined, d: new Map() })
      expect(service.warnings).toEqual([])
    }))

  test('a default that a read has shown is stored', () =>
    stored(first, { orders: 1 }, async service => {
      expect(await service.stateUnder(release({ orders: 0, id: 'x' }))).toEqual({ orders: 1, id: 'x' })
      expect(await service.stateUnder(release({ orders: 0, id: 'y' }))).toEqual({ orders: 1, id: 'x' })
    }))

  test('a deleted field stays deleted, also through a rollback to code that never had it', () =>
    stored(release({ orders: 0, gift: 5, a: { x: 1 } }), { orders: 1, a: {} }, async service => {
      await (await service.deploy(first)).merge({ orders: 2 })
      const state = await service.stateUnder(release({ orders: 0, gift: 5, a: { x: 1 }, spent: 0 }))
      expect(state).toStrictEqual({ orders: 2, a: {}, spent: 0 })
      expect(service.warnings).toEqual([])
    }))

  test('a deletion ends when the field is set again, and is recorded anew after forget', () => {
    const code = release({ orders: 0, gift: 5 })
    return stored(code, { orders: 1 }, async service => {
      const ann = await service.deploy(code)
      await Promise.all([ann.forget(), ann.put({ orders: 2 })])
      expect(await service.stateUnder(code)).toStrictEqual({ orders: 2 })
      await service.group.at('ann').ask.merge({ gift: 1 })
      await (await service.deploy(first)).put({ orders: 3 })
      expect(await service.stateUnder(code)).toEqual({ orders: 3, gift: 5 })
    })
  })

  test('a gained field that started deletes stays deleted', () =>
    stored(first, { orders: 1 }, async service => {
      await service.stateUnder(release({ orders: 0, gift: 5 }, { started: (ctx: Context) => delete ctx.state.gift }))
      expect(await service.stateUnder(release({ orders: 0, gift: 5 }))).toStrictEqual({ orders: 1 })
    }))

  test('upgrade sees the old state, and what it removes stays removed', () =>
    stored(first, { orders: 1, gift: 2 }, async service => {
      const upgrade = (_from: number, old: object) => ({ had: Object.keys(old) })
      const code = release({ had: [], gift: 5, spent: 0 }, { version: 2, upgrade })
      for (const _wake of [1, 2]) expect(await service.stateUnder(code)).toEqual({ had: ['orders', 'gift'], spent: 0 })
    }))

  test('restore gets the gained field, inside a wrapper too', () =>
    stored(first, { orders: 1 }, async service => {
      const hooks = { snapshot: Object.fromEntries, restore: Object.entries }
      const code = counted(release(Object.entries({ orders: 0, spent: 0 }), hooks)) as never
      expect(await service.stateUnder(code)).toEqual(Object.entries({ orders: 1, spent: 0 }))
    }))

  test('a state() that throws, or that invents names, leaves stored keys alone', () =>
    stored(first, { orders: 1 }, async service => {
      let id = 0
      for (const state of [() => JSON.parse('{'), () => ({ orders: 0, [`id ${id++}`]: 1 })])
        expect(await service.stateUnder(release(state))).toStrictEqual({ orders: 1 })
    }))

  const giftOf = (name: string): object => ({ [name]: 100 })
  const COMPUTED: Record<string, (name: string) => () => object> = {
    nested: name => () => ({ credits: { [name]: 100 } }),
    'at the top': name => () => ({ orders: 0, [name]: 100 }),
    'beside a field': name => () => ({ credits: { total: 0, [name]: 100 } }),
    'by another function': name => () => ({ credits: giftOf(name) }),
    'with a year': name => () => ({ orders: 0, ...giftOf(`${name} 2027`) }),
  }
  test.for(Object.entries(COMPUTED))('a name that state() computes is no gained field: %s', ([, stateIn]) => {
    const state = { ...stateIn('May')(), orders: 1 }
    return stored(release({}, { state: stateIn('May') }), state, async service => {
      expect(await service.stateUnder(release({}, { state: stateIn('June') }))).toStrictEqual(state)
      expect(service.warnings).toEqual([])
    })
  })

  test('a field that a flag switches on is gained', () =>
    stored(first, { orders: 1 }, async service => {
      const state = (isOn = true): object => ({ orders: 0, ...(isOn && { points: 7 }) })
      expect(await service.stateUnder(release({}, { state }))).toMatchObject({ orders: 1, points: 7 })
    }))

  test('a field is gained beside a computed name', () =>
    stored(first, { credits: { May: 1 } }, async service => {
      const state = (month = 'June'): object => ({ credits: { [month]: 100, total: 0 } })
      expect(await service.stateUnder(release({}, { state }))).toStrictEqual({ credits: { May: 1, total: 0 } })
    }))

  test('a constant that upgrade spreads is not changed by its keys', () =>
    stored(first, { orders: 1 }, async service => {
      const empty = { items: [] }
      const rest = { version: 2, upgrade: () => ({ ...empty }), started: (ctx: Context) => ctx.state.items.push(1) }
      expect([await service.stateUnder(release({}, rest)), empty]).toEqual([{ items: [1] }, { items: [] }])
    }))

  test('a field that another writer has left out is reported once, until the advice is followed', () =>
    stored(first, { orders: 1 }, async service => {
      const keys = Array.from({ length: 12 }, (_, at) => `old ${at}`)
      const actors = keys.map(key => ({ key, state: { orders: 1 }, version: 1, timers: [] }))
      await importActors(service.sim, persistent(first), actors as never)
      await service.deploy(release({ orders: 0, spent: 0 }))
      for (const key of keys) await service.group.at(key).ask.merge({ orders: 2 })
      expect(service.warnings).toEqual([expect.stringMatching(/'customer' lack state\.spent.*started/)])

      await service.deploy(release({ orders: 0, spent: 0, tier: 1 }))
      expect(await service.group.at('old 0').ask.get()).toStrictEqual({ orders: 2, tier: 1 })
      await service.deploy(release({ orders: 0, spent: 0 }, { started: (ctx: Context) => (ctx.state.spent ??= 0) }))
      expect(await service.group.at('old 1').ask.get()).toEqual({ orders: 2, spent: 0 })
      expect(service.warnings).toHaveLength(2)
    }))
})

describe('schema', () => {
  const item = z.object({ sku: z.string(), count: z.number().default(1) })

  test.for([false, true])('gives defaults inside lists, beside those of state(); wrapped: %s', isWrapped =>
    stored(release({ items: [] }), { items: [{ sku: 'pear' }] }, async service => {
      const schema = z.object({ items: z.array(item), spent: z.number() }).refine(async () => true)
      const code = release({ items: [], spent: 0 }, { schema })
      const state = await service.stateUnder(isWrapped ? (counted(code) as never) : code)
      expect(state).toEqual({ items: [{ sku: 'pear', count: 1 }], spent: 0 })
    }),
  )

  test('keeps the fields that it does not know, as after a rollback', () => {
    const pear = { sku: 'pear', count: 2, note: 'ripe' }
    const state = { spent: 7, list: [pear], map: new Map([[1, { ...pear }]]), set: new Set([{ ...pear }]) }
    let ids = 0
    const known = { list: z.array(item), map: z.map(z.number(), item), set: z.set(item) }
    const code = release({}, { schema: z.object({ ...known, id: z.number().default(() => ++ids) }) })
    return stored(release({}), state, async service => {
      for (const _wake of [1, 2]) expect(await service.stateUnder(code)).toEqual({ ...state, id: 1 })
    })
  })

  test.for([Number, String])(
    'keeps unknown fields with their items if it sorts, filters and converts a list',
    price => {
      const items = [3, 1, 2].map(id => ({ id, price: price(5), card: `of ${id}` }))
      const list = z.array(z.object({ id: z.number(), price: z.coerce.number() }))
      const schema = z.object({
        items: list.transform(all => all.filter(({ id }) => id > 1).sort((a, b) => a.id - b.id)),
      })
      return stored(release({}), { items }, async service => {
        const kept = [2, 3].map(id => ({ id, price: 5, card: `of ${id}` }))
        expect(await service.stateUnder(release({}, { schema }))).toEqual({ items: kept })
      })
    },
  )

  test('keeps a default of state() out of another variant of a union', () =>
    stored(release({ plan: { kind: 'trial' } }), { plan: { kind: 'paid' } }, async service => {
      const plan = z.union([z.strictObject({ kind: z.literal('paid') }), z.object({ kind: z.literal('trial') })])
      const code = release({ plan: { kind: 'trial', days: 14 }, spent: 0 }, { schema: z.object({ plan }) })
      for (const _wake of [1, 2]) expect(await service.stateUnder(code)).toEqual({ plan: { kind: 'paid' }, spent: 0 })
    }))

  test('can rename a field', () =>
    stored(release({ name: '' }), { name: 'Ann', spent: 7 }, async service => {
      const old = z.object({ name: z.string() }).transform(({ name }) => ({ fullName: name }))
      const code = release({ fullName: '' }, { schema: z.union([z.object({ fullName: z.string() }), old]) })
      expect(await service.stateUnder(code)).toStrictEqual({ fullName: 'Ann', spent: 7 })
    }))

  test('a state that does not fit fails its key alone, with the path, and stays as it is', () =>
    stored(first, { orders: 'many' }, async service => {
      const code = release({ orders: 0 }, { schema: z.object({ orders: z.number() }) })
      await expect(service.stateUnder(code)).rejects.toThrow(/ann.* does not fit its schema \(state\.orders: /)
      expect(await service.group.at('bob').ask.get()).toEqual({ orders: 0 })
      expect(await service.stateUnder(first)).toEqual({ orders: 'many' })
    }))

  test.for([
    [false, false],
    [true, false],
    [false, true],
    [true, true],
  ])(
    'a turn fails if it leaves a state that violates the schema; wrapped: %s, asynchronous: %s',
    ([isWrapped, isAsync]) => {
      const orders = isAsync ? z.number().refine(async count => Number.isInteger(count)) : z.int()
      const bare = release({ orders: 0 }, { schema: z.object({ orders }) })
      const code = isWrapped ? (counted(bare) as never) : bare
      return stored(code, { orders: 1 }, async service => {
        const ann = service.group.at('ann').ask
        await expect(ann.put({ orders: 0.5 })).rejects.toThrow(/does not fit its schema \(state\.orders: /)
        expect([await ann.get(), await service.stateUnder(code)]).toEqual([{ orders: 1 }, { orders: 1 }])
      })
    },
  )

  test('must be a Standard Schema', () => {
    expect(() => release({}, { schema: {} })).toThrow(/schema: .* is not a schema/)
  })
})
