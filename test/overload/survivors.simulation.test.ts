// What outlasts a flood: the state of an actor that meets a refusal, and a lock that is held.
import { behavior, goroutine, node, type Place, pool, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { computer, locker, relay, waiter, WORK_MS } from './actors.ts'
import { offer } from './load.ts'
import { OPTIONS } from './simulated.ts'

/** Three times what one `waiter`, or a thread of `computer`s, can do in a ms. */
const RATE = 3 / WORK_MS
type Busy = Ref<typeof waiter>

export const customer = behavior(import.meta, {
  name: 'customer',
  state: () => ({ visits: 0 }),
  handlers: {
    visit: ctx => ++ctx.state.visits,
    'a told handler': (_, busy: Busy): Promise<void> => busy.ask.work(),
    'a timer'(ctx, busy: Busy): void {
      ctx.after(1, 'a told handler', busy)
    },
    'a pipe'(ctx, busy: Busy): void {
      ctx.pipe(busy.ask.work(), 'served')
    },
    'an error that wraps it': (_, busy: Busy): Promise<void> =>
      busy.ask.work().catch(cause => Promise.reject(new Error('no luck', { cause }))),
    'Promise.any': (_, busy: Busy): Promise<void> => Promise.any([busy].map(one => one.ask.work())),
    impatient: (_, busy: Busy): Promise<void> => busy.with({ deadline: 1_000 }).ask.pause(2_000),
    served(_ctx, _result: void): void {},
  },
  supervision: { onFault: 'restart' },
})

const WAYS = ['a told handler', 'a timer', 'a pipe', 'an error that wraps it', 'Promise.any'] as const

test.for(WAYS)('neither a refusal nor an expiry in a flood restarts an actor in %s', way =>
  simulate(
    1,
    async sim => {
      const faults = new Map<string, string>()
      sim.on('fault', ({ actor, error, decision }) => {
        const { code, cause, errors } = error as {
          code?: string
          cause?: { code: string }
          errors?: { code: string }[]
        }
        faults.set(actor, `${code ?? (cause ?? errors![0]!).code}: ${decision}`)
      })
      const busy = await sim.spawn(waiter)
      const customers = await Promise.all(Array.from({ length: RATE * 5_000 }, () => sim.spawn(customer)))
      await Promise.all(customers.map(one => one.ask.visit()))
      for (const one of customers) await sim.sleep(1 / RATE).then(() => one.tell[way](busy))
      await sim.sleep(6_000)
      const fates = customers.map(async one => `${faults.get(one.id) ?? 'served'}, visit ${await one.ask.visit()}`)
      expect(new Set(await Promise.all(fates))).toEqual(
        new Set(['served, visit 2', 'mailbox-full: resume, visit 2', 'expired: resume, visit 2']),
      )
    },
    OPTIONS,
  ),
)

export const counter = behavior(import.meta, {
  name: 'counter with room for one',
  state: () => ({ calls: 0 }),
  handlers: waiter.handlers,
  mailbox: { capacity: 1 },
})

test.for(WAYS)('a full mailbox restarts no actor in %s', way =>
  simulate(
    1,
    async sim => {
      const decisions = new Set<string>()
      sim.on('fault', ({ decision }) => decisions.add(decision)).on('deadLetter', () => {})
      const busy = await sim.spawn(counter)
      const customers = await Promise.all(Array.from({ length: 10 }, () => sim.spawn(customer)))
      await Promise.all(customers.map(one => one.ask.visit()))
      for (const one of customers) one.tell[way](busy)
      await sim.sleep(1_000)
      expect(decisions).toEqual(new Set(['resume']))
      expect(new Set(await Promise.all(customers.map(one => one.ask.visit())))).toEqual(new Set([2]))
    },
    OPTIONS,
  ),
)

describe('an actor whose started hook meets overload', () => {
  const calls = {
    hooks: [] as string[],
    goroutines: 0,
    helpers: 0,
    ticks: 0,
    asksWhenStopping: false,
  }
  const loop = goroutine(import.meta, 'loop', async ctx => {
    calls.goroutines++
    await ctx.sleep(1e9, { signal: ctx.signal }).catch(() => {})
    calls.goroutines--
  })
  const helper = behavior(import.meta, {
    name: 'helper',
    state: () => ({}),
    started: () => void calls.helpers++,
    stopping: () => void calls.helpers--,
    handlers: {},
  })
  const regular = behavior(import.meta, {
    name: 'regular',
    state: (busy: Busy) => ({ busy, visits: 0 }),
    async started(ctx, why) {
      calls.hooks.push(`started: ${why}`)
      ctx.go(loop(), { localName: 'loop', kind: 'service' })
      if (why === 'revived') ctx.every(1_000, 'tick')
      if (why === 'revived') ctx.spawn(helper)
      await ctx.state.busy.ask.work()
    },
    async stopping(ctx, why) {
      if (calls.asksWhenStopping) await ctx.state.busy.ask.work()
      calls.hooks.push(`stopping: ${why}`)
    },
    handlers: {
      tick: () => void calls.ticks++,
      visit: ctx => ++ctx.state.visits,
      fail(): void {
        throw new Error('a bug')
      },
    },
    supervision: { max: 1 },
    checkpoint: 'turn',
  })
  type Regular = Ref<typeof regular>
  /** Calls `disturb` while the mailbox of the actor that the hook asks is full, which lasts for 4 s. */
  const inFlood = (
    disturb: (ref: Regular, sim: Simulation) => unknown,
    check: (ref: Regular, sim: Simulation) => Promise<void>,
  ) =>
    simulate(
      1,
      async sim => {
        Object.assign(calls, { goroutines: 0, helpers: 0, asksWhenStopping: false })
        sim.on('fault', () => {}).on('deadLetter', () => {})
        const busy = await sim.spawn(counter, undefined, { on: thread(0) })
        const ref = await sim.spawn(regular, busy, { on: thread(1) })
        await ref.ask.visit()
        busy.tell.pause(4_000)
        await sim.sleep(10)
        busy.tell.work()
        calls.hooks = []
        await disturb(ref, sim)
        await sim.sleep(6_000)
        await check(ref, sim)
      },
      { ...OPTIONS, threads: 2 },
    )

  test('keeps its state through a move, and its hooks come in pairs', () =>
    inFlood(
      ref => ref.move(thread(2)),
      async ref => {
        expect(await ref.ask.visit()).toBe(2)
        expect(calls.hooks.join()).toMatch(/^(stopping: moved,started: moved,?){3,6}$/)
        expect(calls.goroutines).toBe(1)
      },
    ))
  test.for([false, true])('keeps its checkpoint, and doubles no timer or child. stopping is refused: %s', isRefused =>
    inFlood(
      (_, sim) => {
        calls.asksWhenStopping = isRefused
        sim.loseThread(1)
      },
      async (ref, sim) => {
        expect(await ref.ask.visit()).toBe(2)
        calls.ticks = 0
        await sim.sleep(3_000)
        expect(calls).toMatchObject({ ticks: 3, helpers: 1 })
      },
    ),
  )
  test('does not use up its restarts', () =>
    inFlood(
      ref => ref.tell.fail(),
      async ref => expect(await ref.ask.visit()).toBe(1),
    ))
  test('can be stopped meanwhile', () =>
    inFlood(
      async (ref, sim) => {
        await ref.move(thread(2))
        const since = sim.now()
        await ref.stop({ drain: false })
        expect(sim.now() - since).toBeLessThan(1_500)
      },
      async () => expect(calls.hooks).toEqual(['stopping: moved', 'started: moved', 'stopping: stopped']),
    ))
})

describe('a started hook that meets overload', () => {
  const shopper = behavior(import.meta, {
    name: 'shopper',
    state: (busy: Busy) => ({ busy, visits: 0 }),
    started: ctx => ctx.state.busy.ask.calls().then(() => {}),
    handlers: { visit: ctx => ++ctx.state.visits, quit: ctx => ctx.stop() },
    checkpoint: 'turn',
  })
  const run = (body: (sim: Simulation, busy: Busy, flood: () => Promise<void>) => Promise<void>): Promise<void> =>
    simulate(
      1,
      async sim => {
        const busy = await sim
          .on('fault', () => {})
          .on('deadLetter', () => {})
          .spawn(counter)
        await body(sim, busy, async () => {
          for (const ms of [3_000, 0]) await sim.sleep(10).then(() => busy.tell.pause(ms))
          await sim.sleep(10)
        })
      },
      OPTIONS,
    )

  test('does not cost the state of an idle key, and fails the call of a new one', () =>
    run(async (sim, busy, flood) => {
      const group = await sim.spawn(sharded(shopper, { init: busy, idle: 100 }))
      await group.at('ann').ask.visit()
      await sim.sleep(2_000)
      await flood()
      await expect(group.at('new').ask.visit()).rejects.toMatchObject({ code: 'stopped' })
      expect(await group.at('ann').ask.visit()).toBe(2)
    }))
  test('does not stop a pool that replaces a member', () =>
    run(async (sim, busy, flood) => {
      const members = await sim.spawn(pool(shopper, { size: 1 }), busy)
      await flood()
      await members.ask.quit()
      expect(await members.ask.visit()).toBe(1)
    }))
})

const PLACES = ['its thread', 'another thread', 'another node'] as const
/** Runs `body` with the system of the customers, and a function that spawns what they ask. */
function apart(place: (typeof PLACES)[number], body: (sim: Simulation, spawn: Spawn) => Promise<void>): Promise<void> {
  const options = { ...OPTIONS, threads: 2 }
  const on =
    (sim: Simulation, on: Place): Spawn =>
    (what, init) =>
      sim.spawn(what as typeof relay, init as Busy, { on }) as Promise<unknown> as Promise<Busy>
  if (place !== 'another node')
    return simulate(1, sim => body(sim, on(sim, thread(place === 'its thread' ? 1 : 2))), options)
  return simulateNodes(1, cluster => body(cluster.system('a'), on(cluster.system('a'), node('b'))), options)
}
type Spawn = (what: unknown, init?: unknown) => Promise<Busy>

describe.for(PLACES)('an actor that asks one on %s', place => {
  test.for([
    ['told', 'directly'],
    ['asked', 'directly'],
    ['told', 'through a relay'],
  ] as const)('keeps its state in a flood, if it is %s and asks %s', ([how, route]) =>
    apart(place, async (sim, spawn) => {
      const codes = new Set<string>()
      sim.on('fault', () => {}).on('deadLetter', () => {})
      const busy = await spawn(waiter)
      const count = RATE * 3_500
      const customers = await Promise.all(
        Array.from({ length: count }, () => sim.spawn(customer, undefined, { on: thread(1) })),
      )
      const targets = await Promise.all(
        customers.map(async () => (route === 'directly' ? busy : await spawn(relay, busy))),
      )
      await Promise.all(customers.map(one => one.ask.visit()))
      for (const [n, one] of customers.entries()) {
        await sim.sleep(1 / RATE)
        if (how === 'told') one.tell['a told handler'](targets[n]!)
        else
          one
            .with({ deadline: 60_000 })
            .ask['a told handler'](targets[n]!)
            .catch(({ code }) => codes.add(code as string))
      }
      await sim.sleep(6_000)
      expect(new Set(await Promise.all(customers.map(one => one.ask.visit())))).toEqual(new Set([2]))
      if (how === 'asked') expect(codes).toEqual(new Set(['expired', 'mailbox-full']))
    }),
  )

  test('restarts for the expiry of a slow handler, also after a flood', () =>
    apart(place, async (sim, spawn) => {
      sim.on('fault', () => {}).on('deadLetter', () => {})
      const [busy, one] = [await spawn(waiter), await sim.spawn(customer, undefined, { on: thread(1) })]
      await Promise.allSettled(await offer(sim, RATE, 3_500, () => busy.ask.work().catch(() => {})))
      await sim.sleep(5_000)
      await one.ask.visit()
      await expect(one.ask.impatient(busy)).rejects.toMatchObject({ code: 'fault', cause: { code: 'expired' } })
      expect(await one.ask.visit()).toBe(1)
    }))
})

test.for([
  ['the default lease', 'its thread', {}],
  ['a lease that is shorter than the wait of asks', 'its thread', { lease: 2_000 }],
  ['a lease that is shorter than the wait of asks', 'another lock of its server', { lease: 2_000 }],
] as const)('a lock with %s is renewed in a flood of %s', ([, target, options]) =>
  simulate(
    1,
    async sim => {
      const locks = await sim.on('fault', () => {}).spawn(lockServer)
      const keys = await (target === 'its thread'
        ? sim.spawn(sharded(computer))
        : sim.spawn(sharded(locker, { init: locks })))
      const held = await mutex(locks, 'held').acquire(options)
      let next = 0
      const call = () => keys.at(`${next++}`).ask.work().catch(({ code }) => code as string) // prettier-ignore
      expect(await Promise.all(await offer(sim, RATE, 15_000, call))).toContain('mailbox-full')
      expect(held.signal.aborted).toBe(false)
      await held.release()
    },
    { ...OPTIONS, blockedAfter: 0, endBlockedAfter: 0 },
  ),
)
