// Which works of `pnpm bench` each table of bench/RESULTS.md shows, and the ratios of docs/reference/benchmarks.md.
//
// A contender takes some three seconds for a work in each round. Keep the whole page within an hour.
import type { Subject, Work } from './harness/runner.ts'
import { balance } from './subjects/balance.ts'
import { calls } from './subjects/calls.ts'
import { channels } from './subjects/channels.ts'
import { http } from './subjects/http.ts'
import { jobs } from './subjects/jobs.ts'
import { local } from './subjects/local.ts'
import { lock } from './subjects/lock.ts'
import { moving } from './subjects/moving.ts'
import { paxos } from './subjects/paxos.ts'
import { persistent } from './subjects/persistent.ts'
import { pool } from './subjects/pool.ts'
import { processes } from './subjects/processes.ts'
import { programs } from './subjects/programs.ts'
import { ring } from './subjects/ring.ts'
import { savina } from './subjects/savina.ts'
import { start } from './subjects/start.ts'
import { stateful } from './subjects/stateful.ts'
import { threads } from './subjects/threads.ts'
import { workflows } from './subjects/workflows.ts'

export interface Table {
  readonly subject: Subject
  /** The ids of the works. */
  readonly works: readonly string[]
  /** The contenders that run, each with the heading of its column. */
  readonly columns: Readonly<Record<string, string>>
  /** Rows to leave out. */
  readonly omit?: RegExp
}

const troupe = 'Troupe'
const postMessage = '`postMessage`'

export const TABLES: Readonly<Record<string, Table>> = {
  programs: {
    subject: programs,
    works: programs.means![0]!.of,
    columns: { troupe, piscina: 'Piscina', 'one thread': 'one thread' },
  },
  pool: {
    subject: pool,
    works: pool.works.map(({ id }) => id),
    columns: {
      troupe,
      'troupe, select': 'with `select`',
      'troupe, main feeds': 'main program feeds',
      'one thread': 'one thread',
      piscina: 'Piscina',
      multithreading: '`multithreading`',
    },
  },
  pipeline: {
    subject: stateful,
    works: ['stateful-pipeline'],
    columns: {
      troupe,
      'troupe, threads: 2': '`threads: 2`',
      'troupe, batches': '`threads: 2`, batches',
      'one thread': 'one thread',
      postMessage: '`postMessage`, batches',
    },
  },
  chat: {
    subject: stateful,
    works: ['stateful-chat'],
    columns: { troupe, 'troupe, HTTP calls': "`calls: 'http'`", 'Socket.IO': 'Socket.IO' },
  },
  accounts: { subject: stateful, works: ['stateful-accounts'], columns: { troupe, Redlock: 'Redlock' } },
  twins: { subject: stateful, works: ['stateful-twins', 'stateful-idle'], columns: { troupe, Moleculer: 'Moleculer' } },
  local: { subject: local, works: ['tell-object'], columns: { troupe, nact: 'nact' } },
  threads: {
    subject: threads,
    works: ['thread-tell-object', 'thread-ask', 'thread-busy-machine'],
    columns: { troupe, postMessage },
  },
  start: {
    subject: start,
    works: ['start', 'cold-tell', 'cold-ask'],
    columns: { troupe, postMessage, piscina: 'Piscina' },
  },
  pools: { subject: channels, works: ['offload', 'offload-busy'], columns: { troupe, piscina: 'Piscina' } },
  calls: {
    subject: calls,
    works: ['calls-empty', 'calls-brief'],
    columns: {
      troupe: '`run`',
      'troupe, pool': '`pool`',
      'troupe, ask': '`ask`',
      piscina: 'Piscina',
      'piscina, concurrent': 'Piscina, concurrent',
      'bare ring': 'bare ring',
    },
  },
  channels: {
    subject: channels,
    works: ['channel', 'thread-channel'],
    columns: { troupe, 'port, windowed': postMessage, go: 'Go' },
  },
  savina: {
    subject: savina,
    works: savina.means![0]!.of,
    columns: { troupe, 'troupe, balance': "`balance: 'on'`", erlang: 'Erlang', go: 'Go' },
  },
  moving: {
    subject: moving,
    works: ['move-1kB', 'move-100kB', 'moves-1k'],
    columns: { troupe, postMessage: 'by hand' },
    omit: /nothing moves|the event/,
  },
  balance: {
    subject: balance,
    works: ['balance-pairs'],
    columns: { troupe },
  },
  processes: {
    subject: processes,
    works: ['process-tell-object', 'process-ask'],
    columns: { troupe, 'JSON lines': 'JSON lines' },
  },
  http: { subject: http, works: ['http', 'http-identified'], columns: { troupe, hono: 'Hono' }, omit: /p99/ },
  hosts: {
    subject: ring,
    works: ['ring-available'],
    columns: { troupe: '`available`', 'troupe, replicated keys': '`replicated`' },
  },
  paxos: {
    subject: paxos,
    works: ['paxos-1', 'paxos-256'],
    columns: { troupe, etcd3: 'etcd' },
    omit: /p99|a sync/,
  },
  lock: {
    subject: lock,
    works: ['lock-alone', 'lock-names'],
    columns: { 'troupe, replicated': 'Troupe, replicated', redlock: 'Redlock' },
    omit: /p\d\d/,
  },
  persistent: {
    subject: persistent,
    works: ['persistent-refs', 'persistent-transfers'],
    columns: { troupe, 'plain SQL': 'plain SQL' },
  },
  workflows: {
    subject: workflows,
    works: ['workflows-refs', 'workflows-http'],
    columns: { troupe, DBOS: 'DBOS', Restate: 'Restate' },
  },
  jobs: { subject: jobs, works: ['jobs-10', 'jobs-100'], columns: { troupe, 'pg-boss': 'pg-boss' } },
}

/** The works of a table, each with only the contenders that have a column. */
export function worksOf({ subject, works, columns }: Table): Work[] {
  return works.map(id => {
    const work = subject.works.find(one => one.id === id)
    if (work === undefined) throw new Error(`${subject.name} has no work ${id}`)
    return { ...work, contenders: work.contenders.filter(name => name in columns) }
  })
}

/** A ratio at the top of the page: Troupe beside the contender `peer`, in one row of a table. */
export interface Headline {
  readonly label: string
  readonly table: string
  readonly row: string
  readonly peer: string
  readonly isInReadme?: boolean
}

export const HEADLINES: readonly Headline[] = [
  {
    label: 'seven whole programs, geometric mean',
    table: 'programs',
    row: 'geometric mean',
    peer: 'piscina',
    isInReadme: true,
  },
  {
    label: 'a worker pool of goroutines, jobs of 130 µs',
    table: 'pool',
    row: 'jobs of 130 µs',
    peer: 'one thread',
    isInReadme: true,
  },
  { label: 'a worker pool of goroutines, jobs of 5 µs', table: 'pool', row: 'jobs of 5 µs', peer: 'one thread' },
  {
    label: 'a pipeline of goroutines over 400,000 records',
    table: 'pipeline',
    row: '400,000 records',
    peer: 'one thread',
    isInReadme: true,
  },
  {
    label: 'a chat of 2,000 WebSocket clients, server CPU time',
    table: 'chat',
    row: 'chat, first 5 s, processor time per delivery',
    peer: 'Socket.IO',
    isInReadme: true,
  },
  {
    label: '45,000 locks from three processes',
    table: 'accounts',
    row: '45,000 locks on 10,000 names',
    peer: 'Redlock',
    isInReadme: true,
  },
  { label: 'first call to 100,000 sharded keys', table: 'twins', row: 'first call to 100,000 keys', peer: 'Moleculer' },
  {
    label: 'tells across threads',
    table: 'threads',
    row: 'tell across threads, a small object',
    peer: 'postMessage',
    isInReadme: true,
  },
  {
    label: 'an ask across threads, p99',
    table: 'threads',
    row: 'ask across threads, one at a time, p99',
    peer: 'postMessage',
  },
  {
    label: 'an ask across threads on a busy machine, p99',
    table: 'threads',
    row: 'ask across threads, busy machine, p99',
    peer: 'postMessage',
  },
  {
    label: 'a small call on a worker pool',
    table: 'pools',
    row: 'run, a small call, p50',
    peer: 'piscina',
    isInReadme: true,
  },
  {
    label: 'calls of 1 ms on a worker pool',
    table: 'pools',
    row: 'run, 1 ms of work on two threads',
    peer: 'piscina',
    isInReadme: true,
  },
  {
    label: 'eleven classic actor programs',
    table: 'savina',
    row: 'the eleven programs, geometric mean',
    peer: 'erlang',
  },
  {
    label: 'fork-join of 40,000 actors, spawned without waiting',
    table: 'savina',
    row: 'fork-join',
    peer: 'erlang',
    isInReadme: true,
  },
  {
    label: 'writes to PostgreSQL, 64 callers',
    table: 'persistent',
    row: 'writes, 64 callers, 64 keys',
    peer: 'plain SQL',
    isInReadme: true,
  },
  {
    label: 'writes to PostgreSQL, one caller',
    table: 'persistent',
    row: 'writes, one caller',
    peer: 'plain SQL',
    isInReadme: true,
  },
  {
    label: 'workflows of five steps, 64 at a time',
    table: 'workflows',
    row: 'runs of five steps, 64 under way',
    peer: 'DBOS',
  },
  { label: 'empty jobs, ten at a time', table: 'jobs', row: 'empty jobs, concurrency 10', peer: 'pg-boss' },
]
