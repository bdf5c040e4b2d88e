// A reader gets the error once no goroutine with a sender is left, and one of them has thrown.
import { type Channel, type GoContext, node, type Place, type Sender, thread } from '@troupe/actors'
import type { Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { call, codeOf, owner } from './owner.ts'
import { note, notes, reports, staged } from './stage.ts'

type Out = Sender<number>
type Whole = Channel<number>

const sendsAndThrows = async (_ctx: GoContext, out: Out): Promise<void> => {
  for (const n of [1, 2]) await out.send(n)
  throw new RangeError('boom')
}
const throws = (): Promise<void> => Promise.reject(new RangeError('boom'))
const sendsLate = (ctx: GoContext, out: Out): Promise<void> => ctx.sleep(500).then(() => out.send(3))
const closesLate = (ctx: GoContext, out: Out): Promise<void> => sendsLate(ctx, out).then(() => out.close())
async function read(_ctx: unknown, from: AsyncIterable<number>): Promise<void> {
  try {
    for await (const n of from) note(n)
    note('end')
  } catch (error) {
    note((error as Error).message)
  }
}

/** Each program starts the senders of a channel, and lists what its reader must get. */
type Program = [start: (sim: Simulation, channel: Whole, on: Place) => unknown, expected: unknown[]]
const supervised = (sim: Simulation, on: Place, code: number, options: { kind: 'job' | 'service' }, out: Out) =>
  sim.spawn(owner, [[code, options, out]], { on })
const PROGRAMS: Record<string, Program> = {
  'the only sender throws': [(sim, { sender }, on) => sim.go(call(sendsAndThrows, sender), { on }), [1, 2, 'boom']],
  'it has the whole channel': [(sim, channel, on) => sim.go(call(sendsAndThrows, channel), { on }), [1, 2, 'boom']],
  'it throws before it sends': [(sim, channel, on) => sim.go(call(throws, { channel }), { on }), ['boom']],
  'another sender closes': [
    (sim, channel, on) => [sim.go(call(sendsAndThrows, channel), { on }), sim.go(call(closesLate, channel))],
    [1, 2, 3, 'end'],
  ],
  'another sender returns': [
    (sim, channel, on) => [sim.go(call(sendsLate, channel), { on }), sim.go(call(sendsAndThrows, channel))],
    [1, 2, 3, 'boom'],
  ],
  'it has passed the sender on': [
    (sim, channel, on) =>
      sim.go(
        call((ctx, out: Out) => (ctx.go(call(closesLate, out), { on: node('a', 1) }), throws()), channel),
        { on },
      ),
    [3, 'end'],
  ],
  'the program closes after the failure': [
    (sim, channel, on) => sim.go(call(sendsAndThrows, channel), { on }).done.catch(() => channel.close()),
    [1, 2, 'end'],
  ],
  'the program starts another sender after the failure': [
    (sim, channel, on) =>
      sim.go(call(sendsAndThrows, channel), { on }).done.catch(async () => {
        await sim.go(call(sendsLate, channel), { on }).done
        await sim.sleep(1_000).then(() => channel.close())
      }),
    [1, 2, 3, 'end'],
  ],
  'a member of goAll without the sender throws': [
    (sim, channel, on) => sim.goAll([call(closesLate, channel), call(throws)], { on }).catch(() => {}),
    ['boom'],
  ],
  'a job throws': [
    (sim, channel, on) => supervised(sim, on, codeOf(sendsAndThrows), { kind: 'job' }, channel),
    [1, 2, 'boom'],
  ],
  'a service throws, and starts again': [
    (sim, channel, on) => {
      const run = (ctx: GoContext, out: Out) =>
        notes.length < 4 ? ctx.goAll([call(sendsAndThrows, out)]) : closesLate(ctx, out)
      return supervised(
        sim,
        on,
        codeOf((ctx, out: Out) => ctx.sleep(100).then<unknown>(() => run(ctx, out))),
        { kind: 'service' },
        channel.sender,
      )
    },
    [1, 2, 1, 2, 3, 'end'],
  ],
  'a queued job has the sender': [
    async (sim, { sender }, on) => {
      const ref = await sim.spawn(owner, [], { on })
      const options = { kind: 'job', queue: true } as const
      ref.tell.start(codeOf(sendsAndThrows), options, sender)
      ref.tell.start(
        codeOf(ctx => ctx.sleep(1_000)),
        options,
      )
      ref.tell.start(codeOf(closesLate), options, sender)
    },
    [1, 2, 3, 'end'],
  ],
  'a sender does not await its last sends': [
    (sim, channel, on) =>
      sim
        .go(
          call(async (_, out: Out) => [1, 2, 3, 4, 5, 6].forEach(n => void out.send(n)), channel),
          { on },
        )
        .done.then(() => channel.close()),
    [1, 2, 3, 4, 5, 6, 'end'],
  ],
}

/** A channel's capacity, and the place of its reader. By default, that is the program. */
const READERS: [number, Place?][] = [[0], [4], [4, thread(1)], [2, node('b', 1)]]

describe.for([thread(0), thread(1), node('b')])('a channel whose sending goroutines can fail, on %j', on => {
  test.for(Object.entries(PROGRAMS))('%s', ([, [start, expected]]) =>
    staged(async sim => {
      for (const [capacity, readerOn] of READERS) {
        const channel = sim.channel<number>({ capacity })
        notes.length = 0
        await Promise.race([start(sim, channel, on), sim.sleep(1)])
        await (readerOn === undefined ? read(sim, channel) : sim.go(call(read, channel), { on: readerOn }).done)
        expect(notes, `capacity ${capacity}, reader on ${JSON.stringify(readerOn)}`).toEqual(expected)
      }
    }),
  )

  test('a reader that starts long after the failure gets the values, and then the error', () =>
    staged(async sim => {
      const channel = sim.channel<number>({ capacity: 4 })
      sim.go(call(sendsAndThrows, channel))
      await sim.sleep(1_000)
      await sim.go(call(read, channel), { on }).done
      expect(notes).toEqual([1, 2, 'boom'])
    }))
  test.for(['after a job', 'before its first job'])(
    'a worker that throws %s does not fail the job queue of the other workers',
    when =>
      staged(async sim => {
        const jobs = sim.channel<number>({ capacity: 4 })
        const work = (_ctx: GoContext, from: Whole) => (when === 'after a job' ? from.receive().then(throws) : throws())
        await jobs.send(1)
        await sim.go(call(work, jobs), { on }).done.catch(() => {})
        const other = sim.go(call(read, jobs), { on })
        await sim.sleep(1_000).then(() => jobs.send(2))
        jobs.close()
        await other.done
        expect(notes.slice(-2)).toEqual([2, 'end'])
      }),
  )
  test('a send makes a failed channel work again', () =>
    staged(async sim => {
      const channel = sim.channel<number>({ capacity: 4 })
      sim.go(call(throws, channel.sender), { on })
      await expect(channel.receive()).rejects.toThrow(RangeError)
      expect(() => channel.tryReceive()).toThrow('boom')
      await channel.send(1)
      expect(await channel.receive()).toEqual({ value: 1 })
      await expect(channel.receive({ deadline: 500 })).rejects.toThrow('no value within')
    }))
  test("a failing goroutine that was given another's task does not fail that task's mailbox", () =>
    staged(async sim => {
      const task = sim.go(
        call(ctx => read(ctx, ctx.mailbox as AsyncIterable<number>)),
        { on },
      )
      await sim.go(call(throws, task), { on: thread(1) }).done.catch(() => {})
      await sim.sleep(1_000)
      expect([notes, reports]).toEqual([[], ['stop']])
    }))
})

test('a channel that has failed because its sender threw stays failed after its node has left the cluster', () =>
  staged(async (sim, cluster) => {
    const channel = (await sim.go(
      call(async ctx => ctx.channel<number>({ capacity: 4 })),
      { on: node('b') },
    ).done) as Whole
    sim.go(call(sendsAndThrows, channel.sender))
    sim.go(call((ctx, out: Out) => ctx.sleep(9_000).then(() => out.send(3)), channel.sender))
    await sim.sleep(500).then(() => cluster.leave('b'))
    await read(sim, channel)
    expect(notes).toEqual([1, 2, 3, 'boom'])
  }))

test('a goroutine that returns with an unreceived send ends after 30 s, and the value becomes a dead letter', () =>
  staged(async sim => {
    const race = (ctx: GoContext, out: Out) => Promise.race([out.send(1), ctx.sleep(10)])
    await sim.go(call(race, sim.channel<number>()), { on: thread(0) }).done
    await sim.sleep(1_500)
    expect(reports).toEqual([expect.stringContaining('nobody has received its waiting sends'), 'stopped'])
  }))
