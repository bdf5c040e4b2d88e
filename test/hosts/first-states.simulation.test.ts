// Actors never share a part of their first state, under any host.
import { behavior, pool, wrapper } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

function cartOf(more: object = {}): any {
  const empty = { items: [] as string[], byName: new Map([['all', new Set<string>()]]) }
  return behavior(import.meta, {
    name: 'cart',
    state: (owner?: unknown) => ({ ...empty, ...more, owner }),
    handlers: {
      add: ({ state }, item: string) => [state.items.push(item), state.byName.get('all')!.add(item).size],
    },
  })
}
const passing = wrapper(import.meta, { name: 'passing', state: () => 0, around: (_ctx, call, next) => next(call) })

function warningsOf(
  run: (spawn: (what: unknown, init?: unknown) => Promise<any>) => Promise<unknown>,
): Promise<string[]> {
  const play = async (sim: Simulation): Promise<string[]> => {
    const warnings: string[] = []
    sim.on('log', ({ text }) => warnings.push(text))
    await run((what, init) => sim.spawn(what as any, init))
    await sim.sleep(100)
    return warnings
  }
  return simulate(1, play, { threads: 1 })
}

test.for(Object.entries({ bare: (cart: any) => cart, passing, persistent }))(
  'keys get copies: %s',
  async ([, wrap]) => {
    const warnings = await warningsOf(async spawn => {
      const carts = await spawn(sharded(wrap(cartOf()), { shards: 1 }))
      for (let key = 0; key < 40; key++) expect(await carts.at(`${key}`).ask.add(`of ${key}`)).toEqual([1, 1])
    })
    expect(warnings).toEqual([])
  },
)

const PAIRS: Record<string, (spawn: (what: unknown) => Promise<any>) => Promise<any[]>> = {
  plain: (spawn, cart = cartOf()) => Promise.all([spawn(cart), spawn(cart)]),
  wrapped: (spawn, cart = passing(cartOf())) => Promise.all([spawn(cart), spawn(cart)]),
  pool: spawn => spawn(pool(cartOf(), { size: 2 })).then(ref => [ref, ref]),
}
test.for(Object.entries(PAIRS))(
  'an object that state() returns to several actors is copied for each: %s',
  async ([, pair]) => {
    const warnings = await warningsOf(async spawn => {
      const refs = await pair(spawn)
      expect(await Promise.all(refs.map(ref => ref.ask.add('pear')))).toEqual([
        [1, 1],
        [1, 1],
      ])
    })
    expect(warnings).toEqual([])
  },
)

test('a shared initial state that holds a ref is copied for each actor', async () => {
  await warningsOf(async spawn => {
    const cart = cartOf()
    const owner = await spawn(cart)
    for (let at = 0; at < 40; at++) expect(await (await spawn(cart, owner)).ask.add(`of ${at}`)).toEqual([1, 1])
  })
})

const EXTRAS = {
  function: { format: String },
  instance: { url: new URL('https://example.com') },
  'frozen object': { limits: Object.freeze({ items: 9 }) },
  'long array': { table: Array.from({ length: 5_000 }, (_, at) => at) },
}
test.for(Object.entries(EXTRAS))(
  'the data beside a %s in an initial state is not shared between actors',
  async ([, more]) => {
    const warnings = await warningsOf(async spawn => {
      const cart = cartOf(more)
      for (const item of 'abc') expect(await (await spawn(cart)).ask.add(item)).toEqual([1, 1])
    })
    expect(warnings).toEqual([])
  },
)

test('a part of the initial state is copied even if state() begins to share it only after many spawns', () =>
  warningsOf(async spawn => {
    const late = { counts: new Uint8Array(1), since: new Date(0) }
    const counter = behavior(import.meta, {
      name: 'counter',
      state: (at: number) => (at < 40 ? { counts: new Uint8Array(1), since: new Date(0) } : late),
      handlers: { next: ({ state }) => [++state.counts[0]!, state.since.setTime(state.since.getTime() + 1)] },
    })
    for (let at = 0; at < 45; at++) expect(await (await spawn(counter, at)).ask.next()).toEqual([1, 1])
  }))

test('copying an initial state keeps the identity of frozen objects, and of new parts that its functions refer to', () =>
  warningsOf(async spawn => {
    const [NONE, empty] = [Object.freeze({}), { tags: [] as string[] }]
    const list = behavior(import.meta, {
      name: 'list',
      state() {
        const items: string[] = []
        return { ...empty, items, owner: NONE, push: (item: string) => items.push(item) }
      },
      handlers: {
        add: ({ state }) => [state.push('a'), state.items.length, state.tags.push('a'), state.owner === NONE],
      },
    })
    for (let at = 0; at < 3; at++) expect(await (await spawn(list)).ask.add()).toEqual([1, 1, 1, true])
  }))

const PROPERTIES: Record<string, [PropertyKey, PropertyDescriptor]> = {
  'a hidden property': ['list', { writable: true, configurable: true }],
  'a read-only property': ['list', { enumerable: true, configurable: true }],
  'a symbol': [Symbol('list'), { enumerable: true, writable: true, configurable: true }],
  'the key __proto__': ['__proto__', { enumerable: true, writable: true, configurable: true }],
}
test.for(Object.entries(PROPERTIES))(
  'the copy of a cyclic initial state keeps %s, and does not share its value',
  async ([, [key, flags]]) => {
    await warningsOf(async spawn => {
      const part: any = Object.defineProperty({}, key, { ...flags, value: [] })
      const shared = (part.root = { part })
      const keeper = behavior(import.meta, {
        name: 'keeper',
        state: () => shared,
        handlers: {
          add({ state }) {
            const { value, ...kept } = Object.getOwnPropertyDescriptor(state.part, key)!
            return { length: value.push(0), isCycle: state.part.root === state, ...kept }
          },
        },
      })
      for (let at = 0; at < 3; at++)
        expect(await (await spawn(keeper)).ask.add()).toEqual({
          length: 1,
          isCycle: true,
          enumerable: false,
          writable: false,
          ...flags,
        })
    })
  },
)

test('a sealed part of an initial state stays sealed, and two views of one buffer stay connected', () =>
  warningsOf(async spawn => {
    const lists = Object.seal({ first: Object.seal([0]) })
    const sealed = behavior(import.meta, {
      name: 'sealed',
      state: () => lists,
      handlers: { add: ({ state }) => [++state.first[0]!, Object.isSealed(state), Object.isSealed(state.first)] },
    })
    const views = behavior(import.meta, {
      name: 'views',
      state() {
        const grid = new Uint8Array(4)
        return { grid, lastRow: grid.subarray(2) }
      },
      handlers: { add: ({ state }) => [++state.lastRow[0]!, state.grid[2]] },
    })
    for (let at = 0; at < 2; at++) {
      expect(await (await spawn(sealed)).ask.add()).toEqual([1, true, true])
      expect(await (await spawn(views)).ask.add()).toEqual([1, 1])
    }
  }).then(warnings => expect(warnings).toEqual([])))

test.for(['the state', 'a part'])('a proxy keeps its traps as %s of an initial state', place =>
  warningsOf(async spawn => {
    const zeros = (): Record<string, number> =>
      new Proxy(
        {},
        { get: (counts: Record<string | symbol, number>, key) => counts[key] ?? (key === 'x' ? 0 : undefined) },
      )
    const whole = behavior(import.meta, {
      name: 'whole',
      state: zeros,
      handlers: { add: ({ state }) => ++state['x']! },
    })
    const part = behavior(import.meta, {
      name: 'part',
      state: () => ({ counts: zeros() }),
      handlers: { add: ({ state }) => ++state.counts['x']! },
    })
    for (let at = 0; at < 2; at++)
      expect(await (place === 'a part' ? await spawn(part) : await spawn(whole)).ask.add()).toBe(1)
  }).then(warnings => expect(warnings).toEqual([])),
)

test('replicas get copies', async () => {
  const warnings = await warningsOf(async spawn => {
    const cart = cartOf()
    for (const name of ['ann', 'bob']) {
      const ref = await spawn(replicated(cart, { name, replicas: 1, durable: false }))
      expect(await ref.ask.add(name)).toEqual([1, 1])
    }
  })
  expect(warnings).toEqual([])
})
