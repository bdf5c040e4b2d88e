// Which timers and subscriptions keep a key with `idle` in memory: those that go back to a call.
import { node } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { bank, mergingTicker, meter, type MeterInit, savedMeter } from '../fixtures/meters.ts'

const HOSTS = { plain: meter, checkpoint: savedMeter, persistent: persistent(meter) }
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']

/** `logs` gets 'asleep' for each key that has been stopped, and any warning. */
async function open(system: Simulation, host: keyof typeof HOSTS, init: MeterInit, idle = 2_500) {
  const logs: string[] = []
  system.on('log', ({ text }) => void logs.push(text))
  return { logs, group: await system.spawn(sharded(HOSTS[host], { init, idle, shards: 8 })) }
}

describe.for(Object.keys(HOSTS) as (keyof typeof HOSTS)[])('%s', host => {
  test.for([
    [undefined, 'every', 'tick', 20],
    [undefined, 'a chain of after', 'tick', 20],
    ['every', 'every', 'tick', 40],
    [undefined, 'follow', 'credit', 1],
    ['follow', 'follow with other arguments', 'other credit', 1],
  ] as const)(
    'with %j set in the started hook, a key is not passivated once a handler sets %j',
    ([plan, act, what, count]) =>
      simulate(1, async sim => {
        const publisher = (await sim.spawn(sharded(bank, { shards: 1, idle: 1_000 }))).at('main')
        const { group, logs } = await open(sim, host, { ...(plan && { plan }), bank: publisher })
        await group.at('k').ask.act(act)
        await sim.sleep(20_200)
        await publisher.ask.credit(1)
        await sim.sleep(200)
        expect([await group.at('k').ask.count(what), logs]).toEqual([count, []])
      }),
  )

  test.for(['every', 'a chain of after', 'follow', 'a child that is told to tick'] as const)(
    'a key is passivated although its started hook sets %j',
    plan =>
      simulate(1, async sim => {
        const { group, logs } = await open(sim, host, {
          plan,
          bank: (await sim.spawn(sharded(bank, { shards: 1 }))).at('main'),
        })
        await group.at('k').ask.count('')
        await sim.sleep(8_000)
        expect(logs).toEqual(['asleep'])
      }),
  )
})

test('a key is not passivated while a far-off timer is pending, and is passivated after it has fired', () =>
  simulate(1, async sim => {
    const { group, logs } = await open(sim, 'checkpoint', {}, 600_000)
    await group.at('k').ask.act('after two hours')
    await sim.sleep(9_000_000)
    expect(logs).toEqual(['asleep'])
    expect(await group.at('k').ask.count('late')).toBe(1)
  }))

test('keys with timers stay awake through a join and a leave, and are passivated once their timers are cancelled', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const publisher = await a.spawn(bank)
      const { group, logs } = await open(a, 'plain', { bank: publisher })
      const keys = ['a', 'b', 'c', 'd']
      for (const plan of ['a kept handle', 'a chain of after', 'follow'] as const)
        await Promise.all(keys.map(key => group.at(plan + key).ask.act(plan)))
      const moved = new Set<string | undefined>()
      a.on('moved', ({ key }) => void moved.add(key?.slice(0, -1)))
      await cluster.join('b')
      await a.sleep(8_000)
      await cluster.leave('b')
      expect([...moved]).toEqual(expect.arrayContaining(['a kept handle', 'a chain of after', 'follow']))
      await a.sleep(8_000)
      expect(logs.filter(text => text === 'asleep')).toEqual([])
      await Promise.all(keys.map(key => group.at(`a kept handle${key}`).ask.cancel('timer')))
      await a.sleep(8_000)
      expect(logs.filter(text => text === 'asleep')).toHaveLength(keys.length)
    },
    { nodes: 1, threads: 1 },
  ))

test.for(['has stopped', 'is lost with its node'])(
  'a subscribed key is passivated without a warning once its publisher %s',
  end =>
    simulateNodes(
      1,
      async cluster => {
        const a = cluster.system('a')
        const publisher = await a.spawn(bank, undefined, { on: node('c') })
        const { group, logs } = await open(a, 'plain', { bank: publisher })
        cluster.system('b').on('log', ({ text }) => void logs.push(text))
        cluster.system('c').on('log', ({ text }) => void logs.push(text))
        const keys = ['a', 'b', 'c', 'd'].map(key => group.at(key))
        await Promise.all(keys.map(key => key.ask.act('follow')))
        await a.sleep(8_000)
        expect(logs).toEqual([])
        if (end === 'has stopped') await publisher.stop()
        else cluster.kill('c')
        await a.sleep(15_000)
        await Promise.all(keys.map(key => key.ask.count('')))
        logs.length = 0
        await a.sleep(8_000)
        expect(logs).toEqual(keys.map(() => 'asleep'))
      },
      { nodes: 3, threads: 0 },
    ),
)

test.for([
  ['every', {}],
  ['chain', {}],
  ['distant', {}],
  ['every', { merged: 'look' }],
  ['every', { copies: Infinity }],
] as const)(
  'with the timer %j and options %j, an available key is passivated only on nodes that no longer get its calls',
  ([timer, options]) =>
    simulateNodes(
      1,
      async cluster => {
        const tickers = sharded(available(mergingTicker, { durable: false, ...options }), { idle: 2_500, shards: 8 })
        const a = cluster.system('a')
        const logs: string[] = []
        a.on('log', ({ text }) => void logs.push(text))
        const keysThat = (what: string): string[] => KEYS.filter(key => logs.includes(`${key} ${what}`))
        const group = await a.spawn(tickers)
        await Promise.all(KEYS.map(key => group.at(key).ask[timer]()))
        await cluster.join('b')
        await cluster.system('b').spawn(tickers)
        await a.sleep(10_000)
        await Promise.all(KEYS.map(key => group.at(key).ask.wake()))
        const takenOver = KEYS.filter(key => !keysThat('called').includes(key))
        expect(takenOver.length).toBeGreaterThan(0)
        expect(keysThat('called')).not.toEqual([])
        expect(keysThat('asleep')).toEqual(takenOver)
      },
      { nodes: 1, threads: 0 },
    ),
)
