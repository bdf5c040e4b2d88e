// Subject "persistent": counters that are stored before they answer. By refs they stand beside plain SQL on the same
// PostgreSQL, and over HTTP beside Restate.
//
// Invariant: every contender answers only after its disk has synced the write.

import type { Figure, Goal, Subject } from '../harness/runner.ts'
import { prepareStores } from './stores.ts'

function writes(key: string, work: string, ...goals: Goal[]): Figure {
  return { key, work, unit: '/s', better: 'more', goals }
}
const times = (atLeast: number, against: string): Goal => ({ kind: 'ratio', against, atLeast })

export const persistent: Subject = {
  name: 'persistent',
  prepare: prepareStores,
  works: [
    {
      id: 'persistent-refs',
      contenders: ['troupe', 'plain SQL', 'troupe, SQLite'],
      figures: [
        writes('alone', 'writes, one caller', times(0.5, 'plain SQL')),
        writes('keys', 'writes, 64 callers, 64 keys', times(1, 'plain SQL')),
        writes('hot', 'writes, 64 callers, one key', times(10, 'plain SQL')),
      ],
    },
    {
      id: 'persistent-transfers',
      contenders: ['troupe', 'plain SQL', 'troupe, threads: 0', 'troupe, SQLite'],
      figures: [
        writes('alone', 'transfers, one caller', times(0.7, 'plain SQL')),
        writes('keys', 'transfers, 64 callers', times(1.5, 'plain SQL')),
        writes('hot', 'transfers, 64 callers, one payer'),
      ],
    },
    {
      id: 'persistent-http',
      contenders: ['troupe', 'Restate'],
      figures: [
        writes('alone', 'writes over HTTP, one caller'),
        writes('keys', 'writes over HTTP, 64 callers, 64 keys', times(2.5, 'Restate')),
        writes('hot', 'writes over HTTP, 64 callers, one key'),
      ],
    },
  ],
}
