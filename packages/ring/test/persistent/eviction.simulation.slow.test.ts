// Under a full heap, keys come and go all the time, and lose no message or reminder.
import { remind, transaction } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { KeyMemory, receiver } from '../../../actors/test/fixtures/store-access.ts'
import { type Ctx, type Group, open, outcome, run, script, type World } from './script.ts'

const KEYS = Array.from({ length: 60 }, (_, n) => `${n}`)
/** Reports a collection, which a simulation does not have, and returns the number of evictions. */
function collect(ctx: Ctx, heap: number): number {
  const { core } = receiver(ctx)
  const heapGauge = { bytes: 2 ** 25, use: () => ({ old: heap, young: 0 }), collect() {}, watch() {} }
  Object.assign(core.platform, { heapGauge })
  KeyMemory.of(core).onCollected(heap)
  return KeyMemory.of(core).awake.evictions
}

test('tells keep their order while their keys are evicted', () =>
  run(
    script({ collect }),
    async ({ sim, group, a }) => {
      await a.ask.collect(0.75)
      for (let n = 0; n < 5; n++)
        for (const key of KEYS) {
          group.at(key).tell.note(n)
          await sim.sleep(n + 1)
        }
      for (const key of KEYS) expect((await group.at(key).ask.state()).log).toEqual([0, 1, 2, 3, 4])
      expect(await a.ask.collect(0.1)).toBeGreaterThan(100)
    },
    {},
    1,
  ))

test('a reminder waits in the store until there is room for its key', () => {
  let rings = 0
  const b = script({ collect, set: ctx => remind(ctx, 'ring', { in: 20_000 }), ring: () => void rings++ })
  return run(
    b,
    async ({ sim, group, a }) => {
      const sleeper = group.at('sleeper')
      await sleeper.ask.set()
      await sleeper.stop()
      for (const key of KEYS) await group.at(key).ask.add(1)
      await a.ask.collect(0.9)
      await sim.sleep(30_000)
      expect([rings, await outcome(sleeper.ask.add(1))]).toEqual([0, 'not-stored, ran: no'])
      await a.ask.collect(0.4)
      await sim.sleep(6_000)
      expect(rings).toBe(1)
    },
    { idle: Infinity },
    1,
  )
})

const MANY = Array.from({ length: 150 }, (_, n) => `${n}`)

test('in a full heap, a flood wakes a few keys at a time, and asks pass it', () => {
  let [peak, done] = [0, 0]
  const b = script({
    collect,
    async relay(ctx) {
      await (ctx.group(b) as Group).at(`after ${ctx.key}`).ask.add(1)
      peak = Math.max(peak, KeyMemory.of(receiver(ctx).core).awake.size)
      done++
    },
  })
  return run(
    b,
    async ({ sim, group, a, faults }) => {
      await a.ask.collect(0.85)
      for (const key of MANY) group.at(key).tell.relay()
      await group.at('urgent').ask.add(1)
      expect(done).toBeLessThan(20)
      await sim.sleep(10_000)
      expect([done, faults]).toEqual([MANY.length, []])
      expect(peak).toBeLessThan(20)
    },
    {},
    1,
  )
})

describe.each([0.75, 0.82, 0.88])('in a heap that is %d full, work goes ahead that needs many keys at once', heap => {
  const b = script({
    collect,
    descend: async (ctx, depth: number) =>
      depth === 0 ? 0 : 1 + (await (ctx.group(b) as Group).at(`${depth}`).ask.descend(depth - 1)),
  })
  const inHeap = (body: (world: World) => Promise<unknown>): Promise<void> =>
    run(b, world => world.a.ask.collect(heap).then(() => body(world)), {}, 1)

  test('a transaction', () =>
    inHeap(async ({ sim, group }) => {
      const keys = KEYS.map(key => group.at(key))
      const counts = await transaction(sim, keys, (...held) => Promise.all(held.map(one => one.ask.add!(1))))
      expect(counts).toEqual(KEYS.map(() => 1))
    }))
  test('nested asks', () => inHeap(async ({ a }) => expect(await a.ask.descend(40)).toBe(40)))
})

test.each([
  [0.82, MANY.length],
  [0.88, 9], // half of the spare places, and that of the key which has left,
])('in a heap that is %d full, %d keys can be at work at once', (heap, count) => {
  let working = 0
  let world: World
  return run(
    script({ collect, work: () => (working++, world.sim.sleep(4_000)) }),
    async opened => {
      const { sim, group, a } = (world = opened)
      await a.ask.collect(heap)
      for (const key of MANY) group.at(key).tell.work()
      await sim.sleep(3_000)
      expect(working).toBe(count)
      await a.ask.collect(0.1).catch(() => {})
    },
    {},
    1,
  )
})

test.for([1, 2, 3])('parked messages move with their shard, in order; seed %i', seed =>
  simulate(
    seed,
    async sim => {
      const b = script({
        collect,
        moveShard(ctx) {
          const { core, cell } = receiver(ctx)
          void core.move(cell!.parent!, 3 - core.platform.thread, 5_000)
          return KeyMemory.of(core).parkedBytes
        },
        thread: ctx => receiver(ctx).core.platform.thread,
      })
      const group: Group = await open(sim, b, { shards: 1 })
      const { ask } = group.at('a')
      const before = await ask.thread()
      await ask.collect(0.5)
      for (const n of [0, 1, 2]) {
        for (const key of MANY) group.at(key).tell.note(n)
        if (n === 1) expect(await ask.moveShard()).toBeGreaterThan(0)
      }
      for (const key of MANY) expect((await group.at(key).ask.state()).log).toEqual([0, 1, 2])
      expect(await ask.thread()).not.toBe(before)
    },
    { threads: 2 },
  ),
)

test('a flood of tells to keys that are still loading loses none, whether or not the sender awaits ready()', () =>
  run(
    script({ collect, take: ctx => void ctx.state.count++ }),
    async ({ sim, group, a }) => {
      let dead = 0
      sim.on('deadLetter', ({ count }) => (dead += count))
      const load = 'x'.repeat(50_000)
      const taken = async (): Promise<number> => {
        let sum = 0
        for (const key of MANY) sum += (await group.at(key).ask.state()).count
        return await sim.sleep(2_000).then(() => sum)
      }
      await a.ask.collect(0.95)
      for (const key of MANY)
        await group
          .at(key)
          .ready()
          .then(() => group.at(key).tell.take(load))
      expect([await taken(), dead]).toEqual([MANY.length, 0])
      for (const key of MANY) group.at(key).tell.take(load)
      expect([await taken(), dead]).toEqual([2 * MANY.length, 0])
    },
    {},
    1,
  ))

describe('while the store is slow, and the heap has little room for parked messages', () => {
  /** Returns how many tells are dead letters. */
  async function lostOf(send: (group: Group) => unknown): Promise<number> {
    let dead = 0
    const body = async ({ sim, group, a }: World): Promise<void> => {
      sim.on('deadLetter', ({ count }) => (dead += count))
      await a.ask.collect(0.95)
      sim.store.delay = 1_000
      await send(group)
      await sim.sleep(100)
      sim.store.delay = 0
      await sim.sleep(10_000)
    }
    await run(script({ collect, take: () => {} }), body, {}, 1)
    return dead
  }
  const load = 'x'.repeat(50_000)

  test('a flood of tells without arguments is queued, and none is lost', async () => {
    const send = (group: Group): void => {
      for (let n = 0; n < 6_000; n++) group.at(MANY[n % MANY.length]!).tell.take()
    }
    expect(await lostOf(send)).toBe(0)
  })

  test('ready() slows a sender down before the limit', async () => {
    const send = async (group: Group): Promise<void> => {
      for (const ref of KEYS.map(key => group.at(key))) await ref.ready().then(() => ref.tell.take(load))
    }
    expect(await lostOf(send)).toBe(0)
  })
})

test('a close with drain: false reports the tells that are still held for waking keys', () => {
  let handled = 0
  return run(
    script({ collect, take: () => void handled++ }),
    async ({ sim, group, a }) => {
      let dead = 0
      sim.on('deadLetter', ({ count }) => (dead += count))
      await a.ask.collect(0.85)
      for (const key of MANY) group.at(key).tell.take()
      await a.ask.state()
      await sim.close({ drain: false })
      expect(dead).toBeGreaterThan(0)
      expect(handled + dead).toBe(MANY.length)
    },
    {},
    1,
  )
})

test('while the heap is full, a sharded group without persistence refuses asks to new keys, and keeps their tells', () =>
  simulate(
    1,
    async sim => {
      const dead: unknown[] = []
      sim.on('deadLetter', ({ key, method, reason }) => dead.push([key, method, reason]))
      const group: Group = await sim.spawn(sharded(script({ collect }), { idle: 60_000 }))
      const [old, fresh] = [group.at('old'), group.at('new')]
      await old.ask.add(1)
      await old.ask.collect(0.85)
      fresh.tell.add(1)
      expect([await outcome(fresh.ask.add(1)), await old.ask.add(1)]).toEqual(['mailbox-full, ran: no', 2])
      await sim.sleep(2_000)
      await old.ask.collect(0.5)
      expect([await fresh.ask.add(1), dead]).toEqual([2, []])
    },
    { threads: 1 },
  ))
