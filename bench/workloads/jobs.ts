// The load that every contender of the subject "jobs" gets: empty jobs, added one by one by 64 callers.
//
// Invariant: the time of a batch runs from its first add until the database shows each of its jobs as ended.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { type Figures, type Plan, scaled } from '../harness/measure.ts'
import { slowCalls, repeated } from '../harness/steady.ts'
import { CALLERS } from './stored.ts'

export const JOBS = 10_000
/** The jobs of one window of the warm-up. */
const BATCH = 1_000
const POLL_MS = 20

export interface JobQueue {
  add(n: number): PromiseLike<unknown>
  /** Is called when the jobs below `end` are added. Resolves near their end, so that polling does not slow them down. */
  drain(end: number): PromiseLike<unknown>
  /** A query for the `count` of the jobs that have ended. */
  readonly countEnded: string
}

/** Works off batches until their rate is steady. A plan without `steady` has one large batch, and no warm-up. */
export function jobsPerSecond(plan: Plan, url: string, queue: JobQueue): Promise<Figures> {
  const jobs = scaled(plan, plan.steady === undefined ? JOBS : BATCH)
  let batches = 0
  return repeated(slowCalls(plan), 'rate', () => workOff(url, jobs, queue, jobs * batches++))
}

/** `rate`: jobs a second. `cpu`: the processor time of a job in ms, in this process and, on Linux, in PostgreSQL. */
export async function workOff(url: string, jobs: number, queue: JobQueue, first = 0): Promise<Figures> {
  const db = new pg.Client(url)
  await db.connect()
  const cpuBefore = await cpuMs(db)
  const start = performance.now()
  const end = first + jobs
  let next = first
  const keepAdding = async (): Promise<void> => {
    while (next < end) await queue.add(next++)
  }
  await Promise.all(Array.from({ length: CALLERS }, keepAdding))
  await queue.drain(end)
  while (Number((await db.query<{ count: string }>(queue.countEnded)).rows[0]!.count) < end) await sleep(POLL_MS)
  const figures = { rate: jobs / ((performance.now() - start) / 1000), cpu: ((await cpuMs(db)) - cpuBefore) / jobs }
  await db.end()
  return figures
}

async function cpuMs(db: pg.Client): Promise<number> {
  const { user, system } = process.cpuUsage()
  const { rows } = await db.query<{ pid: number }>('select pid from pg_stat_activity')
  return rows.reduce((ms, { pid }) => ms + processMs(pid), (user + system) / 1000)
}

function processMs(pid: number): number {
  try {
    // the 12th and 13th fields after the name are the times, in hundredths of a second
    const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11)
    return (Number(user) + Number(system)) * 10
  } catch {
    return 0
  }
}
