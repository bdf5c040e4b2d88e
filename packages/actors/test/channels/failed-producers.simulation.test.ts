// What the reader of a streamed reply gets through a plain ref when the producer fails or is stopped.
import {
  behavior,
  type Channel,
  goroutine,
  node,
  type Receiver,
  Refusal,
  type Sender,
  type Task,
  thread,
} from '@troupe/actors'
import { simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

type Ending = 'throw' | 'refuse' | 'stay' | 'obey' | 'return' | 'close' | 'throw once'
type Out = Sender<number>

let sim: Simulation
let runs = 0

const produce = goroutine(import.meta, 'failed.produce', async (ctx, { out }: { out: Out }, ending: Ending) => {
  await out.send(1)
  await ctx.sleep(1_000, { signal: ctx.signal })
  if (ending === 'throw' || (ending === 'throw once' && runs++ === 0)) throw new Error('boom')
  if (ending === 'refuse') throw new Refusal('no')
  if (ending === 'stay') await ctx.sleep(1e9)
  else if (ending === 'obey') await ctx.sleep(1e9).catch(() => {})
  else if (ending !== 'return') out.close()
})
const closeLate = goroutine(import.meta, 'failed.closeLate', async (ctx, out: Out) => {
  await ctx.sleep(40_000)
  out.close()
})
const group = goroutine(import.meta, 'failed.group', async (ctx, out: Out) => {
  await ctx.goAll([produce({ out }, 'throw'), closeLate(out)])
})
const delegate = goroutine(import.meta, 'failed.delegate', async (ctx, out: Out) => {
  await out.send(1)
  ctx.go(closeLate(out))
  throw new Error('boom')
})
const relay = goroutine(import.meta, 'failed.relay', async (_ctx, from: Receiver<number>, out: Out) => {
  for await (const value of from) await out.send(value)
})
class Session {
  readonly out: Out
  constructor(out: Out) {
    this.out = out
  }
}

const source = behavior(import.meta, {
  name: 'failed.source',
  state: (): { out?: Channel<number>; session?: Session; task?: Task<void> } => ({}),
  handlers: {
    open(ctx, how: string, ending: Ending) {
      const out = ctx.channel<number>({ capacity: 4 })
      const job = produce({ out: out.sender }, ending)
      const closeSoon = () => sim.sleep(5_000).then(() => out.close())
      const starts: Record<string, () => unknown> = {
        unnamed: () => (ctx.state.task = ctx.go(job)),
        named: () => (ctx.state.task = ctx.go(job, { localName: 'rows', kind: 'job' })),
        restarting: () => ctx.go(job, { localName: 'rows', kind: 'job', restart: true }),
        remote: () => ctx.go(job, { on: node('c') }),
        'in a group': () => ctx.go(group(out)),
        delegating: () => ctx.go(delegate(out)),
        'with a sibling': () => [ctx.go(job), ctx.go(closeLate(out))],
        'kept in the state': () => [ctx.go(job), (ctx.state.out = out)],
        'kept in an instance': () => [ctx.go(job), (ctx.state.session = new Session(out))],
        'kept in a timer': () => [ctx.go(job), ctx.after(40_000, 'close', out)],
        'kept in a message': () => [ctx.go(job), ctx.self.tell.closeSoon(out)],
        'kept by a pipe': () => [ctx.go(job), ctx.pipe(closeSoon(), 'ignore')],
        'kept in a callback': () => [ctx.go(job), closeSoon()],
        'continued by a callback': () => [ctx.go(job), sim.sleep(5_000).then(() => out.send(2))],
        'closed at once': () => ctx.go(job).done.catch(() => out.close()),
        'passing its error on': () => ctx.go(job).done.catch((error: unknown) => out.fail(error)),
        caught: () => ctx.go(job).done.catch(closeSoon),
        'named and caught': () => ctx.go(job, { localName: 'rows', kind: 'job' }).done.catch(closeSoon),
        'caught by goAll': () => ctx.goAll([job]).catch(closeSoon),
        ignored: () => ctx.go(job).done.catch(() => {}),
        'ignored by goAll': () => ctx.goAll([job]).catch(() => {}),
        'stopped by a callback': () => {
          const task = ctx.go(job)
          return sim.sleep(500).then(() => task.stop().then(closeSoon))
        },
        'before a relay': () => {
          const inner = ctx.channel<number>()
          return [ctx.go(relay(inner.receiver, out)), ctx.go(produce({ out: inner }, ending))]
        },
      }
      starts[how]!()
      return out.receiver
    },
    close: (ctx, out?: Out) => (out ?? ctx.state.out ?? ctx.state.session!.out).close(),
    closeSoon: (_ctx, out: Out) => void sim.sleep(5_000).then(() => out.close()),
    async takeAndClose(ctx) {
      const { out } = ctx.state
      delete ctx.state.out
      await sim.sleep(3_000)
      out!.close()
    },
    task: ctx => ({ task: ctx.state.task! }),
    cancel: ctx => ctx.state.task!.stop(),
    ignore(_ctx, _outcome: unknown) {},
    work: () => sim.sleep(100),
    crash() {
      throw new Error('crash')
    },
  },
  supervision: { onFault: 'restart' },
})

const PLACES = { 'this thread': thread(0), 'another thread': thread(1), 'another node': node('b') }
const spawnOn = (place: keyof typeof PLACES) => sim.spawn(source, undefined, { on: PLACES[place] })
type Source = Awaited<ReturnType<typeof spawnOn>>
const EVENTS = {
  nothing: () => {},
  'a restart': ref => sim.sleep(2_000).then(() => ref.tell.crash()),
  'a late restart': ref => sim.sleep(30_000).then(() => ref.tell.crash()),
  'a stop': ref => sim.sleep(2_000).then(() => ref.stop({ drain: false })),
  'a late stop': ref => sim.sleep(30_000).then(() => ref.stop({ drain: false })),
  'a move': ref => ref.move(node('c')),
  'a move and a stop': ref => ref.move(node('c')).then(() => sim.sleep(2_000).then(() => ref.stop({ drain: false }))),
  'a move and a late close': ref => ref.move(node('c')).then(() => sim.sleep(40_000).then(() => ref.ask.close())),
  "the reader's task.stop": async ref => (await ref.ask.task()).task.stop(),
  "the actor's task.stop": ref => ref.ask.cancel(),
  'a late close': ref => sim.sleep(40_000).then(() => ref.ask.close()),
  'a slow close': ref => ref.ask.takeAndClose(),
  'constant load': ref => Array.from({ length: 600 }, () => ref.tell.work()),
} satisfies Record<string, (ref: Source) => unknown>

const CASES: [how: string, Ending, keyof typeof EVENTS, outcome: string][] = [
  // Other code finishes the stream.
  ['restarting', 'throw once', 'nothing', '1 1 done'],
  ['named', 'close', 'a move', '1 1 done'],
  ['unnamed', 'close', 'a move', '1 done'],
  ['delegating', 'throw', 'nothing', '1 done'],
  ['with a sibling', 'throw', 'nothing', '1 done'],
  ['closed at once', 'throw', 'nothing', '1 done'],
  ['kept in a callback', 'stay', 'a restart', '1 done'],
  ['continued by a callback', 'stay', 'a restart', '1 2'],
  ['passing its error on', 'throw', 'nothing', '1 boom'],
  ['passing its error on', 'stay', 'a restart', '1 stopped'],
  ['caught', 'stay', 'a restart', '1 done'],
  ['stopped by a callback', 'stay', 'nothing', '1 done'],
  // As in Go, a channel need not be closed.
  ['unnamed', 'return', 'nothing', '1'],
  // The last goroutine with the sender has thrown. It makes no difference who else keeps the channel.
  ...['unnamed', 'named'].flatMap((how): typeof CASES => [
    [how, 'throw', 'nothing', '1 boom'],
    [how, 'throw', 'constant load', '1 boom'],
    [how, 'refuse', 'nothing', '1 refused: no'],
  ]),
  ['kept in the state', 'throw', 'a late close', '1 boom'],
  ['kept in the state', 'throw', 'a slow close', '1 boom'],
  ['kept in the state', 'throw', 'a move and a late close', '1 boom'],
  ['kept in the state', 'throw', 'a late stop', '1 boom'],
  ['kept in the state', 'throw', 'a late restart', '1 boom'],
  ['kept in an instance', 'throw', 'a late close', '1 boom'],
  ['kept by a pipe', 'throw', 'a move', '1 boom'],
  ['unnamed', 'throw', 'a stop', '1 boom'],
  ['unnamed', 'throw', 'a move', '1 boom'],
  ['restarting', 'refuse', 'nothing', '1 refused: no'],
  ...[
    ...['kept in a timer', 'kept in a message', 'kept by a pipe', 'kept in a callback', 'in a group', 'remote'],
    ...['caught', 'named and caught', 'caught by goAll', 'ignored', 'ignored by goAll', 'before a relay'],
  ].map((how): (typeof CASES)[number] => [how, 'throw', 'nothing', '1 boom']),
  // The producer was stopped, and its actor has stopped too, or does not keep the channel.
  ...['unnamed', 'named'].flatMap((how): typeof CASES => [
    [how, 'stay', 'a stop', '1 stopped'],
    [how, 'stay', 'a restart', '1 stopped'],
    [how, 'obey', 'a restart', '1 stopped'],
    [how, 'stay', "the reader's task.stop", '1 stopped'],
  ]),
  ['ignored by goAll', 'stay', 'a stop', '1 stopped'],
  ['unnamed', 'stay', 'a move and a stop', '1 stopped'],
  ['kept in the state', 'stay', 'a restart', '1 stopped'],
  ['unnamed', 'stay', "the actor's task.stop", '1 stopped'],
  ['remote', 'stay', 'a stop', '1 stopped'],
]

describe.each(Object.keys(PLACES) as (keyof typeof PLACES)[])('a streamed reply from %s', place => {
  test.each(CASES)('producer %s, set to %s, then %s: %s', (how, ending, event, outcome) =>
    simulateNodes(
      1,
      async cluster => {
        sim = cluster.system('a')
        runs = 0
        const got: unknown[] = []
        for (const name of ['a', 'b', 'c']) cluster.system(name).on('fault', () => {})
        const ref = await spawnOn(place)
        const rows = await ref.ask.open(how, ending)
        const read = async (): Promise<void> => {
          for await (const row of rows) got.push(row)
          got.push('done')
        }
        read().catch((error: Error) => got.push(error.name === 'ActorStopped' ? 'stopped' : error.message))
        await sim.sleep(200)
        await Promise.all([EVENTS[event](ref), sim.sleep(55_000)])
        expect(got.join(' ')).toBe(outcome)
      },
      { nodes: 3, threads: place === 'another thread' ? 1 : 0 },
    ),
  )
})
