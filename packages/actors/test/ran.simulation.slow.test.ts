// A search for errors that say `ran: 'no'` about a call that has run, or runs later. Asks, pools, broadcasts and runs meet
// deadlines, signals, full queues, stops, moves, lost threads and a close. SEEDS sets the number of seeds.
import {
  behavior,
  broadcast,
  goroutine,
  InvalidCall,
  offload,
  pool,
  type Ref,
  Refusal,
  thread,
  type TroupeError,
  type WaitOptions,
} from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const SEEDS = Number(process.env['SEEDS'] ?? 60)
const ENDINGS = ['return', 'return', 'throw', 'unsendable', 'getter', 'hang', 'nested'] as const
type Ending = (typeof ENDINGS)[number]

// Simulated threads share this module.
const begun = new Set<number>()
const denied = new Map<number, string>()

function work(id: number, ending: Ending): unknown {
  begun.add(id)
  if (ending === 'throw') throw new InvalidCall('a call inside has failed')
  if (ending === 'unsendable') return { callback() {} }
  if (ending !== 'getter') return id
  return {
    get value(): unknown {
      return work(id, 'throw')
    },
  }
}
function record(id: number, call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: TroupeError) => error.ran === 'no' && denied.set(id, error.message))
}

export const offloaded = offload(import.meta, 'offloaded', work)
export const runner = goroutine(import.meta, 'runner', async (ctx, id: number, ending: Ending, deadline?: number) => {
  await record(id, ctx.run(offloaded.with({ deadline }), id, ending))
})
export const overloaded = behavior(import.meta, {
  name: 'overloaded',
  state: () => ({}),
  handlers: {
    call(): void {
      throw new Refusal('busy', undefined, { ran: 'no' })
    },
  },
})
export const worker = behavior(import.meta, {
  name: 'worker',
  state: () => ({}),
  handlers: {
    pause: ctx =>
      ctx
        .channel()
        .receive({ deadline: 100 })
        .catch(() => {}),
    async work(ctx, id: number, ending: Ending) {
      const result = work(id, ending)
      if (ending === 'hang') await ctx.channel().receive({ deadline: 300 })
      if (ending === 'nested') await ctx.spawn(overloaded).ask.call()
      return result
    },
  },
})

async function disturb(sim: Simulation): Promise<void> {
  const pick = <T>(all: readonly T[]): T => all[Math.floor(sim.random() * all.length)]!
  for (const event of ['fault', 'deadLetter', 'threadLost', 'restarted', 'log'] as const) sim.on(event, () => {})
  const workers = await sim.spawn(pool(worker))
  const refs: Ref<typeof worker>[] = [
    workers,
    await sim.spawn(worker),
    await sim.spawn(worker, undefined, { on: thread(0) }),
  ]
  for (let id = 0; id < 60; id++) {
    const abort = new AbortController()
    if (sim.random() < 0.2)
      void sim.sleep(20 * sim.random()).then(
        () => abort.abort(),
        () => {},
      )
    const options: WaitOptions = { deadline: pick([1, 10, 50, 5_000]), signal: abort.signal }
    const ending = pick(ENDINGS)
    const ask = (): Promise<unknown> => pick(refs).with(options).ask.work(id, ending)
    const call = pick([
      ask,
      ask,
      () => broadcast(workers.with(options), 'work', id, ending),
      () => sim.run(offloaded.with(options), id, ending),
      async () => await sim.go(runner(id, ending, options.deadline)).done,
    ])
    void record(id, call())
    if (sim.random() < 0.3) await sim.sleep(20 * sim.random())
    const chance = sim.random()
    if (chance < 0.01) sim.loseThread(pick([1, 2]))
    else if (chance < 0.02)
      pick(refs)
        .stop()
        .catch(() => {})
    else if (chance < 0.06)
      pick(refs)
        .move(thread(pick([0, 1, 2])))
        .catch(() => {})
  }
  await sim.close({ deadline: pick([1, 50, 5_000]) }).catch(() => {})
}

test("no call has run whose error says ran: 'no'", { timeout: 20_000 + 1_000 * SEEDS }, async () => {
  let denials = 0
  for (let seed = 0; seed < SEEDS; seed++) {
    begun.clear()
    denied.clear()
    await simulate(seed, disturb, { threads: 2, mailbox: { capacity: 8 }, offload: { maxThreads: 1 } })
    expect(
      [...denied].filter(([id]) => begun.has(id)),
      `seed ${seed}`,
    ).toEqual([])
    denials += denied.size
  }
  expect(denials).toBeGreaterThan(SEEDS)
})

test.each(['before', 'after'])('an ask that is aborted %s it moves with its mailbox', when =>
  simulate(1, async sim => {
    begun.clear()
    sim.on('fault', () => {}).on('deadLetter', () => {})
    const ref = await sim.spawn(worker, undefined, { on: thread(0) })
    const abort = new AbortController()
    ref.tell.pause()
    await sim.sleep(10)
    const reply = ref
      .with({ signal: abort.signal })
      .ask.work(1, 'hang')
      .catch((error: TroupeError) => error.ran)
    if (when === 'before') abort.abort()
    await ref.move(thread(1))
    await sim.sleep(100)
    abort.abort()
    expect([await reply, begun.has(1)]).toEqual(when === 'before' ? ['no', false] : ['unknown', true])
  }),
)
