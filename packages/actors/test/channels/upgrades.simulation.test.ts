// Actors that hold channel ends move while an upgrade replaces their threads. SEEDS searches further.
import { behavior, type Channel, type Receiver, type Sender, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { upTo } from './ring-cores.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 100)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)
/** In seeds 38 and 86, an actor arrives while the retiring thread announces its homes. */
const seeds = [...new Set([...upTo(SEEDS).map(n => FIRST_SEED + n), 38, 86])]
const UNRELATED_MODULE = new URL('../fixtures/upgrade/counter-2.ts', import.meta.url)

let sleep: (ms: number) => Promise<void>
export const owner = behavior(import.meta, {
  name: 'owner',
  state: (): { own?: Channel<number> } => ({}),
  handlers: { open: ctx => (ctx.state.own = ctx.channel<number>({ capacity: 4 })) },
})
export const relay = behavior(import.meta, {
  name: 'relay',
  state: (ends: { jobs: Receiver<number>; results: Sender<number> }) => ends,
  handlers: {
    pause: (_ctx, ms: number) => sleep(ms),
    pass: async ({ state }) => await state.results.send((await state.jobs.receive()).value!),
  },
})

test.each(seeds)('ends work after a move onto a retiring thread, seed %i', seed =>
  simulate(
    seed,
    async sim => {
      sleep = ms => sim.sleep(ms)
      // The retiring thread has a home, which it must announce to its successor.
      const own = await (await sim.spawn(owner, undefined, { on: thread(1) })).ask.open()
      const capacity = seed % 2 === 0 ? 0 : 100
      const [jobs, results] = [sim.channel<number>({ capacity }), sim.channel<number>({ capacity })]
      const relays = await Promise.all(
        upTo(4).map(() => sim.spawn(relay, { jobs: jobs.receiver, results: results.sender }, { on: thread(0) })),
      )
      // A running handler delays each move, whose target is already chosen.
      for (const ref of relays) ref.tell.pause(sim.random() * 60)
      await sim.sleep(1)
      const moves = relays.map(ref => ref.move(thread(1)).catch(() => {}))
      const upgraded = sim.upgrade(UNRELATED_MODULE)
      await Promise.all(
        relays.map(async (ref, index) => {
          await moves[index]
          for (const _ of upTo(10)) ref.tell.pass()
        }),
      )
      const received: number[] = []
      for (const n of upTo(40)) received.push((await Promise.all([jobs.send(n), results.receive()]))[1].value!)
      await upgraded
      expect(received).toEqual(upTo(40))
      expect(await Promise.all([own.send(7), own.receive()])).toEqual([undefined, { value: 7 }])
    },
    { threads: 1 },
  ),
)
