// One node of a roll, on the release whose packages are installed beside this file. It works until it gets SIGTERM.
//
// Invariant: the last release runs this file too, so it imports only what that release has.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, node, type SystemOptions, thread } from '@troupe/actors'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { persistent, sqlite } from '@troupe/actors/persistent'
import { lockServer, mutex } from '@troupe/lock'
import { replicas, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { CAPACITY, counted, job, room, source, stage } from './actors.ts'
import { record } from './history.ts'

export interface NodeSettings {
  /** Names this process among all of the roll. Its log has that name. */
  readonly label: string
  readonly store: string
  readonly options: SystemOptions
}
export type Orders = typeof orders
export type Api = typeof api

const DEADLINE_MS = 30_000
const JOB_PAUSE_MS = 250
const HOLD_MS = 10
const LOCK_PAUSE_MS = 50
/** The names of the pipeline's actors. */
const STAGES = ['source', 'worker 1', 'worker 2', 'sink'] as const

process.once('disconnect', () => process.exit(1))
const { label, store, options } = JSON.parse(process.argv[2]!) as NodeSettings
const system = await createSystem({ ...options, store: sqlite(store) })
const log = (...what: unknown[]): void => console.error(new Date().toISOString(), ...what)
system.on('log', ({ level, text, data }) => {
  log(level, text, data ?? '')
  if (level === 'error' || level === 'warn') record(level === 'error' ? 'failure' : 'warning', label, text)
})
system.on('fault', fault => {
  log('fault', fault)
  record('failure', label, `fault: ${String(fault.error)}`)
})
system.on('deadLetter', letter => {
  log('dead letter', letter)
  record('warning', label, `dead letter: ${letter.method} to ${letter.to}, ${letter.reason}`)
})

const jobs = await system.spawn(sharded(job, { shards: 8 }))
const rooms = await system.spawn(sharded(persistent(room), { shards: 4 }))
const api = gateway(system, {
  room: door(rooms.at('lobby'), { calls: ['count'], events: { counted }, allow: anyone, unchecked: true }),
})
const port = Number(new URL((await serve(api, 0)).url).port)
const lockService = replicated(lockServer)

let isWorking = true
const loops: Promise<void>[] = []
function repeat(what: string, pauseMs: number, operation: (number: number) => Promise<void>): void {
  const run = async (): Promise<void> => {
    for (let number = 0; isWorking; number++, await sleep(pauseMs))
      await operation(number).catch((error: unknown) => {
        log(what, error)
        record('failure', label, `${what}: ${String(error)}`)
      })
  }
  loops.push(run())
}
async function stopWork(): Promise<void> {
  isWorking = false
  await Promise.all(loops)
}
const findStage = async (name: string) =>
  (await (name === 'source' ? system.lookup(source, name) : system.lookup(stage, name)))!.with({
    deadline: DEADLINE_MS,
  })

const orders = {
  /** Starts a source, two workers and a sink, which live through the whole roll. */
  async startPipeline(): Promise<void> {
    const [input, output] = [
      system.channel<string>({ capacity: CAPACITY }),
      system.channel<string>({ capacity: CAPACITY }),
    ]
    const [work, results] = ['pipeline workers', 'pipeline sink']
    for (const name of ['worker 1', 'worker 2'])
      await system.spawn(stage, { workload: work, from: input.receiver, out: output.sender }, { name })
    await system.spawn(stage, { workload: results, from: output.receiver }, { name: 'sink' })
    const given = { workloads: [work, results], out: input.sender, endsAfterMove: false }
    await system.spawn(source, given, { name: 'source' })
  },
  /** Moves one actor of the pipeline here, as leaves alone would gather them all on one node. */
  async takeStage(turn: number): Promise<void> {
    await (await findStage(STAGES[turn % STAGES.length]!)).move(node(options.node!.name))
  },
  /** Starts a channel between two threads of this node. It ends soon after the node has left. */
  async startChannel(): Promise<void> {
    const { sender, receiver } = system.channel<string>({ capacity: CAPACITY })
    const workload = `channel of ${label}`
    await system.spawn(stage, { workload, from: receiver }, { on: thread(0), name: `${label} local` })
    const given = { workloads: [workload], out: sender, endsAfterMove: true }
    await system.spawn(source, given, { on: thread(1), name: label })
    addReceiver = peer => system.spawn(stage, { workload, from: receiver }, { on: node(peer), name: `${label} remote` })
  },
  /** Gives that channel a second receiver on another node. */
  shareChannel: async (peer: string): Promise<void> => void (await addReceiver(peer)),
  /** Stops the three actors of an earlier process's channel, which has long ended. */
  async stopChannel(earlier: string): Promise<void> {
    await (await system.lookup(source, earlier))!.stop()
    for (const place of ['local', 'remote']) await (await findStage(`${earlier} ${place}`)).stop()
  },
  async startClients(): Promise<void> {
    const lock = mutex(await system.spawn(lockService), 'door')
    repeat('lock', LOCK_PAUSE_MS, async () => {
      await using held = await lock.acquire({ wait: DEADLINE_MS })
      record('locked', 'lock', String(held.token))
      await sleep(HOLD_MS)
      record('unlocked', 'lock', String(held.token))
    })
    repeat('queue', JOB_PAUSE_MS, async number => {
      await jobs.at(`${label}/${number}`).with({ deadline: DEADLINE_MS }).ask.start(null)
      record('accepted', 'queue', `${label}/${number}`)
    })
  },
  /** True if the lock server has all its replicas, so that a node may stop. */
  async hasAllReplicas(): Promise<boolean> {
    const { voters, replicas: running } = await replicas(await system.spawn(lockService)).inspect()
    return voters.length === 3 && running.length === 3
  },
  /** Stops this node's clients, and the named sources. */
  async finish(...sources: string[]): Promise<void> {
    await stopWork()
    for (const name of sources) await (await system.lookup(source, name))!.with({ deadline: DEADLINE_MS }).ask.finish()
  },
}
let addReceiver: (peer: string) => Promise<unknown>

process.on('message', ([name, ...args]: [keyof Orders, ...never[]]) => {
  log('order', name, ...args)
  ;(Reflect.apply(orders[name], orders, args) as Promise<unknown>).then(
    value => process.send!({ value }),
    (error: unknown) => {
      log(name, error)
      process.send!({ error: String(error) })
    },
  )
})
await system.leaveOnSignal({ servers: [{ close: stopWork }] })
process.send!({ value: port })
