// Runs a generated pipeline in a simulation, disturbs it, ends each process with SIGTERM, and checks what it has done.
import { MoveFailed, type Ref, thread } from '@troupe/actors'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { placeOf } from '../interpreter.ts'
import type { Disturbance, Pipeline } from './generate.ts'
import { feed, JOB_COUNT, Record } from './record.ts'
import * as Code from './service.ts'

/** Longer than any pipeline needs to drain, and shorter than the 30 s after which Troupe cuts goroutines. */
const STALL_MS = 20_000
const DEADLINE_MS = 60_000
const POLL_MS = 100

const urlOf = (query: string): string => new URL(`./service.ts${query}`, import.meta.url).href
const [ON_NODES, SECOND] = [urlOf(''), urlOf('?version=2')]
/** What is loaded changes the course of a seed, so no seed may be the first to load a module. */
const FirstVersion = (await import(urlOf('?version=1'))) as typeof Code
await import(SECOND)

export async function executePipeline(pipeline: Pipeline): Promise<Record> {
  const { seed, nodes } = pipeline
  const record = (Record.current = new Record(pipeline))
  try {
    if (nodes === 0) await simulate(seed, system => run(record, system))
    else await simulateNodes(seed, cluster => run(record, cluster.system('a'), cluster), { nodes })
  } catch (error) {
    record.violate('the simulation fails', error)
  }
  return record
}

async function run(record: Record, main: Simulation, cluster?: SimulatedNodes): Promise<void> {
  const { pipeline, completed, taken } = record
  record.sleep = ms => main.sleep(ms)
  const code = cluster ? Code : FirstVersion
  const systems = new Map(cluster?.names.map(name => [name, cluster.system(name)]) ?? [['', main]])
  for (const system of systems.values()) listen(record, system)

  const jobs = pipeline.feed === 'producer' ? undefined : main.channel<number>({ capacity: JOB_COUNT })
  for (let job = 0; job < JOB_COUNT; job++) jobs?.trySend(job)
  const writes = main.channel<Code.Write>({ capacity: 8 })
  const archive = await main.spawn(code.archive, writes, { on: thread(1), name: 'archive' })
  const hasHook = pipeline.callers.some(caller => caller.startsWith('hook'))
  if (hasHook) await main.spawn(code.meter, { archive, writes: writes.sender }, { on: thread(0) })
  const input = jobs?.receiver ?? main.produce<number>(out => feed(out), { on: thread(0) })
  const consumer = await main.spawn(code.consumer, [input, archive], { on: placeOf([cluster?.names.at(-1) ?? '', 1]) })

  const reaches = async (isReached: () => boolean, what: string): Promise<void> => {
    let [count, since] = [completed.length, main.now()]
    while (!isReached() && main.now() < since + STALL_MS) {
      await main.sleep(POLL_MS)
      if (completed.length > count) [count, since] = [completed.length, main.now()]
    }
    if (!isReached()) record.violate('the service stalls', what)
  }
  let movedAt = -Infinity
  for (const disturbance of pipeline.disturbances) {
    await main.sleep(disturbance.afterMs)
    const startedAt = main.now()
    if (await disturb(disturbance, consumer, systems, cluster)) movedAt = startedAt
  }
  await reaches(() => record.startedAt >= movedAt, 'it does not follow its actor')
  // Batches keep the last jobs until their input ends.
  const heldBack = 2 * pipeline.stages.filter(({ kind }) => kind === 'batch').length
  if (!pipeline.endsEarly)
    await reaches(() => taken.length === JOB_COUNT && completed.length >= JOB_COUNT - heldBack, 'jobs are left')

  for (const [name, system] of [...systems].toReversed()) {
    if (system === main && pipeline.callers.includes('step')) {
      await (await main.spawn(sharded(code.report, { shards: 1 }))).at('report').ask.start()
      while (record.stepRuns === 0) await main.sleep(POLL_MS)
    }
    await terminate(record, system, name, system === main ? consumer : undefined)
  }
  check(record, hasHook ? code.READINGS : [])
}

function listen(record: Record, system: Simulation): void {
  system.on('log', ({ level, text }) => level === 'info' || record.violate('correct code gets a warning', text))
  system.on('fault', ({ error }) => record.violate('a goroutine fails', error))
  system.on('unhandledRejection', ({ error }) => record.violate('a rejection is unhandled', error))
}

/** Resolves with true if the consumer has certainly gone to another thread. */
async function disturb(
  step: Disturbance,
  consumer: Ref<typeof Code.consumer>,
  systems: Map<string, Simulation>,
  cluster: SimulatedNodes | undefined,
): Promise<boolean> {
  const system = systems.get(step.do === 'move' ? step.to[0] : step.node)
  if (system === undefined) return false
  if (step.do === 'upgrade') await system.upgrade(cluster ? ON_NODES : SECOND, { deadline: DEADLINE_MS })
  else if (step.do === 'leave') {
    systems.delete(step.node)
    await cluster!.leave(step.node, { deadline: DEADLINE_MS })
  } else if (step.do === 'move') {
    let hasMoved = false
    const onMoved = ({ actor }: { actor: string }): void => void (hasMoved ||= actor === consumer.id)
    for (const one of systems.values()) one.on('moved', onMoved)
    await consumer
      .move(placeOf(step.to))
      .catch((error: unknown) => error instanceof MoveFailed || Promise.reject(error))
    for (const one of systems.values()) one.off('moved', onMoved)
    return hasMoved
  }
  return false
}

/** On the last node, a message to the consumer must not make it take further jobs. */
async function terminate(record: Record, system: Simulation, name: string, consumer?: Ref<typeof Code.consumer>) {
  await system.leaveOnSignal({ deadline: DEADLINE_MS })
  const takenBefore = record.taken.length
  const exit = system.sigterm()
  consumer?.tell.ping()
  const exitCode = await exit
  if (exitCode !== 0) record.violate('a shutdown fails', `node '${name}' exits with ${exitCode}`)
  // Until the request has reached its thread, the first stage may fill the empty buffers and stages.
  const room = record.pipeline.stages.reduce((sum, { capacity, prefetch }) => sum + capacity + prefetch + 3, 0)
  const isSlow = record.pipeline.stages.some(({ ms }) => ms >= 100)
  if (consumer && isSlow && record.taken.length > takenBefore + room + 3)
    record.violate('a consumer goes on taking jobs', record.taken.length - takenBefore)
}

function check(record: Record, readings: readonly string[]): void {
  const { pipeline, taken, completed, written, stepRuns, running } = record
  const lost = taken.filter(job => !completed.includes(job))
  if (lost.length > 0) record.violate('a job is lost', lost)
  else if (completed.some((job, index) => job !== index))
    record.violate('jobs complete twice or out of order', completed)
  if (running > 0) record.violate('a stage outlasts its run', running)
  if (readings.some(line => !written.includes(line))) record.violate("a hook's call is lost", written.slice(-3))
  if (pipeline.callers.includes('step') && (stepRuns !== 1 || !written.includes('step')))
    record.violate('a step is cut', `it has run ${stepRuns} times`)
}
