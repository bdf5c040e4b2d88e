// What is refused under overload, and what never is. table.simulation.long.test.ts has all hosts.
import { once } from 'node:events'
import { behavior, type Context, type Ref, thread, type TroupeError } from '@troupe/actors'
import { declareTraits } from '@troupe/actors/hosting'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent, transaction } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { awaitEarlierTurns, receiver } from '../../packages/actors/test/fixtures/store-access.ts'
import { block, computer, errand, relay, sleep, tally, waiter, WORK_MS } from './actors.ts'
import { capacityOf, flood, missedGoals, offer } from './load.ts'
import { OPTIONS, runCell, throttleStore } from './simulated.ts'

/** Calls per ms. */
const CAPACITY = 1 / WORK_MS
const REFUSED = 'mailbox-full, ran: no'

export const lessor = behavior(import.meta, {
  name: 'lessor',
  state: () => ({}),
  handlers: { work: ctx => block(ctx.self, WORK_MS), renew: () => {}, stall: (ctx, ms: number) => block(ctx.self, ms) },
})
declareTraits(lessor, { essential: ['renew'] })

/** Leaves little time to the other actors of its thread. */
export const hog = behavior(import.meta, {
  name: 'hog',
  state: () => ({}),
  started: ctx => void ctx.every(1, 'stall'),
  handlers: { stall: ctx => block(ctx.self, 40) },
})

const workUntilAborted = (ctx: Context): Promise<void> =>
  Promise.race([
    sleep(ctx.self, WORK_MS),
    once(ctx.signal, 'abort').then(() => Promise.reject(ctx.signal.reason as Error)),
  ])
export const impatient = behavior(import.meta, {
  name: 'impatient',
  state: () => ({}),
  handlers: {
    work: workUntilAborted,
    tryWork: ctx => workUntilAborted(ctx).catch(() => {}),
    lock: (ctx, locks: Ref<typeof lockServer>) => mutex(locks, 'one').using(() => workUntilAborted(ctx)),
  },
  options: { work: { cancellable: true }, tryWork: { cancellable: true }, lock: { cancellable: true } },
})

export const till = behavior(import.meta, {
  name: 'till',
  state: () => ({ calls: 0 }),
  handlers: {
    sell(ctx, order: Ref<typeof tally>, stock: Ref<typeof waiter>) {
      ctx.state.calls++
      return transaction(ctx, [order, stock], (_, held) => held.ask.work())
    },
    pass: (_, to: Ref<typeof waiter>, deadline?: number) => (deadline ? to.with({ deadline }) : to).ask.work(),
    async passLate(ctx, to: Ref<typeof waiter>) {
      await sleep(ctx.self, 6_000)
      await to.ask.work()
    },
    calls: ctx => ctx.state.calls,
  },
})

function run(body: (sim: Simulation) => Promise<void>, threads = 1): Promise<void> {
  return simulate(1, sim => body(sim.on('storeChanged', () => {})), { ...OPTIONS, threads })
}
/** Gives the calling thread a small heap, so that it wakes only a few keys at once. */
function limitHeap(sim: Simulation): void {
  const heapGauge = { bytes: 2 ** 25, use: () => ({ old: 0.3, young: 0 }), collect() {}, watch() {} }
  Object.assign(receiver(sim).core.platform, { heapGauge })
}
const outcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    ({ code, ran }: TroupeError) => `${code}, ran: ${ran}`,
  )
async function outcomes(sim: Simulation, rate: number, ms: number, call: (key: string) => Promise<unknown>) {
  let next = 0
  return await Promise.all(await offer(sim, rate, ms, () => outcome(call(`${next++}`))))
}
const kinds = (all: readonly string[]): string[] => [...new Set(all)].sort()

test.each([
  ['stored-hot', 'door'],
  ['sharded-cold', 'ref'],
  ['lock', 'door'],
  ['transaction-cold', 'ref'],
])('%s by %s keeps answering at three times its capacity', async (name, way) => {
  expect(await runCell(name, way, 3)).toEqual([])
})

describe('nothing is refused', () => {
  test.each([
    [48, 100],
    [3, 2_300],
    [1.2, 22_000],
  ])('if %d times the capacity for %d ms just fit their deadlines', (times, ms) =>
    run(async sim => {
      const [one, many] = [await sim.spawn(waiter), await sim.spawn(sharded(computer))]
      const stored = await sim.spawn(sharded(persistent(tally)))
      await stored.at('first').ask.work()
      throttleStore(sim)
      expect(kinds(await outcomes(sim, times * CAPACITY, ms, () => one.ask.work()))).toEqual(['ok'])
      expect(kinds(await outcomes(sim, times * CAPACITY, ms, key => many.at(key).ask.work()))).toEqual(['ok'])
      expect(kinds(await outcomes(sim, times * 0.05, ms, key => stored.at(key).ask.work()))).toEqual(['ok'])
    }),
  )

  test.each([1_500, 4_000, 7_000])('after a stall of %d ms, apart from a few asks if others have expired', ms =>
    run(async sim => {
      const [one, many] = [await sim.spawn(waiter), await sim.spawn(sharded(persistent(tally)))]
      const staller = await sim.spawn(lessor)
      const calls = [
        outcomes(sim, 0.8 * CAPACITY, 12_000, () => one.ask.work()),
        outcomes(sim, 0.05, 12_000, key => many.at(key).ask.work()),
      ]
      await sim.sleep(1_000)
      staller.tell.stall(ms)
      const all = (await Promise.all(calls)).flat()
      // The oldest asks that outlive the stall expire in their turns, which the queue cannot tell from falling behind.
      const taken = all.filter(kind => kind !== REFUSED)
      expect(all.length - taken.length).toBeLessThanOrEqual(ms < 5_000 ? 0 : 0.02 * all.length)
      expect(kinds(taken)).toEqual(ms < 5_000 ? ['ok'] : ['expired, ran: unknown', 'ok'])
    }),
  )

  test.each([
    ['fails', 2_000],
    ['fails', 4_200],
    ['hangs', 2_000],
    ['hangs', 4_200],
  ])('if the store %s for %d ms while keys wait for room to wake', (how, ms) =>
    run(async sim => {
      limitHeap(sim)
      const many = await sim.spawn(sharded(persistent(tally)))
      await many.at('first').ask.work()
      const burst = (key: string) =>
        Promise.all(Array.from({ length: 50 }, (_, n) => many.at(`${key} ${n}`).ask.work()))
      Object.assign(sim.store, how === 'fails' ? { isDown: true } : { delay: ms })
      const calls = outcomes(sim, 0.002, 6_000, burst)
      await sim.sleep(how === 'fails' ? ms : 100)
      Object.assign(sim.store, { isDown: false, delay: 0 })
      expect(kinds(await calls)).toEqual(['ok'])
    }, 0),
  )

  test('if a burst that waits for room to wake just fits its deadlines', () =>
    run(async sim => {
      limitHeap(sim)
      const many = await sim.spawn(sharded(persistent(tally)))
      await many.at('first').ask.work()
      throttleStore(sim)
      expect(kinds(await outcomes(sim, 2.8, 100, key => many.at(key).ask.work()))).toEqual(['ok'])
    }, 0))

  test.each([
    [95, 'the default', undefined],
    [400, "the batch's", Infinity],
  ])('if the %d nested asks of a batch fit %s deadline', (length, _, deadline) =>
    run(async sim => {
      const [one, tills] = [await sim.spawn(waiter), await sim.spawn(sharded(till))]
      const call = (key: string) => tills.at(key).with({ deadline: 21_000 }).ask.pass(one, deadline)
      expect(kinds(await outcomes(sim, length / 200, 220, call))).toEqual(['ok'])
    }),
  )

  test('if quick calls wait behind slow ones', () =>
    run(async sim => {
      const one = await sim.spawn(waiter)
      const slow = Array.from({ length: 90 }, () => outcome(one.ask.work()))
      const quick = await outcomes(sim, 0.2, 6_000, () => one.ask.calls())
      expect(kinds([...quick, ...(await Promise.all(slow))])).toEqual(['ok'])
    }))

  test.each([150, 400, 1_000])('if the store suddenly takes %d ms for any batch', ms =>
    run(async sim => {
      const many = await sim.spawn(sharded(persistent(tally)))
      const calls = outcomes(sim, 0.1, 12_000, key => many.at(key).ask.work())
      await sim.sleep(1_000)
      sim.store.delay = ms
      expect(kinds(await calls)).toEqual(['ok'])
    }),
  )
})

test('a nested ask that begins after the outer deadline reports no negative time', () =>
  run(async sim => {
    const messages: string[] = []
    sim.on('fault', ({ error }) => void messages.push((error as Error).message))
    const busy = await sim.spawn(waiter)
    busy.tell.pause(7_000)
    await outcome((await sim.spawn(till)).ask.passLate(busy))
    await sim.sleep(3_000)
    expect(messages).toEqual([expect.stringContaining('within 0 ms')])
  }))

describe('in a flood', () => {
  test('keys that wait for room to wake keep answering', () =>
    run(async sim => {
      limitHeap(sim)
      const many = await sim.spawn(sharded(persistent(tally)))
      throttleStore(sim)
      let next = 0
      const caller = () => {
        const key = many.at(`${next++}`)
        return (deadline: number) => key.with({ deadline }).ask.work()
      }
      expect(missedGoals(3, await flood(sim, caller, 0.05, 3))).toEqual([])
    }, 0))

  test('a refusal does not pass for the end of earlier turns', () =>
    run(async sim => {
      const stock = (await sim.spawn(sharded(persistent(waiter)))).at('hot')
      const flooding = outcomes(sim, 10 * CAPACITY, 5_000, () => stock.ask.work())
      await sim.sleep(4_500)
      expect(await outcome(awaitEarlierTurns(receiver(sim).core, stock as never))).toBe(REFUSED)
      await flooding
    }))

  test('an ask that expires behind others does not report that its replicas are lost', () =>
    run(async sim => {
      const group = await sim.spawn(replicated(computer, { durable: false }))
      const all = await outcomes(sim, 5 * CAPACITY, 10_000, () => group.ask.work())
      expect(kinds(all)).toContain('expired, ran: no')
      expect(kinds(all)).not.toContain('no-quorum, ran: no')
    }, 4))

  // Only some schedules keep the proxy waiting for long enough, so this searches for one.
  test('the proxy of a replicated actor refuses calls that wait for its busy thread', async () => {
    const burst = async (sim: Simulation): Promise<string[]> => {
      const group = await sim.spawn(replicated(tally, { durable: false }))
      await sim.spawn(hog, undefined, { on: thread(0) })
      const deadlines = Array.from({ length: 1_000 }, (_, n) => 50 + ((37 * n) % 500))
      return await Promise.all(deadlines.map(deadline => outcome(group.with({ deadline }).ask.work())))
    }
    let results: string[] = []
    for (let seed = 1; seed <= 40 && !results.includes(REFUSED); seed++)
      results = await simulate(seed, burst, { ...OPTIONS, threads: 3 })
    expect(results).toContain(REFUSED)
  })

  test('a hot key answers transactions, though it is not their first', () =>
    run(async sim => {
      const orders = await sim.spawn(sharded(persistent(tally)))
      const stock = (await sim.spawn(sharded(persistent(waiter)))).at('hot')
      let next = 0
      const caller = () => (deadline: number) =>
        transaction(sim, [orders.at(`${next++}`), stock], (_, held) => held.ask.work(), { deadline })
      expect(missedGoals(3, await flood(sim, caller, await capacityOf(sim, caller), 3))).toEqual([])
    }))

  test('tells and patient asks are served, the asks of actors are refused last, no refused call runs, and each is counted', () =>
    run(async sim => {
      const one = await sim.spawn(waiter)
      const relays = await sim.spawn(sharded(relay, { init: one }))
      const flooding = outcomes(sim, 10 * CAPACITY, 12_000, () => one.ask.work())
      await sim.sleep(2_000) // The first asks of a flood must expire, whoever makes them.
      const [nested, ...spared] = await Promise.all([
        outcomes(sim, CAPACITY / 5, 9_000, key => relays.at(key).ask.work()),
        outcomes(sim, CAPACITY / 10, 9_000, () => one.with({ deadline: 30_000 }).ask.work()),
        outcomes(sim, CAPACITY / 10, 9_000, async () => one.tell.work()),
      ])
      const count = async (kind: string): Promise<number> => (await flooding).filter(other => other === kind).length
      expect(kinds(spared.flat())).toEqual(['ok'])
      const nestedAnswers = nested.filter(kind => kind === 'ok').length
      expect(nestedAnswers).toBeGreaterThan(0.8 * nested.length)
      expect(await count(REFUSED)).toBeGreaterThan(0.8 * (await flooding).length)
      const ran = (await count('ok')) + (await count('expired, ran: unknown'))
      expect(await one.ask.calls()).toBe(ran + nestedAnswers + spared.flat().length)
      const refusals = { actor: (await count(REFUSED)) + nested.length - nestedAnswers }
      expect(receiver(sim).core.shedder).toMatchObject({ refusals, shortage: 'actor' })
    }, 0))

  test('a handler that passes a refusal on keeps its state', () =>
    run(async sim => {
      const relays = await sim.spawn(sharded(relay, { init: await sim.spawn(waiter) }))
      const all = await outcomes(
        sim.on('fault', () => {}),
        3 * CAPACITY,
        10_000,
        key => relays.at(key).ask.work(),
      )
      expect(await relays.at(`${all.lastIndexOf('mailbox-full, ran: unknown')}`).ask.calls()).toBe(1)
    }))

  test.each([0, 2])('a handler keeps its state if a hot key turns its transaction away, on %d threads', threads =>
    run(async sim => {
      sim.on('fault', () => {})
      const [tills, orders] = [await sim.spawn(sharded(till)), await sim.spawn(sharded(persistent(tally)))]
      const stock = (await sim.spawn(sharded(persistent(waiter)))).at('hot')
      const all = await outcomes(sim, 3 * CAPACITY, 5_000, key => tills.at(key).ask.sell(orders.at(key), stock))
      expect(kinds(all)).toEqual(['expired, ran: unknown', 'mailbox-full, ran: unknown', 'ok'])
      expect(await Promise.all(all.map((_, key) => tills.at(`${key}`).ask.calls()))).not.toContain(0)
      expect(receiver(sim).core.shedder.shortage).toBe(threads === 0 ? 'actor' : undefined)
    }, threads),
  )

  test('a handler that passes on the refusal of a replicated actor does not claim that it has not run', () =>
    run(async sim => {
      sim.on('fault', () => {})
      const group = await sim.spawn(replicated(computer, { durable: false }))
      const relays = await sim.spawn(sharded(relay, { init: group as unknown as Ref<typeof waiter> }))
      const all = await outcomes(sim, 5 * CAPACITY, 10_000, key => relays.at(key).ask.work())
      expect(kinds(all).filter(kind => /^(group-refused|no-quorum)/.test(kind))).toEqual([
        'group-refused, ran: unknown',
        'no-quorum, ran: unknown',
      ])
    }, 4))

  test('a hot key answers transactions, though its first ones reach it just before their deadline', () =>
    run(async sim => {
      const orders = await sim.spawn(sharded(persistent(tally)))
      const stock = (await sim.spawn(sharded(persistent(waiter)))).at('hot')
      stock.tell.pause(6_000) // as in a move to another node
      const all = await outcomes(sim, 2 * CAPACITY, 12_000, key =>
        transaction(sim, [orders.at(key), stock], (_, held) => held.ask.work()),
      )
      expect(all.filter(kind => kind === 'ok').length).toBeGreaterThan(0.8 * CAPACITY * 7_000)
    }, 0))

  test.each([1, 2])('a hot key runs quick transactions behind slow ones and %d expired asks', expiries =>
    run(async sim => {
      const stock = (await sim.spawn(sharded(persistent(waiter)))).at('hot')
      const pause = (ms: number) => outcome(transaction(sim, [stock], held => held.ask.pause(ms)))
      await pause(1)
      const slow = [1_000, 2_500].slice(0, expiries).map(async deadline => {
        void pause(1_500)
        await sim.sleep(10)
        await outcome(stock.with({ deadline }).ask.work())
      })
      if (expiries === 1) void pause(1_500)
      await sim.sleep(100)
      const quick = await Promise.all(Array.from({ length: 50 }, () => pause(1)))
      await Promise.all(slow)
      expect(quick.filter(kind => kind === 'ok').length).toBeGreaterThanOrEqual(45)
    }, 0),
  )

  test('bulk writes to a replicated actor wait for as long as their deadline, and tells for as long as it answers', () =>
    run(async sim => {
      const lost: unknown[] = []
      sim.on('deadLetter', letter => lost.push(letter))
      const group = await sim.spawn(replicated(lessor, { durable: false }))
      for (let n = 0; n < 10; n++) await group.ask.stall(20)
      const asks = Array.from({ length: 1_800 }, () => outcome(group.with({ deadline: 120_000 }).ask.stall(20)))
      for (let n = 0; n < 10; n++) group.tell.stall(20)
      expect([kinds(await Promise.all(asks)), lost]).toEqual([['ok'], []])
    }, 4))

  test.each(['work', 'tryWork'] as const)('a handler that ends at its deadline keeps answering: %s', handler =>
    run(async sim => {
      const one = await sim.spawn(impatient)
      const caller = () => (deadline: number) => one.with({ deadline }).ask[handler]()
      expect(missedGoals(3, await flood(sim, caller, CAPACITY, 2))).toEqual([])
    }),
  )

  test('handlers that end at their deadline keep getting a lock', () =>
    run(async sim => {
      const keys = await sim.spawn(sharded(impatient))
      const locks = await sim.spawn(lockServer)
      let next = 0
      const caller = () => (deadline: number) => keys.at(`${next++}`).with({ deadline }).ask.lock(locks)
      expect(missedGoals(3, await flood(sim, caller, await capacityOf(sim, caller), 2))).toEqual([])
    }))

  test('a hot key learns the time of slow transactions, though none of its first ones can end', () =>
    run(async sim => {
      const orders = await sim.spawn(sharded(persistent(tally)))
      const stock = (await sim.spawn(sharded(persistent(waiter)))).at('hot')
      stock.tell.pause(6_000)
      const all = await outcomes(sim, 10 / 1_000, 20_000, key =>
        transaction(sim, [orders.at(key), stock], (_, held) => held.ask.pause(1_000)),
      )
      expect(all.filter(kind => kind === 'ok').length).toBeGreaterThanOrEqual(10)
    }, 0))

  test.each([
    ['plain', lessor, 0],
    ['replicated', replicated(lessor, { durable: false }), 3],
  ])('a %s actor renews its leases', (_, hosted, threads) =>
    run(async sim => {
      const one = await sim.spawn(hosted)
      const [flooding, renewals] = await Promise.all([
        outcomes(sim, 3 * CAPACITY, 10_000, () => one.ask.work()),
        outcomes(sim, 0.002, 10_000, () => one.with({ deadline: 6_000 }).ask.renew()),
      ])
      expect(kinds(flooding).join()).toMatch(/(mailbox-full|group-refused), ran: no/)
      expect(kinds(renewals)).toEqual(['ok'])
    }, threads),
  )

  test('each workflow that has started comes to its end', () =>
    run(async sim => {
      const errands = await sim.spawn(sharded(errand))
      throttleStore(sim)
      const starts = await outcomes(sim, 0.2, 5_000, key => errands.at(key).ask.start())
      expect(starts).toContain('not-stored, ran: no')
      for (const [key, kind] of starts.entries())
        if (kind === 'ok') expect(await errands.at(`${key}`).ask.result()).toBe('done')
    }))

  test.each([3, 10])('of %d times the capacity, a caller that hangs up after a second still gets answers', times =>
    run(async sim => {
      const api = gateway(sim, { one: door(await sim.spawn(waiter), { calls: ['work'], allow: anyone }) })
      const call = async (): Promise<boolean> => {
        const patience = new AbortController()
        const init = { method: 'POST', headers: { 'content-type': 'application/json' }, signal: patience.signal }
        void sim.sleep(1_000).then(() => patience.abort())
        return (await api.fetch(new Request('http://localhost/one/work', init))).ok && !patience.signal.aborted
      }
      void (await offer(sim, times * CAPACITY, 7_000, call))
      const answers = await Promise.all(await offer(sim, times * CAPACITY, 4_000, call))
      expect(answers.filter(Boolean).length).toBeGreaterThan(0.9 * CAPACITY * 4_000)
    }),
  )
})
