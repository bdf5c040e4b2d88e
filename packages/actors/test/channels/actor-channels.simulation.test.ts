// What the stop, restart or move of an actor does to the channels that it has created.
import { behavior, type Channel, goroutine, node, type Sender } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { produce, read } from './node-ends-actors.ts'

type Producer = 'stays' | 'supervised' | 'throws'

const crash = goroutine(import.meta, 'actorChannels.crash', async (_ctx, out: Sender<number>): Promise<string> => {
  await out.send(0)
  throw new Error('boom')
})
const source = behavior(import.meta, {
  name: 'actorChannels.source',
  state: () => ({ rows: undefined as Channel<number> | undefined }),
  handlers: {
    rows(ctx, producer: Producer, then?: 'fail' | 'close') {
      const rows = (ctx.state.rows = ctx.channel<number>({ capacity: 1 }))
      const job = producer === 'throws' ? crash(rows.sender) : produce(rows.sender, 1, 0, 'stay')
      const task = producer === 'supervised' ? ctx.go(job, { localName: 'rows', kind: 'job' }) : ctx.go(job)
      if (then !== undefined) task.done.catch(error => (then === 'fail' ? rows.fail(error) : rows.close()))
      return rows.receiver
    },
    retry: ctx => void ctx.go(produce(ctx.state.rows!, 1, 0, 'close')),
    sender: ctx => ctx.state.rows!.sender,
    quit: ctx => ctx.stop(),
    crash() {
      throw new Error('boom')
    },
  },
  supervision: { onFault: 'restart' },
})

function staged(play: (sim: Simulation, cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  return simulateNodes(
    1,
    cluster => {
      for (const name of ['a', 'b']) cluster.system(name).on('fault', () => {})
      return play(cluster.system('a'), cluster)
    },
    { nodes: 2, threads: 0 },
  )
}

describe.each(['a', 'b'])('a streamed reply from node %s', name => {
  const open = async (sim: Simulation, producer: Producer, then?: 'fail' | 'close') => {
    const ref = await sim.spawn(source, undefined, { on: node(name) })
    const got = Promise.race([read(await ref.ask.rows(producer, then), false), sim.sleep(10_000).then(() => 'hangs')])
    await sim.sleep(500)
    return { ref, got }
  }
  test.each(['is stopped', 'stops itself'])('fails when its actor %s', how =>
    staged(async sim => {
      const { ref, got } = await open(sim, 'stays')
      await (how === 'is stopped' ? ref.stop() : ref.ask.quit())
      expect(await got).toEqual([0, 'stopped'])
    }),
  )
  test('fails when the actor of its supervised producer stops', () =>
    staged(async sim => {
      const { ref, got } = await open(sim, 'supervised')
      await ref.stop()
      expect(await got).toEqual([0, 'stopped'])
    }))
  test('ends normally if a callback closes it at the stop', () =>
    staged(async sim => {
      const { ref, got } = await open(sim, 'stays', 'close')
      await ref.stop()
      expect(await got).toEqual([0, 'done'])
    }))
  test('outlives its actor if other code has a sender', () =>
    staged(async sim => {
      const { ref, got } = await open(sim, 'stays')
      sim.go(produce(await ref.ask.sender(), 1, 1_000, 'close'))
      await ref.stop()
      expect(await got).toEqual([0, 0, 'done'])
    }))
  test('fails when the goroutine that fills it throws, and goes on when a second goroutine takes over', () =>
    staged(async sim => {
      const ref = await sim.spawn(source, undefined, { on: node(name) })
      const rows = await ref.ask.rows('throws')
      expect((await rows.receive()).value).toBe(0)
      await expect(rows.receive()).rejects.toThrow('boom')
      await ref.ask.retry()
      await sim.sleep(500)
      expect(await read(rows, false)).toEqual([0, 'done'])
    }))
  test('can be failed through task.done after a throw or a restart', () =>
    staged(async sim => {
      const thrower = await sim.spawn(source, undefined, { on: node(name) })
      await expect(Array.fromAsync(await thrower.ask.rows('throws', 'fail'))).rejects.toThrow('boom')
      const { ref, got } = await open(sim, 'stays', 'fail')
      ref.tell.crash()
      expect(await got).toEqual([0, 'stopped'])
    }))
})

const queue = behavior(import.meta, {
  name: 'actorChannels.queue',
  state: () => ({ jobs: undefined as Channel<number> | undefined }),
  started: ctx => void (ctx.state.jobs = ctx.channel({ capacity: 1 })),
  handlers: { put: ctx => ctx.state.jobs!.send(7), take: ctx => ctx.state.jobs!.receive() },
})
test("a channel that each start creates survives the crash of its actor's former node", () =>
  staged(async (sim, cluster) => {
    const ref = await sim.spawn(queue, undefined, { on: node('b') })
    await ref.move(node('a'))
    await ref.ask.put()
    cluster.kill('b')
    expect((await ref.ask.take()).value).toBe(7)
  }))
