// Ours in the subject "jobs", on PostgreSQL with its default settings. Each trial has an empty store.

import { createSystem } from '@troupe/actors'
import { postgres, queueOf } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { scaled, type Trial, type Trials } from '../harness/measure.ts'
import { type JobQueue, JOBS, jobsPerSecond, workOff } from '../workloads/jobs.ts'
import { postgresUrl } from './postgres.ts'
import { fillingRun, limitedRun, limitedStep } from './troupe-jobs.actors.ts'

/** With a `backlog`, the queue is paused until that many jobs wait. */
function trial(flow: typeof limitedRun | typeof fillingRun, concurrency: number, backlog?: number): Trial {
  return async plan => {
    const [url, schema, jobs] = [await postgresUrl(), `troupe_${process.pid}`, scaled(plan, backlog ?? JOBS)]
    const system = await createSystem({ store: postgres(url, { schema }), ...(flow === fillingRun && { threads: 1 }) })
    const runs = await system.spawn(sharded(flow as typeof limitedRun))
    const job = (n: number) => runs.at(`job ${n}`).with({ deadline: Infinity })
    system.on('log', () => {}) // pausing a queue before its first job logs a warning
    if (backlog !== undefined) await queueOf(runs).pause()
    const queue: JobQueue = {
      add: n => job(n).ask.start({ concurrency, jobs }),
      async drain(end) {
        if (backlog !== undefined) await queueOf(runs).resume()
        await job(end - 1).ask.result()
      },
      countEnded: `select count(*) from ${schema}.actor where status = 'done'`,
    }
    return await (backlog === undefined ? jobsPerSecond(plan, url, queue) : workOff(url, jobs, queue))
  }
}

export const trials: Trials = {
  'jobs-10': trial(limitedRun, 10),
  'jobs-100': trial(limitedRun, 100),
  'jobs-wide': trial(fillingRun, 4_000, JOBS),
  'jobs-backlog': trial(limitedRun, 100, 10 * JOBS),
}
export const onSteps: Trials = { 'jobs-10': trial(limitedStep, 10), 'jobs-100': trial(limitedStep, 100) }
export const small: Trials = { 'jobs-wide': trial(fillingRun, 100, JOBS), 'jobs-backlog': trial(limitedRun, 100, JOBS) }
