// close() and `stopping` hooks: how long it waits, in which order they run, and how it reports those that it cuts off.
import { behavior, CloseIncomplete, goroutine, InvalidCall, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

let sim: Simulation
let saved: string[]
/** When the connection is free again. */
let freeAt: number

const forEver = (): Promise<void> => sim.sleep(1e9)
/** One write at a time, as over one connection to a database. */
async function write(name: string, ms: number): Promise<void> {
  freeAt = Math.max(freeAt, sim.now()) + ms
  await sim.sleep(freeAt - sim.now())
  saved.push(name)
}

/** Its hook takes so many ms of the connection. */
const customer = behavior(import.meta, {
  name: 'customer',
  state: (ms: number) => ({ ms }),
  stopping: ctx => (ctx.state.ms === Infinity ? forEver() : write(ctx.self.id, ctx.state.ms)),
  handlers: { hang: forEver },
})
const ledger = behavior(import.meta, {
  name: 'ledger',
  state: () => ({}),
  handlers: { save: (_ctx, name: string) => write(name, 100), hang: forEver },
})
const database = behavior(import.meta, {
  name: 'database',
  state: () => ({}),
  stopping: () => void saved.push('disconnected'),
  handlers: { save: (_ctx, name: string) => write(name, 100) },
})
const client = behavior(import.meta, {
  name: 'client',
  state: (init: { to: Ref<{ save(name: string): void }>; by: 'ask' | 'tell' }) => init,
  stopping: async ({ state }) => await state.to[state.by].save('client'),
  handlers: {},
})

function run(body: () => Promise<void>, seed = 1): Promise<void> {
  const begin = (made: Simulation): Promise<void> => {
    ;[sim, saved, freeAt] = [made, [], 0]
    return body()
  }
  return simulate(seed, begin, { threads: 2 })
}
const many = <T>(count: number, make: (n: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, n) => make(n)))
async function cutOff(closing: Promise<unknown>): Promise<CloseIncomplete> {
  const error = await closing.catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(CloseIncomplete)
  return error as CloseIncomplete
}

test('it waits as long as hooks keep ending, beyond the limit of a turn', () =>
  run(async () => {
    await many(100, () => sim.spawn(customer, 1_000))
    await sim.close()
    expect(saved).toHaveLength(100)
  }))

test('at the deadline it names exactly those that it cuts off', () =>
  run(async () => {
    const all = await many(100, () => sim.spawn(customer, 1_000))
    const began = sim.now()
    const { actors, unnamed, code, message } = await cutOff(sim.close({ deadline: 20_500 }))
    expect(sim.now() - began).toBeLessThan(22_000)
    expect([...saved, ...actors.map(({ actor }) => actor)].sort()).toEqual(all.map(({ id }) => id).sort())
    expect(actors[0]).toMatchObject({ behavior: 'customer', key: undefined, why: 'running' })
    expect([code, unnamed]).toEqual(['close-incomplete', 0])
    expect(message).toMatch(/^close: 80 actors were cut off: customer#.* 70 more; pass a longer deadline/)
  }))

test('a deadline gives one slow hook all its time', () =>
  run(async () => {
    await sim.spawn(customer, 50_000)
    await sim.close({ deadline: 60_000 })
    expect(saved).toHaveLength(1)
  }))

test('a hook that hangs is cut off, and so is its parent’s, which waits for it; the others run', () =>
  run(async () => {
    const parent = behavior(import.meta, {
      name: 'parent',
      state: () => ({}),
      started: ctx => void ctx.spawn(customer, Infinity),
      stopping: () => void saved.push('parent'),
      handlers: {},
    })
    await sim.spawn(database)
    await sim.spawn(parent)
    const { actors } = await cutOff(sim.close())
    expect(actors.map(({ behavior: name, why }) => `${name} ${why}`).sort()).toEqual([
      'customer running',
      'parent waiting',
    ])
    expect(saved).toEqual(['disconnected'])
  }))

test('`await using` throws the error, unless the program has got it from close()', async () => {
  await run(async () => {
    await sim.spawn(customer, Infinity)
    await cutOff(Promise.resolve(sim[Symbol.asyncDispose]()))
    await expect(sim[Symbol.asyncDispose]()).resolves.toBeUndefined()
  })
})

test('turns, goroutines and threads that hang are no error while no hook is lost', () =>
  run(async () => {
    const hung = [
      await sim.spawn(customer, 10, { on: thread(1) }),
      await sim.spawn(ledger, undefined, { on: thread(1) }),
    ]
    for (const one of hung) one.tell.hang()
    sim.go(goroutine(import.meta, 'deaf', forEver)(), { on: thread(1) })
    await sim.sleep(100)
    sim.on('threadLost', () => {}).hangThread(2)
    await sim.close()
    expect(saved).toHaveLength(1)
  }))

test('hooks on a blocked thread are counted', () =>
  run(async () => {
    await many(3, () => sim.spawn(customer, 10, { on: thread(2) }))
    sim.on('threadLost', () => {}).hangThread(2)
    expect(await cutOff(sim.close())).toMatchObject({ actors: [], unnamed: 3 })
  }))

test.each(['ask', 'tell'] as const)('hooks can %s actors without hooks, and those spawned before them', async by => {
  for (let seed = 1; seed <= 5; seed++) {
    await run(async () => {
      const stores = [await sim.spawn(ledger), await sim.spawn(database)]
      await many(20, n => sim.spawn(client, { to: stores[n % 2]!, by }))
      await sim.close()
      expect(saved, `seed ${seed}`).toEqual([...Array<string>(20).fill('client'), 'disconnected'])
    }, seed)
  }
})

test('a hook’s message that is never handled, and a hook whose ask expires, are reported', () =>
  run(async () => {
    const to = await sim.on('fault', () => {}).spawn(ledger)
    to.tell.hang()
    await Promise.all([sim.spawn(client, { to, by: 'tell' }), sim.spawn(client, { to, by: 'ask' })])
    const { actors } = await cutOff(sim.close())
    expect(actors.map(({ behavior: name, why }) => `${name} ${why}`).sort()).toEqual([
      'client expired',
      'ledger unhandled',
    ])
  }))

test('a hook that throws is a fault, and keeps no other from running', () =>
  run(async () => {
    const thrower = behavior(import.meta, {
      name: 'thrower',
      state: () => ({}),
      stopping: () => Promise.reject(new Error('failed')),
      handlers: {},
    })
    const faults: string[] = []
    sim.on('fault', ({ method }) => void faults.push(method))
    await Promise.all([sim.spawn(customer, 10), sim.spawn(thrower)])
    await sim.close()
    expect([faults, saved.length]).toEqual([['stopping'], 1])
  }))

test('close({ drain: false }) does not wait for messages that were already in a mailbox', () =>
  run(async () => {
    const [to] = [await sim.spawn(ledger), await sim.spawn(customer, 10)]
    let dead = 0
    sim.on('deadLetter', ({ count }) => void (dead += count))
    for (let n = 0; n < 1_000; n++) to.tell.save('backlog')
    await sim.close({ drain: false })
    expect(dead).toBeGreaterThan(900)
    expect(dead + saved.length).toBe(1_001)
  }))

test('a wrong deadline is refused, and leaves the system open', () =>
  run(async () => {
    for (const options of [{ deadline: -1 }, { deadline: NaN }, { timeout: 1 }])
      await expect(sim.close(options as never)).rejects.toBeInstanceOf(InvalidCall)
    await sim.spawn(ledger)
  }))

test('leave() does the same for actors that cannot move', () =>
  simulateNodes(
    1,
    async cluster => {
      ;[sim, saved, freeAt] = [cluster.system('a'), [], 0]
      const to = await sim.spawn(ledger)
      await many(100, () => sim.spawn(client, { to, by: 'tell' }))
      const stuck = await sim.spawn(customer, Infinity)
      const { actors } = await cutOff(cluster.leave('a'))
      expect([actors.map(({ actor }) => actor), saved.length]).toEqual([[stuck.id], 100])
    },
    { nodes: 1 },
  ))
