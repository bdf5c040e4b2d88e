// Every metric of a system: its name, unit and meaning. docs/reference/api/metrics.md is generated from this table.
//
// Names and units follow OpenTelemetry's semantic conventions: seconds, ratios from 0 to 1, and counted things in
// braces.
//
// Invariant: label values are bounded by the program's code and its cluster. They are behaviors, methods, errors and
// nodes, never actors or keys.
import type { Counter, Histogram, Meter, Observable } from '@opentelemetry/api'

interface Kinds {
  gauge: Observable
  /** A current number of things, which can go up and down. */
  count: Observable
  /** A sum that only grows, sampled at collection. A `counter` also only grows, but is incremented by events. */
  total: Observable
  counter: Counter
  histogram: Histogram
}
type Row = readonly [name: string, kind: keyof Kinds, unit: string, by: string, text: string]

/**
 * Prometheus writes `_` for `.` in these names, and adds `_total` to counters.
 *
 * For actors inside `persistent`, `sharded`, `replicated` or a pool, the label `troupe.behavior` is an internal name
 * such as `persistent(cart)`. Select by that label, and show `troupe.behavior.display`.
 *
 * `troupe.store.due.age` and `troupe.store.failing` describe the whole store, so take their maximum over the nodes, not
 * their sum. A thread that does not answer within a second shows a utilization of 1.
 */
export const instruments = {
  busy: [
    'troupe.thread.utilization',
    'gauge',
    '1',
    'thread.id',
    'Share of its time in which the thread works. Near 1, messages wait',
  ],
  delay: [
    'troupe.thread.delay',
    'gauge',
    's',
    'thread.id',
    'How long a message has just waited for an idle actor of the thread',
  ],
  heap: ['troupe.thread.heap.utilization', 'gauge', '1', 'thread.id', 'How full the heap of the thread is'],
  stalled: [
    'troupe.thread.stalled',
    'gauge',
    '1',
    'thread.id',
    '1 while messages of the thread wait, as the way to another thread or node is full',
  ],
  turns: [
    'troupe.thread.turns',
    'total',
    '{turn}',
    'thread.id',
    'Messages, timers and other calls that the thread has handled',
  ],
  evictions: [
    'troupe.overload.evictions',
    'total',
    '{actor}',
    'thread.id',
    'Persistent keys that have left memory early, as the heap was filling up',
  ],
  shed: [
    'troupe.overload.refusals',
    'total',
    '{call}',
    'thread.id, troupe.reason',
    'Calls that were refused under overload, by what was short: `actor`, `thread`, `offload`, `lock`, `replicas`, `store`, `door` or `memory`',
  ],
  offloadsRunning: ['troupe.offload.running', 'count', '{call}', '', 'Calls of offloaded functions that have a thread'],
  offloadsWaiting: [
    'troupe.offload.waiting',
    'count',
    '{call}',
    '',
    'Calls of offloaded functions that wait for a thread',
  ],
  actors: ['troupe.actor.count', 'count', '{actor}', 'troupe.behavior', 'Actors'],
  messages: ['troupe.mailbox.messages', 'count', '{message}', 'troupe.behavior', 'Messages that wait in mailboxes'],
  fullest: [
    'troupe.mailbox.utilization',
    'gauge',
    '1',
    'troupe.behavior',
    'How full the fullest mailbox is, by count or by bytes. 1 is the limit that you set, or else 65,536 messages or 16 MiB',
  ],
  spent: [
    'troupe.turn.time',
    'total',
    's',
    'troupe.behavior',
    'Time that threads have spent in handlers, estimated from samples',
  ],
  oldest: [
    'troupe.turn.age',
    'gauge',
    's',
    'troupe.behavior',
    'How long the oldest unfinished handler call has taken so far',
  ],
  faults: [
    'troupe.actor.faults',
    'counter',
    '{fault}',
    'troupe.behavior, troupe.method, error.type',
    'Errors that handlers have thrown, other than refusals',
  ],
  dead: ['troupe.message.undelivered', 'counter', '{message}', 'troupe.behavior, troupe.reason', 'Dead letters'],
  events: [
    'troupe.events',
    'counter',
    '{event}',
    'troupe.event',
    'Events of the system, by their names, such as threadLost and restarted',
  ],
  moves: ['troupe.actor.move.duration', 'histogram', 's', '', 'How long actors that moved began no turn'],
  nodes: ['troupe.node.count', 'count', '{node}', 'troupe.node.state', 'Nodes of the cluster, as this node sees them'],
  unconfirmed: [
    'troupe.link.unconfirmed',
    'count',
    'By',
    'troupe.node',
    'Bytes for another node that it has not confirmed. If they grow, it is slow or out of reach',
  ],
  paths: [
    'troupe.path.count',
    'count',
    '{connection}',
    'troupe.node, network.transport',
    'Connections of their own that threads here have to threads of that node: `unix` or `tcp`',
  ],
  leader: [
    'troupe.group.leader',
    'gauge',
    '1',
    'troupe.group',
    '1 while the replicated group has a leader. At 0, calls wait',
  ],
  missing: ['troupe.group.missing', 'count', '{replica}', 'troupe.group', 'Voting replicas that do not answer'],
  lag: ['troupe.group.lag', 'gauge', '{command}', 'troupe.group', 'How far the slowest replica is behind its leader'],
  replicatedGroups: [
    'troupe.replicas.groups',
    'gauge',
    '{group}',
    '',
    'Replicated groups of the cluster, with keys that sleep',
  ],
  underReplicated: [
    'troupe.replicas.under_replicated',
    'gauge',
    '{group}',
    '',
    'Groups of the cluster that lack a current replica',
  ],
  withoutMajority: [
    'troupe.replicas.without_majority',
    'gauge',
    '{group}',
    '',
    'Groups of the cluster with too few replicas to accept a call',
  ],
  missingNodes: [
    'troupe.replicas.missing_nodes',
    'gauge',
    '{node}',
    '',
    'Nodes that may hold replicas, and do not answer',
  ],
  uncountedOn: [
    'troupe.replicas.uncounted_nodes',
    'gauge',
    '{node}',
    '',
    'Missing nodes and lost disks that may have had all replicas of a group',
  ],
  replicasBehind: [
    'troupe.replicas.behind',
    'gauge',
    '{replica}',
    '',
    'Replicas of this node that are behind, or not yet copied',
  ],
  storeUp: [
    'troupe.store.up',
    'gauge',
    '1',
    '',
    '1 while the store of persistent actors takes writes. At 0, they wait',
  ],
  commits: ['troupe.store.commits', 'total', '{commit}', '', 'Commits of persistent actors that this node has stored'],
  transactions: ['troupe.store.transactions', 'total', '{transaction}', '', 'Transactions that held those commits'],
  commitTime: [
    'troupe.store.commit.time',
    'total',
    's',
    '',
    'Time that those transactions have taken. Divide it by their number',
  ],
  fenced: [
    'troupe.store.fenced',
    'total',
    '{commit}',
    '',
    'Commits that the store has refused, as their key had another owner',
  ],
  storeFailures: ['troupe.store.failures', 'total', '{call}', '', 'Calls to the store that have failed'],
  overdue: [
    'troupe.store.due.age',
    'gauge',
    's',
    'troupe.group',
    'How long the oldest due reminder or stored tell has waited',
  ],
  failing: [
    'troupe.store.failing',
    'count',
    '{message}',
    'troupe.group',
    'Stored messages whose handler has failed, and that wait for another attempt',
  ],
  runs: ['troupe.workflow.runs', 'gauge', '{run}', 'troupe.workflow, troupe.status', 'Stored runs of workflows'],
  held: ['troupe.lock.holders', 'count', '{request}', 'troupe.locks', 'Requests that hold a lock'],
  waiting: ['troupe.lock.waiters', 'count', '{request}', 'troupe.locks', 'Requests that wait for a lock'],
  longest: [
    'troupe.lock.wait',
    'gauge',
    's',
    'troupe.locks',
    'How long the oldest of them has waited, in the first 1,000 locks',
  ],
  requests: [
    'troupe.door.request.duration',
    'histogram',
    's',
    'troupe.door',
    'How long requests took until they were answered, or their feeds began',
  ],
  refused: [
    'troupe.door.refusals',
    'counter',
    '{request}',
    'troupe.door, error.type',
    'Requests that were refused or failed, by the code of the problem',
  ],
  feeds: ['troupe.door.feeds', 'count', '{feed}', 'troupe.door', 'Events and live answers that somebody follows'],
  calls: ['troupe.gateway.waiting', 'count', '{request}', '', 'Calls from outside that wait for their reply'],
  connections: [
    'troupe.gateway.connections',
    'count',
    '{connection}',
    '',
    'Open connections of the servers that `serve` has started',
  ],
} as const satisfies Record<string, Row>

type Table = typeof instruments
/** The keys of the metrics that are sampled when a reader collects. */
export type Observed = { [K in keyof Table]: Table[K][1] extends 'counter' | 'histogram' ? never : K }[keyof Table]
export type Instruments = { readonly [K in keyof Table]: Kinds[Table[K][1]] }

export function makeInstruments(meter: Meter): Instruments {
  const make = ([name, kind, unit, , description]: Row): Kinds[keyof Kinds] => {
    const options = { unit, description }
    switch (kind) {
      case 'gauge':
        return meter.createObservableGauge(name, options)
      case 'count':
        return meter.createObservableUpDownCounter(name, options)
      case 'total':
        return meter.createObservableCounter(name, options)
      case 'counter':
        return meter.createCounter(name, options)
      case 'histogram':
        return meter.createHistogram(name, { ...options, advice: { explicitBucketBoundaries: BUCKETS_SECONDS } })
    }
  }
  return Object.fromEntries(Object.entries(instruments).map(([key, row]) => [key, make(row)])) as unknown as Instruments
}
/** The bucket boundaries of the histograms, in seconds. */
const BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10]
