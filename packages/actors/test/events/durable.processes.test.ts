// Durable events on a real NATS server: what a turn emits is stored before anybody hears that it has ended, and readers
// get it once and in order. What happens when something fails is in durable-faults.processes.long.test.ts.
import { behavior, createSystem, event, refusal, type System } from '@troupe/actors'
import { jetstream, nats, reader, unhandled } from '@troupe/actors/nats'
import { assertDeterministic, simulate } from '@troupe/actors/testing'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { computing, counted, hearing, hearingSlowly, listener, loop, teller } from '../fixtures/durable-events.ts'
import { hasNats, JETSTREAM, NatsServer } from '../fixtures/nats-server.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)

describe.skipIf(!hasNats)('durable events', () => {
  let server: NatsServer
  let system: System
  beforeAll(async () => {
    server = await NatsServer.start(JETSTREAM)
    system = await createSystem({ threads: 0, node: { name: 'a', over: nats({ servers: server.url }), expect: 1 } })
  })
  afterAll(async () => {
    await system?.close()
    await server?.close()
  })

  test('are read once and in order, also by whoever comes later', async () => {
    const followed: number[] = []
    const [ear, one] = await Promise.all([system.spawn(hearing), system.spawn(teller)])
    counted.on(system, one, number => followed.push(number))
    for (let i = 0; i < 10; i++) await one.ask.tell(i)
    await one.ask.refuse().catch(() => {}) // it counts, as its state does
    await expect.poll(() => ear.ask.heard()).toEqual(upTo(46))
    const [late, slow] = await Promise.all([system.spawn(hearing), system.spawn(hearingSlowly)])
    await expect.poll(() => late.ask.heard()).toEqual(upTo(46))
    await expect.poll(() => slow.ask.heard()).toEqual(upTo(46))
    expect(followed).toEqual(upTo(46))
  })

  test('that fail are retried on the earlier state and hold up later ones, unless they are refused', async () => {
    const paid = event<number>('paid', { durable: jetstream })
    const failures = { plain: 5, awaiting: 2, idempotent: 2, uncopyable: 1 }
    const ledger = (name: keyof typeof failures) => {
      const book = ({ state }: { state: { booked: Map<number, number> } }, amount: number): void => {
        state.booked.set(amount, name === 'idempotent' ? 1 : (state.booked.get(amount) ?? 0) + 1)
        if (amount === 2 && failures[name]-- > 0) throw new Error('503')
        if (amount === 3) throw refusal('void')()
      }
      const books = behavior(import.meta, {
        name,
        state: () => ({
          booked: new Map<number, number>(),
          ...(name === 'uncopyable' && { format: () => '' }),
          get text(): string {
            return [...this.booked].join(' ')
          },
        }),
        handlers: {
          book: (ctx, amount: number) =>
            name === 'awaiting' ? Promise.resolve().then(() => book(ctx, amount)) : book(ctx, amount),
          booked: ctx => ctx.state.text,
        },
        options: { book: { idempotent: name === 'idempotent' } },
      })
      return system.spawn(reader(books, { book: paid }))
    }
    const till = behavior(import.meta, {
      name: 'till',
      state: () => ({}),
      handlers: { pay: ctx => upTo(4).forEach(amount => paid.emit(ctx, amount)) },
    })
    await (await system.on('log', () => {}).spawn(till)).ask.pay()
    const ledgers = await Promise.all((['plain', 'awaiting', 'idempotent', 'uncopyable'] as const).map(ledger))
    await expect
      .poll(() => Promise.all(ledgers.map(one => one.ask.booked())), { timeout: 20_000 })
      .toEqual(['1,1 2,1 4,1', '1,1 2,1 4,1', '1,1 2,1 3,1 4,1', '1,1 2,1 3,1 4,1'])
    const aside = await Array.fromAsync(unhandled(system, paid))
    expect(aside.map(({ data }) => data).toSorted((a, b) => a - b)).toEqual([2, 3, 3, 3, 3])
    expect(aside.find(({ data }) => data === 2)!.error).toMatch(/^503; the state cannot be restored: state\.format/)
  })

  test('can be read in another cluster', async () => {
    const node = { name: 'a', cluster: 'far', over: nats({ servers: server.url }), expect: 1 }
    await using far = await createSystem({ threads: 0, node })
    const there = reader(listener, { hear: counted }, { from: 'troupe' })
    const [ear, own, one] = await Promise.all([far.spawn(there), system.spawn(hearingSlowly), system.spawn(teller)])
    await one.ask.tell(3)
    await expect.poll(async () => (await own.ask.heard()).slice(-3)).toEqual(upTo(3))
    await expect.poll(() => ear.ask.heard()).toEqual(await own.ask.heard())
  })

  test('leave time to others on the thread of a reader that has many to catch up with', async () => {
    await (await system.spawn(teller)).ask.tell(40)
    let next: NodeJS.Immediate
    const turn = (): void => {
      loop.turns++
      next = setImmediate(turn)
    }
    turn()
    const busy = await system.spawn(computing)
    await expect.poll(async () => (await busy.ask.turns()).length).toBeGreaterThanOrEqual(40)
    clearImmediate(next!)
    expect(new Set((await busy.ask.turns()).slice(0, 40)).size).toBeGreaterThan(3)
  })
})

test('a reader has as much time as any of its handlers', () => {
  const waiting = behavior(import.meta, {
    name: 'waiting',
    state: () => ({ last: 0 }),
    handlers: {
      soon: (ctx, number: number) => void (ctx.state.last = number),
      late: (ctx, number: number) => void (ctx.state.last = number),
    },
    options: { soon: { deadline: 100 } },
  })
  const limitOf = (b: object): unknown => (b as { options: Record<string, object> }).options['~read']
  expect(limitOf(reader(waiting, { soon: counted }))).toEqual({ deadline: 1_100 })
  expect(limitOf(reader(waiting, { soon: counted, late: counted }))).toEqual({ deadline: 31_000 })
  expect(limitOf(reader(waiting, { late: counted }))).toBeUndefined()
})

test('where no server can be, they are heard by followers alone', async () => {
  assertDeterministic(teller, undefined, [['tell', 3]])
  await simulate(1, async sim => {
    const followed: number[] = []
    const [one] = await Promise.all([sim.spawn(teller), sim.spawn(hearing)])
    counted.on(sim, one, number => followed.push(number))
    await one.ask.tell(3)
    await sim.sleep(1_000)
    expect(followed).toEqual([1, 2, 3])
  })
})

test('whoever stores nothing is told what it lacks', async () => {
  await using system = await createSystem({ threads: 0 })
  system.on('fault', () => {})
  const one = await system.spawn(teller)
  await expect(one.ask.tell(1)).rejects.toThrow(
    "event 'counted' is durable, which needs a NATS server: createSystem({ node: { name, over: nats({ servers }), expect } })",
  )
  expect(() => event('a b', { durable: jetstream })).toThrow("1 to 64 letters, digits, '_', '.' and '-'")
  expect(() => event('a', { durable: true as never })).toThrow("pass jetstream, from '@troupe/actors/nats'")
  expect(() => reader(listener, { hear: event<number>('told') })).toThrow('made by event(name, { durable: jetstream })')
  expect(() => reader(hearing, { hear: counted })).toThrow('reads events already: name all of them at once')
  for (const from of ['', [], ['a b'], 1 as never])
    expect(() => reader(listener, { hear: counted }, { from })).toThrow('pass the name of a cluster, or several')
})
