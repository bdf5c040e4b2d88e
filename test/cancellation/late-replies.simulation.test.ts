// Replies that race their caller's abort or deadline: those of a long poll, and those with a producer's receiver.
import {
  behavior,
  type Channel,
  goroutine,
  node,
  type Place,
  type Receiver,
  type Ref,
  type Sender,
  thread,
} from '@troupe/actors'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const ROUNDS = 40
let producers = 0
const endless = goroutine(import.meta, 'lateReplies.endless', async (_ctx, out: Sender<number>) => {
  producers++
  await out.send(1).finally(() => producers--)
})
const inbox = behavior(import.meta, {
  name: 'lateReplies.inbox',
  state: (values: Channel<number>) => ({ values }),
  handlers: {
    async poll(ctx, workMs: number) {
      const { value } = await ctx.state.values.receive()
      if (workMs > 0) await pause(workMs)
      return value
    },
    async pollField(ctx, workMs: number) {
      const got = await ctx.state.values.receive()
      await pause(workMs)
      return got
    },
    async work(ctx, workMs: number) {
      const { value } = await ctx.state.values.receive()
      await ctx.shield(() => pause(workMs))
      return value
    },
    async passOn(ctx, workMs: number) {
      const { value } = await ctx.state.values.receive()
      ctx.channel({ capacity: 1 }).trySend(value)
      await pause(workMs)
      return value
    },
    async stream(ctx, workMs: number) {
      const values = ctx.produce(endless)
      await pause(workMs)
      return { values }
    },
  },
  options: {
    poll: { cancellable: true },
    pollField: { cancellable: true },
    work: { cancellable: true },
    passOn: { cancellable: true },
  },
})
const poller = goroutine(import.meta, 'lateReplies.poller', (_ctx, from: Ref<typeof inbox>) => from.ask.poll(1_000))
const three = goroutine(import.meta, 'lateReplies.three', async (_ctx, out: Sender<number>) => {
  for (const n of [1, 2, 3]) await out.send(n)
})
const payments = behavior(import.meta, { name: 'lateReplies.payments', state: () => ({}), handlers: { charge() {} } })
type Step = 'tell' | 'ask' | 'take' | 'try to take all' | 'pause'
const desk = behavior(import.meta, {
  name: 'lateReplies.desk',
  state: (init: { orders: Channel<unknown>; payments: Ref<typeof payments> }) => init,
  handlers: {
    async next({ state: { orders, payments } }, steps: Step[]) {
      const taken = []
      for (const step of steps) {
        if (step === 'tell') payments.tell.charge()
        else if (step === 'ask') await payments.ask.charge()
        else if (step === 'take') taken.push((await orders.receive()).value)
        else if (step === 'pause') await pause(300)
        else for (let got; (got = orders.tryReceive());) taken.push(got.value)
      }
      return taken
    },
    addStream: ctx => ctx.state.orders.trySend(ctx.produce(three)),
    tell: ctx => ctx.state.payments.tell.charge(),
  },
  options: { next: { cancellable: true, interleave: true } },
})
let pause: (ms: number) => Promise<unknown>

/** Sends one value in each round, ever closer to the moment at which the caller gives up, and counts their fates. */
async function poll(
  on: Place,
  how: string,
  workMs: number,
  handler: 'poll' | 'pollField' | 'work' | 'passOn' = 'poll',
): Promise<Record<'returned' | 'kept' | 'reported', number>> {
  const counts = { returned: 0, kept: 0, reported: 0 }
  await simulateNodes(
    1,
    async cluster => {
      const sim = cluster.system('a')
      pause = ms => sim.sleep(ms)
      const values = sim.channel<number>({ capacity: 1 })
      const ref = await sim.spawn(inbox, values, { on })
      sim.on('deadLetter', ({ method, reason, count }) => {
        if (method === handler && reason === 'expired') counts.reported += count
      })
      for (let round = 0; round < ROUNDS; round++) {
        const abort = new AbortController()
        const polled = ref.with(how === 'abort' ? { signal: abort.signal } : { deadline: 100 }).ask[handler](workMs)
        polled.then(
          () => counts.returned++,
          () => {},
        )
        void sim.sleep(100).then(() => abort.abort())
        await sim.sleep(70 + round)
        await values.send(round)
        await sim.sleep(100 + workMs)
        if (await values.receive({ deadline: 50 }).catch(() => {})) counts.kept++
      }
      await sim.sleep(2_000)
    },
    { nodes: 2, threads: 1 },
  )
  return counts
}

describe.for([thread(0), thread(1), node('b')])(
  'a channel value that a cancelled or expired ask has taken, with the handler on %j',
  on => {
    test.for([
      ['abort', 10],
      ['deadline', 0],
    ] as const)('is not lost at the %s of a long poll', async ([how, workMs]) => {
      const { returned, kept, reported } = await poll(on, how, workMs)
      expect([returned + kept, reported]).toEqual([ROUNDS, 0])
      expect([returned, kept]).not.toContain(0)
    })
    test.for(['poll', 'pollField'] as const)(
      'returns to its channel from a reply that comes long after the deadline: %s',
      async handler => {
        expect(await poll(on, 'deadline', 200, handler)).toEqual({ returned: 0, kept: ROUNDS, reported: 0 })
      },
    )
    test.for(['work', 'passOn'] as const)(
      'does not return to its channel if the handler has used it, and is reported: %s',
      async handler => {
        const { returned, kept, reported } = await poll(on, 'deadline', 200, handler)
        expect([returned, kept + reported]).toEqual([0, ROUNDS])
        expect(kept).toBeLessThan(ROUNDS - 5)
      },
    )
    test('stops the goroutine that feeds it, if it is a channel from produce() and the reply is too late', () =>
      simulateNodes(
        1,
        async cluster => {
          const sim = cluster.system('a')
          pause = ms => sim.sleep(ms)
          const ref = await sim.spawn(inbox, sim.channel<number>(), { on })
          await expect(ref.with({ deadline: 100 }).ask.stream(200)).rejects.toThrow('no reply')
          expect(producers).toBe(1)
          await sim.sleep(500)
          expect(producers).toBe(0)
        },
        { nodes: 2, threads: 1 },
      ))
  },
)

test.for([thread(1), node('b', 1)])(
  'a channel value in a reply returns to its channel if the caller was stopped, with the handler on %j',
  on =>
    simulateNodes(
      1,
      async cluster => {
        const sim = cluster.system('a')
        pause = ms => sim.sleep(ms)
        const values = sim.channel<number>({ capacity: 1 })
        const task = sim.go(poller(await sim.spawn(inbox, values, { on })))
        await values.send(7)
        await sim.sleep(300)
        await task.stop()
        expect((await values.receive({ deadline: 2_000 })).value).toBe(7)
      },
      { nodes: 2, threads: 1 },
    ),
)

describe.for([thread(0), thread(1), node('b')])('after a too late reply from %j', on => {
  const withDesk = (run: (sim: Simulation, orders: Channel<unknown>, ref: Ref<typeof desk>) => Promise<void>) =>
    simulateNodes(
      1,
      async cluster => {
        const sim = cluster.system('a').on('deadLetter', () => {})
        pause = ms => sim.sleep(ms)
        const orders = sim.channel<unknown>({ capacity: 3 })
        await run(sim, orders, await sim.spawn(desk, { orders, payments: await sim.spawn(payments) }, { on }))
      },
      { nodes: 2, threads: 1 },
    )

  test.for<[string, Step[], number[]]>([
    ['all values of a batch go back', ['take', 'try to take all', 'pause'], [1, 2, 3]],
    ['a value goes back if the turn has sent only before it', ['ask', 'tell', 'take', 'pause'], [1, 2, 3]],
    ['a value that a tell may have passed on does not go back', ['take', 'pause', 'tell'], [2, 3]],
    ['a value that an ask may have passed on does not go back', ['take', 'ask', 'pause'], [2, 3]],
  ])('%s', ([, steps, left]) =>
    withDesk(async (sim, orders, ref) => {
      for (const n of [1, 2, 3]) await orders.send(n)
      await expect(ref.with({ deadline: 100 }).ask.next(steps)).rejects.toMatchObject({ code: 'expired' })
      await ref.ask.tell() // the tell of another turn does not count
      await sim.sleep(1_000)
      orders.close()
      expect(await Array.fromAsync(orders)).toEqual(left)
    }),
  )
  test('a stream that the handler took from a channel returns to that channel, and can still be read', () =>
    withDesk(async (sim, orders, ref) => {
      await ref.ask.addStream()
      await expect(ref.with({ deadline: 100 }).ask.next(['take', 'pause'])).rejects.toMatchObject({ code: 'expired' })
      await sim.sleep(1_000)
      const { value } = await orders.receive({ deadline: 1_000 })
      expect(await Array.fromAsync(value as Receiver<number>)).toEqual([1, 2, 3])
    }))
})
