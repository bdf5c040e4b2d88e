// What each orderly end of node b does to a channel, by the role of that node.
// NODE_END_SEEDS in the environment searches further.
import { type Channel, node } from '@troupe/actors'
import { describe, expect, test } from 'vitest'
import { runCluster, type SimCluster } from '../../src/testing/simulation/cluster.ts'
import type { SimNode } from '../../src/testing/simulation/node.ts'
import { checkSimulationOptions, type Simulation } from '../../src/testing/simulation/simulation.ts'
import { codeOf, consume, create, produce, read, service } from './node-ends-actors.ts'

const SEEDS = Number(process.env['NODE_END_SEEDS'] ?? 1)
const DEADLINE_MS = 400
const [onB, onC, onD] = [{ on: node('b') }, { on: node('c') }, { on: node('d') }]
const LOST = 'node-lost'
const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n)

type Ending = (b: SimNode, d: SimNode, cluster: SimCluster) => Promise<unknown>
const ENDINGS: Record<string, Ending> = {
  leaves: (b, _, cluster) => cluster.leave(b, DEADLINE_MS),
  closes: b => b.system.close(),
  'drains and closes': async b => {
    await b.system.drain({ deadline: DEADLINE_MS })
    await b.system.close()
  },
  'leaves with another': (b, d, cluster) => Promise.all([b, d].map(one => cluster.leave(one, DEADLINE_MS))),
  'closes with another': (b, d) => Promise.all([b.system.close(), d.system.close()]),
}

interface Scene extends Record<'a' | 'b', Simulation> {
  readonly cluster: SimCluster
  readonly capacity: number
  readonly selects: boolean
  readonly movesActors: boolean
  readonly end: () => Promise<void>
}
/** Gives a channel of another node's program to the program of node a. */
async function passToA(a: Simulation, from: Simulation, end: unknown): Promise<Channel<number>> {
  const desk = await a.spawn(service, undefined, { name: 'desk' })
  await (await from.lookup(service, 'desk'))!.ask.keep(end as never)
  const copy = await desk.ask.kept()
  await desk.stop()
  return copy as Channel<number>
}
/** A channel of results works on after `use` has sent one value from node b. */
const formerProducer =
  (use: (a: Simulation, results: Channel<number>) => Promise<unknown>) =>
  async ({ a, capacity, selects, end }: Scene): Promise<void> => {
    const results = a.channel<number>({ capacity })
    const got = read(results, selects)
    await use(a, results)
    await end()
    await a.go(produce(results, 2, 0, 'close'), onC).done
    expect(await got).toEqual([0, 0, 1, 'done'])
  }
async function carriesThrough({ a, selects, end }: Scene, channel: Channel<number>): Promise<void> {
  const got = read(channel, selects)
  a.go(produce(channel.sender, 30, 5, 'close'), onC)
  await end()
  expect(await got).toEqual([...upTo(30), 'done'])
}

const ROLES: Record<string, (scene: Scene) => Promise<void>> = {
  'a goroutine that has returned fails nothing': formerProducer(
    (a, out) => a.go(produce(out, 1, 0, 'return'), onB).done,
  ),
  'a goroutine that was stopped earlier fails nothing': formerProducer(async (a, out) => {
    const task = a.go(produce(out, 1, 0, 'stay'), onB)
    await a.sleep(200)
    await task.stop()
  }),
  'an actor that has not kept its sender fails nothing': formerProducer(async (a, out) =>
    (await a.spawn(service, undefined, onB)).ask.send(out),
  ),
  "an actor's finished job fails nothing": formerProducer(async (a, out) =>
    (await a.spawn(service, undefined, onB)).ask.job(out.sender),
  ),
  async 'a former consumer fails nothing'({ a, capacity, selects, end }) {
    const jobs = a.channel<number>({ capacity })
    const producer = a.go(produce(jobs, 9, 0, 'close'))
    await a.go(consume(jobs, selects, 1), onB).done
    await end()
    expect(await a.go(consume(jobs, selects, Infinity), onC).done).toEqual([...upTo(9).slice(1), 'done'])
    await producer.done
  },
  async 'a channel that its goroutine has made goes on'(scene) {
    await carriesThrough(scene, await scene.a.go(create(scene.capacity), onB).done)
  },
  async 'a channel that its program has made goes on'(scene) {
    const { a, b, capacity } = scene
    await carriesThrough(scene, await passToA(a, b, b.channel({ capacity })))
  },
  async 'a channel whose home has changed threads there goes on'(scene) {
    const { a, b, capacity } = scene
    const channel = b.channel<number>({ capacity })
    const copy = await passToA(a, b, channel)
    await Promise.all([b.go(consume(channel, false, 20)).done, a.go(produce(copy, 20, 0, 'return')).done])
    await carriesThrough(scene, copy)
  },
  async 'a channel that it has taken from a caller-only node goes on'(scene) {
    const { a, cluster, capacity } = scene
    const script = (await cluster.join(1, 'script', false)).system
    const channel = await passToA(a, script, script.channel({ capacity }))
    await Promise.all([a.go(consume(channel, false, 1), onB).done, a.go(produce(channel, 1, 0, 'return'), onC).done])
    await script.close()
    await carriesThrough(scene, channel)
  },
  async 'the values of its closed channel arrive'({ a, b, selects, end }) {
    const channel = b.channel<number>({ capacity: 1 })
    const copy = await passToA(a, b, channel.receiver)
    await channel.send(0)
    channel.close()
    await end()
    expect(await read(copy, selects)).toEqual([0, 'done'])
  },
  async 'a cut producer fails the reader, although other nodes have sent before'({ a, capacity, selects, end }) {
    const results = a.channel<number>({ capacity })
    const got = read(results, selects)
    await a.go(produce(results, 1, 0, 'return'), onD).done
    await (await a.spawn(service, undefined, onC)).ask.send(results)
    a.go(produce(results, 1, 0, 'stay'), onB)
    await end()
    expect(await got).toEqual([0, 0, 0, LOST])
  },
  async 'a cut producer fails the next stage of a pipeline'({ a, capacity, selects, end }) {
    const channel = a.channel<number>({ capacity })
    const consumer = a.go(consume(channel, selects, Infinity))
    a.go(produce(channel, 20, 0, 'stay'), onB)
    await a.sleep(2_000)
    await end()
    expect(await consumer.done).toEqual([...upTo(20), LOST])
  },
  async 'a cut producer fails nothing while another one runs'({ a, capacity, selects, end }) {
    const channel = a.channel<number>({ capacity })
    const got = read(channel, selects)
    for (const on of [onB, onD]) a.go(produce(channel, 1, 0, 'stay'), on)
    a.go(produce(channel, 1, 5_000, 'close'), onC)
    await end()
    expect(await got).toEqual([0, 0, 0, 'done'])
  },
  async 'a cut consumer fails the writer'({ a, capacity, selects, end }) {
    const jobs = a.channel<number>({ capacity })
    const producer = a.go(produce(jobs, Infinity, 50, 'return'), onC)
    await a.go(consume(jobs, selects, 1), onD).done
    a.go(consume(jobs, selects, Infinity), onB)
    await end()
    expect(await producer.done.catch(codeOf)).toBe(LOST)
  },
  async 'a sender in a state moves on, or fails the reader'({ a, capacity, selects, end, movesActors }) {
    const channel = a.channel<number>({ capacity })
    const got = read(channel, selects)
    const actor = await a.spawn(service, undefined, onB)
    await actor.ask.keep(channel.sender)
    await end()
    if (movesActors) await actor.ask.close()
    expect(await got).toEqual([movesActors ? 'done' : LOST])
  },
  async 'a supervised producer moves on, or fails the reader'({ a, capacity, selects, end, movesActors }) {
    const channel = a.channel<number>({ capacity })
    const got = read(channel, selects, 2)
    await (await a.spawn(service, undefined, onB)).ask.supervise(channel.sender)
    await end()
    expect(await got).toEqual([0, movesActors ? 0 : LOST])
  },
  async 'a streamed reply fails its reader'({ a, capacity, selects, end }) {
    const got = read(await (await a.spawn(service, undefined, onB)).ask.rows(capacity, 1), selects)
    await end()
    expect(await got).toEqual([0, expect.stringMatching(/node-lost|work-cut/)])
  },
  async 'a streamed reply fails a reader that gets it later'({ a, selects, end }) {
    const rows = await (await a.spawn(service, undefined, onB)).ask.rows(64, 40)
    await a.sleep(500)
    await end()
    const got = await a.go(consume(rows, selects, Infinity)).done
    expect(got).toEqual([...upTo(40), expect.stringMatching(/node-lost|work-cut/)])
  },
  async 'the copy of its task gets the result from another node'({ a, b, end }) {
    const desk = await a.spawn(service, undefined, { name: 'desk' })
    const task = b.go(produce(b.channel<number>({ capacity: 1 }), 0, 0, 'stay'), onC)
    await (await b.lookup(service, 'desk'))!.ask.keepTask(task)
    const copy = (await desk.ask.task()).task
    const outcome = copy.done.catch(codeOf)
    await end()
    await copy.stop()
    expect(await outcome).toBe('stopped')
  },
  async 'the copy of a task learns that its goroutine was cut'({ a, end }) {
    const desk = await a.spawn(service, undefined, onC)
    await desk.ask.keepTask(a.go(produce(a.channel<number>(), 0, 0, 'stay'), onB))
    const outcome = (await desk.ask.task()).task.done.catch(codeOf)
    await end()
    expect(await outcome).toBe('stopped')
  },
}

/** Runs a role. The seed also chooses the number of threads, the capacity, and whether readers use `select`. */
async function expectRole(seed: number, role: (scene: Scene) => Promise<void>, ending: Ending, movesActors = false) {
  const { count, ...options } = checkSimulationOptions('play', { threads: seed % 3 })
  await runCluster({ ...options, seed, counts: upTo(4).map(() => count), room: 2 ** 20 }, async cluster => {
    const [{ system: a }, b, , d] = cluster.nodes as [SimNode, SimNode, SimNode, SimNode]
    for (const { system } of cluster.nodes) system.on('log', () => {}).on('nodeChanged', () => {})
    const end = async (): Promise<void> => {
      await a.sleep(100)
      await ending(b, d, cluster)
      await a.sleep(1_000)
    }
    const played = role({
      a,
      b: b.system,
      cluster,
      capacity: seed % 2 ? 4 : 0,
      selects: seed % 5 < 2,
      movesActors,
      end,
    })
    expect(await Promise.race([played, a.sleep(60_000).then(() => 'still waits')])).toBeUndefined()
  })
}

describe.each(Object.keys(ENDINGS).map((name, index) => [name, index] as const))('when a node %s', (name, index) => {
  test.each(Object.keys(ROLES).map((role, row) => [role, row] as const))('%s', async (role, row) => {
    for (const n of upTo(SEEDS))
      await expectRole(index + row + n, ROLES[role]!, ENDINGS[name]!, !name.startsWith('closes'))
  })
})

test('a goroutine that the program stops during a leave fails nothing', async () => {
  const role = formerProducer(async (a, out) => {
    const task = a.go(produce(out, 1, 0, 'stay'), onB)
    void a.sleep(500).then(() => task.stop())
  })
  await expectRole(1, role, (b, _, cluster) => cluster.leave(b))
})

test('a close without time for a handover fails the reader of a streamed reply', async () => {
  for (const seed of [1, 2, 4, 5, 7, 8])
    await expectRole(seed, ROLES['a streamed reply fails its reader']!, b => b.system.close({ deadline: 0 }))
})

test('a program can close and read its channel of results after its system has closed', async () => {
  const role = async ({ b, end }: Scene): Promise<void> => {
    const [results, empty] = [b.channel<number>({ capacity: 4 }), b.channel<number>()]
    await b.go(produce(results, 2, 0, 'return'), onC).done
    await b.go(produce(empty, 0, 0, 'return'), onC).done
    await end()
    for (const channel of [results, empty]) channel.close()
    expect(await Array.fromAsync(results)).toEqual([0, 1])
  }
  await expectRole(1, role, ENDINGS['closes']!)
})
