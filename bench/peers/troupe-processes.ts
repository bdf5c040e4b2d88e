// Ours, in the subject "processes": the calling process is node a, and the actors are on node b, another process.
//
// Both have one thread for actors, the first, and their hub.

import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, node, type NodeOptions, type Ref, type System } from '@troupe/actors'
import {
  collect,
  cold,
  inFlight,
  oneAtATime,
  oneWay,
  scaled,
  type Figures,
  type Plan,
  type Trials,
} from '../harness/measure.ts'
import { halfAndMost, pauses } from '../workloads/moves.ts'
import { rowsIn } from '../workloads/rows.ts'
import { certificates, folder, freePort, longer, ONE_AT_A_TIME, start } from './processes.ts'
import { natsServer } from './servers.ts'
import { counting } from './troupe.actors.ts'
import { mover } from './troupe.movers.ts'

const BURST = 4096
const PATIENCE = 30_000
/**
 * Links whose memory is measured together, and those that are there before: what comes with the first ones is the
 * node's.
 */
const LINKS = 12
const EARLIER = 8

const at = folder()
const cluster = 'bench'
const options = (name: string, rest?: Partial<NodeOptions>): NodeOptions => {
  return { name, cluster, listen: `unix:${at}/${name}.sock`, within: 60_000, ...rest }
}
const joining = (name: string): NodeOptions => options(name, { join: [`unix:${at}/a.sock`] })
const others = (...nodes: NodeOptions[]) => start('./troupe-processes.node.ts', JSON.stringify(nodes))

async function open(rest: Partial<NodeOptions> = {}): Promise<System> {
  const system = await createSystem({ threads: 0, askDeadline: PATIENCE, node: options('a', rest) })
  await others({ ...joining('b'), ...rest })
  return system
}
async function far(rest: Partial<NodeOptions>): Promise<Ref<typeof counting>> {
  return (await open(rest)).spawn(counting, 0, { on: node('b') })
}

async function moving(plan: Plan, bytes: number, moves: number): Promise<Figures> {
  const system = await open()
  const own: number[] = []
  system.on('moved', ({ ms }) => void own.push(ms * 1000))
  const ref = await system.spawn(mover, rowsIn(bytes))
  let there = false
  const figures = await pauses(plan, moves, {
    call: n => ref.ask.add(n),
    move() {
      there = !there
      return ref.move(node(there ? 'b' : 'a'))
    },
    where: () => ref.ask.where(),
  })
  // every other move is told of by the other process
  return { ...figures, ...halfAndMost('own', own.slice(-scaled(plan, moves / 2, 2))) }
}

/** Addresses and options of a cluster over mutual TLS: its first node, and those that join it. */
async function secure(): Promise<{ first: NodeOptions; next: (name: string) => NodeOptions }> {
  const tls = { ...certificates(), serverName: 'localhost' }
  const address = `tcp://127.0.0.1:${await freePort()}`
  const common = { cluster: 'secure', tls }
  return {
    first: options('a', { ...common, listen: address }),
    next: name => options(name, { ...common, listen: 'tcp://127.0.0.1:0', join: [address] }),
  }
}

/** ms until a node is a member: one that founds its cluster, and others that join it. */
async function join(): Promise<Figures> {
  const timed = async (node: NodeOptions): Promise<number> => {
    const begun = performance.now()
    const system = await createSystem({ threads: 0, node })
    const ms = performance.now() - begun
    await system.close()
    return ms
  }
  const alone = await timed(options('alone', { cluster: 'another' }))
  await others(options('a'))
  const unix = await timed(joining('b'))
  const { first, next } = await secure()
  await others(first)
  return { alone, unix, tls: await timed(next('b')) }
}

const LOOKS = 8
/**
 * Bytes that all threads of this process hold: the least of some looks, as no thread can be asked to collect what
 * another one has left.
 */
async function held(plan: Plan): Promise<number> {
  let least = Infinity
  for (let looks = scaled(plan, LOOKS, 1); looks > 0; looks--) {
    await sleep(plan.budget * 5)
    await collect()
    const { javascriptHeap, workers } = process.report.getReport() as unknown as Report
    const heaps = [javascriptHeap, ...workers.map(worker => worker.javascriptHeap)]
    least = Math.min(
      least,
      heaps.reduce((sum, { usedMemory, externalMemory }) => sum + usedMemory + externalMemory, 0),
    )
  }
  return least
}
interface Heap {
  readonly usedMemory: number
  readonly externalMemory: number
}
interface Report {
  readonly javascriptHeap: Heap
  readonly workers: readonly { readonly javascriptHeap: Heap }[]
}
/** Of many nodes that do nothing but be there, all of them in one other process. */
async function link(plan: Plan, node: NodeOptions, next: (name: string) => NodeOptions): Promise<Figures> {
  const [earlier, links] = [scaled(plan, EARLIER, 1), scaled(plan, LINKS, 2)]
  const system = await createSystem({ threads: 0, node })
  const withMore = async (from: number, count: number): Promise<number> => {
    await others(...Array.from({ length: count }, (_, n) => next(`n${from + n}`)))
    // until links that are not used have given back what they can
    await sleep(plan.budget * 60)
    return await held(plan)
  }
  const before = await withMore(0, earlier)
  const after = await withMore(earlier, links)
  const expected = earlier + links + 1
  if (system.nodes().length !== expected) throw new Error(`${system.nodes().length} nodes, not ${expected}`)
  return { link: (after - before) / 1024 / links }
}

/** Messages to an actor of another process, by the way that these options give. */
function messages(rest: Partial<NodeOptions> = {}): Trials {
  const telling = async (plan: Plan): Promise<Figures> => {
    const ref = await far(rest)
    return oneWay(plan, BURST, { send: n => ref.tell.number(n), counted: () => ref.ask.count() })
  }
  const asking = async (plan: Plan): Promise<Figures> => {
    const ref = await far(rest)
    return oneAtATime(plan, n => ref.ask.add(n))
  }
  return {
    'process-tell': plan => telling(longer(plan)),
    'process-tell-cold': plan => telling(cold(plan)),
    'process-tell-object': async plan => {
      const ref = await far(rest)
      return oneWay(longer(plan), BURST, {
        send: n => ref.tell.object({ kind: 'add', n }),
        counted: () => ref.ask.count(),
      })
    },
    'process-ask': plan => asking(longer(plan, ONE_AT_A_TIME)),
    'process-ask-cold': plan => asking(cold(plan)),
    'process-asks': async plan => {
      const ref = await far(rest)
      return inFlight(longer(plan), 512, n => ref.ask.add(n))
    },
  }
}
/** Threads that talk have no sockets of their own, as between machines by default. */
export const byHubs = messages({ paths: false })

/** Both nodes on one NATS server. By default threads that talk still find the shorter way. */
function overNats(rest: Partial<NodeOptions> = {}): Trials {
  const way = async (): Promise<Partial<NodeOptions>> => {
    const { nats } = await import('@troupe/actors/nats') // other trials go without it
    return { over: nats({ servers: await natsServer() }), expect: 1, ...rest, ...WITHOUT_SOCKETS }
  }
  return {
    'process-nats-ask': async plan => {
      const ref = await far(await way())
      return oneAtATime(longer(plan, ONE_AT_A_TIME), n => ref.ask.add(n))
    },
    'process-nats-asks': async plan => {
      const ref = await far(await way())
      return inFlight(longer(plan), 64, n => ref.ask.add(n))
    },
  }
}
const WITHOUT_SOCKETS = { listen: undefined, join: undefined } as unknown as Partial<NodeOptions>
export const byServer = overNats({ paths: false })

export const trials: Trials = {
  ...messages(),
  ...overNats(),
  'process-move-1kB': plan => moving(plan, 1_000, 500),
  'process-move-64kB': plan => moving(plan, 64_000, 200),
  'process-join': join,
  'process-link': plan => link(plan, options('a'), joining),
  'process-link-tls': async plan => {
    const { first, next } = await secure()
    return link(plan, first, next)
  },
}
