// `pnpm demo cluster`: starts three nodes, lets flights land, moves live actors, kills a node, and checks every figure.
// Each step prints one line when it has happened.
//
// Invariants:
// - Each step waits for what it reports, and not for time to pass. So a busy machine only makes the run longer.
// - Every figure is read from the cluster. Nothing assumes who leads, or where an airport runs.
import { setTimeout as sleep } from 'node:timers/promises'
import { BATCH_SIZE, Batcher, type Columns } from '../batch.ts'
import { MIN_NODES_TO_LOSE_ONE, parseCommandLine, UsageError } from '../command-line.ts'
import { lossError } from '../faults/losses.ts'
import { FIRST_NODE } from '../faults/processes.ts'
import { FlightFile } from '../input/flight-file.ts'
import type { Flight } from '../input/flights.ts'
import { listDifferences } from '../output/report.ts'
import { grouped, type Screen } from '../output/screen.ts'
import { differences, figuresEach, Reference } from '../reference.ts'
import { leaderOf } from '../serve/replica-set.ts'
import { Cluster, type Running } from './cluster.ts'
import { moveBoards } from './departure-boards.ts'
import { untilInAir } from './replay.ts'
import { untilAnswered } from './retry.ts'
import { DurableTraffic, figuresIn, movedBetween, type Survey } from './traffic.ts'

/** Only the flights between so many airports fly. Each route costs two rounds of Paxos and two transactions. */
const AIRPORTS = 40
/** How many flights are held back, to be under way when the node is killed. */
const FLIGHTS_AT_KILL = 500
const LEADER_POLL_MS = 100
const ELECTION_LIMIT_MS = 60_000
const INTERRUPTED = 130

type Print = (subject: string, text: string) => void

/** Runs the command on the flights of this file, and returns its exit code. */
export async function walkthrough(args: readonly string[], path: string, screen: Screen): Promise<number> {
  if (args.length > 0) throw new UsageError('pnpm demo cluster takes no options; pnpm demo --help lists other replays')
  screen.write('Starting three processes, whose actors are airports with real flights …\n\n')
  await using cluster = new Cluster(parseCommandLine(['--nodes', `${MIN_NODES_TO_LOSE_ONE}`, '--threads', '1']))
  // Ctrl-C comes twice: from the terminal, and from the process that has built the packages
  const interrupted = new Promise<number>(done => process.on('SIGINT', () => done(INTERRUPTED)))
  const lost = new Promise<never>((_, fail) => {
    cluster.onLost = ({ fate }) => void fate.then(text => fail(lossError({ text })))
  })
  const print: Print = (subject, text) => {
    if (cluster.closing.aborted) return
    const time = screen.paint('dim', seconds(performance.now()).padStart(6))
    screen.write(`${time}  ${screen.paint('cyan', subject.padEnd(7))}  ${text}\n`)
  }
  return await Promise.race([steps(cluster, path, screen, print), interrupted, lost])
}

async function steps(cluster: Cluster, path: string, screen: Screen, print: Print): Promise<number> {
  const [running, flights] = await Promise.all([cluster.start(), betweenBusiestAirports(path)])
  const { system, airports } = running
  print('cluster', `${cluster.names.join(', ')} have formed a cluster`)
  const leader = await electedLeader(cluster, running)
  print('Paxos', `a lock server on 3 replicas guards the runways; ${leader} leads`)

  const traffic = new DurableTraffic(airports, cluster.closing)
  const allLanded = (): Promise<Survey> => Promise.race([untilInAir(traffic, 0), traffic.failed])
  const batcher = new Batcher()
  const early = batchesOf(flights.slice(0, -FLIGHTS_AT_KILL), batcher)
  const late = batchesOf(flights.slice(-FLIGHTS_AT_KILL), batcher)
  traffic.meet([...early, ...late].flatMap(({ newcomers }) => newcomers))
  print('ring', spread(await traffic.survey(), cluster.names))

  traffic.depart(...early)
  const before = await allLanded()
  print('locks', `${grouped(traffic.landed)} flights have landed, each under a permit for a runway`)

  const boards = await moveBoards(system, cluster.names)
  const { movesBetweenThreads, movesBetweenNodes, sent, inOrder, outOfOrder } = boards
  print('moves', `live actors moved: ${movesBetweenThreads} between threads, ${movesBetweenNodes} between processes`)
  print(
    'moves',
    `${grouped(inOrder)} of ${grouped(sent)} messages came in order; longest pause ${duration(boards.longestPauseMs)}`,
  )

  // the first node prints, so it is spared even if it leads
  const leading = await electedLeader(cluster, running)
  const victim = leading === FIRST_NODE ? cluster.names.at(-1)! : leading
  traffic.depart(...late)
  await cluster.kill(victim)
  print('kill', `${victim} gets SIGKILL, with ${FLIGHTS_AT_KILL} more flights under way`)
  await Promise.all([
    electedLeader(cluster, running).then(next => print('Paxos', `2 of 3 replicas go on; ${next} leads`)),
    traffic.survey().then(after => {
      print(
        'ring',
        `${movedBetween(before, after)} airports woke on the other nodes; longest pause ${duration(after.ms)}`,
      )
    }),
  ])
  const figures = figuresIn(await allLanded())
  print('locks', `${grouped(traffic.landed)} of ${grouped(traffic.fed)} flights have landed`)

  const reference = new Reference()
  for (const flight of flights) reference.add(flight)
  const wrong = differences(figures, reference.figures())
  const failures = [
    ...(wrong.length > 0 ? [listDifferences(wrong)] : []),
    ...(inOrder !== sent || outOfOrder > 0 ? ['The moves have lost, repeated or reordered messages.'] : []),
  ]
  const verified = `Verified: all ${grouped(figures.size * figuresEach)} figures equal a plain single-threaded reduce of the flights.`
  const isVerified = failures.length === 0
  screen.write(
    `\n${isVerified ? screen.paint('green', verified) : screen.paint('red', `NOT verified. ${failures.join('\n')}`)}\n`,
  )
  return isVerified ? 0 : 1
}

async function betweenBusiestAirports(path: string): Promise<Flight[]> {
  const flights = await Array.fromAsync(new FlightFile(path, {}).flights())
  const byOrigin = [...Map.groupBy(flights, ({ origin }) => origin)].toSorted(([, a], [, b]) => b.length - a.length)
  const busiest = new Set(byOrigin.slice(0, AIRPORTS).map(([code]) => code))
  return flights.filter(({ origin, destination }) => busiest.has(origin) && busiest.has(destination))
}

function batchesOf(flights: readonly Flight[], batcher: Batcher): Columns[] {
  return Array.from({ length: Math.ceil(flights.length / BATCH_SIZE) }, (_, n) => {
    for (const flight of flights.slice(n * BATCH_SIZE, (n + 1) * BATCH_SIZE)) batcher.add(flight)
    return batcher.take()
  })
}

/** Resolves with the node that leads the lock server, as soon as one that runs does. */
async function electedLeader(cluster: Cluster, { runways }: Running): Promise<string> {
  const signal = AbortSignal.any([cluster.closing, AbortSignal.timeout(ELECTION_LIMIT_MS)])
  for (;;) {
    const leader = await untilAnswered(() => leaderOf(runways), { signal })
    if (leader !== undefined && cluster.names.includes(leader)) return leader
    await sleep(LEADER_POLL_MS, undefined, { signal })
  }
}

function spread({ airports }: Survey, nodes: readonly string[]): string {
  const byNode = Map.groupBy(airports.values(), ({ node }) => node)
  return `${airports.size} airports: ${nodes.map(node => `${byNode.get(node)?.length ?? 0} on ${node}`).join(', ')}`
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
const duration = (ms: number): string => (ms < 1_000 ? `${Math.ceil(ms)} ms` : seconds(ms))
