// Subject "paxos": values of 256 bytes that three processes on this machine agree on, and have on disk before the
// answer, beside etcd.
//
// Clients are in one process, in a closed loop. Of ours that process is one of the three; etcd's three are all others.
// "Not durable" is the same without a disk. A sync is one of the node that the clients are on. etcd is measured where
// its server is on the PATH.

import type { Figure, Subject, Work } from '../harness/runner.ts'
import { findProgram } from '../peers/servers.ts'

const hasEtcd = findProgram('etcd') !== undefined
const peers = hasEtcd ? ['etcd3'] : []

function work(clients: number): Work {
  const who = clients === 1 ? '1 client' : `${clients} clients`
  const rate: Figure = { key: 'rate', work: `puts, ${who}`, unit: '/s', better: 'more' }
  const p50: Figure = { key: 'p50', work: `a put, ${who}, p50`, unit: 'µs', better: 'less' }
  const figures: Figure[] = [
    clients === 256 ? { ...rate, goals: [{ kind: 'ratio', against: 'etcd3', atLeast: 8 }] } : rate,
    clients === 1 ? { ...p50, goals: [{ kind: 'ratio', against: 'etcd3', atLeast: 1 / 0.7 }] } : p50,
    { key: 'p99', work: `a put, ${who}, p99`, unit: 'µs', better: 'less' },
  ]
  if (clients > 1) figures.push({ key: 'share', work: `puts a sync, ${who}`, unit: '', better: 'more' })
  return { id: `paxos-${clients}`, contenders: ['troupe', 'troupe, not durable', ...peers], figures }
}

export const paxos: Subject = {
  name: 'paxos',
  works: [
    ...[1, 16, 64, 256].map(work),
    {
      id: 'paxos-recovery',
      contenders: ['troupe'],
      figures: [
        {
          key: 'failover',
          work: 'from the end of the leader’s process to the next answer',
          unit: 'ms',
          better: 'less',
        },
        {
          key: 'catchUp',
          work: 'entries learned by a replica that was away, its start included',
          unit: '/s',
          better: 'more',
        },
      ],
    },
  ],
  gives: {
    troupe: 'on the disks of a majority',
    'troupe, not durable': 'in the memory of a majority',
    etcd3: 'on the disks of a majority',
  },
  notes: hasEtcd ? [] : ['etcd is not on the PATH (Debian has it in etcd-server): etcd3 is left out'],
}
