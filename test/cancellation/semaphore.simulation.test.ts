// A channel that serves as a semaphore gets all its slots back from cancelled code, whenever that is cancelled. A channel
// that holds jobs loses none to it.
import { after, behavior, type Channel, goroutine, node, select, thread, trySelect } from '@troupe/actors'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 50) / 10)
const SLOTS = 3
const STEP_MS = 200
const ignore = (): void => {}
const step = (signal?: AbortSignal): Promise<unknown> => select({ done: after(STEP_MS) }, signal && { signal })
const simulate = (play: (sim: Simulation) => Promise<void>): Promise<void> =>
  simulateNodes(1, cluster => play(cluster.system('a')), { nodes: 2, threads: 1 })

async function withSlot(slots: Channel<unknown>, value: unknown, signal?: AbortSignal): Promise<void> {
  await slots.send(value)
  try {
    await step(signal)
  } finally {
    await slots.receive()
  }
}
const USES: Record<string, (slots: Channel<unknown>, signal: AbortSignal) => Promise<unknown>> = {
  'one slot': (slots, signal) => withSlot(slots, {}, signal),
  'a slot that it takes late': slots => step().then(() => withSlot(slots, null)),
  'two slots at once': (slots, signal) => Promise.allSettled([withSlot(slots, 1, signal), withSlot(slots, 1)]),
  'a slot for each round': async slots => {
    for (let round = 0; ; round++) await withSlot(slots, round)
  },
  'a slot with timeouts': async (slots, signal) => {
    await slots.send(1, { deadline: 1_000 })
    await step(signal).catch(ignore)
    await slots.receive({ deadline: 1_000 })
  },
  'a slot from trySend': async (slots, signal) => {
    if (slots.trySend(1)) await step(signal).finally((): unknown => slots.receive())
  },
  'a slot from trySend for each round': async slots => {
    for (let round = 0; round < 20 && slots.trySend(1); round++) await step().finally((): unknown => slots.receive())
  },
  'a slot from trySelect': async slots => {
    if (trySelect({ slot: slots.sending(1) })) await step().finally((): unknown => slots.receive())
  },
}
const TAKES = {
  tryReceive: (jobs: Channel<unknown>) => jobs.tryReceive(),
  trySelect: (jobs: Channel<unknown>) => trySelect({ job: jobs.receiving() }),
}
const contender = behavior(import.meta, {
  name: 'contender',
  state: () => ({}),
  handlers: {
    async loop(_ctx, slots: Channel<unknown>) {
      for (;;) {
        await slots.send(1)
        await slots.receive()
        await select({ done: after(0.5) })
      }
    },
    async hold(ctx, slots: Channel<unknown>) {
      await slots.send(1)
      await select({ done: after(1e6) }, { signal: ctx.signal }).finally((): unknown => slots.receive())
    },
    async choose(ctx, slots: Channel<unknown>) {
      await select({ quit: ctx.channel().receiving(), slot: slots.sending(1) })
      await step().finally((): unknown => slots.receive())
    },
    async requeue(_ctx, jobs: Channel<unknown>) {
      await step()
      await jobs.send('returned')
      await jobs.receive()
    },
  },
  options: {
    hold: { cancellable: true },
    loop: { cancellable: true },
    choose: { cancellable: true },
    requeue: { cancellable: true },
  },
})
const borrower = goroutine(import.meta, 'borrower', async (_ctx, pool: Channel<string>) => {
  await pool.send('connection')
  for (; ; await step()) await pool.send((await pool.receive()).value!)
})
const ATTEMPTS = {
  'sends that time out': (slots: Channel<unknown>) => slots.send(null, { deadline: 1 }).catch(ignore),
  'selects that time out': (slots: Channel<unknown>) => select({ slot: slots.sending(null), late: after(1) }),
}
type Attempt = keyof typeof ATTEMPTS
const retrier = goroutine(import.meta, 'retrier', async (ctx, attempt: Attempt, slots: Channel<unknown>) => {
  for (let round = 0; round < 300; round++) await ATTEMPTS[attempt](slots)
  await withSlot(slots, null, ctx.signal)
})
const taker = goroutine(import.meta, 'taker', async (_ctx, attempt: Attempt, jobs: Channel<unknown>) => {
  await ATTEMPTS[attempt](jobs)
  await step()
  await jobs.receive()
})
const poller = goroutine(import.meta, 'poller', async (ctx, slots: Channel<unknown>) => {
  for (let round = 0; round < 300; round++) if (slots.trySend(null)) slots.tryReceive()
  await withSlot(slots, null, ctx.signal)
})
const user = goroutine(import.meta, 'user', async (ctx, use: string, slots: Channel<unknown>) => {
  await USES[use]!(slots, ctx.signal)
})
const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({}),
  handlers: {
    use: async (ctx, use: string, slots: Channel<unknown>) => void (await USES[use]!(slots, ctx.signal)),
    async fanOut(_ctx, slots: Channel<unknown>, values: unknown[]) {
      await Promise.allSettled(values.map(value => withSlot(slots, value)))
    },
    async poll(_ctx, take: keyof typeof TAKES, channel: Channel<unknown>, sendsFirst: boolean) {
      if (sendsFirst) await channel.send(null)
      await step()
      TAKES[take](channel)
    },
    ping: () => 'pong',
    create: (ctx, capacity: number) => ctx.channel<unknown>({ capacity }),
  },
  options: { use: { cancellable: true }, fanOut: { cancellable: true }, poll: { cancellable: true } },
})
const crawler = goroutine(import.meta, 'crawler', async (ctx, pages: Channel<string>, links: string[]) => {
  for (;;) {
    for (const link of links.splice(0)) await pages.send(link)
    const { value } = await pages.receive()
    await pages.send(`${value}/more`)
    await step(ctx.signal).catch(ignore)
  }
})

async function valuesIn<T>(channel: Channel<T>): Promise<T[]> {
  channel.close()
  return Array.fromAsync(channel)
}

describe.for([thread(0), thread(1), node('b')])('on %j', on => {
  describe.for(Object.keys(USES))('code with %s', use => {
    test.for([0.5, 1.5])('frees it after a stop in step %d', steps =>
      simulate(async sim => {
        const slots = sim.channel<unknown>({ capacity: SLOTS })
        const task = sim.go(user(use, slots), { on })
        await sim.sleep(steps * STEP_MS)
        expect(await Promise.race([task.stop(), sim.sleep(1_000).then(() => 'late')])).not.toBe('late')
        expect(await valuesIn(slots)).toEqual([])
      }),
    )
    test.for([0.5, 1.5])('frees it after a timeout of its caller in step %d', steps =>
      simulate(async sim => {
        const slots = sim.channel<unknown>({ capacity: SLOTS })
        const ref = await sim.spawn(desk, undefined, { on })
        await Promise.allSettled([ref.with({ deadline: steps * STEP_MS }).ask.use(use, slots)])
        await ref.with({ deadline: 1_000 }).ask.ping()
        expect(await valuesIn(slots)).toEqual([])
      }),
    )
  })

  describe.for(Object.keys(ATTEMPTS) as Attempt[])('after %s, a stopped goroutine', attempt => {
    test('frees its slot', () =>
      simulate(async sim => {
        const slots = sim.channel<unknown>({ capacity: 1 })
        await slots.send(null)
        const task = sim.go(retrier(attempt, slots), { on })
        await sim.sleep(10_000)
        await Promise.all([slots.receive(), sim.sleep(STEP_MS / 2)])
        await task.stop()
        expect(await valuesIn(slots)).toEqual([])
      }))
    test('takes no job', () =>
      simulate(async sim => {
        const jobs = sim.channel<unknown>({ capacity: 1 })
        await jobs.send('job')
        const task = sim.go(taker(attempt, jobs), { on })
        await sim.sleep(STEP_MS / 2)
        await task.stop()
        expect(await valuesIn(jobs)).toEqual(['job'])
      }))
  })

  test('a cancelled handler frees slots that have different values', () =>
    simulate(async sim => {
      const slots = sim.channel<unknown>({ capacity: SLOTS })
      const ref = await sim.spawn(desk, undefined, { on })
      await Promise.allSettled([ref.with({ deadline: STEP_MS / 2 }).ask.fanOut(slots, [{}, {}, 'a', 'b', 'c'])])
      await ref.ask.ping()
      expect(await valuesIn(slots)).toEqual([])
    }))

  test('handlers leave no slot taken if they are cancelled during a send or a receive', () =>
    simulate(async sim => {
      const refs = await Promise.all([1, 2, 3].map(() => sim.spawn(contender, undefined, { on })))
      for (let round = 0; round < 20; round++) {
        const slots = sim.channel<unknown>({ capacity: 2 })
        const asks = refs.map(ref => ref.with({ deadline: 10 + round * 0.3 }).ask.loop(slots))
        await Promise.allSettled([...asks, sim.sleep(STEP_MS)])
        expect(await valuesIn(slots)).toEqual([])
      }
    }))
  const impatient = async (sim: Simulation) =>
    (await sim.spawn(contender, undefined, { on })).with({ deadline: STEP_MS / 2 }).ask
  test('a cancelled handler frees a slot that it has taken in a select', () =>
    simulate(async sim => {
      const slots = sim.channel<unknown>({ capacity: 1 })
      await Promise.allSettled([(await impatient(sim)).choose(slots), sim.sleep(2 * STEP_MS)])
      expect(await valuesIn(slots)).toEqual([])
    }))
  test('a cancelled handler whose value a reader has taken does not wait for the next job', () =>
    simulate(async sim => {
      const jobs = sim.channel<unknown>({ capacity: 1 })
      await Promise.allSettled([jobs.receive(), (await impatient(sim)).requeue(jobs), sim.sleep(2 * STEP_MS)])
      await Promise.all([jobs.send('next'), sim.sleep(STEP_MS)])
      expect(await valuesIn(jobs)).toEqual(['next'])
    }))
  test('a stopped goroutine borrows nothing more from a pool that it has filled', () =>
    simulate(async sim => {
      const pool = sim.channel<string>({ capacity: 1 })
      const task = sim.go(borrower(pool), { on })
      await sim.sleep(STEP_MS / 2)
      await task.stop()
      expect(await valuesIn(pool)).toEqual(['connection'])
    }))

  test.for(['the caller', 'itself'])('a stopped crawler takes no more pages from a queue that %s has filled', filler =>
    simulate(async sim => {
      const pages = sim.channel<string>({ capacity: 10 })
      const links = ['a', 'b']
      if (filler === 'the caller') for (const link of links.splice(0)) await pages.send(link)
      const task = sim.go(crawler(pages, links), { on })
      await sim.sleep(STEP_MS / 2)
      await task.stop()
      expect(await valuesIn(pages)).toEqual(['b', 'a/more'])
    }),
  )
})

test('a stopped goroutine frees its slot after it has freed others with tryReceive', () =>
  simulate(async sim => {
    const slots = sim.channel<unknown>({ capacity: 1 })
    const task = sim.go(poller(slots), { on: thread(0) })
    await sim.sleep(STEP_MS / 2)
    await task.stop()
    expect(await valuesIn(slots)).toEqual([])
  }))

test.for(['tryReceive', 'trySelect'] as const)('%s in a cancelled handler frees its slot, but takes no job', take =>
  simulate(async sim => {
    const [jobs, slots] = [sim.channel<unknown>({ capacity: 1 }), sim.channel<unknown>({ capacity: 1 })]
    const ref = await sim.spawn(desk, undefined, { on: thread(0) })
    await jobs.send('job')
    for (const channel of [jobs, slots]) {
      await Promise.allSettled([ref.with({ deadline: STEP_MS / 2 }).ask.poll(take, channel, channel === slots)])
      await ref.ask.ping()
    }
    expect([await valuesIn(jobs), await valuesIn(slots)]).toEqual([['job'], []])
  }),
)

test.for(['goroutine', 'handler'])('a cancelled %s whose value another reader took does not wait for a job', kind =>
  simulate(async sim => {
    const [jobs, on] = [sim.channel<unknown>({ capacity: 1 }), thread(0)]
    const ref = await sim.spawn(desk, undefined, { on })
    const task = kind === 'goroutine' ? sim.go(user('one slot', jobs), { on }) : undefined
    if (task === undefined) void Promise.allSettled([ref.with({ deadline: STEP_MS / 2 }).ask.use('one slot', jobs)])
    await jobs.receive()
    await sim.sleep(STEP_MS / 2)
    void task?.stop()
    await sim.sleep(STEP_MS)
    await jobs.send('job')
    expect(await valuesIn(jobs)).toEqual(['job'])
  }),
)

describe.for(['a', 'aaa', 'aac'])('handlers on the nodes %s', nodes => {
  test.for(['hold', 'contend for'])(
    "that %s slots leave none taken if they are cancelled while the channel's node leaves",
    async use => {
      for (let seed = 1; seed <= SEEDS; seed++) {
        await simulateNodes(
          seed,
          async cluster => {
            const sim = cluster.system('a')
            const creator = await sim.spawn(desk, undefined, { on: node('b') })
            const play = async (_: unknown, index: number): Promise<Channel<unknown>> => {
              const slots = await creator.ask.create(2)
              const options = { deadline: 100 + index * 10 }
              const askOn = async (name: string): Promise<void> => {
                const { ask } = (await sim.spawn(contender, undefined, { on: node(name) })).with(options)
                await (use === 'hold' ? ask.hold(slots) : ask.loop(slots))
              }
              await Promise.allSettled(nodes.split('').map(askOn))
              return slots
            }
            const played = Promise.all(Array.from({ length: 50 }, play))
            await sim.sleep(150)
            await cluster.leave('b')
            await Promise.all([played, sim.sleep(2_000)])
            expect((await Promise.all((await played).map(valuesIn))).flat()).toEqual([])
          },
          { nodes: 3, threads: seed % 2 },
        )
      }
    },
  )
})
