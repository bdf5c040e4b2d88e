// Converts the samples of threads, nodes, gateways, locks, groups and the store into metric observations.
//
// Invariants:
// - The time spent by a behavior never decreases: the last samples of lost threads still count.
// - A series that disappears is reported as 0 once, because an SDK would keep showing its last value.
import type { Attributes, BatchObservableResult } from '@opentelemetry/api'
import type { Unconfirmed } from '../core/peers/node-settings.ts'
import { nameOf } from '../core/peers/thread-ids.ts'
import type { ReplicaHealth } from '../hosting/nodes/data-hosts.ts'
import type { StoreHealth } from '../store/health.ts'
import type { StoreMeasurement } from '../store/service.ts'
import type { Member } from '../system/cluster/cluster.ts'
import type { ObservedGateway } from '../system/gateways.ts'
import { behaviorLabels } from './behavior-labels.ts'
import { type Instruments, instruments, type Observed } from './instruments.ts'
import { addFigures, type BehaviorFigures } from './meter.ts'
import type { AllReadings } from './readings.ts'
import type { RunCount } from './run-counts.ts'

/** A lock server: the ref that `spawn(lockServer)` returns. */
export interface ObservedLocks {
  readonly ask: {
    inspect(): Promise<{
      readonly holders: number
      readonly waiters: number
      readonly listed: readonly { readonly waiters: readonly { readonly age: number }[] }[]
    }>
  }
}
/** A replicated group: the result of `replicas(ref)`. */
export interface ObservedGroup {
  inspect(): Promise<{
    readonly leader: string | undefined
    readonly voters: readonly string[]
    readonly replicas: readonly { readonly member: string; readonly lag: Readonly<Record<string, number>> }[]
  }>
}

type Observation = readonly [what: Observed, value: number, by: Attributes]

/** Reports observations, and remembers them so that a series which disappears can be reset to 0. */
export class ObservationReporter {
  readonly #instruments: Instruments
  #reported = new Map<string, Observation>()
  constructor(made: Instruments) {
    this.#instruments = made
  }

  report(result: BatchObservableResult, all: readonly Observation[]): void {
    const reported = new Map(all.map(item => [`${item[0]} ${Object.values(item[2]).join()}`, item]))
    for (const [key, [metric, , attributes]] of this.#reported) {
      if (!reported.has(key) && instruments[metric][1] !== 'total')
        result.observe(this.#instruments[metric], 0, attributes)
    }
    for (const [metric, value, attributes] of all) result.observe(this.#instruments[metric], value, attributes)
    this.#reported = reported
  }
}

export function observeThreads({ now, known }: AllReadings): Observation[] {
  const all: Observation[] = []
  const behaviors = new Map<string, BehaviorFigures>()
  const paths = new Map<string, number>()
  for (const { thread, waited, busy } of now) {
    const attributes = { 'thread.id': thread }
    all.push(['busy', busy, attributes], ['delay', waited / 1_000, attributes])
    const figures = known.get(thread)
    if (figures === undefined) continue
    all.push(
      ['heap', figures.heap, attributes],
      ['stalled', figures.stalled ? 1 : 0, attributes],
      ['turns', figures.turns, attributes],
    )
    if (figures.evictions !== undefined) all.push(['evictions', figures.evictions, attributes])
    for (const [reason, count] of Object.entries(figures.refusals ?? {}))
      all.push(['shed', count, { ...attributes, 'troupe.reason': reason }])
    for (const [id, scheme] of figures.paths) {
      const pathKey = `${nameOf(id)} ${scheme}`
      paths.set(pathKey, (paths.get(pathKey) ?? 0) + 1)
    }
    for (const [name, item] of figures.behaviors) behaviors.set(name, addFigures(behaviors.get(name), item))
  }
  for (const [name, { actors, messages, fullest, oldest }] of behaviors) {
    const attributes = behaviorLabels(name)
    all.push(['actors', actors, attributes], ['messages', messages, attributes])
    all.push(['fullest', fullest, attributes], ['oldest', oldest / 1_000, attributes])
  }
  for (const [pathKey, count] of paths) {
    const [node, scheme] = pathKey.split(' ')
    all.push(['paths', count, { 'troupe.node': node, 'network.transport': scheme }])
  }
  const spent = new Map<string, number>()
  for (const { behaviors: ofOne } of known.values()) {
    for (const [name, item] of ofOne) spent.set(name, (spent.get(name) ?? 0) + item.spent)
  }
  for (const [name, ms] of spent) all.push(['spent', ms / 1_000, behaviorLabels(name)])
  return all
}

export function observeOffloads({ running, waiting }: { running: number; waiting: number }): Observation[] {
  return [
    ['offloadsRunning', running, {}],
    ['offloadsWaiting', waiting, {}],
  ]
}

export function observeNodes(nodes: readonly Member[]): Observation[] {
  const states = Map.groupBy(nodes, ({ state }) => state)
  return [...states].map(([state, all]) => ['nodes', all.length, { 'troupe.node.state': state }])
}

export function observeLinks(links: readonly Unconfirmed[] = []): Observation[] {
  return links.map(([id, bytes]) => ['unconfirmed', bytes, { 'troupe.node': nameOf(id) }])
}

/** Returns the observations of the store. Its health is known even if its thread has not answered. */
export function observeStore(health: StoreHealth, measured: StoreMeasurement | undefined): Observation[] {
  const up: Observation = ['storeUp', health.state === 'up' || health.state === 'slow' ? 1 : 0, {}]
  if (measured === undefined) return [up]
  const { totals, groups, at } = measured
  return [
    up,
    ['commits', totals.commits, {}],
    ['transactions', totals.transactions, {}],
    ['commitTime', totals.transactionMs / 1_000, {}],
    ['fenced', totals.fenced, {}],
    ['storeFailures', totals.failures, {}],
    ...groups.flatMap(({ group, oldestDue, failing }): Observation[] => [
      ['overdue', Math.max(0, at - (oldestDue ?? at)) / 1_000, { 'troupe.group': group }],
      ['failing', failing, { 'troupe.group': group }],
    ]),
  ]
}

export function observeReplicas(health: ReplicaHealth | undefined): Observation[] {
  if (health === undefined) return []
  return [
    ['replicatedGroups', health.groups, {}],
    ['underReplicated', health.underReplicated, {}],
    ['withoutMajority', health.withoutMajority, {}],
    ['missingNodes', health.missingNodes.length, {}],
    ['uncountedOn', health.uncountedOn.length, {}],
    ['replicasBehind', health.behind, {}],
  ]
}

export function observeRuns(counts: readonly RunCount[]): Observation[] {
  return counts.map(({ group, status, count }) => [
    'runs',
    count,
    { 'troupe.workflow': group, 'troupe.status': status },
  ])
}

export async function observeGateways(all: readonly ObservedGateway[]): Promise<Observation[]> {
  if (all.length === 0) return []
  const sum = (numbers: readonly number[]): number => numbers.reduce((total, item) => total + item, 0)
  const feeds = Map.groupBy(
    all.flatMap(({ followed }) => followed),
    door => door,
  )
  return [
    ['calls', sum(all.map(({ waiting }) => waiting)), {}],
    ['connections', sum(await Promise.all(all.map(item => item.connections()))), {}],
    ...Array.from(feeds, ([door, { length }]): Observation => ['feeds', length, { 'troupe.door': door }]),
  ]
}

export function observeLocks(
  name: string,
  report: Awaited<ReturnType<ObservedLocks['ask']['inspect']>> | undefined,
): Observation[] {
  if (report === undefined) return []
  const attributes = { 'troupe.locks': name }
  const ages = report.listed.flatMap(({ waiters }) => waiters.map(({ age }) => age))
  const longest = ages.reduce((oldest, age) => Math.max(oldest, age), 0) / 1_000
  return [
    ['held', report.holders, attributes],
    ['waiting', report.waiters, attributes],
    ['longest', longest, attributes],
  ]
}

/** Returns the observations of a replicated group. A group that has not answered counts as having no leader. */
export function observeGroup(
  name: string,
  report: Awaited<ReturnType<ObservedGroup['inspect']>> | undefined,
): Observation[] {
  const attributes = { 'troupe.group': name }
  if (report === undefined) return [['leader', 0, attributes]]
  const { leader, voters, replicas } = report
  const silent = voters.filter(voter => replicas.every(({ member }) => member !== voter))
  const lag = Object.values(replicas.find(({ member }) => member === leader)?.lag ?? {})
  return [
    ['leader', leader === undefined ? 0 : 1, attributes],
    ['missing', silent.length, attributes],
    ['lag', Math.max(0, ...lag), attributes],
  ]
}
