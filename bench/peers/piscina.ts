// piscina: a pool of workers that run one function call each, chosen by the pool. The pool that Troupe's threads are
// workers of, here used as one would without Troupe.
//
// Settings: its defaults, but for the number of threads, which is fixed so that none is started or ended on the way,
// and where a row says so `concurrentTasksPerWorker`, without which each would wait for the one before (nine times
// slower). A call goes to whichever worker is free: no identity, no state, no order between calls.

import { move, Piscina } from 'piscina'
import { fanOut, idleCpu, inFlight, oneAtATime, type Trials } from '../harness/measure.ts'
import { BUSY_CALLS, CALLERS } from '../workloads/busy-work.ts'
import { transferTime } from '../workloads/channels.ts'

function pool(threads: number, concurrentTasksPerWorker = 1): Piscina {
  return new Piscina({
    concurrentTasksPerWorker,
    filename: new URL('./piscina.worker.ts', import.meta.url).href,
    minThreads: threads,
    maxThreads: threads,
  })
}

function add(pool: Piscina): (n: number) => Promise<number> {
  return n => pool.run(n)
}

function crunch(pool: Piscina): (n: number) => Promise<number> {
  return n => pool.run(n, { name: 'crunch' })
}

/** Each thread takes all calls at once. A call that crashes its thread then fails the others. */
export const concurrent: Trials = { 'calls-empty': plan => inFlight(plan, CALLERS, add(pool(1, CALLERS))) }

export const trials: Trials = {
  'calls-empty': plan => inFlight(plan, CALLERS, add(pool(1))),
  'calls-brief': plan => {
    const two = pool(2)
    return inFlight(plan, CALLERS, n => two.run(n, { name: 'addBriefly' }))
  },
  'thread-ask': plan => oneAtATime(plan, add(pool(1))),
  'thread-asks': plan => inFlight(plan, 512, add(pool(1, 512))),
  'thread-idle': async plan => {
    const two = add(pool(2))
    await Promise.all([two(1), two(2)])
    return idleCpu(plan)
  },
  'thread-fan-out': plan => fanOut(plan, [crunch(pool(1))], [crunch(pool(2))]),
  offload: plan => oneAtATime(plan, add(pool(1))),
  'offload-busy': plan => {
    const two = pool(2)
    return inFlight(plan, BUSY_CALLS, n => two.run(n, { name: 'addSlowly' }))
  },
  'offload-moved': plan => {
    const one = pool(1)
    return transferTime(plan, bytes => one.run(move(bytes), { name: 'ends' }))
  },
  // Both calls may run on the worker that is up first, which is to its advantage.
  start: async () => {
    const start = performance.now()
    const two = add(pool(2))
    const replies = await Promise.all([two(1), two(1)])
    const ms = performance.now() - start
    if (replies.join() !== '2,2') throw new Error(`two workers answered ${replies.join()}`)
    return { ms }
  },
}
