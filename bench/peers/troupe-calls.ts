// Ours in the subject `calls`, with default options but for the number of threads.

import { createSystem, pool, thread } from '@troupe/actors'
import { inFlight, type Trial, type Trials } from '../harness/measure.ts'
import { CALLERS } from '../workloads/busy-work.ts'
import { add, adder, brief } from './troupe-calls.actors.ts'

function running(work: typeof add, threads: number): Trial {
  return async plan => {
    const system = await createSystem({ threads: 0, offload: { minThreads: threads, maxThreads: threads } })
    return inFlight(plan, CALLERS, n => system.run(work, n))
  }
}

export const trials: Trials = { 'calls-empty': running(add, 1), 'calls-brief': running(brief, 2) }

export const pooled: Trials = {
  'calls-empty': async plan => {
    const ref = await (await createSystem({ threads: 1 })).spawn(pool(adder))
    return inFlight(plan, CALLERS, n => ref.ask.add(n))
  },
  'calls-brief': async plan => {
    const ref = await (await createSystem({ threads: 2 })).spawn(pool(adder))
    return inFlight(plan, CALLERS, n => ref.ask.addBriefly(n))
  },
}

export const asked: Trials = {
  'calls-empty': async plan => {
    const ref = await (await createSystem({ threads: 1 })).spawn(adder, undefined, { on: thread(1) })
    return inFlight(plan, CALLERS, n => ref.ask.add(n))
  },
}
