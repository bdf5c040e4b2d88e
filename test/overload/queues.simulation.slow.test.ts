// Floods the queues that code awaits outside a mailbox: those of locks, of `run`, and of another actor.
import { behavior, offload, type Ref } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { sleep, waiter } from './actors.ts'
import { capacityOf, flood, missedGoals, offer } from './load.ts'
import { OPTIONS } from './simulated.ts'

/** A simulation has four threads for offloaded functions, so they and the lock each serve ten calls a second. */
const RUN_MS = 400
const HOLD_MS = 100

let world: Simulation
export const crunch = offload(import.meta, 'crunch', (ms: number) => world.sleep(ms))

interface Peers {
  readonly locks: Ref<typeof lockServer>
  readonly other: Ref<typeof waiter>
}
const hold = ({ locks }: Peers, wait = 30_000): Promise<void> =>
  mutex(locks, 'the lock').using(() => sleep(locks, HOLD_MS), { wait })

const frontWith = (name: string, rules: { interleave?: true; readonly?: true }) =>
  behavior(import.meta, {
    name,
    state: (peers: Peers) => peers,
    handlers: {
      async work(ctx, queue: string): Promise<void> {
        // After an await, several turns are open, and any of them may be the one that runs.
        await sleep(ctx.self, 1)
        if (queue === 'run') await ctx.run(crunch, RUN_MS)
        else await (queue === 'lock' ? hold(ctx.state) : ctx.state.other.ask.pause(HOLD_MS))
      },
    },
    options: { work: rules },
  })
export const exclusive = frontWith('exclusive', {})
export const interleaved = frontWith('interleaved', { interleave: true })
export const reading = frontWith('reading', { readonly: true })

export const starter = behavior(import.meta, {
  name: 'starter',
  state: () => ({ done: 0 }),
  handlers: {
    async start(ctx, turnMs: number): Promise<void> {
      ctx.pipe(ctx.run(crunch, RUN_MS), 'finished')
      await sleep(ctx.self, turnMs)
    },
    finished: (ctx, _result: void) => void ctx.state.done++,
    done: ctx => ctx.state.done,
  },
  options: { start: { interleave: true } },
})

function run(body: (sim: Simulation, peers: Peers) => Promise<void>): Promise<void> {
  return simulate(
    1,
    async sim => {
      world = sim.on('fault', () => {})
      await body(sim, { locks: await sim.spawn(lockServer), other: await sim.spawn(waiter) })
    },
    OPTIONS,
  )
}

describe.each([
  [3, reading],
  [10, interleaved],
])('at %d times the capacity', (times, front) => {
  async function expectGoals(attempt: (deadline: number) => Promise<unknown>): Promise<void> {
    const capacity = await capacityOf(world, () => attempt)
    expect(missedGoals(times, await flood(world, () => attempt, capacity, times))).toEqual([])
  }

  test('a program gets locks', () => run((_, peers) => expectGoals(ms => hold(peers, 0.9 * ms))))
  test('a program gets the results of runs', () =>
    run(sim => expectGoals(deadline => sim.run(crunch.with({ deadline }), RUN_MS))))
  test('keys that await runs answer', () =>
    run(async (sim, init) => {
      const keys = await sim.spawn(sharded(exclusive, { init }))
      let next = 0
      await expectGoals(deadline => keys.at(`${next++}`).with({ deadline }).ask.work('run'))
    }))
  describe(`a handler that is ${front.name}`, () => {
    test.each(['run', 'lock', 'actor'])('that awaits the queue of one %s answers', queue =>
      run(async (sim, peers) => {
        const one = await sim.spawn(front, peers)
        await expectGoals(deadline => one.with({ deadline }).ask.work(queue))
      }),
    )
  })
})

describe('nothing is refused', () => {
  test.each([0, 1_200])('if runs outlast turns of %d ms', turnMs =>
    run(async sim => {
      const one = await sim.spawn(starter)
      const { length } = await Promise.all(await offer(sim, 0.03, 8_000, () => one.ask.start(turnMs)))
      await sim.sleep(20_000)
      expect(await one.ask.done()).toBe(length)
    }),
  )

  test.each([
    [2.3, 40],
    [0.03, 1_500],
  ])('if %d runs a ms for %d ms fit their deadlines', (rate, ms) =>
    run(async (sim, peers) => {
      const one = await sim.spawn(interleaved, peers)
      await expect(Promise.all(await offer(sim, rate, ms, () => one.ask.work('run')))).resolves.toBeDefined()
    }),
  )

  test.each(['run', 'lock'])('if a tell awaits a %s among a flood of asks', queue =>
    run(async (sim, peers) => {
      const faults: unknown[] = []
      sim.on('fault', ({ error, decision }) => decision !== 'resume' && faults.push(error))
      const one = await sim.spawn(interleaved, peers)
      const flooding = offer(sim, 0.03, 9_000, () => one.ask.work(queue).catch(() => {}))
      await sim.sleep(6_000)
      await offer(sim, 0.003, 2_000, () => one.tell.work(queue))
      await Promise.all(await flooding)
      await sim.sleep(20_000)
      expect(faults).toEqual([])
    }),
  )
})
