// A running system as OpenTelemetry metrics: figures that are taken when a reader collects, and counters of what
// happens.
//
//   a reader collects ─▶ threads (Readings), nodes, groups, locks ─▶ observations.ts         events ─▶ counters, at once
//
// Invariants: there is no timer: while no reader collects, threads are asked nothing. What cannot be had at the moment
// is left out, and the rest is there. Listening changes nothing for the program: what it does not listen to is still
// printed.
import { type Attributes, type BatchObservableResult, metrics, type MeterProvider } from '@opentelemetry/api'
import { overhear, type Overhear } from '../system/announcements.ts'
import type { Events } from '../api/events.ts'
import { receiver } from '../hosting/host.ts'
import { type Linked, links } from '../system/cluster.ts'
import { type Answered, gatewaysOf } from '../system/gateways.ts'
import type { System } from '../system/system.ts'
import { type Instruments, makeInstruments } from './instruments.ts'
import {
  Levels,
  type ObservedGroup,
  type ObservedLocks,
  ofGateways,
  ofGroup,
  ofLinks,
  ofLocks,
  ofNodes,
  ofThreads,
} from './observations.ts'
import { Readings } from './readings.ts'

/** The options of `observe`, `prometheus` and `serveMetrics`. */
export interface ObserveOptions {
  /** Lock servers whose figures you want, by a name that you choose: `{ payments: locks }`. @default none */
  locks?: Readonly<Record<string, ObservedLocks>>
  /** Replicated groups, the same way: `{ accounts: replicas(accounts) }`. @default none */
  groups?: Readonly<Record<string, ObservedGroup>>
}

/** ms that a group or a lock server may take to answer. */
const PATIENCE = 1_000
/** All that may happen, so that each counter is there, at 0, before it first does. */
const EVENTS: Readonly<Record<keyof Events, true>> = {
  ...{ deadLetter: true, fault: true, restarted: true, moved: true, moveFailed: true, revived: true },
  ...{ quarantined: true, balanceFailed: true, spawnFailed: true, unhandledRejection: true, vaultFull: true },
  ...{ threadLost: true, threadReplaced: true, threadNotReplaced: true, threadBlocked: true },
  ...{ threadFull: true, threadStuck: true, nodeChanged: true, majority: true, minority: true, expelled: true },
  ...{ linkFailed: true, nameLost: true, groupChanged: true, log: true },
}

/**
 * Gives the figures of a system to OpenTelemetry: to the meter provider of your SDK, or to the one you pass. Figures
 * are taken when a reader collects them, once a second at most. They end with the system, or when you close what this
 * resolves with.
 */
export async function observe(
  system: System,
  {
    meterProvider = metrics,
    locks = {},
    groups = {},
  }: ObserveOptions & { meterProvider?: Pick<MeterProvider, 'getMeter'> } = {},
): Promise<AsyncDisposable & { close(): Promise<void> }> {
  const { core } = receiver(system)
  const readings = new Readings(system, core)
  const gateways = gatewaysOf(system)
  const meter = meterProvider.getMeter('@troupe/actors')
  const made = makeInstruments(meter)
  const levels = new Levels(made)
  const within = async <T>(ask: () => Promise<T>): Promise<T | undefined> => {
    const late = core.sleep(PATIENCE).then(() => undefined)
    try {
      return await Promise.race([ask(), late])
    } catch {
      return undefined
    }
  }
  const collect = async (result: BatchObservableResult): Promise<void> => {
    if (core.closing) return
    const reports = await Promise.all([
      readings.latest().then(ofThreads),
      ofGateways([...gateways.all]),
      within(() => (system as unknown as Linked)[links]()).then(ofLinks),
      ...Object.entries(locks).map(async ([name, one]) => ofLocks(name, await within(() => one.ask.inspect()))),
      ...Object.entries(groups).map(async ([name, one]) => ofGroup(name, await within(() => one.inspect()))),
    ])
    levels.show(result, [...reports.flat(), ...ofNodes(system.nodes())])
  }
  const observables = Object.values(made).filter(one => 'addCallback' in one)
  meter.addBatchObservableCallback(collect, observables)
  for (const event of Object.keys(EVENTS)) made.events.add(0, { 'troupe.event': event })
  const endHearing = (system as unknown as { readonly [overhear]: Overhear })[overhear]((event, data) =>
    count(made, event as keyof Events, data),
  )
  const hear = (answered: Answered): void => countRequest(made, answered)
  gateways.listeners.add(hear)
  await readings.latest()

  const close = async (): Promise<void> => {
    endHearing()
    gateways.listeners.delete(hear)
    meter.removeBatchObservableCallback(collect, observables)
    readings.close()
  }
  return { close, [Symbol.asyncDispose]: close }
}

function count(made: Instruments, event: keyof Events, data: unknown): void {
  made.events.add(event === 'deadLetter' ? (data as Events['deadLetter']).count : 1, { 'troupe.event': event })
  if (event === 'deadLetter') {
    const { to, reason, count: alike } = data as Events['deadLetter']
    made.dead.add(alike, { 'troupe.behavior': behaviorOf(to), 'troupe.reason': reason })
  } else if (event === 'moved') made.moves.record((data as Events['moved']).ms / 1_000)
  else if (event === 'fault') {
    const { actor, method, error } = data as Events['fault']
    const by: Attributes = {
      'troupe.behavior': behaviorOf(actor),
      'troupe.method': method,
      'error.type': typeOf(error),
    }
    made.faults.add(1, by)
  }
}
function countRequest(made: Instruments, { door, ms, problem }: Answered): void {
  const by = { 'troupe.door': door }
  made.requests.record(ms / 1_000, by)
  if (problem !== undefined) made.refused.add(1, { ...by, 'error.type': problem })
}
/** An id is its behavior's name, then `#` and numbers. */
function behaviorOf(id: string): string {
  return id.slice(0, Math.max(0, id.lastIndexOf('#')))
}
function typeOf(error: unknown): string {
  if (!(error instanceof Error)) return typeof error
  return 'code' in error && typeof error.code === 'string' ? error.code : error.name
}
