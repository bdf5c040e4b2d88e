// Actors never share a part of their first state unnoticed, under any host.
import { behavior, type Context, pool, wrapper } from '@troupe/actors'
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
      count: ({ state }) => state.items.length,
      clear: (ctx: Context) => void (ctx.state = { ...empty }),
    },
  })
}
const passing = wrapper(import.meta, { name: 'passing', state: () => 0, around: (_ctx, call, next) => next(call) })
const SHARED = [expect.stringMatching(/same object as state\.items.*structuredClone/)]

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
test.for(Object.entries(PAIRS))('other actors get copies too: %s', async ([, pair]) => {
  const warnings = await warningsOf(async spawn => {
    const refs = await pair(spawn)
    expect(await Promise.all(refs.map(ref => ref.ask.add('pear')))).toEqual([
      [1, 1],
      [1, 1],
    ])
  })
  expect(warnings).toEqual([])
})

test('a first state that holds a ref is copied', async () => {
  await warningsOf(async spawn => {
    const cart = cartOf()
    const owner = await spawn(cart)
    for (let at = 0; at < 40; at++) expect(await (await spawn(cart, owner)).ask.add(`of ${at}`)).toEqual([1, 1])
  })
})

test('a shared part of a state that holds a function is reported once it changes', async () => {
  const call = (method: string): Promise<string[]> =>
    warningsOf(async spawn => {
      const carts = await spawn(sharded(cartOf({ format: String }), { shards: 1 }))
      for (const key of 'ab') await carts.at(key).ask[method]('pear')
    })
  expect([await call('count'), await call('add')]).toEqual([[], SHARED])
})

test('a constant that a handler has changed is reported when the next key gets it', async () => {
  const warnings = await warningsOf(async spawn => {
    const carts = await spawn(sharded(persistent(cartOf()), { shards: 1 }))
    await carts.at('ann').ask.clear()
    await carts.at('ann').ask.add('pear')
    await carts.at('bob').ask.count()
  })
  expect(warnings).toEqual(SHARED)
})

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
