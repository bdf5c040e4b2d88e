// A declared error class is a refusal under every host, and arrives as an instance.
import { behavior, declareRefusals, node, pool, type Ref, Refusal, type System } from '@troupe/actors'
import { persistent, transaction, workflow } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { HttpError, mergingShop, NotFound, search, shop } from './shop.ts'

declareRefusals({ HttpError })

async function expectNotFound(call: Promise<unknown>): Promise<void> {
  const error = await call.catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(HttpError)
  expect(error).toMatchObject({ name: 'NotFound', message: 'status 404', status: 404 })
  expect((error as HttpError).violations).toEqual([{ field: 'size', help: 'https://shop.example/sizes' }])
}

const HOSTS: Record<string, (system: System) => Promise<unknown>> = {
  plain: system => system.spawn(shop),
  pool: system => system.spawn(pool(shop, { size: 1 })),
  singleton: system => system.spawn(singleton(shop)),
  'replicated keys': async system =>
    (await system.spawn(sharded(replicated(shop, { replicas: 1, durable: false })))).at('a'),
  sharded: async system => (await system.spawn(sharded(shop))).at('a'),
  persistent: async system => (await system.spawn(sharded(persistent(shop)))).at('a'),
  replicated: system => system.spawn(replicated(shop, { replicas: 1, durable: false })),
  available: async system => (await system.spawn(sharded(available(mergingShop, { durable: false })))).at('a'),
}

test.each(Object.keys(HOSTS))('%s: the caller gets an instance, and the actor keeps its state', host =>
  simulate(1, async sim => {
    sim.on('fault', ({ error }) => expect.fail(String(error)))
    const ref = (await HOSTS[host]!(sim)) as Ref<typeof shop>
    ref.tell.find()
    await expectNotFound(ref.ask.find())
    if (host !== 'available') await expectNotFound(ref.ask.findLater())
    expect(await ref.ask.visits()).toBe(2)
  }),
)

test('from another node, with the line of its handler', () =>
  simulateNodes(1, async cluster => {
    const ref = await cluster.system('a').spawn(shop, undefined, { on: node('b') })
    await expectNotFound(ref.ask.find())
    expect(await ref.ask.find().catch((error: Error) => error.stack)).toMatch(/at findItem /)
    expect(await ref.ask.parse().catch((error: Error) => error.stack)).toMatch(/at parseItem /)
  }))

test('from a goroutine, a receipt and a transaction', () =>
  simulate(1, async sim => {
    await expectNotFound(sim.go(search()).done)
    const ref = (await sim.spawn(sharded(persistent(shop)))).at('a')
    for (let n = 0; n < 2; n++) {
      await expectNotFound(ref.with({ idempotencyKey: 'ask' }).ask.find())
      await expectNotFound(transaction(sim, [ref], held => held.ask.find(), { idempotencyKey: 'joint' }))
    }
    expect(await ref.ask.visits()).toBe(1)
  }))

class Gone extends HttpError {}
Object.assign(Gone.prototype, { statusCode: 410, toString: () => 'gone' })
const front = behavior(import.meta, {
  name: 'front',
  state: () => 0,
  handlers: {
    leave: () => Promise.reject(new Gone(410)),
    amend: (_, ref: Ref<typeof shop>, changes: object) =>
      ref.ask.find().catch((error: Error) => Promise.reject(Object.assign(error, changes))),
  },
})

test('the fields on the prototype of a subclass arrive, without its methods', () =>
  simulate(1, async sim => {
    const error = await (await sim.spawn(front)).ask.leave().catch((thrown: unknown) => thrown)
    expect(error).toMatchObject({ statusCode: 410 })
    expect(Object.keys(error as object)).not.toContain('toString')
  }))

test.each([{ status: 403 }, { message: 'hidden' }, { order: 7 }])(
  'one that is thrown again with %o keeps that',
  changes =>
    simulate(1, async sim => {
      const ref = await sim.spawn(front)
      await expect(ref.ask.amend(await sim.spawn(shop), changes)).rejects.toMatchObject(changes)
    }),
)

let attempts = 0
const order = workflow(import.meta, {
  name: 'order',
  async run(ctx) {
    const error = await ctx.step('find', () => (attempts++, Promise.reject(new NotFound(404)))).catch(thrown => thrown)
    if (error instanceof HttpError) throw error
  },
})

test('a step that throws one is not retried, and its run can catch it and fail with it', () =>
  simulate(1, async sim => {
    const run = (await sim.spawn(sharded(order))).at('a')
    await run.ask.start()
    await expectNotFound(run.ask.result())
    expect(attempts).toBe(1)
  }))

test.each([{ Error }, { Refusal }, { Map }, [HttpError], HttpError].map(classes => [classes]))(
  'declaring %o is refused',
  classes => expect(() => declareRefusals(classes as never)).toThrow(/^declareRefusals: /),
)

test('a simulation prints a fault only if no caller and no listener has seen it', async () => {
  using printed = vi.spyOn(console, 'error').mockImplementation(() => {})
  const tell = async (system: System): Promise<void> => {
    const ref = await system.spawn(shop)
    ref.tell.parse()
    await ref.ask.visits()
  }
  await simulate(1, async sim => await (await sim.spawn(shop)).ask.parse().catch(() => {}))
  await simulate(1, sim => tell(sim.on('fault', () => {})))
  expect(printed).not.toHaveBeenCalled()

  await simulate(7, tell)
  expect(printed.mock.calls.join('\n')).toMatch(/seed 7[^]*\(resume\)[^]*no such size/)
})
