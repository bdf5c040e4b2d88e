// Subject "lock": a lock server that is one actor, on the calling thread and on another, and one with three replicas,
// beside redlock and etcd3's lock.
//
// What a row gives stands beside it. A single actor keeps what it knows in its thread's memory; three replicas, Redis
// and etcd write it to disk before they answer, which takes most of their time. A wait's fairness is the longest one
// over the mean: of n contenders in a row it is near one, where chance decides it is many times that. Peers are
// measured where their servers are on the PATH.

import type { Figure, Goal, Subject, Work } from '../harness/runner.ts'
import { findProgram } from '../peers/servers.ts'

const servers = { redlock: 'redis-server', etcd3: 'etcd' }
const packages = { redlock: 'redis-server', etcd3: 'etcd-server' }
const names = ['redlock', 'etcd3'] as const
const peers = names.filter(name => findProgram(servers[name]) !== undefined)
const ours = ['troupe', 'troupe, other thread']
const contenders = [...ours, 'troupe, replicated', ...peers]

function rate(work: string, ...goals: Goal[]): Figure {
  return { key: 'rate', work: `acquire and release, ${work}`, unit: '/s', better: 'more', goals }
}
/** Only replicas give what the peers do. */
function replicas(atLeast: number, against: string): Goal {
  return { kind: 'ratio', against, atLeast, of: 'troupe, replicated' }
}
function pair(work: string, key: string): Figure {
  return { key, work: `acquire and release, ${work}, ${key}`, unit: 'µs', better: 'less' }
}

function contended(clients: number): Work {
  const what = `one name, ${clients} clients`
  return {
    id: `lock-${clients}`,
    contenders,
    figures: [
      rate(what),
      { key: 'p50', work: `wait, ${what}, p50`, unit: 'µs', better: 'less' },
      { key: 'p99', work: `wait, ${what}, p99`, unit: 'µs', better: 'less' },
      { key: 'fairness', work: `longest wait over the mean, ${what}`, unit: '×', better: 'less' },
    ],
  }
}

export const lock: Subject = {
  name: 'lock',
  works: [
    {
      id: 'lock-alone',
      contenders,
      figures: [rate('alone', replicas(3, 'etcd3')), pair('alone', 'p50'), pair('alone', 'p99')],
    },
    contended(16),
    contended(100),
    { id: 'lock-names', contenders, figures: [rate('100 names, 100 clients', replicas(0.5, 'redlock'))] },
    { id: 'lock-crowd', contenders: ours, figures: [rate('alone, beside 50,000 held and 50,000 waiting')] },
  ],
  gives: {
    troupe: 'token, FIFO; not durable',
    'troupe, other thread': 'token, FIFO; not durable',
    'troupe, replicated': 'token, FIFO; durable on the disks of a majority',
    redlock: 'durable on one disk; no token, no order',
    etcd3: 'durable on three disks; no token, no order',
  },
  notes: names
    .filter(name => !peers.includes(name))
    .map(name => `${servers[name]} is not on the PATH (Debian has it in ${packages[name]}): ${name} is left out`),
}
