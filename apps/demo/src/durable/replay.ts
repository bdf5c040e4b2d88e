// Replays the flights between persistent airports, for `--kill-node` and `--store`.
//
// Invariants:
// - The node is killed right after a batch was sent to its airports, so it dies in the middle of its work.
// - The replay ends when all flights have landed, or when none has landed for a long time. The comparison with the
//   plain reduce then shows what is missing.
import { setTimeout as sleep } from 'node:timers/promises'
import { thread } from '@troupe/actors'
import type { Batch } from '../batch.ts'
import { MIN_NODES_TO_LOSE_ONE, type Options } from '../command-line.ts'
import { nodeName } from '../faults/processes.ts'
import type { Progress } from '../output/progress.ts'
import type { KilledNode, ReplayOutcome } from '../output/report.ts'
import { reader } from '../reader.ts'
import { differences } from '../reference.ts'
import { BUFFERED_BATCHES, nothingIfStopped } from '../replay.ts'
import { Cluster } from './cluster.ts'
import { DurableTraffic, figuresIn, type Survey } from './traffic.ts'

/** The limit on flights in the air. They are part of the airports' state, which each turn stores. */
const MAX_IN_AIR = 16_384
const SURVEY_PAUSE_MS = 200
/** Flights count as lost if none has landed for this long. */
const STALL_TIMEOUT_MS = 30_000
/** The node that is killed. It leads the lock server. */
const VICTIM = nodeName(MIN_NODES_TO_LOSE_ONE)

/** Runs the replay and returns its result, which is partial if the replay was interrupted. */
export async function runDurableReplay(
  options: Options & { path: string },
  progress: Progress,
): Promise<ReplayOutcome> {
  await using cluster = new Cluster(options)
  const interrupted = new Promise<undefined>(done => process.once('SIGINT', () => done(undefined)))
  const running = await Promise.race([interrupted, cluster.start()])
  if (running === undefined)
    return { flights: 0, seconds: 0, airports: new Map(), differences: undefined, moves: undefined, loss: undefined }

  const { system, airports } = running
  const startedAt = performance.now()
  const batches = system.channel<Batch>({ capacity: BUFFERED_BATCHES })
  const reading = system.go(reader(options.path, options.repeat, batches, options), { on: thread(0) })
  void interrupted.then(() => {
    progress.interrupted()
    return reading.stop()
  })
  const traffic = new DurableTraffic(airports, cluster.closing)

  const feed = async (): Promise<{ last: Survey; killed: KilledNode | undefined }> => {
    let killed: KilledNode | undefined
    let read: number | undefined
    const show = ({ inAir }: Survey): void => {
      const landed = traffic.fed - inAir
      progress.update({ landed, fraction: read === undefined ? undefined : (read * landed) / traffic.fed })
    }
    for await (const batch of batches) {
      traffic.meet(batch.newcomers)
      const before = await untilInAir(traffic, MAX_IN_AIR, show)
      traffic.depart(batch)
      read = batch.read
      if (options.killNode && killed === undefined && (read ?? 1) >= 0.5) killed = await kill(cluster, traffic, before)
    }
    return { last: await untilInAir(traffic, 0, show), killed }
  }
  const [{ last, killed }, reference] = await Promise.race([
    Promise.all([feed(), reading.done.catch(nothingIfStopped)]),
    traffic.failed,
  ])
  const figures = figuresIn(last)
  return {
    flights: [...figures.values()].reduce((sum, { landed }) => sum + landed, 0),
    seconds: Math.round(performance.now() - startedAt) / 1_000,
    airports: figures,
    differences: reference && differences(figures, reference),
    moves: undefined,
    loss: undefined,
    killed,
  }
}

async function kill(cluster: Cluster, traffic: DurableTraffic, before: Survey): Promise<KilledNode> {
  const moved = [...before.airports.values()].filter(({ node }) => node === VICTIM).length
  await cluster.kill(VICTIM)
  const { ms } = await traffic.survey()
  return { node: VICTIM, moved, pauseMs: ms }
}

/** Surveys the airports until at most `max` flights are in the air, or the flights have stalled. */
export async function untilInAir(
  traffic: DurableTraffic,
  max: number,
  show: (survey: Survey) => void = () => {},
): Promise<Survey> {
  let progress = { inAir: Infinity, at: 0 }
  for (;;) {
    const survey = await traffic.survey()
    if (traffic.fed > 0) show(survey)
    if (survey.inAir < progress.inAir) progress = { inAir: survey.inAir, at: performance.now() }
    if (survey.inAir <= max || performance.now() - progress.at > STALL_TIMEOUT_MS) return survey
    await sleep(SURVEY_PAUSE_MS)
  }
}
