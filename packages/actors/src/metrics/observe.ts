// Exposes a running system as OpenTelemetry metrics. Threads, nodes, groups and locks are sampled when a metric reader
// collects (observations.ts). Events are counted as they occur.
//
// Invariants:
// - There is no timer. While no reader collects, the threads get no requests.
// - A source that does not answer in time is left out, and the others are still reported.
// - Observing does not change the program's output: events that the program has no listener for are still printed.
import { type Attributes, type BatchObservableResult, metrics, type MeterProvider } from '@opentelemetry/api'
import { checkOptions } from '../client/check-options.ts'
import { observeEvents, type ObserveEvents } from '../system/events/announcements.ts'
import type { Events } from '../api/events.ts'
import { receiver } from '../hosting/host.ts'
import { parseActorId } from '../inspect/probe/labels.ts'
import type { StoreMeasurement } from '../store/service.ts'
import { type Linked, links } from '../system/cluster/standalone.ts'
import { type AnsweredRequest, gatewaysOf } from '../system/gateways.ts'
import type { System } from '../system/system.ts'
import { behaviorLabels, errorTypeOf } from './behavior-labels.ts'
import { type Instruments, makeInstruments } from './instruments.ts'
import {
  ObservationReporter,
  type ObservedGroup,
  type ObservedLocks,
  observeGateways,
  observeGroup,
  observeLinks,
  observeLocks,
  observeNodes,
  observeOffloads,
  observeReplicas,
  observeRuns,
  observeStore,
  observeThreads,
} from './observations.ts'
import { Readings } from './readings.ts'
import { RunCounts } from './run-counts.ts'
import { withTimeout } from '../core/timeout.ts'

/** The options of `observe`, `prometheus` and `serveMetrics`. */
export interface ObserveOptions {
  /** The lock servers to observe, by a name that you choose: `{ payments: locks }`. @default none */
  locks?: Readonly<Record<string, ObservedLocks>>
  /** The replicated groups to observe, by name: `{ accounts: replicas(accounts) }`. @default none */
  groups?: Readonly<Record<string, ObservedGroup>>
}

/**
 * How long metrics collection waits for a replicated group, a lock server, the store or the node's networking thread to answer.
 */
const INSPECT_TIMEOUT_MS = 1_000
/** All system events, so that each counter exists with the value 0 before its event first occurs. */
const EVENTS: Readonly<Record<keyof Events, true>> = {
  ...{ deadLetter: true, fault: true, restarted: true, moved: true, moveFailed: true, revived: true },
  ...{ quarantined: true, balanceFailed: true, spawnFailed: true, unhandledRejection: true, vaultFull: true },
  ...{ threadLost: true, threadReplaced: true, threadNotReplaced: true, threadBlocked: true },
  ...{ threadFull: true, threadStuck: true, nodeChanged: true, majority: true, minority: true, expelled: true },
  ...{ linkFailed: true, nameLost: true, groupChanged: true, runProblem: true, log: true },
  ...{ storeChanged: true, storeRewound: true, shardLost: true },
}

/**
 * Reports the metrics of a system to OpenTelemetry: to the meter provider of your SDK, or to the one you pass. They are
 * sampled when a reader collects them, once a second at most. They end with the system, or when you close the result.
 */
export async function observe(
  system: System,
  options: ObserveOptions & { meterProvider?: Pick<MeterProvider, 'getMeter'> } = {},
): Promise<AsyncDisposable & { close(): Promise<void> }> {
  checkOptions('observe', options, { meterProvider: 'object', locks: 'object', groups: 'object' })
  const { meterProvider = metrics, locks = {}, groups = {} } = options
  const { core } = receiver(system)
  const readings = new Readings(system, core)
  const runs = new RunCounts(system)
  const gateways = gatewaysOf(system)
  const meter = meterProvider.getMeter('@troupe/actors')
  const instruments = makeInstruments(meter)
  const levels = new ObservationReporter(instruments)
  const askInTime = async <T>(ask: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await withTimeout(core, INSPECT_TIMEOUT_MS, ask())
    } catch {
      return undefined
    }
  }
  const collect = async (result: BatchObservableResult): Promise<void> => {
    if (core.phase.isStoppingAll) return
    const { store, replicas } = system.health()
    const measure = (): Promise<StoreMeasurement> =>
      core.platform.store!.call('measure', []) as Promise<StoreMeasurement>
    const reports = await Promise.all([
      readings.latest().then(observeThreads),
      observeGateways([...gateways.all]),
      askInTime(() => (system as unknown as Linked)[links]()).then(observeLinks),
      store === undefined ? [] : askInTime(measure).then(measured => observeStore(store, measured)),
      askInTime(() => runs.refresh()).then(() => observeRuns(runs.latest)),
      ...Object.entries(locks).map(async ([name, item]) =>
        observeLocks(name, await askInTime(() => item.ask.inspect())),
      ),
      ...Object.entries(groups).map(async ([name, item]) => observeGroup(name, await askInTime(() => item.inspect()))),
    ])
    const local = [observeNodes(system.nodes()), observeOffloads(core.offloads.counts), observeReplicas(replicas)]
    levels.report(result, [...reports, ...local].flat())
  }
  const observables = Object.values(instruments).filter(item => 'addCallback' in item)
  meter.addBatchObservableCallback(collect, observables)
  for (const event of Object.keys(EVENTS)) instruments.events.add(0, { 'troupe.event': event })
  const stopListening = (system as unknown as { readonly [observeEvents]: ObserveEvents })[observeEvents](
    (event, data) => count(instruments, event as keyof Events, data),
  )
  const onRequest = (answered: AnsweredRequest): void => countRequest(instruments, answered)
  gateways.listeners.add(onRequest)
  await readings.latest()

  const close = async (): Promise<void> => {
    stopListening()
    gateways.listeners.delete(onRequest)
    meter.removeBatchObservableCallback(collect, observables)
    readings.close()
  }
  return { close, [Symbol.asyncDispose]: close }
}

function count(instruments: Instruments, event: keyof Events, data: unknown): void {
  instruments.events.add(event === 'deadLetter' ? (data as Events['deadLetter']).count : 1, { 'troupe.event': event })
  if (event === 'deadLetter') {
    const { to, key, reason, count: letters } = data as Events['deadLetter']
    instruments.dead.add(letters, { ...actorLabels(to, key), 'troupe.reason': reason })
  } else if (event === 'moved') instruments.moves.record((data as Events['moved']).ms / 1_000)
  else if (event === 'fault') {
    const { actor, key, method, error } = data as Events['fault']
    const attributes: Attributes = {
      ...actorLabels(actor, key),
      'troupe.method': method,
      'error.type': errorTypeOf(error),
    }
    instruments.faults.add(1, attributes)
  }
}
function countRequest(instruments: Instruments, { door, ms, problem }: AnsweredRequest): void {
  const attributes = { 'troupe.door': door }
  instruments.requests.record(ms / 1_000, attributes)
  if (problem !== undefined) instruments.refused.add(1, { ...attributes, 'error.type': problem })
}
/** Returns the labels of an actor by its id. Keys are left out. */
function actorLabels(id: string, key: string | undefined): Attributes {
  const of = parseActorId(id, key)
  return 'group' in of ? { 'troupe.behavior': '', 'troupe.behavior.display': of.group } : behaviorLabels(of.behavior)
}
