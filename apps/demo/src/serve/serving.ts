// `--serve`: an endless replay between persistent airports, and a page that shows the cluster and breaks it.
//
//   file ─▶ reader ─▶ throttle ─▶ checker ─▶ airports ◀─ tower ◀─▶ page ◀─ display ◀─ observers, operator
//
// Invariants:
// - The server listens before the nodes start, so the page can say that they are starting.
// - Ctrl-C ends the server and all nodes, at any moment.
// - A cluster that is lost beyond repair is replaced, and both the terminal and the page say so. A bug ends the demo.
import { type System, thread } from '@troupe/actors'
import { dashboard } from '@troupe/actors/dashboard'
import type { Batch } from '../batch.ts'
import { MIN_NODES_TO_LOSE_ONE, type Options } from '../command-line.ts'
import { Cluster, type Running } from '../durable/cluster.ts'
import { startCounting } from '../durable/counters.ts'
import { DurableTraffic } from '../durable/traffic.ts'
import { isLossError, lossError } from '../faults/losses.ts'
import { FIRST_NODE } from '../faults/processes.ts'
import { namesOf } from '../input/airport-names.ts'
import { counted } from '../output/report.ts'
import type { Screen } from '../output/screen.ts'
import { reader } from '../reader.ts'
import { Backpressure } from './backpressure.ts'
import { Checker } from './checker.ts'
import { display, type Show } from './display.ts'
import { open } from './doors.ts'
import { Logbook } from './logbook.ts'
import { observeRunways, observeShards, sampleFlights, watchForStall } from './observers.ts'
import { Operator } from './operator.ts'
import type { Order } from './orders.ts'
import { type Pace, paced } from './pace.ts'
import { followRates } from './rates.ts'
import { ReplicaSet } from './replica-set.ts'
import { PageServer } from './server.ts'
import { Tally } from './tally.ts'
import { tower } from './tower.ts'

type Settings = Options & { readonly path: string }
/** What outlives a cluster. */
interface Stage {
  readonly options: Settings
  readonly server: PageServer
  readonly screen: Screen
  /** Why the previous cluster was lost, if there was one. */
  readonly lastLoss: string | undefined
}

/** How often the file is replayed: practically without end. */
const PASSES = 1_000_000
/** The main thread of this process, which no button ends. */
const HERE = { on: thread(0) }

/** Serves until `interrupted` resolves. Rejects if a cluster cannot start. */
export async function serving(options: Settings, screen: Screen, interrupted: Promise<void>): Promise<void> {
  {
    using server = await PageServer.listen(options)
    screen.write(`The airports are at ${server.url}\nStarting ${counted(options.nodes, 'node')}. Ctrl-C ends it.\n`)
    let loss: string | undefined
    while ((loss = await serveCluster({ options, server, screen, lastLoss: loss }, interrupted)) !== undefined)
      screen.write(`The cluster was lost: ${loss}.\nStarting a new one, which counts from zero.\n`)
  }
  screen.write('\nAll nodes have ended.\n')
}

/** Starts a cluster and serves it. Resolves with the cause if it is lost, and with nothing after Ctrl-C. */
async function serveCluster(stage: Stage, interrupted: Promise<void>): Promise<string | undefined> {
  await using cluster = new Cluster(stage.options)
  const lost = async (error: unknown): Promise<string> => {
    if (!isLossError(error)) throw error
    stage.server.suspend()
    await cluster.close() // a node that is still closing would create its folder again
    return error.message
  }
  const served = cluster.start().then(running => run(stage, cluster, running).then(() => undefined, lost))
  return await Promise.race([interrupted.then(() => undefined), served])
}

/** Connects the parts, and runs them until one fails. */
async function run({ options, server, screen, lastLoss }: Stage, cluster: Cluster, running: Running): Promise<void> {
  const { system, airports, runways } = running
  const { orders, rates, ...actors } = await spawnPageActors(options, cluster.names, running)
  const show: Show = parts => actors.display.tell.show(parts)
  const replicaNodes = cluster.names.slice(0, MIN_NODES_TO_LOSE_ONE)
  const { counters, tally } = await countOnAllNodes(cluster, system, replicaNodes, show)
  const replicaSet = new ReplicaSet([runways, counters.replicated], replicaNodes)

  const traffic = new DurableTraffic(airports, cluster.closing, sampleFlights(actors.display, cluster.closing))
  const checker = new Checker(traffic)
  const logbook = new Logbook(log => show({ log }))
  if (lastLoss !== undefined) logbook.addReplaced(lastLoss)
  const deps = { cluster, running, traffic, checker, replicaSet, counters, tally, logbook, show, tower: actors.tower }
  const operator = new Operator(deps)
  cluster.onLost = lost => operator.lost(lost)

  const backpressure = new Backpressure(traffic)
  const pace: Pace = {
    perSecond: options.rate,
    admit: wanted => backpressure.admit(wanted),
    async meet(codes) {
      traffic.meet(codes)
      const [names] = await Promise.all([namesOf(codes), traffic.survey()]) // the survey starts the airports
      actors.tower.tell.meet(codes.map(code => [code, names.get(code)?.city ?? '']))
    },
  }
  const batches = system.channel<Batch>({ capacity: 1 })
  const parts = system.channel<Batch>()

  server.open(open(system, { airports, ...actors }))
  screen.write('The nodes are up.\n')
  await Promise.all([
    dashboard(system, { state: true }).then(({ url }) => server.linkDashboard(url)),
    system.go(reader(options.path, PASSES, batches, options), HERE).done,
    paced(batches.receiver, parts.sender, pace),
    forEach(parts, part => checker.depart(part)),
    forEach(checker.checks(), check => show({ check })),
    forEach(orders, order => operator.order(order)),
    followRates(rates, pace, deps),
    observeShards(running, show, cluster.closing),
    observeRunways(running, replicaSet, show, cluster.closing),
    watchForStall(running, isStalled => server.setStalled(isStalled), cluster.closing),
    traffic.failed,
    operator.failed,
    rejectIfExpelled(system),
  ])
}

/** Spawns the actors that pages follow. Returns them with the channels on which their requests arrive. */
async function spawnPageActors({ threads, over, rate }: Settings, nodes: string[], { system, airports }: Running) {
  const orders = system.channel<Order>({ capacity: 1 })
  const rates = system.channel<number>({ capacity: 1 })
  const limits = { threads, isOverNats: over !== undefined }
  return {
    tower: await system.spawn(tower, { group: airports, orders: orders.sender, nodes, ...limits }, HERE),
    display: await system.spawn(display, { rates: rates.sender, perSecond: rate, nodes }, HERE),
    orders,
    rates,
  }
}

async function countOnAllNodes(cluster: Cluster, system: System, replicas: readonly string[], show: Show) {
  const tally = new Tally()
  cluster.onCounted = (node, readings) => {
    tally.record(node, readings)
    show({ counters: tally.latest(cluster.names) })
  }
  const counters = await startCounting(system, replicas, readings => cluster.onCounted(FIRST_NODE, readings))
  await cluster.startCounting(replicas)
  return { counters, tally }
}

function rejectIfExpelled(system: System): Promise<never> {
  return new Promise((_, fail) => {
    const text = `${FIRST_NODE}, which feeds the flights, stalled and was declared down`
    system.on('expelled', () => fail(lossError({ text })))
  })
}

async function forEach<T>(source: AsyncIterable<T>, handle: (value: T) => unknown): Promise<void> {
  for await (const value of source) await handle(value)
}
