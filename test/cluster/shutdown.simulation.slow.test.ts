// One deadline for every way to end a system, whatever is slow, alone and in a cluster.
import { behavior, CloseIncomplete, type SignalOptions, SystemClosed, thread } from '@troupe/actors'
import { pinToNode } from '@troupe/actors/hosting'
import { persistent, workflow } from '@troupe/actors/persistent'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

/** Longer than the turn limit, and than the 10 s after which a close without a deadline gives up. */
const SLOW_MS = 14_000
/** What the stages that follow a missed deadline may take together. */
const OVERTIME_MS = 5_000
const OPTIONS = { threads: 1, turnLimit: 12_000 }
let sim: Simulation
let hasEnded: boolean

const slowWork = (): Promise<boolean> => sim.sleep(SLOW_MS).then(() => (hasEnded = true))
const buffer = behavior(import.meta, {
  name: 'buffer',
  state: () => ({}),
  stopping: async () => void (hasEnded || (await slowWork())),
  handlers: { pin: ctx => pinToNode(ctx) },
})
const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})
const job = workflow(import.meta, { name: 'job', run: ctx => ctx.step('work', slowWork) })

const SLOW = {
  hook: () => sim.spawn(buffer),
  'hook of a pinned actor': async () => (await sim.spawn(buffer)).ask.pin(),
  step: async () => (await sim.spawn(sharded(job, { shards: 1 }))).at('one').ask.start(),
  async store() {
    const one = (await sim.spawn(sharded(persistent(counter), { shards: 1 }))).at('one')
    await one.ask.add()
    const { store } = sim
    const { commits } = store
    store.isDown = true
    one
      .with({ deadline: 60_000 })
      .ask.add()
      .catch(() => {})
    void sim.sleep(SLOW_MS).then(async () => {
      store.isDown = false
      while (store.commits === commits) await sim.sleep(5)
      hasEnded = true
    })
  },
}
type Slow = keyof typeof SLOW
const SLOWS = Object.keys(SLOW) as Slow[]

async function begin(system: Simulation, slow: Slow): Promise<void> {
  ;[sim, hasEnded] = [system, false]
  sim.on('fault', () => {})
  await SLOW[slow]()
  await sim.sleep(100)
}
function inCluster(slow: Slow, others: string[], end: (cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    await begin(cluster.system('a'), slow)
    for (const name of others) await cluster.join(name)
    await end(cluster)
  }
  return simulateNodes(1, run, { ...OPTIONS, nodes: 1 })
}
const PLACES: Record<string, (slow: Slow, end: () => Promise<void>) => Promise<void>> = {
  'outside a cluster': (slow, end) => simulate(1, system => begin(system, slow).then(end), OPTIONS),
  'on the last node': (slow, end) => inCluster(slow, [], end),
  'beside another node': (slow, end) => inCluster(slow, ['b'], end),
}

async function timed(end: Promise<unknown>): Promise<{ ms: number; error: unknown }> {
  const startedAt = sim.now()
  const error = await end.then(
    () => undefined,
    (thrown: unknown) => thrown,
  )
  return { ms: sim.now() - startedAt, error }
}

/** Sends SIGTERM. `lines` has what the shutdown has logged, and whether its `after` has ended. */
async function signal(options: SignalOptions): Promise<{ ms: number; code: number; lines: string[] }> {
  const lines: string[] = []
  sim.on('log', ({ actor, text }) => void (actor === 'shutdown' && lines.push(text)))
  await sim.leaveOnSignal({ after: () => sim.sleep(5).then(() => lines.push('after')), ...options })
  const startedAt = sim.now()
  const code = await sim.sigterm()
  return { ms: sim.now() - startedAt, code, lines }
}

describe.each(SLOWS)('a slow %s', slow => {
  describe.each(Object.entries(PLACES))('%s', (_, place) => {
    test.each([
      ['close', { deadline: 60_000 }],
      ['leave', { deadline: 60_000 }],
      ['leave', {}],
    ] as const)('ends before %s(%j) does', (way, options) =>
      place(slow, async () => {
        const { ms, error } = await timed(sim[way](options))
        await sim.sleep(5)
        expect([error, hasEnded]).toEqual([undefined, true])
        expect(ms).toBeLessThan(SLOW_MS + OVERTIME_MS)
      }),
    )
    test.each(['close', 'leave'] as const)('is cut off by a short deadline of %s', way =>
      place(slow, async () => {
        const { ms, error } = await timed(sim[way]({ deadline: 2_000 }))
        // An aborted step is no loss: its run repeats it.
        expect(error).toEqual(slow === 'step' ? undefined : expect.any(CloseIncomplete))
        expect(ms).toBeLessThan(2_000 + OVERTIME_MS)
        expect(sim.health().member).toBe(false)
      }),
    )
    test.each(['alone', 'twice', 'during close', 'during leave'])('ends before the exit on a signal %s', when =>
      place(slow, async () => {
        if (when === 'during close') void sim.close({ deadline: 60_000 })
        if (when === 'during leave') void sim.leave()
        if (when === 'twice') void sim.sleep(1_000).then(() => sim.sigterm())
        const { ms, code, lines } = await signal({})
        expect([code, hasEnded, lines.filter(line => !line.includes('could not move'))]).toEqual([0, true, ['after']])
        expect(ms).toBeLessThan(SLOW_MS + OVERTIME_MS)
      }),
    )
    test.each([2_000, 8_000])('is cut off by a signal with a deadline of %i, which has no overtime', deadline =>
      place(slow, async () => {
        const { ms, code, lines } = await signal({ deadline })
        expect([code, lines.at(-1)], lines.join('\n')).toEqual([1, 'after'])
        expect(ms).toBeLessThan(deadline)
        expect(sim.health().member).toBe(false)
      }),
    )
  })

  test.each([0, 20_000])('does not hold up the expulsion that overtakes a signal with a delay of %i', delay =>
    inCluster(slow, ['b'], async cluster => {
      const exited = signal({ deadline: 60_000, delay })
      await sim.sleep(1_000)
      await cluster.expel('a')
      const { ms, code, lines } = await exited
      expect([code, lines.filter(line => !line.includes('cut off'))]).toEqual([1, ['after']])
      expect(ms).toBeLessThan(1_000 + 4_000)
    }),
  )

  test.each(['expulsion', 'close'])('does not hold up the %s that overtakes a leave', way =>
    inCluster(slow, ['b'], async cluster => {
      const left = timed(sim.on('unhandledRejection', () => {}).leave({ deadline: 60_000 }))
      await sim.sleep(1_000)
      const { ms } = await timed(way === 'close' ? sim.close({ deadline: 2_000 }) : cluster.expel('a'))
      expect(ms).toBeLessThan(4_000)
      expect((await left).error).toBeInstanceOf(SystemClosed)
    }),
  )
})

test.each([
  ['close', [expect.stringContaining('close() was called')], undefined],
  ['leave', [], 2],
  ['drain', [], 2],
] as const)('a %s after the signal is reported only if it ends actors that could move', (call, warnings, count) =>
  simulateNodes(1, async cluster => {
    sim = cluster.system('a')
    await (await sim.spawn(counter, undefined, { name: 'one' })).ask.add()
    void sim.sleep(1).then(async () => await sim[call]())
    expect(await signal({ delay: 5_000 })).toMatchObject({ code: 0, lines: [...warnings, 'after'] })
    expect(await (await cluster.system('b').lookup(counter, 'one'))?.ask.add()).toBe(count)
  }),
)

test('a close that outlasts the deadline of a signal leaves time for `after`', () =>
  PLACES['outside a cluster']!('hook', async () => {
    sim.hangThread(1)
    const lines = [
      expect.stringContaining('thread 1 is blocked'),
      expect.stringContaining('closing has failed: it took over'),
      'after',
    ]
    expect(await signal({ deadline: 4_000 })).toMatchObject({ code: 1, lines })
  }))

test('without leaveOnSignal, a signal is a crash', () =>
  PLACES['outside a cluster']!('hook', async () => {
    expect([await sim.sigterm(), hasEnded, sim.health().member]).toEqual([143, false, false])
  }))

test('a simulated node drains, stays open, and is gone for the others once it has closed', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const ref = await a.spawn(counter, undefined, { name: 'one' })
    await ref.ask.add()
    expect(await a.drain()).toEqual({ moved: 1, left: [] })
    expect([await ref.ask.add(), a.health().leaving]).toEqual([2, true])
    await a.close()
    const again = await cluster.join('a')
    expect(await (await again.lookup(counter, 'one'))!.ask.add()).toBe(3)
  }))

test.each(['blocked', 'lost'])('a node leaves though one of its threads is %s', fate =>
  simulateNodes(1, async cluster => {
    sim = cluster.system('a')
    await (await sim.spawn(counter, undefined, { name: 'one', on: thread(0) })).ask.add()
    cluster.block('a', 1)
    if (fate === 'lost') void sim.sleep(100).then(() => sim.loseThread(1))
    const { ms, error } = await timed(sim.leave({ deadline: 2_000 }))
    expect(error).toBeUndefined()
    expect(ms).toBeLessThan(2_000 + 2 * OVERTIME_MS)
    expect(await (await cluster.system('b').lookup(counter, 'one'))!.ask.add()).toBe(2)
  }),
)

test.each(['drain', 'leave'] as const)('a %s does not take a blocked thread for an empty one', call =>
  simulateNodes(1, async cluster => {
    sim = cluster.system('a')
    await sim.spawn(counter, undefined, { on: thread(1) })
    cluster.block('a', 1)
    const { left } = await sim[call]({ deadline: 2_000 })
    expect(left).toEqual([{ actor: 'thread 1', why: expect.stringContaining('blocked') }])
  }),
)
