// What could hold up a leave: loops that `started` begins, turns that hang, and streams.
import { after, behavior, goroutine, node, type Receiver, type Ref, select, type Sender } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type Simulation, simulateNodes } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { beforeEach, expect, test } from 'vitest'

const KEYS = ['p', 'q', 'r', 's', 't', 'u']
const SERVICE = { localName: 'loop', kind: 'service' } as const
let loops = 0
beforeEach(() => void (loops = 0))

const loop = goroutine(import.meta, 'loop', async (ctx, _argument?: unknown) => {
  loops++
  try {
    for (;;) await ctx.sleep(1_000, { signal: ctx.signal })
  } finally {
    loops--
  }
})
const count = goroutine(import.meta, 'count', async (ctx, out: Sender<number>) => {
  for (const n of [1, 2, 3, 4]) {
    await ctx.sleep(1_000)
    await out.send(n)
  }
  out.close()
})
const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise(resolve => signal.addEventListener('abort', () => resolve()))

const poller = behavior(import.meta, {
  name: 'poller',
  state: () => ({}),
  started(ctx) {
    const task = ctx.go(loop(), SERVICE)
    ctx.signal.addEventListener('abort', () => void task.stop())
    ctx.pipe(aborted(ctx.signal), 'wake')
  },
  handlers: { wake() {} },
})
const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    async hang(ctx, on: Receiver<void>) {
      await on.receive().catch(() => {})
      ctx.state.count = -1
    },
    peek: (_ctx, on: Receiver<void>) => on.receive(),
    pause: (_ctx, ms: number) => select({ done: after(ms) }),
    wait: (_ctx, on: Receiver<void>) => void on.receive().catch(() => {}),
    stream(ctx) {
      const numbers = ctx.channel<number>({ capacity: 2 })
      ctx.go(count(numbers.sender))
      return numbers.receiver
    },
    pipe: ctx => ctx.pipe(outside.promise, 'add'),
  },
  options: { peek: { readonly: true } },
})
const saved = behavior(import.meta, {
  name: 'saved',
  checkpoint: 'turn',
  state: () => ({ count: 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    async hang(ctx, witness: Ref<{ add(): number }>) {
      ctx.state.count++
      const never = ctx.channel<void>().receive()
      witness.tell.add()
      await never
    },
  },
})
const wait = goroutine(import.meta, 'wait', ctx => ctx.sleep(1e9))
type Way =
  | 'always'
  | 'once'
  | 'until aborted'
  | `with ${'other arguments' | 'a channel' | 'its result' | 'its mailbox'}`
const starter = behavior(import.meta, {
  name: 'starter',
  state: (way: Way) => way,
  started(ctx, why) {
    if (ctx.state === 'once' && why === 'moved') return
    const changing = ctx.state === 'with a channel' ? ctx.channel() : ctx.state === 'with other arguments' && ctx.now()
    const task = ctx.go(loop({ self: ctx.self, changing }), SERVICE)
    if (ctx.state === 'with its result') void task.done
    if (ctx.state === 'with its mailbox') void task.mailbox
    if (ctx.state === 'until aborted') ctx.signal.addEventListener('abort', () => void task.stop())
  },
  handlers: { go: ctx => void ctx.go(loop({ self: ctx.self, changing: false })) },
})
const caller = behavior(import.meta, {
  name: 'caller',
  state: () => ({}),
  started: ctx => void ctx.go(loop(ctx.self), SERVICE),
  handlers: { wake() {} },
})
const mergingCaller = behavior(import.meta, {
  name: 'merging caller',
  state: () => mergeable({ count: counter() }),
  started: ctx => void ctx.go(loop(ctx.self), SERVICE),
  handlers: { wake() {} },
})
const mergingPoller = behavior(import.meta, {
  name: 'merging poller',
  state: () => mergeable({ count: counter() }),
  started(ctx) {
    const task = ctx.go(wait(), SERVICE)
    ctx.signal.addEventListener('abort', () => void task.stop())
  },
  handlers: { add: ctx => ctx.state.count.add(1) },
})
const outside = Promise.withResolvers<void>()

function onNodes(run: (a: Simulation, b: Simulation, reports: string[]) => Promise<void>): Promise<void> {
  return simulateNodes(1, cluster => {
    const reports: string[] = []
    for (const name of ['a', 'b', 'c']) {
      cluster.system(name).on('fault', ({ error, decision }) => reports.push(`${(error as Error).name}: ${decision}`))
      cluster.system(name).on('log', ({ text }) => reports.push(text))
    }
    return run(cluster.system('a'), cluster.system('b'), reports)
  })
}

test('work of started() that ends with ctx.signal runs once, and gets no warning', () =>
  onNodes(async (a, b, reports) => {
    const ref = await a.spawn(poller, undefined, { on: node('a') })
    const group = await a.spawn(sharded(persistent(poller), { shards: 6 }))
    for (const key of KEYS) await group.at(key).ask.wake()
    await ref.move(node('b'))
    const { left } = await b.leave({ deadline: 4_000 })
    await a.sleep(1_000)
    expect({ left, loops, reports }).toEqual({ left: [], loops: KEYS.length + 1, reports: [] })
  }))

test.for(['hang', 'peek'] as const)('a turn of %s that outlasts a leave costs neither state nor mailbox', handler =>
  onNodes(async (a, b, reports) => {
    const group = await a.spawn(sharded(tally, { shards: 6 }))
    const plain = await a.spawn(tally, undefined, { on: node('b') })
    const refs = [plain, ...KEYS.map(key => group.at(key))].map(ref => ref.with({ deadline: 20_000 }))
    const never = a.channel<void>()
    for (const ref of refs) await ref.ask.add()
    const ends = refs.map(ref => ref.ask[handler](never).catch((error: Error) => error.name))
    const counts = Promise.all(refs.map(ref => ref.ask.add()))
    await a.sleep(100)
    const { left, cut } = await b.leave({ deadline: 8_000 })
    never.close()
    expect(left).toEqual([])
    expect(cut).toContainEqual({ actor: plain.id, work: 'turn' })
    const wereCut = (await Promise.all(ends)).map(end => end === 'WorkCut')
    expect(wereCut.filter(Boolean).length).toBeGreaterThan(1)
    expect(await counts).toEqual(wereCut.map(wasCut => (wasCut || handler === 'peek' ? 2 : 0)))
    expect(reports).toContainEqual(expect.stringContaining("a turn of 'tally'"))
  }),
)

test('a turn that begins late in a leave costs no state', () =>
  onNodes(async (a, b) => {
    const [stuck, late] = await Promise.all([0, 1].map(() => a.spawn(tally, undefined, { on: node('b', 1) })))
    const never = a.channel<void>()
    await late!.ask.add()
    await late!.ask.wait(never)
    stuck!.tell.peek(never)
    await a.sleep(100)
    const leaving = b.leave({ deadline: 4_000 })
    await a.sleep(2_500)
    late!.tell.peek(never)
    expect((await leaving).left).toEqual([])
    expect(await late!.ask.add()).toBe(2)
  }))

test('a stuck actor does not make a leave cut the short turns of another', () =>
  onNodes(async (a, b) => {
    const [stuck, busy] = await Promise.all([0, 1].map(() => a.spawn(tally, undefined, { on: node('b', 1) })))
    const never = a.channel<void>()
    await busy!.ask.wait(never)
    stuck!.tell.peek(never)
    await a.sleep(100)
    const leaving = b.leave({ deadline: 4_000 })
    await a.sleep(2_500)
    await Promise.all(Array.from({ length: 100 }, () => busy!.ask.pause(20)))
    expect((await leaving).cut?.filter(({ work }) => work === 'turn')).toEqual([{ actor: stuck!.id, work: 'turn' }])
  }))

test('an actor with checkpoints resumes after a leave has cut its turn', () =>
  onNodes(async (a, b) => {
    const witness = await a.spawn(tally)
    const ref = await a.spawn(saved, undefined, { on: node('b') })
    await ref.ask.add()
    void ref
      .with({ deadline: 20_000 })
      .ask.hang(witness)
      .catch(() => {})
    await a.sleep(100)
    expect(await b.leave({ deadline: 4_000 })).toMatchObject({
      left: [],
      cut: [{ work: 'channel wait' }, { work: 'turn' }],
    })
    expect([await ref.ask.add(), await witness.ask.add()]).toEqual([3, 2])
  }))

test.for<Way>([
  'always',
  'once',
  'until aborted',
  'with other arguments',
  'with a channel',
  'with its result',
  'with its mailbox',
])(
  'a move duplicates no service goroutine of the started hook, and leaves the goroutines of handlers running: %s',
  way =>
    onNodes(async (a, _b, reports) => {
      const ref = await a.spawn(starter, way)
      for (const name of ['b', 'c']) {
        await ref.ask.go()
        await ref.move(node(name))
      }
      await a.sleep(11_000)
      expect({ loops, reports }).toEqual({ loops: 3, reports: [] })
    }),
)

test.for(
  (['sharded', 'persistent', 'available', 'available everywhere'] as const).flatMap(host =>
    (['drain', 'leave', 'join'] as const).map(change => [host, change] as const),
  ),
)('each %s key has one goroutine of started() after a %s', ([host, change]) =>
  simulateNodes(1, async cluster => {
    const copies = host === 'available' ? 2 : Infinity
    const inner =
      host === 'sharded'
        ? caller
        : host === 'persistent'
          ? persistent(caller)
          : available(mergingCaller, { durable: false, copies })
    const kind = sharded(inner, { shards: 6 })
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const [group] = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(kind)))
    await a.sleep(2_000)
    const reports: unknown[] = []
    for (const name of cluster.names)
      for (const event of ['log', 'fault', 'deadLetter'] as const)
        cluster.system(name).on(event, data => reports.push(data))
    for (const key of KEYS) await group!.at(key).ask.wake()
    const startedAt = a.now()
    await (change === 'join' ? (await cluster.join('d')).spawn(kind) : b[change]())
    expect(a.now() - startedAt).toBeLessThan(5_000)
    await a.sleep(5_000)
    expect({ loops, reports }).toEqual({ loops: KEYS.length, reports: [] })
    for (const key of KEYS) await group!.at(key).ask.wake()
    await a.sleep(100)
    // Where every node has a copy, every node may have an actor.
    if (host !== 'available everywhere' || change !== 'join') expect(loops).toBe(KEYS.length)
  }),
)

test('a leave does not warn of the goroutine that started() of an available key ends with ctx.signal', () =>
  onNodes(async (a, b, reports) => {
    const pollers = sharded(available(mergingPoller, { durable: false }), { shards: 6 })
    const [group] = await Promise.all([a.spawn(pollers), b.spawn(pollers)])
    for (const key of KEYS) await group.at(key).ask.add()
    const startedAt = a.now()
    await b.leave()
    expect(a.now() - startedAt).toBeLessThan(5_000)
    expect(reports).toEqual([])
  }))

test('the streamed replies of keys keep a leave only until they are read', () =>
  onNodes(async (a, b) => {
    const group = await a.spawn(sharded(tally, { shards: 6 }))
    const reading = KEYS.map(async key => {
      const numbers = await group.at(key).ask.stream()
      while (!(await numbers.receive({ deadline: 30_000 })).done);
    })
    await a.sleep(100)
    const startedAt = a.now()
    await Promise.all([b.leave(), ...reading])
    expect(a.now() - startedAt).toBeLessThan(6_000)
  }))

test('a stream that a select knows to have ended still ends when its node has left', () =>
  onNodes(async (a, b) => {
    const numbers = await (await a.spawn(tally, undefined, { on: node('b') })).ask.stream()
    for (let left = 4; left > 0; left--) await numbers.receive({ deadline: 30_000 })
    await b.leave()
    await a.sleep(2_000)
    const ends = [await numbers.receive({ deadline: 100 }), await numbers.receive(), numbers.tryReceive()]
    expect(ends.map(end => end?.done)).toEqual([true, true, true])
  }))
