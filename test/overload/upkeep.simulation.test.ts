// What the rules against overload cost a thread, and how long it reports a shortage.
import { behavior, offload, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { KeyMemory, receiver } from '../../packages/actors/test/fixtures/store-access.ts'
import { block } from './actors.ts'

let world: Simulation
export const crunch = offload(import.meta, 'crunch', (ms: number) => world.sleep(ms))
export const clerk = behavior(import.meta, {
  name: 'clerk',
  state: () => ({ text: '' }),
  handlers: {
    compute: (ctx, ms: number) => block(ctx.self, ms),
    crunch: (ctx, ms: number) => ctx.run(crunch, ms),
    write: (ctx, chars: number) => void (ctx.state.text = 'x'.repeat(chars)),
  },
})

const run = (body: (sim: Simulation) => Promise<void>): Promise<void> =>
  simulate(1, sim => body((world = sim)), { threads: 0 })

test('a busy thread counts its waiting asks ten times a second, and not before each turn', () =>
  run(async sim => {
    const clerks = await Promise.all(Array.from({ length: 400 }, () => sim.spawn(clerk)))
    const counts = vi.spyOn(receiver(sim).core.scheduler, 'waiting')
    await Promise.all(clerks.map(one => one.ask.compute(10)))
    expect(counts.mock.calls.length).toSatisfy((count: number) => count > 0 && count <= 40)
  }))

test('a shortage is reported for ten seconds', () =>
  run(async sim => {
    const { shedder } = receiver(sim).core
    shedder.count('actor')
    await sim.sleep(9_000)
    expect(shedder.shortage).toBe('actor')
    await sim.sleep(2_000)
    expect(shedder.shortage).toBeUndefined()
  }))

test.for([1, 2, 3])('asks that wake an idle thread cause no backlog: seed %i', seed =>
  simulate(
    seed,
    async sim => {
      const one = await sim.spawn(clerk, undefined, { on: thread(1) })
      for (const tells of [0, 1, 0, 1]) {
        await sim.sleep(60_000)
        if (tells > 0) one.tell.write(1)
        await Promise.all(Array.from({ length: 5 }, () => one.ask.write(1)))
        await sim.sleep(100)
        expect(receiver(sim).core.shedder.causeOfExpiry()).toBeUndefined()
      }
    },
    { threads: 1, latency: 0.001 },
  ),
)

test('a long run for an ask with a short deadline spins no timer', () =>
  run(async sim => {
    const one = await sim.spawn(clerk)
    const timers = vi.spyOn(receiver(sim).core, 'later')
    await expect(one.with({ deadline: 5 }).ask.crunch(1_000)).rejects.toMatchObject({ code: 'expired' })
    await sim.sleep(1_000)
    expect(timers.mock.calls.length).toBeLessThan(120)
  }))

test('only large commits are counted against the heap', () =>
  run(async sim => {
    const one = (await sim.spawn(sharded(persistent(clerk)))).at('one')
    const counted = vi.spyOn(KeyMemory.of(receiver(sim).core).writes, 'spend')
    await one.ask.write(100)
    expect(counted).not.toHaveBeenCalled()
    await one.ask.write(100_000)
    expect(counted).toHaveBeenCalledOnce()
  }))
