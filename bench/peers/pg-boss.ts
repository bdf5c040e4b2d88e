// pg-boss: a job queue in PostgreSQL.
//
// Its workers poll twice a second. So this takes its quick way: fetch as many jobs as may run, and complete them together.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Trial, Trials } from '../harness/measure.ts'
import { jobsPerSecond } from '../workloads/jobs.ts'
import { requireOf } from './on-demand.ts'
import { postgresUrl, query } from './postgres.ts'

/** Autovacuum has not yet seen the new tables, and pg-boss's plans depend on their statistics. */
const ANALYZE_AFTER_MS = 1_500
const IDLE_MS = 5

/** The part of pg-boss's API that is used here. Its own types are not in the workspace. */
interface Boss {
  start(): Promise<Boss>
  createQueue(queue: string): Promise<void>
  send(queue: string, data: object): Promise<unknown>
  fetch(queue: string, options: { batchSize: number }): Promise<{ id: string }[]>
  complete(queue: string, ids: string[]): Promise<unknown>
}
const { PgBoss } = requireOf('pg-boss')('pg-boss') as { PgBoss: new (options: object) => Boss }

async function work(boss: Boss, batchSize: number, onCompleted: (count: number) => void): Promise<never> {
  for (;;) {
    const ids = (await boss.fetch('jobs', { batchSize })).map(({ id }) => id)
    await (ids.length > 0 ? boss.complete('jobs', ids) : sleep(IDLE_MS))
    onCompleted(ids.length)
  }
}

const under =
  (concurrency: number): Trial =>
  async plan => {
    const [url, schema] = [await postgresUrl(), `boss_${process.pid}`]
    const boss = await new PgBoss({ connectionString: url, schema }).start()
    await boss.createQueue('jobs')
    let completed = 0
    void work(boss, concurrency, count => (completed += count))
    setTimeout(() => void query(url, `analyze ${schema}.job`), ANALYZE_AFTER_MS)
    return await jobsPerSecond(plan, url, {
      add: n => boss.send('jobs', { n }),
      async drain(end) {
        while (completed < end) await sleep(IDLE_MS)
      },
      countEnded: `select count(*) from ${schema}.job where state = 'completed'`,
    })
  }

export const trials: Trials = { 'jobs-10': under(10), 'jobs-100': under(100) }
