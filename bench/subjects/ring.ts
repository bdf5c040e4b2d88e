// Subject "ring": which of many nodes a key belongs to, by each strategy, beside npm's hashring (with its cache off:
// keys that come again are found there in a map, which says nothing about a ring).
//
// Rows of jump and rendezvous have nothing to build but a list of digests; hashring and ketama place by MD5, the others
// here by MurmurHash3.

import type { Figure, Subject, Work } from '../harness/runner.ts'

const strategies = ['troupe', 'troupe, ketama', 'troupe, rendezvous', 'troupe, jump', 'troupe, maglev', 'hashring']

function work(id: string, figure: Figure, more: Partial<Work> = {}): Work {
  return { id, contenders: strategies, figures: [figure], ...more }
}

function lookup(nodes: number): Work {
  return work(`ring-lookup-${nodes}`, {
    key: 'rate',
    work: `lookup, ${nodes} nodes`,
    unit: '/s',
    better: 'more',
    goals: [{ kind: 'ratio', against: 'hashring', atLeast: 40 }],
  })
}

function build(nodes: number): Work {
  const figure: Figure = { key: 'ms', work: `building a ring of ${nodes} nodes`, unit: 'ms', better: 'less' }
  const goals = nodes === 1000 ? { goals: [{ kind: 'atMost', value: 50 } as const] } : {}
  return work(`ring-build-${nodes}`, { ...figure, ...goals })
}

function memory(nodes: number): Work {
  const figure: Figure = { key: 'kb', work: `memory of a ring of ${nodes} nodes`, unit: 'kB', better: 'less' }
  return work(`ring-memory-${nodes}`, figure, { nodeFlags: ['--expose-gc'] })
}

/** A fourth process joins three that have the keys of a sharded group, while these are asked. */
const join: Work = {
  id: 'ring-join',
  contenders: ['troupe'],
  figures: [
    { key: 'moved', work: '3 processes become 4: keys moved, against the fewest possible', unit: '×', better: 'less' },
    {
      key: 'settled',
      work: '3 processes become 4: until 5,000 live keys are where they belong',
      unit: 'ms',
      better: 'less',
    },
    { key: 'still', work: 'asks of keys on 3 processes, 64 in flight', unit: '/s', better: 'more' },
    { key: 'during', work: 'the same while 3 processes become 4', unit: '/s', better: 'more' },
  ],
}

/** Keys whose copies merge, beside the same behavior with other hosts. */
const changes: Work = {
  id: 'ring-available',
  contenders: ['troupe', 'troupe, replicated keys', 'troupe, sharded keys'],
  figures: [
    { key: 'rate', work: 'changes of 16 keys on 3 processes, 64 clients', unit: '/s', better: 'more' },
    { key: 'p99', work: 'such a change, p99', unit: 'µs', better: 'less' },
  ],
}
/** What three processes send each other, until one that was away has all again; and where nothing has changed. */
const away: Work = {
  id: 'ring-available-away',
  contenders: ['troupe'],
  rounds: 1,
  limit: 600_000,
  figures: [
    { key: 'changed', work: 'sent for 1 % of 100,000 keys, changed while a node was away', unit: 'kB', better: 'less' },
    { key: 'unchanged', work: 'sent when a node comes back, nothing has changed', unit: 'kB', better: 'less' },
    { key: 'idle', work: 'sent a second among 3 nodes at rest', unit: 'B', better: 'less' },
  ],
}

export const ring: Subject = {
  name: 'ring',
  works: [
    lookup(32),
    lookup(1000),
    build(10),
    build(100),
    build(1000),
    memory(10),
    memory(100),
    memory(1000),
    join,
    changes,
    away,
  ],
  gives: {
    'troupe, replicated keys': 'consistent, on the disks of a majority',
    'troupe, sharded keys': 'in the memory of one process',
  },
}
