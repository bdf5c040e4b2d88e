// How long a lock is held: in virtual time, as it is a matter of waits and leases.
import { behavior, Expired, type Ref, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { lockServer, type LockServer, mutex } from '@troupe/lock'
import { expect, test } from 'vitest'
import { thrown } from './ways-of-hosting.ts'

/** The simulation that runs, also for its actors. */
let sim: Simulation

function inTime(run: (locks: Ref<LockServer>) => Promise<void>): () => Promise<void> {
  const begin = async (simulation: Simulation): Promise<void> => {
    sim = simulation
    await run(await sim.spawn(lockServer, undefined, { on: thread(1) }))
  }
  return () => simulate(1, begin, { threads: 1 })
}

const worker = behavior(import.meta, {
  name: 'worker',
  state: (locks: Ref<LockServer>) => ({ locks, wasHeld: [] as boolean[] }),
  handlers: {
    async work(ctx, ms: number) {
      const lock = await mutex(ctx.state.locks, 'm').acquire({ lease: 500 })
      await sim.sleep(ms)
      ctx.state.wasHeld = [lock.remaining() > 0, await lock.release()]
    },
    wasHeld: ctx => ctx.state.wasHeld,
    async fail(ctx, delay: number) {
      await mutex(ctx.state.locks, 'm', { delay }).acquire({ lease: 500 })
      throw new Error('a bug')
    },
    /** Its turn is over before its wait. */
    async wait(ctx) {
      await mutex(ctx.state.locks, 'm').acquire()
    },
  },
  options: { wait: { deadline: 100 } },
  supervision: { onFault: 'restart' },
})

test(
  'who has waited for longer than a lease has one before it',
  inTime(async locks => {
    const m = mutex(locks, 'm')
    const first = await m.acquire()
    const second = m.acquire({ lease: 500, wait: 1_000 })
    await sim.sleep(700)
    await first.release()
    expect((await second).remaining()).toBeGreaterThan(400)
    expect(await (await second).release()).toBe(true)
  }),
)

test(
  'a lock is held, and given back, also when nobody waits any more for what is done under it',
  inTime(async locks => {
    const actor = await sim.spawn(worker, locks)
    expect(await thrown(actor.with({ deadline: 300 }).ask.work(2_000))).toBeInstanceOf(Expired)
    expect(await actor.ask.wasHeld()).toEqual([true, true])
  }),
)

test(
  'a lock ends with the life of the actor that has it, and so does a wait',
  inTime(async locks => {
    sim.on('fault', () => {})
    const actor = await sim.spawn(worker, locks)
    const m = mutex(locks, 'm')
    await thrown(actor.ask.fail(0))
    await (await m.acquire({ wait: 20 })).release()
    await actor.ask.work(0)
    expect(await actor.ask.wasHeld()).toEqual([true, true])

    const held = await m.acquire()
    await thrown(actor.ask.wait())
    await sim.sleep(50)
    expect((await locks.ask.inspect('m')).listed[0]!.waiters).toEqual([])
    await held.release()

    const begun = sim.now()
    await thrown(actor.ask.fail(1_000)) // what it has begun may still go on
    await (await mutex(locks, 'm', { delay: 1_000 }).acquire()).release()
    expect(sim.now() - begun).toBeGreaterThan(1_400)
  }),
)

test(
  'the signal says why a lock is over, whether it was asked for before or is now',
  inTime(async locks => {
    const m = mutex(locks, 'm', { renew: false })
    for (const isAsked of [true, false]) {
      const [released, lapsed] = [await m.acquire(), m.acquire({ lease: 500 })]
      const before = isAsked ? released.signal : undefined
      expect(before?.aborted).not.toBe(true)
      await released.release()
      expect((before ?? released.signal).reason).toMatchObject({ data: { lock: 'm', why: 'released' } })
      const held = await lapsed
      if (isAsked) expect(held.signal.aborted).toBe(false)
      await sim.sleep(600)
      expect(held.signal.reason).toMatchObject({ data: { lock: 'm', why: 'lease' } })
    }
  }),
)
