// The operations whose cost is counted. Each one sets up a system, and gives a pass that repeats it a fixed number of times.
import { randomUUID } from 'node:crypto'
import { createSystem, identity, pool, type System, thread } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { persistent, postgres, transaction } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { counter as checkedCounter } from '../peers/http-server.actors.ts'
import { postgresUrl } from '../peers/postgres.ts'
import { limitedRun } from '../peers/troupe-jobs.actors.ts'
import { HttpConnection } from '../workloads/http-connection.ts'
import { consume, counter, dictionary, increment, once, parent, produce } from './actors.ts'

type Pass = () => Promise<unknown>

export interface Operation {
  /** How often one pass does it. */
  readonly count: number
  readonly threads?: number
  readonly usesDatabase?: boolean
  readonly usesRun?: boolean
  /** True to count the channel frames that the worker threads send. */
  readonly countsFrames?: boolean
  prepare(system: System, folder: string): Pass | Promise<Pass>
}

/** The machine may be busy. */
const askDeadline = 600_000

export async function systemFor({ threads = 0, usesDatabase }: Operation): Promise<System> {
  const store = usesDatabase && { store: postgres(await postgresUrl(), { schema: `costs_${process.pid}` }) }
  return await createSystem({ threads, askDeadline, offload: { maxThreads: 1 }, ...store })
}

function repeated(count: number, run: () => unknown): Pass {
  return async () => {
    for (let n = 0; n < count; n++) await run()
  }
}
function together<T>(count: number, run: (n: number) => PromiseLike<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, n) => run(n)))
}

const tellTo = (target: number): Operation => ({
  count: 30_000,
  threads: 2 * target,
  async prepare(system) {
    const ref = await system.spawn(counter, undefined, { on: thread(target) })
    return repeated(30, () => {
      for (let n = 0; n < 1000; n++) ref.tell.take({ kind: 'add', n: 1 })
      return ref.ask.add(0)
    })
  },
})

const askOf = (target: number): Operation => ({
  count: 15_000,
  threads: 2 * target,
  async prepare(system) {
    const ref = await system.spawn(counter, undefined, { on: thread(target) })
    return repeated(30, () => together(500, () => ref.ask.add(1)))
  },
})

const channelTo = (target: number): Operation => ({
  count: 40_000,
  threads: 2 * target,
  prepare: system => async () => {
    const { sender, receiver } = system.channel<number>({ capacity: 1024 })
    const sum = system.go(consume(receiver), { on: thread(target) })
    await system.go(produce(sender, 40_000), { on: thread(0) }).done
    sender.close()
    if ((await sum.done) !== 40_000) throw new Error('the channel has lost values')
  },
})

/** One POST at a time, so that no batch depends on the machine's load. */
const postOf = (isIdentified: boolean): Operation => ({
  count: 1000,
  async prepare(system) {
    const doors = { counter: door(await system.spawn(checkedCounter), { calls: ['add'], allow: anyone }) }
    const ann = identity<string>('user')('ann')
    const options = { limits: { rate: Infinity }, ...(isIdentified && { identify: () => ann }) }
    const { url } = await serve(gateway(system, doors, options), 0)
    const connection = await HttpConnection.open(Number(new URL(url).port))
    const headers = (): string => (isIdentified ? `Idempotency-Key: ${randomUUID()}\r\n` : '')
    return repeated(1000, () => connection.post('/counter/add', 1, headers()))
  },
})

/** Starts three nodes on this thread, so that one count covers all replicas. Returns the first. */
async function startCluster(folder: string): Promise<System> {
  const nodes: System[] = []
  for (const name of ['a', 'b', 'c']) {
    const join = name === 'a' ? [] : [`unix:${folder}/a.sock`]
    const node = { name, cluster: 'costs', listen: `unix:${folder}/${name}.sock`, within: 60_000, join }
    const system = await createSystem({ threads: 0, askDeadline, dataDir: `${folder}/${name}`, node })
    system.on('nodeChanged', () => {}) // without a listener, each change is printed
    nodes.push(system)
  }
  return nodes[0]!
}

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  tell: tellTo(0),
  ask: askOf(0),
  channel: channelTo(0),
  child: {
    count: 5000,
    async prepare(system) {
      const ref = await system.spawn(parent)
      return repeated(10, () => ref.ask.spawnAndAsk(500))
    },
  },
  'thread-tell': tellTo(1),
  'thread-ask': askOf(1),
  pool: {
    count: 15_000,
    threads: 2,
    async prepare(system) {
      const ref = await system.spawn(pool(counter))
      return repeated(150, () => together(100, () => ref.ask.add(1)))
    },
  },
  run: {
    count: 5000,
    usesRun: true,
    prepare: system => repeated(50, () => together(100, n => system.run(increment, n))),
  },
  'thread-channel': channelTo(1),
  'fan-out': {
    count: 40_000,
    threads: 2,
    countsFrames: true,
    prepare: system => async () => {
      const { sender, receiver } = system.channel<number>({ capacity: 1024 })
      const sums = [1, 2].map(n => system.go(consume(receiver), { on: thread(n) }).done)
      await system.go(produce(sender, 40_000), { on: thread(0) }).done
      sender.close()
      if ((await sums[0]!) + (await sums[1]!) !== 40_000) throw new Error('the channel has lost values')
    },
  },
  'thread-spawn': {
    count: 2000,
    threads: 2,
    prepare: system =>
      repeated(4, async () => {
        const refs = await together(500, () => system.spawn(once, undefined, { on: thread(1) }))
        await together(500, n => refs[n]!.ask.work())
      }),
  },
  move: {
    count: 1000,
    threads: 2,
    async prepare(system) {
      const refs = await together(500, () => system.spawn(counter, undefined, { on: thread(1) }))
      return async () => {
        for (const target of [2, 1]) {
          await system.move(refs, thread(target))
          await together(500, n => refs[n]!.ask.add(1))
        }
      }
    },
  },
  post: postOf(false),
  'identified-post': postOf(true),
  put: {
    count: 150,
    async prepare(_system, folder) {
      const ref = await (await startCluster(folder)).spawn(replicated(dictionary))
      return repeated(150, () => ref.ask.put('key 0', 'x'.repeat(256)))
    },
  },
  write: {
    count: 200,
    usesDatabase: true,
    async prepare(system) {
      const ref = (await system.spawn(sharded(persistent(dictionary)))).at('key')
      let n = 0
      return repeated(200, () => ref.ask.put('key', String(n++)))
    },
  },
  transaction: {
    count: 100,
    usesDatabase: true,
    async prepare(system) {
      const accounts = await system.spawn(sharded(persistent(counter)))
      return repeated(100, () =>
        transaction(system, [accounts.at('a'), accounts.at('b')], async (payer, payee) => {
          await payer.ask.add(-1)
          await payee.ask.add(1)
        }),
      )
    },
  },
  job: {
    count: 40,
    usesDatabase: true,
    async prepare(system) {
      const runs = await system.spawn(sharded(limitedRun))
      let n = 0
      return repeated(40, async () => {
        const job = runs.at(`job ${n++}`)
        await job.ask.start({ concurrency: 10, jobs: 40 })
        await job.ask.result()
      })
    },
  },
}
