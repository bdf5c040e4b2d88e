// Subject "jobs": a queue of jobs that do nothing, beside pg-boss on the same PostgreSQL. And what a job costs in a wide
// or long queue, beside one of 10,000 jobs with a concurrency of 100.
//
// Invariant: every contender stores a job before it confirms it, and again at its start and at its end.

import { OURS, type Subject, type Work } from '../harness/runner.ts'
import { prepareStores } from './stores.ts'

const SMALL = 'troupe, small queue'

/** `times`: the goal for jobs a second, as a multiple of the peer's. */
function throughput(concurrency: number, times: number): Work {
  const goals = [{ kind: 'ratio', against: 'pg-boss', atLeast: times }] as const
  return {
    id: `jobs-${concurrency}`,
    contenders: [OURS, 'pg-boss', 'troupe, step limit'],
    figures: [{ key: 'rate', work: `empty jobs, concurrency ${concurrency}`, unit: '/s', better: 'more', goals }],
  }
}

/** `times`: how much more a job may cost than in the small queue. */
function cost(id: string, where: string, times: number): Work {
  const goals = [{ kind: 'ratio', against: SMALL, atLeast: 1 / times }] as const
  return {
    id,
    rounds: 1,
    limit: 600_000,
    contenders: [OURS, SMALL],
    figures: [{ key: 'cpu', work: `processor time of a job, ${where}`, unit: 'ms', better: 'less', goals }],
  }
}

export const jobs: Subject = {
  name: 'jobs',
  prepare: prepareStores,
  works: [
    throughput(10, 1),
    throughput(100, 1.2),
    cost('jobs-wide', 'concurrency 4,000', 1.3),
    cost('jobs-backlog', 'backlog of 100,000', 1.2),
  ],
}
