// One table for calls with an idempotency key: each host by each way in.
import { behavior, identity, type Ref, refusal, type System as RealSystem, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent, workflow } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { replicated, stale } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { describe, expect, test } from 'vitest'
import * as z from 'zod'
import { perKey } from '../fixtures/example-host.ts'

const DAY_MS = 86_400_000
const user = identity<string>('user')
const Empty = refusal('empty')
const till = behavior(import.meta, {
  name: 'till',
  state: () => ({ sum: 0 }),
  handlers: {
    put: takes(z.number(), (ctx, coins) => (ctx.state.sum += coins)),
    take: takes(z.number(), (ctx, coins) => {
      if (coins > ctx.state.sum) throw Empty()
      return (ctx.state.sum -= coins)
    }),
    sum: ctx => ctx.state.sum,
  },
  options: { sum: { readonly: true } },
})
const mergingTill = behavior(import.meta, {
  name: 'merging till',
  state: () => mergeable({ sum: counter() }),
  handlers: {
    put: takes(z.number(), (ctx, coins) => {
      ctx.state.sum.add(coins)
      return ctx.state.sum.value
    }),
    take: takes(z.number(), (ctx, coins) => {
      if (coins > ctx.state.sum.value) throw Empty()
      ctx.state.sum.add(-coins)
      return ctx.state.sum.value
    }),
    sum: ctx => ctx.state.sum.value,
  },
})
type System = RealSystem & { sleep(ms: number): Promise<void> }
type Till = Ref<typeof till>
type Call = readonly [idempotencyKey: string, handler: 'put' | 'take', coins: number]

const clerk = behavior(import.meta, {
  name: 'clerk',
  state: () => ({}),
  handlers: {
    send: (_ctx, to: Till, [idempotencyKey, handler, coins]: Call) => to.with({ idempotencyKey }).tell[handler](coins),
    pass: (ctx, to: Till, [idempotencyKey, handler, coins]: Call) =>
      ctx.forward(to.with({ idempotencyKey }), handler, coins),
  },
})
/** Its step fails after the call, and is repeated after `pause` ms. */
const payment = workflow(import.meta, {
  name: 'payment',
  run: (ctx, { to, pause }: { to: Till; pause: number }) =>
    ctx.step(
      'pay',
      async step => {
        const outcome = await to.with(step).ask.put(5).catch(codeOf)
        if (step.attempt === 1) throw new Error('lost')
        return outcome
      },
      { attempts: 2, backoff: { first: pause, longest: pause } },
    ),
})

const inMemory = { replicas: 1, durable: false } as const
type Open = (system: System) => Promise<Till>
const WITH_KEYS = {
  'sharded(persistent)': async system => (await system.spawn(sharded(persistent(till), { shards: 2 }))).at('red'),
  'singleton(persistent)': system => system.spawn(singleton(persistent(till))),
  replicated: system => system.spawn(replicated(till, inMemory)),
  'sharded(replicated)': async system =>
    (await system.spawn(sharded(replicated(till, inMemory), { shards: 2 }))).at('red'),
  "the manual's host": async system => (await system.spawn(perKey(till, 'tills'))).at('red'),
} satisfies Record<string, Open>
const WITHOUT_KEYS: Record<string, Open> = {
  plain: system => system.spawn(till),
  sharded: async system => (await system.spawn(sharded(till, { shards: 2 }))).at('red'),
  available: system => system.spawn(available(mergingTill, { durable: false })),
}

/** Gives a function that makes a call, and resolves with its reply. */
type Way = (system: System, to: Till) => Promise<(call: Call) => Promise<unknown>>
const throughDoor =
  (query: string): Way =>
  async (system, to) => {
    const doors = { till: door(to, { calls: ['put', 'take'], allow: anyone }) }
    const api = gateway(system, doors, { identify: () => user('ann') })
    return async ([key, handler, coins]) => {
      const headers = { 'content-type': 'application/json', 'idempotency-key': key }
      const answer = await api.fetch(
        new Request(`http://localhost/till/${handler}${query}`, { method: 'POST', body: `${coins}`, headers }),
      )
      if (answer.status === 202) return undefined
      return answer.ok ? await answer.json() : codeOf(await answer.json())
    }
  }
/** Each call passes a new gateway, so only the host can know of a repeat. */
const throughNewDoors =
  (query: string): Way =>
  async (system, to) =>
  async call =>
    (await throughDoor(query)(system, to))(call)
const throughClient: Way = async (system, to) => {
  const doors = { till: door(to, { calls: ['put', 'take'], allow: anyone }) }
  const remote = client(gateway(system, doors, { identify: () => user('ann') })).till
  return ([key, handler, coins]) => remote.with({ idempotencyKey: `${key} €` }).ask[handler](coins)
}
const asking: Way =
  async (_, to) =>
  ([idempotencyKey, handler, coins]) =>
    to.with({ idempotencyKey }).ask[handler](coins)
const telling: Way =
  async (_, to) =>
  async ([idempotencyKey, handler, coins]) =>
    to.with({ idempotencyKey }).tell[handler](coins)
const forwarding: Way = async (system, to) => {
  const by = await system.spawn(clerk)
  return call => by.ask.pass(to, call)
}
const storing: Way = async (system, to) => {
  const by = await system.spawn(singleton(persistent(clerk)))
  return call => by.ask.send(to, call)
}

/** A call, a repeat, other arguments, another handler, another key, and the repeat of a refusal that no longer holds. */
const CALLS: Call[] = [
  ['a', 'put', 5],
  ['a', 'put', 5],
  ['a', 'put', 500],
  ['a', 'take', 8],
  ['b', 'put', 5],
  ['a', 'take', 8],
]
const REUSED = 'idempotency-key-reused'
const ASKED = { replies: [5, 5, REUSED, 'empty', 10, 'empty'], warnings: 0, sum: 10 }
const NO_REPLIES = CALLS.map((): unknown => undefined)
const TOLD = { replies: NO_REPLIES, warnings: 1, sum: 10 }
const WAYS: [string, Way, object][] = [
  ['an ask', asking, ASKED],
  ['an ask with a caller', (system, to) => asking(system, to.with({ caller: user('ann') })), ASKED],
  ['a forward', forwarding, ASKED],
  ['a tell', telling, TOLD],
  ["a persistent actor's tell", storing, TOLD],
  ['one door', throughDoor(''), ASKED],
  ['the client', throughClient, ASKED],
  ['several doors', throughNewDoors(''), ASKED],
  ['tells at several doors', throughNewDoors('?tell'), { ...ASKED, replies: NO_REPLIES.with(2, REUSED) }],
]

function codeOf(error: unknown): string {
  return (error as { code: string }).code
}
async function withTill(open: Open, run: (system: System, to: Till) => Promise<void>): Promise<void> {
  await simulate(1, async system => run(system as unknown as System, await open(system as unknown as System)))
}
async function outcomeOf(system: System, to: Till, way: Way): Promise<object> {
  let warnings = 0
  system.on('log', ({ text }) => void (warnings += Number(text.includes('other arguments'))))
  const [send, replies] = [await way(system, to), [] as unknown[]]
  for (const call of CALLS) replies.push(await send(call).catch(codeOf))
  await system.sleep(2_000)
  return { replies, warnings, sum: await to.ask.sum() }
}

describe.each(Object.entries(WITH_KEYS))('%s', (host, open) => {
  test.each(WAYS)('%s', (_, way, expected) =>
    withTill(open, async (system, to) => expect(await outcomeOf(system, to, way)).toEqual(expected)),
  )
  test.each([
    ['a ref', asking, telling],
    ['doors', throughNewDoors(''), throughNewDoors('?tell')],
  ])('an ask and a tell with one key are one call, by %s', (_, askWay, tellWay) =>
    withTill(open, async (system, to) => {
      const [ask, tell] = [await askWay(system, to), await tellWay(system, to)]
      const replies = [await ask(['a', 'put', 5]), await tell(['a', 'put', 5]), await tell(['b', 'put', 1])]
      expect([...replies, await ask(['b', 'put', 1]), await to.ask.sum()]).toEqual([5, undefined, undefined, 6, 6])
    }),
  )
  test('asks at the same time', () =>
    withTill(open, async (_, to) => {
      const { ask } = to.with({ idempotencyKey: 'a' })
      expect(await Promise.all([ask.put(5), ask.put(5), to.ask.put(1)])).toEqual([5, 5, 6])
    }))
  test('a read is not replayed', () =>
    withTill(open, async (_, to) => {
      const { ask } = to.with({ idempotencyKey: 'a' })
      expect([await ask.sum(), await ask.put(5), await ask.sum()]).toEqual([0, 5, 5])
    }))
  test.each([1_000, 700_000])('a step that is repeated after %i ms', pause =>
    withTill(open, async (system, to) => {
      await system.sleep(1_000)
      const run = (await system.spawn(sharded(payment, { shards: 1 }))).at('1')
      await run.ask.start({ to, pause })
      await system.sleep(pause / 2)
      await to.ask.put(0) // only a write makes a replicated actor forget old keys
      await system.sleep(pause)
      const isForgotten = pause > 300_000 && !/persistent|replicated/.test(host)
      expect([await run.ask.result(), await to.ask.sum()]).toEqual([isForgotten ? 'in-doubt' : 5, 5])
    }),
  )
})

test.each(Object.entries(WITHOUT_KEYS))('%s: a door remembers calls, and a ref refuses a key', (_, open) =>
  withTill(open, async (system, to) => {
    expect(await outcomeOf(system, to, throughDoor(''))).toEqual(ASKED)
    expect(() => to.with({ idempotencyKey: 'a' })).toThrow('would run a repeated call again')
  }),
)

test.each(Object.entries(WITHOUT_KEYS))('%s: at a door, an ask and a tell with one key are one call', (_, open) =>
  withTill(open, async (system, to) => {
    const send = await throughDoor('')(system, to)
    const [ask, tell] = ['put', 'put?tell' as 'put'] as const
    const replies = [await send(['a', ask, 5]), await send(['a', tell, 5]), await send(['b', tell, 1])]
    expect([...replies, await send(['b', ask, 1])]).toEqual([5, undefined, undefined, 'in-doubt'])
    expect(await to.ask.sum()).toBe(6)
  }),
)

/** Calls a persistent actor, and again after each of these pauses. Returns its sums. */
async function sumsAfter(way: Way, key: string, pauses: number[]): Promise<number[]> {
  const sums: number[] = []
  await withTill(WITH_KEYS['sharded(persistent)'], async (system, to) => {
    for (const ms of [0, ...pauses]) {
      ;(system as unknown as Simulation).jumpClock(ms)
      await (
        await way(system, to)
      )([key, 'put', 5])
      await system.sleep(100)
      sums.push(await to.ask.sum())
    }
  })
  return sums
}

test.each(WAYS)('a persistent actor keeps a chosen key for 7 days: %s', async (_, way) => {
  expect(await sumsAfter(way, '2031-05-17-4711', [6.9 * DAY_MS, 0.2 * DAY_MS])).toEqual([5, 5, 10])
})

test('it keeps a key that the client has made up for 5 minutes', async () => {
  const key = '3735928559-195948557-4277009102-48879123'
  expect(await sumsAfter(throughDoor(''), key, [290_000, 20_000])).toEqual([5, 5, 10])
})

test.each(WAYS)("a replicated actor remembers a caller's idempotency key beyond 5 minutes: %s", (_, way) =>
  withTill(WITH_KEYS.replicated, async (system, to) => {
    await (
      await way(system, to)
    )(['2031-05-17-4711', 'put', 5])
    await system.sleep(400_000)
    await to.ask.put(0) // only a write makes it forget old keys
    await (
      await way(system, to)
    )(['2031-05-17-4711', 'put', 5])
    await system.sleep(100)
    expect(await to.ask.sum()).toBe(5)
  }),
)

test('an empty Idempotency-Key is no key', () =>
  withTill(WITH_KEYS.replicated, async (system, to) => {
    const send = await throughDoor('')(system, to)
    expect([await send(['', 'put', 5]), await send(['', 'put', 5])]).toEqual([5, 10])
  }))

test.each(['replicated', 'sharded(replicated)'] as const)(
  '%s: a stale read needs no key, and a replicated caller can send none',
  host =>
    withTill(WITH_KEYS[host], async (system, to) => {
      await to.ask.put(5)
      expect(await stale(to.with({ idempotencyKey: 'a' })).sum()).toMatchObject({ value: 5 })
      system.on('fault', () => {})
      const by = await system.spawn(replicated(clerk, inMemory))
      await expect(by.ask.send(to, ['a', 'put', 5])).rejects.toThrow('would run a repeated call again')
    }),
)
