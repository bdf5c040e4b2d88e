// A node is drained and then killed. The channels of its moved actors must not notice. SEEDS searches further.
import {
  behavior,
  type Channel,
  type GoContext,
  goroutine,
  node,
  type Receiver,
  type Sender,
  type Task,
  thread,
} from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test, vi } from 'vitest'
import { Channels } from '../../src/core/channels/channels.ts'
import { NodeRefused } from '../../src/core/errors.ts'
import { FIRST_REMOTE_THREAD } from '../../src/core/platform.ts'

let done: number[] = []
export const consume = goroutine(import.meta, 'consume', async (ctx: GoContext<number>, jobs?: Receiver<number>) => {
  for (;;) {
    const { value } = await (jobs ?? ctx.mailbox).receive({ signal: ctx.signal })
    await ctx.sleep(20)
    done.push(value!)
  }
})
export const queue = behavior(import.meta, {
  name: 'queue',
  state: (kind: string) => ({ kind }) as { kind: string; jobs?: Channel<number>; task: Task<void, number> },
  started(ctx) {
    if (ctx.state.kind === 'channel') ctx.state.jobs ??= ctx.channel({ capacity: 100 })
    ctx.state.task = ctx.go(consume(ctx.state.jobs), { localName: 'consume', kind: 'service' })
  },
  handlers: {
    add: (ctx, job: number) => (ctx.state.jobs ?? ctx.state.task.mailbox).send(job),
    sender: ctx => ctx.state.jobs?.sender ?? ctx.state.task.mailbox,
  },
})

export const shelf = behavior(import.meta, {
  name: 'shelf',
  state: () => ({}) as { ends: Channel<Sender<number>> },
  handlers: {
    open: ctx => (ctx.state.ends = ctx.channel<Sender<number>>({ capacity: 1 })),
    send: async (ctx, job: number) => await (await ctx.state.ends.receive()).value!.send(job),
  },
})

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

async function setUp(cluster: SimulatedNodes, kind: string) {
  done = []
  const [a, b] = [cluster.system('a'), cluster.system('b')]
  const reports: unknown[] = []
  for (const name of cluster.names)
    for (const event of ['fault', 'deadLetter'] as const)
      cluster.system(name).on(event, report => void reports.push(report))
  const killDrained = async (): Promise<void> => {
    cluster.kill('b')
    await a.sleep(15_000)
  }
  return { a, b, reports, killDrained, ref: await a.spawn(queue, kind, { on: node('b'), name: 'queue' }) }
}

describe.each(range(Math.ceil(Number(process.env['SEEDS'] ?? 50) / 10)))('drain(), seed %i', seed => {
  test.each(['channel', 'mailbox'])('moves a %s with its values, and its idle receiver survives the kill', kind =>
    simulateNodes(seed, async cluster => {
      const { a, b, ref, reports, killDrained } = await setUp(cluster, kind)
      for (const job of range(40)) await ref.ask.add(job)
      expect(await b.drain()).toEqual({ moved: 1, left: [] })
      await killDrained()
      await ref.ask.add(40)
      await a.sleep(100)
      expect({ done, reports }).toEqual({ done: range(41), reports: [] })
    }),
  )

  test.each(['kill', 'leave'] as const)('keeps the order of a busy sender on another node through a %s', end =>
    simulateNodes(seed, async cluster => {
      const { a, b, ref, reports } = await setUp(cluster, 'channel')
      const jobs = await ref.ask.sender()
      const ended = a
        .sleep(20)
        .then(() => b.drain())
        .then((): unknown => cluster[end]('b'))
      for (const job of range(200)) await jobs.send(job).then(() => a.sleep(2))
      await ended
      await a.sleep(15_000)
      expect({ done, reports }).toEqual({ done: range(200), reports: [] })
    }),
  )

  test('keeps an end usable that waits in the buffer of another node', () =>
    simulateNodes(seed, async cluster => {
      const { a, b, ref, killDrained } = await setUp(cluster, 'channel')
      await cluster.join('d')
      await a.sleep(1_000)
      const shelves = await Promise.all(
        ['c', 'd'].map(async name => await a.spawn(shelf, undefined, { on: node(name) })),
      )
      for (const one of shelves) await (await one.ask.open()).send(await ref.ask.sender())
      await b.drain()
      await killDrained()
      for (const [job, one] of shelves.entries()) await one.ask.send(job)
      await a.sleep(100)
      expect(done).toEqual([0, 1])
    }))

  test('lists a channel that the program of the node uses, and leaves it working', () =>
    simulateNodes(seed, async cluster => {
      const { a, b } = await setUp(cluster, 'channel')
      const jobs = await (await b.lookup(queue, 'queue'))!.ask.sender()
      const { channels } = await b.drain()
      expect(channels).toEqual([
        { ...JSON.parse(JSON.stringify(jobs)), why: 'code or a message of this node has an end of it' },
      ])
      await jobs.send(0)
      await a.sleep(100)
      expect(done).toEqual([0])
    }))

  test('keeps an end usable that reaches the node while its home is on the way to another', () =>
    simulateNodes(seed, async cluster => {
      done = []
      const [a, b] = [cluster.system('a'), cluster.system('b')]
      const ref = await b.spawn(queue, 'channel', { on: thread(0) })
      await ref.move(node('a'))
      await ref.ask.add(0)
      const { vacate } = Channels.prototype
      let sent: Promise<void> | undefined
      // The request for the end leaves just ahead of the home.
      using _ = vi.spyOn(Channels.prototype, 'vacate').mockImplementation(function (this: Channels, ...args) {
        if (args[2] === this.core.platform.thread) sent ??= ref.ask.sender().then(jobs => jobs.send(1))
        return vacate.apply(this, args)
      })
      await b.drain()
      await sent
      await a.sleep(100)
      expect(done).toEqual([0, 1])
    }))

  test('keeps and lists a channel that all other nodes refuse', () =>
    simulateNodes(seed, async cluster => {
      const { a, b, ref } = await setUp(cluster, 'mailbox')
      const { adopt } = Channels.prototype
      // A node refuses if it begins to close just then.
      using _ = vi.spyOn(Channels.prototype, 'adopt').mockImplementation(function (
        this: Channels,
        state,
        from,
        ...rest
      ) {
        if (from >= FIRST_REMOTE_THREAD) throw new NodeRefused('this thread ends, too')
        adopt.call(this, state, from, ...rest)
      })
      for (const job of range(40)) await ref.ask.add(job)
      expect((await b.drain()).channels).toMatchObject([{ why: 'all other nodes leave the cluster, too' }])
      await ref.ask.add(40)
      await a.sleep(2_000)
      expect(done).toEqual(range(41))
    }))
})
