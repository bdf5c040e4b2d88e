// A tell that has returned is never dropped for lack of room. Beyond the budget of the process, its sender gets an error.
import { after, behavior, event, MailboxFull, node, pool, select, thread } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { mergeable, counter } from '@troupe/ring/mergeable'
import { describe, expect, test } from 'vitest'
import { receiver } from '../../packages/actors/test/fixtures/store-access.ts'
import { flood, type Sink, sink, source } from './sinks.ts'

const OPTIONS = { messageMemory: 2 ** 20, askDeadline: 600_000, steps: 5_000_000 }
/** Some ten times what fits. */
const MANY = 20_000
const patient = (to: Sink): Sink => to.with({ deadline: 600_000 })

async function run(test: (sim: Simulation) => Promise<void>): Promise<void> {
  await simulate(
    1,
    async sim => {
      const letters: unknown[] = []
      sim.on('deadLetter', letter => void (letter.reason === 'full' && letters.push(letter)))
      await test(sim)
      expect(letters).toEqual([])
    },
    OPTIONS,
  )
}
/** Holds up an actor's mailbox, and returns the function that lets it go on. */
async function hold(sim: Pick<Simulation, 'channel' | 'sleep'>, to: Sink): Promise<() => void> {
  const gate = sim.channel<true>()
  to.tell.wait(gate)
  await sim.sleep(500)
  return () => gate.close()
}
const usedShare = (sim: Simulation): number => receiver(sim).core.platform.budget.refreshUsedMemoryFraction()

describe.each<[string, (sim: Simulation) => Promise<Sink>]>([
  ['on the same thread', sim => sim.spawn(sink, undefined, { on: thread(0) })],
  ['on another thread', sim => sim.spawn(sink, undefined, { on: thread(1) })],
  ['in a pool', sim => sim.spawn(pool(sink, { size: 1 }))],
  ['of a sharded key', async sim => (await sim.spawn(sharded(sink, { shards: 1 }))).at('key')],
  [
    'that has moved',
    async sim => {
      const to = await sim.spawn(sink, undefined, { on: thread(1) })
      await to.move(thread(2))
      return to
    },
  ],
])('an actor %s', (_where, spawn) => {
  test.each(['a plain loop', 'a loop with pauses'])(
    'gets every message that %s has sent before tell throws for a full mailbox',
    how =>
      run(async sim => {
        const to = await spawn(sim)
        const other = await sim.spawn(sink, undefined, { on: thread(0) })
        const release = await hold(sim, to)
        const sent = await flood(to, MANY, how === 'a plain loop' ? undefined : () => sim.sleep(30))
        expect(sent).toBeGreaterThan(700)
        expect(sent).toBeLessThan(2_200)
        await expect(to.ask.tally()).rejects.toMatchObject({ code: 'mailbox-full', ran: 'no' })
        expect(await other.ask.tally()).toEqual({ taken: 0, inOrder: true })
        release()
        await to.ready()
        expect(await patient(to).ask.tally()).toEqual({ taken: sent, inOrder: true })
        expect(usedShare(sim)).toBeLessThan(0.02)
      }),
  )
})

describe.each<[string, (sim: Simulation) => Promise<Sink[]>]>([
  ['actors of its thread', sim => Promise.all([1, 1].map(on => sim.spawn(sink, undefined, { on: thread(on) })))],
  [
    'keys of its shard',
    async sim => {
      const group = await sim.spawn(sharded(sink, { shards: 1 }))
      return [group.at('hot'), group.at('idle')]
    },
  ],
])("one actor's backlog does not cause refused tells to the other %s", (_who, spawn) => {
  test.each([0, 100])('also if the flooding sender pauses for %i ms at times', ms =>
    run(async sim => {
      const [hot, idle] = (await spawn(sim)) as [Sink, Sink]
      await idle.ask.tally()
      const release = await hold(sim, hot)
      const sent = await flood(hot, MANY, ms === 0 ? undefined : () => sim.sleep(ms))
      expect(usedShare(sim)).toBeLessThan(0.95)
      await Promise.all([0, 1, 2].map(n => idle.ask.take(n)))
      expect(await idle.ask.tally()).toEqual({ taken: 3, inOrder: true })
      const ready = hot.ready().then(() => hot.tell.take(sent))
      await sim.sleep(500)
      release()
      await ready
      expect(await patient(hot).ask.tally()).toEqual({ taken: sent + 1, inOrder: true })
    }),
  )
})

test('tells spread over many actors with short mailboxes also throw at the memory budget, and ready() waits for room', () =>
  run(async sim => {
    const gate = sim.channel<true>()
    const all = await Promise.all(Array.from({ length: 100 }, () => sim.spawn(sink, undefined, { on: thread(0) })))
    for (const to of all) to.tell.wait(gate)
    const sent: number[] = []
    for (const to of all) sent.push(await flood(to, 50))
    expect(sent.at(-1)).toBe(0)
    let isReady = false
    const ready = all
      .at(-1)!
      .ready()
      .then(() => (isReady = true))
    await sim.sleep(1_000)
    expect(isReady).toBe(false)
    gate.close()
    await ready
    await sim.sleep(1_000)
    expect(await Promise.all(all.map(async to => (await to.ask.tally()).taken))).toEqual(sent)
  }))

const stage = behavior(import.meta, {
  name: 'stage',
  state: (next: Sink) => ({ next }),
  handlers: {
    take: (ctx, n: number, ballast?: string) => ctx.state.next.tell.take(n, ballast),
    async takeSlowly(ctx, n: number, isPaced: boolean, ballast: string) {
      await select({ worked: after(50) })
      if (isPaced) await ctx.state.next.ready()
      ctx.state.next.tell.take(n, ballast)
    },
  },
})

test.each<[string, (sim: Simulation, next: Sink) => Promise<unknown>]>([
  ['an actor', (sim, next) => sim.spawn(stage, next, { on: thread(1) })],
  ['two actors', async (sim, next) => sim.spawn(stage, (await sim.spawn(stage, next)) as never)],
  ['a pool', (sim, next) => sim.spawn(pool(stage, { size: 1 }), next)],
  ['a key', async (sim, next) => (await sim.spawn(sharded(stage, { init: next, shards: 1 }))).at('key')],
])("a backlog behind %s makes the original sender's tell throw, and fails no handler in between", (_what, spawn) =>
  run(async sim => {
    const last = await sim.spawn(sink, undefined, { on: thread(2) })
    const first = (await spawn(sim, last)) as Sink
    const release = await hold(sim, last)
    const sent = await flood(first, 3_000, () => sim.sleep(300))
    expect(sent).toBeLessThan(3_000)
    release()
    await sim.sleep(5_000)
    expect(await last.ask.tally()).toEqual({ taken: sent, inOrder: true })
  }),
)

test.each([false, true])(
  'handlers whose own queued messages fill the memory budget can still forward them all, with ready(): %s',
  isPaced =>
    run(async sim => {
      const last = await sim.spawn(sink, undefined, { on: thread(0) })
      const all = await Promise.all(Array.from({ length: 100 }, () => sim.spawn(stage, last, { on: thread(0) })))
      let sent = 0
      expect(() => {
        for (; sent < MANY; sent++) all[sent % all.length]!.tell.takeSlowly(sent, isPaced, 'x'.repeat(500))
      }).toThrow(MailboxFull)
      await sim.sleep(10_000)
      expect((await last.ask.tally()).taken).toBe(sent)
    }),
)

test('a flood of tells from an actor that has just moved is refused at the memory budget, and no accepted one is lost', () =>
  run(async sim => {
    const to = await sim.spawn(sink, undefined, { on: thread(0) })
    const from = await sim.spawn(source, undefined, { on: thread(1) })
    await from.ask.sign(to)
    const [, sent] = await Promise.all([from.move(thread(2)), from.ask.flood(to, MANY)])
    expect(sent).toBeLessThan(MANY)
    await sim.sleep(1_000)
    expect(await from.ask.tallyOf(to)).toEqual({ taken: sent, inOrder: true })
  }))

test.each([0, 1])(
  'a backlog that is serialized outside the heap on thread %i keeps its values, refs, channels and senders, also in a move',
  on =>
    run(async sim => {
      const to = await sim.spawn(sink, undefined, { on: thread(on) })
      const from = await sim.spawn(source, undefined, { on: thread(on) })
      const release = await hold(sim, to)
      expect(await flood(to, 600)).toBe(600)
      const cyclic = { bytes: new Uint8Array(70_000).fill(7), at: new Date(5), self: {} }
      cyclic.self = cyclic
      const values = [undefined, -0, 1n << 70n, '\ufeffa', cyclic, new Map([[1, new Set([2])]]), new RangeError('no')]
      for (const value of values) to.tell.keep(value)
      to.tell.keep({ from })
      const answers = sim.channel<number>({ capacity: 1 })
      to.tell.answer(answers, 42)
      await from.ask.sign(to)
      const moved = patient(to).move(thread(2))
      await sim.sleep(100)
      release()
      await moved
      expect((await answers.receive()).value).toBe(42)
      const kept = await to.ask.values()
      expect(kept.slice(0, -2)).toEqual(values)
      expect([(kept.at(-2) as { from: Sink }).from.id, kept.at(-1)]).toEqual([from.id, from.id])
      expect(await to.ask.tally()).toEqual({ taken: 600, inOrder: true })
      expect(usedShare(sim)).toBeLessThan(0.02)
    }),
)

test.each(['its actor stops', 'its thread is lost'])('the memory of a backlog is free again when %s', how =>
  run(async sim => {
    sim.on('deadLetter', () => {}).on('threadLost', () => {})
    const to = await sim.spawn(sink, undefined, { on: thread(1) })
    const release = await hold(sim, to)
    await flood(to, MANY, () => sim.sleep(30))
    expect(usedShare(sim)).toBeGreaterThan(0.75)
    if (how === 'its thread is lost') sim.loseThread(1)
    else void to.stop({ drain: false })
    await sim.sleep(100)
    release()
    await sim.sleep(5_000)
    expect(usedShare(sim)).toBeLessThan(0.02)
  }),
)

const Rang = event<number>('rang')
const bell = behavior(import.meta, {
  name: 'bell',
  state: () => ({ rung: 0 }),
  handlers: {
    start: ctx => void ctx.after(2_000, 'ring'),
    ring: ctx => Rang.emit(ctx, ++ctx.state.rung),
  },
})
const hearer = behavior(import.meta, {
  name: 'hearer',
  state: () => ({ heard: [] as number[] }),
  handlers: {
    follow: (ctx, to: unknown) => Rang.follow(ctx, to as never, 'hear'),
    hear: (ctx, n: number) => void ctx.state.heard.push(n),
    heard: ctx => ctx.state.heard,
  },
})

test('timers, events and replies get through while every tell is refused', () =>
  run(async sim => {
    const ringing = await sim.spawn(bell, undefined, { on: thread(1) })
    const hearing = await sim.spawn(hearer, undefined, { on: thread(2) })
    await hearing.ask.follow(ringing)
    await ringing.ask.start()
    const { budget } = receiver(sim).core.platform
    const reply = hearing.ask.heard()
    budget.addOffHeapBytes(2 * OPTIONS.messageMemory)
    expect(() => ringing.tell.ring()).toThrow(MailboxFull)
    expect(await reply).toEqual([])
    await sim.sleep(3_000)
    budget.addOffHeapBytes(-2 * OPTIONS.messageMemory)
    expect(await hearing.ask.heard()).toEqual([1])
  }))

test('more than 65,536 asks can wait in one mailbox', () =>
  simulate(
    1,
    async sim => {
      const to = await sim.spawn(sink, undefined, { on: thread(0) })
      await Promise.all(Array.from({ length: 66_000 }, (_, n) => to.ask.take(n)))
      expect(await to.ask.tally()).toEqual({ taken: 66_000, inOrder: true })
    },
    { askDeadline: 600_000 },
  ))

test('a node whose memory budget is full makes its senders throw, and loses no message', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const to = await a.spawn(sink, undefined, { on: node('b', 1) })
      const gate = cluster.system('b').channel<true>()
      const far = await cluster.system('b').spawn(sink, undefined, { on: thread(1), name: 'far' })
      far.tell.wait(gate)
      const remote = (await a.lookup(sink, 'far'))!
      expect(await to.ask.tally()).toEqual({ taken: 0, inOrder: true })
      const sent = await flood(remote, MANY, () => a.sleep(30))
      expect(sent).toBeLessThan(5_000)
      gate.close()
      await remote.ready()
      expect(await patient(remote).ask.tally()).toEqual({ taken: sent, inOrder: true })
    },
    OPTIONS,
  ))

const views = behavior(import.meta, {
  name: 'views',
  state: () => mergeable({ count: counter() }),
  handlers: { take: (ctx, _n: number) => void ctx.state.count.add(1), tally: ctx => ctx.state.count.value },
})

describe('in a small heap', () => {
  /** Lets some 600 messages be parked for keys that cannot take them yet. */
  async function withSmallHeap(test: (sim: Simulation) => Promise<void>): Promise<void> {
    await simulate(
      1,
      async sim => {
        const heapGauge = { bytes: 2 ** 20, use: () => ({ old: 0.3, young: 0 }), collect() {}, watch() {} }
        Object.assign(receiver(sim).core.platform, { heapGauge })
        await test(sim)
      },
      { threads: 0, askDeadline: 600_000 },
    )
  }
  const BALLAST = 'x'.repeat(3_000)

  test('tells to keys that wait to wake all arrive, in order', () =>
    withSmallHeap(async sim => {
      const group = await sim.spawn(sharded(sink, { shards: 2 }))
      const keys = Array.from({ length: 500 }, (_, n) => group.at(`${n}`))
      for (let n = 0; n < 6; n++) for (const key of keys) key.tell.take(n, BALLAST)
      await sim.sleep(10_000)
      for (const key of keys) expect(await key.ask.tally()).toEqual({ taken: 6, inOrder: true })
    }))

  test('tells to a key that is stopping all reach its next actor, ahead of an ask', () =>
    withSmallHeap(async sim => {
      const key = (await sim.spawn(sharded(sink, { shards: 1 }))).at('key')
      const release = await hold(sim, key)
      const stopped = key.stop()
      expect(await flood(key, 3_000, undefined, BALLAST)).toBe(3_000)
      const tally = key.ask.tally()
      await sim.sleep(1_000)
      release()
      await stopped
      expect(await tally).toEqual({ taken: 3_000, inOrder: true })
    }))

  test("tells to a stopping key of an available() group all reach the key's next actor", () =>
    withSmallHeap(async sim => {
      const key = (await sim.spawn(sharded(available(views, { durable: false })))).at('key')
      await key.ask.take(0)
      const stopped = key.stop()
      for (let n = 1; n < 8_000; n++) key.tell.take(n)
      await stopped
      expect(await key.ask.tally()).toBe(8_000)
    }))
})

let worked = 0
const narrow = behavior(import.meta, {
  name: 'narrow',
  state: () => ({}),
  handlers: { work: () => select({ done: after(50) }).then(() => void worked++) },
  mailbox: { capacity: 20 },
})

test.each(['leastBusy', 'roundRobin'] as const)(
  "a pool's ready() waits for room in members whose mailboxes have a limit: %s",
  strategy =>
    run(async sim => {
      worked = 0
      const workers = await sim.spawn(pool(narrow, { size: 2, strategy }))
      for (let n = 1; n <= 300; n++) {
        workers.tell.work()
        if (n % 10 === 0) await workers.ready()
      }
      await sim.sleep(5_000)
      expect(worked).toBe(300)
    }),
)

test('an actor that moves misses no event, even if it shared one subscription with 1,000 actors of its thread', () =>
  simulate(
    1,
    async sim => {
      const ringing = await sim.spawn(bell, undefined, { on: thread(0) })
      const all = await Promise.all(
        Array.from({ length: 1_001 }, () => sim.spawn(hearer, undefined, { on: thread(1) })),
      )
      await Promise.all(all.slice(0, -1).map(one => one.ask.follow(ringing)))
      const mover = all.at(-1)!
      await mover.ask.follow(ringing)
      await Promise.all(all.slice(0, -1).map(one => one.stop()))
      let isMoving = true
      void mover.move(thread(2)).then(() => (isMoving = false))
      let rung = 0
      for (let extra = 3; isMoving || extra-- > 0; await sim.sleep(3))
        for (let n = 0; n < 150; n++, rung++) ringing.tell.ring()
      await sim.sleep(20_000)
      expect(await mover.ask.heard()).toEqual(Array.from({ length: rung }, (_, n) => n + 1))
    },
    { steps: 5_000_000 },
  ))
